/** Users, roles and tokens, with etcd's rules and errors. */
import { describe, expect, test } from '@jest/globals';
import { generateKeyPairSync } from 'node:crypto';
import { errNoSpace } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import type { Auth } from './auth.ts';
import { jwtKey } from './jwt-key.ts';
import { MemorySpace } from './testing/memory-space.ts';
import { enableAuth, memoryAuth, plainHasher } from './testing/memory-auth.ts';

const key = (start: string) => ({ start });
const refuses = (fn: () => void, text: string): void => expect(fn).toThrow(`etcdserver: ${text}`);

async function withAlice(auth: Auth): Promise<void> {
  const { administration: change } = auth;
  await change.addUser('alice', 'pw');
  await change.addRole('reader');
  await change.grantPermission('reader', { type: 'READ', key: 'a', end: 'b' });
  await change.grantRole('alice', 'reader');
}

describe('users and roles', () => {
  test('a user may do what its roles permit', async () => {
    const { auth } = memoryAuth();
    await withAlice(auth);
    await enableAuth(auth);
    const alice = { user: 'alice', revision: null };
    auth.requireAccess(alice, { start: 'a', end: 'b' }, 'read');
    refuses(() => auth.requireAccess(alice, key('a'), 'write'), 'permission denied');
    refuses(() => auth.requireAccess(alice, key('b'), 'read'), 'permission denied');
    refuses(() => auth.requireAccess(null, key('a'), 'read'), 'user name is empty');
    refuses(() => auth.requireRoot(alice), 'permission denied');
    refuses(() => auth.requireRoot({ user: 'x', revision: null }), 'user name not found');
    auth.requireAccess({ user: 'root', revision: null }, { start: '\0', end: '\0' }, 'write');
    await auth.administration.revokePermission('reader', 'a', 'b');
    refuses(() => auth.requireAccess(alice, key('a'), 'read'), 'permission denied');
  });

  test('names and permissions are limited, so that their system keys are quick to find', async () => {
    const { auth, space } = memoryAuth();
    const { administration: change } = auth;
    // These characters take the most room in a system key.
    const [name, start] = ['€'.repeat(256), '\xfe'.repeat(1_024)];
    await expect(change.addUser(`${name}x`, null)).rejects.toThrow('user name is too long: at most 256');
    await expect(change.addRole(`${name}x`)).rejects.toThrow('role name is too long: at most 256');
    await change.addUser(name, null);
    await change.addRole(name);
    await change.grantRole(name, name);
    for (const range of [
      { key: `${start}x`, end: '' },
      { key: 'a', end: `${start}x` },
    ])
      await expect(change.grantPermission(name, { type: 'READ', ...range })).rejects.toThrow(
        'key or range end of a permission is too long: at most 1024 bytes',
      );
    await change.grantPermission(name, { type: 'READ', key: start, end: '\xff'.repeat(1_024) });
    expect(Math.max(...[...space.entries()].map(([key]) => key.length))).toBeLessThan(limits.key_bytes);
  });

  test("changes that are not possible have etcd's errors", async () => {
    const { auth } = memoryAuth();
    const { administration: change } = auth;
    await expect(change.enable()).rejects.toThrow('root user does not exist');
    await change.addUser('root', 'pw');
    await expect(change.enable()).rejects.toThrow('root user does not have root role');
    await expect(change.addUser('root', 'pw')).rejects.toThrow('user name already exists');
    await expect(change.addUser('', 'pw')).rejects.toThrow('user name is empty');
    await expect(change.addUser('long', 'x'.repeat(73))).rejects.toThrow('password length exceeds 72 bytes');
    await expect(change.addRole('')).rejects.toThrow('role name is empty');
    await expect(change.grantRole('root', 'none')).rejects.toThrow('role name not found');
    await expect(change.revokeRole('root', 'root')).rejects.toThrow('role is not granted to the user');
    await change.addRole('r');
    await expect(change.revokePermission('r', 'a', '')).rejects.toThrow(
      'permission is not granted to the role',
    );
    for (const [start, end] of [
      ['', ''],
      ['b', 'a'],
      ['a', 'a'],
    ] as const)
      await expect(change.grantPermission('r', { type: 'READ', key: start, end })).rejects.toThrow(
        'invalid auth management',
      );
    await change.grantRole('root', 'root');
    await change.enable();
    for (const attempt of [
      change.deleteUser('root'),
      change.revokeRole('root', 'root'),
      change.deleteRole('root'),
    ])
      await expect(attempt).rejects.toThrow('invalid auth management');
  });

  test('without space rights can be removed, but not added', async () => {
    let full = false;
    const checkQuota = (): void => {
      if (full) throw errNoSpace();
    };
    const { auth } = memoryAuth({ ports: { checkQuota } });
    await withAlice(auth);
    full = true;
    await expect(auth.administration.addRole('x')).rejects.toThrow('database space exceeded');
    await auth.administration.revokeRole('alice', 'reader');
    await auth.administration.deleteUser('alice');
  });

  test('a user that is created again has none of its former roles', async () => {
    const { auth } = memoryAuth();
    await withAlice(auth);
    await auth.administration.deleteUser('alice');
    await auth.administration.addUser('alice', 'pw');
    expect(auth.accounts.rolesOf('alice')).toEqual([]);
  });

  test('a role that is created again belongs to nobody', async () => {
    const { auth } = memoryAuth();
    await withAlice(auth);
    await auth.administration.deleteRole('reader');
    await auth.administration.addRole('reader');
    expect(auth.accounts.rolesOf('alice')).toEqual([]);
    expect(auth.accounts.permissionsOf('reader')).toEqual([]);
  });

  test("the auth revision counts as etcd's: enabling does not change it, disabling does", async () => {
    const { auth } = memoryAuth();
    expect(auth.revision).toBe(1);
    await withAlice(auth);
    expect(auth.revision).toBe(5);
    await enableAuth(auth);
    expect(auth.revision).toBe(7);
    await auth.administration.disable();
    expect(auth.revision).toBe(8);
  });

  test('authentication is not enabled while a member does not check permissions', async () => {
    const { auth } = memoryAuth({ ports: { membersWithoutAuth: () => ['old'] } });
    await auth.administration.addUser('root', 'pw');
    await auth.administration.grantRole('root', 'root');
    await expect(auth.administration.enable()).rejects.toThrow('the version of old does not support it');
    expect(auth.enabled).toBe(false);
  });
});

