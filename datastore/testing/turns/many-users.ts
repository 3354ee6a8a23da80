import * as pb from '../../api/generated/etcdserverpb/rpc.ts';
import type { Auth } from '../../auth/auth.ts';
import { restoreAccounts } from '../../auth/saved-accounts.ts';
import { authOf } from '../../auth/testing/store-auth.ts';
import { detachedFacts } from '../../backup/users.ts';
import { nodeRandom } from '../../host/node-random.ts';
import type { Case } from './cases.ts';
import { RealStores } from './real-stores.ts';
import { soon } from './turn-meter.ts';

export const manyUsers: Case = {
  name: 'many users and roles',
  async run(lab, measure, count) {
    const { administration } = lab.backend.auth;
    const nameOf = (i: number): string => `name-${(i * 7_919) % count}`;
    await measure(async () => {
      for (let i = 0; i < count; i++) {
        await administration.addUser(nameOf(i), null);
        await administration.addRole(nameOf(i));
        await administration.grantRole(nameOf(i), nameOf(i));
        if (i % 16 === 0) await soon();
      }
    }, 'the creation');
    const permission = { type: 'READ', key: 'k', end: '' } as const;
    const own = nameOf(count - 1);
    await measure(() => administration.addUser('another', null), 'another user');
    await measure(() => administration.grantPermission(own, permission), 'a permission for one user');
    await measure(() => administration.deleteRole(own), 'deleting the role of one user');
    await measure(lab.call('Auth/UserList', pb.AuthUserListRequest, {}), 'the list of users');
    await measure(lab.call('Auth/RoleList', pb.AuthRoleListRequest, {}), 'the list of roles');
  },
};

export const sharedRole: Case = {
  name: 'a role that all users have',
  run: (_, measure, count) =>
    RealStores.run(2, async (cluster) => {
      const { replica, maintenance } = cluster.stores[0]!;
      const [{ administration }, peer] = cluster.stores.map(authOf) as [Auth, Auth];
      const users = Array.from({ length: count }, (_, i) => ({ name: `u${i}`, hash: null, roles: ['all'] }));
      const saved = { enabled: false, users, roles: [{ name: 'all', permissions: [] }] };
      const facts = detachedFacts(nodeRandom);
      await replica.commit(restoreAccounts(facts, nodeRandom, saved)).durable;
      await measure(await cluster.fetch(1, 0), 'a peer learns of the users');
      await measure(async () => (await maintenance.snapshot()).release(), 'the start of a backup');
      const permission = { type: 'READ', key: 'k', end: '' } as const;
      await measure(() => administration.grantPermission('all', permission), 'a permission');
      await measure(() => administration.deleteRole('all'), 'deleting the role');
      await measure(await cluster.fetch(1, 0), 'a peer learns of that');
      if (peer.accounts.rolesOf('u0').length > 0) throw new Error('the peer still has the role');
    }),
};
