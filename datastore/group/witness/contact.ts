/** Calls the witness, one call at a time, so that no reading is older than the one before it. */
import { stopIfInvariantBroken } from '../../base/assert.ts';
import type { WitnessKey, WitnessReading } from '../../base/witness-key.ts';
import type { GroupParts } from '../parts.ts';
import type { WitnessValue } from './value.ts';

export class Contact {
  readonly key: WitnessKey;
  /** null before the first reading, and after one that has failed. */
  reading: WitnessReading | null = null;
  /** When that reading began, and when the last call ended. */
  askedMs = -Infinity;
  endedMs = -Infinity;
  isBusy = false;
  /** Why the last reading, or the write before it, has failed; null if neither has. */
  failure: string | null = null;
  readonly #parts: GroupParts;
  readonly #ended: () => void;
  #isClosed = false;

  /** @param ended called after each reading, also one that has failed */
  constructor(parts: GroupParts, key: WitnessKey, ended: () => void) {
    this.#parts = parts;
    this.key = key;
    this.#ended = ended;
  }

  read(): void {
    void this.#call(null);
  }

  /** Writes the key unless it has changed since the last reading, and then reads the outcome. */
  swap(value: WitnessValue): void {
    void this.#call(this.reading!.swap(JSON.stringify(value)));
  }

  close(): void {
    this.#isClosed = true;
    this.key.close();
  }

  async #call(swap: Promise<void> | null): Promise<void> {
    const { clock } = this.#parts;
    let failure: string | null = null;
    const fail = (error: unknown): null => {
      stopIfInvariantBroken(error);
      failure = error instanceof Error ? error.message : String(error);
      return null;
    };
    this.isBusy = true;
    await swap?.catch(fail);
    const askedMs = clock.monotonicMs();
    const reading = this.#isClosed ? null : await this.key.read().catch(fail);
    if (this.#isClosed) return;
    // A write whose reply was lost has not failed.
    this.#report(reading !== null && reading.value !== this.reading?.value ? null : failure);
    this.reading = reading;
    this.askedMs = askedMs;
    this.endedMs = clock.monotonicMs();
    this.isBusy = false;
    this.#ended();
  }

  #report(failure: string | null): void {
    const { log } = this.#parts;
    const witness = this.key.description;
    if (failure !== null && this.failure === null)
      log.warn('cannot use the witness', { witness, reason: failure });
    if (failure === null && this.failure !== null) log.info('the witness answers again', { witness });
    this.failure = failure;
  }
}
