import type { Decision } from '../merge/resolve/decision.ts';
import type { DecodedHead } from '../merge/resolve/resolve.ts';
import type { EncodedHead, MergeResult } from '../merge/heads.ts';
import type { Merger } from '../merge/merger.ts';
import type { Key, LogRecord, RecordWrite, Stamp } from '../replica/types.ts';
import { compareStamps, inContext } from '../replica/types.ts';

export interface Sibling {
  record: LogRecord;
  write: RecordWrite;
  /** Decoded when the siblings are first merged. */
  decoded: DecodedHead | null;
}

export const encodedHead = (record: LogRecord, write: RecordWrite): EncodedHead => ({
  stamp: { lamport: record.lamport, log: record.log },
  context: () => record.context(),
  value: write.valueLength < 0 ? null : write.value,
  mergeMetadata: write.mergeMetadata,
});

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

  constructor(key: Key, heads: Sibling[]) {
    this.key = key;
    this.heads = heads;
  }

  /** The head with the highest stamp. */
  get highest(): Sibling {
    return this.heads.reduce((a, b) => (compareStamps(a.record, b.record) > 0 ? a : b));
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
    const head = this.heads.find(({ record }) => compareStamps(record, stamp) === 0);
    return head === undefined || head.write.valueLength < 0 ? null : head.write.value;
  }

  /** What the heads merge to. */
  merged(merger: Merger): MergeResult {
    if (this.result !== null) return this.result;
    try {
      this.result = this.#merge(merger);
    } catch {
      // Otherwise no replica could apply these writes, nor any later one. The merger itself does not catch
      // anything, so that its tests and the fuzzer see every exception.
      this.result = merger.resolveAfterFailure(
        this.heads.map(({ record, write }) => encodedHead(record, write)),
      );
    }
    return this.result;
  }

  #merge(merger: Merger): MergeResult {
    return merger.resolve(
      this.heads.map((head) => (head.decoded ??= merger.decode(encodedHead(head.record, head.write)))),
      this.heads.map(({ write }) => (write.valueLength < 0 ? null : write.value)),
    );
  }
}
