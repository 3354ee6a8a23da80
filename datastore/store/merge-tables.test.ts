import { expect, test } from '@jest/globals';
import { silent } from '../host/log.ts';
import { defaultMergerOptions } from '../merge/merger.ts';
import type { MergerOptions } from '../merge/merger.ts';
import { MemoryDisk } from '../testing/memory-disk.ts';
import { MemoryNames } from '../testing/memory-names.ts';
import { MemoryNet } from '../testing/memory-net.ts';
import { SimClock } from '../testing/sim-clock.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { openStore } from './open-store.ts';
import type { Store } from './store.ts';
import { plainMembers, plainStoreOptions } from '../testing/store-options.ts';

test('after an upgrade with other merge rules, clients list again', async () => {
  const clock = new SimClock();
  const random = new SimRandom(1);
  const disk = new MemoryDisk({ random });
  const members = plainMembers(2);
  const net = new MemoryNet({ clock, random }).machine('r0');
  const open = (merging: MergerOptions): Promise<Store> =>
    clock.wait(
      openStore(
        { clock, random, disk, net, names: new MemoryNames() },
        {
          dataDir: 'data',
          clusterId: 1n,
          self: members[0]!,
          members,
          sequentialRevisions: false,
          ...plainStoreOptions,
          merging,
        },
        silent,
        null,
      ),
      10_000,
    );
  const restart = async (store: Store, merging: MergerOptions): Promise<Store> => {
    await clock.wait(store.stop(), 10_000);
    const next = await open(merging);
    await clock.wait(next.resume(), 10_000);
    return next;
  };
  const first = await open(defaultMergerOptions);
  await clock.wait(first.becomeReady(false), 10_000);
  const seen = first.keyspace.visibleRevision;
  const same = await restart(first, defaultMergerOptions);
  expect(same.keyspace.compactedRevision).toBeLessThan(seen);
  const upgraded = await restart(same, { ...defaultMergerOptions, prefix: '/other/' });
  // A watch that continues after the last revision that a client knows is cancelled as compacted.
  expect(upgraded.keyspace.compactedRevision).toBeGreaterThan(same.keyspace.visibleRevision);
  const again = await restart(upgraded, { ...defaultMergerOptions, prefix: '/other/' });
  expect(again.keyspace.compactedRevision).toBe(upgraded.keyspace.compactedRevision);
  await clock.wait(again.stop(), 10_000);
});
