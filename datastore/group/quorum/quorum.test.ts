/** Quorum groups of real replicas in simulated time. */
import { describe, expect, test } from '@jest/globals';
import { fillDisk } from '../../testing/simulation/faults/disks.ts';
import { inGroup, TIMEOUT_MS } from '../../testing/simulation/groups/scene.ts';
import { HOME } from '../../testing/simulation/groups/world.ts';

const QUORUM = { quorum: 'at once' };
const groupOf = ({ process }) => process.replica.parts.replication.group;
const logOf = ({ process }) => process.store.replica.log;
const key = (name) => Buffer.from(name);
const discards = ({ world }) => world.counters.sum('event tail discarded');

async function stale(scene, machine, name) {
  const { kvs } = await scene.client.insist('range', { key: key(name), serializable: true }, machine);
  return kvs[0]?.value.toString();
}

/** Cuts the primary off, with these followers, and writes there. @returns the primary of the others */
async function leaveTail(scene, ...withIt) {
  await scene.put(scene.primary, 'k', 'acknowledged');
  await scene.wait(300);
  scene.cutOff(scene.primary, ...withIt);
  expect(await scene.put(scene.primary, 'k', 'unanswered')).toBeNull();
  await scene.until(() => scene.world.primary() !== undefined && scene.world.primary() !== scene.primary);
  return scene.world.primary();
}

test.each(['primary', 'follower'])('a %s that has just been cut off is not healthy', (role) =>
  inGroup(QUORUM, async (scene) => {
    const member = role === 'primary' ? scene.primary : scene.followers[0];
    expect(await groupOf(member).askQuorum()).toBeNull();
    scene.cutOff(member);
    expect(groupOf(member).majorityProblem).toBeNull();
    expect(await groupOf(member).askQuorum()).toMatch(/primary/);
  })(),
);

describe('a tail', () => {
  test(
    'is never shown, and stays discarded through a crash',
    inGroup(QUORUM, async (scene) => {
      const { primary } = scene;
      const [watch, log] = [scene.watch(primary), logOf(primary)];
      const successor = await leaveTail(scene);
      expect(await stale(scene, primary, 'k')).toBe('acknowledged');
      await scene.put(successor, 'other');
      scene.heal();
      await scene.expectOneHistory();
      scene.kill(primary);
      scene.start(primary);
      await scene.expectOneHistory();
      expect(await scene.get(primary, 'k')).toBe('acknowledged');
      expect(watch.events.map(({ value }) => value)).toEqual(['acknowledged']);
      // All others have passed the fence, so nobody holds a discarded record.
      expect([discards(scene), logOf(primary)]).toEqual([1, log]);
    }),
  );

  test(
    'at a follower that is away makes its author begin a new log, and the revisions go on by 1',
    inGroup({ ...QUORUM, sites: [5] }, async (scene) => {
      const [holder] = scene.followers;
      const log = logOf(scene.primary);
      const successor = await leaveTail(scene, holder);
      expect(await stale(scene, holder, 'k')).toBe('acknowledged');
      await scene.stop(holder);
      scene.heal();
      await scene.until(() => scene.roleOf(scene.primary) === 'follower');
      expect(logOf(scene.primary)).not.toBe(log);
      scene.start(holder);
      await scene.expectOneHistory();
      expect(await scene.get(holder, 'k')).toBe('acknowledged');
      expect(await scene.put(successor, 'next')).toBe(3n);
      expect([discards(scene), scene.world.counters.sum('event data directory quarantined')]).toEqual([2, 0]);
    }),
  );

  test(
    'reaches no other site, whose writes into it are not lost',
    inGroup({ ...QUORUM, sites: [3, 1] }, async (scene) => {
      const far = scene.world.machines.at(-1);
      await scene.put(scene.primary, 'k', 'acknowledged');
      for (const { name } of scene.followers) scene.world.net.cut(scene.primary.name, name);
      const [unanswered] = await Promise.all([
        scene.put(scene.primary, 'k', 'unanswered'),
        scene.put(far, 'far'),
      ]);
      await scene.wait(10_000);
      expect([unanswered, await scene.get(far, 'k')]).toEqual([null, 'acknowledged']);
      scene.heal();
      await scene.expectOneHistory();
      expect([await scene.get(scene.primary, 'k'), await scene.get(scene.primary, 'far')]).toEqual([
        'acknowledged',
        'v',
      ]);
    }),
  );

  test(
    'is not salvaged from the directory of an evicted member',
    inGroup(QUORUM, async (scene) => {
      const successor = await leaveTail(scene);
      await successor.parts.store.cluster.evict(scene.primary.process.store.self.id);
      await scene.until(() => groupOf(successor).status.voters.length === 2);
      scene.heal();
      await scene.until(() => scene.world.counters.sum('event data directory quarantined') === 1);
      await scene.expectOneHistory();
      expect(await scene.get(scene.primary, 'k')).toBe('acknowledged');
      expect(await scene.put(scene.primary, 'next')).toBe(3n);
    }),
  );
});

