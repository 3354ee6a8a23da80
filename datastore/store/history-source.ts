/** The store's side of a primary: it issues revisions, and reads its history for followers (group rules 6 to 9). */
import { rethrowBug } from '../base/assert.ts';
import { groupLimits } from '../base/group-limits.ts';
import { limits } from '../base/limits.ts';
import type { KeyVersion } from '../disk/tables/key-version.ts';
import { copyOf, type CopiedVersion, type Piece } from '../kv/keyspace/copied-versions.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import { ReplicaAdapter } from '../replication/gossip/replica-port.ts';
import type { Support } from '../replication/mode.ts';
import type { SyncResponse } from '../replication/sync/sync-response.ts';
import type { Key, LogId } from '../replication/types.ts';
import { lastShared, type Admission, type Position } from './spans.ts';
import type { Store } from './store.ts';

export class HistorySource {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Continues the group's history. Resolves when that is durable. */
  lead(isStillElected: () => boolean, support: Support): Promise<void> {
    return this.#store.lead(isStillElected, support);
  }

  /** @returns a function that removes the listener */
  onVisible(listener: () => void): () => void {
    return this.#store.keyspace.onVisible(listener);
  }

  /**
   * Group rule 9. A joiner's clients must miss none of their writes, and see no lower revision than before.
   * @param tryAgain called when this replica has moved above the joiner's revision
   * @returns null if the joiner must wait
   */
  admit({ spans, revision, compacted, vector }: Position, tryAgain: () => void): Admission | null {
    const { replica, keyspace, history } = this.#store;
    if (replica.writeQueue.closed !== null || (replica.writable && !replica.durable.covers(vector)))
      return null;
    if (revision > replica.durable.revision) {
      // A primary that counts by 1 is about to take strides.
      if (!replica.revisions.striding) return null;
      const counter = Math.floor(revision / (2 * limits.slots)) + 1;
      if (revision <= replica.currentRevision || !replica.counterLimit.accepts(counter)) return null;
      replica.revisionAdvancer.advanceLamport(counter);
      replica.flushed().then(tryAgain, rethrowBug);
      return null;
    }
    const shared = lastShared(history.spans, spans);
    const isCopy = shared === 0 || shared < Math.max(compacted, keyspace.compactedRevision);
    // A compaction has no revision, so an election does not show who has missed one.
    if (
      !isCopy &&
      compacted > Math.max(0, keyspace.compactedRevision) &&
      compacted <= keyspace.visibleRevision
    )
      replica.compact(compacted).catch(rethrowBug);
    return { shared, isCopy, ancestry: history.state!.ancestry };
  }

  read({ shared, isCopy }: Admission): HistoryReader {
    return new HistoryReader(this.#store.keyspace, isCopy ? null : shared);
  }

  /** The records that a follower with this vector lacks, settled or not. @throws MalformedError */
  respondTo(vector: Uint8Array): { readonly response: SyncResponse; readonly log: LogId } {
    const { replica } = this.#store;
    return { response: new ReplicaAdapter(replica).respondTo(vector, false, true), log: replica.log };
  }

  /** The version with exactly this revision; null if there is none. Keep it only for this turn. */
  version(key: Key, modRevision: number): Pick<KeyVersion, 'lease' | 'value' | 'valueLength'> | null {
    const version = this.#store.keyspace.get(key, modRevision);
    return version?.modRevision === modRevision ? version : null;
  }

  /** Resolves when the visible revision is above a foreign one. @throws EtcdError */
  advanceAbove(revision: number): Promise<void> {
    const { replica } = this.#store;
    return replica.writeQueue.enqueue(
      () => replica.revisionAdvancer.advanceAbove(revision)?.durable ?? replica.flushed(),
    );
  }

  /** Makes this replica the keeper of the leases of other members. @throws EtcdError */
  adoptLeases(slots: readonly number[]): Promise<void> {
    return this.#store.leases.adopt(slots);
  }

  /** Gives every lease its full TTL again. */
  renewLeases(): void {
    this.#store.leases.promote();
  }

  /** Goes on with a heal that waited for the primary to be confirmed. */
  resumeHeal(): void {
    this.#store.healer?.resume();
  }
}

/** The versions of one piece. Values count although few are sent, because the follower may ask for all. */
class Batch {
  readonly versions: CopiedVersion[] = [];
  bytes = 0;

