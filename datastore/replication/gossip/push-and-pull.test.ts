/** Pushing frames and anti-entropy over slow, late and missing links. In virtual time. */
import { describe, expect, jest, test } from '@jest/globals';
import { silent, type Logger } from '../../host/log.ts';
import { limits } from '../../base/limits.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { smallReplicas } from '../../testing/small-replica.ts';
import { toys } from '../../testing/toy-replica.ts';
import { Session } from './session.ts';
import type { MembershipPort } from './types.ts';

const MIB = 1_048_576;

test('acknowledgements of an earlier log do not count for the present one', async () => {
  const cluster = new GossipCluster(smallReplicas, 5, 2);
  const [a] = await cluster.startAll();
  for (let i = 0; i < 50; i++) a!.replica.put(`k${i}`, 'x');
  await cluster.clock.run(1_000);
  const { gossip, replica } = a!;
  expect(gossip.countHolders(replica.replica.durable.vector.get(replica.replica.log)!.clock)).toBe(1);
  cluster.net.cut('m0', 'm1');
  await cluster.clock.wait(replica.replica.reincarnate(77), 1_000);
  replica.put('new', 'y');
  await cluster.clock.run(100);
  const { clock } = replica.replica.durable.vector.get(replica.replica.log)!;
  expect(clock).toBeGreaterThan(0);
  expect(gossip.countHolders(clock)).toBe(0);
  cluster.net.heal('m0', 'm1');
  gossip.reconnect();
  await cluster.clock.until(() => gossip.countHolders(clock) === 1, 30_000);
  await cluster.stop();
});

test('the acknowledgements of a replica count again as soon as its drain is cancelled', async () => {
  const cluster = new GossipCluster(smallReplicas, 5, 2);
  let acked = 0;
  const [a, b] = await cluster.startAll({ gossip: { onAck: () => acked++ } });
  await cluster.clock.run(1_000);
  b!.gossip.announceDrain(true);
  a!.replica.put('k', 'x');
  await cluster.clock.run(1_000);
  const { clock } = a!.replica.port;
  expect(a!.gossip.countHolders(clock)).toBe(0);
  const before = acked;
  b!.gossip.announceDrain(false);
  await cluster.clock.until(() => acked > before, 100);
  expect(a!.gossip.countHolders(clock)).toBe(1);
  await cluster.stop();
});

test('a write that a client waits for is acknowledged at once, even if it had to be fetched', async () => {
  const cluster = new GossipCluster(smallReplicas, 5, 2);
  const [a, b] = await cluster.startAll({ gossip: { ackWanted: true } });
  await cluster.clock.run(1_000);
  const isAcked = (): boolean => a!.gossip.countHolders(a!.replica.port.clock) === 1;
  a!.replica.put('first', 'x');
  await cluster.clock.run(30);
  expect(isAcked()).toBe(true);
  // As for a frame that conflicts with a large object.
  b!.replica.replica.sync.applyFrame = () => 'gap';
  a!.replica.put('second', 'x');
  await cluster.clock.run(limits.report_ms / 2);
  expect([b!.replica.state()['second'], isAcked()]).toEqual(['x', true]);
  await cluster.stop();
});

test('while frames stream in, a replica compares vectors once a minute, and soon afterwards', async () => {
  const cluster = new GossipCluster(smallReplicas, 5, 2);
  const [a, b] = await cluster.startAll();
  await cluster.clock.run(1_000);
  const pulls = () => b!.gossip.stats()[0]!.pulls;
  const before = pulls();
  for (let i = 0; i < 2_000; i++) {
    a!.replica.put('k', `${i}`);
    await cluster.clock.run(40);
  }
  expect(pulls() - before).toBe(1);
  await cluster.clock.until(() => pulls() - before === 2, 3 * limits.anti_entropy_ms);
  await cluster.stop();
});

/** `warnings` are those that `b` logs. */
async function twoLinkedReplicas() {
  const warnings: string[] = [];
  const log: Logger = { ...silent, warn: (message) => void warnings.push(message), with: () => log };
  const cluster = new GossipCluster(smallReplicas, 7, 2);
  const a = await cluster.start('m0');
  const b = await cluster.start('m1', { log });
  await cluster.clock.run(1_000);
  return { cluster, a, b, warnings };
}

