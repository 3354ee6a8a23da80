/** Protocol rule 27, in a cluster whose limits make ten members count as many. */
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { putRecord } from '../../lease/record.ts';
import { decodeFrame, encodeFrame, FrameKind } from '../../replica/log/frame.ts';
import type { Frame } from '../../replica/log/frame.ts';
import { logId } from '../../replica/types.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import type { NodeOptions } from '../../testing/gossip-cluster.ts';
import { smallReplicas } from '../../testing/small-replica.ts';
import type { SmallReplica } from '../../testing/small-replica.ts';
import { Donor } from '../donor.ts';
import { OwnHello } from '../own-hello.ts';
import type { PeerStats } from '../types.ts';
import { FORWARD_VERSION } from '../versions.ts';
import { encodeMessage } from '../wire.ts';
import { Forwarder } from './forwarder.ts';
import type { ForwardRequest } from './forwarder.ts';

const MEMBERS = 10;
const PEERS = MEMBERS - 1;
const DELAY_MS = 2;
/** The longest flush of a `SmallReplica`. */
const FLUSH_MS = 3;
const WRITE_MS = 100;
/** A write waits for its batch, and then takes two hops. */
const LAG_MS = limits.push_batch_ms + limits.push_delay_max_ms + 2 * (DELAY_MS + FLUSH_MS);
const NO_BACKGROUND_PULLS = { anti_entropy_ms: 600_000 };

const before = { ...limits };
let cluster: GossipCluster<SmallReplica>;
let writes: number;
const node = (name: string) => cluster.nodes.get(name)!;
const total = (name: string, figure: keyof PeerStats): number =>
  node(name)
    .gossip.stats()
    .reduce((sum, stats) => sum + Number(stats[figure]), 0);
const totalOfAll = (figure: keyof PeerStats): number =>
  [...cluster.nodes.keys()].reduce((sum, name) => sum + total(name, figure), 0);

/** m0 writes steadily. @returns the longest lag of a peer */
async function write(ms: number): Promise<number> {
  const { replica } = node('m0');
  let lagMs = 0;
  for (let left = ms; left > 0; left -= WRITE_MS) {
    replica.put('x', String(++writes));
    await cluster.clock.run(WRITE_MS);
    for (const reader of cluster.nodes.values())
      lagMs = Math.max(lagMs, (writes - Number(reader.replica.state()['x'] ?? 0)) * WRITE_MS);
  }
  return lagMs;
}

/** @returns to how many peers m0 has sent each of its writes, on average */
async function copiesWhile(writing: () => Promise<unknown>): Promise<number> {
  const [sent, written] = [total('m0', 'framesSent'), writes];
  await writing();
  return (total('m0', 'framesSent') - sent) / (writes - written);
}

/** Starts the cluster, and writes until the batches are forwarded. */
async function start(optionsOf: (name: string) => NodeOptions = () => ({})): Promise<void> {
  await Promise.all(cluster.names.map((name) => cluster.start(name, optionsOf(name))));
  await cluster.clock.run(3_000);
  await write(limits.forward_pause_ms + 1_000);
}

/** From now on, forwarders act as if the requests had these changes. */
function intercept(changesOf: (name: string, request: ForwardRequest) => Partial<ForwardRequest>): void {
  const { receive } = Forwarder.prototype;
  jest.spyOn(Forwarder.prototype, 'receive').mockImplementation(function (
    this: Forwarder,
    from,
    link,
    message,
  ) {
    receive.call(this, from, link, { ...message, ...changesOf(link.session.mine.name, message) });
  });
}

/** From now on, these forwarders apply the frames, but neither forward nor confirm them. */
const mute = (isMuted: (name: string) => boolean): void =>
  intercept((name) => (isMuted(name) ? { request: 0, slots: [] } : {}));

beforeEach(() => {
  writes = 0;
  Object.assign(limits, { forward_peers: PEERS, small_cluster_members: 1, push_delay_member_ms: 100 });
  Object.assign(limits, { forward_pause_ms: 1_000 });
  cluster = new GossipCluster(smallReplicas, 1, MEMBERS, { delayMs: DELAY_MS, jitterMs: 0 });
});
afterEach(async () => {
  jest.restoreAllMocks();
  await cluster.stop();
  Object.assign(limits, before);
});

