import { afterEach, expect, test } from '@jest/globals';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { call, Harness } from '../testing/harness.ts';

let h: Harness;
afterEach(() => h.close());

const userList = {
  path: '/etcdserverpb.Auth/UserList',
  request: pb.AuthUserListRequest,
  response: pb.AuthUserListResponse,
};
const roleList = {
  path: '/etcdserverpb.Auth/RoleList',
  request: pb.AuthRoleListRequest,
  response: pb.AuthRoleListResponse,
};

test('long lists of users and roles are sorted', async () => {
  h = await Harness.start();
  const { administration } = h.backend.auth;
  const names = Array.from({ length: 1_100 }, (_, i) => `${(i * 7) % 1_100}${'ü'.repeat(i % 80)}`);
  for (const name of names) {
    await administration.addUser(name, null);
    await administration.addRole(name);
  }
  const client = h.client();
  expect((await call(client, userList, {})).users).toEqual(names.toSorted());
  expect((await call(client, roleList, {})).roles).toEqual(names.toSorted());
});
