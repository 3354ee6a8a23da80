/**
 * `edgestore import` and `edgestore export` with the real kine.
 *
 *   node e2e/kine/import.ts [--only REGEXP] [--kine PROGRAM]
 *
 * --kine is another release of kine.
 */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { readFileSync, readdirSync, rmSync, statSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { TxnRequest, TxnResponse } from '../../datastore/api/generated/etcdserverpb/rpc.ts';
import { killedKine, type KineRow } from '../../datastore/cli/kine/testing.ts';
import { keysOf, withPrefix } from '../../datastore/cli/mirror/keys.ts';
import { StoreClient } from '../../datastore/cli/mirror/store-client.ts';
import { flagsOf } from '../../hack/image/executables.ts';
import { edgestoreCluster, edgestoreMain } from '../support/edgestore.ts';
import { LOOPBACK, freePort } from '../support/ports.ts';
import { Program, run } from '../support/process.ts';
import { runOnly, step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { tool } from '../tools/tools.ts';

const { values } = parseArgs({ options: { only: { type: 'string' }, kine: { type: 'string' } } });
runOnly(values.only);

const OBJECTS = 100_000;
const LIMIT = { seconds: 60, mib: 256 };
/** Makes a command print its peak memory in KiB. */
const REPORT_MEMORY =
  "--import=data:text/javascript,process.on('exit',()=>console.log('peak',process.resourceUsage().maxRSS))";

/** A directory, and the servers in it. */
class Bench extends AsyncDisposableStack {
  readonly dir = this.use(TempDir.create('kine'));
  readonly database = `${this.dir.mkdir('db')}/state.db`;

  client(address: string): StoreClient {
    const client = new StoreClient({ address, tls: false }, { caFile: '', certFile: '', keyFile: '' });
    return this.adopt(client, () => client.close());
  }

  async replica(): Promise<{ client: StoreClient; address: string; pid: number }> {
    const cluster = await edgestoreCluster({ dir: this.use(TempDir.create('kine-replica')) });
    await this.use(cluster).start();
    const { endpoint, pid } = cluster.members[0]!;
    const address = new URL(endpoint).host;
    return { client: this.client(address), address, pid: pid! };
  }

  /** Without --endpoint, kine uses db/state.db. @param from what `edgestore import` takes */
  async kine(from: string): Promise<{ client: StoreClient; program: Program }> {
    const program = new Program({
      name: 'kine',
      command: values.kine ?? tool('kine'),
      args: [`--listen-address=${from}`, '--metrics-bind-address=0'],
      cwd: this.dir.path,
      logFile: this.dir.join('kine.log'),
    });
    this.defer(async () => void (await program.stop()));
    program.start();
    await program.waitForLine('Kine available at', 120_000);
    return { client: this.client(from), program };
  }
}

const edgestore = (...args: string[]): ReturnType<typeof run> =>
  run(process.execPath, [...flagsOf('edgestore'), REPORT_MEMORY, edgestoreMain(), ...args], {
    timeoutMs: 300_000,
  });

async function succeed(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await edgestore(...args);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** kine takes only the transactions of kube-apiserver. @param value null: deletes the key */
async function write(kine: StoreClient, name: string, value: string | null, lease = 0n): Promise<void> {
  const key = Buffer.from(name);
  const revision = (await kine.range({ key })).kvs[0]?.mod_revision ?? 0n;
  const request = TxnRequest.fromPartial({
    compare: [{ key, target: 2, target_union: { $case: 'mod_revision', value: revision } }],
    success: [
      value === null
        ? { request: { $case: 'request_delete_range', value: { key } } }
        : { request: { $case: 'request_put', value: { key, value: Buffer.from(value), lease } } },
    ],
    failure: revision === 0n ? [] : [{ request: { $case: 'request_range', value: { key } } }],
  });
  assert.ok((await kine.call('KV/Txn', TxnRequest, TxnResponse, request)).succeeded);
}

/** Writes keys with a history. @returns "VALUE TTL" by key */
async function fill(kine: StoreClient): Promise<Map<string, string>> {
  const expected = new Map([['/registry/health', '{"health":"true"} 0']]);
  const set = async (key: string, value: string | null, ttl = 0n): Promise<void> => {
    await write(kine, key, value, ttl);
    if (value === null) expected.delete(key);
    else expected.set(key, `${value} ${ttl}`);
  };
  await set('/bootstrap/0123456789ab', 'encrypted');
  for (let i = 0; i < 450; i++) await set(`/registry/configmaps/default/c${i}`, `first ${i}`);
  for (let i = 0; i < 20; i++) await set(`/registry/events/default/e${i}`, `event ${i}`, 3_660n);
  await set('/registry/configmaps/default/c1', 'second');
  await set('/registry/configmaps/default/c2', null);
  await set('/registry/configmaps/default/grüße_%', '');
  if (values.kine === undefined) await set('without a slash', 'kept');
  return expected;
}

async function contents(replica: StoreClient): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for await (const { key, value, lease } of keysOf(replica, withPrefix(''), 0n))
    found.set(String(key), `${value} ${lease === 0n ? 0 : await replica.leaseTtl(lease)}`);
  return found;
}

const digests = (dir: string): string[] =>
  readdirSync(dir).map(
    (name) =>
      `${name} ${createHash('sha256')
        .update(readFileSync(`${dir}/${name}`))
        .digest('hex')}`,
  );

await step('a running kine, at a Unix socket, with an old database', async () => {
  await using bench = new Bench();
  killedKine(bench.database, []);
  const from = `unix://${bench.dir.join('kine.sock')}`;
  const [kine, replica] = [await bench.kine(from), await bench.replica()];
  const expected = await fill(kine.client);
  const command = ['import', '--endpoint', replica.address, '--from'];
  await succeed(...command, from, '--prefix', '/');
  assert.deepEqual(
    await contents(replica.client),
    new Map([...expected].filter(([key]) => key.startsWith('/'))),
  );

  await write(kine.client, '/registry/configmaps/default/c3', null);
  expected.delete('/registry/configmaps/default/c3');
  await succeed(...command, from, '--resume');
  assert.deepEqual(await contents(replica.client), expected);
  assert.match((await edgestore(...command, bench.database, '--resume')).stderr, /is in use/);
  assert.match((await edgestore(...command, from, '--follow')).stderr, /--follow is not for kine/);
});

await step('the database of a killed kine, back into kine, and from there again', async () => {
  await using bench = new Bench();
  const from = `${LOOPBACK}:${await freePort()}`;
  const [kine, replica] = [await bench.kine(from), await bench.replica()];
  const expected = await fill(kine.client);
  kine.program.kill();
  await kine.program.wait();
  assert.ok(statSync(`${bench.database}-wal`).size > 0);
  const files = digests(bench.dir.join('db'));
  await succeed('import', '--endpoint', replica.address, '--from', bench.database);
  assert.deepEqual(await contents(replica.client), expected);
  assert.deepEqual(digests(bench.dir.join('db')), files);

  const brief = Buffer.from('/registry/events/default/brief');
  await replica.client.grantLease(77n, 10n);
  await replica.client.put(brief, brief, 77n);
  for (const name of readdirSync(bench.dir.join('db'))) rmSync(bench.dir.join('db', name));
  const revision = await replica.client.revision();
  await succeed('export', '--endpoint', replica.address, '--to', bench.database);
  const { client } = await bench.kine(from);
  const [exported] = (await client.range({ key: brief })).kvs;
  assert.ok(exported!.mod_revision > revision);
  await until(
    'kine lets the key expire',
    60,
    async () => (await client.range({ key: brief })).kvs.length === 0,
  );
  await write(client, '/registry/configmaps/default/c1', 'third');
  expected.set('/registry/configmaps/default/c1', 'third 0');

  const next = await bench.replica();
  await succeed('import', '--endpoint', next.address, '--from', from);
  assert.deepEqual(await contents(next.client), expected);
  assert.ok((await next.client.range({ key: brief })).header!.revision > exported!.mod_revision);
});

function* objects(): Generator<KineRow> {
  for (let i = 0; i < OBJECTS; i++) {
    const isEvent = i % 10 === 0;
    const name = `/registry/${isEvent ? 'events' : 'secrets'}/shop-${i % 97}/object-${i}`;
    yield { name, value: randomBytes(2_048), lease: isEvent ? 3_660 : 0 };
  }
}

for (const source of ['state.db', 'a running kine'])
  await step(`100,000 objects of 2 KiB from ${source} take at most a minute and 256 MiB`, async () => {
    await using bench = new Bench();
    killedKine(bench.database, objects());
    const from = source === 'state.db' ? bench.database : `unix://${bench.dir.join('kine.sock')}`;
    if (from !== bench.database) await bench.kine(from);
    const replica = await bench.replica();
    const startMs = performance.now();
    const printed = await succeed('import', '--endpoint', replica.address, '--from', from);
    const seconds = Math.round((performance.now() - startMs) / 1_000);
    const mibOf = (pattern: RegExp, text: string): number =>
      Math.round(Number(pattern.exec(text)![1]) / 1_024);
    const commandMib = mibOf(/^peak (\d+)/m, printed);
    const replicaMib = mibOf(/VmHWM:\s*(\d+)/, readFileSync(`/proc/${replica.pid}/status`, 'utf8'));
    const figures = `${seconds} s; the command took ${commandMib} MiB, and the replica ${replicaMib} MiB`;
    const { count } = await replica.client.range({ ...withPrefix('/registry/'), count_only: true });
    // A running kine adds /registry/health.
    assert.equal(Number(count), from === bench.database ? OBJECTS : OBJECTS + 1);
    assert.ok(seconds <= LIMIT.seconds && Math.max(commandMib, replicaMib) <= LIMIT.mib, figures);
    return figures;
  });
