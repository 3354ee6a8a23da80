/**
 * Finds the moment for a checkpoint: when a group commit has taken everything that is applied, and no change
 * is partly applied. The state then follows from the journal up to the end of that group. It is handed out only
 * when it is settled, because nothing can be discarded from a checkpoint.
 */
import type { Settlement } from './settlement.ts';
import type { WriteQueue } from './write-queue.ts';

interface CaptureRequest {
  /** Captures the state. @returns the function that hands it out */
  readonly take: () => () => void;
  readonly cut: () => void;
  readonly reject: (error: unknown) => void;
}

export class Captures {
  readonly #writeQueue: () => WriteQueue;
  readonly #settlement: Settlement;
  #request: CaptureRequest | null = null;
  #isTaken = false;
  /** Large transactions may follow each other without a pause, so writers wait for the one in progress. */
  #release: (() => void) | null = null;

  constructor(writeQueue: () => WriteQueue, settlement: Settlement) {
    this.#settlement = settlement;
    this.#writeQueue = writeQueue;
  }

  /** One at a time. @param cut called when the state is durable, before anything else is appended */
  request<T>(capture: () => T, cut: () => void): Promise<T> {
    return new Promise((resolve, reject) => {
      const take = (): (() => void) => {
        const captured = capture();
        return () => resolve(captured);
      };
      this.#request = { take, cut, reject };
      this.#isTaken = false;
    });
  }

  /** A group has been prepared. @returns what to call when it is durable */
  atGroup(isWhole: boolean): (() => void) | undefined {
    const request = this.#request;
    if (request === null || this.#isTaken) return undefined;
    if (this.#writeQueue().partlyApplied !== null) return void (this.#release ??= this.#writeQueue().hold());
    if (!isWhole) return void this.#resumeWrites();
    this.#isTaken = true;
    this.#resumeWrites();
    const finish = request.take();
    return () => {
      if (this.#request !== request) return;
      request.cut();
      this.#settlement.after(() => {
        if (this.#request === request) this.#request = null;
        finish();
      });
    };
  }

  /** The group will not be durable soon. */
  cancel(error: unknown): void {
    this.#request?.reject(error);
    this.#request = null;
    this.#resumeWrites();
  }

  #resumeWrites(): void {
    this.#release?.();
    this.#release = null;
  }
}
