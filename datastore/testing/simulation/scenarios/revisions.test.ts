/** Clients that name revisions which the replica has not issued (protocol rules 18 and 19). */
import { expect, test } from '@jest/globals';
import { errCompacted } from '../../../base/errors.ts';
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
