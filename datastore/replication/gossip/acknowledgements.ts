/**
 * How much of this replica's log each peer has acknowledged: it has reported that it durably holds the log up
 * to a clock. Replication lag, write acks and the number of records that only this replica holds follow from
 * it.
 */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { WithheldWrites } from '../commit/outbox.ts';
import type { LogId } from '../types.ts';
import type { Peer } from './peer.ts';
import type { Session } from './session.ts';
import type { ReplicaPort } from './types.ts';
import { Unacked } from './unacked.ts';
import { PACKED_VERSION } from './versions.ts';

export class Acknowledgements {
  readonly #clock: Clock;
  readonly #replica: ReplicaPort;
  readonly #peers: ReadonlyMap<string, Peer>;
  readonly #onAck: (peer: string, clock: number) => void;
  readonly #unacked = new Unacked();
  /** The log of this replica that the acknowledged clocks belong to. */
  #log: LogId | null = null;
  /** Whether this replica is being drained. */
  #draining = false;

  constructor(
    clock: Clock,
    replica: ReplicaPort,
    peers: ReadonlyMap<string, Peer>,
    onAck: (peer: string, clock: number) => void,
  ) {
    this.#clock = clock;
    this.#replica = replica;
    this.#peers = peers;
    this.#onAck = onAck;
  }

  /** Counts what the log held before this process started: perhaps no other replica has it. */
  start(): void {
    this.#followLog();
    const { clock } = this.#replica;
    if (clock > 0) this.#unacked.add(clock, clock, 0, this.#clock.monotonicMs());
  }

  /** A peer has a new link. Must be called before a report is sent on it. */
  linked(peer: Peer, session: Session): void {
    const { log } = session.hello!;
    if (peer.log !== log) {
      peer.ackedClock = 0;
      peer.logSinceMs = this.#clock.monotonicMs();
    }
    peer.log = log;
    peer.delay.follow(log);
    peer.directClock = 0;
    peer.draining = false;
    if (this.#draining) this.#sendDrain(session);
  }

  /** Tells the peers whether they may count what this replica acknowledges. */
  announceDrain(draining: boolean): void {
    this.#draining = draining;
    for (const { link } of this.#peers.values()) if (link !== null) this.#sendDrain(link.session);
  }

  #sendDrain(session: Session): void {
    if (session.hello!.versionMax >= PACKED_VERSION)
      session.send({ type: 'drain', draining: this.#draining });
  }

  /** This replica has written transactions. */
  add({ clock, records, bytes }: WithheldWrites): void {
    this.#followLog();
    this.#unacked.add(clock, records, bytes, this.#clock.monotonicMs());
  }

  /** The member that writes `log` durably holds this replica's log up to `clock`. */
  acknowledge(log: LogId, clock: number, via: Session): void {
    this.#followLog();
    for (const peer of this.#peers.values()) {
      if (peer.log !== log) continue;
      if (peer.link?.session === via && clock > peer.directClock) {
        peer.directClock = clock;
        this.#onAck(peer.name, clock);
      }
      if (clock <= peer.ackedClock) continue;
      peer.ackedClock = clock;
      this.#unacked.forget(Math.min(...[...this.#peers.values()].map((p) => p.ackedClock)));
    }
  }

  /**
   * How many peers durably hold this replica's log up to `clock`. A peer that is being drained may leave, and
   * no replica can catch up from one that is still joining, so these do not count.
   */
  countHolders(clock: number): number {
    this.#followLog();
    let n = 0;
    for (const { draining, stats, directClock } of this.#peers.values())
      if (!draining && stats.state === 'ready' && directClock >= clock) n++;
    return n;
  }

  /**
   * Transactions of this replica that no peer has acknowledged, and the age of the oldest; null: there are no
   * peers.
   */
  singleCopy(): { readonly records: number; readonly ageMs: number } | null {
    if (this.#peers.size === 0) return null;
    return this.#unacked.beyond(
      Math.max(...[...this.#peers.values()].map((peer) => peer.ackedClock)),
      this.#clock.monotonicMs(),
    );
  }

  /** Brings the figures of a peer that depend on the time up to date. */
  updateStats({ stats, ackedClock, link, logSinceMs, draining }: Peer): void {
    stats.draining = draining;
    const now = this.#clock.monotonicMs();
    const beyond = this.#unacked.beyond(ackedClock, now);
    // A new member lacks writes whose age is no longer known, because all others hold them.
    if (this.#unacked.hasForgotten(ackedClock)) beyond.ageMs = Math.max(beyond.ageMs, now - logSinceMs);
    // On a metered link, a heartbeat waits by design, and then its acknowledgement does.
    stats.lagMs = Math.max(
      0,
      beyond.ageMs - (link?.session.metered == null ? 0 : 2 * limits.metered_delay_ms),
    );
    stats.unackedRecords = beyond.records;
    stats.unackedBytes = beyond.bytes;
  }

  /**
   * The oldest frame of this replica that the peer has not acknowledged: its clock, and the wall clock when
   * it was written.
   */
  oldestUnacked(peer: Peer): { readonly clock: number; readonly wallMs: number } | null {
    const oldest = this.#unacked.oldest(peer.ackedClock);
    if (oldest === null) return null;
    const wallMs = this.#clock.wallMs() - this.#clock.monotonicMs() + oldest.atMs;
    return { clock: oldest.clock, wallMs: Math.max(0, Math.floor(wallMs)) };
  }

  /**
   * After this replica has begun a new log, whose clock starts at 0, earlier acknowledgements say nothing.
   */
  #followLog(): void {
    if (this.#log === this.#replica.log) return;
    this.#log = this.#replica.log;
    for (const peer of this.#peers.values()) peer.ackedClock = peer.directClock = 0;
    this.#unacked.begin();
  }
}
