/**
 * The work that a record of a peer causes at keys that have siblings, or get them: the merge, and finding out
 * whether another object replaces the visible one. For large objects it is done in steps before the record is
 * applied. So is the check of a deletion that a peer drops while it has siblings here.
 */
import { runAtOnce } from '../host/time-slices.ts';
import { continuesObject, hasDifferentUid, sameValue, writesDifferentUid } from '../merge/heads.ts';
import type { MergeResult } from '../merge/heads.ts';
import type { Steps } from '../merge/steps.ts';
import { Space } from '../replica/types.ts';
import type { LogRecord, RecordWrite } from '../replica/types.ts';
import { encodedHead, supersedes } from './siblings.ts';
import type { SiblingIndex } from './sibling-index.ts';
import type { Sibling, Siblings } from './siblings.ts';
import type { KeyspaceState } from './state.ts';
import type { KeyVersion } from './version.ts';
import { conflictBytesOf, weightOf } from './write-metadata.ts';

/** Whether the uids differ. It holds only while the key has this visible version and this merge result. */
interface ComparedUids {
  readonly visible: KeyVersion;
  /** null: the write supersedes all siblings. */
  readonly result: MergeResult | null;
  readonly areDifferent: boolean;
}

export class PeerMerges {
  readonly #state: KeyspaceState;
  readonly #index: SiblingIndex | null;
  readonly #compared = new WeakMap<RecordWrite, ComparedUids>();

  constructor(state: KeyspaceState, index: SiblingIndex | null) {
    this.#state = state;
    this.#index = index;
  }

  /** See `RecordSink.conflictBytes`. */
  bytesOf(record: LogRecord): number {
    let bytes = 0;
    for (const write of record.writes) {
      if (!this.#merges(write)) continue;
      bytes += conflictBytesOf(this.#siblingsWith(record, write));
      const visible = this.#versionToCompare(record, write)?.value;
      if (visible !== undefined) bytes += weightOf(visible) * (visible.length + write.valueLength);
    }
    return bytes;
  }

  *prepare(record: LogRecord): Steps<void> {
    for (const write of record.writes) {
      if (!this.#merges(write)) continue;
      const earlier = this.#index!.get(write.key)?.result ?? null;
      const heads = this.#siblingsWith(record, write);
      const result = heads.length === 0 ? null : yield* this.#index!.prepareMerge(write, heads);
      const visible =
        result === null ? this.#versionToCompare(record, write) : this.#state.keys.get(write.key)!.live;
      if (visible === null || result?.value === null) continue;
      const areDifferent = yield* result === null
        ? writesDifferentUid(visible.value, encodedHead(record, write), earlier)
        : hasDifferentUid(visible.value, result, earlier);
      this.#compared.set(write, { visible, result, areDifferent });
      yield;
    }
  }

  /** See `RecordSink.dropBytes`. The siblings are merged with and without the deletion. */
  bytesOfDrop(record: LogRecord): number {
    return this.#siblingsOfDeletions(record).reduce((sum, { heads }) => sum + 2 * conflictBytesOf(heads), 0);
  }

  *prepareDrop(record: LogRecord): Steps<void> {
    for (const siblings of this.#siblingsOfDeletions(record)) {
      yield* this.#index!.prepareDrop(this.#state.keys.get(siblings.key)!, siblings);
      yield;
    }
  }

  /**
   * Whether siblings merge to another object than the visible one, now that `write` is among them.
   * @param earlier what they merged to before; null if there were none, or they come from a snapshot
   */
  mergeReplaces(
    visible: KeyVersion,
    write: RecordWrite,
    result: MergeResult,
    earlier: MergeResult | null,
  ): boolean {
    return (
      this.#prepared(write, visible, result) ?? runAtOnce(hasDifferentUid(visible.value, result, earlier))
    );
  }

  /** The same for a write that supersedes all siblings. */
  writeReplaces(
    visible: KeyVersion,
    record: LogRecord,
    write: RecordWrite,
    earlier: MergeResult | null,
  ): boolean {
    return (
      this.#prepared(write, visible, null) ??
      runAtOnce(writesDifferentUid(visible.value, encodedHead(record, write), earlier))
    );
  }

  /** Frees the decoded objects when a write has been applied: the write itself stays in its log. */
  forget(write: RecordWrite): void {
    this.#compared.delete(write);
  }

  #prepared(write: RecordWrite, visible: KeyVersion, result: MergeResult | null): boolean | undefined {
    const compared = this.#compared.get(write);
    return compared?.visible === visible && compared.result === result ? compared.areDifferent : undefined;
  }

  #merges({ space, key }: RecordWrite): boolean {
    return space === Space.client && this.#index?.merger.appliesTo(key) === true;
  }

  /** The siblings whose highest head is a deletion in this record. */
  #siblingsOfDeletions(record: LogRecord): Siblings[] {
    const index = this.#index;
    if (index === null || index.size === 0 || record.currentWrites === 0) return [];
    return record.writes.flatMap(({ space, key, valueLength }) => {
      const siblings = space === Space.client && valueLength < 0 ? index.get(key) : undefined;
      return siblings?.highest.record === record ? [siblings] : [];
    });
  }

  #siblingsWith(record: LogRecord, write: RecordWrite): readonly Sibling[] {
    return this.#index!.siblingsWith(this.#state.keys.get(write.key), record, write);
  }

  /** The visible version, if a put supersedes its siblings and their uids must be decoded; otherwise null. */
  #versionToCompare(record: LogRecord, write: RecordWrite): KeyVersion | null {
    const siblings = this.#index!.get(write.key);
    if (siblings === undefined || write.valueLength < 0) return null;
    const { live } = this.#state.keys.get(write.key)!;
    if (live === null || !siblings.heads.every((head) => supersedes(record, head.record))) return null;
    const head = encodedHead(record, write);
    // A merge record nearly always repeats the visible value.
    if (write.merged === true && sameValue(live.value, head.value)) return null;
    return continuesObject(live.value, head, siblings.result) ? null : live;
  }
}