describe('two replicas', () => {
  const pair = () => [memoryAuth({}, new MemorySpace(0)), memoryAuth({}, new MemorySpace(1))] as const;
  type Replica = ReturnType<typeof memoryAuth>;
  const exchange = (a: Replica, b: Replica): void => {
    for (const record of [...b.space.records]) a.space.apply(record);
    for (const record of [...a.space.records]) b.space.apply(record);
  };

  test('a permission that one revokes and the other extends is revoked', async () => {
    const [a, b] = pair();
    await withAlice(a.auth);
    exchange(a, b);
    await a.auth.administration.revokePermission('reader', 'a', 'b');
    await b.auth.administration.grantPermission('reader', { type: 'READWRITE', key: 'a', end: 'b' });
    exchange(a, b);
    for (const { auth } of [a, b]) expect(auth.accounts.permissionsOf('reader')).toEqual([]);
    expect(a.conflicts).toMatchObject([{ rule: 'delete' }]);
  });

  test('a user that one deletes and the other gives a role or a password is deleted', async () => {
    const [a, b] = pair();
    await withAlice(a.auth);
    exchange(a, b);
    await a.auth.administration.deleteUser('alice');
    await b.auth.administration.changePassword('alice', 'new', '');
    await b.auth.administration.addRole('writer');
    await b.auth.administration.grantRole('alice', 'writer');
    exchange(a, b);
    for (const { auth } of [a, b]) expect(auth.accounts.user('alice')).toBeUndefined();
    await a.auth.administration.addUser('alice', 'pw');
    exchange(a, b);
    for (const { auth } of [a, b]) expect(auth.accounts.rolesOf('alice')).toEqual([]);
  });

  test('authentication stays enabled if one disables it and the other enables it again', async () => {
    const [a, b] = pair();
    await enableAuth(a.auth, 'old');
    await a.auth.administration.changePassword('root', 'secret', '');
    exchange(a, b);
    await a.auth.administration.disable();
    await a.auth.administration.deleteUser('root');
    await b.auth.administration.disable();
    await b.auth.administration.enable();
    exchange(a, b);
    for (const { auth } of [a, b]) {
      expect(auth.enabled).toBe(true);
      // Otherwise nobody could administer the cluster any more.
      expect(auth.accounts.rolesOf('root')).toEqual(['root']);
      await auth.authenticate('root', 'secret');
    }
  });

  test('a simple token of one replica is valid at the other', async () => {
    const [a, b] = pair();
    await enableAuth(a.auth);
    exchange(a, b);
    const token = await a.auth.authenticate('root', 'secret');
    expect(b.auth.identify(token, null)).toEqual({ user: 'root', revision: null });
  });

  test('both count their changes', async () => {
    const [a, b] = pair();
    await a.auth.administration.addRole('x');
    await b.auth.administration.addRole('y');
    await b.auth.administration.addRole('z');
    exchange(a, b);
    expect([a.auth.revision, b.auth.revision]).toEqual([4, 4]);
  });
});

