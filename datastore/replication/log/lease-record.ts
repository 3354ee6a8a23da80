/**
 * The system keys of leases.
 *
 * `lease/<id>` (id: 16 hex digits of the unsigned 64 bits):
 *
 *     u8   format version, 1
 *     u8   slot of the keeper
 *     u16  0
 *     u32  epoch: one higher than in the record that it replaces
 *     f64  granted TTL, seconds
 *
 * `lease-expired/<id>` never has a value. The record of an expiry deletes it first, and that distinguishes an
 * expiry from a revocation. The tombstone is collected like any other.
 *
 * `lease-swept/<id>/<16 random hex digits>` marks the deletion of orphaned keys in the same way. Each record
 * has a key of its own, because it must not supersede the marker of the expiry or of another sweep: once that
 * was collected, its deletions would look like those of a client. Release 0.3.0 and earlier ones ignore it.
 *
 * Integers are little-endian.
 */
import { limits } from '../../base/limits.ts';
import type { Random } from '../../host/host.ts';
import { Space, type Key, type Write } from '../types.ts';

const VERSION = 1;
const BYTES = 16;
const RECORD_PREFIX = 'lease/';
const EXPIRED_PREFIX = 'lease-expired/';
const SWEPT_PREFIX = 'lease-swept/';
const SWEPT_RANDOM_BYTES = 8;

export interface LeaseRecord {
  readonly keeper: number;
  readonly epoch: number;
  /** Seconds. */
  readonly ttl: number;
}

const hex = (id: bigint): string => BigInt.asUintN(64, id).toString(16).padStart(16, '0');

export const recordKey = (id: bigint): Key => RECORD_PREFIX + hex(id);
export const expiredKey = (id: bigint): Key => EXPIRED_PREFIX + hex(id);

/** The lease that a system key belongs to; null: it is no key of a lease. */
export function parseKey(key: Key): { id: bigint; expired: boolean } | null {
  const expired = key.startsWith(EXPIRED_PREFIX);
  if (!expired && !key.startsWith(RECORD_PREFIX)) return null;
  const id = parseId(key.slice(expired ? EXPIRED_PREFIX.length : RECORD_PREFIX.length));
  return id === null ? null : { id, expired };
}

/** The lease whose orphaned keys are deleted after this marker; null: the key is no such marker. */
export const parseSweptKey = (key: Key): bigint | null =>
  key.startsWith(SWEPT_PREFIX) ? parseId(key.slice(SWEPT_PREFIX.length).split('/', 1)[0]!) : null;

const parseId = (digits: string): bigint | null =>
  /^[0-9a-f]{16}$/.test(digits) ? BigInt.asIntN(64, BigInt(`0x${digits}`)) : null;

export function encodeRecord(record: LeaseRecord): Uint8Array {
  const bytes = new Uint8Array(BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, VERSION);
  view.setUint8(1, record.keeper);
  view.setUint32(4, record.epoch, true);
  view.setFloat64(8, record.ttl, true);
  return bytes;
}

/**
 * A record that is malformed, which only a faulty replica writes, is that of a lease with the shortest TTL.
 */
export function decodeRecord(bytes: Uint8Array): LeaseRecord {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const ttl = bytes.byteLength < BYTES || view.getUint8(0) !== VERSION ? 0 : view.getFloat64(8, true);
  if (!(ttl > 0 && ttl <= limits.lease_ttl_max_s))
    return { keeper: 0, epoch: 0, ttl: limits.lease_ttl_min_s };
  return { keeper: view.getUint8(1), epoch: view.getUint32(4, true), ttl };
}

export const putRecord = (id: bigint, record: LeaseRecord): Write => ({
  space: Space.system,
  key: recordKey(id),
  value: encodeRecord(record),
  lease: 0n,
});
export const deleteRecord = (id: bigint): Write => ({
  space: Space.system,
  key: recordKey(id),
  value: null,
  lease: 0n,
});
export const markExpired = (id: bigint): Write => ({
  space: Space.system,
  key: expiredKey(id),
  value: null,
  lease: 0n,
});
export const markSwept = (id: bigint, random: Random): Write => ({
  ...markExpired(id),
  key: `${SWEPT_PREFIX}${hex(id)}/${Buffer.from(random.bytes(SWEPT_RANDOM_BYTES)).toString('hex')}`,
});
export const deleteKey = (key: Key): Write => ({ space: Space.client, key, value: null, lease: 0n });
