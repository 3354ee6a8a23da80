/** Large clusters send fewer messages, but nobody who waits for one waits longer. */
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { toys, type ToyReplica } from '../../testing/toy-replica.ts';
import { backgroundReportMs, pushDelayMs } from './pace.ts';
import { ReportStream } from './report-stream.ts';
import { Session } from './session.ts';

const MEMBERS = 24;
const DELAY_MS = 10;
const REPORT_MS = MEMBERS * limits.report_member_ms;

let cluster: GossipCluster<ToyReplica>;
const node = (name: string) => cluster.nodes.get(name)!;
beforeEach(async () => {
  cluster = new GossipCluster(toys, 1, MEMBERS, { delayMs: DELAY_MS, jitterMs: 0 });
  await cluster.startAll();
  await cluster.clock.run(15_000);
});
afterEach(async () => {
  jest.restoreAllMocks();
  await cluster.stop();
});

test('a write after a pause is pushed at once, and the next one waits unless a client does', async () => {
  const { replica, gossip } = node('m0');
  replica.put('x', '1');
  expect(await cluster.converge()).toBeLessThanOrEqual(DELAY_MS);
  replica.put('x', '2');
  const tookMs = await cluster.converge();
  expect(tookMs).toBeGreaterThan(2 * DELAY_MS);
  expect(tookMs).toBeLessThanOrEqual(pushDelayMs(MEMBERS) + 2 * DELAY_MS);
  replica.put('x', '3');
  await cluster.clock.run(1);
  gossip.requestReports();
  expect(await cluster.converge()).toBeLessThanOrEqual(DELAY_MS);
  replica.put('x', '4');
  replica.put('x', '5'.repeat(limits.packed_bytes));
  expect(await cluster.converge()).toBeLessThanOrEqual(2 * DELAY_MS);
});

test('the writer and a peer that asks get reports soon, and all others once in the background', async () => {
  // The first changed report on a link is never delayed.
  node('m0').replica.put('x', '0');
  await cluster.clock.run(2 * backgroundReportMs(MEMBERS));
  const sent = jest.spyOn(ReportStream.prototype, 'send');
  const peers = MEMBERS - 1;
  const { replica, gossip } = node('m0');
  replica.put('x', '1');
  await cluster.clock.run(REPORT_MS);
  expect(gossip.countHolders(replica.clock)).toBe(peers);
  expect(sent).toHaveBeenCalledTimes(peers);
  node('m1').gossip.requestReports();
  await cluster.clock.run(2 * DELAY_MS);
  expect(sent).toHaveBeenCalledTimes(2 * peers);
  await cluster.clock.run(3 * backgroundReportMs(MEMBERS));
  expect(sent).toHaveBeenCalledTimes(MEMBERS * peers);
});

test('pulses take turns on the links, so that no link is silent long enough to be pinged', async () => {
  const pings = jest.spyOn(Session.prototype, 'ping');
  await cluster.clock.run(4 * limits.ping_many_ms);
  expect(pings).not.toHaveBeenCalled();
});
