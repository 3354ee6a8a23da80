import { expect, test } from '@jest/globals';
import { removing } from '../replication/membership/configuration.ts';
import { SalvageCluster } from '../testing/salvage-cluster.ts';

test('the others complete the removal of a member that has decided it and told nobody', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const [leaving, ...others] = cluster.stores;
  const running = new Map(cluster.stores.map((store) => [store.self.id, store]));
  for (const { self, membership } of cluster.stores)
    membership.run({
      send: (to, message) =>
        cluster.clock.after(1, () => running.get(to)?.membership.receiveAgreementMessage(self.id, message)),
      sendConfiguration: (to, bytes) => running.get(to)?.membership.receiveConfiguration(bytes),
      connectedLog: (id) => running.get(id)?.replica.log ?? null,
    });
  for (const { membership } of cluster.stores)
    membership.onChange(() => {
      if (membership.ownMember === undefined) return;
      for (const other of running.values())
        other.membership.receiveConfiguration(membership.encodedConfiguration);
    });
  await cluster.clock.run(10_000);
  await cluster.wait(leaving.membership.propose(removing(leaving.self.id)));
  leaving.membership.stop();
  running.delete(leaving.self.id);
  const sizes = () => others.map(({ membership }) => membership.configuration.members.length);
  expect(sizes()).toEqual([3, 3]);
  await cluster.clock.run(60_000);
  expect(sizes()).toEqual([2, 2]);
});
