import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import { unlessDamaged } from '../../disk/journal/errors.ts';
import { hasDifferentUid, sameValue, writesDifferentUid } from '../../merge/heads.ts';
import { isRevived } from '../../merge/terminating.ts';
import {
  Space,
  type LogRecord,
  type RecordSink,
  type RecordWrite,
  type Stamp,
  type Write,
} from '../../replication/types.ts';
import type { Storage } from '../../disk/tables/storage.ts';
import type { ChangeFeed } from './change-feed.ts';
import { forgetCollectedDeletions } from './collected-deletions.ts';
import type { Compactor } from './compactor.ts';
import type { ConflictListener } from './conflict.ts';
import { EarlyOutcomes } from './early-outcomes.ts';
import {
  addCopy,
  applyLastWriter,
  currentCopy,
  dropFromHead,
  isHead,
  moveHead,
  releaseHead,
  type KeyHead,
} from './head.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import { isPlainUpdate, lineageOf } from './lineage.ts';
import {
  addMergedVersion,
  mergedVersion,
  type Amend,
  type MergedVersion,
  type OutcomeJournal,
} from './merge-outcome.ts';
import { hasPrefix } from './prefixes.ts';
import { encodedHead, type Siblings } from './siblings.ts';
import type { SiblingIndex } from './sibling-index.ts';
import type { KeyspaceState } from './state.ts';
import { AUTH_PREFIX, type SystemSpace } from './system.ts';
import { differs, sharesBytes, showsLocalWrite } from './visible-value.ts';
import { mergeBytesOf, withMergeMetadata } from './write-metadata.ts';

export interface KeyspaceSinkParts {
  readonly state: KeyspaceState;
  readonly system: SystemSpace;
  readonly siblings: SiblingIndex | null;
  readonly outcomes: OutcomeJournal;
  readonly feed: ChangeFeed;
  readonly compactor: Compactor;
  readonly onConflict: ConflictListener;
  readonly localVersionBase: () => number;
}

/** The revisions that the writes of one record may use. */
interface Numbering {
  readonly revision: number;
  readonly hasSecondRevision: boolean;
  /** Only at replay: the last revision that the record used at first, or 0 if it used none. */
  readonly recorded: number | undefined;
}

/** A write that has become a head of a key whose siblings are merged, with the key's state before. */
interface PlacedWrite {
  readonly entry: KeyEntry;
  readonly write: RecordWrite;
  readonly old: RecordWrite | null;
  readonly hadSiblings: boolean;
  readonly earlier: Siblings['result'];
}

type Merged = NonNullable<Siblings['result']>;

/**
 * Applies the replica's records to the keyspace. The outcome depends only on the calls and their order, so
 * that a replay of the journal gives every change the revision that it had before.
 */
export class KeyspaceSink implements RecordSink {
  /** Set by heal/healer.ts. */
  amend: Amend | null = null;
  readonly storage: Storage;
  readonly earlyMerges: EarlyOutcomes | undefined;
  readonly #state: KeyspaceState;
  readonly #system: SystemSpace;
  readonly #siblings: SiblingIndex | null;
  readonly #outcomes: OutcomeJournal;
  readonly #feed: ChangeFeed;
  readonly #compactor: Compactor;
  readonly #onConflict: ConflictListener;
  readonly #localVersionBase: () => number;
  /** Objects that replace a deleted one: they are added at the second revision of the record at hand. */
  readonly #replacements: ((revision: number) => void)[] = [];
  readonly #recordListeners: ((record: LogRecord) => void)[] = [];

  constructor(parts: KeyspaceSinkParts) {
    this.storage = parts.state.storage;
    this.#state = parts.state;
    this.#system = parts.system;
    this.#siblings = parts.siblings;
    this.#outcomes = parts.outcomes;
    this.earlyMerges =
      parts.siblings === null ? undefined : new EarlyOutcomes(parts.state, parts.siblings, parts.outcomes);
    this.#feed = parts.feed;
    this.#compactor = parts.compactor;
    this.#onConflict = parts.onConflict;
    this.#localVersionBase = parts.localVersionBase;
    this.storage.noteLineagesWith((write, record) =>
      write.space === Space.client && parts.siblings?.merger.appliesTo(write.key) === true
        ? lineageOf(write, record)
        : 0,
    );
  }

  /** Calls a listener with each record just before it is applied. The listener must not write. */
  beforeRecord(listener: (record: LogRecord) => void): void {
    this.#recordListeners.push(listener);
  }

