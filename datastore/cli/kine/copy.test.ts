/** Import, export and the takeover of K3s, with a real replica. */
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { ReplicaProcesses, get, post, put } from '../../testing/replica-processes.ts';
import { freePort, replicaUrls, type ReplicaUrls } from '../../testing/replica-urls.ts';
import { exportKeys } from '../export.ts';
import { importKeys } from '../import.ts';
import { site } from '../site.ts';
import { SiteInstallation } from '../site/installation.ts';
import { takeOverK3s } from '../site/k3s-takeover.ts';
import { K3S_CONFIG, K3S_DB_DIR } from '../site/layouts.ts';
import { targetFrom } from '../target.ts';
import { KineDatabase } from './database.ts';
import { killedKine, type KineRow } from './testing.ts';

const processes = new ReplicaProcesses();
let replica: ReplicaUrls;
beforeAll(async () => {
  replica = await replicaUrls('a');
  await processes.start(replica, [replica], ['--max-txn-ops=16']);
});
afterAll(() => processes.close());

const newPath = (): string => join(mkdtempSync(join(processes.dir, 'db-')), 'state.db');

async function run(command: typeof importKeys, ...args: string[]): Promise<string> {
  const lines: string[] = [];
  expect(await command([...args, '--endpoint', replica.client], {}, (line) => lines.push(line))).toBe(0);
  return lines.join('\n');
}

const importRows = (rows: readonly KineRow[], ...flags: string[]): Promise<string> =>
  run(importKeys, '--from', killedKine(newPath(), rows), ...flags);

test('keys, values and times to live survive an import and an export, and revisions grow', async () => {
  const rows = Array.from({ length: 40 }, (_, i) => ({
    name: `/k/${i + 10}`,
    value: `v${i}`,
    lease: (i % 3) * 600,
  }));
  expect(await importRows(rows)).toContain('40 keys are equal at revision 41');
  expect(await post(replica, 'lease/timetolive', { ID: 1_200 })).toMatchObject({ grantedTTL: '1200' });
  await expect(importRows(rows)).rejects.toThrow('has keys already');

  const { header } = await put(replica, '/k/empty', '');
  const path = newPath();
  await run(exportKeys, '--to', path);
  expect([readdirSync(dirname(path)), statSync(path).mode & 0o777]).toEqual([['state.db'], 0o600]);
  const exported = new KineDatabase(path);
  const state = await exported.state();
  const keys = await Array.fromAsync(state.keys(), (kv) => `${kv.key} ${kv.value} ${kv.lease}`);
  exported.close();
  expect(keys).toEqual([...rows.map(({ name, value, lease }) => `${name} ${value} ${lease}`), '/k/empty  0']);
  expect(state.revision).toBeGreaterThan(BigInt(header.revision));
});

test('--resume with --prefix deletes only the keys with that prefix that kine does not have', async () => {
  for (const key of ['/r/gone', '/other']) await put(replica, key, 'mine');
  await importRows(
    [
      { name: '/r/new', value: 'x' },
      { name: '/s', value: 'x' },
    ],
    '--resume',
    '--prefix=/r/',
  );
  const values = await Promise.all(['/r/gone', '/r/new', '/other', '/s'].map((key) => get(replica, key)));
  expect(values).toEqual([undefined, 'x', 'mine', undefined]);
});

test('--resume compacts the history of a store whose revision is above that of kine already', async () => {
  await put(replica, '/h/own', 'first');
  const { header } = await put(replica, '/h/own', 'second');
  await importRows([{ name: '/h/new' }], '--resume', '--prefix=/h/');
  const { message } = await post(replica, 'kv/range', { key: btoa('/h/own'), revision: header.revision });
  expect(message).toBe('etcdserver: mvcc: required revision has been compacted');
});

test('a source without keys to copy is refused, and the store keeps its own', async () => {
  await put(replica, '/typo/mine', 'mine');
  await expect(importRows([], '--resume')).rejects.toThrow('has no keys');
  await expect(importRows([{ name: '/k' }], '--prefix=/kk')).rejects.toThrow('no keys with the prefix "/kk"');
  expect(await get(replica, '/typo/mine')).toBe('mine');
});

test('a value that is too large fails the import, which names its key', async () => {
  const rows = [{ name: '/l/a' }, { name: '/l/large', value: Buffer.alloc(2_500_000) }];
  await expect(importRows(rows, '--prefix=/l/')).rejects.toThrow(/"\/l\/large".*--max-request-bytes/);
});

test('an export does not write beside the log of another database', async () => {
  const path = newPath();
  writeFileSync(`${path}-wal`, 'old');
  await expect(run(exportKeys, '--to', path)).rejects.toThrow(`first move away ${path}-wal`);
});

