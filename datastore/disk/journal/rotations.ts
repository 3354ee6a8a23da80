/** The changes to a new journal file. Each is prepared while appends go on, and made between two writes. */
import type { PreparedFile } from './prepared-file.ts';

/** Where a journal file has ended. */
export interface FileEnd {
  readonly number: number;
  /** Of the first record after it. */
  readonly sequence: number;
}

/** Chooses the moment: the appends that follow its call of `cut` go to the new file. */
export type When = (cut: () => void) => Promise<void>;

export interface RotationParts {
  /** Aborted when the journal closes or fails. */
  readonly signal: AbortSignal;
  prepare(isForCheckpoint: boolean): Promise<PreparedFile>;
  /** Changes to the file before the next write. */
  rotate(prepared: PreparedFile): Promise<FileEnd>;
}

export class Rotations {
  readonly #parts: RotationParts;
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: RotationParts) {
    this.#parts = parts;
  }

  /** Resolves when none is left. They are made one after the other. */
  get idle(): Promise<unknown> {
    return this.#last;
  }

  /** Ends the current file, if that is still needed after the earlier changes. */
  endIf(isNeeded: () => boolean): Promise<unknown> {
    return this.#enqueue(async () => isNeeded() && (await this.#end((cut) => Promise.resolve(cut()))));
  }

  /**
   * Ends the current file for a checkpoint.
   * @param sameEnd asked at the cut. If it returns an end that will do, the current file goes on
   */
  endAt(when: When, sameEnd: () => FileEnd | null): Promise<FileEnd> {
    return this.#enqueue(() => this.#end(when, sameEnd));
  }

  #enqueue<T>(change: () => Promise<T>): Promise<T> {
    const done = this.#last.then(change);
    this.#last = done.catch(() => {});
    return done;
  }

  async #end(when: When, sameEnd?: () => FileEnd | null): Promise<FileEnd> {
    const { signal, prepare, rotate } = this.#parts;
    signal.throwIfAborted();
    const prepared = await prepare(sameEnd !== undefined);
    const { promise, resolve, reject } = Promise.withResolvers<FileEnd>();
    let isUsed = false;
    const cut = (): void => {
      if (signal.aborted) return;
      const end = sameEnd?.() ?? null;
      isUsed = end === null;
      resolve(end ?? rotate(prepared));
    };
    // The moment may never come: the replica may fail before it has started.
    const abort = (): void => reject(signal.reason);
    signal.addEventListener('abort', abort);
    try {
      signal.throwIfAborted();
      return (await Promise.all([promise, when(cut)]))[0];
    } finally {
      signal.removeEventListener('abort', abort);
      if (!isUsed) await prepared.discard().catch(() => {});
    }
  }
}