  applyRecord(record: LogRecord, revision: number, again?: () => number, recorded?: number): boolean {
    for (const listener of this.#recordListeners) listener(record);
    const state = this.#state;
    const { writes } = record;
    // Replacing an object takes two revisions. A record of this replica has only one, because its client
    // waits for that one; and at replay a record uses as many as it did at first.
    const at: Numbering = {
      revision,
      recorded,
      hasSecondRevision: again !== undefined && recorded !== revision,
    };
    let changed = false;
    for (let i = 0; i < writes.length; i++) if (this.#applyWrite(writes[i]!, at)) changed = true;
    // A replay with other merge tables may replace no object although the record used two revisions at first.
    if (
      this.#replacements.length > 0 ||
      (again !== undefined && recorded !== undefined && recorded > revision)
    ) {
      state.appliedRevision = revision;
      revision = again!();
      for (const add of this.#replacements.splice(0)) add(revision);
    }
    // Likewise it may change nothing although the record used a revision at first.
    if (!changed && (recorded === undefined || recorded === 0)) return false;
    // The records of a large transaction share one revision.
    assert(revision > state.appliedRevision || recorded === revision, 'revisions increase');
    state.appliedRevision = revision;
    return true;
  }

  /** @returns whether readers will see a change, as do the methods that it calls */
  #applyWrite(write: RecordWrite, at: Numbering): boolean {
    const state = this.#state;
    const siblings = this.#siblings;
    if (write.space !== Space.client) {
      this.#system.applyWrite(write, state.appliedRevision);
      return false;
    }
    const entry = state.keys.of(write);
    const isHidden = this.#changesOnlyHeads(entry);
    if (siblings === null || !siblings.merger.appliesTo(write.key)) {
      if (!applyLastWriter(entry, write, this.#onConflict) || isHidden) return false;
      if (at.recorded !== 0) return state.addVersion(entry, write, at.revision);
      state.amendAppliedRevision(entry, write);
      return false;
    }
    if (!isHidden) return this.#applyMerging(siblings, entry, write, at);
    const placement = siblings.place(entry, write);
    // The merge reports the conflicts.
    if (placement === 'sibling') siblings.merge(siblings.get(write.key)!);
    // A follower gets no version for a merge record.
    else if (placement === 'only-head' && write.merged && entry.live?.isLocal === false)
      sharesBytes(entry, write);
    return false;
  }

  /** Whether records change only the heads of a key, and not what it shows. */
  #changesOnlyHeads(entry: KeyEntry): boolean {
    if (this.#state.isFollowing) return true;
    const { localPrefixes } = this.#state;
    return (
      localPrefixes.length > 0 &&
      hasPrefix(entry.key, localPrefixes) &&
      showsLocalWrite(entry, this.#siblings)
    );
  }

  /** Applies a write to a key whose siblings are merged. */
  #applyMerging(index: SiblingIndex, entry: KeyEntry, write: RecordWrite, at: Numbering): boolean {
    const hadSiblings = index.get(write.key) !== undefined;
    const earlier = index.get(write.key)?.result ?? null;
    const { record } = write;
    const placed: PlacedWrite = { entry, write, old: entry.write, hadSiblings, earlier };
    const placement = index.place(entry, write);
    if (placement === 'superseded') return false;
    const siblings = index.get(write.key);
    const result = siblings === undefined ? null : index.merge(siblings);
    const early = this.earlyMerges!.use(entry, write, at.revision);
    if (early === 'only-head') return this.#showOnlyHead(placed, index, at);
    if (early !== null) return early !== 'unchanged';
    const read = (): Uint8Array | null =>
      result !== null ? result.value : write.valueLength < 0 ? null : write.value;
    const amended = this.#outcomes.amendmentOf(write, () => this.amend?.(write.key, record, read));
    if (amended !== undefined) return this.#showAmended(placed, amended, result, at);
    if (siblings !== undefined && result !== null) return this.#showSiblings(placed, siblings, result, at);
    return this.#showOnlyHead(placed, index, at);
  }

  /** The heal wants the key to show another value than its heads have. */
  #showAmended(
    { entry, write, earlier }: PlacedWrite,
    amended: Uint8Array | null,
    result: Merged | null,
    { revision, hasSecondRevision }: Numbering,
  ): boolean {
    const state = this.#state;
    if (sameValue(amended, entry.live?.value ?? null)) return false;
    const replaces =
      hasSecondRevision &&
      entry.exists &&
      amended !== null &&
      result !== null &&
      hasDifferentUid(entry.live!.value, result, earlier);
    const lease = amended === null ? 0n : write.lease;
    if (replaces) {
      state.addComputedVersion(entry, null, 0n, revision);
      this.#replacements.push((second) => state.addComputedVersion(entry, amended, lease, second));
    } else state.addComputedVersion(entry, amended, lease, revision);
    return true;
  }

  #showSiblings(
    { entry, write, earlier }: PlacedWrite,
    siblings: Siblings,
    result: Merged,
    { revision, hasSecondRevision, recorded }: Numbering,
  ): boolean {
    const outcome = this.#outcomes.outcomeOf(write, () => {
      if (recorded === 0) return null;
      // Under the rules of an earlier release the write may have changed the key. It keeps that revision.
      const hadRevision = recorded !== undefined && write.record.writeCount === 1;
      if (!hadRevision && !differs(entry, siblings.leaseOf(result), result)) return null;
      const replaces =
        hasSecondRevision &&
        entry.exists &&
        result.value !== null &&
        (hasDifferentUid(entry.live!.value, result, earlier) || isRevived(entry.live!.value, result.value));
      return mergedVersion(siblings, result, replaces);
    });
    if (outcome === null) return false;
    this.#showMerged(entry, siblings, outcome, revision);
    return true;
  }

