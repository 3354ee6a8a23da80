/** Protocol rule 13: an old copy of a disk must not continue a log of which another replica holds more. */
import { expect, test } from '@jest/globals';
import { memberId } from '../cluster/node-settings.ts';
import { knownDefect } from './known-defect.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** Writes at r0, and waits until r1 has the write, too. */
async function writeTwoCopies(cluster: ScriptedCluster): Promise<void> {
  await cluster.advance(10_000);
  await cluster.write(0, 'before', 'acknowledged');
  await cluster.advance(1_000);
}

/** r0 starts on its backup and writes while r1 is out of reach. Then all meet again. */
async function restoreWithoutHolder(
  cluster: ScriptedCluster,
  afterStart?: () => Promise<void>,
): Promise<void> {
  const names = cluster.nodes.map(({ name }) => name);
  cluster.node(0).restoreDisk();
  cluster.net.partition(['r1'], names.toSpliced(1, 1));
  cluster.node(0).start();
  await afterStart?.();
  await cluster.advance(15_000);
  for (let i = 0; i < 3; i++) await cluster.write(0, 'after', 'acknowledged');
  cluster.net.partition(names);
  await cluster.advance(40_000);
  await cluster.synchronize();
  for (const key of ['before', 'after']) cluster.expectEverywhere(key, 'acknowledged');
}

knownDefect('a restored disk does not overwrite records that only an evicted member holds', {
  options: { replicas: 5 },
  async schedule(cluster) {
    await cluster.synchronize();
    cluster.net.partition(['r0', 'r1'], ['r2', 'r3', 'r4']);
    cluster.node(0).backUpDisk();
    await writeTwoCopies(cluster);
    await cluster.answer(cluster.store(2).cluster.evict(memberId(1)));
    await restoreWithoutHolder(cluster);
  },
  bug: {
    name: 'the disk continues its log',
    store: (store) => void (store.reincarnate = () => Promise.resolve()),
  },
  failure: /which another replica holds/,
});

test('a disk that was copied during its first catch-up is verified, too', async () => {
  const cluster = await ScriptedCluster.start({
    bug: {
      name: 'no bug: the disk is copied when the store has been opened',
      store({ self }, process) {
        if (self.slot !== 0 || process !== 2) return;
        cluster.node(0).backUpDisk();
        cluster.net.partition(['r0', 'r1'], ['r2']);
      },
    },
  });
  await cluster.synchronize();
  cluster.node(0).loseDisk();
  cluster.node(0).start();
  await writeTwoCopies(cluster);
  await restoreWithoutHolder(cluster);
});

test('a disk that was copied before the first catch-up of a founding member is verified, too', async () => {
  const cluster = await ScriptedCluster.start({
    late: [0],
    bug: {
      name: 'no bug: the disk is copied when the store has been opened',
      store({ self }, process) {
        if (self.slot === 0 && process === 1) cluster.node(0).backUpDisk();
      },
    },
  });
  cluster.net.partition(['r0', 'r1'], ['r2']);
  cluster.node(0).start();
  await writeTwoCopies(cluster);
  await restoreWithoutHolder(cluster);
});

test('a crash during the verification does not make a disk forget to ask an evicted member', async () => {
  const cluster = await ScriptedCluster.start({ replicas: 5 });
  await cluster.synchronize();
  cluster.net.partition(['r0', 'r1'], ['r2', 'r3', 'r4']);
  cluster.node(0).backUpDisk();
  await writeTwoCopies(cluster);
  await cluster.answer(cluster.store(2).cluster.evict(memberId(1)));
  await restoreWithoutHolder(cluster, async () => {
    await cluster.advance(1_000);
    const { membership, replica } = cluster.store(0);
    expect(membership.configuration.members.map(({ standing }) => standing)).toContain('evicted');
    expect(replica.writesSuspended).toBe(true);
    cluster.node(0).kill('process');
    cluster.node(0).start();
  });
});
