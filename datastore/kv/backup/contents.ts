/**
 * What a backup contains: the keys and leases of this replica at one revision, and its users and roles, as
 * the buckets of etcd's database (go.etcd.io/etcd/server/v3/storage/schema).
 *
 * There is no history: the revision counts as compacted. etcd's other buckets are empty, because they
 * describe a cluster, and a restore founds a new one. Alarms are left out for the same reason.
 */
import { Buffer } from 'node:buffer';
import { IdMap } from '../../base/id-map.ts';
import { limits } from '../../base/limits.ts';
import type { BucketContents, BucketEntry } from './bbolt/writer.ts';
import { ETCD_API_LEVEL } from '../../config/version.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { KeyValue } from '../keyspace/types.ts';
import type { KeyspaceView } from '../keyspace/view.ts';
import { valueLengthOf } from '../keyspace/version.ts';
import { decodeRecord, parseKey } from '../../replication/log/lease-record.ts';
import { Bucket, MetaKey } from './buckets.ts';
import { keyValueBytes, leaseBytes, writeKeyValue, writeLease, type BackupLease } from './messages.ts';
import { revisionKey } from './revision-key.ts';
import { RevisionOrder } from './revision-order.ts';
import { accountsOf, userBuckets } from './users.ts';

type OnNextKeys = (kvs: readonly KeyValue[]) => void;

/**
 * Collects the contents of a backup. Leases, users and roles have no history, so they are copied now; the
 * keys are read from the view when they are written.
 * @param onNext told of the keys that are listed next. The step ends then
 * @returns the buckets that are not empty
 */
export function collectContents(
  keyspace: Keyspace,
  view: KeyspaceView,
  onNext: OnNextKeys = () => {},
): readonly BucketContents[] {
  const { revision } = view;
  const users = userBuckets(accountsOf(keyspace.system));
  const leases = collectLeases(keyspace);
  // A batch that is not full is known to be the last one.
  const order = new RevisionOrder(view, Math.min(limits.backup_batch_keys, view.keysMax + 1));
  return [
    { name: Bucket.keys, entries: () => keyEntries(announced(order.list(), onNext), revision, leases) },
    { name: Bucket.leases, entries: () => leaseEntries(leases) },
    { name: Bucket.meta, entries: () => metaEntries(revision) },
    ...users,
  ];
}

/** All buckets that etcd expects. @param filled those that are not empty */
export function withEmptyBuckets(filled: readonly BucketContents[]): BucketContents[] {
  const names = new Set(filled.map(({ name }) => name));
  const empty = Object.values(Bucket).filter((name) => !names.has(name));
  return [...filled, ...empty.map((name) => ({ name, entries: () => [] }))];
}

/** The same list, with a step's end after each portion of it has been announced. */
function* announced(
  kvs: Iterable<KeyValue | undefined>,
  onNext: OnNextKeys,
): Generator<KeyValue | undefined, void> {
  const portion: KeyValue[] = [];
  let bytes = 0;
  const announce = (): (KeyValue | undefined)[] => {
    const next = portion.splice(0);
    bytes = 0;
    onNext(next);
    return [undefined, ...next];
  };
  for (const kv of kvs) {
    if (kv === undefined) yield;
    else if (
      portion.push(kv) >= limits.step_keys ||
      (bytes += valueLengthOf(kv)) >= limits.response_part_bytes
    )
      yield* announce();
  }
  yield* announce();
}

type Leases = IdMap<BackupLease>;

function collectLeases({ system }: Keyspace): Leases {
  const leases = new IdMap<BackupLease>();
  for (const [key, value] of system.entries()) {
    const named = parseKey(key);
    if (named !== null && !named.expired)
      leases.set(named.id, { id: named.id, ttl: Math.ceil(decodeRecord(value).ttl) });
  }
  return leases;
}

/** @param leases those that are missing are added. The writer reads their bucket later: it goes by name */
function* keyEntries(
  kvs: Iterable<KeyValue | undefined>,
  revision: number,
  leases: Leases,
): Generator<BucketEntry | undefined, void> {
  let last = 0;
  let write = 0;
  for (const kv of kvs) {
    if (kv === undefined) {
      yield;
      continue;
    }
    const id = kv.lease;
    // The lease has expired since, and its keys were deleted. After a restore, they must expire, too.
    if (id !== 0n && !leases.has(id)) leases.set(id, { id, ttl: limits.lease_ttl_min_s });
    write = kv.modRevision === last ? write + 1 : 0;
    last = kv.modRevision;
    yield {
      key: revisionKey(kv.modRevision, write),
      valueBytes: keyValueBytes(kv),
      writeValue: (into, at) => writeKeyValue(into, at, kv),
    };
  }
  // etcdutl uses the highest revision in this bucket as that of the database. If the last change was not that
  // of a key, the deletion of an empty key represents it: no client can have such a key.
  if (last < revision) yield { key: revisionKey(revision, 0, true), valueBytes: 0, writeValue: () => {} };
}

function* leaseEntries(leases: Leases): Generator<BucketEntry, void> {
  const unsigned = (lease: BackupLease): bigint => BigInt.asUintN(64, lease.id);
  const sorted = [...leases.values()].sort((a, b) => (unsigned(a) < unsigned(b) ? -1 : 1));
  for (const lease of sorted) {
    const key = Buffer.alloc(8);
    key.writeBigInt64BE(lease.id);
    const writeValue = (into: Buffer, at: number): void => writeLease(into, at, lease);
    yield { key, valueBytes: leaseBytes(lease), writeValue };
  }
}

function metaEntries(revision: number): BucketEntry[] {
  const values: Readonly<Record<string, Buffer>> = {
    [MetaKey.finishedCompaction]: revisionKey(revision),
    [MetaKey.scheduledCompaction]: revisionKey(revision),
    [MetaKey.storageVersion]: Buffer.from(ETCD_API_LEVEL.replace(/\d+$/, '0')),
  };
  return Object.entries(values)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => ({
      key: Buffer.from(key),
      valueBytes: value.length,
      writeValue: (into, at) => void into.set(value, at),
    }));
}
