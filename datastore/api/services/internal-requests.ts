/** Requests that the API itself makes to the KV. */
import type { KeyRange } from '../../kv/keyspace/types.ts';
import type { PutRequest, RangeRequest } from '../../kv/txn/types.ts';

const defaults: Omit<RangeRequest, 'range'> = {
  limit: 0,
  revision: 0,
  sortOrder: 0,
  sortTarget: 0,
  serializable: false,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

export const rangeRequest = (
  range: KeyRange,
  options: Partial<Omit<RangeRequest, 'range'>> = {},
): RangeRequest => ({ ...defaults, ...options, range });

export const putRequest = (key: string, value: Uint8Array, lease: bigint): PutRequest => ({
  key,
  value,
  lease,
  prevKv: false,
  ignoreValue: false,
  ignoreLease: false,
});