test('a steady writer sends each write once, and its peers take turns in forwarding', async () => {
  await start();
  const sentBefore = cluster.names.map((name) => total(name, 'framesSent'));
  expect(await write(15_000)).toBeLessThanOrEqual(LAG_MS);
  const sent = cluster.names.map((name, i) => total(name, 'framesSent') - sentBefore[i]!);
  expect(Math.max(...sent)).toBeLessThan((1.2 * 15_000) / WRITE_MS);
  expect(totalOfAll('framesGap')).toBe(0);
  expect(await cluster.converge()).toBeLessThanOrEqual(LAG_MS);
});

test('a round trip that was slow when the links were made is measured again', async () => {
  const setDelay = (delayMs: number): void => {
    for (const name of cluster.names.slice(1)) cluster.net.shape(name, 'm0', { delayMs });
  };
  Object.assign(limits, { ping_few_peers: 1 });
  setDelay(limits.push_delay_max_ms / 2 + 50);
  await start();
  expect(totalOfAll('framesForwarded')).toBe(0);
  setDelay(DELAY_MS);
  await write(limits.forward_pause_ms + 1_500);
  expect(totalOfAll('framesForwarded')).toBeGreaterThan(0);
});

test('a batch is forwarded even if its first frame takes all the time of a turn', async () => {
  await start();
  for (const { replica } of cluster.nodes.values()) {
    const receiveFrame = replica.port.receiveFrame.bind(replica.port);
    jest.spyOn(replica.port, 'receiveFrame').mockImplementation((frame, from) => {
      if (decodeFrame(frame).updates.length > 0) cluster.clock.spend(2 * limits.slice_ms);
      return receiveFrame(frame, from);
    });
  }
  expect(await copiesWhile(() => write(3_000))).toBeLessThan(1.5);
});

test('a smaller cluster does not forward', async () => {
  Object.assign(limits, { forward_peers: PEERS + 1 });
  await start();
  expect(await copiesWhile(() => write(5_000))).toBeGreaterThan(PEERS - 1);
  expect(total('m1', 'framesSent')).toBe(0);
});

test('writes that clients wait for with --write-acks are not forwarded', async () => {
  await start(() => ({ gossip: { ackWanted: true } }));
  expect(await copiesWhile(() => write(1_000))).toBe(PEERS);
});

test('a write after a gap goes directly to all peers, without the batch before it', async () => {
  await start();
  await cluster.clock.run(5_000);
  expect(await copiesWhile(() => write(WRITE_MS))).toBe(PEERS);
});

test('a peer that a forwarder has no link to gets the batch from the writer', async () => {
  cluster.net.setMissing('m1', 'm2', true);
  await start();
  const copies = await copiesWhile(async () => expect(await write(10_000)).toBeLessThanOrEqual(LAG_MS));
  expect(copies).toBeLessThan(1.5);
  expect(totalOfAll('framesGap')).toBe(0);
});

test('a member with metered links neither forwards nor gets forwarded frames', async () => {
  const peerBandwidths = [{ name: '*', bytesPerS: 1_000_000 }];
  await start((name) => (name === 'm1' ? { gossip: { peerBandwidths } } : {}));
  await write(5_000);
  expect(total('m1', 'framesSent')).toBe(0);
  expect(total('m1', 'framesReceived')).toBe(cluster.stats('m1', 'm0').framesReceived);
  expect(total('m2', 'framesSent')).toBeGreaterThan(0);
});

test('a forwarder sends nothing over a metered link', async () => {
  const peerBandwidths = [{ name: 'm2', bytesPerS: 1_000_000 }];
  await start((name) => (name === 'm1' ? { gossip: { peerBandwidths } } : {}));
  await write(5_000);
  expect(cluster.stats('m1', 'm3').framesForwarded).toBeGreaterThan(0);
  expect(cluster.stats('m1', 'm2').framesForwarded).toBe(0);
});

test('a member with an earlier version neither forwards nor gets forwarded frames', async () => {
  const { current } = OwnHello.prototype;
  jest.spyOn(OwnHello.prototype, 'current').mockImplementation(function (this: OwnHello, state) {
    const hello = current.call(this, state);
    return hello.name === 'm1' ? { ...hello, versionMax: FORWARD_VERSION - 1 } : hello;
  });
  await start();
  await write(5_000);
  expect(total('m1', 'framesSent')).toBe(0);
  expect(total('m1', 'framesReceived')).toBe(cluster.stats('m1', 'm0').framesReceived);
  expect(total('m2', 'framesSent')).toBeGreaterThan(0);
});

