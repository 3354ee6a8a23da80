/**
 * The speed limit of the Lamport counter (protocol rule 18).
 *
 * Revisions contain the counter, so it must not run out. But it also has to skip: a new incarnation starts
 * above everything that earlier ones can have issued, and a client that changes replicas raises it. The limit
 * is a counter that grows with time, by more than a store writes. Everything that skips stays close to it, so
 * that reboots, clients and other members together use up no more than time does.
 *
 * The time is that of the wall clocks, but never earlier than the latest known time, which is saved in the
 * journal, and at most a year later. Clocks decide only how far the counter may skip, never which write wins.
 *
 * Some counters are above the limit all the same: versions without a limit let clients raise it at will, and
 * a member may have started an incarnation while its clock was wrong. The replica then raises its limit, by
 * at most a year's worth after it has begun.
 */
import { Reader, Writer } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';

/** The limit at a time, before it is raised. */
export const counterLimit = (wallMs: number): number =>
  limits.counter_base +
  Math.floor((Math.max(0, wallMs - limits.counter_epoch_ms) / 1_000) * limits.counter_per_s);

const YEAR = (limits.clock_ahead_ms / 1_000) * limits.counter_per_s;
const LAST_SKIPPED = limits.lamport_max - limits.counter_reserve;

export class CounterLimit {
  /** Wall clocks of the connected peers. */
  peerClocks: () => readonly number[] = () => [];
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  /** The latest known time, and when it was known on the monotonic clock; null before `begin`. */
  #known: { readonly wallMs: number; readonly atMs: number } | null = null;
  /** The time at `keepTime`, minus the monotonic clock. */
  #keptOffsetMs: number | null = null;
  /** Counters that are added to the limit, and the most that may ever be. */
  #raisedBy = 0;
  #raisedMax = YEAR;
  /** The limit for peers when it was last computed. */
  #peerLimit = 0;

  constructor(clock: Pick<Clock, 'wallMs' | 'monotonicMs'>) {
    this.#clock = clock;
  }

  /**
   * Begins to limit what peers send. Until then the replica has no data, and accepts all that the cluster
   * has.
   * @param heard the highest counter that this replica knows
   * @param saved what `save` returned last; null if there is nothing
   */
  begin(heard: number, saved: Uint8Array | null): void {
    if (this.#known !== null) return;
    if (saved !== null) {
      const reader = new Reader(saved);
      this.#known = { wallMs: reader.varuint(), atMs: this.#clock.monotonicMs() };
      this.#raisedBy = reader.varuint();
      this.#raisedMax = reader.varuint();
      return;
    }
    this.#known = { wallMs: this.timeMs, atMs: this.#clock.monotonicMs() };
    if (heard <= this.#in(limits.counter_peer_s)) return;
    this.#raisedBy = this.#excessOf(heard);
    this.#raisedMax = this.#raisedBy + YEAR;
  }

  /**
   * Returns what the next start needs. A wall clock that is too far ahead is not remembered: otherwise every
   * start would believe it for another year.
   */
  save(): Uint8Array {
    const earliest = this.#earliestMs();
    const clockMs = this.#clockMs();
    const wallMs = clockMs <= earliest + limits.clock_ahead_ms ? Math.max(earliest, clockMs) : earliest;
    this.#known = { wallMs, atMs: this.#clock.monotonicMs() };
    return new Writer().varuint(Math.floor(wallMs)).varuint(this.#raisedBy).varuint(this.#raisedMax).take();
  }

  /** The present time as far as the limit is concerned. */
  get timeMs(): number {
    const earliest = this.#earliestMs();
    const aheadMs = this.#known === null ? limits.clock_first_ms : limits.clock_ahead_ms;
    return Math.max(earliest, Math.min(this.#clockMs(), earliest + aheadMs));
  }

  /** Whether the time rests on a single peer's clock, with which this replica's own disagrees. */
  get isTimeDisputed(): boolean {
    const clocks = this.peerClocks();
    if (this.#known !== null || clocks.length !== 1) return false;
    return Math.abs(clocks[0]! - this.#clock.wallMs()) > limits.clock_dispute_ms;
  }

  /** Until `begin`, the present time runs on even if the links to the peers that told it close. */
  keepTime(): void {
    this.#keptOffsetMs = this.#clockMs() - this.#clock.monotonicMs();
  }

  /** Where a new incarnation starts unless it has heard of a higher counter. */
  get incarnationStart(): number {
    return Math.min(this.#in(limits.counter_incarnation_s), LAST_SKIPPED);
  }

  /** The highest counter to which a revision that a client names may raise this replica's counter. */
  get clientLimit(): number {
    return Math.min(this.#in(limits.counter_client_s), LAST_SKIPPED);
  }

  /** Whether a counter that a peer has sent is accepted. */
  accepts(lamport: number): boolean {
    if (lamport <= this.#peerLimit || this.#known === null) return true;
    this.#peerLimit = this.#in(limits.counter_peer_s);
    if (lamport <= this.#peerLimit) return true;
    const raisedBy = this.#excessOf(lamport);
    if (raisedBy > this.#raisedMax) return false;
    this.#raisedBy = raisedBy;
    return true;
  }

  /** The limit of a time from now. */
  #in(seconds: number): number {
    return counterLimit(this.timeMs + seconds * 1_000) + this.#raisedBy;
  }

  /**
   * By how much the limit must be raised for a counter. Then a new incarnation and clients still stay below
   * what the counter's author accepts, so that no two members raise each other's limits in turns.
   */
  #excessOf(lamport: number): number {
    return lamport - counterLimit(this.timeMs + limits.counter_incarnation_s * 2_000);
  }

  #earliestMs(): number {
    const known = this.#known;
    return known === null
      ? limits.counter_epoch_ms
      : known.wallMs + Math.max(0, this.#clock.monotonicMs() - known.atMs);
  }

  /**
   * The median of this replica's clock and those of the peers, the later one of two. A replica that knows no
   * time yet and has a single peer trusts that peer's clock rather than its own.
   */
  #clockMs(): number {
    const clocks = [...this.peerClocks()];
    if (this.#known === null && clocks.length < 2 && this.#keptOffsetMs !== null)
      return this.#keptOffsetMs + this.#clock.monotonicMs();
    if (clocks.length !== 1 || this.#known !== null) clocks.push(this.#clock.wallMs());
    clocks.sort((a, b) => a - b);
    return clocks[clocks.length >> 1]!;
  }
}
