/** The compares of a transaction, as in etcd (applyCompare in server/etcdserver/txn/txn.go). */
import type { KeyValue } from '../keyspace/types.ts';
import type { KeyVersion } from '../../disk/tables/key-version.ts';
import type { Compare } from './types.ts';

const MISSING: KeyValue = {
  key: '',
  createRevision: 0,
  modRevision: 0,
  version: 0,
  lease: 0n,
  value: new Uint8Array(0),
};

/**
 * Whether a compare succeeds for a key. For a missing one (null) all numbers are 0, and a compare of its
 * value fails.
 * @param striding a mod revision also equals the revision that the write has at its author's replica
 */
export function succeeds(compare: Compare, found: KeyValue | null, striding: boolean): boolean {
  if (found === null && compare.target === 'value') return false;
  const kv = found ?? MISSING;
  let order: number;
  switch (compare.target) {
    case 'version':
      order = kv.version - compare.number;
      break;
    case 'create':
      order = kv.createRevision - compare.number;
      break;
    case 'mod':
      order = kv.modRevision - compare.number;
      // Revisions name their issuer, so an equal one means that the client has seen this write elsewhere.
      if (order !== 0 && striding && (found as KeyVersion | null)?.record.originRevision === compare.number) {
        if (compare.result === 'equal') return true;
        if (compare.result === 'notEqual') return false;
      }
      break;
    case 'value':
      order = Buffer.compare(kv.value, compare.value);
      break;
    case 'lease':
      order = kv.lease < compare.lease ? -1 : kv.lease > compare.lease ? 1 : 0;
      break;
  }
  switch (compare.result) {
    case 'equal':
      return order === 0;
    case 'notEqual':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
  }
}
