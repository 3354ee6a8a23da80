/** Clients that name revisions which the replica has not issued (protocol rules 18 and 19). */
import { expect, test } from '@jest/globals';
import { errCompacted } from '../../../base/errors.ts';
import { counterLimit } from '../../../replication/commit/counter-limit.ts';
import { rangeAtForeignRevision, rangeAtInventedRevision } from '../clients/reads.ts';
import { ClientSession, targetOf } from '../clients/session.ts';
import { plantedBug } from '../planted-bugs.ts';
import { knownDefect } from './known-defect.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

knownDefect('reads cannot use up the revision counter', {
  options: { grpc: true },
  async schedule(cluster) {
    const client = new ClientSession(cluster, 'attacker');
    for (let i = 0; i < 300; i++)
      await cluster.answer(rangeAtInventedRevision(client, targetOf(cluster.node(0))));
  },
  bug: plantedBug('clients raise the revision counter at will'),
  failure: /a client raised the counter/,
});

async function moveAfterReboots(cluster: ScriptedCluster): Promise<void> {
  cluster.net.partition(['r0', 'r1'], ['r2']);
  for (let i = 0; i < 10; i++) {
    cluster.node(2).kill('power');
    cluster.node(2).start();
    await cluster.everywhere('', () => true);
  }
  const client = new ClientSession(cluster, 'mover');
  client.saw(cluster.node(2), await cluster.write(2, 'key', 'value'));
  await cluster.answer(rangeAtForeignRevision(client, targetOf(cluster.node(0))));
}

knownDefect('the client of a site that has rebooted ten times is told to list again elsewhere', {
  options: { grpc: true },
  schedule: moveAfterReboots,
  bug: {
    name: 'high revisions of others count as future ones',
    store({ replica: { revisions } }) {
      const classify = revisions.classify.bind(revisions);
      revisions.classify = (revision, ...rest) =>
        revision > revisions.current ? 'future' : classify(revision, ...rest);
    },
  },
  failure: /future revision/,
});

knownDefect('a client that is told to list again never gets an older revision', {
  options: { grpc: true },
  schedule: moveAfterReboots,
  bug: {
    name: 'the API sends the error before the revision has been raised',
    store({ kv }) {
      const read = kv.read.bind(kv);
      kv.read = (request) => {
        try {
          return read(request);
        } catch {
          throw errCompacted();
        }
      };
    },
  },
  failure: /before its own revision was higher/,
});

test('a revision of an evicted member is foreign, even if none of its writes has ever arrived', async () => {
  const { replica } = (await ScriptedCluster.start()).store(0);
  const evictedSlot = 7;
  replica.setMembers([{ slot: 0, log: replica.log }], 2, [], [evictedSlot]);
  expect(replica.revisions.classify(replica.currentRevision + evictedSlot * 2)).toBe('foreign');
});

test('a replica that joins again gives no value a revision that it has used before', async () => {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  // A local write puts the revisions of r2 ahead of the stamps.
  await cluster.write(2, 'compact_rev_key', '1');
  let last = 0;
  for (let i = 0; i < 5; i++) {
    await cluster.write(0, 'key', String(i));
    await cluster.advance(100);
    last = cluster.store(2).keyspace.get('key')!.modRevision;
  }
  cluster.node(2).loseDisk();
  cluster.node(2).start();
  await cluster.everywhere('', () => true);
  // Otherwise a compare-and-swap of a client that has read an older value could succeed.
  expect(cluster.store(2).keyspace.get('key')!.modRevision).toBeGreaterThan(last);
});

const DAY_MS = 86_400_000;

/** @returns whether r2 starts its revisions at the limit of about tomorrow */
async function joinsAtRightTime(cluster: ScriptedCluster, wrong: number, skewDays: number): Promise<boolean> {
  const node = cluster.node(wrong);
  node.wallSkewMs = node.process!.clock.wallSkewMs = skewDays * DAY_MS;
  cluster.node(2).loseDisk();
  cluster.node(2).start();
  await cluster.everywhere('', () => true);
  const { counter } = cluster.store(2).replica.revisions;
  const nowMs = cluster.clock.wallMs();
  return counter > counterLimit(nowMs) && counter < counterLimit(nowMs + 2 * DAY_MS);
}

test.each([0, 1, 2].flatMap((wrong) => [2_000, -300].map((days) => [wrong, days] as const)))(
  'one wrong clock does not decide where the revisions of an empty replica start: r%d, %d days',
  async (wrong, days) => {
    const cluster = await ScriptedCluster.start();
    expect(await joinsAtRightTime(cluster, wrong, days)).toBe(true);
    await cluster.synchronize();
  },
);
