/** The primary's history, piece by piece, for one follower (group rules 6 and 9). */
import { MalformedError } from '../base/bytes.ts';
import { groupLimits } from '../base/group-limits.ts';
import { copyOf, type CopiedVersion, type Piece } from '../kv/keyspace/copied-versions.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { KeyVersion } from '../disk/tables/key-version.ts';

interface Sent {
  readonly revision: number;
  readonly round: number;
  readonly bytes: number;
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

export class Feed {
  readonly session: number;
  /** The last round that has been sent, and that the follower has confirmed. */
  sentRound = 0;
  confirmedRound = 0;
  /** Where the history ended in that round. */
  confirmedRevision = 0;
  confirmedMs: number;
  readonly #keyspace: Keyspace;
  /** Of the next change in the history. */
  #position: number;
  /** While the versions that precede the history are copied: the next key, and which versions these are. */
  #base: { start: string; readonly at: number; readonly below: number } | null = null;
  readonly #unconfirmed: Sent[] = [];
  #unconfirmedBytes = 0;
  #confirmedPieces = 0;
  /** Lets a compaction free what the follower may still need. */
  #release: () => void;

  /** @param after a revision that is not compacted; null: the follower needs all versions */
  constructor(keyspace: Keyspace, session: number, after: number | null, nowMs: number) {
    const { history, compactedRevision, appliedRevision } = keyspace.state;
    this.session = session;
    this.confirmedMs = nowMs;
    this.#keyspace = keyspace;
    this.#release = keyspace.compactor.hold(after ?? compactedRevision);
    this.#position = history.position(after === null ? compactedRevision : after + 1);
    if (after !== null) return;
    const below = this.#position < history.end ? history.revisionAt(this.#position) : appliedRevision + 1;
    this.#base = { start: '', at: Math.max(compactedRevision, below - 1), below };
  }

  /** Whether the follower lacks a round, and can take another piece. */
  isDue(round: number): boolean {
    return (
      this.sentRound < round &&
      this.#unconfirmed.length < groupLimits.unconfirmed_pieces &&
      this.#unconfirmedBytes < groupLimits.unconfirmed_bytes
    );
  }

  /** @returns the next piece; and `round` if the follower has all that is visible with it, otherwise 0 */
  next(round: number): { readonly piece: Piece; readonly round: number } {
    const { visibleRevision, compactedRevision } = this.#keyspace;
    const batch = new Batch();
    const isBase = this.#base !== null;
    const revision = isBase ? this.#readBase(batch) : this.#readHistory(batch);
    const sent = { revision, round: revision === visibleRevision ? round : 0, bytes: batch.bytes };
    this.sentRound = Math.max(this.sentRound, sent.round);
    this.#unconfirmed.push(sent);
    this.#unconfirmedBytes += sent.bytes;
    const compacted = Math.min(compactedRevision, revision);
    return { piece: { revision, compacted, isBase, versions: batch.versions }, round: sent.round };
  }

  /** @param pieces how many the follower durably holds @throws MalformedError */
  confirm(pieces: number, nowMs: number): void {
    const count = pieces - this.#confirmedPieces;
    if (count < 0 || count > this.#unconfirmed.length)
      throw new MalformedError('confirmation of unsent pieces');
    this.#confirmedPieces = pieces;
    this.confirmedMs = nowMs;
    let held = 0;
    for (const { revision, round, bytes } of this.#unconfirmed.splice(0, count)) {
      held = Math.max(held, revision);
      this.confirmedRound = Math.max(this.confirmedRound, round);
      if (round > 0) this.confirmedRevision = revision;
      this.#unconfirmedBytes -= bytes;
    }
    if (held === 0) return;
    this.#release();
    this.#release = this.#keyspace.compactor.hold(held);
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
  #readHistory(batch: Batch): number {
    const { history, visibleRevision } = this.#keyspace.state;
    const end = history.position(visibleRevision + 1);
    while (this.#position < end && !batch.isFull) batch.add(history.at(this.#position++));
    if (this.#position >= end) return visibleRevision;
    const next = history.revisionAt(this.#position);
    return batch.versions.findLast(({ modRevision }) => modRevision < next)?.modRevision ?? 0;
  }
}
