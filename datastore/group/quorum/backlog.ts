/** The rounds that the primary of a quorum group keeps, until they are committed and sent to all followers. */
import { groupLimits } from '../../base/group-limits.ts';
import type { Entry } from '../../store/group-port.ts';

/** A round has one entry. If nothing has been written, it repeats the last one, without records. */
export interface Round {
  readonly number: number;
  readonly entry: Entry;
  readonly frame: Uint8Array | null;
}

export class Backlog {
  readonly #rounds: Round[] = [];
  #bytes = 0;

  get last(): Round | undefined {
    return this.#rounds.at(-1);
  }

  /** undefined if it is no longer kept. */
  get(number: number): Round | undefined {
    return this.#rounds[number - (this.#rounds[0]?.number ?? 0)];
  }

  add(round: Round): void {
    this.#rounds.push(round);
    this.#bytes += round.frame?.length ?? 0;
    while (this.#rounds.length > groupLimits.kept_rounds || this.#bytes > groupLimits.kept_frame_bytes)
      this.#dropFirst();
  }

  /** The last round stays. */
  dropUpTo(number: number): void {
    while (this.#rounds.length > 1 && this.#rounds[0]!.number <= number) this.#dropFirst();
  }

  #dropFirst(): void {
    this.#bytes -= this.#rounds.shift()!.frame?.length ?? 0;
  }
}
