/**
 * The keys of etcd's bucket `key`: `u64 revision · "_" · u64 number of the write in its transaction`, in big
 * endian, and a `t` at the end if the write is a deletion. Compacted revisions are written in the same way.
 */
import { Buffer } from 'node:buffer';
import { MalformedError } from '../../base/bytes.ts';

const BYTES = 17;
const SEPARATOR = 0x5f;
const TOMBSTONE = 0x74;

export interface RevisionKey {
  readonly revision: number;
  readonly deletion: boolean;
}

/** @param write the number of the write among those of its revision */
export function revisionKey(revision: number, write = 0, deletion = false): Buffer {
  const key = Buffer.alloc(deletion ? BYTES + 1 : BYTES);
  key.writeUIntBE(revision, 2, 6);
  key[8] = SEPARATOR;
  key.writeUInt32BE(write, 13);
  if (deletion) key[BYTES] = TOMBSTONE;
  return key;
}

/** @throws MalformedError */
export function readRevisionKey(key: Buffer): RevisionKey {
  const deletion = key.length === BYTES + 1 && key[BYTES] === TOMBSTONE;
  if ((key.length !== BYTES && !deletion) || key[8] !== SEPARATOR)
    throw new MalformedError('revision in the database');
  const revision = key.readUInt32BE(0) * 4_294_967_296 + key.readUInt32BE(4);
  if (revision > Number.MAX_SAFE_INTEGER) throw new MalformedError(`revision ${revision} is above 2^53`);
  return { revision, deletion };
}
