/** An evicted replica returns, and salvages the writes of its old data directory. */
import { silent } from '../../host/log.ts';
import { createHost } from '../../host/node-host.ts';
import { quarantineDataDir } from '../../lifecycle/quarantine.ts';
import { Salvage } from '../../lifecycle/salvage.ts';
import { encodeConfiguration } from '../../membership/codec.ts';
import { evicting, joining, removing } from '../../membership/configuration.ts';
import type { ConfigurationChange } from '../../membership/configuration.ts';
import { Space } from '../../replica/types.ts';
import type { Store } from '../../store/store.ts';
import type { Case, Measure } from './cases.ts';
import { formats, KEY, largeVersions } from './rare-merges.ts';
import { RealStores } from './real-stores.ts';
import { soon } from './turn-meter.ts';

/** @param isRetired r1 was removed instead, and its log has been retired: its keys are created again */
async function measureReturn(cluster: RealStores, measure: Measure, isRetired = false): Promise<void> {
  const [staying, away] = cluster.stores as [Store, Store];
  const { membership } = staying;
  const decide = (change: ConfigurationChange): void =>
    void membership.receiveConfiguration(encodeConfiguration(change(membership.configuration)!));
  const { self } = away;
  const { id, name, slot, peerURLs } = self;
  const [host, dataDir, incarnation] = [createHost(), cluster.dataDir(1), 77];
  await away.stop();
  await quarantineDataDir(host.disk, dataDir, []);
  decide(isRetired ? removing(id) : evicting(id));
  while (isRetired && staying.replica.logs.retired.size === 0) await soon();
  const joined = { ...self, id: isRetired ? 99n : id };
  decide(joining({ id: joined.id, name, slot, incarnation, peerURLs, earlier: [] }));
  const { configuration, clusterId } = membership;
  const saved = { clusterId, id: joined.id, configuration, vote: null };
  const identify = () => Promise.resolve({ self: joined, membership: saved, incarnation });
  const store = await cluster.open(1, { identify });
  const salvage = new Salvage({ host, dataDir, store, log: silent });
  await salvage.find();
  await cluster.pull(1, 0);
  const timed = (run: () => Promise<void>) => async (): Promise<string> => {
    const before = process.threadCpuUsage();
    const fromMs = performance.now();
    await run();
    const { user, system } = process.threadCpuUsage(before);
    const seconds = (performance.now() - fromMs) / 1e3;
    return `${seconds.toFixed(1)} s, ${((user + system) / 1e6).toFixed(1)} s of processor time`;
  };
  await measure(
    timed(() => salvage.run()),
    'the salvage',
  );
  await measure(
    timed(() => cluster.pull(0, 1)),
    'a peer fetches the writes',
  );
}

async function writeKeys({ replica }: Store, prefix: string, count: number): Promise<void> {
  const value = Buffer.alloc(100, 'v');
  for (let i = 0; i < count; i++) {
    replica.commit([{ space: Space.client, key: `${prefix}${i}`, value, lease: 0n }]);
    if (i % 200 === 0) await replica.flushed();
  }
  await replica.flushed();
}

const largeObject = (format: string): Case => ({
  name: `rare merge: salvage of a large object, ${format}`,
  async run(_, measure) {
    const [first, second, third] = largeVersions(format);
    for (const hasSiblings of [false, true])
      await RealStores.run(2, async (cluster) => {
        await cluster.put(0, KEY, first);
        await cluster.pull(1, 0);
        await cluster.put(0, KEY, second);
        await cluster.put(1, KEY, third);
        if (hasSiblings) await cluster.pull(1, 0);
        const where = hasSiblings ? 'merged in the directory' : 'merged now';
        await measureReturn(cluster, (run, what) => measure(run, `${where}, ${what}`));
      });
  },
});

const manyWrites = (isRetired: boolean): Case => ({
  name: `return of ${isRetired ? 'a removed' : 'an evicted'} replica with many unseen writes`,
  run: (_, measure, count) =>
    RealStores.run(2, async (cluster) => {
      // The old journal has these as one sync batch.
      await writeKeys(cluster.stores[0]!, '/known/', count / 5);
      await cluster.pull(1, 0);
      await cluster.pull(0, 1);
      await writeKeys(cluster.stores[1]!, '/unseen/', 2 * count);
      await measureReturn(cluster, measure, isRetired);
    }),
});

export const salvages = [...formats.map(largeObject), manyWrites(false), manyWrites(true)];
