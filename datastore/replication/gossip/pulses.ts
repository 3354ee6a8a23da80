/**
 * Sends pulses and takes those of the peers. A pulse says which members are alive, and how new the reports
 * are that the sender knows. Whoever knows much more answers at once: with its own pulse, and with the
 * reports that the sender lacks. So members without a link to each other hear of each other within seconds,
 * while in a full mesh nothing is relayed.
 */
import { limits } from '../../base/limits.ts';
import { afterAbout } from '../../host/timer-grid.ts';
import type { Clock, Random, Timer } from '../../host/host.ts';
import type { LogId } from '../types.ts';
import { namesPresentLog } from './link-factory.ts';
import type { Liveness } from './liveness.ts';
import { backgroundReportMs } from './pace.ts';
import type { ActiveLink } from './peer.ts';
import { decodePulse, encodePulse } from './pulse.ts';
import type { MembershipPort, ReplicaPort } from './types.ts';
import { PULSE_VERSION } from './versions.ts';
import { encodeMessage } from './wire.ts';

export interface PulsesEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly replica: ReplicaPort;
  readonly membership: MembershipPort | undefined;
  readonly liveness: Liveness;
  members(): number;
  links(): readonly ActiveLink[];
}

interface Sample {
  readonly atMs: number;
  readonly numbers: ReadonlyMap<LogId, number>;
}

function send({ session }: ActiveLink, pulse: Uint8Array): void {
  if (session.metered === null) session.sendEncoded(pulse);
  else session.metered.setPulse(pulse);
}

export class Pulses {
  readonly #env: PulsesEnvironment;
  /** Which reports were known here, at each pulse since the last one that is older than `#overdueMs`. */
  #samples: Sample[] = [];
  /** When reports were last relayed on a link; monotonic. */
  readonly #relayedMs = new WeakMap<ActiveLink, number>();
  /** The links, in the order in which they get pulses. */
  #order: ActiveLink[] = [];
  #timer: Timer | null = null;
  #pulsedMs = 0;
  /** When the last pulse of any peer arrived; monotonic. */
  #receivedMs = -Infinity;
  /** Up to when `#takeDeafMs` has counted; monotonic. */
  #deafUntilMs = -Infinity;

  constructor(env: PulsesEnvironment) {
    this.#env = env;
  }

  run(): void {
    this.#timer = afterAbout(this.#env.clock, limits.pulse_ms, () => {
      this.#pulse();
      this.run();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** @throws MalformedError */
  receive(link: ActiveLink, bytes: Uint8Array): void {
    const { clock, liveness, membership, replica } = this.#env;
    const pulse = decodePulse(bytes);
    const { slot } = link.session.hello!;
    for (const [member, beat] of pulse.beats) liveness.learn(member, beat);
    liveness.heard(slot);
    membership?.receiveAbsentMembers(slot, pulse.absent);
    if (liveness.isBehind(pulse.beats)) send(link, this.#encode());
    const now = (this.#receivedMs = clock.monotonicMs());
    if (now - (this.#relayedMs.get(link) ?? -Infinity) < limits.relay_ms) return;
    const lacking = this.#lacking(pulse.reports, link.session.hello!.log);
    if (lacking.size === 0 || !namesPresentLog(link.session, replica)) return;
    this.#relayedMs.set(link, now);
    link.reports.send(replica.report(lacking), limits.metered_delay_ms);
  }

  /** A report that a peer lacks after this time will not reach it directly. */
  get #overdueMs(): number {
    return limits.relay_ms + backgroundReportMs(this.#env.members()) + 2 * this.#env.liveness.delayMs;
  }

  #pulse(): void {
    const { clock, liveness, replica } = this.#env;
    const now = clock.monotonicMs();
    liveness.countOwn(this.#takeDeafMs());
    const samples = this.#samples;
    samples.push({ atMs: now, numbers: replica.reportNumbers() });
    while (samples.length > 1 && samples[1]!.atMs <= now - this.#overdueMs) samples.shift();
    const links: ActiveLink[] = [];
    for (const link of this.#env.links()) {
      const { hello, heardMs, metered } = link.session;
      if (metered !== null) liveness.delayMs = limits.metered_delay_ms;
      // On a slow link, the peer's pulses may wait behind minutes of data.
      liveness.heard(hello!.slot, heardMs);
      if (hello!.versionMax >= PULSE_VERSION) links.push(link);
      else if (heardMs > this.#pulsedMs) liveness.countFor(hello!.slot);
    }
    this.#pulsedMs = now;
    if (links.length === 0) return;
    const message = this.#encode();
    for (const link of this.#choose(links)) send(link, message);
  }

  /**
   * For how much longer pulses have waited behind a long message, so that nothing was known of other members.
   * The time ends with the last bytes that have arrived: the sender may have died in the middle.
   */
  #takeDeafMs(): number {
    const sinceMs = Math.max(this.#deafUntilMs, this.#receivedMs + 2 * limits.pulse_ms);
    let deafMs = 0;
    for (const { session } of this.#env.links()) {
      if (session.metered !== null || session.hello!.versionMax < PULSE_VERSION) continue;
      const untilMs = Math.max(session.partMs, session.partialMs);
      deafMs = Math.max(deafMs, untilMs - Math.max(sinceMs, session.openedMs));
      this.#deafUntilMs = Math.max(this.#deafUntilMs, untilMs);
    }
    return deafMs;
  }

  /** Links take turns in a random order, so that they are seldom silent for long enough to be pinged. */
  #choose(links: ActiveLink[]): readonly ActiveLink[] {
    if (links.length <= limits.pulse_all_peers) return links;
    const open = new Set(links);
    const order = this.#order.filter((link) => open.delete(link));
    for (const link of open) order.splice(Math.floor(this.#env.random.float() * (order.length + 1)), 0, link);
    const chosen = order.splice(0, limits.pulse_random_peers);
    this.#order = order.concat(chosen);
    return chosen;
  }

  #encode(): Uint8Array {
    const { liveness, membership, replica } = this.#env;
    const absent = membership?.absentMembers() ?? [];
    const bytes = encodePulse({ beats: liveness.beats(), reports: replica.reportNumbers(), absent });
    return encodeMessage({ type: 'pulse', bytes });
  }

  /** The logs of which this replica has long known a newer report than the peer that writes `theirLog`. */
  #lacking(theirs: ReadonlyMap<LogId, number>, theirLog: LogId): Set<LogId> {
    const lacking = new Set<LogId>();
    const [oldest] = this.#samples;
    if (oldest === undefined || oldest.atMs > this.#env.clock.monotonicMs() - this.#overdueMs) return lacking;
    for (const [log, number] of oldest.numbers)
      if (log !== theirLog && log !== this.#env.replica.log && (theirs.get(log) ?? 0) < number)
        lacking.add(log);
    return lacking;
  }
}