test.each([
  [4, 'only the others forward', 5],
  [5, 'nothing is forwarded', 0],
])('if %d of nine peers are far away, %s', async (far, _, forwarders) => {
  for (const name of cluster.names.slice(1, far + 1)) cluster.net.shape(name, 'm0', { delayMs: 300 });
  await start();
  await write(4_000);
  expect(cluster.names.filter((name) => total(name, 'framesForwarded') > 0)).toHaveLength(forwarders);
});

test('the peers still learn when the forwarded writes were made', async () => {
  const onConverged = jest.fn();
  await start(() => ({ gossip: { onConverged } }));
  onConverged.mockClear();
  await write(9_000);
  expect(onConverged.mock.calls.length).toBeGreaterThanOrEqual(PEERS);
});

test('only the forwarder can confirm a batch', async () => {
  await start();
  intercept((name, { request }) => {
    cluster.net.inject(
      name === 'm1' ? 'm2' : 'm1',
      'm0',
      encodeMessage({ type: 'forwarded', request, missed: [] }),
    );
    return { request: 0, slots: [] };
  });
  await write(WRITE_MS);
  expect(await cluster.converge()).toBeLessThanOrEqual(LAG_MS + 2 * limits.forward_wait_ms);
});

test('a batch that is not confirmed goes to the next peer, and the first is not asked again', async () => {
  await start();
  let requests = 0;
  mute((name) => name === 'm4' && ++requests > 0);
  const lagMs = LAG_MS + limits.forward_wait_ms;
  const copies = await copiesWhile(async () => expect(await write(10_000)).toBeLessThanOrEqual(lagMs));
  expect(copies).toBeLessThan(1.4);
  const requestsBefore = requests;
  expect(await copiesWhile(() => write(10_000))).toBeLessThan(1.1);
  expect(requests).toBe(requestsBefore);
});

test('a batch that two peers have not confirmed is sent directly', async () => {
  await start();
  mute(() => true);
  expect(await write(15_000)).toBeLessThanOrEqual(LAG_MS + 2 * limits.forward_wait_ms);
});

test('a forwarder that stalls for a second does not make the writer send to all', async () => {
  await start();
  const { port } = node('m4').replica;
  const flushed = port.flushed.bind(port);
  let stall: Promise<void> | null = null;
  jest.spyOn(port, 'flushed').mockImplementation(() => stall?.then(flushed) ?? flushed());
  intercept((name) => {
    if (name === 'm4') stall ??= new Promise((resolve) => cluster.clock.after(1_200, resolve));
    return {};
  });
  expect(await copiesWhile(() => write(10_000))).toBeLessThan(1.1);
  expect(stall).not.toBeNull();
});

test('a writer that stalls for two seconds goes on forwarding', async () => {
  await start();
  await write(3 * WRITE_MS);
  cluster.clock.spend(2_000);
  expect(await copiesWhile(() => write(5_000))).toBeLessThan(1.1);
});

test('a writer goes on forwarding after all peers have flushed slowly for a while', async () => {
  await start();
  const slowFlushes = cluster.names.slice(1).map((name) => {
    const { port } = node(name).replica;
    const flushed = port.flushed.bind(port);
    const delay = () => new Promise<void>((resolve) => cluster.clock.after(600, resolve));
    return jest.spyOn(port, 'flushed').mockImplementation(() => delay().then(flushed));
  });
  await write(14_000);
  for (const spy of slowFlushes) spy.mockRestore();
  await write(2_000);
  expect(await copiesWhile(() => write(3_000))).toBeLessThan(1.2);
});

test.each([
  ['bytes', 1, limits.forward_bytes / 5],
  ['batches', 2, limits.packed_bytes / 2],
])('the next peer is not asked for more %s than it may forward', async (_, burst, bytes) => {
  await start();
  let silent: string | undefined;
  mute((name) => name === (silent ??= name));
  for (let ms = 0; ms < limits.forward_wait_ms; ms += 300) {
    for (let n = 0; n < burst; n++) {
      node('m0').replica.put('y', 'y'.repeat(bytes));
      await cluster.clock.run(10);
    }
    await cluster.clock.run(300 - 10 * burst);
  }
  expect(await cluster.converge()).toBeLessThanOrEqual(LAG_MS);
});

