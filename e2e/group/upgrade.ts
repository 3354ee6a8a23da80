/**
 * Three replicas of 0.5.0 become a group while clients write, and go back to that release: one replica after
 * another for each step.
 *
 *   node e2e/group/upgrade.ts
 */
import assert from 'node:assert/strict';
import { isShallowClone } from '../operator/release/last-release.ts';
import { all } from '../robustness/merge-tables/shared.ts';
import { EVERYTHING } from '../robustness/shared/rpc.ts';
import { install, RELEASES } from '../robustness/upgrade/release.ts';
import { addKeys, addUsers, checkLease, checkUsers } from '../robustness/upgrade/stored.ts';
import { Writer } from '../robustness/upgrade/writer.ts';
import { Cluster } from '../support/member.ts';
import { skip, step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { Counter } from './counter.ts';
import { Trio } from './trio.ts';

const WRITES_BETWEEN = 10;

async function upgrade(): Promise<void> {
  await using dir = TempDir.create('group-upgrade');
  const { launcher, use } = await install(RELEASES['0.5.0'], dir);
  /** Replicas read it at each start. */
  const env: Record<string, string> = {};
  await using trio = new Trio(await Cluster.create({ ...launcher, env }, { dir, members: 3 }));
  await trio.cluster.start();
  const { members } = trio;
  const expected = new Map<string, string>();
  const lease = await addKeys(trio.any(0), expected);
  await addUsers(members[0]!);

  async function restartAll(name: string): Promise<void> {
    const writers = members.map((member) => new Writer(`${name}-${member.name}`, trio.at(member), expected));
    for (const member of members) {
      await member.restart();
      const goals = writers.map(({ acknowledged }) => acknowledged + WRITES_BETWEEN);
      await until('each replica takes writes', 60, () =>
        writers.every((one, i) => one.acknowledged >= goals[i]!),
      );
    }
    await Promise.all(writers.map((writer) => writer.stop()));
    for (const member of members) {
      await until(`${member.name} holds exactly what was acknowledged`, 60, async () => {
        assert.deepEqual(await all(trio.at(member)), expected);
        return true;
      });
      await checkLease(trio.at(member), lease);
    }
  }

  const stages: Record<string, () => Promise<void>> = {
    async 'replicas of 0.5.0 are upgraded, and then get --group, without losing a write'() {
      use('this checkout');
      await restartAll('upgrade');
      env['EDGESTORE_GROUP'] = 'main';
      await restartAll('group');
    },

    async 'they show equal revisions, and count exactly through a crash of their primary'() {
      const leader = await trio.leader();
      const lists = await Promise.all(
        members.map((one) => trio.at(one).range(EVERYTHING.key, EVERYTHING.end)),
      );
      for (const { kvs } of lists) assert.deepEqual(kvs, lists[0]!.kvs);
      await using counter = new Counter(
        'counter',
        members.map((member) => () => trio.at(member)),
      );
      await counter.advance(20);
      await trio.without(leader, 'killed', () => counter.advance(20));
      await counter.check(trio.at(leader));
      await trio.at(leader).delete('counter');
    },

    async 'without the flag, they go back to 0.5.0 with their keys, leases and users'() {
      delete env['EDGESTORE_GROUP'];
      await restartAll('ungroup');
      use('release');
      await restartAll('downgrade');
      await checkUsers(members[1]!);
    },
  };
  for (const [name, stage] of Object.entries(stages)) if (!(await step(name, stage))) break;
}

if (await isShallowClone())
  await skip('a store becomes a group', 'a shallow clone does not have the releases');
else await upgrade();
// After a failure the writers may still be trying.
process.exit();
