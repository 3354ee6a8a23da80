/** The store's side of a follower: it writes the primary's versions to the journal (group rules 6 and 9). */
import { assert, rethrowBug } from '../base/assert.ts';
import { MalformedError } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import type { Logger } from '../host/log.ts';
import { DELETION, type CopiedVersion, type Piece } from '../kv/keyspace/copied-versions.ts';
import type { Vector } from '../replication/log/vector.ts';
import type { LogRecord } from '../replication/types.ts';
import type { Lineage } from './lineage.ts';
import { listLocalWrites } from './local-writes.ts';
import { Overwritten } from './overwritten.ts';
import { OPEN, type Admission, type Position } from './spans.ts';
import type { Store } from './store.ts';

/** What a piece says of its entry. */
export interface FedEntry {
  readonly index: number;
  readonly lineage: Lineage;
  /** The records; null if the entry has none, or they must be fetched. */
  frame: Uint8Array | null;
}

/** A piece as the primary sends it. */
export interface FedPiece {
  readonly piece: Piece;
  /** The records that the piece may name. */
  readonly vector: Vector;
  /** 0 unless the follower has everything with this piece. */
  readonly round: number;
  readonly term: number;
  /** Only in a quorum group. */
  readonly entry?: FedEntry;
}

/** What differs between the two kinds of group. */
export interface CopyRules {
  /** Whether the records that the piece may name are here. */
  isReady(fed: FedPiece): boolean;
  /** Called before the versions change. */
  beforeChange(): void;
  applied(fed: FedPiece): void;
  /** So many pieces are applied. @returns what to call when they are durable */
  progress(pieces: number): () => void;
}

/**
 * In a merging group, the records come by gossip.
 * @param copied so many pieces are durable; `round` is the highest that they have completed, or 0
 */
export function mergingRules({ replica }: Store, copied: (pieces: number, round: number) => void): CopyRules {
  let reached = 0;
  return {
    isReady: ({ vector }) => replica.logs.covers(vector, replica.durable.capture().vector),
    beforeChange() {},
    applied: ({ round }) => (reached = Math.max(reached, round)),
    progress(pieces) {
      const round = reached;
      return () => copied(pieces, round);
    },
  };
}

/** The records of these versions are not here. Nothing is copied until `addValues` brings their values. */
export type WantValues = (versions: readonly CopiedVersion[]) => void;

export class HistoryCopy {
  readonly #store: Store;
  readonly #rules: CopyRules;
  readonly #wantValues: WantValues;
  readonly #log: Logger;
  readonly #overwritten = new Overwritten();
  #state: 'joining' | 'rewinding' | 'copying' | 'ended' = 'joining';
  readonly #pieces: FedPiece[] = [];
  #applied = 0;
  /** The last complete revision, and that of the last version, in the pieces that have arrived. */
  readonly #received = { complete: 0, last: 0 };
  /** The versions of the first piece whose values have been requested. */
  #wanted: CopiedVersion[] = [];
  #isWaitingForTurn = false;

  constructor(store: Store, rules: CopyRules, wantValues: WantValues, log: Logger) {
    assert(store.replica.writeQueue.changing === null, 'a copy begins while no change is partly applied');
    this.#store = store;
    this.#rules = rules;
    this.#wantValues = wantValues;
    this.#log = log;
  }

  /** What the primary must know to admit this replica. */
  get position(): Position {
    const { replica, keyspace, history } = this.#store;
    return {
      spans: history.spans,
      revision: replica.currentRevision,
      compacted: Math.max(0, keyspace.compactedRevision),
      vector: replica.durable.vector,
    };
  }

  /** The piece that is applied next. */
  get firstWaiting(): FedPiece | undefined {
    return this.#pieces[0];
  }

  /** Whether some replica can have issued a revision that a client names (protocol rule 18). */
  isPossible(revision: number): boolean {
    return revision / (2 * limits.slots) < this.#store.replica.counterLimit.clientLimit;
  }

