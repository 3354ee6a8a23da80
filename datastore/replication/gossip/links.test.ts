/** Links: handshakes, rejections, restarts and clones. In virtual time, on toy replicas. */
import { describe, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import type { Link } from '../../host/host.ts';
import { silent, type Logger } from '../../host/log.ts';
import { logId } from '../types.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { hello } from '../../testing/hello.ts';
import { toys, type ToyReplica } from '../../testing/toy-replica.ts';
import { closeReasons } from './close-codes.ts';
import { BundleCodec } from './metered/bundles.ts';
import type { MembershipPort } from './types.ts';
import { decodeMessage, encodeMessage, withoutChecksum } from './wire.ts';

/** A link to m0 on which the test itself sends and receives. */
async function byHand(seed = 1, members = 2) {
  const cluster = new GossipCluster<ToyReplica>(toys, seed, members);
  const m0 = await cluster.start('m0');
  const link = await cluster.clock.wait(cluster.net.machine('m1').dial('http://m0:2380'), 1_000);
  const closed: number[] = [];
  const received: Uint8Array[] = [];
  link.onClose = (code) => closed.push(code);
  link.onMessage = (message) => received.push(message);
  return { cluster, m0, link, closed, received };
}

describe('the handshake', () => {
  test('the first message must be a hello', async () => {
    for (const message of [
      encodeMessage({ type: 'nudge' }),
      encodeMessage({
        type: 'vector',
        request: 1,
        full: true,
        vector: new Uint8Array(0),
        digest: new Uint8Array(0),
      }),
    ]) {
      const { cluster, link, closed, received } = await byHand();
      link.send(message);
      await cluster.clock.run(1_000);
      expect(closed).toEqual([closeReasons.unexpected.code]);
      // No data: m0 has sent only its hello.
      expect(received).toHaveLength(1);
    }
  });

  test('a connection is used although resolving, connecting and the proof took long together', async () => {
    const cluster = new GossipCluster<ToyReplica>(toys, 1, 2);
    const takesMs = limits.resolve_ms + limits.dial_timeout_ms;
    for (const name of ['m0', 'm1']) {
      const net = cluster.net.machine(name);
      const dial = (url: string): Promise<Link> =>
        new Promise<void>((resolve) => cluster.clock.after(takesMs, resolve)).then(() => net.dial(url));
      await cluster.start(name, { gossip: { net: { ...net, dial } } });
    }
    await cluster.clock.run(2 * takesMs);
    expect(cluster.stats('m0', 'm1')).toMatchObject({ connected: true, dialFailures: 0 });
    await cluster.stop();
  });

  test('a link in use is not replaced by one whose dialling has taken longer', async () => {
    const cluster = new GossipCluster<ToyReplica>(toys, 1, 2);
    const net = cluster.net.machine('m0');
    const dial = (url: string): Promise<Link> =>
      new Promise<void>((resolve) => cluster.clock.after(2_000, resolve)).then(() => net.dial(url));
    await cluster.start('m0', { gossip: { net: { ...net, dial } } });
    await cluster.clock.run(1_000);
    await cluster.start('m1');
    await cluster.clock.run(10_000);
    expect(cluster.stats('m0', 'm1')).toMatchObject({ connected: true, connects: 1, refusals: 0 });
    expect(cluster.stats('m1', 'm0')).toMatchObject({ connected: true, connects: 1, refusals: 0 });
    await cluster.stop();
  });

  test('members that dial each other at once keep a link, although one lacks a configuration', async () => {
    const cluster = new GossipCluster<ToyReplica>(toys, 1, 2, { delayMs: 300, jitterMs: 0 });
    const membership: MembershipPort = {
      diskUnverified: false,
      encodedConfiguration: new Uint8Array(1),
      receiveConfiguration: () => void (cluster.nodes.get('m0')!.replica.configNumber = 2),
      receiveAgreementMessage: () => {},
      answerJoin: (bytes) => Promise.resolve(bytes),
      checkMember: () => null,
      continuedLog: () => null,
      absentMembers: () => [],
      receiveAbsentMembers: () => {},
      onRejected: () => {},
    };
    const [, m1] = await cluster.startAll({ gossip: { membership } });
    m1!.replica.configNumber = 2;
    await cluster.clock.run(10_000);
    expect(cluster.stats('m0', 'm1').connected).toBe(true);
    expect(cluster.net.stats.dials).toBe(2);
    await cluster.stop();
  });

  test('the log says why the transport has ended a link', async () => {
    const reasons: unknown[] = [];
    const log: Logger = { ...silent, info: (_message, fields) => reasons.push(fields?.['reason']) };
    const cluster = new GossipCluster<ToyReplica>(toys, 1, 2);
    await cluster.start('m0', { log });
    const link = await cluster.clock.wait(cluster.net.machine('m1').dial('http://m0:2380'), 1_000);
    link.close(1_006, 'no sign of life from the peer');
    await cluster.clock.run(1_000);
    expect(reasons).toContain('no sign of life from the peer');
  });

  test('a link without a hello is closed after a timeout', async () => {
    const { cluster, closed } = await byHand();
    await cluster.clock.run(limits.handshake_ms + 100);
    expect(closed).toEqual([closeReasons.handshakeTimeout.code]);
  });

  test('a second hello closes the link', async () => {
    const { cluster, link, closed } = await byHand();
    link.send(encodeMessage({ type: 'hello', hello: hello() }));
    await cluster.clock.run(100);
    expect(closed).toEqual([]);
    link.send(encodeMessage({ type: 'hello', hello: hello() }));
    await cluster.clock.run(100);
    expect(closed).toEqual([closeReasons.unexpected.code]);
  });

  test.each([
    ['too short', Uint8Array.of(1)],
    ['empty', new Uint8Array(0)],
    ['random bytes', Uint8Array.from({ length: 100 }, (_, i) => i * 7)],
    ['large, before the hello', new Uint8Array(100_000)],
  ])('a malformed message closes the link: %s', async (_what, message) => {
    const { cluster, m0, link, closed } = await byHand();
    link.send(message);
    await cluster.clock.run(100);
    expect(closed).toEqual([closeReasons.malformed.code]);
    m0.replica.put('still', 'alive');
    expect(m0.replica.state()).toEqual({ still: 'alive' });
  });

  test.each(['frames', 'report', 'vector', 'chunk'] as const)(
    'a message with a malformed frame, vector or report closes an admitted link: %s',
    async (type) => {
      const { cluster, m0, link, closed } = await byHand();
      link.send(encodeMessage({ type: 'hello', hello: hello() }));
      await cluster.clock.run(100);
      const junk = Uint8Array.of(1, 2, 3);
      if (type === 'frames') link.send(encodeMessage({ type, ackWanted: false, frames: [junk] }));
      if (type === 'report') link.send(encodeMessage({ type, report: junk }));
      if (type === 'vector')
        link.send(encodeMessage({ type, request: 1, full: false, vector: junk, digest: junk }));
      if (type === 'chunk')
        link.send(encodeMessage({ type, request: 1, last: true, mismatch: false, piece: junk }));
      await cluster.clock.run(100);
      expect(closed).toEqual([closeReasons.malformed.code]);
      expect(m0.gossip.stats()[0]!.connected).toBe(false);
    },
  );

  test('an unexpected error while a message is processed closes the link, and nothing else', async () => {
    const { cluster, m0, link, closed } = await byHand();
    link.send(encodeMessage({ type: 'hello', hello: hello() }));
    await cluster.clock.run(100);
    const port = m0.replica.port as { receiveFrame: unknown };
    port.receiveFrame = () => {
      throw new RangeError('not foreseen');
    };
    link.send(encodeMessage({ type: 'frames', ackWanted: false, frames: [Uint8Array.of(1)] }));
    await cluster.clock.run(100);
    expect(closed).toEqual([closeReasons.failed.code]);
    m0.replica.put('still', 'alive');
    expect(m0.replica.state()).toEqual({ still: 'alive' });
  });

  test('an unexpected error in a deferred frame closes the link, and nothing else', async () => {
    const { cluster, m0, link, closed } = await byHand();
    link.send(encodeMessage({ type: 'hello', hello: hello() }));
    await cluster.clock.run(100);
    const port = m0.replica.port as { receiveFrame: unknown };
    port.receiveFrame = () => {
      port.receiveFrame = () => {
        throw new RangeError('not foreseen');
      };
      return { result: 'waiting', acks: [], retryAfter: Promise.resolve() };
    };
    link.send(encodeMessage({ type: 'frames', ackWanted: false, frames: [Uint8Array.of(1)] }));
    await cluster.clock.run(100);
    expect(closed).toEqual([closeReasons.failed.code]);
  });

  test('a gap makes the replica send its vector; a frame of another sender closes the link', async () => {
    const { cluster, m0, link, closed, received } = await byHand();
    link.send(encodeMessage({ type: 'hello', hello: hello() }));
    await cluster.clock.run(100);
    const asks = () =>
      received.map((bytes) => decodeMessage(bytes)).filter((message) => message.type === 'vector');
    const first = asks()[0]!;
    expect(asks()).toHaveLength(1);
    link.send(
      encodeMessage({
        type: 'chunk',
        request: first.request,
        last: true,
        mismatch: false,
        piece: new Uint8Array(0),
      }),
    );
    await cluster.clock.run(100);
    const record = { log: logId(1, 1_001), clock: 5, lamport: 5, key: 'x', value: '1', deps: [] };
    const frame = new TextEncoder().encode(
      JSON.stringify({ sender: logId(1, 1_001), records: [record], reports: [] }),
    );
    link.send(encodeMessage({ type: 'frames', ackWanted: false, frames: [frame] }));
    await cluster.clock.run(100);
    expect(asks()).toHaveLength(2);
    expect(m0.gossip.stats()[0]).toMatchObject({ framesGap: 1, pulls: 2 });
    link.send(
      encodeMessage({
        type: 'frames',
        ackWanted: false,
        frames: [new TextEncoder().encode(JSON.stringify({ sender: 5, records: [], reports: [] }))],
      }),
    );
    await cluster.clock.run(100);
    expect(closed).toEqual([closeReasons.malformed.code]);
  });

  const ping = encodeMessage({ type: 'ping', nonce: 1, wallMs: 1 });
  test.each([
    ['a ping', [ping]],
    ['a ping in a part', [encodeMessage({ type: 'part', last: true, bytes: ping })]],
    ['the same request twice', [1, 2].map(() => encodeMessage({ type: 'clockRequest' }))],
  ])('a bundle that would multiply the responses closes the link: %s', async (_what, messages) => {
    const { cluster, link, closed } = await byHand();
    link.send(encodeMessage({ type: 'hello', hello: hello() }));
    await cluster.clock.run(100);
    const bytes = new BundleCodec().encode(messages.map(withoutChecksum));
    link.send(encodeMessage({ type: 'bundle', bytes }));
    await cluster.clock.run(100);
    expect(closed).toEqual([closeReasons.malformed.code]);
  });

  test('a response without a request closes the link', async () => {
    const { cluster, link, closed } = await byHand();
    link.send(encodeMessage({ type: 'hello', hello: hello() }));
    await cluster.clock.run(100);
    link.send(
      encodeMessage({ type: 'chunk', request: 77, last: true, mismatch: false, piece: new Uint8Array(0) }),
    );
    await cluster.clock.run(100);
    expect(closed).toEqual([closeReasons.unexpected.code]);
  });

  test('the number of links without a hello is bounded, and members are still let in', async () => {
    const { cluster, closed } = await byHand();
    const codes: number[] = [];
    for (let i = 0; i < limits.unknown_links + 10; i++) {
      const link: Link = await cluster.clock.wait(cluster.net.machine('m1').dial('http://m0:2380'), 1_000);
      link.onClose = (code) => codes.push(code);
    }
    await cluster.clock.run(100);
    // The oldest ones are closed, so that silent links do not keep members out.
    expect(closed).toEqual([closeReasons.overloaded.code]);
    expect(codes).toEqual(new Array(10).fill(closeReasons.overloaded.code));
    const members = await cluster.start('m1');
    await cluster.clock.run(1_000);
    expect(members.gossip.stats()[0]!.connected).toBe(true);
  });

  test('both sides reject a member of another cluster, and exchange no data', async () => {
    const cluster = new GossipCluster(toys, 5, 2);
    const a = await cluster.start('m0');
    const b = await cluster.start('m1', { clusterId: 'other' });
    a.replica.put('x', 'a');
    b.replica.put('y', 'b');
    await cluster.clock.run(30_000);
    expect(a.replica.state()).toEqual({ x: 'a' });
    expect(b.replica.state()).toEqual({ y: 'b' });
    for (const node of [a, b])
      expect(node.gossip.rejections.get(closeReasons.wrongCluster.text)).toBeGreaterThan(0);
    // Dialled slowly: it does not help to try again soon.
    expect(cluster.net.stats.dials).toBeLessThan(20);
    await cluster.stop();
  });

  test('two members with the same slot reject each other, and both raise an alarm', async () => {
    const cluster = new GossipCluster(toys, 7, 2);
    const a = await cluster.start('m0');
    const b = await cluster.start('m1', { slot: 0, incarnation: 5 });
    await cluster.clock.run(5_000);
    expect(a.alarms[0]).toEqual({ type: 'slotClash', slot: 0, peer: 'm1' });
    expect(b.alarms[0]).toEqual({ type: 'slotClash', slot: 0, peer: 'm0' });
    await cluster.stop();
  });

  test('both processes of a cloned data directory are rejected, and the alarm names the log', async () => {
    const cluster = new GossipCluster(toys, 8, 3);
    const a = await cluster.start('m0');
    const c = await cluster.start('m2');
    const one = await cluster.start('m1');
    await cluster.clock.run(5_000);
    expect(cluster.stats('m0', 'm1').connected).toBe(true);
    await cluster.start('m1', { machine: 'elsewhere', incarnation: 1_001 });
    await cluster.clock.run(20_000);
    for (const node of [a, c]) {
      expect(node.alarms).toContainEqual({ type: 'duplicateIdentity', log: logId(1, 1_001), peer: 'm1' });
      expect(node.gossip.stats().find((s) => s.name === 'm1')!.connected).toBe(false);
      expect(node.gossip.stats().find((s) => s.name !== 'm1')!.connected).toBe(true);
    }
    one.replica.put('fork', '1');
    await cluster.clock.run(10_000);
    expect(a.replica.state()).toEqual({});
    await cluster.stop();
  });

  test('a member that has lost its data has a lag until it has caught up', async () => {
    const cluster = new GossipCluster(toys, 9, 2);
    const [a] = await cluster.startAll();
    a!.replica.put('x', 'a'.repeat(100_000));
    await cluster.clock.run(5_000);
    cluster.crash('m1');
    cluster.net.shape('m0', 'm1', { bytesPerMs: 4 });
    await cluster.start('m1', { incarnation: 5, state: 'existing' });
    await cluster.clock.run(15_000);
    expect(cluster.stats('m0', 'm1').lagMs).toBeGreaterThan(10_000);
    await cluster.clock.run(30_000);
    expect(cluster.stats('m0', 'm1').lagMs).toBe(0);
    await cluster.stop();
  });

  test('a removed member has no link until it is added again', async () => {
    const cluster = new GossipCluster(toys, 9, 3);
    const [a, b] = await cluster.startAll();
    await cluster.clock.run(2_000);
    a!.gossip.setPeers(cluster.addresses.filter((address) => address.name !== 'm1'));
    b!.replica.put('x', 'b');
    await cluster.clock.run(1_000);
    expect(cluster.net.linksBetween('m0', 'm1')).toBe(0);
    expect(a!.gossip.stats().map((s) => s.name)).toEqual(['m2']);
    a!.gossip.setPeers(cluster.addresses);
    await cluster.converge(30_000);
    expect(a!.replica.state()).toEqual({ x: 'b' });
    expect(cluster.net.linksBetween('m0', 'm1')).toBe(1);
    await cluster.stop();
  });
});

describe('links', () => {
  test('a restarted replica is not taken for a clone, even if its old link is still up', async () => {
    const cluster = new GossipCluster(toys, 20, 3);
    const [a] = await cluster.startAll();
    await cluster.clock.run(3_000);
    const disk = cluster.crash('m1', 'silent').replica.disk();
    await cluster.start('m1', { disk });
    await cluster.clock.run(1_000);
    a!.replica.put('x', '1');
    await cluster.converge(10_000);
    expect(a!.alarms).toEqual([]);
    await cluster.stop();
  });

  test('half-open links are closed', async () => {
    const cluster = new GossipCluster(toys, 21, 2);
    await cluster.startAll();
    await cluster.clock.run(3_000);
    cluster.crash('m1', 'silent');
    await cluster.clock.run(limits.silence_ms + limits.ping_ms * 2);
    expect(cluster.stats('m0', 'm1').connected).toBe(false);
    await cluster.stop();
  });

  test('a peer is dialled again with growing pauses', async () => {
    const cluster = new GossipCluster(toys, 22, 2);
    await cluster.startAll();
    await cluster.clock.run(10_000);
    cluster.crash('m1');
    const before = cluster.net.stats.dials;
    await cluster.clock.run(120_000);
    const dials = cluster.net.stats.dials - before;
    expect(dials).toBeGreaterThan(12);
    expect(dials).toBeLessThan(60);
    await cluster.start('m1');
    expect(await cluster.clock.until(() => cluster.stats('m0', 'm1').connected, 60_000)).toBeLessThan(
      limits.dial_backoff_max_ms,
    );
    await cluster.stop();
  });

  test('round-trip time and clock skew are measured', async () => {
    const cluster = new GossipCluster(toys, 23, 2, { delayMs: 25, jitterMs: 0 });
    await cluster.start('m0');
    await cluster.start('m1', { wallSkewMs: 5_000 });
    await cluster.clock.run(20_000);
    const stats = cluster.stats('m0', 'm1');
    expect(stats.rttMs).toBeCloseTo(50, 0);
    expect(Math.abs(stats.clockSkewMs - 5_000)).toBeLessThan(2);
    await cluster.stop();
  });

  test('idle links carry little traffic', async () => {
    const cluster = new GossipCluster(toys, 24, 3);
    await cluster.startAll();
    await cluster.clock.run(10_000);
    const before = { ...cluster.net.stats };
    await cluster.clock.run(60_000);
    // Six pulses a second, pings, and a comparison of vectors now and then.
    expect(cluster.net.stats.messages - before.messages).toBeLessThan(60 * 10);
    expect(cluster.net.stats.bytes - before.bytes).toBeLessThan(60 * 600);
    await cluster.stop();
  });
});

test('the reason why a peer cannot be reached is logged once, and again when it changes', async () => {
  const lines: string[] = [];
  const log: Logger = {
    ...silent,
    info: (message, fields) =>
      void (message === 'peer connected' && lines.push(`${message} ${String(fields?.['dialled'])}`)),
    warn: (message, fields) => void lines.push(`${message}: ${String(fields?.['reason'])}`),
    with: () => log,
  };
  const cluster = new GossipCluster<ToyReplica>(toys, 3, 2);
  await cluster.start('m0', { log });
  await cluster.clock.run(30_000);
  expect(lines).toHaveLength(1);
  expect(lines[0]).toMatch(/^peer cannot be reached: ./);
  await cluster.start('m1');
  await cluster.clock.until(() => lines.length === 2, 30_000);
  expect(lines[1]).toMatch(/^peer connected/);
  cluster.crash('m1');
  await cluster.clock.run(30_000);
  expect(lines.slice(2)).toEqual([lines[0]]);
  await cluster.stop();
});