test(
  'an idle primary that is cut off has nothing to discard, and its leases outlast the outage',
  inGroup(QUORUM, async (scene) => {
    await scene.put(scene.primary, 'k', 'v', await scene.grant(scene.primary, 5));
    scene.world.net.partition(...scene.world.machines.map(({ name }) => [name]));
    await scene.wait(20_000);
    expect(scene.world.machines.map((machine) => groupOf(machine).leader)).toEqual([0n, 0n, 0n]);
    scene.heal();
    expect([await scene.get(scene.primary, 'k'), discards(scene)]).toEqual(['v', 0]);
    await scene.wait(8_000);
    expect(await scene.get(scene.primary, 'k')).toBeUndefined();
  }),
);

test(
  'a new store counts by 1 through failovers and joins, until a replica outside the group joins',
  inGroup(QUORUM, async (scene) => {
    const { world, primary, followers } = scene;
    expect(await scene.put(followers[0], 'k')).toBe(2n);
    scene.kill(primary);
    await scene.get(followers[0], 'k');
    const joiner = Object.assign(world.addAt(HOME, true), { isGrouped: true });
    scene.start(primary, joiner);
    await scene.expectOneHistory();
    expect(await scene.put(joiner, 'k')).toBe(3n);
    const watch = scene.watch(joiner, 4n);
    world.addAt('b', true).start();
    await scene.until(() => joiner.process.store.replica.revisions.striding);
    await scene.expectOneHistory();
    expect(await scene.put(joiner, 'k', 'strided')).toBeGreaterThan(512n);
    await scene.until(() => watch.events.at(-1)?.value === 'strided');
  }),
);

test(
  'members beyond --group-voters serve as learners, and one takes the vote of a drained member',
  inGroup({ ...QUORUM, sites: [4], voters: 3 }, async (scene) => {
    const [drained, , , learner] = scene.world.machines;
    const learners = () => learner.parts.store.cluster.members().filter(({ isLearner }) => isLearner);
    expect(learners().map(({ name }) => name)).toEqual([learner.name]);
    expect(await scene.put(learner, 'k')).toBe(2n);
    await drained.parts.drain.drain();
    expect(groupOf(drained).status.voters).toEqual(['a1', 'a2', 'a3']);
  }),
);

test(
  'the survivor of two voters goes on by itself only when the other is back with an empty disk',
  inGroup({ ...QUORUM, sites: [2] }, async (scene) => {
    const [survivor] = scene.followers;
    await scene.put(survivor, 'k');
    scene.primary.loseDisk();
    await scene.wait(5 * TIMEOUT_MS);
    expect(await scene.put(survivor, 'other')).toBeNull();
    scene.start(scene.primary);
    await scene.expectOneHistory();
    expect([await scene.get(scene.primary, 'k'), await scene.put(scene.primary, 'k')]).toEqual(['v', 3n]);
  }),
);

test(
  'if all disks are full, writes that add data are refused, and deletions still reach a quorum',
  inGroup({ ...QUORUM, engine: 'small' }, async (scene) => {
    const { world, client } = scene;
    await scene.put(scene.primary, 'victim');
    for (const machine of world.machines) fillDisk(world, machine, world.random);
    const noSpace = () => world.counters.sum('refused etcdserver: mvcc: database space exceeded');
    for (let puts = 0; noSpace() === 0; puts++) {
      expect(puts).toBeLessThan(1_000);
      await scene.put(world.primary(), `filler/${puts}`, 'x'.repeat(1_000));
    }
    await scene.wait(2 * TIMEOUT_MS);
    expect((await client.call('delete', { key: key('victim') }, world.primary()))?.deleted).toBe(1n);
  }),
);

