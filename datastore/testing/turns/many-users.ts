import * as pb from '../../api/generated/etcdserverpb/rpc.ts';
import type { Case } from './cases.ts';
import { soon } from './turn-meter.ts';

export const manyUsers: Case = {
  name: 'many users and roles',
  async run(lab, measure, count) {
    const { administration } = lab.backend.auth;
    const nameOf = (i: number): string => `name-${(i * 7_919) % count}`;
    await administration.addRole('shared');
    await measure(async () => {
      for (let i = 0; i < count; i++) {
        await administration.addUser(nameOf(i), null);
        await administration.addRole(nameOf(i));
        await administration.grantRole(nameOf(i), i < 1_000 ? 'shared' : nameOf(i));
        if (i % 16 === 0) await soon();
      }
    }, 'the creation');
    const permission = { type: 'READ', key: 'k', end: '' } as const;
    const own = nameOf(count - 1);
    await measure(() => administration.addUser('another', null), 'another user');
    await measure(() => administration.grantPermission(own, permission), 'a permission for one user');
    await measure(() => administration.deleteRole(own), 'deleting the role of one user');
    await measure(() => administration.grantPermission('shared', permission), 'a permission for 1,000 users');
    await measure(() => administration.deleteRole('shared'), 'deleting the role of 1,000 users');
    await measure(lab.call('Auth/UserList', pb.AuthUserListRequest, {}), 'the list of users');
    await measure(lab.call('Auth/RoleList', pb.AuthRoleListRequest, {}), 'the list of roles');
  },
};