/** From now on, these peers refuse to forward, as when the batch before has not reached them yet. */
function refuse(names: readonly string[]): void {
  for (const name of names) jest.spyOn(node(name).replica.port, 'framesToForward').mockReturnValue(null);
}

test('a batch that one peer refuses goes to the next one', async () => {
  await start();
  refuse(['m2', 'm6']);
  const lagMs = LAG_MS + 2 * DELAY_MS + FLUSH_MS;
  const copies = await copiesWhile(async () => expect(await write(10_000)).toBeLessThanOrEqual(lagMs));
  expect(copies).toBeLessThan(1.4);
  expect(totalOfAll('framesGap')).toBe(0);
});

test('a batch that two peers refuse is sent directly', async () => {
  await start();
  refuse(cluster.names);
  const lagMs = LAG_MS + 2 * (2 * DELAY_MS + FLUSH_MS);
  const copies = await copiesWhile(async () => expect(await write(5_000)).toBeLessThanOrEqual(lagMs));
  expect(copies).toBeLessThanOrEqual(PEERS + 1);
  expect(totalOfAll('framesGap')).toBe(0);
});

test('frames that are lost after their confirmation are fetched when the next ones arrive', async () => {
  await start();
  cluster.net.cutOneWay('m1', 'm5');
  // A request over the failed link may be under way, and the next one waits for it.
  expect(await write(10_000)).toBeLessThanOrEqual(2 * LAG_MS + limits.pull_stall_ms);
  expect(total('m5', 'framesGap')).toBeGreaterThan(0);
});

test('a gap that shows on many links is fetched only once', async () => {
  Object.assign(limits, NO_BACKGROUND_PULLS);
  await start();
  // As on a slow line, several batches arrive before the response to the first request.
  const { receiveVector } = Donor.prototype;
  jest.spyOn(Donor.prototype, 'receiveVector').mockImplementation(function (this: Donor, request) {
    cluster.clock.after(2_200, () => receiveVector.call(this, request));
  });
  const pulls = total('m5', 'pulls');
  let requests = 0;
  intercept((name, { slots }) =>
    name !== 'm5' && ++requests === 1 ? { slots: slots.filter((slot) => slot !== 5) } : {},
  );
  await write(6_000);
  expect(total('m5', 'framesGap')).toBeGreaterThan(15);
  expect(total('m5', 'pulls') - pulls).toBe(1);
  expect(await cluster.converge()).toBeLessThanOrEqual(LAG_MS);
});

test('the last batch is sent directly to the peers that do not report it', async () => {
  Object.assign(limits, NO_BACKGROUND_PULLS);
  await start();
  intercept(() => ({ slots: [] }));
  await write(WRITE_MS);
  expect(await cluster.converge()).toBeLessThanOrEqual(LAG_MS + limits.forward_repeat_ms);
});

test('requests do not pile up at a forwarder whose disk is full', async () => {
  await start();
  const { port } = node('m1').replica;
  jest.spyOn(port, 'writable', 'get').mockReturnValue(false);
  const flushed = jest.spyOn(port, 'flushed').mockReturnValue(new Promise(() => {}));
  cluster.net.inject('m0', 'm1', encodeMessage({ type: 'forward', request: 0, slots: [2], frames: [] }));
  expect(flushed).not.toHaveBeenCalled();
});

test('a linearizable read does not depend on a forwarder', async () => {
  await start(() => ({ gossip: { linearizableReads: 'reachable' } }));
  mute(() => true);
  await write(WRITE_MS);
  await cluster.clock.wait(node('m5').gossip.readBarrier()!, 1_000);
  expect(node('m5').replica.state()).toEqual(node('m0').replica.state());
  expect(total('m5', 'readTimeouts')).toBe(0);
});

test.each([
  ['waits for all peers', () => node('m0').gossip.requestReports()],
  ['stops', () => void node('m0').gossip.stop()],
])('a replica that %s does not depend on a forwarder', async (_, act) => {
  await start();
  mute(() => true);
  await write(6 * WRITE_MS);
  act();
  expect(await cluster.converge()).toBeLessThanOrEqual(DELAY_MS + FLUSH_MS);
});

