/**
 * etcd's alarms (etcdserver/api/v3alarm). An alarm belongs to a member, is known to all replicas, and lasts
 * until a client disarms it. Each is a system key of its own, `alarm/<member id, hex>/<type>`, so that
 * replicas can raise and disarm different alarms concurrently.
 */
import { Space } from '../replication/types.ts';
import type { CommitSystem, SystemSpacePort } from './system.ts';

export type AlarmType = 'NOSPACE' | 'CORRUPT';
export interface Alarm {
  readonly memberId: bigint;
  readonly type: AlarmType;
  /** /readyz ignores it: clients have no other replica to go to, and most keys can still be read. */
  readonly staysReady?: boolean;
}

/** As the member of an alarm that a client raises. */
export const ALL_MEMBERS = 0n;

const PREFIX = 'alarm/';
const keyOf = ({ memberId, type }: Alarm): string => `${PREFIX}${memberId.toString(16)}/${type}`;
const PRESENT = new Uint8Array([1]);

export class Alarms {
  readonly #commit: CommitSystem;
  readonly #raised = new Map<string, Alarm>();

  constructor(space: SystemSpacePort, commit: CommitSystem) {
    this.#commit = commit;
    for (const [key, value] of space.entries()) this.#learn(key, value);
    space.onChange((key, value) => this.#learn(key, value));
  }

  /** Sorted by key, so that every replica lists them in the same order. */
  list(): readonly Alarm[] {
    return [...this.#raised].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, alarm]) => alarm);
  }

  has(alarm: Alarm): boolean {
    return this.#raised.size > 0 && this.#raised.has(keyOf(alarm));
  }

  async activate(alarm: Alarm): Promise<Alarm | null> {
    if (!this.has(alarm))
      await this.#commit([{ space: Space.system, key: keyOf(alarm), value: PRESENT, lease: 0n }]);
    return alarm;
  }

  async deactivate(alarm: Alarm): Promise<Alarm | null> {
    if (!this.has(alarm)) return null;
    await this.#commit([{ space: Space.system, key: keyOf(alarm), value: null, lease: 0n }]);
    return alarm;
  }

  #learn(key: string, value: Uint8Array | null): void {
    if (!key.startsWith(PREFIX)) return;
    const [id = '', type] = key.slice(PREFIX.length).split('/');
    if (value === null) this.#raised.delete(key);
    else if (/^[0-9a-f]+$/.test(id) && (type === 'NOSPACE' || type === 'CORRUPT'))
      this.#raised.set(key, { memberId: BigInt(`0x${id}`), type });
  }
}
