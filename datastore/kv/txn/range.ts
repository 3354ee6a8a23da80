/**
 * The options of a range request, as etcd applies them (server/etcdserver/txn/range.go): filter, sort, limit.
 */
import { errSortTooLarge } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { valueLengthOf } from '../keyspace/version.ts';
import { readAhead } from '../../disk/tables/read-ahead.ts';
import { SortOrder, SortTarget, type RangeRequest, type RangeResult } from './types.ts';

const EMPTY = new Uint8Array(0);

const hasFilters = (request: RangeRequest): boolean =>
  request.minModRevision !== 0 ||
  request.maxModRevision !== 0 ||
  request.minCreateRevision !== 0 ||
  request.maxCreateRevision !== 0;

/**
 * The number of keys to read for a request; 0: all. It is one more than the request's limit, to find out
 * whether there are more. A sort target without a sort order does not require all keys: etcd then applies the
 * limit first and sorts what is left.
 */
export function readLimit(request: RangeRequest): number {
  const keyOrder =
    request.sortOrder === SortOrder.NONE ||
    (request.sortTarget === SortTarget.KEY && request.sortOrder === SortOrder.ASCEND);
  return request.limit > 0 && keyOrder && !hasFilters(request) ? request.limit + 1 : 0;
}

/** How many keys could be visited while this many bytes are compared. */
export const comparingCost = (bytes: number): number => Math.floor(bytes / 1_024);

/**
 * Makes the response from the keys that were read.
 * @param kvs in key order; may be sorted in place
 * @throws errSortTooLarge
 */
export function assembleRange(
  request: RangeRequest,
  kvs: KeyValue[],
  count: number,
  revision: number,
): RangeResult {
  const byValue = request.sortTarget === SortTarget.VALUE;
  let left = hasFilters(request) ? kvs.filter(passes(request)) : kvs;
  if (byValue) {
    if (!maySortByValue(left)) throw errSortTooLarge();
    left = left.map(plain);
  }
  const order = orderOf(request);
  if (order !== null) left.sort(order);
  const more = request.limit > 0 && left.length > request.limit;
  if (more) left = left.slice(0, request.limit);
  // To sort by value etcd reads whole pairs, and then removes only the values: the lease stays.
  if (byValue && request.keysOnly) left = left.map((kv) => ({ ...kv, value: EMPTY }));
  return { type: 'range', revision, kvs: left, more, count, keysOnly: request.keysOnly && !byValue };
}

const maySortByValue = (kvs: readonly KeyValue[]): boolean =>
  kvs.length <= limits.value_sort_keys && valueBytes(kvs) <= limits.value_sort_bytes;

/** Reads the values that `assembleRange` will sort. */
export const readForSort = (kvs: readonly KeyValue[]): Promise<void> | undefined =>
  maySortByValue(kvs) ? readAhead(kvs) : undefined;

export function valueBytes(kvs: readonly KeyValue[]): number {
  let bytes = 0;
  for (const kv of kvs) bytes += valueLengthOf(kv);
  return bytes;
}

function passes(request: RangeRequest): (kv: KeyValue) => boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return (kv) =>
    (maxModRevision === 0 || kv.modRevision <= maxModRevision) &&
    (minModRevision === 0 || kv.modRevision >= minModRevision) &&
    (maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision) &&
    (minCreateRevision === 0 || kv.createRevision >= minCreateRevision);
}

type KeyValueOrder = (a: KeyValue, b: KeyValue) => number;
const orders: Readonly<Record<SortTarget, KeyValueOrder>> = {
  [SortTarget.KEY]: (a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0),
  [SortTarget.VERSION]: (a, b) => a.version - b.version,
  [SortTarget.CREATE]: (a, b) => a.createRevision - b.createRevision,
  [SortTarget.MOD]: (a, b) => a.modRevision - b.modRevision,
  [SortTarget.VALUE]: (a, b) => Buffer.compare(a.value, b.value),
};

/**
 * null: the order of the keys. Equal keys stay in key order. etcd's sort does that only for up to 12 keys,
 * and does not guarantee it.
 */
function orderOf(request: RangeRequest): KeyValueOrder | null {
  const target = request.sortTarget as SortTarget;
  if (target === SortTarget.KEY && request.sortOrder !== SortOrder.DESCEND) return null;
  const compare = orders[target];
  return request.sortOrder === SortOrder.DESCEND ? (a, b) => compare(b, a) : compare;
}

/** A plain copy: `kv` may be a `KeyVersion`, which makes a new view of its value for each comparison. */
const plain = (kv: KeyValue): KeyValue => ({
  key: kv.key,
  createRevision: kv.createRevision,
  modRevision: kv.modRevision,
  version: kv.version,
  lease: kv.lease,
  value: kv.value,
});

/**
 * Whether this is how a client that waits for a lock or an election asks who is before it: for the last key
 * that was created before its own (etcd: waitDeletes in client/v3/concurrency).
 */
export const asksForPredecessor = ({
  maxCreateRevision,
  sortTarget,
  sortOrder,
  limit,
}: RangeRequest): boolean =>
  maxCreateRevision > 0 && sortTarget === SortTarget.CREATE && sortOrder === SortOrder.DESCEND && limit === 1;
