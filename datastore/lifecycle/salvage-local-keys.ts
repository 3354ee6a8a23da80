/**
 * Copies the local keys (`--local-keys`) of a quarantined data directory. They are in no log, so neither a
 * peer nor the rest of the salvage brings them back.
 */
import { whenComplete } from '../base/when-complete.ts';
import type { KeyEntry } from '../keyspace/key-entry.ts';
import type { KeyVersion } from '../keyspace/version.ts';
import { LOCAL_LOG } from '../keyspace/version.ts';
import { slotOf, Space } from '../replica/types.ts';
import type { Write } from '../replica/types.ts';
import { COMPACT_KEY } from '../store/compact-key.ts';
import type { StateMachine } from '../store/state-machine.ts';
import type { Store } from '../store/store.ts';
import type { Pause } from './salvaged-keys.ts';

const KEYS_PER_WRITE = 500;
const BYTES_PER_WRITE = 262_144;

export interface LocalKeysResult {
  /** How many keys were copied. */
  readonly copied: number;
  /** Keys whose lease has ended, or that have been written here since. */
  readonly lost: readonly KeyVersion[];
}

/** Must be called after the logs have been salvaged, because they may bring the leases of these keys. */
export async function copyLocalKeys(old: StateMachine, store: Store, pause: Pause): Promise<LocalKeysResult> {
  const lost: KeyVersion[] = [];
  let copied = 0;
  // The directory is a copy of another replica's disk, and the keys describe that replica.
  if (slotOf(old.replica.log) !== store.self.slot) return { copied, lost };
  let part: KeyVersion[] = [];
  let bytes = 0;
  for (const { key, record, live } of old.keyspace.state.keys.values()) {
    // The value of `compact_rev_key` is a revision of the old directory.
    if (live !== null && record === null && key !== COMPACT_KEY) {
      part.push(live);
      bytes += live.bytes;
    }
    if (part.length === KEYS_PER_WRITE || bytes >= BYTES_PER_WRITE) {
      copied += await copy(part, store, lost);
      part = [];
      bytes = 0;
    }
    await pause();
  }
  copied += await copy(part, store, lost);
  return { copied, lost };
}

/** Writes some keys durably, adds those that cannot return to `lost`, and returns how many it has written. */
async function copy(versions: readonly KeyVersion[], store: Store, lost: KeyVersion[]): Promise<number> {
  const { replica, keyspace, leases } = store;
  const wanted: KeyVersion[] = [];
  const commit = await whenComplete(
    () => replica.sync.pendingBatch(),
    () => {
      for (const version of versions) {
        // Written by an earlier attempt, or by a client after the replica had to serve without the directory.
        const here = lastLocalWrite(keyspace.state.keys.get(version.key));
        if (here === null && (version.lease === 0n || leases.exists(version.lease))) wanted.push(version);
        else if (here === null || !isSame(here, version)) lost.push(version);
      }
      return wanted.length === 0 ? null : replica.commitLocal(wanted.map(writeOf));
    },
  );
  await commit?.durable;
  return wanted.length;
}

/** The value is copied, so that it does not keep the buffers of the old directory in memory. */
const writeOf = ({ key, value, lease }: KeyVersion): Write => ({
  space: Space.client,
  key,
  value: new Uint8Array(value),
  lease,
});

/** It may be a deletion. */
const lastLocalWrite = (entry: KeyEntry | undefined): KeyVersion | null =>
  entry?.record === null && entry.latest?.record.log === LOCAL_LOG ? entry.latest : null;

const isSame = (a: KeyVersion, b: KeyVersion): boolean =>
  !a.deleted && a.lease === b.lease && Buffer.compare(a.value, b.value) === 0;
