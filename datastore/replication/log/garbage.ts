/**
 * Decides which segments of this replica's log are worth rewriting.
 *
 * Nothing is due until a third of the log is garbage. Then the segment with the largest share of garbage
 * comes first. Its share is at least the average, so at most two records are copied for each one that is
 * dropped, and far fewer if records are superseded in the order of their age. (Rewriting each segment at a
 * fixed share of garbage copied 1.8 records for each write, many of which were about to be superseded.) A
 * segment that contains only garbage costs nothing to drop and is always due.
 *
 * A log that is shrinking may keep the size that it could have before. When another replica overwrites all
 * keys, as in a storage version migration, the rest is about to be superseded, too. Copying it would double
 * the traffic.
 *
 * While a large log grows fast, two thirds may be garbage, up to `busy_garbage_bytes`. Each copy goes to every
 * peer and disk, and under the traffic of Kubernetes this saves about two in three of them. That allowance
 * fades when the load ends, or each lull would copy the whole log at once.
 *
 * Segments are rewritten in pieces, from the beginning. Rewriting a whole segment in one transaction blocked
 * all replicas for 30 ms at the same moment (docs/decisions/0010-logs.md).
 */
import { limits } from '../../base/limits.ts';
import { tombstonesOf, type Segment, type SegmentObserver, type SegmentPrefix } from './segment.ts';

/** Segments are ranked by their share of garbage, in eighths. Only pure garbage has the highest rank. */
const RANKS = 8;
/** If fewer records than this would be left of a segment, the whole segment is rewritten. */
const REST_MIN = 16;
/**
 * A rewrite ends when it has copied this many puts of transactions, which take far longer than their bytes
 * suggest. If clients write faster, segments wait until they have more garbage, and so less to copy.
 */
const COPIED_WRITES_MAX = 512;

/** Costs are in bytes; see `LogRecord.cost`. */
interface Costs {
  readonly cost: number;
  readonly liveCost: number;
}

export class Garbage implements SegmentObserver {
  readonly #ranks: Set<Segment>[] = Array.from({ length: RANKS + 1 }, () => new Set());
  #cost = 0;
  #liveCost = 0;
  /** The live cost before the log began to shrink, after its last step down, and the ticks since that. */
  #shrinking = { from: 0, to: 0, ticks: 0 };
  /** The cost of the segments that were sealed lately. It fades with each tick. */
  #recentCost = 0;
  /** The ticks until the allowance of a busy log has faded. */
  #busyTicks = 0;

