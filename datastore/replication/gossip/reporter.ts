/**
 * Reports to the peers what is durable here: soon after it has changed, and never without a change. Unless a
 * client waits for it, the interval between two reports grows with the number of members, because each member
 * reports to all others.
 *
 * In a large cluster, that interval applies only to the peers that wait for the report: it acknowledges their
 * writes, or they have requested it. The others get it in the background (pace.ts).
 */
import { limits } from '../../base/limits.ts';
import type { Clock, Timer } from '../../host/host.ts';
import type { LogId } from '../types.ts';
import { namesPresentLog } from './link-factory.ts';
import { backgroundReportMs } from './pace.ts';
import type { ActiveLink } from './peer.ts';
import type { ReplicaPort } from './types.ts';
import { PULSE_VERSION } from './versions.ts';

/** For a report that includes no other member's. */
const NO_OTHERS: ReadonlySet<LogId> = new Set();

export interface ReporterEnvironment {
  readonly clock: Clock;
  readonly replica: ReplicaPort;
  /** The number of members. */
  members(): number;
  links(): readonly ActiveLink[];
}

export class Reporter {
  readonly #env: ReporterEnvironment;
  #sent: Uint8Array = new Uint8Array(0);
  #sentMs = -Infinity;
  #timer: Timer | null = null;
  #background: Timer | null = null;
  /** Whether all peers wait for the next report. */
  #forAll = false;
  /** The last report on each link, and the clock of the peer's log in it. */
  readonly #last = new WeakMap<ActiveLink, { readonly report: Uint8Array; readonly clock: number }>();
  /** When each peer last requested a report; monotonic. */
  readonly #requestedMs = new WeakMap<ActiveLink, number>();
  #stopped = false;

  constructor(env: ReporterEnvironment) {
    this.#env = env;
  }

  /** Something has become durable. `urgent`: a client of a peer waits for the report. */
  changed(urgent: boolean): void {
    if (this.#stopped) return;
    const { clock, members } = this.#env;
    const intervalMs = Math.max(limits.report_ms, members() * limits.report_member_ms);
    const wait = this.#sentMs + intervalMs - clock.monotonicMs();
    if (urgent || wait <= 0) this.#now();
    else this.#timer ??= clock.after(wait, () => this.#now());
    if (urgent) for (const { session } of this.#env.links()) session.metered?.hurry();
  }

  /** Something other than a clock has changed, such as the configuration. That concerns all peers. */
  changedForAll(): void {
    this.#forAll = true;
    this.changed(false);
  }

  /** A peer waits until this replica holds certain writes. They may not have arrived yet. */
  requested(link: ActiveLink): void {
    this.#requestedMs.set(link, this.#env.clock.monotonicMs());
  }

  /**
   * Sends the report, changed or not. Peers with an earlier protocol version get those of all members with
   * it.
   * @param mayWait on a metered link, unless the peer has requested it
   */
  send(
    report: Uint8Array = this.#env.replica.report(NO_OTHERS),
    links = this.#env.links(),
    mayWait = false,
  ): void {
    const { replica } = this.#env;
    let all: Uint8Array | null = null;
    for (const link of links) {
      if (!namesPresentLog(link.session, replica)) continue;
      const { log, versionMax } = link.session.hello!;
      this.#last.set(link, { report, clock: replica.clockOf(log) });
      if (versionMax < PULSE_VERSION) link.reports.send((all ??= replica.report()));
      else if (mayWait && !this.#hasRequested(link)) link.reports.sendInBackground(report);
      else link.reports.send(report);
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#background?.cancel();
  }

  /** @param isBackground it is time for the peers that do not wait for the report */
  #now(isBackground = false): void {
    const { clock, replica, members, links } = this.#env;
    this.#timer?.cancel();
    this.#timer = null;
    const backgroundMs = this.#forAll || isBackground ? 0 : backgroundReportMs(members());
    const mayWait = !this.#forAll;
    this.#forAll = false;
    const report = replica.report(NO_OTHERS);
    if (Buffer.compare(report, this.#sent) !== 0) {
      this.#sent = report;
      this.#sentMs = clock.monotonicMs();
    } else if (this.#background === null) return;
    const lacking = links().filter((link) => this.#last.get(link)?.report !== this.#sent);
    if (backgroundMs === 0) {
      this.#background?.cancel();
      this.#background = null;
      return this.send(this.#sent, lacking, mayWait);
    }
    this.#background ??= clock.after(backgroundMs, () => this.#now(true));
    const waiting = lacking.filter((link) => this.#waits(link));
    this.send(this.#sent, waiting, mayWait);
  }

  #waits(link: ActiveLink): boolean {
    const clock = this.#env.replica.clockOf(link.session.hello!.log);
    return this.#last.get(link)?.clock !== clock || this.#hasRequested(link);
  }

  #hasRequested(link: ActiveLink): boolean {
    const requestedMs = this.#requestedMs.get(link) ?? -Infinity;
    return this.#env.clock.monotonicMs() - requestedMs < limits.report_request_ms;
  }
}
