/** Names the history of this store, for the groups whose witness it is. */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { HistoryReport } from '../api/backend.ts';
import { logName, Space } from '../replication/types.ts';
import { systemCommitter } from '../store/committer.ts';
import type { Store } from '../store/store.ts';
import type { ReplicaParts } from './replica-parts.ts';

type Parts = Pick<ReplicaParts, 'settings' | 'host' | 'store'>;

/** A system key, which is in no backup and no import. */
const STORE_ID_KEY = 'store-id';

/** About the size of a witness's key with its value. */
const SWAP_BYTES = 512;

/** @throws EtcdError if the store has no space for a swap, so that no group relies on it */
export async function reportHistory(parts: Parts): Promise<HistoryReport> {
  const { settings, store } = parts;
  const isSingle = store.membership.configuration.members.length === 1;
  const merges = isSingle ? null : whyItMerges(store);
  if (merges !== null) return { merges };
  store.quota.check(SWAP_BYTES);
  // A generation of a quorum group loses no write, and neither does the log of a single replica.
  const id = store.entries.isUsed
    ? `${await storeId(parts)}-${store.history.state!.generation!}`
    : logName(store.replica.log);
  return { id, directory: isSingle ? await directoryId(settings.dataDir) : '' };
}

function whyItMerges({ history, entries, membership, groupSettings, self }: Store): string | null {
  const group = history.state?.name;
  if (group === undefined) return 'its replicas are in no group';
  if (!entries.isUsed) return `its group "${group}" lacks --without-quorum=stop`;
  // A member without a log has never started.
  const outsider = membership.configuration.members.find(
    ({ slot, log }) =>
      slot !== self.slot && log !== null && !history.isInGroup(slot) && groupSettings.groupOf(slot) !== group,
  );
  return outsider === undefined ? null : `its member ${outsider.name} is not in the group "${group}"`;
}

/**
 * A new store with the same flags has the same cluster id and generations, but not this id. If two members draw
 * one at the same time, one id wins, and a key that has the other is created again.
 */
async function storeId({ host, store }: Parts): Promise<string> {
  const stored = store.keyspace.system.get(STORE_ID_KEY);
  const value = stored ?? host.random.bytes(8);
  if (stored === null)
    await systemCommitter(store.replica)([{ space: Space.system, key: STORE_ID_KEY, value, lease: 0n }]);
  return Buffer.from(value).toString('hex');
}

/** No peer tells a single replica that its directory is an old copy. But a copy of a file has a new birth time. */
async function directoryId(dataDir: string): Promise<string> {
  const { birthtimeNs, ino } = await stat(join(dataDir, 'lock'), { bigint: true });
  return (birthtimeNs || ino).toString(36);
}
