/** What a quorum group's speed depends on, as counts and in simulated time. */
import { expect, jest, test } from '@jest/globals';
import { inGroup, TIMEOUT_MS } from '../../testing/simulation/groups/scene.ts';
import { Mesh } from '../mesh.ts';

const QUORUM = { quorum: 'at once' };
const CALLS = 500;

/** Makes five calls in each millisecond. @returns how many messages of this type were sent meanwhile */
async function countMessages(scene, type, call) {
  using send = jest.spyOn(Mesh.prototype, 'send');
  await Promise.all(Array.from({ length: CALLS }, (_, i) => scene.wait(i / 5).then(() => call(i))));
  return send.mock.calls.filter(([, message]) => message.type === type).length;
}

test(
  'writes that come while an entry is under way share the next one',
  inGroup(QUORUM, async (scene) => {
    const put = async (i) => expect(await scene.put(scene.primary, `k${i}`)).not.toBeNull();
    expect(await countMessages(scene, 'entry', put)).toBeLessThan(CALLS / 5);
  }),
);

test.each([
  ['primary', 'entry'],
  ['follower', 'ask'],
])('reads at a %s share their confirmations', (role, type) =>
  inGroup(QUORUM, async (scene) => {
    const member = role === 'primary' ? scene.primary : scene.followers[0];
    expect(await countMessages(scene, type, () => scene.get(member, 'k'))).toBeLessThan(CALLS / 5);
  })(),
);

test.each([
  ['keeps its log', 0],
  ['begins a new log', 1],
])('a primary that discards a tail and %s serves again at once', (_, absent) =>
  inGroup({ ...QUORUM, sites: [5] }, async (scene) => {
    const { world, primary, followers } = scene;
    const holders = followers.slice(0, absent);
    await scene.put(primary, 'k');
    scene.cutOff(primary, ...holders);
    await scene.put(primary, 'k', 'unanswered');
    await scene.until(() => world.primary() !== undefined && world.primary() !== primary);
    await scene.stop(...holders);
    scene.heal();
    await scene.until(() => world.counters.sum('event tail discarded') === 1);
    expect(world.counters.sum('event tail discarded with its log')).toBe(absent);
    await scene.until(() => scene.roleOf(primary) === 'follower', TIMEOUT_MS / 2);
    expect(await scene.get(primary, 'k')).toBe('v');
  })(),
);