describe('simple tokens', () => {
  const start = async () => {
    const clock = new ManualClock();
    const memory = memoryAuth({ clock, tokens: { type: 'simple', ttlMs: 10_000 } });
    await enableAuth(memory.auth);
    await withAlice(memory.auth);
    return { ...memory, clock, token: await memory.auth.authenticate('alice', 'pw') };
  };
  const invalid = 'etcdserver: invalid auth token';

  test('use extends them', async () => {
    const { auth, clock, token } = await start();
    for (let i = 0; i < 5; i++) {
      expect(auth.identify(`Bearer ${token}`, null)?.user).toBe('alice');
      clock.advance(9_000);
    }
    clock.advance(2_000);
    expect(() => auth.identify(token, null)).toThrow(invalid);
    expect(() => auth.identify(token, null)).toThrow(invalid);
  });

  test('they end with the password, the user and authentication', async () => {
    for (const change of [
      (auth: Auth) => auth.administration.changePassword('alice', 'new', ''),
      (auth: Auth) => auth.administration.deleteUser('alice'),
      (auth: Auth) => auth.administration.changePassword('root', 'new', ''),
      async (auth: Auth) => {
        await auth.administration.disable();
        await auth.administration.enable();
      },
    ]) {
      const { auth, token } = await start();
      auth.identify(token, null);
      await auth.administration.addRole('other');
      auth.identify(token, null);
      await change(auth);
      expect(() => auth.identify(token, null)).toThrow(invalid);
    }
  });

  test('forged ones are refused', async () => {
    const { auth, token } = await start();
    const [, issued, signature] = token.split('.');
    const root = Buffer.from('root').toString('base64url');
    for (const forged of ['', 'x', `${token}x`, `${token}.x`, `${root}.${issued}.${signature}`, `${root}..`])
      expect(() => auth.identify(forged, null)).toThrow(invalid);
  });
});

describe('passwords', () => {
  const failed = 'etcdserver: authentication failed, invalid user ID or password';

  test('the error does not tell whether a user exists, nor does the time', async () => {
    let verified = 0;
    const hasher = {
      ...plainHasher,
      verify: (password: string, hash: string) => (verified++, plainHasher.verify(password, hash)),
    };
    const { auth } = memoryAuth({ hasher });
    await enableAuth(auth);
    await auth.administration.addUser('certificate', null);
    for (const user of ['root', 'nobody', 'certificate']) {
      await expect(auth.authenticate(user, 'wrong')).rejects.toThrow(failed);
    }
    expect(verified).toBe(3);
    // A password that is known to be right need not be hashed again.
    await auth.authenticate('root', 'secret');
    expect(verified).toBe(3);
  });
});

describe('certificates', () => {
  test('the common name is the user if --client-cert-auth is set and there is no token', () => {
    expect(memoryAuth().auth.identify(undefined, 'alice')).toBeNull();
    const { auth } = memoryAuth({ certificateUsers: true });
    expect(auth.identify(undefined, 'alice')).toEqual({ user: 'alice', revision: null });
    expect(() => auth.identify('x', 'alice')).toThrow('invalid auth token');
  });
});

