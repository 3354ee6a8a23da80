/** How the members' reports travel: to linked peers as changes, to others by relay. */
import { describe, expect, test } from '@jest/globals';
import fc from 'fast-check';
import { MalformedError } from '../../base/bytes.ts';
import { logId } from '../types.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { smallReplicas, type SmallReplica } from '../../testing/small-replica.ts';
import { decodePulse, encodePulse } from './pulse.ts';
import { applyChanges, encodeChanges } from './report-stream.ts';

/** Replicas that know each other as members, so that stability can be observed. */
function clusterOf(size: number, seed: number): GossipCluster<SmallReplica> {
  const members = Array.from({ length: size }, (_, slot) => ({ slot, log: logId(slot, 1_000 + slot) }));
  return new GossipCluster<SmallReplica>(
    (...args) => {
      const made = smallReplicas(...args);
      made.replica.setMembers(members, 1);
      return made;
    },
    seed,
    size,
  );
}

test('traffic grows hardly faster than the number of members', async () => {
  const bytesEach = async (size: number): Promise<number> => {
    const cluster = clusterOf(size, 3);
    const [writer] = await cluster.startAll();
    await cluster.clock.run(10_000);
    const before = cluster.net.stats.bytes;
    for (let i = 0; i < 100; i++) {
      writer!.replica.put(`k${i % 20}`, 'x'.repeat(64));
      await cluster.clock.run(100);
    }
    const sent = cluster.net.stats.bytes - before;
    await cluster.stop();
    return sent / size / 10;
  };
  expect(await bytesEach(4)).toBeLessThan(3_000);
  expect(await bytesEach(12)).toBeLessThan(5_000);
});

test('reports cross a missing link within seconds, and make writes stable', async () => {
  const cluster = clusterOf(3, 4);
  cluster.net.cut('m0', 'm2');
  const [m0, , m2] = await cluster.startAll();
  await cluster.clock.run(5_000);
  m0!.replica.put('x', '1');
  const stamp = { log: m0!.replica.port.log, lamport: m0!.replica.replica.logs.lamport };
  for (const { replica } of [m0!, m2!])
    await cluster.clock.until(() => replica.replica.stability.isStable(stamp), 30_000);
  await cluster.stop();
});

describe('changes of a report', () => {
  test('lead from one report to the next', () => {
    fc.assert(
      fc.property(
        fc.uint8Array({ minLength: 0, maxLength: 60 }),
        fc.array(fc.tuple(fc.nat(59), fc.nat(255)), { maxLength: 8 }),
        (from, edits) => {
          const to = from.slice();
          for (const [at, byte] of edits) if (at < to.length) to[at] = byte;
          expect(applyChanges(from, encodeChanges(from, to)!)).toEqual(to);
        },
      ),
    );
  });

  test('malformed ones are rejected', () => {
    expect(() => applyChanges(new Uint8Array(3), Uint8Array.of(2, 2, 9, 9))).toThrow(MalformedError);
    expect(() => applyChanges(new Uint8Array(3), Uint8Array.of(0, 9, 9))).toThrow(MalformedError);
  });
});

test('a pulse is decoded to what was encoded; a malformed one is rejected', () => {
  const pulse = {
    beats: new Map([
      [0, 1_700_000_000],
      [7, 12],
    ]),
    reports: new Map([[logId(7, 4_000_000_000), 2 ** 45]]),
    absent: [3, 255],
  };
  const bytes = encodePulse(pulse);
  expect(decodePulse(bytes)).toEqual(pulse);
  for (let n = 0; n < bytes.length; n++)
    expect(() => decodePulse(bytes.subarray(0, n))).toThrow(MalformedError);
});
