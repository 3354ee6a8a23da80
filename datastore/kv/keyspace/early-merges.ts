/**
 * Merges the conflicts of a sync batch while clients still write. They have to wait while the batch is
 * applied, and the merges would be nearly all of that time.
 *
 * This only saves time. A result is used if the key really gets these heads under the same
 * `Merger.conditions`, and otherwise they are merged again. The contexts of the heads must be complete, so
 * the batch's retirements are announced first (replication/commit/sync-batch.ts).
 */
import { unlessDamaged } from '../../disk/journal/errors.ts';
import type { MergeResult } from '../../merge/heads.ts';
import type { Merger } from '../../merge/merger.ts';
import { compareStamps, Space, type LogRecord, type RecordWrite } from '../../replication/types.ts';
import type { Storage } from '../../disk/tables/storage.ts';
import { mergeHeads, RestoredMerge, summarize, type MergeSummary } from './merge-summary.ts';
import { Siblings, supersedes } from './siblings.ts';

/** Rows are used again, so a write is named by its stamp, too. */
const nameOf = (heads: readonly RecordWrite[]): string =>
  heads.flatMap(({ id, record }) => [id, record.log, record.lamport]).join();

/** A write of the batch that will become a head of its key. */
export interface ExpectedWrite {
  readonly write: RecordWrite;
  /** All heads after it. */
  readonly heads: readonly RecordWrite[];
  /** null if it will be the only head. */
  readonly merge: { readonly siblings: Siblings; readonly result: MergeResult } | null;
}

export class EarlyMerges {
  readonly #merger: Merger;
  readonly #siblingsOf: (key: string) => Siblings | undefined;
  #results = new Map<string, MergeSummary>();

  constructor(merger: Merger, siblingsOf: (key: string) => Siblings | undefined) {
    this.#merger = merger;
    this.#siblingsOf = siblingsOf;
  }

  /**
   * Merges in steps what these records would make siblings, unless the last call has done so.
   * @param arriving in the order in which they will be applied. No record may be freed meanwhile
   * @param visit called in the step of each write whose key has a head already
   * @returns the number of merges
   */
  *prepare(
    arriving: Iterable<LogRecord>,
    storage: Storage,
    visit: (expected: ExpectedWrite) => void,
  ): Generator<void, number> {
    const merger = this.#merger;
    const earlier = this.#results;
    this.#results = new Map();
    /** By the id of a key: the ids of its heads after the records so far. */
    const expected = new Map<number, number[]>();
    let merges = 0;
    const add = (write: RecordWrite): void => {
      const present = storage.keys.of(write).write;
      if (present === null || !merger.appliesTo(write.key)) return;
      const before = expected.get(write.keyId)?.map((id) => storage.write(id)) ??
        this.#siblingsOf(write.key)?.heads.map((head) => head.write) ?? [present];
      const heads = headsAfter(before, write);
      if (heads === null) return;
      expected.set(
        write.keyId,
        heads.map(({ id }) => id),
      );
      if (heads.length === 1) return visit({ write, heads, merge: null });
      const name = nameOf(heads);
      const siblings = new Siblings(write.key, heads);
      const known = earlier.get(name);
      const isKnown = known?.conditions === merger.conditions;
      if (!isKnown) merges++;
      const result = isKnown ? new RestoredMerge(known, siblings.heads) : mergeHeads(siblings.heads, merger);
      this.#results.set(name, isKnown ? known : summarize(result, merger, merger.conditions));
      visit({ write, heads, merge: { siblings, result } });
    };
    for (const record of arriving)
      for (const write of record.writes) {
        if (write.space === Space.client) unlessDamaged(() => add(write), undefined);
        yield;
      }
    return merges;
  }

  /** Hands over the result for the present heads of a key, if there is one. */
  giveTo(siblings: Siblings): void {
    if (this.#results.size === 0) return;
    const name = nameOf(siblings.heads.map(({ write }) => write));
    const summary = this.#results.get(name);
    if (summary !== undefined && this.#results.delete(name)) siblings.reset(summary);
  }

  clear(): void {
    this.#results.clear();
  }
}

/** As `SiblingIndex.place` will find them. @returns null if the write changes nothing */
function headsAfter(heads: readonly RecordWrite[], write: RecordWrite): RecordWrite[] | null {
  const { record } = write;
  if (heads.some((head) => compareStamps(head.record, record) === 0 || supersedes(head.record, record)))
    return null;
  return [...heads.filter((head) => !supersedes(record, head.record)), write];
}
