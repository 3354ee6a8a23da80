/**
 * A replica that was cut off has dropped keys that it had never sent, together with their deletions (protocol
 * rule 8). If a copy of its disk has sent one of them meanwhile, the salvage must repeat the deletion.
 */
import type { Pause } from '../../../host/time-slices.ts';
import { supersedes } from '../../../kv/keyspace/siblings.ts';
import { compareStamps, Space, type RecordWrite, type Write } from '../../../replication/types.ts';
import type { StateMachine } from '../../../store/state-machine.ts';
import type { Store } from '../../../store/store.ts';
import { headsOf, replicatedValue } from './salvaged-keys.ts';

type KeyInSpace = Pick<Write, 'space' | 'key'>;

/** The puts that are current here, although the directory has written and then dropped them. */
export async function findWithdrawnPuts(
  old: StateMachine,
  store: Store,
  pause: Pause,
): Promise<KeyInSpace[]> {
  const puts: KeyInSpace[] = [];
  for (const log of [old.replica.log, ...old.replica.logs.formerOwn]) {
    const here = store.replica.logs.docs.get(log);
    if (here === undefined || here.clock >= (old.replica.logs.docs.get(log)?.clock ?? 0)) continue;
    for (const { records } of [...here.segments.values()]) {
      for (const record of records)
        for (const write of record.writes) {
          const isCurrent = write.valueLength >= 0 && store.keyspace.sink.currentCopy(write) !== null;
          if (isCurrent && isWithdrawn(old, write)) puts.push({ space: write.space, key: write.key });
        }
      await pause();
    }
  }
  return puts;
}

/** Whether the directory has neither the put nor a write that replaces it. */
function isWithdrawn(old: StateMachine, { record: put, space, key }: RecordWrite): boolean {
  const { state, system, siblings } = old.keyspace;
  const entry = space === Space.client ? state.keys.get(key) : undefined;
  // Earlier releases collect a value that a local write hides.
  if (entry?.live?.isLocal === true) return false;
  const head = (space === Space.client ? entry : system.heads.get(key))?.record ?? null;
  // What it had seen is not known. If it is lost, salvage-damage.ts keeps the put.
  const heads = (entry && siblings?.get(key)?.heads.map(({ write }) => write.record)) ?? [head];
  if (heads.some((record) => record !== null && old.storage.isDamaged(record))) return false;
  if (entry !== undefined && siblings?.merger.appliesTo(key) === true)
    return !headsOf(old, entry).some(
      ({ record }) => compareStamps(record, put) === 0 || supersedes(record, put),
    );
  return head === null || compareStamps(head, put) < 0;
}

/** A write that supersedes such a put. If others have written the key, too, it keeps its value. */
export function replacementOf({ space, key }: KeyInSpace, old: StateMachine, store: Store): Write {
  const { value, lease } =
    space === Space.system
      ? { value: old.keyspace.system.get(key), lease: 0n }
      : replicatedValue(store.keyspace.siblings?.get(key) === undefined ? old : store, key);
  return { space, key, value: value === null ? null : new Uint8Array(value), lease };
}
