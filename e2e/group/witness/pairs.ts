/**
 * Two voters with each kind of witness: either may die, and a restored witness lets no stale one go on.
 *
 *   node e2e/group/witness/pairs.ts [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import type { GroupStatus, WitnessStatus } from '../../../datastore/group/status.ts';
import { edgestoreCluster, edgestoreLauncher } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import type { EtcdLike } from '../../support/member.ts';
import { output } from '../../support/output.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { GROUP, StoreServer, witnessServers } from './servers.ts';

runOnly(parseArgs({ options: { only: { type: 'string' } } }).values.only);

const etcdctl = (at: EtcdLike, ...words: string[]): Promise<string> =>
  output(tool('etcdctl'), [`--endpoints=${at.endpoint}`, ...words]);

const put = (at: EtcdLike, value: string): Promise<string> =>
  until(`${at.name} accepts a write`, 60, () => etcdctl(at, 'put', 'key', value));

async function witnessAt({ endpoint }: EtcdLike): Promise<WitnessStatus> {
  return ((await (await fetch(`${endpoint}/admin/status`)).json()) as { group: GroupStatus }).group.witness!;
}

const untilProblem = (member: EtcdLike, problem: RegExp): Promise<boolean> =>
  until(`${member.name} reports ${problem}`, 60, async () => {
    assert.match((await witnessAt(member)).problem ?? '', problem);
    return true;
  });

async function untilEitherMayFail(members: readonly EtcdLike[], value: string): Promise<void> {
  for (const member of members) await untilProblem(member, /^$/);
  for (const member of members) assert.equal(await etcdctl(member, 'get', 'key'), `key\n${value}\n`);
}

for (const [kind, start] of Object.entries(witnessServers))
  await step(`either voter may die, and no stale one wins, with ${kind}`, async () => {
    await using witness = await start();
    await using dir = TempDir.create('witness-pair');
    await using pair = await edgestoreCluster({
      dir,
      members: 2,
      flags: [`--group=${GROUP}`, ...witness.flags],
    });
    const [a, b] = pair.members as [EtcdLike, EtcdLike];
    await pair.start();
    await put(a, 'both');
    await witness.admit?.(a.endpoint);
    await untilEitherMayFail([a, b], 'both');

    await a.kill();
    await put(b, 'only b');
    await a.start();
    await untilEitherMayFail([a, b], 'only b');

    // After a power cut, a voter must reach the witness before its group serves.
    await Promise.all([a.kill(), b.kill()]);
    await a.start();
    await put(a, 'after the power cut');
    await b.start();
    await untilEitherMayFail([a, b], 'after the power cut');

    const restore = await witness.backUp();
    await b.kill();
    await put(a, 'only a');
    await a.kill();
    await restore();
    const stale = b.start();
    await untilProblem(b, /restored/);
    await assert.rejects(etcdctl(b, '--command-timeout=10s', 'put', 'key', 'stale'));
    await Promise.all([a.start(), stale]);
    await untilEitherMayFail([a, b], 'only a');
  });

await step('a group serves beside a witness that merges, and names the problem', async () => {
  await using witness = await StoreServer.start(edgestoreLauncher(), { members: 2 });
  await using dir = TempDir.create('witness-pair');
  await using pair = await edgestoreCluster({
    dir,
    members: 2,
    flags: [`--group=${GROUP}`, ...witness.flags],
  });
  await pair.start();
  await put(pair.members[0]!, 'both');
  await untilProblem(pair.members[0]!, /cannot be a witness: it merges writes/);
});