test('a replica that begins a new log sends its peers a new hello before any frame of that log', async () => {
  const { cluster, a, b, warnings } = await twoLinkedReplicas();
  // The frames that arrive meanwhile are acknowledged.
  for (let i = 0; i < 20; i++) b.replica.put(`b${i}`, 'x');
  await cluster.clock.run(5);
  const done = a.replica.replica.reincarnate(78);
  for (let i = 0; i < 20; i++) {
    b.replica.put(`c${i}`, 'x');
    await cluster.clock.run(20);
  }
  await cluster.clock.wait(done, 1_000);
  a.replica.put('new', 'y');
  await cluster.clock.until(() => b.replica.state()['new'] === 'y', 5_000);
  expect(warnings).toEqual([]);
  await cluster.stop();
});

test('a new log that begins during a handshake is not taken for a malformed frame', async () => {
  const { cluster, a, b, warnings } = await twoLinkedReplicas();
  const starts = jest.spyOn(Session.prototype, 'start');
  a.gossip.reconnect();
  const hasHello = (): boolean => starts.mock.contexts.some((s) => (s as Session).mine.name === 'm0');
  for (let ms = 0; ms < 5_000 && !hasHello(); ms++) await cluster.clock.run(1);
  starts.mockRestore();
  void a.replica.replica.reincarnate(78);
  await cluster.clock.run(5_000);
  a.replica.put('new', 'y');
  await cluster.clock.until(() => b.replica.state()['new'] === 'y', 5_000);
  expect(warnings).toEqual([]);
  await cluster.stop();
});

test('a replica reports as a ready one once it has caught up, even without writes', async () => {
  const cluster = new GossipCluster(smallReplicas, 6, 2);
  const reports: string[] = [];
  const a = await cluster.start('m0', {
    gossip: { onPeerReport: ({ name, state }) => reports.push(`${name} ${state}`) },
  });
  a.replica.put('x', '1');
  await cluster.clock.run(1_000);
  await cluster.start('m1', { state: 'existing' });
  await cluster.clock.until(() => reports.includes('m1 ready'), 30_000);
  expect(reports[0]).toBe('m1 existing');
  await cluster.stop();
});

describe('an unverified replica, asked by one without data', () => {
  const membership: MembershipPort = {
    diskUnverified: true,
    encodedConfiguration: new Uint8Array(0),
    receiveConfiguration: () => {},
    receiveAgreementMessage: () => {},
    answerJoin: () => Promise.reject(new Error('no')),
    checkMember: () => null,
    continuedLog: () => null,
    absentMembers: () => [],
    receiveAbsentMembers: () => {},
    onRejected: () => {},
  };

  test('responds only after a while, in case there is another member to ask', async () => {
    const cluster = new GossipCluster(smallReplicas, 8, 2);
    const a = await cluster.start('m0', { gossip: { membership } });
    a.replica.put('x', '1');
    await cluster.clock.run(1_000);
    const b = await cluster.start('m1', { state: 'existing' });
    await cluster.clock.run(limits.donor_unverified_wait_ms - 1_000);
    expect([b.replica.state(), b.gossip.state]).toEqual([{}, 'existing']);
    await cluster.clock.until(() => b.gossip.state === 'ready', 15_000);
    expect(b.replica.state()).toEqual({ x: '1' });
    await cluster.stop();
  });

  test('leaves the response to a verified replica, which gives it at once', async () => {
    const cluster = new GossipCluster(smallReplicas, 9, 3);
    const a = await cluster.start('m0', { gossip: { membership } });
    await cluster.start('m2');
    a.replica.put('x', '1');
    await cluster.clock.run(1_000);
    const b = await cluster.start('m1', { state: 'existing' });
    await cluster.clock.until(() => b.gossip.state === 'ready', limits.donor_unverified_wait_ms - 1_000);
    expect(b.replica.state()).toEqual({ x: '1' });
    expect(cluster.stats('m0', 'm1').answers).toBe(0);
    await cluster.stop();
  });
});

