/** The keys that are attached to a lease. There may be hundreds of thousands, so they are read in steps. */
import { sortTextsInSteps } from '../base/sort.ts';
import type { Key, Write } from '../replica/types.ts';
import type { LeasePorts } from './ports.ts';
import { deleteKey } from './record.ts';
import { LeaseTransaction } from './transaction.ts';

const KEYS_PER_STEP = 1_024;

/** The keys of a lease, sorted. */
export function* attachedKeys(ports: LeasePorts, id: bigint): Generator<undefined, Key[]> {
  const keys: Key[] = [];
  for (const key of ports.keysOfLease(id)) {
    keys.push(key);
    if (keys.length % KEYS_PER_STEP === 0) yield;
  }
  return yield* sortTextsInSteps(keys);
}

/**
 * Calls `commit` with `writes`, followed by the deletions of a lease's keys. No key changes between
 * their listing and `commit`. With many keys, `commit` is called after this has returned.
 */
export function withKeyDeletions(
  ports: LeasePorts,
  id: bigint,
  writes: readonly Write[],
  commit: (transaction: LeaseTransaction) => void,
): void {
  const transaction = new LeaseTransaction(ports, writes);
  function* collect(): Generator<undefined, void> {
    let added = 0;
    for (const key of yield* attachedKeys(ports, id)) {
      transaction.add(deleteKey(key));
      if (++added % KEYS_PER_STEP === 0) yield;
    }
  }
  const steps = collect();
  if (steps.next().done === true) commit(transaction);
  else ports.runExclusively(steps, () => commit(transaction));
}
