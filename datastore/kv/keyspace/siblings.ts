import { limits } from '../../base/limits.ts';
import type { Decision } from '../../merge/resolve/decision.ts';
import type { DecodedHead } from '../../merge/resolve/resolve.ts';
import { creationOfHead, type EncodedHead, type MergeResult } from '../../merge/heads.ts';
import type { Merger } from '../../merge/merger.ts';
import {
  compareStamps,
  inContext,
  type Key,
  type LogRecord,
  type RecordWrite,
  type Stamp,
} from '../../replication/types.ts';
import { mergeHeads, RestoredMerge, summarize, type MergeSummary } from './merge-summary.ts';

export const encodedHead = (write: RecordWrite): EncodedHead => ({
  stamp: { lamport: write.record.lamport, log: write.record.log },
  context: () => write.record.context(),
  value: write.valueLength < 0 ? null : write.value,
  mergeMetadata: write.mergeMetadata,
});

/** The write that created the key or object that a write changes. */
export const creationOfWrite = ({ mergeMetadata, record }: RecordWrite): Stamp =>
  creationOfHead({ mergeMetadata, stamp: { lamport: record.lamport, log: record.log } });

const copyOf = (bytes: Uint8Array | null): Uint8Array | null => bytes && new Uint8Array(bytes);

/** One of several heads of a key. It may stay for long, so it has no view of the frame that brought it. */
export class Sibling {
  readonly stamp: Stamp;
  #write: RecordWrite;
  #encoded: EncodedHead | null = null;
  #decoded: DecodedHead | null = null;

  constructor(write: RecordWrite) {
    this.stamp = { lamport: write.record.lamport, log: write.record.log };
    this.#write = write.fresh();
  }

  get write(): RecordWrite {
    return this.#write.fresh();
  }

  /** The same write is in another record from now on. */
  set write(write: RecordWrite) {
    this.#write = write.fresh();
  }

  get record(): LogRecord {
    return this.write.record;
  }

  /** Reads the record once. */
  get encoded(): EncodedHead {
    if (this.#encoded !== null) return this.#encoded;
    const head = encodedHead(this.write);
    const context = head.context();
    const [value, mergeMetadata] = [copyOf(head.value), copyOf(head.mergeMetadata)];
    return (this.#encoded = { stamp: this.stamp, context: () => context, value, mergeMetadata });
  }

  decodedBy(merger: Merger): DecodedHead {
    return (this.#decoded ??= merger.decode(this.encoded));
  }

  /** Frees what has been read and decoded. */
  forget(): void {
    this.#encoded = this.#decoded = null;
  }

  /** It has become a current write, or no longer is one. */
  countCurrent(change: 1 | -1): void {
    const { write } = this;
    write.record.countCurrent(write, change);
  }
}

/** True if the author of `later` had seen `earlier`. */
export const supersedes = (later: LogRecord, earlier: Stamp): boolean =>
  later.lamport > earlier.lamport && (later.log === earlier.log || inContext(later.context(), earlier));

/** For the merger of each replica: the siblings that have values and trees in memory, the oldest first. */
const recentlyUsed = new WeakMap<Merger, Set<Siblings>>();

/** The heads of one key that replicas wrote concurrently. */
export class Siblings {
  readonly key: Key;
  readonly heads: Sibling[];
  /** What the current heads merge to, while they are among the recently used. */
  #result: MergeResult | null = null;
  /** `Merger.conditions` when they were merged. */
  #conditions = 0;
  #summary: MergeSummary | null = null;
  /** The paths of the conflicts that have been reported already, by rule, winner and loser. */
  #reported: Map<string, Set<string>> | null = null;

  constructor(key: Key, writes: readonly RecordWrite[]) {
    this.key = key;
    this.heads = writes.map((write) => new Sibling(write));
  }

  /** The head with the highest stamp. */
  get highest(): Sibling {
    return this.heads.reduce((a, b) => (compareStamps(a.stamp, b.stamp) > 0 ? a : b));
  }

  /** The lease that the key has if it shows this result. */
  leaseOf({ leaseFrom: lease }: MergeResult): bigint {
    return lease < 0 ? 0n : this.heads[lease]!.write.lease;
  }

  reportedPaths({ rule, winner, loser }: Decision): Set<string> {
    const name = `${rule} ${winner.log}/${winner.lamport} ${loser.log}/${loser.lamport}`;
    this.#reported ??= new Map();
    let paths = this.#reported.get(name);
    if (paths === undefined) this.#reported.set(name, (paths = new Set()));
    return paths;
  }

  /** The value of a head; null if it is a deletion, or not among the heads. */
  valueAt(stamp: Stamp): Uint8Array | null {
    return this.heads.find((head) => compareStamps(head.stamp, stamp) === 0)?.encoded.value ?? null;
  }

  /** What the current heads merge to; null: not computed yet. */
  get result(): MergeResult | null {
    const summary = this.#summary;
    if (summary === null) return this.#result;
    if (summary.conditions !== summary.merger.conditions) this.reset();
    else {
      this.#result ??= new RestoredMerge(summary, [...this.heads]);
      this.#noteUse(summary.merger);
    }
    return this.#result;
  }

  /** The heads have changed. @param summary of their merge, if that is known */
  reset(summary: MergeSummary | null = null): void {
    this.#result = null;
    this.#summary = summary;
  }

  /** What the heads merge to. Do not keep it across a wait. */
  merged(merger: Merger): MergeResult {
    const known = this.result;
    if (known !== null) return known;
    this.#noteUse(merger);
    this.#conditions = merger.conditions;
    return (this.#result = mergeHeads(this.heads, merger));
  }

  #noteUse(merger: Merger): void {
    let recent = recentlyUsed.get(merger);
    if (recent === undefined) recentlyUsed.set(merger, (recent = new Set()));
    if (recent.add(this).size <= limits.decoded_conflicts) return;
    const [oldest] = recent;
    recent.delete(oldest!);
    oldest!.#shrink(merger);
  }

  #shrink(merger: Merger): void {
    if (this.#result !== null) this.#summary ??= summarize(this.#result, merger, this.#conditions);
    this.#result = null;
    for (const head of this.heads) head.forget();
  }
}
