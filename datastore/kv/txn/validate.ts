/**
 * The checks that etcd does before it proposes a request (server/etcdserver/api/v3rpc/key.go), in its order.
 * Only the limit for the length of keys is EdgeStore's own.
 */
import {
  errDuplicateKey,
  errEmptyKey,
  errInvalidSortOption,
  errKeyNotFound,
  errKeyTooLong,
  errLeaseProvided,
  errTooManyOps,
  errValueProvided,
} from '../../base/errors.ts';
import { IntervalSet } from '../keyspace/interval-set.ts';
import { KeyMap } from '../keyspace/key-map.ts';
import { versionBytes } from '../../disk/tables/version-table.ts';
import type { Key } from '../../replication/types.ts';
import {
  SortOrder,
  SortTarget,
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from './types.ts';

export interface RequestLimits {
  /** Operations of a transaction, including nested ones. */
  readonly ops: number;
  /** Length of a key that is put. */
  readonly keyBytes: number;
}

export function validateRange(request: RangeRequest): void {
  if (request.range.start === '') throw errEmptyKey();
  if (request.sortOrder < SortOrder.NONE || request.sortOrder > SortOrder.DESCEND)
    throw errInvalidSortOption();
  if (request.sortTarget < SortTarget.KEY || request.sortTarget > SortTarget.VALUE)
    throw errInvalidSortOption();
}

export function validatePut(request: PutRequest, { keyBytes }: RequestLimits): void {
  if (request.key === '') throw errEmptyKey();
  if (request.key.length > keyBytes) throw errKeyTooLong(request.key, keyBytes);
  if (request.ignoreValue && request.value.length !== 0) throw errValueProvided();
  if (request.ignoreLease && request.lease !== 0n) throw errLeaseProvided();
}

export function validateDelete(request: DeleteRangeRequest): void {
  if (request.range.start === '') throw errEmptyKey();
}

export function validateTxn(request: TxnRequest, limits: RequestLimits): void {
  validateOps(request, limits);
  // Only now, when the operations and the keys of puts are known to be limited. A single one cannot overlap.
  if (request.success.length > 1 || request.success[0]?.type === 'txn') validateOverlap(request.success);
  if (request.failure.length > 1 || request.failure[0]?.type === 'txn') validateOverlap(request.failure);
}

function validateOps(request: TxnRequest, limits: RequestLimits): void {
  const count = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (count > limits.ops) throw errTooManyOps();
  for (const compare of request.compare) if (compare.range.start === '') throw errEmptyKey();
  const remaining = { ops: limits.ops - count, keyBytes: limits.keyBytes };
  for (const op of request.success) validateOp(op, remaining);
  for (const op of request.failure) validateOp(op, remaining);
}

function validateOp(op: RequestOp, limits: RequestLimits): void {
  switch (op.type) {
    case 'range':
      return validateRange(op.request);
    case 'put':
      return validatePut(op.request, limits);
    case 'delete':
      return validateDelete(op.request);
    case 'txn':
      return validateOps(op.request, limits);
    case 'empty':
      throw errKeyNotFound();
  }
}

interface WrittenKeys {
  /** Keys by themselves. A Set would be slow with long keys. */
  readonly puts: KeyMap<Key>;
  readonly deletes: IntervalSet;
}

/**
 * Refuses a transaction that writes a key twice: by two puts, or by a put and a deletion. The two branches of
 * a nested transaction exclude each other, so both may write a key.
 *
 * Like etcd's, this check misses two cases: a deletion with range_end "\0", and a nested transaction that
 * deletes a key put by an earlier one. etcd then changes the key twice in one revision. Here `Evaluation`
 * refuses the second write.
 */
function validateOverlap(ops: readonly RequestOp[]): WrittenKeys {
  const puts = new KeyMap<Key>();
  const deletes = new IntervalSet();
  const check = (key: Key): void => {
    if (puts.get(key) !== undefined || deletes.has(key)) throw errDuplicateKey();
  };
  for (const op of ops)
    if (op.type === 'delete' && op.request.range.end !== '\0') deletes.add(op.request.range);
  for (const op of ops) {
    if (op.type !== 'txn') continue;
    const success = validateOverlap(op.request.success);
    const failure = validateOverlap(op.request.failure);
    for (const key of success.puts.values()) check(key);
    for (const key of failure.puts.values()) check(key);
    for (const key of success.puts.values()) puts.set(key, key);
    for (const key of failure.puts.values()) puts.set(key, key);
    deletes.moveFrom(success.deletes);
    deletes.moveFrom(failure.deletes);
  }
  for (const op of ops) {
    if (op.type !== 'put') continue;
    const { key } = op.request;
    check(key);
    puts.set(key, key);
  }
  return { puts, deletes };
}

/** Whether both branches have only ranges. As in etcd, a nested transaction counts as a write. */
export function isReadOnly(request: TxnRequest): boolean {
  return (
    request.success.every((op) => op.type === 'range') && request.failure.every((op) => op.type === 'range')
  );
}

/** How much a put may add to the size of the store. */
export const putBytes = ({ key, value }: PutRequest): number => versionBytes(key.length, value.length);

/**
 * How much a transaction may add to the size of the store: the puts of the branch with more.
 * @param valueLength of a key now. A put with `ignoreValue` stores the value again
 */
export function addedBytes({ success, failure }: TxnRequest, valueLength: (key: Key) => number): number {
  return Math.max(bytesOf(success, valueLength), bytesOf(failure, valueLength));
}

function bytesOf(ops: readonly RequestOp[], valueLength: (key: Key) => number): number {
  let bytes = 0;
  for (const op of ops) {
    if (op.type === 'put')
      bytes += putBytes(op.request) + (op.request.ignoreValue ? valueLength(op.request.key) : 0);
    else if (op.type === 'txn') bytes += addedBytes(op.request, valueLength);
  }
  return bytes;
}

/** The lowest revision between `from` and `to` that a transaction of ranges reads; `to` if it names none. */
export function lowestRevision({ success, failure }: TxnRequest, from: number, to: number): number {
  let lowest = to;
  for (const op of [...success, ...failure])
    if (op.type === 'range' && op.request.revision > 0 && op.request.revision >= from)
      lowest = Math.min(lowest, op.request.revision);
  return lowest;
}
