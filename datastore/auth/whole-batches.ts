/**
 * Users and roles change only between sync batches. A large batch is applied over many turns of the event
 * loop, in which clients are served, and its parts are no state that any replica has had: the old password of
 * root may be deleted long before the new one arrives. Authentication would be disabled in between.
 */
import { AUTH_PREFIX } from '../keyspace/system.ts';
import type { Key } from '../replica/types.ts';
import type { AuthPorts, FactSpace } from './types.ts';

type Listener = Parameters<FactSpace['onChange']>[0];

/** The same ports, but they pass on the changes of a batch together, at its end. */
export function withWholeBatches(ports: AuthPorts): AuthPorts {
  const { space } = ports;
  const listeners: Listener[] = [];
  const held: [Key, Uint8Array | null][] = [];
  /** The batch that `held` belongs to. */
  let heldOf: Promise<void> | null = null;

  const passOn = (key: Key, value: Uint8Array | null): void => {
    for (const listener of listeners) listener(key, value);
  };
  /** Does nothing while the batch of the held changes is still being applied. */
  const release = (): void => {
    if (ports.partlyApplied() !== heldOf) for (const [key, value] of held.splice(0)) passOn(key, value);
  };

  space.onChange((key, value) => {
    if (!key.startsWith(AUTH_PREFIX)) return;
    release();
    const batch = ports.partlyApplied();
    if (batch === null) return passOn(key, value);
    // If the batch fails, the process ends.
    if (held.length === 0) batch.then(release, () => {});
    held.push([key, value]);
    heldOf = batch;
  });

  return {
    ...ports,
    changeInProgress() {
      // A change that has waited for the batch may continue before `release` has had its turn.
      release();
      return ports.changeInProgress();
    },
    space: {
      entries: () => space.entries(),
      onChange: (listener) => void listeners.push(listener),
      stampOf: (key) => space.stampOf(key),
      isKnownToAll: (stamp) => space.isKnownToAll(stamp),
    },
  };
}
