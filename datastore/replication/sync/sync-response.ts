/**
 * The donor's side of anti-entropy: everything that a peer lacks, in pieces that are encoded as they are
 * fetched. Together they form one sync batch (protocol rule 5).
 *
 * The logs keep changing while they are walked. The response is complete at the moment when the walk has
 * reached the end of every log. It describes this replica as of that moment: the last piece contains the
 * vector and the deletions of all walked logs. It is handed out only when all of that is durable.
 */
import type { Clock } from '../../host/host.ts';
import { slicesOf } from '../../host/time-slices.ts';
import type { Enqueue } from '../commit/write-queue.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import type { LogWalk } from '../log/log-walk.ts';
import type { LogId } from '../types.ts';

export interface SyncResponsePorts {
  readonly clock: Clock;
  readonly docs: ReadonlyMap<LogId, LogDoc>;
  readonly whenWhole: Enqueue;
  flushed(): Promise<void>;
  /** Resolves when all that is applied is settled; undefined if the response need not wait for that. */
  settled(): Promise<void> | undefined;
  /** The log that this replica writes. */
  ownLog(): LogId;
  encode(updates: readonly LogUpdate[], isLast: boolean): Uint8Array;
}

export class SyncResponse {
  readonly #ports: SyncResponsePorts;
  readonly #clockOf: (log: LogId) => number;
  readonly #isRepair: boolean;
  readonly #pieceBytes: number;
  readonly #walks = new Map<LogId, LogWalk>();
  #ended = false;

  /**
   * @param theirs what the peer holds; null to send everything, for a repair
   * @param pieceBytes approximate size of a piece; a record is never split
   */
  constructor(
    ports: SyncResponsePorts,
    theirs: ReadonlyMap<LogId, { readonly clock: number }> | null,
    pieceBytes: number,
  ) {
    this.#ports = ports;
    this.#pieceBytes = pieceBytes;
    this.#clockOf = (log) => theirs?.get(log)?.clock ?? 0;
    this.#isRepair = theirs === null;
  }

  /** Whether the last piece has been made. */
  get hasEnded(): boolean {
    return this.#ended;
  }

  /** The next piece as an encoded frame; null after the last. */
  async next(): Promise<Uint8Array | null> {
    const { clock, flushed, settled } = this.#ports;
    while (!this.#ended) {
      const made = await this.#ports.whenWhole(() => this.#make());
      if (made === null) {
        await new Promise((resolve) => slicesOf(clock).next(resolve));
        continue;
      }
      const wait = settled() ?? (made.mustBeDurable ? flushed() : undefined);
      if (wait !== undefined) await wait;
      return made.piece;
    }
    return null;
  }

  /** @returns null if there is nothing to send yet */
  #make(): { readonly piece: Uint8Array; readonly mustBeDurable: boolean } | null {
    const { docs, encode, ownLog } = this.#ports;
    // The response may have been closed while it waited.
    if (this.#ended) return null;
    const updates: LogUpdate[] = [];
    if (!this.#collect(docs, updates)) {
      if (updates.length === 0) return null;
      // If this replica crashed now, its log would lack the records that are not durable yet. A peer must not
      // have them, because other records will take their place.
      return { piece: encode(updates, false), mustBeDurable: updates.some(({ log }) => log === ownLog()) };
    }
    for (const [log, walk] of this.#walks) {
      const doc = docs.get(log);
      if (doc === undefined) continue;
      const { clock, lamport } = doc;
      updates.push({ log, fromClock: clock, toClock: clock, lamport, update: walk.deletions() });
    }
    const piece = encode(updates, true);
    this.close();
    return { piece, mustBeDurable: true };
  }

  /** Ends the response, even before its last piece. */
  close(): void {
    this.#ended = true;
    for (const walk of this.#walks.values()) walk.close();
    this.#walks.clear();
  }

  /** Collects the updates of one piece. @returns true if every log has been walked to its present end */
  #collect(docs: ReadonlyMap<LogId, LogDoc>, updates: LogUpdate[]): boolean {
    const hasTime = slicesOf(this.#ports.clock).now();
    let room = this.#pieceBytes;
    for (const doc of docs.values()) {
      const { log, lamport } = doc;
      let walk = this.#walks.get(log);
      if (walk === undefined) {
        if (!this.#isRepair && this.#clockOf(log) >= doc.clock) continue;
        this.#walks.set(log, (walk = doc.walk(this.#clockOf(log))));
      }
      while (!walk.atEnd) {
        if (room <= 0 || !hasTime()) return false;
        const { fromClock, toClock, update } = walk.next(room, hasTime);
        if (update === null) continue;
        updates.push({ log, fromClock, toClock, lamport, update });
        room -= update.length;
      }
    }
    return true;
  }
}
