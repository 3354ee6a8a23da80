/**
 * The format of the note in the journal from which a replica knows the remaining times of its leases after a
 * restart:
 *
 *     u8   format version, 1
 *     f64  lease clock, ms
 *     u32  number of leases, each:
 *       i64  id
 *       f64  deadline on the lease clock, ms
 *
 * Integers are little-endian. The journal adds a CRC.
 */
import { IdMap } from '../../base/id-map.ts';
const VERSION = 1;
const HEADER_BYTES = 13;
const LEASE_BYTES = 16;

export interface Checkpoint {
  readonly clockMs: number;
  readonly deadlines: IdMap<number>;
}

export function encodeCheckpoint(
  clockMs: number,
  leases: readonly { readonly id: bigint; readonly deadline: number }[],
): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + leases.length * LEASE_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, VERSION);
  view.setFloat64(1, clockMs, true);
  view.setUint32(9, leases.length, true);
  let at = HEADER_BYTES;
  for (const lease of leases) {
    view.setBigInt64(at, lease.id, true);
    view.setFloat64(at + 8, lease.deadline, true);
    at += LEASE_BYTES;
  }
  return bytes;
}

/** @throws Error if the format version is unknown or bytes are missing */
export function decodeCheckpoint(bytes: Uint8Array): Checkpoint {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.byteLength < HEADER_BYTES || view.getUint8(0) !== VERSION)
    throw new Error('lease checkpoint has an unknown format');
  const count = view.getUint32(9, true);
  if (bytes.byteLength < HEADER_BYTES + count * LEASE_BYTES) throw new Error('lease checkpoint is truncated');
  const deadlines = new IdMap<number>();
  for (let i = 0; i < count; i++)
    deadlines.set(
      view.getBigInt64(HEADER_BYTES + i * LEASE_BYTES, true),
      view.getFloat64(HEADER_BYTES + i * LEASE_BYTES + 8, true),
    );
  return { clockMs: view.getFloat64(1, true), deadlines };
}
