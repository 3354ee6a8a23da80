/** etcd's rules for learners and changes of members, with real replicas in simulated time. */
import { expect, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { peerUrl } from '../testing/simulation/cluster/node-settings.ts';
import { inGroup } from '../testing/simulation/groups/scene.ts';
import { HOME } from '../testing/simulation/groups/world.ts';
import { MemberChanges } from './member-changes.ts';

const QUORUM = { quorum: 'at once' };
const URLS = [peerUrl('a3')];
const at = ({ parts }) => new MemberChanges(parts);
const idOf = ({ parts }) => parts.store.self.id;
const votersAt = ({ parts }) => parts.replication.group.status.voters;
const steady = (scene) => scene.wait(limits.steady_voter_ms);

async function join(scene) {
  const joiner = scene.world.addAt(HOME, true);
  joiner.isGrouped = true;
  scene.start(joiner);
  await scene.until(() => scene.roleOf(joiner) === 'follower');
  await steady(scene);
  return joiner;
}

test(
  'a learner gets no vote, also from a later primary, until it is promoted',
  inGroup(QUORUM, async (scene) => {
    const [first, second] = scene.followers;
    await steady(scene);
    const { member } = await at(first).add(URLS, true);
    expect(
      at(second)
        .members()
        .filter(({ isLearner }) => isLearner),
    ).toEqual([member]);
    await expect(at(second).promote(member.id)).rejects.toThrow('in sync with leader');
    const learner = await join(scene);
    await expect(at(first).add(URLS, false)).rejects.toThrow('Peer URLs already exists');
    await scene.stop(scene.primary);
    await steady(scene);
    expect(await scene.put(learner, 'k')).not.toBeNull();
    expect(votersAt(second)).toEqual(['a0', 'a1', 'a2']);
    expect((await at(second).promote(member.id)).filter(({ isLearner }) => isLearner)).toEqual([]);
    expect(votersAt(second)).toEqual(['a0', 'a1', 'a2', 'a3']);
  }),
);

test(
  'a member with the URLs of a removed learner votes',
  inGroup(QUORUM, async (scene) => {
    await steady(scene);
    const { member } = await at(scene.primary).add(URLS, true);
    await at(scene.primary).remove(member.id);
    expect(votersAt(await join(scene))).toHaveLength(4);
  }),
);

test(
  'the last voter cannot leave the group to a learner',
  inGroup({ ...QUORUM, sites: [1] }, async (scene) => {
    await at(scene.primary).add([peerUrl('a1')], true);
    const learner = await join(scene);
    await expect(at(learner).remove(idOf(scene.primary))).rejects.toThrow('not enough started members');
  }),
);

test(
  'members cannot be changed just after the start',
  inGroup(QUORUM, async ({ primary, followers }) => {
    await expect(at(primary).add(URLS, false)).rejects.toThrow('unhealthy cluster');
    await expect(at(primary).remove(idOf(followers[0]))).rejects.toThrow('unhealthy cluster');
  }),
);

test.each(['process', 'power'])('a voter that has lost its %s must be removed before other changes', (how) =>
  inGroup(QUORUM, async (scene) => {
    const [dead, running] = scene.followers;
    const [changes, id] = [at(scene.primary), idOf(dead)];
    scene.kill(dead, how);
    await steady(scene);
    await expect(changes.add(URLS, false)).rejects.toThrow('unhealthy cluster');
    await expect(changes.remove(idOf(running))).rejects.toThrow('unhealthy cluster');
    expect(await changes.remove(id)).toHaveLength(2);
    expect((await changes.add(URLS, false)).members).toHaveLength(3);
  })(),
);

test.each([
  ['a merging group', {}, false],
  ['a quorum group without the check', { ...QUORUM, flags: ['--strict-reconfig-check=false'] }, true],
])('%s adds a member while one is down', (_name, plan, isLearner) =>
  inGroup(plan, async (scene) => {
    scene.kill(scene.followers[0]);
    expect((await at(scene.primary).add(URLS, true)).member).toMatchObject({ isLearner });
  })(),
);