describe('anti-entropy', () => {
  test('a replica that was down fetches what it lacks from one peer only', async () => {
    const cluster = new GossipCluster(smallReplicas, 1, 3);
    const [a, b, c] = await cluster.startAll();
    await cluster.clock.run(3_000);
    c!.replica.put('mine', 'c');
    await cluster.clock.run(500);
    const disk = cluster.crash('m2').replica.disk();
    for (let i = 0; i < 100; i++) a!.replica.put(`k${i}`, 'x'.repeat(1_000));
    b!.replica.put('last', 'b');
    await cluster.clock.run(5_000);
    const before = cluster.net.stats.bytes;
    // Slow enough for both to be connected before the first response is complete.
    for (const from of ['m0', 'm1']) cluster.net.shape(from, 'm2', { bytesPerMs: 40 });
    const back = await cluster.start('m2', { disk });
    await cluster.converge(20_000);
    expect(Object.keys(back.replica.state())).toHaveLength(102);
    // Less than the same data from both.
    expect(cluster.net.stats.bytes - before).toBeLessThan(150_000);
    await cluster.stop();
  });

  test('writes pass a cut link by way of a third replica', async () => {
    const cluster = new GossipCluster(smallReplicas, 2, 3);
    cluster.net.cut('m0', 'm1');
    const [a, b] = await cluster.startAll();
    await cluster.clock.run(5_000);
    a!.replica.put('x', 'a');
    b!.replica.put('y', 'b');
    await cluster.clock.until(
      () => cluster.converged && 'x' in b!.replica.state() && 'y' in a!.replica.state(),
      limits.anti_entropy_ms * 6,
    );
    expect(cluster.stats('m0', 'm1').connected).toBe(false);
    await cluster.stop();
  });

  test('reports are relayed, too: the lag returns to 0 while the link is cut', async () => {
    const cluster = new GossipCluster(smallReplicas, 3, 3);
    const [a, b] = await cluster.startAll();
    await cluster.clock.run(2_000);
    a!.replica.put('x', '1');
    await cluster.clock.run(1_000);
    expect(cluster.stats('m0', 'm1').lagMs).toBe(0);
    cluster.net.cut('m0', 'm1');
    cluster.net.breakLinks('m0', 'm1');
    a!.replica.put('x', '2');
    await cluster.clock.run(300);
    expect(cluster.stats('m0', 'm1').lagMs).toBeGreaterThan(200);
    await cluster.clock.until(() => b!.replica.state()['x'] === '2', 30_000);
    await cluster.clock.until(() => cluster.stats('m0', 'm1').lagMs === 0, 30_000);
    await cluster.stop();
  });

  test('a link that is cut in one direction does not delay other peers', async () => {
    const cluster = new GossipCluster(toys, 4, 3);
    const [a, b, c] = await cluster.startAll();
    await cluster.clock.run(2_000);
    cluster.net.cutOneWay('m1', 'm0');
    c!.replica.put('x', 'c');
    await cluster.clock.run(50);
    expect(a!.replica.state()).toEqual({ x: 'c' });
    b!.replica.put('y', 'b');
    await cluster.clock.until(() => a!.replica.state()['y'] === 'b', limits.anti_entropy_ms * 6);
    cluster.net.heal('m0', 'm1');
    await cluster.converge();
    await cluster.stop();
  });

  test('both sides detect and repair different contents with equal vectors, and raise an alarm', async () => {
    const cluster = new GossipCluster(toys, 5, 2);
    const [a, b] = await cluster.startAll();
    a!.replica.put('x', '1');
    await cluster.clock.run(3_000);
    b!.replica.damage = 'a flipped bit';
    await cluster.clock.run(limits.anti_entropy_ms * 3);
    for (const node of [a!, b!]) expect(node.alarms[0]?.type).toBe('digestMismatch');
    expect(b!.replica.damage).toBe('');
    expect(cluster.stats('m0', 'm1').digestMismatches).toBeGreaterThan(0);
    expect(cluster.stats('m1', 'm0').digestMismatches).toBeGreaterThan(0);
    const repairs = cluster.stats('m0', 'm1').fullSyncs + cluster.stats('m1', 'm0').fullSyncs;
    expect(repairs).toBeGreaterThan(0);
    await cluster.clock.run(limits.anti_entropy_ms * 10);
    expect(cluster.stats('m0', 'm1').fullSyncs + cluster.stats('m1', 'm0').fullSyncs).toBe(repairs);
    await cluster.stop();
  });

  test('damage that a repair does not fix causes few repairs', async () => {
    const cluster = new GossipCluster(toys, 6, 2);
    const [a, b] = await cluster.startAll();
    a!.replica.put('x', '1');
    await cluster.clock.run(3_000);
    const damage = (): void => {
      b!.replica.damage = 'for good';
      cluster.clock.after(100, damage);
    };
    damage();
    await cluster.clock.run(limits.full_sync_interval_ms * 3);
    expect(cluster.stats('m0', 'm1').fullSyncs).toBeLessThanOrEqual(4);
    expect(cluster.stats('m0', 'm1').fullSyncs).toBeGreaterThanOrEqual(2);
    await cluster.stop();
  });

  test('a repair whose link breaks is requested again on the next link, but only once', async () => {
    const cluster = new GossipCluster(toys, 5, 2, { delayMs: 20, jitterMs: 0 });
    const [a, b] = await cluster.startAll();
    a!.replica.put('x', '1');
    await cluster.clock.run(3_000);
    b!.replica.damage = 'a flipped bit';
    await cluster.clock.until(() => b!.alarms.length > 0, limits.anti_entropy_ms * 3);
    for (const expected of ['', 'another flipped bit']) {
      cluster.net.breakLinks('m0', 'm1');
      await cluster.clock.run(limits.full_sync_interval_ms / 4);
      expect(b!.replica.damage).toBe(expected);
      b!.replica.damage = 'another flipped bit';
    }
    await cluster.stop();
  });
});

