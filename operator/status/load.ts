/** The condition WriteBound. Replicas divide reads and watches among them, but each applies every write. */
import { WRITE_BOUND_RATE_MIN } from '../limits.ts';
import type { LoadReport } from '../replica/replica-api.ts';
import { sumOf } from '../scale/balance.ts';
import { condition, previousCondition, type BareCondition } from './condition.ts';
import type { StatusInput } from './input.ts';

/** Rough estimates of processor time, in small reads. They only have to tell which load dominates. */
const WRITE_COST = 4;
const EVENT_COST = 1 / 4;
const BYTE_COST = 1 / 8_192;

function isWriteBound(load: readonly LoadReport[], wasBound: boolean): boolean {
  // Once set, the condition stays until the writes have halved, so that it does not flap.
  const writes = sumOf(load.map((each) => each.writes)) * (wasBound ? 2 : 1);
  const divisible = sumOf(
    load.map(({ reads, watchEvents, sentBytes }) => reads + watchEvents * EVENT_COST + sentBytes * BYTE_COST),
  );
  return writes >= WRITE_BOUND_RATE_MIN && writes * WRITE_COST > divisible / load.length;
}

export function writeBoundCondition({ store, load = null }: StatusInput): BareCondition {
  const wasBound = previousCondition(store, 'WriteBound')?.status === 'True';
  return (load === null ? wasBound : isWriteBound(load, wasBound))
    ? condition(
        'WriteBound',
        true,
        'MostlyWrites',
        'most of the load is writes, which every replica applies, so more replicas would not help. If the ' +
          'replicas are busy, give them more CPU, or divide the keys among several EdgeStores',
      )
    : condition('WriteBound', false, 'NotWriteBound', '');
}
