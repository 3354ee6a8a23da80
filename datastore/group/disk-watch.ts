/** Notices a disk that takes no writes. Its replica is still heard, and would otherwise stay the primary. */
import { groupLimits } from '../base/group-limits.ts';
import type { Replica } from '../replication/replica.ts';
import { ignore } from './parts.ts';

export class DiskWatch {
  readonly #replica: Replica;
  /** For which the present flush has lasted. */
  #ticks = 0;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get isStuck(): boolean {
    return this.#replica.blocked || this.#ticks > groupLimits.stuck_disk_ticks;
  }

  tick(): void {
    if (this.#ticks++ === 0) this.#replica.flushed().then(() => (this.#ticks = 0), ignore);
  }
}