test('the new keeper of a lease does not depend on a forwarder, but a grant is forwarded', async () => {
  await start();
  const keep = (epoch: number): void =>
    void node('m0').replica.replica.commit([putRecord(1n, { keeper: 0, epoch, ttl: 2 })]);
  keep(1);
  expect(await copiesWhile(() => write(3_000))).toBeLessThan(1.2);
  mute(() => true);
  await write(6 * WRITE_MS);
  keep(2);
  expect(await cluster.converge()).toBeLessThanOrEqual(LAG_MS);
});

test('heavy load is sent directly, so that no peer has to carry it for the writer', async () => {
  await start();
  const forwarded = totalOfAll('framesSent') - total('m0', 'framesSent');
  for (let n = 0; n < 200; n++) {
    node('m0').replica.put('x', 'x'.repeat(limits.packed_bytes));
    await cluster.clock.run(10);
  }
  const more = totalOfAll('framesSent') - total('m0', 'framesSent') - forwarded;
  expect(more).toBeLessThan(2 * limits.forward_batches * PEERS);
  expect(totalOfAll('framesGap')).toBe(0);
});

test('a large write is sent directly at once', async () => {
  await start();
  node('m0').replica.put('y', 'y'.repeat(limits.forward_bytes));
  await cluster.clock.run(limits.push_batch_ms + 2 * FLUSH_MS + DELAY_MS);
  expect(node('m5').replica.state()['y']).toBeDefined();
});

test('batches that follow each other closely take the same way, so that they keep their order', async () => {
  await start();
  // Each forwarder would be faster than the one before it.
  cluster.names.forEach((name, i) => i > 0 && cluster.net.shape(name, 'm5', { delayMs: 400 - 40 * i }));
  for (let n = 0; n < 4; n++) {
    node('m0').replica.put(`k${n}`, 'x'.repeat(limits.packed_bytes));
    await cluster.clock.run(20);
  }
  await cluster.converge();
  expect(totalOfAll('framesGap')).toBe(0);
});

/** From now on, m0 asks m1 to forward each of its frames, with these changes. */
async function startAsking(changesOf: (frame: Frame) => Partial<Frame> = () => ({})): Promise<void> {
  await cluster.startAll();
  await cluster.clock.run(3_000);
  const slots = cluster.names.map((_, slot) => slot).slice(2);
  node('m0').replica.port.onFrame(({ bytes }) => {
    const frame = decodeFrame(bytes);
    const frames = [encodeFrame({ ...frame, ...changesOf(frame) })];
    cluster.net.inject('m0', 'm1', encodeMessage({ type: 'forward', request: 0, slots, frames }));
  });
}

test.each([
  ['small', 1, limits.forward_batches],
  ['large', limits.forward_bytes / 4, 3],
])('a member cannot make another one forward more than its share of %s frames', async (_, bytes, share) => {
  await startAsking();
  for (let n = 0; n < 40; n++) {
    node('m0').replica.put(`k${n}`, 'x'.repeat(bytes));
    await cluster.clock.run(10);
  }
  expect(total('m1', 'framesSent')).toBe(share * (PEERS - 1));
});

test.each<[string, (frame: Frame) => Partial<Frame>]>([
  ['a report', () => ({ reports: [node('m2').replica.replica.sync.report()] })],
  ['another kind', () => ({ kind: FrameKind.repair })],
  ['a false dependency', () => ({ dependencies: new Map([[logId(200, 1), { clock: 1, lamport: 1 }]]) })],
  ['a damaged update', ({ updates }) => ({ updates: [{ ...updates[0]!, update: Uint8Array.of(1) }] })],
])('a frame with %s is not forwarded', async (_, changesOf) => {
  await startAsking(changesOf);
  await write(WRITE_MS);
  expect(total('m1', 'framesSent')).toBe(0);
});

test('frames are forwarded only once they are durable', async () => {
  await startAsking();
  const flush = Promise.withResolvers<void>();
  jest.spyOn(node('m1').replica.port, 'flushed').mockReturnValue(flush.promise);
  await write(WRITE_MS);
  expect(total('m1', 'framesSent')).toBe(0);
  flush.resolve();
  await cluster.clock.run(1);
  expect(total('m1', 'framesSent')).toBe(PEERS - 1);
});
