/** A single store on a disk in memory, with files so small that they end, and are cleaned, all the time. */
import type { Clock, Disk } from '../host/host.ts';
import { silent } from '../host/log.ts';
import { replay } from '../disk/journal/replay.ts';
import type { JournalSizes } from '../disk/journal/sizes.ts';
import { checkInvariants } from './keyspace-invariants.ts';
import { defaultMergerOptions } from '../merge/merger.ts';
import { defaultLayout } from '../replication/log/segment.ts';
import { openStore } from '../store/open-store.ts';
import { StateMachine } from '../store/state-machine.ts';
import type { Store } from '../store/store.ts';
import { MemoryNames } from './memory-names.ts';
import { MemoryNet } from './memory-net.ts';
import type { SimClock } from './sim-clock.ts';
import type { SimRandom } from './sim-random.ts';
import { describeState } from './state-description.ts';
import { plainMembers, plainStoreOptions } from './store-options.ts';

export const DIR = 'data';

export const tinyFiles: Partial<JournalSizes> = {
  fileBytes: 16_384,
  firstStepBytes: 4_096,
  stepBytes: 16_384,
  reserveBytes: 8_192,
  reserveFileBytes: 0,
  checkpointMinBytes: 16_384,
};

export interface FilesWorld {
  readonly clock: SimClock;
  readonly random: SimRandom;
  readonly disk: Disk;
}

/** @param processClock stands still when the process dies */
export async function openOnFiles(
  { clock, random, disk }: FilesWorld,
  journalSizes = tinyFiles,
  processClock: Clock = clock,
): Promise<Store> {
  const members = plainMembers(1);
  const net = new MemoryNet({ clock, random }).machine('r0');
  const store = await openStore(
    { clock: processClock, random, disk, net, names: new MemoryNames() },
    {
      ...plainStoreOptions,
      ...{ dataDir: DIR, clusterId: 1n, self: members[0]!, members, sequentialRevisions: true },
      ...{ journalSizes, cacheBytes: 0, logLayout: { ...defaultLayout, segmentRecords: 8 } },
    },
    silent,
  );
  await store.becomeReady(false);
  return store;
}

export const machineOn = (clock: Clock, disk: Disk): StateMachine =>
  new StateMachine({ clock, files: { disk, dir: DIR, cacheBytes: 0 }, merging: defaultMergerOptions });

/** What a start would recover, after checks of its consistency. It changes nothing on the disk. */
export async function describeDisk(clock: Clock, disk: Disk): Promise<string[]> {
  const machine = machineOn(clock, disk);
  const { keyspace, storage } = machine;
  await replay({ clock, disk }, DIR, machine);
  await keyspace.compactor.whenFreed(keyspace.compactedRevision);
  checkInvariants(keyspace);
  const description = [...describeState(machine), ...storage.recount()];
  machine.close();
  return description;
}
