import { expect, jest, test } from '@jest/globals';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { limits } from '../../base/limits.ts';
import { silent } from '../../host/log.ts';
import { enableAuth, memoryAuth, plainHasher } from './testing/memory-auth.ts';
import { MemorySpace } from './testing/memory-space.ts';

/** A store whose hasher works as the real one does: one password after another. */
async function store() {
  const hashed: string[] = [];
  let previous: Promise<unknown> = Promise.resolve();
  const verify = async (password: string, hash: string): Promise<boolean> => {
    await (previous = previous.then(() => nextTurn()));
    hashed.push(password);
    return plainHasher.verify(password, hash);
  };
  const { auth } = memoryAuth({ hasher: { ...plainHasher, verify } });
  await enableAuth(auth, 'secret');
  // As after a restart: only the hash of this password is known.
  await auth.administration.addUser('alice', 'old');
  await auth.administration.changePassword('alice', '', 'plain:hers');
  const guess = (count: number) =>
    Promise.allSettled(Array.from({ length: count }, () => auth.authenticate('root', 'guess', 'stranger')));
  return { auth, hashed, guess };
}

test('a host that fills the queue with guesses does not keep other hosts from logging in', async () => {
  const { auth, hashed, guess } = await store();
  const guesses = guess(limits.waiting_logins + 50);
  await auth.authenticate('alice', 'hers', 'office');
  expect(hashed).toEqual(['guess', 'guess', 'hers']);
  await guesses;
  expect(hashed).toHaveLength(limits.waiting_logins + 1);
  await auth.authenticate('root', 'secret', 'stranger');
});

test('a password that is in use cannot be guessed faster than bcrypt allows', async () => {
  const { auth, hashed, guess } = await store();
  void guess(10);
  await auth.authenticate('root', 'secret', 'stranger');
  expect(hashed).toHaveLength(10);
  const guesses = guess(limits.waiting_logins + 1);
  await expect(auth.authenticate('root', 'secret', 'stranger')).rejects.toThrow('too many requests');
  await guesses;
});

test('a password that many clients send at once is hashed once', async () => {
  const { auth, hashed } = await store();
  await Promise.all(Array.from({ length: 20 }, (_, i) => auth.authenticate('alice', 'hers', `host-${i}`)));
  expect(hashed).toEqual(['hers']);
});

test('logins with huge names or passwords do not wait, so they cannot fill the memory', async () => {
  const { auth, hashed, guess } = await store();
  const huge = 'x'.repeat(limits.login_name_characters + 1);
  const guesses = guess(3);
  await expect(auth.authenticate(huge, 'guess')).rejects.toThrow('authentication failed');
  await expect(auth.authenticate('root', huge)).rejects.toThrow('authentication failed');
  expect(hashed).toEqual([]);
  await guesses;
  // An earlier version or a backup of etcd may have such a user.
  const raised = jest.replaceProperty(
    limits as { auth_name_characters: number },
    'auth_name_characters',
    huge.length,
  );
  await auth.administration.addUser(huge, 'theirs');
  raised.restore();
  await auth.authenticate(huge, 'theirs');
});

test.each(['alice', 'root'])('a stored hash of cost 31 of %s is never computed', async (name) => {
  const space = new MemorySpace();
  const earlier = memoryAuth({ bcryptCost: 31 }, space).auth;
  await enableAuth(earlier);
  for (const user of ['alice', 'bob']) await earlier.administration.addUser(user, 'right');
  await earlier.administration.changePassword(name, '', '$2a$31$'.padEnd(60, 'a'));
  const verify = jest.fn((password: string, hash: string) => plainHasher.verify(password, hash));
  const warn = jest.fn();
  const { auth } = memoryAuth({ hasher: { ...plainHasher, verify }, log: { ...silent, warn } }, space);
  // The time for an unknown user follows the hash of root.
  for (const user of [name, 'unknown'])
    await expect(auth.authenticate(user, 'guess')).rejects.toThrow('authentication failed');
  await auth.authenticate('bob', 'right');
  expect(verify.mock.calls.map(([, hash]) => hash.slice(0, 7))).toEqual(['$2b$04$', '$2b$04$', 'plain:r']);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('--bcrypt-cost'), { user: name }]]);
});