describe('JWT', () => {
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const pairs = {
    RS256: rsa,
    PS384: rsa,
    ES256: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
    EdDSA: generateKeyPairSync('ed25519'),
  };
  const pem = (pair: typeof rsa) => ({
    publicKey: Buffer.from(pair.publicKey.export({ type: 'spki', format: 'pem' })),
    privateKey: Buffer.from(pair.privateKey.export({ type: 'pkcs8', format: 'pem' })),
  });
  const withKey = (signMethod: string, keys: { publicKey: Buffer | null; privateKey: Buffer | null }) => {
    const clock = new ManualClock();
    const jwt = { type: 'jwt', ttlMs: 10_000, signMethod, key: jwtKey({ signMethod, ...keys }) } as const;
    return { clock, auth: memoryAuth({ clock, tokens: jwt }).auth };
  };

  test.each(Object.entries(pairs))('%s', async (signMethod, pair) => {
    const { auth, clock } = withKey(signMethod, pem(pair));
    await enableAuth(auth);
    const token = await auth.authenticate('root', 'secret');
    const identity = auth.identify(token, null);
    expect(identity).toEqual({ user: 'root', revision: 3 });
    await auth.administration.addRole('x');
    refuses(() => auth.requireAccess(identity, key('a'), 'read'), 'revision of auth store is old');
    clock.advance(11_000);
    expect(() => auth.identify(token, null)).toThrow('invalid auth token');
    const [header, payload, signature] = token.split('.');
    const other = Buffer.from('{"username":"alice","revision":9}').toString('base64url');
    expect(() => auth.identify(`${header}.${other}.${signature}`, null)).toThrow('invalid auth token');
    const none = Buffer.from('{"alg":"none"}').toString('base64url');
    expect(() => auth.identify(`${none}.${payload}.`, null)).toThrow('invalid auth token');
  });

  test('a replica with the public key only verifies tokens', async () => {
    const keys = pem(rsa);
    const issuer = withKey('RS256', keys).auth;
    const { auth } = withKey('RS256', { ...keys, privateKey: null });
    await enableAuth(issuer);
    await enableAuth(auth);
    await expect(auth.authenticate('root', 'secret')).rejects.toThrow('verify-only key');
    expect(auth.identify(await issuer.authenticate('root', 'secret'), null)?.user).toBe('root');
  });

  test('keys that do not fit are refused', () => {
    const none = { publicKey: null, privateKey: null };
    expect(() => jwtKey({ signMethod: 'RS256', ...none })).toThrow('pub-key or priv-key is missing');
    expect(() => jwtKey({ signMethod: 'HS256', ...none })).toThrow('priv-key is missing');
    expect(() => jwtKey({ signMethod: 'none', ...none })).toThrow('sign-method must be');
    const publicFile = { publicKey: Buffer.from('x'), privateKey: null };
    expect(() => jwtKey({ signMethod: 'RS256', ...publicFile })).toThrow('pub-key has no key in PEM format');
    expect(() => jwtKey({ signMethod: 'ES256', ...pem(rsa) })).toThrow('needs a key of the type ec');
    const { publicKey } = pem(generateKeyPairSync('rsa', { modulusLength: 2_048 }));
    expect(() => jwtKey({ signMethod: 'RS256', ...pem(rsa), publicKey })).toThrow('do not belong together');
  });
});

test('a password of an unknown user costs as much as that of a known one', async () => {
  const compared: string[] = [];
  const hasher = {
    hash: () => Promise.resolve(`$2a$12$${'x'.repeat(53)}`),
    verify: (_password: string, hash: string) => Promise.resolve(compared.push(hash) < 0),
  };
  const { auth } = memoryAuth({ hasher, bcryptCost: 4 });
  await enableAuth(auth);
  for (const user of ['root', 'nobody']) await expect(auth.authenticate(user, 'x')).rejects.toThrow();
  expect(compared.map((hash) => hash.slice(4, 6))).toEqual(['12', '12']);
});

test('thousands of streams are told of changes over several turns, and all hear of the last', async () => {
  const clock = new ManualClock();
  const { auth } = memoryAuth({ clock });
  const heard = new Array<number>(5_000).fill(0);
  for (const index of heard.keys())
    auth.onChange(() => (heard[index] = auth.accounts.unsortedRoles().length));
  await auth.administration.addRole('first');
  expect(heard.filter((roles) => roles > 0).length).toBeLessThanOrEqual(limits.step_keys);
  await auth.administration.addRole('second');
  await clock.settle();
  expect(new Set(heard)).toEqual(new Set([2]));
});
