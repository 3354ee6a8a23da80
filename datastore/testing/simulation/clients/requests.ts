/** Random requests of the simulated clients. */
import type { KeyRange } from '../../../kv/keyspace/types.ts';
import type { PutRequest, RangeRequest } from '../../../kv/txn/types.ts';
import type { SimRandom } from '../../sim-random.ts';

export const KEYS = Array.from({ length: 14 }, (_, i) => keyAt(i));

function keyAt(index: number): string {
  return `k${index.toString().padStart(2, '0')}`;
}

export function randomRange(random: SimRandom): KeyRange {
  if (random.chance(0.15)) return { start: 'k', end: '\0' };
  const start = random.pick(KEYS);
  return random.chance(0.5) ? { start } : { start, end: keyAt(Number(start.slice(1)) + 1 + random.below(6)) };
}

export const rangeRequest = (range: KeyRange, revision = 0, limit = 0): RangeRequest => ({
  range,
  limit,
  revision,
  sortOrder: 0,
  sortTarget: 0,
  serializable: false,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
});

export const putRequest = (key: string, value: Uint8Array, lease = 0n, prevKv = false): PutRequest => ({
  key,
  value,
  lease,
  prevKv,
  ignoreValue: false,
  ignoreLease: false,
});
