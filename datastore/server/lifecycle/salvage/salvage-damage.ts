/**
 * Salvages around the damaged records of a quarantined data directory. If a checkpoint covers their file, its
 * tables know their keys and stamps, and all other records can be read as usual. Damage in the journal after
 * the checkpoint is another matter: nothing after it can be replayed (disk/journal/cut-damage.ts).
 */
import type { Host } from '../../../host/host.ts';
import type { Logger } from '../../../host/log.ts';
import type { Pause } from '../../../host/time-slices.ts';
import { replay } from '../../../disk/journal/replay.ts';
import { Space, type LogRecord, type Write } from '../../../replication/types.ts';
import { COMPACT_KEY } from '../../../store/compact-key.ts';
import type { StateMachine } from '../../../store/state-machine.ts';
import type { Store } from '../../../store/store.ts';
import { headsOf, replicatedValue } from './salvaged-keys.ts';

const KEYS_IN_MESSAGE = 1_000;

/** Loads a directory, although older files may be damaged or missing. @returns the damaged records */
export async function loadAroundDamage(
  host: Host,
  dir: string,
  old: StateMachine,
  pause: Pause,
): Promise<LogRecord[]> {
  const { storage, keyspace } = old;
  // The journal has the outcome of each entry, so what a replay compares with old records decides nothing.
  await storage.withBlanksForDamage(() =>
    replay(host, dir, {
      loadCheckpoint: (chunks) => old.loadCheckpoint(chunks, () => Promise.resolve()),
      preview: old.preview,
      applyEntryInSteps: (entry, address) => old.applyEntryInSteps(entry, address),
    }),
  );
  await storage.scrub(pause);
  // A read may fail only once.
  if ((await storage.damagedRecords(pause)).length > 0) await storage.scrub(pause);
  // Siblings keep what they have read, which may be blank.
  for (const siblings of keyspace.siblings?.values() ?? []) {
    siblings.reset();
    for (const head of siblings.heads) head.forget();
  }
  return storage.damagedRecords(pause);
}

/** The damaged records that would be passed on, because this replica does not have that part of their log. */
const unseenAmong = (damaged: readonly LogRecord[], { replica }: Store): LogRecord[] =>
  damaged.filter(
    ({ container, clock }) =>
      container !== null && clock >= (replica.logs.docs.get(container.log)?.clock ?? 0),
  );

/** Names the keys of the damaged records that no peer has supplied. */
export function reportLost(damaged: readonly LogRecord[], store: Store, dir: string, log: Logger): void {
  const held = store.replica.durable.lamports();
  const lost = damaged.filter(
    (record) => record.currentWrites > 0 && record.lamport > (held.get(record.log) ?? 0),
  );
  const local = damaged.filter((record) => record.log < 0);
  const keys = [...lost, ...local]
    .flatMap(({ writes }) => writes.map(({ key }) => key))
    .filter((key) => key !== COMPACT_KEY);
  if (keys.length > 0)
    log.error('writes that only a quarantined data directory had are damaged, and lost', {
      dir,
      count: keys.length,
      keys: keys.slice(0, KEYS_IN_MESSAGE),
    });
}

/** A write of the value that a key has in the logs. */
export function currentWrite({ space, key }: Pick<Write, 'space' | 'key'>, store: Store): Write {
  const { value, lease } =
    space === Space.client
      ? replicatedValue(store, key)
      : { value: store.keyspace.system.get(key), lease: 0n };
  return { space, key, value: value === null ? null : new Uint8Array(value), lease };
}

/**
 * Takes the damaged records that this replica lacks out of their logs, as if they had been collected.
 * @returns their keys whose current put here the directory has collected, since a lost record had replaced
 *   it. They must be written again first, or they would vanish with it
 */
export function leaveOut(
  damaged: readonly LogRecord[],
  old: StateMachine,
  store: Store,
): Pick<Write, 'space' | 'key'>[] {
  const { state, system } = store.keyspace;
  const lost = unseenAmong(damaged, store);
  const isCollected = ({ container, clock }: LogRecord): boolean => {
    const doc = container === null ? undefined : old.replica.logs.docs.get(container.log);
    return doc !== undefined && clock < doc.clock && doc.recordAt(clock) === null;
  };
  const keys = lost
    .flatMap(({ writes }) => writes)
    .filter(({ space, key }) =>
      (space === Space.client ? headsOf(store, state.keys.get(key)) : [system.heads.get(key)?.write]).some(
        (write) => write != null && write.valueLength >= 0 && isCollected(write.record),
      ),
    )
    .map(({ space, key }) => ({ space, key }));
  for (const record of lost) old.replica.logs.docs.get(record.container!.log)!.forget(record);
  return keys;
}