  /** Must be called before a record is applied. */
  beforeRecord(record: LogRecord): void {
    if (this.#state !== 'ended') this.#overwritten.keepFrom(this.#store.keyspace, record);
  }

  /** Drops the versions that the primary does not share, and then applies its pieces. @throws MalformedError */
  begin(admission: Admission): void {
    const { history, keyspace } = this.#store;
    const { shared, isCopy } = admission;
    if (this.#state !== 'joining' || shared > history.end || (!isCopy && shared < keyspace.compactedRevision))
      throw new MalformedError('answer to a join');
    this.#state = 'rewinding';
    if (admission.ancestry.lastSingle !== OPEN) history.stride();
    this.#received.complete = isCopy ? 0 : shared;
    this.#dropOwnHistory(admission).then(() => {
      if (this.#state !== 'ended') this.#state = 'copying';
      this.advance();
    }, rethrowBug);
  }

  /** @throws MalformedError */
  add(fed: FedPiece): void {
    this.#checkOrder(fed.piece);
    this.#pieces.push(fed);
    this.advance();
  }

  /** @throws MalformedError */
  addValues(values: readonly { readonly lease: bigint; readonly value: Uint8Array }[]): void {
    if (values.length !== this.#wanted.length) throw new MalformedError('values that were not requested');
    for (const [i, version] of this.#wanted.splice(0).entries())
      version.source = { ...values[i]!, isLocal: false };
    this.advance();
  }

  end(): void {
    this.#state = 'ended';
  }

  /** Applies the pieces whose records are here. */
  advance(): void {
    if (
      this.#state !== 'copying' ||
      this.#pieces.length === 0 ||
      this.#wanted.length > 0 ||
      this.#isWaitingForTurn
    )
      return;
    const { replica, keyspace, history } = this.#store;
    if (replica.writeQueue.closed !== null) return this.#advanceLater(replica.writeQueue.whenOpen);
    const hasTime = keyspace.slices.now();
    const before = this.#applied;
    while (this.#pieces.length > 0 && !this.#isWaitingForTurn) {
      const fed = this.#pieces[0]!;
      const { piece, round, term } = fed;
      if (!this.#rules.isReady(fed) || !this.#findValues(piece)) break;
      const isChange =
        piece.versions.length > 0 ||
        piece.revision > history.end ||
        piece.compacted > keyspace.compactedRevision;
      if (isChange) this.#rules.beforeChange();
      if (piece.compacted > keyspace.visibleRevision && history.state!.rewoundTo === null) {
        // A compaction takes effect at once. Readers and watchers must have got to its revision before.
        history.add({ ...piece, compacted: -1 });
        this.#pieces[0] = { ...fed, piece: { ...piece, versions: [] } };
        this.#advanceLater((work) => void replica.flushed().then(work, rethrowBug));
        break;
      }
      this.#pieces.shift();
      this.#applied++;
      if (isChange) history.add(piece);
      if (round > 0 && term !== history.state!.historyTerm) history.update({ historyTerm: term });
      this.#rules.applied(fed);
      if (!hasTime()) this.#advanceLater((work) => keyspace.slices.next(work));
    }
    if (this.#applied > before) replica.flushed().then(this.#rules.progress(this.#applied), rethrowBug);
  }

  #advanceLater(schedule: (work: () => void) => void): void {
    this.#isWaitingForTurn = true;
    schedule(() => {
      this.#isWaitingForTurn = false;
      this.advance();
    });
  }

  /**
   * Gives a content to each version whose record is not its key's head.
   * @returns false if some must be fetched
   */
  #findValues({ versions }: Piece): boolean {
    for (const version of versions) {
      const { key, source } = version;
      if (!('log' in source)) continue;
      const head = this.#store.keyspace.state.keys.get(key)?.record;
      if (head?.log === source.log && head.lamport === source.lamport) continue;
      const content = version.version === 0 ? DELETION : this.#overwritten.take(key, source);
      if (content === undefined) this.#wanted.push(version);
      else version.source = content;
    }
    if (this.#wanted.length === 0) return true;
    this.#wantValues(this.#wanted);
    return false;
  }

  /** What is in the journal cannot be taken back, so a faulty primary must be noticed before. */
  #checkOrder({ versions, revision, isBase }: Piece): void {
    const received = this.#received;
    let isInOrder = this.#state !== 'joining' && (revision === 0 || revision >= received.complete);
    if (isBase) isInOrder &&= received.complete + received.last + revision === 0;
    else
      for (const { modRevision } of versions) {
        isInOrder &&= modRevision > received.complete && modRevision >= received.last;
        received.last = modRevision;
      }
    received.complete = Math.max(received.complete, revision);
    if (!isInOrder) throw new MalformedError('versions out of order');
  }

  async #dropOwnHistory(admission: Admission): Promise<void> {
    const { replica, history, keyspace, conflicts } = this.#store;
    const apply = (steps: Generator<void, void>): Promise<void> =>
      replica.writeQueue.enqueue(() =>
        this.#state === 'ended' ? undefined : replica.writeQueue.apply(steps),
      );
    if (admission.shared < history.end && keyspace.state.localPrefixes.length > 0) {
      await apply(listLocalWrites(this.#store, admission.shared));
      // After the rewind, the list has the only trace of them.
      await conflicts.file?.flush();
    }
    await apply(this.#rewind(admission));
  }

  *#rewind({ shared, isCopy, ancestry }: Admission): Generator<void, void> {
    const { history, watch } = this.#store;
    if (isCopy || shared < history.end) {
      this.#log.info('taking the history of the primary; watches at this replica start again', {
        lastSharedRevision: shared,
        copiesAll: isCopy,
      });
      watch.endStreams();
      this.#rules.beforeChange();
    }
    yield* history.rewind(isCopy ? 0 : shared);
    history.update({ ancestry });
  }
}