  get isFull(): boolean {
    return this.versions.length >= groupLimits.piece_versions || this.bytes >= groupLimits.piece_bytes;
  }

  add(version: KeyVersion): void {
    this.versions.push(copyOf(version));
    this.bytes += version.key.length + version.valueLength;
  }
}

/** Up to where a follower is to get the history. */
export interface HistoryEnd {
  readonly revision: number;
  readonly compacted: number;
}

/** The history, piece by piece. */
export class HistoryReader {
  readonly #keyspace: Keyspace;
  /** Of the next change in the history. */
  #position: number;
  /** While the versions that precede the history are copied: the next key, and which versions these are. */
  #base: { start: string; readonly at: number; readonly below: number } | null = null;
  /** A copy lacks the versions up to this revision. */
  #leftOut = -1;
  /** Lets a compaction free what the follower may still need. */
  #release: () => void;

  /** @param after a revision that is not compacted; null: the follower needs all versions */
  constructor(keyspace: Keyspace, after: number | null) {
    const { history, compactedRevision, appliedRevision } = keyspace.state;
    this.#keyspace = keyspace;
    this.#release = keyspace.compactor.hold(after ?? compactedRevision);
    this.#position = history.position(after === null ? compactedRevision : after + 1);
    if (after !== null) return;
    this.#leftOut = compactedRevision;
    const below = this.#position < history.end ? history.revisionAt(this.#position) : appliedRevision + 1;
    this.#base = { start: '', at: Math.max(compactedRevision, below - 1), below };
  }

  /**
   * @param upTo by default, all that is visible
   * @returns `isLast`: with this piece, the follower has all that
   * @throws DamagedError
   */
  next(upTo?: HistoryEnd): { readonly piece: Piece; readonly bytes: number; readonly isLast: boolean } {
    const { visibleRevision, compactedRevision } = this.#keyspace;
    const end = upTo ?? { revision: visibleRevision, compacted: compactedRevision };
    const batch = new Batch();
    const isBase = this.#base !== null;
    const revision = isBase ? this.#readBase(batch) : this.#readHistory(batch, end.revision);
    const compacted = Math.min(Math.max(end.compacted, this.#leftOut), revision);
    const piece = { revision, compacted, isBase, versions: batch.versions };
    return { piece, bytes: batch.bytes, isLast: revision === end.revision };
  }

  /** The follower holds everything up to this revision. */
  releaseUpTo(revision: number): void {
    this.#release();
    this.#release = this.#keyspace.compactor.hold(revision);
  }

  close(): void {
    this.#release();
  }

  #readBase(batch: Batch): 0 {
    const base = this.#base!;
    let visited = 0;
    this.#base = null;
    this.#keyspace.state.keys.walk(base.start, undefined, (entry) => {
      if (batch.isFull || visited++ === groupLimits.piece_versions) {
        this.#base = { ...base, start: entry.key };
        return true;
      }
      const version = entry.at(base.at);
      if (version !== null && version.modRevision < base.below) batch.add(version);
      return false;
    });
    return 0;
  }

  /** @returns the last revision that the batch completes; 0: none */
  #readHistory(batch: Batch, upTo: number): number {
    const { history } = this.#keyspace.state;
    const end = history.position(upTo + 1);
    while (this.#position < end && !batch.isFull) batch.add(history.at(this.#position++));
    if (this.#position >= end) return upTo;
    const next = history.revisionAt(this.#position);
    return batch.versions.findLast(({ modRevision }) => modRevision < next)?.modRevision ?? 0;
  }
}
