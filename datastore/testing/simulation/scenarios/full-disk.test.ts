/** One replica of a cluster has a full disk while the others go on. */
import { expect, test } from '@jest/globals';
import { putRequest } from '../clients/requests.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import type { SimNode } from '../cluster/node.ts';
import { knownDefect } from './known-defect.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** Puts values of 10 KB under 50 keys, 20 a second. */
async function write(cluster: SimCluster, node: SimNode, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    for (let i = 0; i < 20; i++)
      cluster.background(async () => {
        await node.process!.store!.kv.put({
          key: `k${(second * 20 + i) % 50}`,
          value: Buffer.alloc(10_000, 97),
          lease: 0n,
          prevKv: false,
          ignoreValue: false,
          ignoreLease: false,
        });
      });
    await cluster.advance(1_000);
  }
}

const keyCount = ({ process }: SimNode): number =>
  process!.store!.keyspace.range({ range: { start: 'k', end: 'l' }, limit: 0, countOnly: true }).count;

/** Bytes that are in memory only, because the disk has no space for them. */
function undurableBytes({ process }: SimNode): number {
  const { state, visibleRevision } = process!.store!.keyspace;
  let bytes = 0;
  for (let at = state.history.position(visibleRevision + 1); at < state.history.end; at++)
    bytes += state.history.at(at).bytes;
  return bytes;
}

knownDefect('a replica with a full disk says so, keeps its memory flat, and catches up later', {
  options: { seed: 3 },
  async schedule(cluster) {
    const [first, , full] = cluster.nodes as [SimNode, SimNode, SimNode];
    const { options } = full.disk.files;
    options.capacityBytes = full.disk.files.usedBytes + 60_000;
    await write(cluster, first, 30);
    const store = full.process!.store!;
    const { replication } = full.process!;
    expect(store.raisedAlarms).toContain('NOSPACE');
    expect(store.problems.join()).toMatch(/^disk is full: data has \d+ MiB free and needs \d+ MiB/);
    expect(replication!.gossip.behindMs()).toBeGreaterThan(20_000);
    expect(undurableBytes(full)).toBeLessThan(500_000);
    expect(first.process!.store!.raisedAlarms).toEqual([]);

    // An empty replica can join meanwhile.
    const initial = new Map([
      ...cluster.nodes.map((node): [string, number] => [node.name, node.slot]),
      ['r3', 3],
    ]);
    const joining = cluster.add({ name: 'r3', slot: 3, host: 'r3', initial, joining: true });
    joining.start();
    await cluster.waitUntil(
      () => joining.serving && keyCount(joining) === 50,
      60_000,
      () => 'an empty replica has not joined',
    );

    delete options.capacityBytes;
    await cluster.waitUntil(
      () => keyCount(full) === 50 && store.raisedAlarms.length === 0 && replication!.gossip.behindMs() === 0,
      60_000,
      () => 'the replica has not caught up',
    );
  },
  bug: {
    name: 'a full disk raises no alarm',
    store: ({ maintenance }) => void (maintenance.alarms = () => []),
  },
  failure: /NOSPACE/,
});

test('a replica that has filled its disk frees it after deletions and a compaction', async () => {
  const cluster = await ScriptedCluster.start({ seed: 5 });
  cluster.node(0).disk.files.options.capacityBytes = 700_000;
  const { kv } = cluster.store(0);
  const put = async (key: string): Promise<unknown> =>
    await kv.put(putRequest(key, Buffer.alloc(2_000, key)));
  const keys: string[] = [];
  const fill = async (): Promise<never> => {
    for (let key; ; keys.push(key)) await put((key = `k${keys.length}`));
  };
  await expect(cluster.answer(fill())).rejects.toThrow('database space exceeded');
  expect(keys.length).toBeGreaterThan(100);
  for (const start of keys.filter((_, i) => i % 4 > 0))
    await cluster.answer(kv.deleteRange({ range: { start }, prevKv: false }));
  await cluster.answer(kv.compact(cluster.store(0).keyspace.visibleRevision, true));
  await cluster.everywhere('has a full disk', ({ raisedAlarms }) => raisedAlarms.length === 0);
  await cluster.write(0, 'again', 'value');
  await cluster.synchronize();
  expect(cluster.nodes.map(keyCount)).toEqual(cluster.nodes.map(() => Math.ceil(keys.length / 4)));
});

test('a replica with a full disk stops within seconds', async () => {
  const cluster = await ScriptedCluster.start({ seed: 4 });
  const [first, , full] = cluster.nodes as [SimNode, SimNode, SimNode];
  full.disk.files.options.capacityBytes = full.disk.files.usedBytes;
  full.diskFault = (kind) => (kind.startsWith('write') ? 'ENOSPC' : undefined);
  await write(cluster, first, 3);
  let stopped = false;
  cluster.background(async () => {
    await full.process!.stop();
    stopped = true;
  });
  await cluster.waitUntil(
    () => stopped,
    10_000,
    () => 'the replica has not stopped',
  );
}, 60_000);

test('a question about leases or alarms is answered if the disk fills up while it waits', async () => {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  const store = cluster.store(0);
  cluster.node(0).diskFault = (kind) => (kind === 'writeDurable' ? 'ENOSPC' : undefined);
  store.leases.grant(7n, 60).catch(() => {});
  await cluster.answer(store.readDurable(() => store.maintenance.alarms()));
  expect(store.replica.blocked).toBe(true);
});
