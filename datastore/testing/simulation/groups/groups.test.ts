/** A few runs with groups. `npm run simulate -- --groups --seeds N` runs more of them. */
import { expect, test } from '@jest/globals';
import { Counters } from '../counters.ts';
import { report } from '../run.ts';
import { Client } from './clients/client.ts';
import { amidCalls, FAULTS } from './faults.ts';
import { runGroupSeed } from './run.ts';
import { HOME } from './world.ts';

const SEEDS = 12;
const THREE = { sites: [3], storm: false, users: false, beginsUngrouped: false, flags: [], quorum: 'never' };

test('a seed always gives the same run', async () => {
  expect((await runGroupSeed(3)).digest).toBe((await runGroupSeed(3)).digest);
});

test('groups with random requests and faults pass all checks', async () => {
  const counters = new Counters();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const result = await runGroupSeed(seed, { counters });
    if (result.failure !== null) throw new Error(report(result));
  }
  expect(counters.sum('check linearizable call')).toBeGreaterThan(SEEDS * 20);
}, 180_000);

test('the checks notice followers that read without asking their primary', async () => {
  const result = await runGroupSeed(1, {
    plan: THREE,
    async faults(world) {
      const follower = world.machines.find((machine) => machine !== world.primary());
      const session = follower.parts.replication.group.follower;
      const catchUp = session.catchUp.bind(session);
      session.catchUp = (revision) => (revision === 0 ? Promise.resolve() : catchUp(revision));
      world.net.shape(world.primary().name, follower.name, { delayMs: 40 });
      for (let turn = 0; turn < 150; turn++) await amidCalls(world);
    },
  });
  expect(String(result.failure)).toMatch(/is ordered before a call that had ended/);
});

test('a member that replaces its links again and again, as a new incarnation does, stays in its group', async () => {
  const result = await runGroupSeed(1, {
    plan: { ...THREE, electionTimeoutMs: 1_000 },
    async faults(world) {
      const { gossip, group } = world.primary().parts.replication;
      const { term } = group;
      for (let turn = 0; turn < 8; turn++) {
        gossip.reconnect();
        await world.sleep(600);
        expect(group.status).toMatchObject({ role: 'primary', split: false, term });
      }
    },
  });
  expect(result.failure).toBeNull();
});

test('a read at the revision of a write minus 1 shows the previous value, whoever is the primary', async () => {
  const result = await runGroupSeed(1, {
    plan: THREE,
    async faults(world) {
      if (world.primary().slot === 0) await FAULTS.moveLeader(world);
      const client = new Client(world, HOME, 'past');
      const key = Buffer.from('past');
      await client.insist('put', { key, value: Buffer.from('old') });
      const { header } = await client.insist('put', { key, value: Buffer.from('new') });
      const read = (machine) => client.insist('range', { key, revision: header.revision - 1n }, machine);
      for (const { kvs } of await Promise.all(world.machines.map(read)))
        expect(kvs[0].value.toString()).toBe('old');
    },
  });
  expect(result.failure).toBeNull();
});
