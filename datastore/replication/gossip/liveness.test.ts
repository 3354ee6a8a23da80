/** Protocol rule 20: a member is alive if anything has been heard of it, whichever way it came. */
import { describe, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { toys, type ToyReplica } from '../../testing/toy-replica.ts';
import { Liveness } from './liveness.ts';

/** The longest time for which one of the running members has heard nothing of another one. */
function longestAwayMs(cluster: GossipCluster<ToyReplica>): number {
  const nodes = [...cluster.nodes.values()];
  const slots = nodes.map(({ name }) => cluster.names.indexOf(name));
  return Math.max(...nodes.flatMap(({ gossip }) => slots.map((slot) => gossip.liveness.awayMs(slot))));
}

test('a member without a link is alive as long as another one hears of it', async () => {
  const cluster = new GossipCluster(toys, 1, 3);
  const [m0] = await cluster.startAll();
  cluster.net.cut('m0', 'm2');
  for (let s = 0; s < 60; s++) {
    await cluster.clock.run(1_000);
    expect(m0!.gossip.liveness.awayMs(2)).toBeLessThan(4_000);
  }
  cluster.crash('m2', 'silent');
  await cluster.clock.run(60_000);
  expect(m0!.gossip.liveness.awayMs(2)).toBeGreaterThan(56_000);
  expect(m0!.gossip.liveness.awayMs(1)).toBeLessThan(2_000);
  await cluster.stop();
});

test.each([
  ['a full mesh of 20', () => true],
  ['a star of 20', (a: number, b: number) => a === 0 || b === 0],
  ['a line of 6', (a: number, b: number) => Math.abs(a - b) === 1],
])('all members hear of each other: %s', async (what, linked) => {
  const members = what.endsWith('6') ? 6 : 20;
  const cluster = new GossipCluster(toys, 2, members);
  for (let a = 0; a < members; a++)
    for (let b = 0; b < members; b++) if (!linked(a, b)) cluster.net.cutOneWay(`m${a}`, `m${b}`);
  await cluster.startAll();
  await cluster.clock.run(15_000);
  for (let s = 0; s < 60; s++) {
    await cluster.clock.run(1_000);
    expect(longestAwayMs(cluster)).toBeLessThan(limits.lease_takeover_grace_ms);
  }
  await cluster.stop();
});

describe('beats', () => {
  test('after a pause of this process the others do not count as away', async () => {
    const clock = new SimClock(1_700_000_000_000);
    const observer = new Liveness(clock, 0);
    observer.learn(1, 5);
    observer.countOwn();
    await clock.run(60_000);
    expect(observer.awayMs(1)).toBeLessThanOrEqual(limits.relay_ms);
    observer.countOwn();
    expect(observer.awayMs(1)).toBeLessThanOrEqual(limits.relay_ms);
  });

  test('a faulty member cannot send a last beat for another one', () => {
    const clock = new SimClock(1_700_000_000_000);
    const [observer, victim] = [new Liveness(clock, 0), new Liveness(clock, 1)];
    const highest = 2 ** 48 - 1;
    observer.learn(1, victim.beats().get(1)!);
    for (const liveness of [observer, victim]) liveness.learn(1, highest);
    const before = victim.beats().get(1)!;
    victim.countOwn();
    expect(victim.beats().get(1)).not.toBe(before);
    expect(victim.beats().get(1)).toBeLessThan(2 ** 48);
  });

  test('a restart with an earlier time of day is no step back for long', () => {
    const time = new SimClock(1_700_000_000_000);
    const [observer, first] = [new Liveness(time, 0), new Liveness(time, 1)];
    first.countOwn();
    observer.learn(1, first.beats().get(1)!);
    const restarted = new Liveness(time.machine(-1_000_000_000), 1);
    expect(restarted.beats().get(1)).toBeLessThan(observer.beats().get(1)!);
    restarted.learn(1, observer.beats().get(1)!);
    expect(restarted.beats().get(1)).toBeGreaterThan(observer.beats().get(1)!);
  });

  test('an impossible beat is ignored, so that the member is not taken for dead from then on', () => {
    const liveness = new Liveness(new SimClock(), 0);
    liveness.learn(1, Number.MAX_SAFE_INTEGER);
    expect(liveness.beats().has(1)).toBe(false);
  });
});
