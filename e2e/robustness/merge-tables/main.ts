/**
 * Two replicas merge Kubernetes objects by a custom table, under a custom prefix. Then one of them gets
 * another table. Both must report it, stay equal, and go on merging by the first table, until the other one
 * has the new table, too. Finally, one of three replicas does not
 * merge from the start (off.ts).
 *
 *   node e2e/robustness/merge-tables/main.ts
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { edgestoreCluster } from '../../support/edgestore.ts';
import type { EtcdLike } from '../../support/member.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { Rpc } from '../shared/rpc.ts';
import { besideOff } from './off.ts';
import { alarmed, ALIKE, all, cli, conflictsOf, deployment, DIFFER, lines, type Edit } from './shared.ts';

const prefix = '/objects/';
const own = `extends: default
kinds:
  - kinds: [apps/Deployment]
    merge: field
    fields:
      spec.replicas: smallest      # the default table has: the largest
`;

await using dir = TempDir.create('merge-tables');
const policies = [dir.join('table-0.yaml'), dir.join('table-1.yaml')];
for (const file of policies) writeFileSync(file, own);
/** Each replica reads its table when it starts. */
await using cluster = await edgestoreCluster({
  dir,
  members: 2,
  peerDelayMs: 0,
  flags: ['--merge-prefix', prefix],
  memberFlags: (i) => ['--merge-policy', policies[i]!],
});
await cluster.start();
const [a, b] = cluster.members as unknown as readonly [EtcdLike, EtcdLike];
let rpcs = [new Rpc(a.endpoint), new Rpc(b.endpoint)] as const;

const equal = async (): Promise<boolean> =>
  JSON.stringify([...(await all(rpcs[0]))]) === JSON.stringify([...(await all(rpcs[1]))]);
const shown = async (key: string): Promise<Edit> => {
  const { metadata, spec } = JSON.parse((await all(rpcs[0])).get(key)!) as {
    metadata: { labels?: Record<string, string> };
    spec: { replicas: number };
  };
  return { replicas: spec.replicas, labels: metadata.labels ?? {} };
};

/**
 * Both replicas write all these keys while the link is cut. The write of `there` has the higher stamp,
 * because its replica wrote more before.
 */
async function writeApart(keys: readonly string[], here: Edit, there: Edit): Promise<void> {
  const name = (key: string): string => key.split('/').at(-1)!;
  for (const key of keys) await rpcs[0].put(key, deployment(name(key), {}));
  await until('both replicas have the objects', 60, equal);
  for (const proxy of cluster.peerProxies) proxy.cut();
  for (const key of keys) {
    await rpcs[0].put(key, deployment(name(key), here));
    await rpcs[0].put(`${key}-only-here`, 'a');
    for (let i = 0; i < 3; i++) await rpcs[1].put(`${key}-only-there`, String(i));
    await rpcs[1].put(key, deployment(name(key), there));
  }
  for (const proxy of cluster.peerProxies) proxy.heal();
  await until('both replicas have the writes of the other side', 60, async () =>
    (await Promise.all(rpcs.map(all))).every((held) =>
      keys.every((key) => held.get(`${key}-only-here`) === 'a' && held.get(`${key}-only-there`) === '2'),
    ),
  );
  await until('both replicas are equal', 60, equal);
}

const here: Edit = { replicas: 5, labels: { here: 'yes' } };
const there: Edit = { replicas: 4, labels: { there: 'yes' } };
const both = { ...here.labels, ...there.labels };
const plain = 'extends: default\nkinds: []\n';

/** Restarts a replica after a change of its table. */
async function restart(member: EtcdLike, change: () => void): Promise<void> {
  for (const rpc of rpcs) rpc.close();
  await member.stop();
  change();
  await member.start();
  rpcs = [new Rpc(a.endpoint), new Rpc(b.endpoint)] as const;
}

await step('a custom table and prefix take effect on both replicas', async () => {
  await writeApart(['/objects/one', '/registry/one'], here, there);
  assert.deepEqual(
    await shown('/objects/one'),
    {
      replicas: 4,
      labels: { here: 'yes', there: 'yes' },
    },
    'with the custom table, replicas are the smallest, and labels merge',
  );
  assert.deepEqual(await shown('/registry/one'), there, 'outside the prefix, the later write wins');
  assert.deepEqual(
    (await conflictsOf(a, '/objects/one')).map(({ rule }) => rule),
    ['smallest'],
    'conflicts listed by n0',
  );
  if ((await alarmed(a)) || (await alarmed(b)))
    throw new Error('a replica raises the alarm although the tables are equal');
});

/** The checks while the tables differ. */
async function checkDifferentTables(key: string): Promise<void> {
  await until('both replicas raise the alarm', 60, async () =>
    (await Promise.all([a, b].map(alarmed))).every(Boolean),
  );
  const status = await cli(
    'status',
    '--endpoints',
    [a, b].map(({ endpoint }) => new URL(endpoint).host).join(),
  );
  if (status.split('\n').filter((line) => line.includes('alarm MERGE-TABLES')).length !== 2)
    throw new Error(`edgestore status does not show the alarm for both replicas:\n${status}`);
  for (const member of [a, b])
    if (lines(member, DIFFER) === 0) throw new Error(`${member.name} has not logged "${DIFFER}"`);
  await writeApart([key], here, there);
  assert.deepEqual(await shown(key), { replicas: 4, labels: both }, 'the object keeps its table');
  for (const member of [a, b])
    assert.deepEqual(
      (await conflictsOf(member, key)).map(({ rule }) => rule),
      ['smallest'],
      `conflicts listed by ${member.name}`,
    );
}

await step('if one replica has another table, both report it, and merge alike', async () => {
  const before = await rpcs[1].range('/objects/one', '');
  await restart(b, () => writeFileSync(policies[1]!, plain));
  const after = await rpcs[1].range('/objects/one', '', Number(before.header!.revision));
  assert.deepEqual(after.kvs, before.kvs);
  await checkDifferentTables('/objects/two');
  assert.deepEqual(await shown('/objects/one'), { replicas: 4, labels: both }, 'earlier merge results stay');
});

await step('when both have the new table, the alarm ends, and all objects merge by it', async () => {
  const before = [a, b].map((member) => lines(member, ALIKE));
  await restart(a, () => writeFileSync(policies[0]!, plain));
  await until(
    'both replicas have ended the alarm',
    60,
    async () => !(await Promise.all([a, b].map(alarmed))).some(Boolean),
  );
  [a, b].forEach((member, i) => {
    if (lines(member, ALIKE) <= before[i]!) throw new Error(`${member.name} has not logged "${ALIKE}"`);
  });
  await writeApart(['/objects/two', '/objects/three'], here, there);
  for (const key of ['/objects/two', '/objects/three'])
    assert.deepEqual(await shown(key), { replicas: 5, labels: both }, key);
});

for (const rpc of rpcs) rpc.close();
await besideOff();
