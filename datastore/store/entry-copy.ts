/**
 * The store's side of a follower in a quorum group. It brings the records of each piece that history-copy.ts
 * applies, and marks where its state is exactly that of an entry (quorum rules 2 and 3).
 */
import { stopIfInvariantBroken } from '../base/assert.ts';
import { MalformedError } from '../base/bytes.ts';
import type { Logger } from '../host/log.ts';
import { ReplicaAdapter } from '../replication/gossip/replica-port.ts';
import { ResponsePieces } from '../replication/gossip/response-pieces.ts';
import type { Spool } from '../replication/gossip/spool.ts';
import { decodeFrame } from '../replication/log/frame.ts';
import { CounterAheadError, StaleDiskError } from '../replication/replica.ts';
import type { LogId } from '../replication/types.ts';
import type { CopyRules, FedPiece } from './history-copy.ts';
import type { Lineage } from './lineage.ts';
import type { Store } from './store.ts';

/** Consecutive rounds, each of which has ended with a complete entry in this journal. */
export interface WholeRounds {
  readonly first: number;
  readonly last: number;
  /** The entry of the last round. */
  readonly index: number;
  readonly revision: number;
  readonly lineage: Lineage;
}

export interface EntryCopyEvents {
  /** Asks for the first piece of what the holder of this vector lacks; null: for the next piece. */
  wantRecords(vector: Uint8Array | null): void;
  /** So many pieces are durable. @param rounds null if none has been complete yet */
  copied(pieces: number, rounds: WholeRounds | null): void;
  /** Pieces that have waited may go on. */
  unblocked(): void;
}

/** Where fetched records wait until all have come. */
export interface FetchRoom {
  createSpool(): Spool;
  readonly memoryBytes: number;
}

export class EntryCopy implements CopyRules {
  /** Whether the primary takes only writes that free space, so that a full disk can follow it. */
  isPrimaryShort = false;
  readonly #store: Store;
  readonly #term: number;
  readonly #events: EntryCopyEvents;
  readonly #room: FetchRoom;
  readonly #log: Logger;
  readonly #adapter: ReplicaAdapter;
  #committed = { index: 0, revision: 0 };
  /** Whether the versions that the primary does not share have been dropped. */
  #hasBegun = false;
  #rounds: WholeRounds | null = null;
  #fetch: ResponsePieces | 'applying' | 'failed' | 'ended' | null = null;
  /** Fetched records may belong to any round up to this one. */
  #fetchedRound = 0;

  constructor(store: Store, term: number, events: EntryCopyEvents, room: FetchRoom, log: Logger) {
    this.#store = store;
    this.#term = term;
    this.#events = events;
    this.#room = room;
    this.#log = log;
    this.#adapter = new ReplicaAdapter(store.replica);
  }

  /** The entry with this index is committed, and has this revision. */
  commit(index: number, revision: number): void {
    if (index > this.#committed.index) this.#committed = { index, revision };
    if (this.#hasBegun) this.#store.entries.commit(this.#committed.index, this.#committed.revision);
  }

  /** @param round 0 unless it is the last piece. Then the primary's entries up to this round have all records */
  addRecords(piece: Uint8Array, from: LogId, round: number): void {
    const response = this.#fetch;
    if (!(response instanceof ResponsePieces)) throw new MalformedError('records that were not requested');
    response.add(piece, this.#adapter.clocksIn(piece, from));
    if (response.memoryBytes > this.#room.memoryBytes) {
      this.#log.error('peer holds more than fits on the disk or into the memory of this replica', {
        bytesMax: this.#room.memoryBytes,
      });
      response.discard();
      this.#fetch = 'failed';
    } else if (round > 0) void this.#apply(response, from, round);
    else if (response.backlog === null) this.#events.wantRecords(null);
    else void response.backlog.then(() => this.#fetch === response && this.#events.wantRecords(null));
  }

  /** Lets a fetch that has failed be tried again. */
  tick(): void {
    if (this.#fetch === 'failed') this.#fetch = null;
  }

  end(): void {
    if (this.#fetch instanceof ResponsePieces) this.#fetch.discard();
    this.#fetch = 'ended';
  }

  isReady({ vector, entry }: FedPiece): boolean {
    const { replica } = this.#store;
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      this.commit(0, 0);
    }
    const hasRoom = replica.writable || (this.isPrimaryShort && !replica.blocked);
    if (!hasRoom || replica.sync.isBusy || this.#fetch === 'applying') return false;
    if (entry!.frame !== null && this.#applyFrame(entry!.frame)) entry!.frame = null;
    if (replica.logs.holds(vector)) return true;
    if (this.#fetch === null) {
      this.#fetch = new ResponsePieces(this.#room.createSpool());
      this.#events.wantRecords(this.#adapter.vector());
    }
    return false;
  }

  beforeChange(): void {
    this.#store.entries.begin(this.#term);
  }

  applied({ round, piece, entry }: FedPiece): void {
    if (round === 0 || round < this.#fetchedRound) return;
    const { entries } = this.#store;
    const { index, lineage } = entry!;
    if (entries.openTerm !== null || entries.last.index !== index)
      entries.end({ term: this.#term, index }, lineage);
    const first = this.#rounds?.last === round - 1 ? this.#rounds.first : round;
    this.#rounds = { first, last: round, index, revision: piece.revision, lineage };
  }

  progress(pieces: number): () => void {
    const rounds = this.#rounds;
    return () => this.#events.copied(pieces, rounds);
  }

  /** @returns false if earlier records are missing */
  #applyFrame(bytes: Uint8Array): boolean {
    try {
      const result = this.#store.replica.sync.applyFrame(decodeFrame(bytes), () => this.beforeChange());
      return result === 'applied' || result === 'known';
    } catch (error) {
      // Gossip finds the same, and raises the alarm.
      if (error instanceof StaleDiskError || error instanceof CounterAheadError) return false;
      // This may run outside the link's handling of errors. The records are then fetched like missing ones.
      if (error instanceof MalformedError) return true;
      throw error;
    }
  }

  async #apply(response: ResponsePieces, from: LogId, round: number): Promise<void> {
    this.#fetch = 'applying';
    this.#fetchedRound = round;
    this.beforeChange();
    response.end();
    let isApplied = false;
    try {
      const { result } = await this.#adapter.receiveResponse(response.pieces, from);
      isApplied = result === 'applied' || result === 'known';
    } catch (error) {
      stopIfInvariantBroken(error);
      if (error instanceof MalformedError) this.#log.warn('peer sent a malformed frame', { error });
    }
    response.discard();
    if (this.#fetch !== 'applying') return;
    this.#fetch = isApplied ? null : 'failed';
    this.#events.unblocked();
  }
}
