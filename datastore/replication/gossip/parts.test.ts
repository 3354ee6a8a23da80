import { afterEach, expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { logId } from '../types.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { hello } from '../../testing/hello.ts';
import { toys, type ToyReplica } from '../../testing/toy-replica.ts';
import { closeReasons } from './close-codes.ts';
import { IncompleteMessages } from './parts.ts';
import { encodeMessage } from './wire.ts';

afterEach(() => void jest.restoreAllMocks());

test('incomplete messages of all links share one limit, and a stalled one is not spared twice', async () => {
  jest.replaceProperty(limits as { incomplete_messages_bytes: number }, 'incomplete_messages_bytes', 100_000);
  const cluster = new GossipCluster<ToyReplica>(toys, 1, 4);
  await cluster.start('m0');
  const closed: [string, number][] = [];
  async function connect(slot: number) {
    const name = `m${slot}`;
    const link = await cluster.clock.wait(cluster.net.machine(name).dial('http://m0:2380'), 1_000);
    link.onMessage = () => {};
    link.onClose = (code) => void closed.push([name, code]);
    const mine = hello({ name, slot, memberId: BigInt(100 + slot), log: logId(slot, 1_000 + slot) });
    link.send(encodeMessage({ type: 'hello', hello: mine }));
    await cluster.clock.run(100);
    const hold = (bytes: number) => {
      link.send(encodeMessage({ type: 'part', last: false, bytes: new Uint8Array(bytes) }));
      return cluster.clock.run(100);
    };
    return { link, hold };
  }
  const [m1, m2, m3] = [await connect(1), await connect(2), await connect(3)];
  await m1.hold(60_000);
  await m2.hold(30_000);
  expect(closed).toEqual([]);
  await m3.hold(20_000);
  expect(closed).toEqual([['m2', closeReasons.overloaded.code]]);
  await m3.hold(30_000);
  expect(closed.slice(1)).toEqual([['m1', closeReasons.overloaded.code]]);
  // What a link held is free when it has ended.
  m3.link.close(1_000, '');
  await cluster.clock.run(100);
  const again = await connect(2);
  closed.length = 0;
  await again.hold(100_000);
  expect(closed).toEqual([]);
});

test('long messages that several peers send at once, and again after each closure, all arrive', () => {
  jest.replaceProperty(limits as { incomplete_messages_bytes: number }, 'incomplete_messages_bytes', 320);
  const incomplete = new IncompleteMessages();
  // A peer that is closed begins again.
  const peers = new Set(Array.from({ length: 9 }, () => ({ close() {} })));
  for (let round = 0; round < 2_000; round++)
    for (const peer of peers) {
      incomplete.add(peer, new Uint8Array(1));
      if (incomplete.bytesOf(peer) < 100) continue;
      incomplete.take(peer);
      peers.delete(peer);
    }
  expect(peers.size).toBe(0);
});
