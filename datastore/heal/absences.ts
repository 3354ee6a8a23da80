/**
 * Which peers have been out of reach, and which nodes were alive on this side meanwhile.
 *
 * The home of a node is where its Lease is renewed. A peer's write about a node or its pods is provisional if
 * its author did not know a renewal that was made on this side while that peer was away. So nothing is
 * provisional between replicas that hear of each other, however slow the link, and the clocks of sites are
 * not compared. A node whose Lease has expired by the reconnection counts as dead.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import { inContext, slotOf, type LogId, type LogRecord, type Stamp } from '../replication/types.ts';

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

/** What a node's Lease says. */
export interface Heartbeat {
  readonly renewTime: string;
  /** How much longer it shows that the node is alive. */
  readonly validMs: number;
}

export interface StoredRenewal extends Renewal, Heartbeat {
  readonly node: string;
}

interface Absence {
  /** When it began, in ms since the epoch. */
  sinceMs: number;
  /** The log that the peer writes, as far as its records have shown. */
  log: LogId | null;
  /** A late write of this side that the peer could not receive. */
  missed: Stamp;
  /** By node. */
  readonly renewals: Map<string, Renewal>;
  /** By path. */
  readonly corrections: Map<string, Stamp>;
  lastCorrection: Stamp | null;
  /** The last correction that took back a deletion, or the verdict that a node is lost. */
  lastReversal: Stamp | null;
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
  holds(slot: number, stamp: Stamp): boolean;
  lacksWritesOf(slot: number, reporter: number): boolean;
}

const stampOf = ({ log, lamport }: Stamp): Stamp => ({ log, lamport });
/** Who has written a record, and what they knew. */
export type Authorship = Pick<LogRecord, 'log' | 'context'>;

const knows = (record: Authorship, stamp: Stamp): boolean => inContext(record.context(), stamp);

export class Absences {
  /** When the last partition began whose writes have arrived, in ms since the epoch. */
  partitionSinceMs: number | null = null;
  readonly #ports: AbsencePorts;
  readonly #onReconnection: () => void;
  /** By node, while there is an absence: when its Lease expires; monotonic. */
  readonly #expiries = new Map<string, number>();
  readonly #bySlot = new Map<number, Absence>();
  #lookedAtMs = -Infinity;
  #healedAtMs = -Infinity;

