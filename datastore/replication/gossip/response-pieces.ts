/**
 * The pieces of an anti-entropy response. If the link breaks before the last one, the next request continues
 * after them, whichever peer it goes to. So a replica that is far behind catches up over links that do not
 * last. Those of a long response wait on the disk.
 */
import { limits } from '../../base/limits.ts';
import type { LogId } from '../types.ts';
import type { Spool, SpooledPiece } from './spool.ts';

/** Memory that a piece takes besides its bytes. */
const PIECE_BYTES = 256;

export type ResponsePiece = Uint8Array | SpooledPiece;

export class ResponsePieces {
  /** In order. Whoever applies the response empties the list, so that the memory is freed. */
  readonly pieces: ResponsePiece[] = [];
  /** Up to which clock of each log the pieces lead. */
  readonly clocks = new Map<LogId, number>();
  bytes = 0;
  /** Of these, what is not on the disk. */
  memoryBytes = 0;
  /** The number of pieces that belong to earlier responses. */
  earlier = 0;
  /** Resolves when the write to the disk that is under way has ended. */
  #writing: Promise<void> | null = null;
  readonly #spool: Spool | undefined;
  /** The pieces before this one are in the spool. */
  #spooled = 0;
  #waitingBytes = 0;
  #maySpool = true;

  /** @param spool absent: all pieces stay in memory */
  constructor(spool?: Spool) {
    this.#spool = spool;
  }

  /** If the disk is slower than the link: resolves when more pieces may come. */
  get backlog(): Promise<void> | null {
    return this.#waitingBytes > 4 * limits.spool_bytes ? this.#writing : null;
  }

  add(piece: Uint8Array, clocks: ReadonlyMap<LogId, number>): void {
    this.pieces.push(piece);
    this.bytes += PIECE_BYTES + piece.length;
    this.memoryBytes += PIECE_BYTES + piece.length;
    this.#waitingBytes += piece.length;
    for (const [log, clock] of clocks) this.clocks.set(log, Math.max(clock, this.clocks.get(log) ?? 0));
    if (this.#spool !== undefined && this.#maySpool && this.#waitingBytes >= limits.spool_bytes)
      this.#writing ??= this.#write(this.#spool).finally(() => (this.#writing = null));
  }

  /** The response is complete: the pieces stay where they are. */
  end(): void {
    this.#maySpool = false;
  }

  /** Must be called when the pieces are no longer needed. */
  discard(): void {
    this.end();
    void (this.#writing ?? Promise.resolve()).then(() => this.#spool?.close()).catch(() => {});
  }

  /** If the disk is full or fails, the pieces stay in memory, up to its limit. */
  async #write(spool: Spool): Promise<void> {
    const waiting = this.pieces.slice(this.#spooled) as Uint8Array[];
    const spooled = await spool.append(waiting).catch(() => null);
    if (spooled === null) this.#maySpool = false;
    if (!this.#maySpool) return;
    for (const [i, piece] of spooled!.entries()) {
      this.pieces[this.#spooled++] = piece;
      this.memoryBytes -= waiting[i]!.length;
      this.#waitingBytes -= waiting[i]!.length;
    }
  }
}

/** Keeps the longest response that was cut off. */
export class UnfinishedResponse {
  readonly #createSpool: () => Spool | undefined;
  #kept: ResponsePieces | null = null;

  constructor(createSpool: () => Spool | undefined = () => undefined) {
    this.#createSpool = createSpool;
  }

  /** The response under way was cut off. */
  keep(response: ResponsePieces): void {
    if (response.clocks.size === 0 || response.bytes <= (this.#kept?.bytes ?? 0)) return response.discard();
    response.earlier = response.pieces.length;
    this.discard();
    this.#kept = response;
  }

  /** What a new request continues. @param isFull it asks for everything, and continues nothing */
  take(isFull = false): ResponsePieces {
    const kept = isFull ? null : this.#kept;
    if (kept !== null) this.#kept = null;
    return kept ?? new ResponsePieces(this.#createSpool());
  }

  discard(): void {
    this.#kept?.discard();
    this.#kept = null;
  }
}