test.each([
  ['missing.db', 'there is no file'],
  ['unix:///no/such/kine.sock', 'there is no socket'],
])('the source %s is refused', (from, message) =>
  expect(run(importKeys, '--from', from)).rejects.toThrow(message),
);

describe('site init on a K3s server', () => {
  function server(files: Record<string, string> = {}): string {
    const root = mkdtempSync(join(processes.dir, 'root-'));
    killedKine(join(root, K3S_DB_DIR, 'state.db'), [], [{ name: '/bootstrap/ab', value: 'keys' }]);
    // K3s writes this file also if it uses SQLite.
    for (const [path, text] of Object.entries({ [`${K3S_DB_DIR}/etcd/name`]: 'a', ...files })) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    }
    return root;
  }

  async function init(root: string, ...flags: string[]): Promise<string> {
    const lines: string[] = [];
    const args = ['init', '--name=a', '--address=192.0.2.1', '--layout=k3s', `--root=${root}`, ...flags];
    await site(args, (line) => lines.push(line));
    return lines.join('\n');
  }

  test('a dry run prints the plan first, and writes nothing', async () => {
    const root = server();
    expect(await init(root, '--dry-run')).toMatch(/^This machine has a K3s server on SQLite[^]*50-edgestore/);
    expect(readdirSync(root)).toEqual(['var']);
  });

  test.each([
    [{ [`${K3S_DB_DIR}/state.db-wal`]: 'damaged' }, '-wal is damaged'],
    [{ [`${K3S_DB_DIR}/etcd/member/wal/0.wal`]: '' }, 'embedded etcd'],
    [{ '/etc/systemd/system/k3s.service.env': "K3S_DATASTORE_ENDPOINT='mysql://'" }, 'another datastore'],
    [{ '/etc/rancher/k3s/config.yaml': 'data-dir: /k3s', '/k3s/server/db/state.db': '' }, '/k3s/server/db'],
    [
      {
        '/etc/systemd/system/k3s.service': "server \\\n\t'-d' \\\n\t'/k3s' \\\n",
        '/k3s/server/db/state.db': '',
      },
      '/k3s/server/db',
    ],
    [{ [K3S_CONFIG]: 'mine' }, 'another installation'],
  ])('nothing is installed with %j', async (files, message) => {
    const root = server(files);
    await expect(init(root)).rejects.toThrow(message);
    expect(existsSync(join(root, 'etc/edgestore/site/settings.json'))).toBe(false);
  });

  test('K3s that has gone back to SQLite is not given the old data of the replica', async () => {
    const root = mkdtempSync(join(processes.dir, 'root-'));
    await init(root);
    const database = killedKine(join(root, K3S_DB_DIR, 'state.db'), [{ name: '/registry/newer' }]);
    rmSync(join(root, K3S_CONFIG));
    const apply = (): Promise<number> => site(['apply', `--root=${root}`], () => {});
    await expect(init(root)).rejects.toThrow('K3s may have gone back to SQLite');
    await expect(apply()).rejects.toThrow('K3s may have gone back to SQLite');
    expect(existsSync(join(root, K3S_CONFIG))).toBe(false);

    renameSync(dirname(database), `${dirname(database)}.old`);
    await apply();
    expect(existsSync(join(root, K3S_CONFIG))).toBe(true);
  });

  test('K3s stays on SQLite until the copy is verified, and nothing is copied after that', async () => {
    const root = server();
    const installation = new SiteInstallation(root, false, () => {});
    const takeOver = (settings: ReturnType<SiteInstallation['settings']>, endpoint: string): Promise<void> =>
      takeOverK3s(installation, settings, installation.keys(), async () =>
        targetFrom({ endpoint, timeout: '30' }, {}),
      );
    // A command that has ended before its replica has started.
    await init(join(root, 'fresh'));
    const fresh = new SiteInstallation(join(root, 'fresh'), false, () => {});
    const pending = { ...fresh.settings(), isTakingOver: true };
    await installation.install(pending, fresh.keys());

    await expect(takeOver(pending, `127.0.0.1:${await freePort()}`)).rejects.toThrow('K3s still uses SQLite');
    await expect(site(['apply', `--root=${root}`], () => {})).rejects.toThrow('has not finished');
    expect(existsSync(join(root, K3S_CONFIG))).toBe(false);

    await takeOver(pending, replica.client);
    expect([await get(replica, '/bootstrap/ab'), existsSync(join(root, K3S_CONFIG))]).toEqual(['keys', true]);
    expect(installation.settings().isTakingOver).toBeUndefined();

    // The power fails before the settings are saved, and K3s starts.
    await installation.install(pending, fresh.keys());
    await put(replica, '/bootstrap/ab', 'newer');
    await takeOver(pending, replica.client);
    await init(root);
    expect(await get(replica, '/bootstrap/ab')).toBe('newer');
  });
});
