/** Stores the reports of all sites of a gateway, many in one transaction: a rollout brings one from each site. */
import type { Clock, Timer } from '../../host/host.ts';
import type { Kv, KvWrite } from '../kv.ts';
import { fleetLimits } from '../limits.ts';

const COLLECT_MS = 50;
const RETRY_MS = 1_000;

export class ReportWriter {
  readonly #kv: Kv;
  readonly #clock: Clock;
  readonly #waiting = new Map<string, { readonly write: KvWrite; readonly isCurrent: () => boolean }>();
  #timer: Timer | null = null;

  constructor(kv: Kv, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
  }

  /** @param isCurrent false once the connection has ended: the next one reports everything again */
  add(write: KvWrite, isCurrent: () => boolean): void {
    this.#waiting.set(write.key, { write, isCurrent });
    this.#timer ??= this.#clock.after(COLLECT_MS, () => void this.#flush());
  }

  #nextBatch(): KvWrite[] {
    const writes: KvWrite[] = [];
    let bytes = 0;
    for (const [key, { write, isCurrent }] of this.#waiting) {
      if (writes.length === fleetLimits.txn_ops || bytes > fleetLimits.round_bytes) break;
      if (!isCurrent()) this.#waiting.delete(key);
      else {
        writes.push(write);
        bytes += write.value?.length ?? 0;
      }
    }
    return writes;
  }

  async #flush(): Promise<void> {
    try {
      for (let writes = this.#nextBatch(); writes.length > 0; writes = this.#nextBatch()) {
        await this.#kv.txn({ writes });
        for (const write of writes)
          if (this.#waiting.get(write.key)?.write === write) this.#waiting.delete(write.key);
      }
      this.#timer = null;
    } catch {
      this.#timer = this.#clock.after(RETRY_MS, () => void this.#flush());
    }
  }
}