describe('pushes', () => {
  test('a frame that arrives before another that it depends on waits for it, without a request', async () => {
    const cluster = new GossipCluster(toys, 10, 3, { delayMs: 1, jitterMs: 0 });
    const [a, b, c] = await cluster.startAll();
    await cluster.clock.run(3_000);
    cluster.net.shape('m0', 'm2', { delayMs: 30 });
    const pulls = cluster.stats('m2', 'm1').pulls + cluster.stats('m2', 'm0').pulls;
    a!.replica.put('cause', '1');
    await cluster.clock.run(5);
    expect(b!.replica.state()).toEqual({ cause: '1' });
    b!.replica.put('effect', '2');
    b!.replica.put('more', '3');
    await cluster.clock.run(10);
    expect(c!.replica.state()).toEqual({});
    expect(cluster.stats('m2', 'm1').framesWaited).toBe(2);
    await cluster.clock.run(20);
    expect(c!.replica.state()).toEqual({ cause: '1', effect: '2', more: '3' });
    expect(cluster.stats('m2', 'm1').pulls + cluster.stats('m2', 'm0').pulls).toBe(pulls);
    await cluster.stop();
  });

  test.each([
    ['arrive together', 1],
    ['have waited for another', 30],
  ])('many frames that %s are applied in several turns, without a request', async (_name, delayMs) => {
    const cluster = new GossipCluster(toys, 10, 3, { delayMs: 1, jitterMs: 0 });
    const [a, b, c] = await cluster.startAll();
    await cluster.clock.run(3_000);
    cluster.net.shape('m0', 'm2', { delayMs });
    const { pulls } = cluster.stats('m2', 'm1');
    // Each frame takes a millisecond.
    const framesByTurn = [0];
    let workMs = 0;
    const { clock, replica } = c!;
    const receiveFrame = replica.receiveFrame.bind(replica);
    const soon = clock.soon.bind(clock);
    jest.spyOn(clock, 'monotonicMs').mockImplementation(() => cluster.clock.monotonicMs() + workMs);
    // As in Node, a callback of `soon` is the end of a turn, which has begun with the reads from the sockets.
    jest.spyOn(clock, 'soon').mockImplementation((fn) => soon(() => (fn(), framesByTurn.unshift(0))));
    jest.spyOn(replica, 'receiveFrame').mockImplementation((frame, from) => {
      workMs++;
      framesByTurn[0]!++;
      return receiveFrame(frame, from);
    });
    a!.replica.put('cause', '1');
    await cluster.clock.run(5);
    for (let i = 0; i < 100; i++) b!.replica.put(`effect${i}`, '2');
    await cluster.clock.run(40);
    expect(replica.state()).toEqual(b!.replica.state());
    expect(Math.max(...framesByTurn)).toBeLessThan(15);
    expect(cluster.stats('m2', 'm1').pulls).toBe(pulls);
    await cluster.stop();
  });

  test('a missing frame that others depend on is fetched', async () => {
    const cluster = new GossipCluster(toys, 11, 3, { delayMs: 1, jitterMs: 0 });
    const [a, b, c] = await cluster.startAll();
    await cluster.clock.run(3_000);
    cluster.net.cut('m0', 'm2');
    a!.replica.put('cause', '1');
    await cluster.clock.run(5);
    b!.replica.put('effect', '2');
    await cluster.clock.run(limits.frame_wait_ms + 50);
    expect(c!.replica.state()).toEqual({ cause: '1', effect: '2' });
    await cluster.stop();
  });

  test('the queue for a slow peer is dropped, and the peer catches up by anti-entropy', async () => {
    const cluster = new GossipCluster(toys, 12, 3);
    const [a] = await cluster.startAll();
    await cluster.clock.run(3_000);
    cluster.net.shape('m0', 'm1', { bytesPerMs: 100 });
    let most = 0;
    for (let i = 0; i < 60; i++) {
      a!.replica.put(`k${i % 3}`, 'x'.repeat(MIB));
      await cluster.clock.run(10);
      most = Math.max(most, cluster.stats('m0', 'm1').bufferedBytes);
    }
    expect(cluster.stats('m0', 'm1').overflows).toBe(1);
    expect(most).toBeLessThanOrEqual(limits.peer_buffer_bytes);
    expect(most).toBeGreaterThan(limits.peer_buffer_bytes / 2);
    expect(cluster.nodes.get('m2')!.replica.port.vector()).toEqual(a!.replica.vector());
    cluster.net.shape('m0', 'm1', { bytesPerMs: Infinity });
    // The nudge makes it fast; the next comparison in the background would take seconds.
    await cluster.converge(200);
    expect(cluster.stats('m0', 'm1').connects).toBe(1);
    // Pushing has begun again.
    await cluster.clock.run(500);
    a!.replica.put('after', '1');
    await cluster.clock.run(10);
    expect(cluster.converged).toBe(true);
    await cluster.stop();
  });

  test('a slow link is not taken for dead while it carries a large response', async () => {
    const cluster = new GossipCluster(toys, 13, 2, { bytesPerMs: 50 });
    const a = await cluster.start('m0');
    for (let i = 0; i < 5; i++) a.replica.put(`k${i}`, 'x'.repeat(MIB));
    await cluster.start('m1');
    const took = await cluster.converge(300_000);
    expect(took).toBeGreaterThan(limits.silence_ms * 2);
    expect(cluster.stats('m0', 'm1').connects).toBe(1);
    expect(cluster.stats('m1', 'm0').pullsDone).toBeGreaterThan(0);
    await cluster.stop();
  });

  test('a slow link is not taken for dead while it carries a large push; small ones follow it', async () => {
    const cluster = new GossipCluster(toys, 16, 2, { bytesPerMs: 50 });
    const [a, b] = await cluster.startAll();
    await cluster.clock.run(3_000);
    a!.replica.put('large', 'x'.repeat(MIB + MIB / 2));
    a!.replica.put('small', '1');
    await cluster.clock.until(() => b!.replica.state()['small'] === '1', 120_000);
    expect(cluster.stats('m0', 'm1')).toMatchObject({ connects: 1, framesSent: 2 });
    await cluster.stop();
  });

  test('frames written before the stop are still sent', async () => {
    const cluster = new GossipCluster(toys, 17, 2, { bytesPerMs: 500 });
    const [a, b] = await cluster.startAll();
    await cluster.clock.run(3_000);
    for (let i = 0; i < 10; i++) a!.replica.put(`k${i}`, 'x'.repeat(50_000));
    await cluster.clock.wait(a!.gossip.stop(), limits.stop_ms + 100);
    expect(Object.keys(b!.replica.state())).toHaveLength(10);
    await cluster.stop();
  });

  test('lag, unacknowledged records and unacknowledged bytes are measured', async () => {
    const cluster = new GossipCluster(smallReplicas, 14, 2, { delayMs: 200, jitterMs: 0 });
    const [a] = await cluster.startAll();
    await cluster.clock.run(5_000);
    expect(cluster.stats('m0', 'm1')).toMatchObject({ lagMs: 0, unackedRecords: 0, unackedBytes: 0 });
    a!.replica.put('x', '1');
    a!.replica.put('y', '1');
    await cluster.clock.run(100);
    const stats = cluster.stats('m0', 'm1');
    expect(stats.unackedRecords).toBe(2);
    expect(stats.unackedBytes).toBeGreaterThan(20);
    expect(stats.lagMs).toBeGreaterThan(90);
    await cluster.clock.run(1_000);
    expect(cluster.stats('m0', 'm1')).toMatchObject({ lagMs: 0, unackedRecords: 0, unackedBytes: 0 });
    await cluster.stop();
  });

  test('acknowledgements come at once if a client waits for them', async () => {
    for (const ackWanted of [false, true]) {
      const cluster = new GossipCluster(smallReplicas, 15, 3, { delayMs: 1, jitterMs: 0 });
      const acked: string[] = [];
      const [a] = await cluster.startAll({ gossip: { ackWanted, onAck: (peer) => acked.push(peer) } });
      await cluster.clock.run(3_000);
      let worst = 0;
      for (let i = 0; i < 20; i++) {
        a!.replica.put('x', `${i}`);
        const clock = () => a!.replica.port.clock;
        const before = clock();
        worst = Math.max(
          worst,
          await cluster.clock.until(() => clock() > before && a!.gossip.countHolders(clock()) === 2, 1_000),
        );
      }
      if (ackWanted) expect(worst).toBeLessThan(30);
      else expect(worst).toBeGreaterThan(50);
      await cluster.stop();
    }
  });
});
