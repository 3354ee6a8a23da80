import { expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { silent } from '../../host/log.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { toys } from '../../testing/toy-replica.ts';
import { Donor, type DonorEvents } from './donor.ts';
import type { Session } from './session.ts';
import type { PeerStats, ReplicaPort } from './types.ts';

const NOTHING = new Uint8Array(0);
const HELD = 50;

/** A donor whose response has just ended, with frames that were written meanwhile. */
async function afterResponse(metered: object | null = null) {
  const clock = new ManualClock();
  const sent: number[] = [];
  // Sending a frame takes a millisecond.
  clock.monotonicMs = () => sent.length;
  const session = {
    metered,
    bufferedBytes: 0,
    carries: () => true,
    send() {},
    sendEncoded: (message: Uint8Array) => sent.push(message[0]!),
  } as unknown as Session;
  const replica = {
    contentsDiffer: () => false,
    respondTo: () => ({ next: () => Promise.resolve(null), close() {} }),
  } as unknown as ReplicaPort;
  const events: DonorEvents = { mayRespond: () => true, mismatch() {}, tooLarge() {}, beforeResponse() {} };
  const donor = new Donor(session, replica, clock, silent, {} as PeerStats, events);
  const push = (n: number): void =>
    donor.push({
      message: Uint8Array.of(n),
      frames: [],
      clock: 1,
      ackWanted: false,
      made: null,
      meteredDelayMs: () => 0,
    });
  const ask = async (): Promise<void> => {
    donor.receiveVector({ type: 'vector', request: 1, full: false, vector: NOTHING, digest: NOTHING });
    await Promise.resolve();
  };
  const responded = ask();
  for (let n = 0; n < HELD; n++) push(n);
  await responded;
  return { clock, donor, sent, push, ask };
}

test('the frames held back during a response are sent in time slices, before later ones', async () => {
  const { clock, sent, push, ask } = await afterResponse();
  expect(sent.length).toBe(limits.slice_ms);
  for (let turn = 0; turn < 20; turn++) {
    const before = sent.length;
    push(HELD + turn);
    await ask();
    clock.turn();
    expect(sent.length - before).toBeLessThanOrEqual(limits.slice_ms);
  }
  expect(sent).toEqual([...Array(HELD + 20).keys()]);
});

test('no frame that was held back is sent after the stop', async () => {
  const { clock, donor, sent } = await afterResponse();
  donor.stop();
  await clock.settle();
  expect(sent.length).toBe(limits.slice_ms);
});

test('on a metered link, a new response replaces the frames that are still held back', async () => {
  const { clock, sent, push, ask } = await afterResponse({ drop() {} });
  const responded = ask();
  push(HELD);
  await responded;
  await clock.settle();
  expect(sent.slice(limits.slice_ms)).toEqual([HELD]);
});

test('a replica that stops just after a response still sends the frames that were held back', async () => {
  const cluster = new GossipCluster(toys, 17, 2);
  const [a, b] = await cluster.startAll();
  await cluster.clock.run(3_000);
  const { clock, gossip, replica } = a!;
  const end = Promise.withResolvers<null>();
  const respondTo = jest.spyOn(replica, 'respondTo').mockReturnValue({ next: () => end.promise, close() {} });
  gossip.reconnect();
  while (respondTo.mock.calls.length === 0) await cluster.clock.run(10);
  for (let n = 0; n < HELD; n++) {
    replica.put(`k${n}`, 'x');
    await cluster.clock.run(limits.push_batch_ms + 1);
  }
  expect(b!.replica.state()).toEqual({});
  // Each look at the clock takes a millisecond, so the frames need several slices.
  let workMs = 0;
  jest.spyOn(clock, 'monotonicMs').mockImplementation(() => cluster.clock.monotonicMs() + workMs++);
  end.resolve(null);
  await end.promise;
  await cluster.clock.wait(gossip.stop(), limits.stop_ms + 100);
  expect(Object.keys(b!.replica.state())).toHaveLength(HELD);
  await cluster.stop();
});
