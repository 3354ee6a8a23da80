import { expect, test } from '@jest/globals';
import { enableAuth, memoryAuth } from '../../kv/auth/testing/memory-auth.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import type { RpcCall } from '../grpc/types.ts';
import { Caller, identityOf, longRunningIdentity } from './caller.ts';

test('a transaction with many puts checks the keys of their lease once', async () => {
  let checked = 0;
  function* keysOf(): Generator<string, void> {
    for (let i = 0; i < 1_000; i++) {
      checked++;
      yield 'a';
    }
  }
  const { auth } = memoryAuth({ ports: { leases: { ids: () => [], keysOf } } });
  const { administration: change } = auth;
  await enableAuth(auth);
  await change.addUser('alice', 'pw');
  await change.addRole('a');
  await change.grantPermission('a', { type: 'READWRITE', key: 'a', end: '' });
  await change.grantRole('alice', 'a');
  const caller = new Caller(auth, () => ({ user: 'alice', revision: null }));
  for (let put = 0; put < 1_000; put++) caller.writesLease(5n);
  expect(checked).toBe(1_000);
});

test('a call that lasts ends with the password of its user, not with its token', async () => {
  const clock = new ManualClock();
  const { auth } = memoryAuth({ clock, tokens: { type: 'simple', ttlMs: 1_000 } });
  await enableAuth(auth);
  await auth.administration.addUser('alice', 'pw');
  const metadata = { token: await auth.authenticate('alice', 'pw') };
  const call = { metadata, client: { commonName: null } } as unknown as RpcCall;
  const identify = longRunningIdentity(auth, call);
  clock.advance(10_000);
  expect(() => identityOf(auth, call)).toThrow('invalid auth token');
  expect(identify()).toEqual({ user: 'alice', revision: null });
  await auth.administration.changePassword('alice', 'new', '');
  expect(identify).toThrow('invalid auth token');
});
