/** A replica serves only when it has the cluster's data, and that of its quarantined directory. */
import { expect, test } from '@jest/globals';
import { isRemoved } from '../../../replication/membership/configuration.ts';
import { slotOf } from '../../../replication/types.ts';
import { memberId } from '../cluster/node-settings.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

test('a response that is refused because its sender was replaced does not count as a catch-up', async () => {
  const cluster = await ScriptedCluster.start({
    replicas: 5,
    bug: {
      name: 'no bug: the donor is replaced while its response is checked',
      store({ self, membership, replica: { sync } }, process) {
        if (self.slot !== 0 || process !== 2) return;
        const apply = sync.applyResponse.bind(sync);
        sync.applyResponse = async ([...pieces]) => {
          // The next response takes time, too.
          sync.applyResponse = (...next) => cluster.sleep(3_000).then(() => apply(...next));
          const { sender } = pieces[0]!;
          const donor = cluster.node(slotOf(sender));
          // As after a power failure, the link is not reset.
          const crash = cluster.net.crash.bind(cluster.net);
          cluster.net.crash = (host) => crash(host, 'silent');
          donor.loseDisk();
          donor.start();
          while (!isRemoved(membership.configuration, sender)) await cluster.sleep(10);
          return apply(pieces);
        };
      },
    },
  });
  await cluster.write(1, 'key', 'value');
  await cluster.synchronize();
  cluster.node(0).loseDisk();
  cluster.node(0).start();
  await cluster.waitUntil(
    () => cluster.node(0).serving,
    60_000,
    () => 'r0 does not serve clients',
  );
  expect(cluster.store(0).keyspace.get('key')).not.toBeNull();
});

test('a replica that restarts between joining again and catching up still salvages', async () => {
  const cluster = await ScriptedCluster.start({
    bug: {
      name: 'no bug: the process that has joined again is killed',
      store({ self }, process) {
        if (self.slot !== 2 || process !== 2) return;
        cluster.clock.after(1, () => {
          cluster.node(2).kill('process');
          cluster.node(2).start();
        });
      },
    },
  });
  await cluster.synchronize();
  cluster.net.partition(['r0', 'r1'], ['r2']);
  await cluster.write(2, 'key', 'value');
  await cluster.answer(cluster.store(0).cluster.evict(memberId(2)));
  cluster.net.partition(['r0', 'r1', 'r2']);
  await cluster.everywhere('has not restarted', () => cluster.node(2).process?.number === 3);
  await cluster.synchronize();
  cluster.expectEverywhere('key', 'value');
});
