import { Space } from '../replica/types.ts';
import type { Write } from '../replica/types.ts';
import type { LeasePorts } from './ports.ts';

/**
 * Collects the writes of one commit, and separates those of local keys from the replicated ones. It does so
 * as each write is added, because separating very many at the commit would be a long step.
 */
export class LeaseTransaction {
  readonly #ports: Pick<LeasePorts, 'commit' | 'isLocal'>;
  readonly #replicated: Write[] = [];
  readonly #local: Write[] = [];

  constructor(ports: Pick<LeasePorts, 'commit' | 'isLocal'>, writes: readonly Write[] = []) {
    this.#ports = ports;
    for (const write of writes) this.add(write);
  }

  get size(): number {
    return this.#replicated.length + this.#local.length;
  }

  add(write: Write): void {
    // Another replica may have its own value of a local key, with another lease or none.
    const isLocal = write.space === Space.client && this.#ports.isLocal(write.key);
    (isLocal ? this.#local : this.#replicated).push(write);
  }

  /**
   * Resolves to the revision of the writes when they are durable.
   * @throws EtcdError if the replica cannot write
   */
  commit(): Promise<number> {
    const { revision, durable } = this.#ports.commit(this.#replicated, this.#local);
    return durable.then(() => revision);
  }
}
