/** The real stores of a simulated fleet. Replicas exchange their writes when the schedule says so. */
import { storeKv } from '../../fleet/store-kv.ts';
import type { Kv } from '../../fleet/kv.ts';
import { silent } from '../../host/log.ts';
import type { ConflictListener } from '../../kv/keyspace/conflict.ts';
import { defaultMergerOptions } from '../../merge/merger.ts';
import { decodeFrame, type Frame } from '../../replication/log/frame.ts';
import { openStore } from '../../store/open-store.ts';
import type { Store } from '../../store/store.ts';
import type { MemoryDisk } from '../memory-disk.ts';
import { MemoryNames } from '../memory-names.ts';
import { MemoryNet } from '../memory-net.ts';
import type { MachineClock, SimClock } from '../sim-clock.ts';
import type { SimRandom } from '../sim-random.ts';
import { plainMembers, plainStoreOptions } from '../store-options.ts';

export interface World {
  readonly clock: SimClock;
  readonly random: SimRandom;
  readonly trace: (line: string) => void;
}

export interface SimStore {
  readonly store: Store;
  readonly kv: Kv;
  readonly disk: MemoryDisk;
  readonly clock: MachineClock;
}

export async function openSimStore(
  world: World,
  disk: MemoryDisk,
  [slot, size]: readonly [slot: number, size: number],
  onConflict: ConflictListener = () => {},
): Promise<SimStore> {
  const { random } = world;
  const clock = world.clock.machine();
  const members = plainMembers(size);
  const net = new MemoryNet({ clock: world.clock, random }).machine(`r${slot}`);
  const options = {
    ...plainStoreOptions,
    dataDir: 'data',
    clusterId: 1n,
    self: members[slot]!,
    members,
    sequentialRevisions: size === 1,
    merging: defaultMergerOptions,
    onConflict,
  };
  const store = await openStore({ clock, random, disk, net, names: new MemoryNames() }, options, silent);
  await store.becomeReady(false);
  return { store, kv: storeKv(store), disk, clock };
}

export const lacksWritesOf = (to: SimStore, from: SimStore): boolean =>
  [...from.store.replica.durable.vector].some(
    ([log, { clock }]) => clock > (to.store.replica.durable.vector.get(log)?.clock ?? 0),
  );

export async function pull(to: SimStore, from: SimStore): Promise<void> {
  const response = from.store.replica.sync.createResponse(to.store.replica.durable.vector);
  const frames: Frame[] = [];
  for (let piece = await response.next(); piece !== null; piece = await response.next())
    frames.push(decodeFrame(piece));
  await to.store.replica.sync.applyResponse(frames);
  await to.store.replica.flushed();
}
