import { expect, test } from '@jest/globals';
import { jwtKey } from '../../kv/auth/jwt-key.ts';
import { enableAuth, memoryAuth } from '../../kv/auth/testing/memory-auth.ts';
import type { KeyRange } from '../../kv/keyspace/types.ts';
import type { RpcCall } from '../grpc/types.ts';
import { WatchAccess } from './watch-access.ts';

test('a refused watch does not let the others of its stream outlast a new password', async () => {
  const key = jwtKey({ signMethod: 'HS256', publicKey: null, privateKey: Buffer.from('key') });
  const { auth } = memoryAuth({ tokens: { type: 'jwt', ttlMs: 60_000, signMethod: 'HS256', key } });
  await enableAuth(auth);
  const metadata = { token: await auth.authenticate('root', 'secret') };
  const call = { metadata, client: { commonName: null }, onEnded() {} } as unknown as RpcCall;
  const range = { start: 'a' };
  // The client's next request can come before the running watches are checked.
  let recheck!: (range: KeyRange) => string | null;
  const access = new WatchAccess(auth, call, { cancelWhere: (check) => void (recheck = check) });
  expect(access.refusal(range)).toBeNull();

  await auth.administration.addRole('unrelated');
  expect(access.refusal(range)).toContain('revision of auth store is old');
  expect(recheck(range)).toBeNull();

  await auth.administration.changePassword('root', 'new', '');
  expect(access.refusal(range)).toContain('revision of auth store is old');
  expect(recheck(range)).toEqual(expect.stringContaining('invalid auth token'));
});
