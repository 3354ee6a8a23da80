/**
 * The pieces of an anti-entropy response. If the link breaks before the last one, the next request continues
 * after them, whichever peer it goes to. So a replica that is far behind catches up over links that do not
 * last.
 */
import type { LogId } from '../replica/types.ts';

/** Memory that a piece takes besides its bytes. */
const PIECE_BYTES = 256;

export class ResponsePieces {
  /** In order. Whoever applies the response empties the list, so that the memory is freed. */
  readonly pieces: Uint8Array[] = [];
  /** Up to which clock of each log the pieces lead. */
  readonly clocks = new Map<LogId, number>();
  bytes = 0;
  /** The number of pieces that belong to earlier responses. */
  earlier = 0;

  add(piece: Uint8Array, clocks: ReadonlyMap<LogId, number>): void {
    this.pieces.push(piece);
    this.bytes += PIECE_BYTES + piece.length;
    for (const [log, clock] of clocks) this.clocks.set(log, Math.max(clock, this.clocks.get(log) ?? 0));
  }
}

/** Keeps the longest response that was cut off. */
export class UnfinishedResponse {
  #kept: ResponsePieces | null = null;

  /** The response under way was cut off. */
  keep(response: ResponsePieces): void {
    if (response.clocks.size === 0 || response.bytes <= (this.#kept?.bytes ?? 0)) return;
    response.earlier = response.pieces.length;
    this.#kept = response;
  }

  /** What a new request continues. */
  take(): ResponsePieces {
    const kept = this.#kept;
    this.#kept = null;
    return kept ?? new ResponsePieces();
  }
}
