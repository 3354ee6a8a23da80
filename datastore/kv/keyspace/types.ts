import type { Key } from '../../replication/types.ts';

/** A key at one revision, as etcd's mvccpb.KeyValue. Immutable. */
export interface KeyValue {
  readonly key: Key;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
  /** A view of stored bytes: do not modify it, and copy what you keep. */
  readonly value: Uint8Array;
}

/**
 * A half-open range of keys as clients name it. `end` undefined: only the key `start`. `end` '\0': all keys
 * from `start` on.
 */
export interface KeyRange {
  readonly start: Key;
  readonly end?: Key | undefined;
}

/** A half-open interval of keys; `end` null: all keys from `start` on. */
export interface KeyInterval {
  readonly start: Key;
  readonly end: Key | null;
}

export interface RangeOptions {
  readonly range: KeyRange;
  /** Maximum number of keys to return; 0: no limit. Does not affect `RangeRead.count`. */
  readonly limit: number;
  /** Return the count and no keys. */
  readonly countOnly: boolean;
}

/** How many keys may still be visited in this turn of the event loop. */
export interface ReadBudget {
  keysLeft: number;
}

export interface RangeRead {
  readonly kvs: KeyValue[];
  /** All keys in the range at that revision, whatever the limit. */
  readonly count: number;
}

/** One change of a key. Changes are ordered by revision. */
export interface KeyChange {
  readonly type: 'put' | 'delete';
  /** Of a deletion: the key and the deletion's revision as `modRevision`; all else is empty or 0. */
  readonly kv: KeyValue;
  /** The key before the change; null if the change created it. */
  readonly prev: KeyValue | null;
  readonly revision: number;
}
