/**
 * Which peers have been out of reach, and which nodes were alive on this side meanwhile.
 *
 * The home of a node is where its Lease is renewed. A peer's write about a node or its pods is provisional if
 * its author did not know a renewal that was made on this side while that peer was away. So nothing is
 * provisional between replicas that hear of each other, however slow the link, and no clocks are compared.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import { inContext, slotOf } from '../replica/types.ts';
import type { Key, LogId, LogRecord, Stamp } from '../replica/types.ts';

/**
 * What the author of a write knew about a node of this side.
 * - `blind`: not that it was alive, or not this side's correction of the object
 * - `settling`: its store knew, but its controllers may still work from their caches
 * - `informed`: enough; or the node is not of this side
 */
export type Knowledge = 'blind' | 'settling' | 'informed';

interface Renewal {
  readonly stamp: Stamp;
  /** By the clock of the node, in RFC 3339. */
  readonly renewTime: string;
}

interface Absence {
  /** The log that the peer writes, as far as its records have shown. */
  log: LogId | null;
  /** A late write of this side that the peer could not receive. */
  missed: Stamp;
  /** By node. */
  readonly renewals: Map<string, Renewal>;
  readonly corrections: Map<Key, Stamp>;
  /** Until then the peer's controllers may act on what they believed during the absence. */
  settledAtMs: number;
}

export interface AbsencePorts {
  readonly clock: Clock;
  /** The slots of the other members. */
  peers(): readonly number[];
  /** null if the member is evicted, or has not joined yet. */
  logOf(slot: number): LogId | null;
  awayMs(slot: number): number;
}

const stampOf = ({ log, lamport }: Stamp): Stamp => ({ log, lamport });
/** Who has written a record, and what they knew. */
export type Authorship = Pick<LogRecord, 'log' | 'context'>;

const knows = (record: Authorship, stamp: Stamp): boolean => inContext(record.context(), stamp);

export class Absences {
  readonly #ports: AbsencePorts;
  readonly #bySlot = new Map<number, Absence>();
  #lookedAtMs = -Infinity;
  #healedAtMs = -Infinity;

  constructor(ports: AbsencePorts) {
    this.#ports = ports;
  }

  /** Whether the member is away, or has returned only a moment ago. */
  has(slot: number): boolean {
    return this.#bySlot.has(slot);
  }

  /** Whether writes that were made during an absence have arrived a moment ago. */
  get isSettling(): boolean {
    if (this.#bySlot.size === 0) return false;
    const nowMs = this.#ports.clock.monotonicMs();
    return [...this.#bySlot.values()].some(({ settledAtMs }) => nowMs < settledAtMs);
  }

  /** How long ago the last of such writes has arrived. */
  get sinceHealMs(): number {
    return this.#ports.clock.monotonicMs() - this.#healedAtMs;
  }

  /** Notes who misses a write of this replica. It need not look at each, and most writes must stay cheap. */
  wroteHere(stamp: Stamp): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs - this.#lookedAtMs < limits.heal_look_ms) return;
    this.#lookedAtMs = nowMs;
    for (const slot of this.away()) this.#missed(slot, stamp);
  }

  /** @param renewTime is only read while somebody is away */
  renewedHere(node: string, stamp: Stamp, renewTime: () => string): void {
    for (const slot of this.away())
      this.#missed(slot, stamp).renewals.set(node, { stamp: stampOf(stamp), renewTime: renewTime() });
    // A node that has only just started is as unknown to the controllers of a peer that has returned.
    for (const { renewals, settledAtMs } of this.#bySlot.values())
      if (!renewals.has(node) && this.#ports.clock.monotonicMs() < settledAtMs)
        renewals.set(node, { stamp: stampOf(stamp), renewTime: renewTime() });
  }

  /** For a renewal from before the start of this process, which any peer may have missed. */
  renewedEarlier(node: string, stamp: Stamp, renewTime: string): void {
    for (const slot of this.#ports.peers())
      this.#missed(slot, stamp).renewals.set(node, { stamp: stampOf(stamp), renewTime });
  }

  renewedAtPeer(node: string, record: LogRecord, renewTime: () => string): void {
    if (this.#bySlot.size === 0) return;
    const renewals = this.#bySlot.get(slotOf(record.log))?.renewals;
    if (renewals !== undefined) {
      // The kubelet has moved to the other side.
      if ((renewals.get(node)?.renewTime ?? '') < renewTime()) renewals.delete(node);
      return;
    }
    // The author is of this side: a site may have several replicas.
    for (const slot of this.away())
      this.#bySlot.get(slot)?.renewals.set(node, { stamp: stampOf(record), renewTime: renewTime() });
  }

  /** Must be called with each record of a peer. Ends the absence of its author when that has settled. */
  received(record: LogRecord): void {
    const slot = slotOf(record.log);
    const absence = this.#bySlot.get(slot);
    if (absence === undefined) return;
    const nowMs = this.#ports.clock.monotonicMs();
    // A member that joins again writes in its new log before it brings the old one (lifecycle/salvage.ts).
    // These writes know everything, and those of its absence are still to come.
    if (record.log !== absence.log && record.log === this.#ports.logOf(slot)) {
      absence.log = record.log;
      absence.settledAtMs = nowMs + limits.heal_settle_ms;
    }
    const hadSettled = nowMs >= absence.settledAtMs;
    if (knows(record, absence.missed)) {
      if (hadSettled) this.#bySlot.delete(slot);
      return;
    }
    this.#healedAtMs = nowMs;
    absence.settledAtMs = nowMs + limits.heal_settle_ms;
    // These are of an earlier absence, and do not show that the node was alive during this one.
    if (hadSettled)
      for (const [node, { stamp }] of absence.renewals)
        if (knows(record, stamp)) absence.renewals.delete(node);
  }

  /** This replica has written its own version of an object. */
  corrected(key: Key, stamp: Stamp): void {
    for (const { corrections } of this.#bySlot.values()) corrections.set(key, stampOf(stamp));
  }

  /** @param key of the object that the record changes: the node, one of its pods, or their endpoints */
  knowledge(record: Authorship, node: string, key: Key): Knowledge {
    const absence = this.#bySlot.get(slotOf(record.log));
    const renewal = absence?.renewals.get(node);
    if (absence === undefined || renewal === undefined) return 'informed';
    const correction = absence.corrections.get(key);
    if (!knows(record, renewal.stamp) || (correction !== undefined && !knows(record, correction)))
      return 'blind';
    return 'settling';
  }

  /** The slots of the members that are out of reach now. */
  away(): number[] {
    return this.#ports.peers().filter((slot) => this.#ports.awayMs(slot) > limits.heal_away_ms);
  }

  #missed(slot: number, stamp: Stamp): Absence {
    let absence = this.#bySlot.get(slot);
    if (absence === undefined) {
      const log = this.#ports.logOf(slot);
      absence = { log, missed: stampOf(stamp), renewals: new Map(), corrections: new Map(), settledAtMs: 0 };
      this.#bySlot.set(slot, absence);
    }
    if (stamp.lamport > absence.missed.lamport) absence.missed = stampOf(stamp);
    return absence;
  }
}
