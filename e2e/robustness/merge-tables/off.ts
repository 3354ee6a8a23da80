/**
 * A replica with `--merge off` beside two replicas that merge. All three must report the difference and
 * converge, and every replica must list each write that lost.
 */
import assert from 'node:assert/strict';
import { edgestoreCluster } from '../../support/edgestore.ts';
import type { EtcdLike } from '../../support/member.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { Rpc } from '../shared/rpc.ts';
import { alarmed, all, cli, conflictsOf, deployment, DIFFER, lines, type Edit } from './shared.ts';

const NOT_MERGING = 2;
const NAMES = ['x', 'y', 'z'] as const;
const key = (name: string): string => `/registry/off/${name}`;

export async function besideOff(): Promise<void> {
  await using dir = TempDir.create('merge-off');
  await using cluster = await edgestoreCluster({
    dir,
    members: 3,
    peerDelayMs: 0,
    memberFlags: (i) => ['--merge', i === NOT_MERGING ? 'off' : 'field'],
  });
  await cluster.start();
  const members = cluster.members as unknown as readonly EtcdLike[];
  const rpcs = members.map(({ endpoint }) => new Rpc(endpoint));
  using cleanup = new DisposableStack();
  for (const rpc of rpcs) cleanup.defer(() => rpc.close());
  const equal = async (): Promise<boolean> =>
    new Set((await Promise.all(rpcs.map(all))).map((held) => JSON.stringify([...held]))).size === 1;

  await step('if one replica of three does not merge, all of them report it', async () => {
    await until('all replicas raise the alarm', 60, async () =>
      (await Promise.all(members.map(alarmed))).every(Boolean),
    );
    const status = await cli(
      'status',
      '--endpoints',
      members.map(({ endpoint }) => new URL(endpoint).host).join(),
    );
    assert.deepEqual(
      status.split('\n').filter((line) => line.includes('alarm MERGE-TABLES')).length,
      3,
      'alarms in edgestore status',
    );
    for (const member of members)
      if (lines(member, DIFFER) === 0) throw new Error(`${member.name} has not logged "${DIFFER}"`);
  });

  /** The write of each replica while the links are cut. */
  const edits: readonly Edit[] = members.map((_, i) => ({
    replicas: 4 + i,
    labels: { [`from-${i}`]: 'yes' },
  }));

  await step(
    'after a partition one write wins on all replicas, and the others are listed as conflicts',
    async () => {
      for (const name of NAMES) await rpcs[0]!.put(key(name), deployment(name, {}));
      await until('all replicas have the objects', 60, async () =>
        (await Promise.all(rpcs.map(all))).every((held) => NAMES.every((name) => held.has(key(name)))),
      );
      for (const proxy of cluster.peerProxies) proxy.cut();
      for (const [i, rpc] of rpcs.entries()) {
        for (const [n, name] of NAMES.entries()) {
          // The replica with the most writes has the highest stamp. It is another one for each object.
          for (let more = (n + i) % 3; more > 0; more--) await rpc.put(`/elsewhere/${i}`, String(more));
          await rpc.put(key(name), deployment(name, edits[i]!));
        }
      }
      await rpcs[0]!.put('/healed', 'yes');
      for (const proxy of cluster.peerProxies) proxy.heal();
      await until(
        'all replicas are equal',
        60,
        async () => (await all(rpcs[NOT_MERGING]!)).has('/healed') && (await equal()),
      );
      const held = await all(rpcs[0]!);
      for (const name of NAMES) {
        const written = edits.map((edit) => deployment(name, edit));
        const shown = held.get(key(name));
        if (shown === undefined || !written.includes(shown))
          throw new Error(`${name} has a value that no replica wrote: ${shown}`);
        for (const member of members) {
          const listed = (await conflictsOf(member, key(name))).map(({ lost }) => lost);
          const unseen = written.filter((value) => value !== shown && !listed.includes(value));
          if (unseen.length > 0)
            throw new Error(
              `${member.name} does not list all writes of ${name} that lost: ` +
                JSON.stringify({ unseen, listed, shown }),
            );
        }
      }
    },
  );

  await step('a restart of all replicas changes nothing', async () => {
    const before = JSON.stringify([...(await all(rpcs[0]!))]);
    await Promise.all(members.map((member) => member.restart()));
    await until(
      'all replicas are equal and unchanged',
      60,
      async () => JSON.stringify([...(await all(rpcs[0]!))]) === before && (await equal()),
    );
  });
}
