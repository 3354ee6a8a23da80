/** Checks that a replica shows exactly what follows from the records that it holds. */
import { recountBytes } from '../../keyspace-invariants.ts';
import { logName, Space, type LogId } from '../../../replication/types.ts';
import { COMPACT_KEY } from '../../../store/compact-key.ts';
import type { Store } from '../../../store/store.ts';
import type { Counters } from '../counters.ts';
import { textOf } from './history.ts';
import { expectedObject, isObject, survivingObject } from './object-model.ts';
import { stampName, type KeyName, type KnownVersion, type KnownWrite, type Registry } from './registry.ts';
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

interface Outcome {
  readonly expected: Pick<KnownWrite, 'value' | 'lease'> | undefined;
  /** null for an object. */
  readonly winner: KnownVersion | null;
}

/** @param exists whether the replica shows the key */
function expectedOf(
  key: KeyName,
  versions: readonly KnownVersion[],
  held: ReadonlyMap<LogId, number>,
  exists: boolean,
  { registry, counters }: StateCheckOptions,
): Outcome {
  let object = isObject(key) ? expectedObject(versions, held) : null;
  if (object !== null && object.heads > 1) counters.add('check merged object');
  if (object?.value === null && exists) object = survivingObject(versions, held, registry.awaySlots);
  const winner = object === null ? registry.winner(versions, held) : null;
  const survivor =
    exists && winner !== null && winner.write.value === null
      ? registry.survivor(versions, held, winner.record)
      : null;
  return { expected: object ?? (survivor ?? winner)?.write, winner };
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
    const outcomes = registry.withdrawals
      .outcomes(versions)
      .map((counted) => expectedOf(key, counted, held, actual !== null, options));
    const isShown = ({ expected }: Outcome): boolean =>
      actual === null ? (expected?.value ?? null) === null : expected?.value?.equals(actual) === true;
    const { expected, winner } = outcomes.find(isShown) ?? outcomes[0]!;
    const value = expected?.value ?? null;
    check(
      outcomes.some(isShown),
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