  /** Nothing more is appended to the segment: it may be rewritten from now on. */
  seal(segment: Segment): void {
    if (segment.sealed) return;
    this.#recentCost = Math.min(this.#recentCost + segment.cost, 2 * limits.busy_log_bytes);
    if (this.#recentCost > limits.busy_log_bytes) this.#busyTicks = limits.busy_ticks;
    this.#cost += segment.cost;
    this.#liveCost += segment.liveCost;
    segment.rank = rankOf(segment);
    this.#ranks[segment.rank]!.add(segment);
  }

  /** The segment is no longer in the document. */
  remove(segment: Segment): void {
    if (!segment.sealed) return;
    this.#ranks[segment.rank]!.delete(segment);
    this.#cost -= segment.cost;
    this.#liveCost -= segment.liveCost;
    segment.rank = -1;
  }

  liveCostChanged(segment: Segment, difference: number): void {
    this.#liveCost += difference;
    const rank = rankOf(segment);
    if (rank === segment.rank) return;
    this.#ranks[segment.rank]!.delete(segment);
    segment.rank = rank;
    this.#ranks[rank]!.add(segment);
  }

  recordsRemoved(segment: Segment, cost: number, liveCost: number): void {
    this.#cost -= cost;
    this.liveCostChanged(segment, -liveCost);
  }

  /** Call it once a second. */
  tick(): void {
    this.#recentCost *= 15 / 16;
    if (this.#busyTicks > 0) this.#busyTicks--;
    const live = this.#liveCost;
    const { from, to } = this.#shrinking;
    if (live < 0.999 * to) this.#shrinking = { from, to: live, ticks: 0 };
    else if (live >= from || ++this.#shrinking.ticks >= limits.shrinking_ticks)
      this.#shrinking = { from: live, to: live, ticks: 0 };
  }

  get isShrinking(): boolean {
    const { from } = this.#shrinking;
    return from >= limits.shrinking_bytes_min && this.#liveCost < from;
  }

  get due(): boolean {
    return this.#ranks[RANKS]!.size > 0 || this.#isTooMuch({ cost: 0, liveCost: 0 });
  }

  /**
   * What to rewrite next: at least one record if anything is due.
   * @param copyCost stop when the live records, which must be copied, cost this much
   * @param writes stop when the records have this many writes
   */
  take(copyCost: number, writes: number): SegmentPrefix[] {
    const prefixes: SegmentPrefix[] = [];
    const taken = { cost: 0, liveCost: 0 };
    let left = writes;
    let copiesLeft = COPIED_WRITES_MAX;
    for (let rank = RANKS; rank > 0; rank--) {
      for (const segment of this.#ranks[rank]!) {
        if (taken.liveCost >= copyCost || left <= 0 || copiesLeft <= 0) return prefixes;
        if (rank < RANKS && !this.#isTooMuch(taken)) return prefixes;
        const prefix = choosePrefix(segment, copyCost - taken.liveCost, left, copiesLeft);
        prefixes.push({ segment, count: prefix.count });
        taken.cost += prefix.cost;
        taken.liveCost += prefix.liveCost;
        left -= prefix.writes;
        copiesLeft -= prefix.copies;
      }
    }
    return prefixes;
  }

  /** True if more than a third is garbage, not counting what has been taken for rewriting. */
  #isTooMuch({ cost, liveCost }: Costs): boolean {
    const garbage = this.#cost - this.#liveCost - (cost - liveCost);
    const busyShare = this.#liveCost > limits.busy_log_bytes ? this.#busyTicks / limits.busy_ticks : 0;
    if (garbage <= busyShare * Math.min(2 * this.#liveCost, limits.busy_garbage_bytes)) return false;
    const live = this.isShrinking ? this.#shrinking.from : this.#liveCost;
    return 2 * (this.#liveCost + garbage) > 3 * live;
  }
}

const rankOf = ({ cost, liveCost }: Segment): number =>
  cost === 0 ? RANKS : Math.floor(((cost - liveCost) * RANKS) / cost);

/**
 * How many of a segment's first records to rewrite, within the given limits, but at least one. The prefix
 * ends where the gain is highest: if records are superseded in the order of their age, after the last
 * garbage.
 */
function choosePrefix(
  segment: Segment,
  copyCost: number,
  writes: number,
  copies: number,
): { count: number; writes: number; copies: number; cost: number; liveCost: number } {
  const prefix = { count: 0, writes: 0, copies: 0, cost: 0, liveCost: 0 };
  let best = prefix;
  while (prefix.count < segment.length) {
    if (prefix.writes >= writes || prefix.liveCost >= copyCost || prefix.copies >= copies) break;
    const record = segment.at(prefix.count++);
    prefix.writes += record.writeCount;
    // The cost of a record includes the time for its first write. Deletions are mostly dropped, not copied.
    if (record.currentWrites > 1)
      prefix.copies += Math.max(0, record.currentWrites - tombstonesOf(record) - 1);
    prefix.cost += record.cost;
    prefix.liveCost += record.liveCost;
    if (record.liveCost < record.cost && gainOf(prefix) >= gainOf(best)) best = { ...prefix };
  }
  // Keeping a segment for a few records would cost more than copying them.
  const rest = segment.length - best.count;
  return gainOf(best) > 0 && (rest >= REST_MIN || prefix.count < segment.length) ? best : prefix;
}

/** Positive if fewer than two records are copied for each one that is dropped. */
const gainOf = ({ cost, liveCost }: Costs): number => 2 * cost - 3 * liveCost;
