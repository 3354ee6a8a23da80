/** Checks that a replica shows exactly what follows from the records that it holds. */
import { recountBytes } from '../../../keyspace/invariants.ts';
import { logName, Space } from '../../../replica/types.ts';
import { COMPACT_KEY } from '../../../store/compact-key.ts';
import type { Store } from '../../../store/store.ts';
import type { Counters } from '../counters.ts';
import { textOf } from './history.ts';
import { expectedObject, isObject, survivingObject } from './object-model.ts';
import { stampName } from './registry.ts';
import type { Registry } from './registry.ts';
import { check } from './violation.ts';

export interface StateCheckOptions {
  /** The name of the replica. */
  readonly name: string;
  readonly registry: Registry;
  readonly counters: Counters;
  /** Prefixes of keys that are not replicated. */
  readonly localKeys: readonly string[];
  /**
   * Whether all replicas have the same merge rules. If not, the model does not know what objects merge to.
   */
  readonly mergesAlike: boolean;
}

/** Does nothing while the replica is committing or applying records. */
export function checkState({ replica, keyspace }: Store, options: StateCheckOptions): void {
  if (!replica.idle) return;
  const { registry, name, counters, localKeys, mergesAlike } = options;
  const held = replica.durable.lamports();
  for (const [log, lamport] of held) {
    const last = registry.between(log, 0, lamport).at(-1);
    if (last === undefined) continue;
    for (const [other, required] of last.context) {
      check(
        (held.get(other) ?? 0) >= required,
        () =>
          `${name} holds ${stampName(last)}, which depends on ${logName(other)} up to ${required}, ` +
          `but holds that log only up to ${held.get(other) ?? 0}`,
      );
    }
  }
  for (const [key, versions] of registry.keys) {
    if (isObject(key) && !mergesAlike) continue;
    const clientKey = key.slice(1);
    const inClientSpace = key.startsWith(`${Space.client}`);
    const version = inClientSpace ? keyspace.get(clientKey, keyspace.appliedRevision) : null;
    const actual = inClientSpace ? (version?.value ?? null) : keyspace.system.get(clientKey);
    let object = isObject(key) ? expectedObject(versions, held) : null;
    if (object !== null && object.heads > 1) counters.add('check merged object');
    if (object?.value === null && actual !== null)
      object = survivingObject(versions, held, registry.awaySlots);
    const winner = object === null ? registry.winner(key, held) : null;
    const survivor =
      actual !== null && winner !== null && winner.write.value === null
        ? registry.survivor(key, held, winner.record)
        : null;
    const expected = object ?? (survivor ?? winner)?.write;
    const value = expected?.value ?? null;
    check(
      actual === null ? value === null : value !== null && value.equals(actual),
      () =>
        `${name} shows ${clientKey} = ${textOf(actual)}; expected from its records: ${textOf(value)}` +
        (winner === null ? '' : `, written by ${stampName(winner.record)}`),
    );
    if (version !== null && expected !== undefined)
      check(
        version.lease === expected.lease,
        () => `${name} shows ${clientKey} with lease ${version.lease}; expected: ${expected.lease}`,
      );
  }
  for (const { key, live } of keyspace.state.keys.values()) {
    check(
      live === null ||
        key === COMPACT_KEY ||
        localKeys.some((prefix) => key.startsWith(prefix)) ||
        registry.keys.has(`${Space.client}${key}`),
      () => `${name} shows ${key}, which no client has written`,
    );
  }
  check(
    keyspace.bytes === recountBytes(keyspace),
    () => `${name} takes its keyspace for ${keyspace.bytes} bytes; it has ${recountBytes(keyspace)}`,
  );
  counters.add('check state');
}
