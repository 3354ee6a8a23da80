import type { Decision } from '../merge/resolve/decision.ts';
import type { DecodedHead } from '../merge/resolve/resolve.ts';
import { creationOfHead } from '../merge/heads.ts';
import type { EncodedHead, MergeResult } from '../merge/heads.ts';
import type { Merger } from '../merge/merger.ts';
import type { Key, LogRecord, RecordWrite, Stamp } from '../replica/types.ts';
import { compareStamps, inContext } from '../replica/types.ts';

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

  /** It has become a current write, or no longer is one. */
  countCurrent(change: 1 | -1): void {
    const { write } = this;
    write.record.countCurrent(write, change);
  }
}

/** True if the author of `later` had seen `earlier`. */
export const supersedes = (later: LogRecord, earlier: Stamp): boolean =>
  later.lamport > earlier.lamport && (later.log === earlier.log || inContext(later.context(), earlier));

/** The heads of one key that replicas wrote concurrently. */
export class Siblings {
  readonly key: Key;
  readonly heads: Sibling[];
  /** What the current heads merge to; null: not computed yet. */
  result: MergeResult | null = null;
  /** The paths of the conflicts that have been reported already, by rule, winner and loser. */
  readonly #reported = new Map<string, Set<string>>();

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
    let paths = this.#reported.get(name);
    if (paths === undefined) this.#reported.set(name, (paths = new Set()));
    return paths;
  }

  /** The value of a head; null if it is a deletion, or not among the heads. */
  valueAt(stamp: Stamp): Uint8Array | null {
    return this.heads.find((head) => compareStamps(head.stamp, stamp) === 0)?.encoded.value ?? null;
  }

  /** What the heads merge to. */
  merged(merger: Merger): MergeResult {
    if (this.result !== null) return this.result;
    // Outside of the `try`: a record that cannot be read must not decide the merge.
    const encoded = this.heads.map((head) => head.encoded);
    try {
      this.result = merger.resolve(
        this.heads.map((head) => head.decodedBy(merger)),
        encoded.map(({ value }) => value),
      );
    } catch {
      // Otherwise no replica could apply these writes, nor any later one. The merger itself does not catch
      // anything, so that its tests and the fuzzer see every exception.
      this.result = merger.resolveAfterFailure(encoded);
    }
    return this.result;
  }
}
