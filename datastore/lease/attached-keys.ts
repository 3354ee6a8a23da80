/** The keys that are attached to a lease. There may be hundreds of thousands, so they are read in steps. */
import { mapInSteps } from '../base/map-in-steps.ts';
import { sortInSteps } from '../base/sort.ts';
import type { Key, Write } from '../replica/types.ts';
import type { LeasePorts } from './ports.ts';
import { deleteKey } from './record.ts';

const KEYS_PER_STEP = 1_024;

/** The keys of a lease, sorted. */
export function* attachedKeys(ports: LeasePorts, id: bigint): Generator<undefined, Key[]> {
  const keys: Key[] = [];
  for (const key of ports.keysOfLease(id)) {
    keys.push(key);
    if (keys.length % KEYS_PER_STEP === 0) yield;
  }
  return keys.length < KEYS_PER_STEP ? keys.sort() : yield* sortInSteps(keys, (a, b) => (a < b ? -1 : 1));
}

/**
 * Calls `commit` with `writes`, followed by the deletions of a lease's keys. No key changes between
 * their listing and `commit`. With many keys, `commit` is called after this has returned.
 */
export function withKeyDeletions(
  ports: LeasePorts,
  id: bigint,
  writes: readonly Write[],
  commit: (all: readonly Write[]) => void,
): void {
  const steps = attachedKeys(ports, id);
  const first = steps.next();
  if (first.done === true) return commit([...writes, ...first.value.map(deleteKey)]);
  let all = writes;
  function* collect(): Generator<undefined, void> {
    // `concat` copies a long array at once, while a spread would iterate over it.
    all = writes.concat(yield* mapInSteps(yield* steps, deleteKey));
  }
  ports.runExclusively(collect(), () => commit(all));
}
