/** The npm package etcd3. It is published without its tests, so these follow the examples of its manual. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Etcd3, EtcdLockFailedError, EtcdPermissionDeniedError, Range, type IKeyValue } from 'etcd3';
import type { Library, LibraryResult } from './library.ts';

const EXAMPLE_TIMEOUT_MS = 60_000;

type Example = (client: Etcd3, connect: (user: string) => Etcd3) => Promise<void>;

const examples: Record<string, Example> = {
  async 'keys in a namespace'(client) {
    const namespace = client.namespace('app/');
    await namespace.put('a').value('1');
    assert.deepEqual(await client.getAll().prefix('app').strings(), { 'app/a': '1' });
    assert.equal((await namespace.delete().all()).deleted, '1');
  },
  async transaction(client) {
    const create = () => client.if('once', 'Create', '==', 0).then(client.put('once').value('')).commit();
    assert.deepEqual([(await create()).succeeded, (await create()).succeeded], [true, false]);
  },
  async 'software transactions that conflict'(client) {
    await client.put('sum').value(0);
    const add = (amount: number) =>
      client
        .stm({ retries: 10 })
        .transact(async (tx) => tx.put('sum').value((await tx.get('sum').number())! + amount));
    await Promise.all([1, 2, 3, 4].map(add));
    assert.equal(await client.get('sum').number(), 10);
  },
  async watch(client) {
    const watcher = await client.watch().key('watched').create();
    const [[event]] = await Promise.all([once(watcher, 'put'), client.put('watched').value('new')]);
    assert.equal((event as IKeyValue).value.toString(), 'new');
    await watcher.cancel();
  },
  async lease(client) {
    const lease = client.lease(10);
    await lease.put('leased').value('');
    await once(lease, 'keepaliveSucceeded');
    await lease.revoke();
    assert.equal(await client.get('leased').exists(), false);
  },
  async lock(client) {
    await client.lock('lock').do(() => assert.rejects(client.lock('lock').acquire(), EtcdLockFailedError));
    assert.equal(await client.lock('lock').do(() => 'free'), 'free');
  },
  async election(client) {
    const election = client.election('job');
    const first = await election.campaign('first').wait();
    const observer = await election.observe();
    assert.equal(observer.leader(), 'first');
    const second = election.campaign('second');
    await Promise.all([second.wait(), first.resign()]);
    while (observer.leader() !== 'second') await once(observer, 'change');
    await observer.cancel();
    await second.resign();
  },
  async 'users and roles'(client, connect) {
    const role = await client.role('writer').create();
    await role.grant({ permission: 'Readwrite', range: Range.prefix('own/') });
    await (await client.user('alice').create('hers')).addRole(role);
    const alice = connect('alice:hers');
    await alice.put('own/a').value('');
    await assert.rejects(alice.put('other').value('').exec(), EtcdPermissionDeniedError);
    // This ends her token, and the library must recognize the error and log in again.
    await client.user('alice').setPassword('hers');
    await alice.put('own/b').value('');
  },
};

export const npmClient: Library = {
  name: 'npm etcd3',
  async test({ env }) {
    const clients: Etcd3[] = [];
    const connect = (user: string): Etcd3 => {
      const [username = '', password = ''] = user.split(':');
      const credentials = { rootCertificate: readFileSync(env.ETCDCTL_CACERT) };
      // Node does not send an IP address as the name of a TLS server.
      const hosts = env.ETCDCTL_ENDPOINTS.replace('127.0.0.1', 'localhost');
      clients.push(new Etcd3({ hosts, credentials, auth: { username, password } }));
      return clients.at(-1)!;
    };
    const results: LibraryResult[] = [];
    for (const [name, example] of Object.entries(examples)) {
      const outcome = example(connect(env.ETCDCTL_USER), connect).then(() => '', String);
      const reason = await Promise.race([outcome, sleep(EXAMPLE_TIMEOUT_MS, 'timed out', { ref: false })]);
      results.push({ name, status: reason === '' ? 'pass' : 'fail', reason });
    }
    for (const client of clients) client.close();
    return results;
  },
};
