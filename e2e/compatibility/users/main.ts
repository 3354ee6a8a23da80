/**
 * Users and roles: responses as those of etcd, and the result of changes that disconnected replicas make.
 *
 *   node e2e/compatibility/users/main.ts [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { edgestoreCluster, edgestoreMain } from '../../support/edgestore.ts';
import { etcdCluster } from '../../support/etcd.ts';
import { fetch } from '../../support/fetch.ts';
import type { Cluster, EtcdLike } from '../../support/member.ts';
import { run } from '../../support/process.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { requests, type UserRequest } from './requests.ts';

const { values } = parseArgs({ options: { only: { type: 'string' } } });
runOnly(values.only);

/** Sends requests to one server, with the tokens that it has given to users. */
class Gateway {
  readonly #endpoint: string;
  readonly #tokens = new Map<string, string>();

  constructor({ endpoint }: EtcdLike) {
    this.#endpoint = endpoint;
  }

  /** @returns status and body, without what differs between any two servers */
  async send([path, body = {}, user]: UserRequest): Promise<string> {
    const response = await fetch(`${this.#endpoint}/v3/${path}`, {
      method: 'POST',
      headers: user === undefined ? {} : { authorization: this.#tokens.get(user) ?? user },
      body: JSON.stringify(body),
    });
    const { header: _, token, ...rest } = (await response.json()) as Record<string, unknown>;
    if (typeof token === 'string') this.#tokens.set((body as { name: string }).name, token);
    return `${response.status} ${JSON.stringify({ ...rest, token: typeof token }, sorted)}`;
  }

  /** The same for a request that must succeed. */
  async change(...request: UserRequest): Promise<void> {
    const response = await this.send(request);
    assert.ok(response.startsWith('200 '), `${JSON.stringify(request)}: ${response}`);
  }
}

/**
 * Sorts fields and lists, and leaves out remaining times and the details of errors, which EdgeStore does not
 * send.
 */
const sorted = (name: string, value: unknown): unknown =>
  name === 'details' || name === 'TTL'
    ? undefined
    : name === 'keys' && Array.isArray(value)
      ? [...(value as string[])].sort()
      : typeof value === 'object' && value !== null && !Array.isArray(value)
        ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
        : value;

await step('the same requests get the same responses from etcd and EdgeStore', async () => {
  await using dir = TempDir.create('users');
  await using etcd = await etcdCluster({ dir });
  await using store = await edgestoreCluster({ dir });
  await Promise.all([etcd.start(), store.start()]);
  const [theirs, ours] = [etcd, store].map(({ members }) => new Gateway(members[0]!)) as [Gateway, Gateway];
  for (const request of requests) {
    const [expected, found] = await Promise.all([theirs.send(request), ours.send(request)]);
    assert.equal(found, expected, `${JSON.stringify(request)}: ${found} instead of ${expected}`);
  }
  return `${requests.length} requests`;
});

/** Starts three replicas with users, and the user alice, who may read the keys of the role reader. */
async function withUsers(cluster: Cluster): Promise<Gateway[]> {
  await cluster.start();
  const gateways = cluster.members.map((member) => new Gateway(member));
  const [a, b, c] = gateways as [Gateway, Gateway, Gateway];
  // Each request goes to another replica, which must know the one before.
  await a.change('auth/user/add', { name: 'root', password: 'r' });
  await b.change('auth/user/grant', { user: 'root', role: 'root' });
  await c.change('auth/role/add', { name: 'reader' });
  await a.change('auth/role/grant', { name: 'reader', perm: { permType: 'READ', key: 'YQ==' } });
  await b.change('auth/user/add', { name: 'alice', password: 'a' });
  await c.change('auth/user/grant', { user: 'alice', role: 'reader' });
  await a.change('auth/enable');
  return gateways;
}

const rootLogin = { name: 'root', password: 'r' };

await step('a revoked permission wins over a replica that extends it alone', async () => {
  await using dir = TempDir.create('users');
  await using cluster = await edgestoreCluster({ dir, members: 3 });
  const [first, second, third] = cluster.members as [EtcdLike, EtcdLike, EtcdLike];
  const [a, b, c] = (await withUsers(cluster)) as [Gateway, Gateway, Gateway];
  const read: UserRequest = ['kv/range', { key: 'YQ==' }, 'alice'];
  for (const gateway of [a, b, c]) {
    assert.ok(
      (await gateway.send(['kv/range', { key: 'YQ==' }])).includes('user name is empty'),
      'not enabled',
    );
    await gateway.change('auth/authenticate', { name: 'alice', password: 'a' });
    await gateway.change('auth/authenticate', rootLogin);
    await gateway.change(...read);
  }
  await third.kill();
  await a.change('auth/role/revoke', { role: 'reader', key: 'YQ==' }, 'root');
  assert.ok((await b.send(read)).includes('permission denied'), 'revoked at one replica only');
  await Promise.all([first.kill(), second.kill()]);
  await third.start();
  await c.change(...read);
  await c.change('auth/role/grant', { name: 'reader', perm: { permType: 'READWRITE', key: 'YQ==' } }, 'root');
  await c.change('auth/user/add', { name: 'bob', password: 'b' }, 'root');
  await Promise.all([first.start(), second.start()]);
  for (const gateway of [a, b, c]) {
    for (
      let tries = 0;
      !(await gateway.send(['auth/user/get', { name: 'bob' }, 'root'])).startsWith('200');
      tries++
    ) {
      assert.ok(tries < 100, 'the replicas do not converge');
      await sleep(200);
    }
    assert.ok((await gateway.send(read)).includes('permission denied'), 'the permission is back');
  }
  const { stdout } = await run(process.execPath, [
    ...[edgestoreMain(), 'conflicts', '--endpoints', first.endpoint.replace('http://', '')],
    ...['-o', 'json'],
  ]);
  const [replica] = JSON.parse(stdout) as { conflicts: { key: string; rule: string }[] }[];
  const found = replica!.conflicts.map(({ key, rule }) => `${rule} ${key.split('/').slice(2, 4).join('/')}`);
  assert.ok(found.includes('delete permission/reader'), `conflicts: ${found.join(', ')}`);
  assert.ok(found.includes('disconnected user/'), `conflicts: ${found.join(', ')}`);
  return found.join(', ');
});
