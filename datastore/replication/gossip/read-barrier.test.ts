/** In virtual time, on real replicas with a journal in memory. */
import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { GossipCluster, type GossipNode } from '../../testing/gossip-cluster.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { smallReplicas, type SmallReplica } from '../../testing/small-replica.ts';
import { ToyReplica } from '../../testing/toy-replica.ts';
import { emptyStats, type LinearizableReads } from './types.ts';
import { ReadBarrier } from './read-barrier.ts';
import type { Session } from './session.ts';
import { CLOCK_VERSION, PULSE_VERSION } from './versions.ts';

async function start(linearizableReads: LinearizableReads, delayMs = 1) {
  const cluster = new GossipCluster<SmallReplica>(smallReplicas, 1, 3, { delayMs });
  const nodes = await cluster.startAll({ gossip: { linearizableReads } });
  await cluster.clock.until(() => nodes.every((n) => n.gossip.stats().every((p) => p.connected)), 60_000);
  await cluster.clock.run(1_000);
  /** Writes, and waits for the acknowledgement. */
  const write = async ({ replica }: GossipNode<SmallReplica>, key: string, value: string): Promise<void> => {
    const { acknowledged } = replica;
    replica.put(key, value);
    await cluster.clock.until(() => replica.acknowledged > acknowledged, 1_000);
  };
  /** Passes the barrier of a node. @returns the virtual milliseconds that it took */
  const pass = async ({ gossip }: GossipNode<SmallReplica>): Promise<number> => {
    const from = cluster.clock.monotonicMs();
    await cluster.clock.wait(gossip.readBarrier() ?? Promise.resolve(), 60_000);
    return cluster.clock.monotonicMs() - from;
  };
  const [m0, m1, m2] = nodes as [
    GossipNode<SmallReplica>,
    GossipNode<SmallReplica>,
    GossipNode<SmallReplica>,
  ];
  return { cluster, write, pass, m0, m1, m2 };
}

test('a read sees what other replicas have acknowledged before it', async () => {
  const { cluster, write, pass, m0, m1 } = await start('nearby');
  for (let i = 0; i < 50; i++) {
    await write(m0, 'a', String(i));
    // The frame of the second write waits for others.
    await write(m0, 'b', String(i));
    expect(await pass(m1)).toBeLessThan(15);
    expect(m1.replica.state()).toEqual({ a: String(i), b: String(i) });
  }
  await cluster.stop();
});

test('reads that come during a round see later writes, too, and share the next round', async () => {
  const { cluster, write, m0, m1 } = await start('reachable', 10);
  const first = m1.gossip.readBarrier();
  await write(m0, 'a', '1');
  const second = m1.gossip.readBarrier();
  expect(m1.gossip.readBarrier()).toBe(second);
  expect(second).not.toBe(first);
  await cluster.clock.wait(second!, 1_000);
  expect(m1.replica.state()).toEqual({ a: '1' });
  await cluster.stop();
});

test('reads wait once for a peer that stops responding, and again after it has responded', async () => {
  const { cluster, write, pass, m0, m1 } = await start('nearby');
  await pass(m1);
  cluster.net.cut('m0', 'm1');
  await write(m0, 'a', '1');
  expect(await pass(m1)).toBe(limits.read_barrier_ms);
  expect(cluster.stats('m1', 'm0').readTimeouts).toBe(1);
  for (let i = 0; i < 10; i++) expect(await pass(m1)).toBeLessThan(10);
  cluster.net.heal('m0', 'm1');
  await cluster.converge();
  await cluster.clock.run(100);
  await write(m0, 'a', '2');
  await pass(m1);
  expect(m1.replica.state()).toEqual({ a: '2' });
  expect(cluster.stats('m1', 'm0').readTimeouts).toBe(1);
  await cluster.stop();
});

test('a peer that crashes during a round ends it', async () => {
  const { cluster, m0, m1 } = await start('nearby');
  const read = m1.gossip.readBarrier()!;
  cluster.crash('m0');
  cluster.crash('m2');
  expect(m0.gossip).toBeDefined();
  await cluster.clock.wait(read, 100);
  expect(m1.gossip.readBarrier()).toBeNull();
  await cluster.stop();
});

test('only "reachable" waits for replicas that are far away, and "local" for none', async () => {
  const far = await start('nearby', 25);
  let waitedMs = 0;
  for (let i = 0; i < 30; i++) waitedMs += await far.pass(far.m1);
  expect(waitedMs).toBeLessThan(1_100);
  const { messages } = far.cluster.net.stats;
  for (let i = 0; i < 100; i++) {
    expect(far.m1.gossip.readBarrier()).toBeNull();
    await far.cluster.clock.run(1);
  }
  // They cost no traffic, which may be expensive.
  expect(far.cluster.net.stats.messages - messages).toBeLessThan(20);
  await far.cluster.stop();

  const all = await start('reachable', 25);
  await all.pass(all.m1);
  await all.write(all.m0, 'a', '1');
  expect(await all.pass(all.m1)).toBeGreaterThanOrEqual(50);
  expect(all.m1.replica.state()).toEqual({ a: '1' });
  await all.cluster.stop();

  const local = await start('local');
  expect(local.m1.gossip.readBarrier()).toBeNull();
  await local.cluster.stop();
});

test('a nearby peer whose first responses are slow, because it is busy, is still waited for', () => {
  const clock = new ManualClock();
  const barrier = new ReadBarrier({ clock, replica: new ToyReplica(1), waitFor: 'nearby', flush: () => {} });
  const hello = { versionMax: CLOCK_VERSION, log: 2 };
  const session = { hello, metered: null, send: () => {} } as unknown as Session;
  barrier.add(session, emptyStats('busy'));
  for (const tookMs of [...Array<number>(40).fill(20), 1, ...Array<number>(40).fill(20)]) {
    expect(barrier.wait()).not.toBeNull();
    clock.advance(tookMs);
    barrier.receive(session, 0);
  }
});

test('a peer with an earlier protocol version is not asked', () => {
  const barrier = new ReadBarrier({
    clock: new ManualClock(),
    replica: new ToyReplica(1),
    waitFor: 'reachable',
    flush: () => {},
  });
  barrier.add({ hello: { versionMax: PULSE_VERSION } } as Session, emptyStats('old'));
  expect(barrier.wait()).toBeNull();
});