describe('an override', () => {
  test(
    'is refused beside a quorum or newer writes',
    inGroup({ ...QUORUM, sites: [5] }, async (scene) => {
      const [behind, ahead, ...others] = scene.followers;
      await expect(groupOf(behind).continueAlone()).rejects.toThrow('reaches a quorum');
      await scene.stop(behind);
      await scene.put(ahead, 'k');
      for (const machine of [scene.primary, ...others]) scene.kill(machine);
      scene.start(behind);
      await scene.wait(6_000);
      await expect(groupOf(behind).continueAlone()).rejects.toThrow(`${ahead.name} has newer writes`);
      expect(groupOf(behind).waitProblem).toMatch(/no quorum.*group continue/);
    }),
  );

  test(
    'lets the survivor go on, and what the others had acknowledged merges when they return',
    inGroup(QUORUM, async (scene) => {
      const [survivor, other] = scene.followers;
      await scene.isolate(survivor);
      const missed = await scene.put(scene.primary, 'theirs');
      for (const machine of [scene.primary, other]) scene.kill(machine);
      await groupOf(survivor).continueAlone();
      expect(await scene.put(survivor, 'ours')).toBeGreaterThan(512n);
      const watch = scene.watch(survivor, missed + 1n);
      await scene.until(() => watch.ended === 'compacted');
      scene.heal();
      scene.start(scene.primary, other);
      await scene.expectOneHistory();
      expect([await scene.get(other, 'theirs'), await scene.get(other, 'ours')]).toEqual(['v', 'v']);
    }),
  );
});

describe('the kind of a group', () => {
  async function restartWith(scene, machine, withoutQuorum) {
    await scene.stop(machine);
    machine.groupFlags = Object.assign(scene.world, { withoutQuorum }).groupFlags;
    scene.start(machine);
  }
  const kinds = ({ world }) => world.machines.map((machine) => groupOf(machine).status.kind);

  test(
    'changes when the last member asks for it, there and back, and watches resume',
    inGroup({}, async (scene) => {
      const first = await scene.put(scene.primary, 'k', 'first');
      for (const [withoutQuorum, before] of [
        ['stop', 'merging'],
        ['continue', 'quorum'],
      ])
        for (const machine of scene.world.machines) {
          expect(kinds(scene)).toEqual([before, before, before]);
          await restartWith(scene, machine, withoutQuorum);
          await scene.world.whole();
        }
      expect(kinds(scene)).toEqual(['merging', 'merging', 'merging']);
      const watch = scene.watch(scene.followers[0], first + 1n);
      await scene.put(scene.primary, 'k', 'last');
      await scene.until(() => watch.events.at(-1)?.value === 'last');
    }),
  );

  test(
    'stays undecided while the primary that has proposed it is away',
    inGroup({}, async (scene) => {
      const { machines } = scene.world;
      for (const machine of machines.slice(0, 2)) {
        await restartWith(scene, machine, 'stop');
        await scene.world.whole();
      }
      await restartWith(scene, machines[2], 'stop');
      const promised = () => machines.filter(({ process }) => process?.store?.history.state?.promise);
      while (promised().length < 2) await scene.wait(0.05);
      const [waiting] = promised();
      const proposer = machines.find((machine) => !promised().includes(machine));
      scene.kill(proposer);
      expect(await scene.put(waiting, 'k')).toBeNull();
      expect(groupOf(waiting).waitProblem).toMatch(`${proposer.name} failed while it changed the kind`);
      scene.start(proposer);
      await scene.expectOneHistory();
      expect(kinds(scene)).toEqual(['quorum', 'quorum', 'quorum']);
    }),
  );

  test('keeps a member from starting without --group', async () => {
    const play = inGroup(QUORUM, async (scene) => {
      await scene.stop(scene.primary);
      scene.primary.isGrouped = false;
      scene.start(scene.primary);
      await scene.wait(1_000);
    });
    await expect(play()).rejects.toThrow(
      'ConfigError: the data directory belongs to a member of a quorum group',
    );
  });
});