  #showOnlyHead(
    { entry, write, old, hadSiblings, earlier }: PlacedWrite,
    { merger }: SiblingIndex,
    { revision, hasSecondRevision, recorded }: Numbering,
  ): boolean {
    const state = this.#state;
    if (write.merged === true && sharesBytes(entry, write)) return false;
    if (recorded === 0) {
      // With other merge tables a merge record that changed nothing at first changes something at replay. It
      // holds what the other replicas show, so it is applied, but no revision was used for it.
      state.amendAppliedRevision(entry, write);
      return false;
    }
    const replaced =
      hasSecondRevision &&
      old !== null &&
      entry.exists &&
      write.valueLength >= 0 &&
      (hadSiblings || !isPlainUpdate(entry, old, write)) &&
      unlessDamaged(
        () =>
          // After a merge or an amendment, the key does not show what `old` has written.
          (hadSiblings || !old.record.is(entry.latestRecord)
            ? writesDifferentUid(entry.live!.value, encodedHead(write), earlier)
            : merger.isDifferentObject(encodedHead(old), encodedHead(write))) ||
          isRevived(entry.live!.value, write.value),
        false,
      );
    if (!replaced) return state.addVersion(entry, write, revision);
    // The object was deleted and created again elsewhere without the deletion coming here, or was revived.
    state.addComputedVersion(entry, null, 0n, revision);
    this.#replacements.push((second) => state.addVersion(entry, write, second));
    return true;
  }

  /** Adds what siblings merge to as the key's next version. */
  #showMerged(entry: KeyEntry, siblings: Siblings, version: MergedVersion, revision: number): void {
    if (!version.replaces) return addMergedVersion(this.#state, entry, siblings, version, revision);
    // A watcher must never see one object turn into another: it sees a deletion, then a creation.
    this.#state.addComputedVersion(entry, null, 0n, revision);
    this.#replacements.push((second) => addMergedVersion(this.#state, entry, siblings, version, second));
  }

  addMergeMetadata(writes: readonly Write[], isKnownToAll: (stamp: Stamp) => boolean): readonly Write[] {
    return withMergeMetadata(writes, this.#state, this.#siblings, isKnownToAll);
  }

  mergeBytes({ space, key }: Pick<Write, 'space' | 'key'>, valueLength: number): number {
    if (space !== Space.client || this.#siblings?.merger.appliesTo(key) !== true) return 0;
    return mergeBytesOf(valueLength, this.#state.keys.get(key), this.#siblings.get(key));
  }

  countsAs({ space, key }: Write): number {
    return space === Space.system && key.startsWith(AUTH_PREFIX) ? limits.auth_write_weight : 1;
  }

  forgetCollected(arriving: Iterable<LogRecord>, isLeaving: (write: RecordWrite) => boolean): Iterable<void> {
    const onlyHead = ({ space, key }: RecordWrite): KeyHead | undefined => {
      if (space !== Space.client) return this.#system.heads.get(key);
      return this.#siblings?.get(key) === undefined ? this.#state.keys.get(key) : undefined;
    };
    return forgetCollectedDeletions(arriving, onlyHead, isLeaving);
  }

  applyLocal(writes: readonly Write[], revision: number): void {
    const state = this.#state;
    let changed = false;
    for (const write of writes) {
      assert(write.space === Space.client, 'only client keys can be local');
      // Earlier releases noted no prefixes, and forgot the siblings here. A replay must do as they did.
      if (!hasPrefix(write.key, state.localPrefixes)) this.#siblings?.keepOnlyHighest(write.key);
      // If the key was replicated before it became local, its heads stay and are only hidden. Otherwise they
      // would be collected, and peers that still show them would take their disks for old copies.
      if (state.addLocalVersion(write, revision, this.#localVersionBase())) changed = true;
    }
    if (changed) this.advanced(revision);
  }

  copied(record: LogRecord, writes: readonly RecordWrite[] = record.writes): void {
    for (const write of writes) {
      if (write.space === Space.client) addCopy(this.#state.keys.of(write));
      else this.#system.addCopy(write);
    }
  }

  moved(from: LogRecord, to: LogRecord): void {
    for (const write of to.writes) {
      if (write.space !== Space.client) {
        this.#system.moveHead(from, write);
        continue;
      }
      const entry = this.#state.keys.of(write);
      this.#siblings?.moveHead(entry, from, write);
      moveHead(entry, from, write);
      // Older versions keep the old record until they are compacted: finding them costs more than it frees.
      if (from.is(entry.latestRecord)) entry.moveLatest(write);
    }
  }

  dropped(record: LogRecord, writes: readonly RecordWrite[]): void {
    for (const write of writes) {
      if (write.space !== Space.client) {
        this.#system.dropWrite(write);
        continue;
      }
      const entry = this.#state.keys.of(write);
      // A faulty owner has moved a record and added a write to it.
      if (!entry.isKnown) continue;
      // Earlier releases collect a value that a local write hides.
      const isHidden =
        record.is(entry.record) &&
        (this.#state.isFollowing ? entry.live?.isLocal === true : showsLocalWrite(entry, this.#siblings));
      if (isHidden && this.#siblings?.get(write.key) === undefined) releaseHead(entry);
      const hadWon =
        record.is(entry.record) &&
        this.#siblings?.merger.lastWriterWins === true &&
        !this.#changesOnlyHeads(entry);
      this.#siblings?.dropHead(entry, record, isHidden || this.#outcomes.isReplaying);
      dropFromHead(entry, write);
      // At a replay with other merge tables, a deletion may have hidden a write that had won at first.
      if (hadWon && !entry.exists && entry.record !== null && entry.write!.valueLength >= 0)
        this.#state.amendAppliedRevision(entry, entry.write!);
    }
  }

  isStored(write: Pick<Write, 'space' | 'key'>): boolean {
    return (this.#headOf(write)?.storedWrites ?? 0) > 0;
  }

  #headOf({ space, key }: Pick<Write, 'space' | 'key'>): KeyHead | undefined {
    return space === Space.client ? this.#state.keys.get(key) : this.#system.heads.get(key);
  }

  isCurrent(write: RecordWrite): boolean {
    const { record } = write;
    if (write.space !== Space.client) return isHead(this.#system.heads.get(write.key), record);
    return isHead(this.#state.keys.of(write), record) || this.#siblings?.has(write) === true;
  }

  currentCopy(write: RecordWrite): LogRecord | null {
    const { record } = write;
    if (write.space !== Space.client) return currentCopy(this.#system.heads.get(write.key), record);
    return this.#siblings?.findStamp(write) ?? currentCopy(this.#state.keys.of(write), record);
  }

  /** Protocol rule 8, except for stability, which the replica checks. */
  isTombstoneRemovable(write: RecordWrite): boolean {
    if (write.valueLength >= 0) return false;
    const head = this.#headOf(write);
    return head !== undefined && head.storedWrites === 1 && isHead(head, write.record);
  }

  /** Takes effect for readers at once. Versions are freed in the background: see `Compactor`. */
  compacted(revision: number): void {
    const state = this.#state;
    if (revision <= state.compactedRevision) return;
    assert(revision <= state.appliedRevision, 'only applied revisions are compacted');
    state.earlierCompactedRevision = state.compactedRevision;
    state.compactedRevision = revision;
    this.#compactor.freeUpTo(revision);
  }

  advanced(revision: number): void {
    assert(revision >= this.#state.appliedRevision, 'the revision never goes back');
    this.#state.appliedRevision = revision;
  }

  durable(revision: number): void {
    this.#feed.publish(revision);
  }
}
