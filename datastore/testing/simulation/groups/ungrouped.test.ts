import { expect, test } from '@jest/globals';
import { alarmsOf, problemsOf } from '../../../server/replica-parts.ts';
import { Counters } from '../counters.ts';
import { Client, orRefused } from './clients/client.ts';
import { HOME, World } from './world.ts';

const key = Buffer.from('/registry/configmaps/shop/settings');

const USES = {
  async 'bring one the revisions of the other'(client, [first, second]) {
    const { header } = await client.insist('put', { key: Buffer.from('plain') }, second);
    await orRefused(client.call('range', { key, revision: header.revision }, first), 'compacted');
  },

  async 'edit one object at both'(client, machines) {
    const object = { kind: 'ConfigMap', apiVersion: 'v1', metadata: { name: 'settings', uid: 'one' } };
    const edited = () => Buffer.from(JSON.stringify({ ...object, data: { n: client.world.unique() } }));
    await Promise.all(machines.map((machine) => client.insist('put', { key, value: edited() }, machine)));
  },
};

/** Two replicas without a group, which a client uses five times. */
async function after(use, { delayMs = 1, pauseMs = 31_000 } = {}) {
  const plan = { sites: [2], users: false, smallLimits: false, flags: ['--local-keys='] };
  const world = new World(1, new Counters(), null, plan);
  world.net.shape('a0', 'a1', { delayMs, jitterMs: 0 });
  world.net.shape('a1', 'a0', { delayMs, jitterMs: 0 });
  for (const machine of world.machines) machine.start();
  await world.clock.wait(world.whole(), 60_000);
  await world.advance(10_000);
  for (let turn = 0; turn < 5; turn++) {
    await world.clock.wait(use(new Client(world, HOME, 'c'), world.machines), 60_000);
    await world.advance(pauseMs);
  }
  return { world, parts: world.machines[0].parts };
}

test.each(Object.keys(USES))('near replicas name the cure while clients %s', async (name) => {
  const { world, parts } = await after(USES[name]);
  expect(alarmsOf(parts)).toContain('ungroupedReplicas');
  expect(problemsOf(parts).join()).toMatch(/this replica and a1 as one etcd.*the same --group/);
  await world.advance(500_000);
  expect(alarmsOf(parts)).not.toContain('ungroupedReplicas');
});

test.each([
  ['far replicas', { delayMs: 20 }],
  ['clients that move once, as in a failover,', { pauseMs: 1_000 }],
])('%s raise no alarm', async (_, options) => {
  const { parts } = await after(USES['bring one the revisions of the other'], options);
  expect(alarmsOf(parts)).not.toContain('ungroupedReplicas');
});
