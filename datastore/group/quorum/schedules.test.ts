/** Schedules of a quorum group that random seeds rarely reach. */
import { expect, test } from '@jest/globals';
import { groupLimits } from '../../base/group-limits.ts';
import { inGroup, TIMEOUT_MS } from '../../testing/simulation/groups/scene.ts';

const QUORUM = { quorum: 'at once' };
const groupOf = ({ process }) => process.replica.parts.replication.group;
const promised = ({ machines }) => machines.filter(({ process }) => process?.store?.history.state?.promise);

/** Returns while the last member starts, so before the primary proposes the change. */
async function askToMerge(scene) {
  const { world } = scene;
  world.withoutQuorum = 'continue';
  for (const machine of world.machines) {
    await world.whole();
    await scene.stop(machine);
    machine.groupFlags = world.groupFlags;
    scene.start(machine);
  }
}

test(
  'a member that has missed more terms than the group remembers discards once, and follows again',
  inGroup(QUORUM, async (scene) => {
    const { world, primary } = scene;
    const [away, other] = scene.followers;
    const discards = () => world.counters.sum('event tail discarded');
    for (const value of ['1', '2', '3']) await scene.put(away, 'k', value);
    scene.kill(away);
    for (let terms = 0; terms <= groupLimits.terms; terms++) {
      const [from, to] = world.primary() === other ? [other, primary] : [primary, other];
      await scene.put(from, 'k');
      await groupOf(from).moveLeader(to.process.store.self.id);
    }
    scene.start(away);
    await scene.until(() => scene.roleOf(away) === 'follower' || discards() > 3);
    expect(discards()).toBe(1);
    await scene.expectOneHistory();
  }),
);

test(
  'an override ends the wait for a member that has failed while it proposed a merging group',
  inGroup(QUORUM, async (scene) => {
    const { world } = scene;
    await scene.put(scene.primary, 'k');
    await askToMerge(scene);
    while (promised(world).length < 2) await scene.wait(0.05);
    const [survivor, other] = promised(world);
    scene.kill(world.machines.find((machine) => !promised(world).includes(machine)));
    await scene.wait(5 * TIMEOUT_MS);
    expect(groupOf(survivor).waitProblem).toMatch('group continue');
    await groupOf(survivor).continueAlone();
    expect(await scene.get(other, 'k')).toBe('v');
  }),
);

test(
  'a lease outlasts the time in which its primary waits for a voter that starts',
  inGroup(QUORUM, async (scene) => {
    const { primary } = scene;
    const [dead, restarted] = scene.followers;
    scene.kill(dead);
    const lease = await scene.grant(primary, 2);
    const { term } = groupOf(primary);
    scene.kill(restarted);
    scene.start(restarted);
    await scene.until(() => scene.roleOf(restarted) === 'follower');
    await scene.wait(1_000);
    expect([groupOf(primary).term, await scene.renew(primary, lease)]).toEqual([term, 2]);
    await scene.wait(4_000);
    expect(await scene.renew(primary, lease)).toBe(0);
  }),
);

test(
  'a member that has promised alone follows the primary which the others elect when the proposer fails',
  inGroup({ ...QUORUM, sites: [5] }, async (scene) => {
    const { world } = scene;
    await askToMerge(scene);
    const windsDown = ({ process }) =>
      process.replica !== null && groupOf({ process }).primary?.isHandingOver;
    while (!world.machines.some(windsDown)) await scene.wait(0.05);
    const proposer = world.machines.find(windsDown);
    const [promiser, ...others] = world.machines.filter((machine) => machine !== proposer);
    while (groupOf(proposer).primary !== null) await scene.wait(0.05);
    for (const machine of others) scene.kill(machine);
    await scene.until(() => promised(world).includes(promiser));
    scene.kill(proposer);
    scene.start(...others);
    await scene.until(() => scene.roleOf(promiser) === 'follower', 10 * TIMEOUT_MS);
  }),
);

test(
  'after an override, a revision of the other voters names no write of the tail',
  inGroup(QUORUM, async (scene) => {
    const { primary, followers } = scene;
    scene.cutOff(primary);
    expect(await scene.put(primary, 'k', 'unanswered')).toBeNull();
    const revision = await scene.put(followers[0], 'k', 'acknowledged');
    for (const machine of followers) scene.kill(machine);
    await groupOf(primary).continueAlone();
    expect(await scene.txn(primary, 'k', revision)).toBe(false);
    expect(await scene.get(primary, 'k')).toBe('unanswered');
  }),
);

test(
  'learners do not evict the voters that their group needs',
  inGroup({ ...QUORUM, sites: [5], voters: 3 }, async (scene) => {
    const { world } = scene;
    const [a, b, ...others] = world.machines;
    Object.assign(world.options, { evictAfterMs: 8_000 });
    for (const machine of others) {
      await scene.stop(machine);
      scene.start(machine);
      await world.whole();
    }
    await scene.wait(5_000);
    for (const machine of [a, b]) scene.kill(machine);
    await scene.wait(20_000);
    scene.start(a, b);
    await scene.expectOneHistory();
    expect(world.counters.sum('event data directory quarantined')).toBe(0);
  }),
);

test(
  'a follower that hears of a handover before the successor does leaves the election to the successor',
  inGroup(QUORUM, async (scene) => {
    const { world } = scene;
    for (let handover = 0; handover < 30; handover++) {
      const primary = world.primary();
      const target = world.random.pick(world.machines.filter((machine) => machine !== primary));
      await scene.client.call('moveLeader', { targetID: target.parts.store.self.id }, primary);
      await world.whole();
      expect(world.primary().name).toBe(target.name);
      await scene.wait(world.random.float() * 100);
    }
    expect(world.counters.sum('event tail discarded')).toBe(0);
  }),
);