  /** @param onReconnection called before the first write of a partition is applied */
  constructor(ports: AbsencePorts, onReconnection: () => void) {
    this.#onReconnection = onReconnection;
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

  /** Whether a member that has returned lacks a correction. */
  get awaitsConfirmation(): boolean {
    for (const [slot, { lastCorrection }] of this.#bySlot)
      if (lastCorrection !== null && !this.#isAway(slot) && !this.#ports.holds(slot, lastCorrection))
        return true;
    return false;
  }

  /** Whether the author of a record had not heard of this side again. */
  isFromAbsence(record: Authorship): boolean {
    const absence = this.#bySlot.get(slotOf(record.log));
    return absence !== undefined && !knows(record, absence.missed);
  }

  /** The controllers have more to take in. */
  prolong(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    for (const absence of this.#bySlot.values())
      if (nowMs < absence.settledAtMs) absence.settledAtMs = nowMs + limits.heal_settle_ms;
  }

  /** Notes who misses a write of this replica. It need not look at each, and most writes must stay cheap. */
  wroteHere(stamp: Stamp): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs - this.#lookedAtMs < limits.heal_look_ms) return;
    this.#lookedAtMs = nowMs;
    for (const slot of this.#away()) this.#missed(slot, stamp);
  }

  /** @param read is only called during an absence */
  renewedHere(node: string, stamp: Stamp, read: () => Heartbeat): void {
    const away = this.#away();
    if (away.length + this.#bySlot.size === 0) return;
    const renewal = this.#renewal(node, stamp, read());
    for (const slot of away) this.#missed(slot, stamp).renewals.set(node, renewal);
    // A node that has only just started is as unknown to the controllers of a peer that has returned.
    for (const { renewals, settledAtMs } of this.#bySlot.values())
      if (!renewals.has(node) && this.#ports.clock.monotonicMs() < settledAtMs) renewals.set(node, renewal);
  }

  /** For a renewal from before this store was opened, which any peer may have missed. */
  renewedEarlier({ node, stamp, ...heartbeat }: StoredRenewal): void {
    const renewal = this.#renewal(node, stamp, heartbeat);
    for (const slot of this.#ports.peers()) {
      const { renewals } = this.#missed(slot, stamp);
      if (heartbeat.validMs > 0) renewals.set(node, renewal);
    }
  }

  renewedAtPeer(node: string, record: LogRecord, read: () => Heartbeat): void {
    if (this.#bySlot.size === 0) return;
    const renewals = this.#bySlot.get(slotOf(record.log))?.renewals;
    if (renewals !== undefined) {
      // The kubelet has moved to the other side.
      if (renewals.has(node) && renewals.get(node)!.renewTime < read().renewTime) renewals.delete(node);
      return;
    }
    // The author is of this side: a site may have several replicas.
    const renewal = this.#renewal(node, record, read());
    for (const slot of this.#away()) this.#bySlot.get(slot)?.renewals.set(node, renewal);
  }

  #renewal(node: string, stamp: Stamp, { renewTime, validMs }: Heartbeat): Renewal {
    this.#expiries.set(node, this.#ports.clock.monotonicMs() + validMs);
    return { stamp: stampOf(stamp), renewTime };
  }

  #forgetDeadNodes(nowMs: number): void {
    for (const [node, expiryMs] of this.#expiries) {
      if (nowMs < expiryMs) continue;
      this.#expiries.delete(node);
      for (const { renewals } of this.#bySlot.values()) renewals.delete(node);
    }
  }

  /** Must be called with each record of a peer. Ends the absence of its author when that has settled. */
  received(record: Authorship): void {
    const slot = slotOf(record.log);
    const absence = this.#bySlot.get(slot);
    if (absence === undefined) return;
    const nowMs = this.#ports.clock.monotonicMs();
    // A member that joins again writes in its new log before it brings the old one
    // (server/lifecycle/salvage/salvage.ts). These writes know everything, and those of its absence are still
    // to come.
    if (record.log !== absence.log && record.log === this.#ports.logOf(slot)) {
      absence.log = record.log;
      this.#unsettle(absence, nowMs);
    }
    const hadSettled = nowMs >= absence.settledAtMs;
    if (knows(record, absence.missed)) {
      const { lastCorrection, lastReversal } = absence;
      if (lastReversal !== null && !knows(record, lastReversal)) {
        // The peer's controllers cannot begin to catch up before their store has.
        absence.settledAtMs = nowMs + limits.heal_settle_ms;
        // Or else each verdict on a node that has died since would be reverted, and prolong this for ever.
        if (nowMs - this.#healedAtMs > limits.heal_settle_ms) this.#forgetDeadNodes(nowMs);
      } else if (hadSettled && (lastCorrection === null || knows(record, lastCorrection)))
        this.#bySlot.delete(slot);
      return;
    }
    // Not within a batch, during which no kubelet can renew anything.
    if (nowMs - this.#healedAtMs > limits.heal_away_ms) this.#forgetDeadNodes(nowMs);
    this.#healedAtMs = nowMs;
    this.#unsettle(absence, nowMs);
    // These are of an earlier absence, and do not show that the node was alive during this one.
    if (hadSettled)
      for (const [node, { stamp }] of absence.renewals)
        if (knows(record, stamp)) absence.renewals.delete(node);
  }

  #unsettle(absence: Absence, nowMs: number): void {
    if (nowMs >= absence.settledAtMs && !this.isSettling) {
      this.partitionSinceMs = absence.sinceMs;
      this.#onReconnection();
    }
    absence.settledAtMs = nowMs + limits.heal_settle_ms;
  }

  /** This replica has written its own version of an object. */
  corrected(path: string, stamp: Stamp, isReversal: boolean): void {
    for (const absence of this.#bySlot.values()) {
      absence.corrections.set(path, stamp);
      absence.lastCorrection = stamp;
      if (isReversal) absence.lastReversal = stamp;
    }
  }

  /** @param path of the object that the record changes: the node, one of its pods, or their endpoints */
  knowledge(record: Authorship, node: string, path: string): Knowledge {
    const absence = this.#bySlot.get(slotOf(record.log));
    const renewal = absence?.renewals.get(node);
    if (absence === undefined || renewal === undefined) return 'informed';
    const correction = absence.corrections.get(path);
    if (!knows(record, renewal.stamp) || (correction !== undefined && !knows(record, correction)))
      return 'blind';
    return 'settling';
  }

  /**
   * The slots of the members that may decide, or have decided, without this side. That goes on after the link
   * is back: their writes take time to arrive, and their leaders to step down.
   */
  apart(): number[] {
    return this.#ports.peers().filter((slot) => this.#isAway(slot) || this.isReturning(slot, [slot]));
  }

  /**
   * Whether writes that a member has made without this side are on their way, or have arrived a moment ago.
   * @param reporters the members that may hold such writes
   */
  isReturning(slot: number, reporters: readonly number[]): boolean {
    const ports = this.#ports;
    const absence = this.#bySlot.get(slot);
    if (absence === undefined) return false;
    if (ports.clock.monotonicMs() < absence.settledAtMs) return true;
    // Only a report that includes what the member missed is new enough to list all its writes.
    if (!this.#isAway(slot) && !ports.holds(slot, absence.missed)) return true;
    return reporters.some((reporter) => !this.#isAway(reporter) && ports.lacksWritesOf(slot, reporter));
  }

  /** The slots of the members that are out of reach now. */
  #away(): number[] {
    return this.#ports.peers().filter((slot) => this.#isAway(slot));
  }

  #isAway(slot: number): boolean {
    return this.#ports.awayMs(slot) > limits.heal_away_ms;
  }

  #missed(slot: number, stamp: Stamp): Absence {
    let absence = this.#bySlot.get(slot);
    if (absence === undefined) {
      const log = this.#ports.logOf(slot);
      absence = {
        sinceMs: 0,
        lastCorrection: null,
        lastReversal: null,
        log,
        missed: stampOf(stamp),
        renewals: new Map(),
        corrections: new Map(),
        settledAtMs: 0,
      };
      this.#bySlot.set(slot, absence);
    }
    absence.sinceMs = this.#ports.clock.wallMs() - this.#ports.awayMs(slot);
    if (stamp.lamport > absence.missed.lamport) absence.missed = stampOf(stamp);
    return absence;
  }
}
