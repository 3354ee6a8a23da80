/**
 * Patroni keeps the lock of a PostgreSQL cluster in a quorum group. Each of three hosts has a member, and two
 * have a database. Under every fault there is at most one primary, and no committed row is lost. Needs root,
 * and `e2e/tools/debian.sh patroni`.
 *
 *   node e2e/group/patroni/main.ts [--store quorum|etcd|group] [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { isolate } from '../../robustness/slow-links/network.ts';
import { Hosts } from '../../support/hosts.ts';
import { hasFailed, runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { Trio } from '../trio.ts';
import { Application } from './application.ts';
import { Database } from './database.ts';

/** Patroni's lock lasts 30 s and is looked at every 10 s. A wrong promotion has this long to happen. */
const FAULT_MS = 55_000;
const HOST_WITHOUT_DATABASE = 2;

const { values } = parseArgs({
  options: { store: { type: 'string', default: 'quorum' }, only: { type: 'string' } },
});
runOnly(values.only);
isolate();
const hosts = new Hosts(3);
await using dir = TempDir.create('group-patroni');
chmodSync(dir.path, 0o711);
await using trio = await Trio.start(values.store, dir, hosts);
await using first = new Database(hosts, 0, trio.cluster.endpoints, dir);
await using second = new Database(hosts, 1, trio.cluster.endpoints, dir);
const otherThan = (database: Database): Database => (database === first ? second : first);

/** Waits until Patroni has recorded a synchronous standby, which it may promote, and returns the primary. */
function whole(): Promise<Database> {
  const look = async (): Promise<Database | false> => {
    const primary = (await first.isPrimary()) ? first : second;
    const standby = otherThan(primary).name;
    const streams = await primary.query(
      "select application_name from pg_stat_replication where sync_state = 'sync'",
    );
    const { kvs } = await trio.any(0).range('/service/shop/sync', '');
    const recorded = JSON.parse(kvs[0]?.value.toString() ?? '{}') as { sync_standby?: string };
    return streams?.[0] === standby && recorded.sync_standby === standby && primary;
  };
  return until('there is a primary with a synchronous standby', 240, look, 1_000);
}

async function cutOff(cut: readonly number[], work: () => Promise<unknown>): Promise<void> {
  for (const host of cut) hosts.cut(host);
  try {
    await Promise.all([work(), sleep(FAULT_MS)]);
  } finally {
    hosts.heal();
  }
}

/** @returns what tells a server that has gone on from one that was demoted, which takes a restart */
const startOf = (database: Database): Promise<string[]> =>
  until(`${database.name} answers`, 60, () => database.query('select pg_postmaster_start_time()'));

async function under(
  name: string,
  expected: 'keeps its role' | 'steps down',
  fault: (primary: Database, application: Application) => Promise<void>,
): Promise<void> {
  await step(`${name}: the primary ${expected}, and no committed row is lost`, async () => {
    const primary = await whole();
    const started = await startOf(primary);
    await using application = new Application(first, second);
    await application.commits();
    await fault(primary, application);
    await trio.leader();
    const primaryNow = await whole();
    await application.commits();
    const summary = await application.check(primaryNow);
    if (expected === 'keeps its role') {
      assert.equal(primaryNow.name, primary.name);
      assert.deepEqual(await startOf(primary), started, `${primary.name} was demoted for a while`);
    }
    return `${summary}; the primary was ${primary.name}, and is ${primaryNow.name}`;
  });
}

const stepsDown = (primary: Database): Promise<unknown> =>
  until(
    `${primary.name} is a standby`,
    120,
    async () => (await primary.query('select pg_is_in_recovery()'))?.[0] === 't',
    1_000,
  );

assert.ok(await (await whole()).query('create table orders (id uuid primary key)'));

for (const fault of ['killed', 'paused'] as const)
  await under(`the store's leader is ${fault}`, 'keeps its role', async (_, application) =>
    trio.without(await trio.leader(), fault, () => Promise.all([application.commits(), sleep(FAULT_MS)])),
  );

await under('the host of the standby is cut off', 'keeps its role', (primary, application) =>
  cutOff([otherThan(primary).host], () => application.commits()),
);

await under('the host without a database is cut off', 'keeps its role', (_, application) =>
  cutOff([HOST_WITHOUT_DATABASE], () => application.commits()),
);

await under('the host of the primary is cut off', 'steps down', async (primary, application) => {
  await cutOff([primary.host], async () => {
    await until('the standby is promoted', 120, () => otherThan(primary).isPrimary(), 1_000);
    await Promise.all([stepsDown(primary), application.commits()]);
    // Patroni 3.0.2 asks for a serializable read, so the member beside it still shows it as the holder of the
    // lock. If the link returns at that moment, it overwrites the lock without a condition.
    await primary.kill();
  });
  await trio.leader();
  primary.patroni.start();
});

await under('all hosts are cut off', 'steps down', (primary) =>
  cutOff([first.host, second.host], () => stepsDown(primary)),
);

for (const { name, patroni } of hasFailed() ? [first, second] : [])
  console.log(`--- end of the log of ${name}\n${patroni.tail(40)}`);
