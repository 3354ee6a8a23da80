/**
 * The options of a range request, as etcd applies them (server/etcdserver/txn/range.go): filter, sort, limit.
 */
import { limits } from '../base/limits.ts';
import { sortInSteps } from '../base/sort.ts';
import { runAtOnce } from '../host/time-slices.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { valueLengthOf } from '../keyspace/version.ts';
import type { OnCollected, RangeRequest, RangeResult } from './types.ts';
import { SortOrder, SortTarget } from './types.ts';

const EMPTY = new Uint8Array(0);
/** Values of more than this in all are sorted in steps. */
const COMPARED_BYTES = 262_144;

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

/** Makes the response from the keys that were read. @param kvs in key order; may be sorted in place */
export const assembleRange = (
  request: RangeRequest,
  kvs: KeyValue[],
  count: number,
  revision: number,
): RangeResult => runAtOnce(assembleInSteps(request, kvs, count, revision));

/** As `assembleRange`, in steps if there are many keys, or large values to compare. */
export function* assembleInSteps(
  request: RangeRequest,
  kvs: KeyValue[],
  count: number,
  revision: number,
): Generator<undefined, RangeResult> {
  let left = kvs;
  if (hasFilters(request)) {
    const wanted = passes(request);
    left = [];
    for (let i = 0; i < kvs.length; i++) {
      if (wanted(kvs[i]!)) left.push(kvs[i]!);
      if (i % limits.step_keys === limits.step_keys - 1) yield;
    }
  }
  const order = orderOf(request);
  if (order !== null) {
    const byValue = request.sortTarget === SortTarget.VALUE;
    if (left.length > limits.step_keys || (byValue && valueBytes(left) > COMPARED_BYTES))
      left = yield* sortInSteps(left, order, byValue ? 8 : limits.step_keys);
    else left.sort(order);
  }
  return yield* limitInSteps(request, left, count, revision);
}

export function valueBytes(kvs: readonly KeyValue[]): number {
  let bytes = 0;
  for (const kv of kvs) bytes += valueLengthOf(kv);
  return bytes;
}

function* limitInSteps(
  request: RangeRequest,
  kvs: KeyValue[],
  count: number,
  revision: number,
): Generator<undefined, RangeResult> {
  let left = kvs;
  let more = false;
  if (request.limit > 0 && left.length > request.limit) {
    left = left.slice(0, request.limit);
    more = true;
  }
  let keysOnly = request.keysOnly;
  if (keysOnly && request.sortTarget === SortTarget.VALUE) {
    // To sort by value etcd reads whole pairs, and then removes only the values: the lease stays.
    const whole = left;
    left = [];
    for (const kv of whole) {
      left.push({ ...plain(kv), value: EMPTY });
      if (left.length % limits.step_keys === 0) yield;
    }
    keysOnly = false;
  }
  return { type: 'range', revision, kvs: left, more, count, keysOnly };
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

/** A plain copy: `kv` may be a `KeyVersion`, whose fields are accessors. */
const plain = (kv: KeyValue): KeyValue => ({
  key: kv.key,
  createRevision: kv.createRevision,
  modRevision: kv.modRevision,
  version: kv.version,
  lease: kv.lease,
  value: kv.value,
});

/** Lets the caller end the steps, which hold a list of keys but add nothing to it. */
export function* cancellable<T>(
  steps: Iterator<undefined, T>,
  collected?: OnCollected,
): Generator<undefined, T> {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
    yield;
    collected?.(0);
  }
}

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
