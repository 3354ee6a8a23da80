/**
 * What siblings merge to, in a few hundred bytes. The trees of two pods and of their merge take about 60 kB,
 * and after a partition tens of thousands of keys may have siblings.
 */
import { constants, deflateRawSync, inflateRawSync } from 'node:zlib';
import type { Stamp } from '../../base/stamp.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import type { Dots } from '../../merge/dots.ts';
import type { EncodedHead, MergeResult } from '../../merge/heads.ts';
import type { Merger } from '../../merge/merger.ts';
import { MERGED, type DecodedHead } from '../../merge/resolve/resolve.ts';

/** A head that is read and decoded when it is asked for. */
export interface LazyHead {
  readonly stamp: Stamp;
  readonly encoded: EncodedHead;
  decodedBy(merger: Merger): DecodedHead;
}

type Values = MergeResult['values'];
type Facts = Omit<MergeResult, 'value' | 'values' | 'stamps' | 'heads' | 'object' | 'dots'>;

export interface MergeSummary extends Facts {
  readonly merger: Merger;
  /** `merger.conditions` at the time. Under other conditions the summary is of no use. */
  readonly conditions: number;
  /** A value that no head has, deflated with theirs as the dictionary. A string is smaller than a buffer. */
  readonly packed: string;
  readonly valueLength: number;
}

export function mergeHeads(heads: readonly LazyHead[], merger: Merger): MergeResult {
  // Outside of the `try`: a record that cannot be read must not decide the merge.
  const encoded = heads.map((head) => head.encoded);
  try {
    return merger.resolve(
      heads.map((head) => head.decodedBy(merger)),
      encoded.map(({ value }) => value),
    );
  } catch {
    // Otherwise no replica could apply these writes, nor any later one. The merger itself does not catch
    // anything, so that its tests and the fuzzer see every exception.
    return merger.resolveAfterFailure(encoded);
  }
}

const dictionaryOf = (values: Values): Buffer => Buffer.concat(values.filter((value) => value !== null));

const pack = (value: Uint8Array, values: Values): string =>
  deflateRawSync(value, { dictionary: dictionaryOf(values), level: 4, chunkSize: 1_024 }).toString('latin1');

export function summarize(result: MergeResult, merger: Merger, conditions: number): MergeSummary {
  const { from, leaseFrom, kind, decisions, table, created, objectCreated, uid, value, values } = result;
  const packed = from === MERGED ? pack(value!, values) : '';
  // Equal strings then share their memory.
  const uids = result.uids.map((other) => (other === uid ? uid : other));
  const valueLength = value?.length ?? 0;
  return {
    from,
    leaseFrom,
    kind,
    decisions,
    table,
    created,
    objectCreated,
    uid,
    uids,
    merger,
    conditions,
    packed,
    valueLength,
  };
}

/** A summary as a whole result again. Only `object` and `dots` take another merge. */
export class RestoredMerge implements MergeResult {
  readonly from: number;
  readonly leaseFrom: number;
  readonly kind: string;
  readonly decisions: Facts['decisions'];
  readonly table: Facts['table'];
  readonly created: Facts['created'];
  readonly objectCreated: Facts['objectCreated'];
  readonly uid: Facts['uid'];
  readonly uids: Facts['uids'];
  readonly #summary: MergeSummary;
  readonly #heads: readonly LazyHead[];
  #value: Uint8Array | null = null;
  #repeated: MergeResult | null = null;

  /** @param heads those that were merged, in the same order */
  constructor(summary: MergeSummary, heads: readonly LazyHead[]) {
    this.from = summary.from;
    this.leaseFrom = summary.leaseFrom;
    this.kind = summary.kind;
    this.decisions = summary.decisions;
    this.table = summary.table;
    this.created = summary.created;
    this.objectCreated = summary.objectCreated;
    this.uid = summary.uid;
    this.uids = summary.uids;
    this.#summary = summary;
    this.#heads = heads;
  }

  get stamps(): readonly Stamp[] {
    return this.#heads.map(({ stamp }) => stamp);
  }

  get values(): Values {
    return this.#heads.map(({ encoded }) => encoded.value);
  }

  get value(): Uint8Array | null {
    if (this.from !== MERGED) return this.#heads[this.from]?.encoded.value ?? null;
    const { packed, valueLength } = this.#summary;
    return (this.#value ??= inflateRawSync(Buffer.from(packed, 'latin1'), {
      dictionary: dictionaryOf(this.values),
      chunkSize: valueLength + constants.Z_MIN_CHUNK,
    }));
  }

  get heads(): readonly DecodedHead[] {
    try {
      return this.#heads.map((head) => head.decodedBy(this.#summary.merger));
    } catch {
      return this.#repeat().heads;
    }
  }

  get object(): DecodedObject | null {
    return this.#repeat().object;
  }

  get dots(): Dots | null {
    return this.#repeat().dots;
  }

  #repeat(): MergeResult {
    return (this.#repeated ??= mergeHeads(this.#heads, this.#summary.merger));
  }
}
