/**
 * A controller that is refused waits twice as long each time, soon for minutes. But it looks again at once
 * when one of its objects is written. So an object whose change was refused is written again, unchanged, a
 * moment later.
 */
import type { EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { Objects } from './rule.ts';

export class Reminders {
  readonly #clock: Clock;
  readonly #objects: Objects;
  readonly #whenWritable: (write: () => void) => void;
  readonly #paths = new Set<string>();

  constructor(clock: Clock, objects: Objects, whenWritable: (write: () => void) => void) {
    this.#clock = clock;
    this.#objects = objects;
    this.#whenWritable = whenWritable;
  }

  /** @returns the refusal */
  after(refusal: EtcdError | null, path: string): EtcdError | null {
    if (refusal === null) return null;
    if (this.#paths.size === 0) this.#clock.after(limits.heal_reminder_ms, () => this.#remind());
    this.#paths.add(path);
    return refusal;
  }

  #remind(): void {
    for (const path of this.#paths)
      this.#whenWritable(() => {
        const object = this.#objects.get(path);
        if (object !== null) this.#objects.write(path, object);
      });
    this.#paths.clear();
  }
}
