import * as pb from '../../api/generated/etcdserverpb/rpc.ts';
import { limits } from '../../base/limits.ts';
import type { Case } from './cases.ts';

export const largeRole: Case = {
  name: 'user and role with the most permissions',
  async run(lab, measure) {
    const { accounts, administration } = lab.backend.auth;
    const count = limits.user_permissions;
    const keyBytes = Math.floor(limits.role_key_bytes / limits.role_permissions);
    const keyOf = (i: number): string => String((i * 7_919) % count).padStart(keyBytes, 'x');
    const grant = (role: string, i: number) =>
      administration.grantPermission(role, { type: 'READWRITE', key: keyOf(i), end: '' });
    await administration.addUser('u', 'secret');
    for (let i = 0; i < count; i++) {
      const role = `r${Math.floor(i / limits.role_permissions)}`;
      if (!accounts.hasRole(role)) {
        await administration.addRole(role);
        await administration.grantRole('u', role);
      }
      await grant(role, i);
    }
    for (let i = 0; i < 3; i++) {
      await measure(() => administration.revokePermission('r0', keyOf(i), ''), 'a revocation');
      await measure(() => grant('r0', i), 'a grant');
      await measure(async () => accounts.accessOf('u'), 'the next check of access');
    }
    const request = pb.AuthRoleGetRequest.fromPartial({ role: 'r0' });
    await measure(lab.call('Auth/RoleGet', pb.AuthRoleGetRequest, request), 'reading the role');
    await measure(() => administration.deleteRole('r0'), 'deleting the role');
  },
};
