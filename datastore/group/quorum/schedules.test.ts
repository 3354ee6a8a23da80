/** Schedules of a quorum group that random seeds rarely reach. */
import { expect, test } from '@jest/globals';
import { groupLimits } from '../../base/group-limits.ts';
import { inGroup } from '../../testing/simulation/groups/scene.ts';

const QUORUM = { quorum: 'at once' };
const groupOf = ({ process }) => process.replica.parts.replication.group;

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
