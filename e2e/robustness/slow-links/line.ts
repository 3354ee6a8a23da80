/** One direction of the line between two sites. All connections between the sites share it. */

export interface Shape {
  readonly bytesPerSecond: number;
  /** One way, without the time in the queue. */
  readonly delayMs: number;
}

/** A packet that would have to wait longer is dropped. Routers in front of slow lines queue about as much. */
export const QUEUE_MS = 2_000;

export class Line {
  shape: Shape = { bytesPerSecond: Infinity, delayMs: 0 };
  /** Whole IP packets, with those that TCP has repeated. */
  carriedBytes = 0;
  /** When the queue will be empty. */
  #freeMs = 0;

  /** @returns when a packet that is sent now arrives, or null if the queue is full */
  carry(bytes: number, nowMs: number): number | null {
    if (this.#freeMs - nowMs > QUEUE_MS) return null;
    this.#freeMs = Math.max(this.#freeMs, nowMs) + (1_000 * bytes) / this.shape.bytesPerSecond;
    this.carriedBytes += bytes;
    return this.#freeMs + this.shape.delayMs;
  }
}
