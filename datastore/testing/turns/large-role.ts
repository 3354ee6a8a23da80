import * as pb from '../../api/generated/etcdserverpb/rpc.ts';
import type { Case } from './cases.ts';

export const largeRole: Case = {
  name: 'role with 10,000 permissions',
  async run(lab, measure) {
    const { accounts, administration } = lab.backend.auth;
    await administration.addRole('r');
    await administration.addUser('u', 'secret');
    await administration.grantRole('u', 'r');
    for (let i = 0; i < 10_000; i++) {
      const key = `/tenants/${(i * 7_919) % 10_000}`;
      await administration.grantPermission('r', { type: 'READWRITE', key, end: '' });
    }
    for (let i = 0; i < 3; i++) {
      await measure(() => administration.revokePermission('r', `/tenants/${i}`, ''), 'a revocation');
      await measure(async () => accounts.accessOf('u'), 'the next check of access');
    }
    const request = pb.AuthRoleGetRequest.fromPartial({ role: 'r' });
    await measure(lab.call('Auth/RoleGet', pb.AuthRoleGetRequest, request), 'reading the role');
  },
};
