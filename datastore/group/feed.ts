/** What a primary has sent to one follower, and what that follower has confirmed (group rule 6). */
import { MalformedError } from '../base/bytes.ts';
import { groupLimits } from '../base/group-limits.ts';
import type { Piece } from '../kv/keyspace/copied-versions.ts';
import type { HistoryEnd, HistoryReader } from '../store/group-port.ts';

interface Sent {
  readonly revision: number;
  readonly round: number;
  readonly bytes: number;
}

export class Feed {
  readonly session: number;
  /** The last round that has been sent, and that the follower has confirmed. */
  sentRound = 0;
  confirmedRound = 0;
  /** Where the history ended in that round. */
  confirmedRevision = 0;
  confirmedMs: number;
  /** When that round began. At that time, the follower had not voted for another primary. */
  provenMs = -Infinity;
  readonly #history: HistoryReader;
  readonly #unconfirmed: Sent[] = [];
  #unconfirmedBytes = 0;
  #confirmedPieces = 0;

  constructor(history: HistoryReader, session: number, nowMs: number) {
    this.#history = history;
    this.session = session;
    this.confirmedMs = nowMs;
  }

  /** Whether the follower lacks a round, and can take another piece. */
  isDue(round: number): boolean {
    return (
      this.sentRound < round &&
      this.#unconfirmed.length < groupLimits.unconfirmed_pieces &&
      this.#unconfirmedBytes < groupLimits.unconfirmed_bytes
    );
  }

  /**
   * @param upTo where the history ends in that round; by default, at what is visible
   * @returns the next piece; and `round` if the follower has the whole round with it, otherwise 0
   */
  next(round: number, upTo?: HistoryEnd): { readonly piece: Piece; readonly round: number } {
    const { piece, bytes, isLast } = this.#history.next(upTo);
    const sent = { revision: piece.revision, round: isLast ? round : 0, bytes };
    this.sentRound = Math.max(this.sentRound, sent.round);
    this.#unconfirmed.push(sent);
    this.#unconfirmedBytes += bytes;
    return { piece, round: sent.round };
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
    if (held > 0) this.#history.releaseUpTo(held);
  }

  close(): void {
    this.#history.close();
  }
}
