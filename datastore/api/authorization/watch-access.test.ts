import { expect, test } from '@jest/globals';
import { jwtKey } from '../../auth/jwt-key.ts';
import { enableAuth, memoryAuth } from '../../auth/testing/memory-auth.ts';
import type { KeyRange } from '../../keyspace/types.ts';
import type { WatchStream } from '../../watch/types.ts';
import type { ServiceContext } from '../context.ts';
import type { RpcCall } from '../grpc/types.ts';
import { WatchAccess } from './watch-access.ts';

test('a refused watch does not let the others of its stream outlast a new password', async () => {
  const key = jwtKey({ signMethod: 'HS256', publicKey: null, privateKey: Buffer.from('key') });
  const { auth } = memoryAuth({ tokens: { type: 'jwt', ttlMs: 60_000, signMethod: 'HS256', key } });
  await enableAuth(auth);
  const metadata = { token: await auth.authenticate('root', 'secret') };
  const call = { metadata, client: { commonName: null }, onEnded() {} } as unknown as RpcCall;
  const access = new WatchAccess(
    { auth, slices: { later: (job: () => void) => job() } } as unknown as ServiceContext,
    call,
  );
  const range = { start: 'a' };
  // Running watches are checked in a later turn, so the client's next request can come first.
  let recheck!: (range: KeyRange) => string | null;
  access.follow({ cancelWhere: (check: typeof recheck) => (recheck = check) } as unknown as WatchStream);
  expect(access.refusal(range)).toBeNull();

  await auth.administration.addRole('unrelated');
  expect(access.refusal(range)).toContain('revision of auth store is old');
  expect(recheck(range)).toBeNull();

  await auth.administration.changePassword('root', 'new', '');
  expect(access.refusal(range)).toContain('revision of auth store is old');
  expect(recheck(range)).toEqual(expect.stringContaining('invalid auth token'));
});
