/**
 * Users and roles change only between sync batches. A large batch is applied over many turns of the event
 * loop, in which clients are served, and its parts are no state that any replica has had: the old password of
 * root may be deleted long before the new one arrives. Authentication would be disabled in between.
 */
import { AUTH_PREFIX } from '../keyspace/system.ts';
import type { AuthPorts } from './types.ts';

/** State that learns each change at once, because a batch can have too many for one turn. */
export interface Freezable {
  /** Readers see the present state until `thaw`. */
  freeze(): void;
  thaw(): void;
}

/**
 * Freezes state while a batch changes it. Must be called before that state listens to changes.
 * @returns the same ports, for changes that must know the whole batch
 */
export function withWholeBatches(ports: AuthPorts, states: () => readonly Freezable[]): AuthPorts {
  let frozenFor: Promise<void> | null = null;

  /** Does nothing while the batch is still being applied. */
  const thaw = (): void => {
    if (frozenFor === null || ports.partlyApplied() === frozenFor) return;
    frozenFor = null;
    for (const state of states()) state.thaw();
  };

  ports.space.onChange((key) => {
    if (!key.startsWith(AUTH_PREFIX)) return;
    thaw();
    const batch = ports.partlyApplied();
    if (batch === null || frozenFor !== null) return;
    frozenFor = batch;
    for (const state of states()) state.freeze();
    // If the batch fails, the process ends.
    batch.then(thaw, () => {});
  });

  return {
    ...ports,
    enqueue: (write) =>
      ports.enqueue(() => {
        // A change that has waited for the batch may continue before `thaw` has had its turn.
        thaw();
        return write();
      }),
  };
}
