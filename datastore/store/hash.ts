/**
 * Hashes of the keyspace at a revision. etcd's HashKV covers revisions and versions. They differ between
 * replicas, so it can only compare a replica with a copy of itself. `logicalDigest` compares replicas.
 */
import { crc32 } from 'node:zlib';
import type { Clock } from '../host/host.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { KeyValue } from '../kv/keyspace/types.ts';
import { valueLengthOf } from '../kv/keyspace/version.ts';
import { readAhead } from '../disk/tables/read-ahead.ts';

const PAGE_KEYS = 500;
/** A page ends with the key that exceeds this. */
const PAGE_BYTES = 1_048_576;
const numbers = Buffer.alloc(32);

/**
 * Visits all keys at `revision`, page by page, so that requests are answered in between.
 * @throws errCompacted if the revision is compacted meanwhile
 */
async function eachKey(
  clock: Pick<Clock, 'soon'>,
  keyspace: Keyspace,
  revision: number,
  visit: (kv: KeyValue) => void,
): Promise<void> {
  let start = '\0';
  const check = keyspace.state.guardRead();
  for (;;) {
    check();
    const { kvs, next } = keyspace.page(start, PAGE_KEYS, revision);
    let bytes = 0;
    const cut = kvs.findIndex((kv) => (bytes += kv.key.length + valueLengthOf(kv)) > PAGE_BYTES);
    if (cut >= 0) kvs.length = cut + 1;
    await readAhead(kvs);
    for (const kv of kvs) visit(kv);
    if (cut >= 0) start = `${kvs[cut]!.key}\0`;
    else if (next !== null) start = next;
    else return;
    await new Promise<void>((resolve) => clock.soon(resolve));
  }
}

/** CRC-32 over keys, revisions, versions, leases and values, in key order. */
export async function hashKv(
  clock: Pick<Clock, 'soon'>,
  keyspace: Keyspace,
  revision: number,
): Promise<number> {
  // Not 0 for an empty store: the JSON gateway would leave the field out, and etcd's always has it.
  let hash = 1;
  await eachKey(clock, keyspace, revision, (kv) => {
    numbers.writeBigUInt64LE(BigInt(kv.createRevision), 0);
    numbers.writeBigUInt64LE(BigInt(kv.modRevision), 8);
    numbers.writeBigUInt64LE(BigInt(kv.version), 16);
    numbers.writeBigInt64LE(kv.lease, 24);
    hash = crc32(kv.value, crc32(numbers, crc32(Buffer.from(kv.key, 'latin1'), hash)));
  });
  return hash;
}

/** CRC-32 over keys, leases and values. Replicas with the same state have the same digest. */
export async function logicalDigest(
  clock: Pick<Clock, 'soon'>,
  keyspace: Keyspace,
  revision: number,
  isLocal: (key: string) => boolean,
): Promise<number> {
  let hash = 0;
  await eachKey(clock, keyspace, revision, (kv) => {
    if (isLocal(kv.key)) return;
    numbers.writeBigInt64LE(kv.lease, 0);
    hash = crc32(kv.value, crc32(numbers.subarray(0, 8), crc32(Buffer.from(kv.key, 'latin1'), hash)));
  });
  return hash;
}
