import { Space, type Write } from '../../replication/types.ts';
import type { LeasePorts } from './ports.ts';

/**
 * Commits writes that may include local keys. Those are not replicated: another replica may have its own
 * value of such a key, with another lease or none.
 * @returns the revision of the writes, when they are durable
 * @throws EtcdError if the replica cannot write
 */
export function commitWithKeys(
  ports: Pick<LeasePorts, 'commit' | 'isLocal'>,
  writes: readonly Write[],
): Promise<number> {
  const replicated: Write[] = [];
  const local: Write[] = [];
  for (const write of writes)
    (write.space === Space.client && ports.isLocal(write.key) ? local : replicated).push(write);
  const { revision, durable } = ports.commit(replicated, local);
  return durable.then(() => revision);
}
