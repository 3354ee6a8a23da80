/**
 * Kills a server under load again and again. No acknowledged write may be lost, revisions must never
 * decrease, and every watcher must resume without gaps and duplicates.
 *
 *   node e2e/robustness/kill9/main.ts [--kills 200] [--seed N] [--store edgestore|etcd]
 *
 * The cluster has one member. After every restart, the keys are compared with what writers know before they
 * write again. At the end, everything is compared with the whole history. A seed repeats the requests and
 * kills, but not their timing.
 */
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { etcdCluster } from '../../support/etcd.ts';
import { fetch } from '../../support/fetch.ts';
import { check } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { Random } from '../../compatibility/differential/random.ts';
import { Ballast, FilesSeen, namesChanged } from './ballast.ts';
import { Ledger, RECORDED } from './ledger.ts';
import { Rpc } from '../shared/rpc.ts';
import { verifyHistory, verifyPast, verifyWatcher } from './verify.ts';
import { Watcher, type Interest } from './watcher.ts';
import { Writer, type Session } from './writer.ts';

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '200' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    store: { type: 'string', default: 'edgestore' },
    writers: { type: 'string', default: '12' },
  },
});
const kills = Number(values.kills);
const seed = Number(values.seed);
const random = new Random(seed);
const started = Date.now();
console.log(`kill9: ${values.store}, ${kills} kills, seed ${seed}`);

await using dir = TempDir.create('kill9');
await using cluster = await (values.store === 'etcd' ? etcdCluster : edgestoreCluster)({ dir });
const server = cluster.members[0];
if (server === undefined) throw new Error('the cluster has no member');
const ledger = new Ledger();

const interest = (name: string, key: string, end: string, more: Partial<Interest> = {}): Interest => ({
  name,
  key,
  end,
  prevKv: false,
  progress: false,
  slow: false,
  ...more,
});
const interests: Interest[] = [
  interest('everything', RECORDED.key, RECORDED.end, { prevKv: true }),
  interest('everything with progress', RECORDED.key, RECORDED.end, { progress: true }),
  interest('everything, slow', RECORDED.key, RECORDED.end, { slow: true, prevKv: true }),
  interest('prefix', '/w/1/', '/w/10', { prevKv: true }),
  interest('prefix with progress', '/w/2/', '/w/20', { progress: true }),
  interest('one key', '/w/3/005', ''),
  interest('one key with progress', '/w/3/006', '', { progress: true, prevKv: true }),
  interest('a key without writes', '/nothing', '', { progress: true }),
];
const watchers = interests.map((each, i) => new Watcher(each, 1, ledger, new Random(seed + 1_000 + i)));
/** Collects the whole history. It reads before each compaction and at the end. */
const auditor = new Watcher(
  interest('auditor', RECORDED.key, RECORDED.end, { prevKv: true, progress: true }),
  1,
  ledger,
  random,
);
const writers = Array.from(
  { length: Number(values.writers) },
  (_, i) => new Writer(String(i), ledger, new Random(seed + i), 40),
);
const ballast = new Ballast();
const files = new FilesSeen();
let compacted = 0;
let audits = 0;

/** Waits until watchers have received all events up to `revision`. */
async function caughtUp(those: readonly Watcher[], revision: number): Promise<void> {
  const deadline = Date.now() + 60_000;
  while (those.some((watcher) => watcher.progressed < revision && watcher.next <= revision)) {
    if (Date.now() > deadline) {
      for (const watcher of those)
        if (watcher.progressed < revision && watcher.next <= revision)
          ledger.problem(
            `watcher ${watcher.interest.name}: after 60 s it has only the events before ` +
              `${watcher.next}; expected: up to ${revision}`,
          );
      return;
    }
    for (const watcher of those) watcher.askProgress();
    await sleep(20);
  }
}

/** Waits until all watchers are up to date, then compacts an earlier revision. */
async function compact(rpc: Rpc, revision: number): Promise<void> {
  auditor.connect(rpc);
  await caughtUp([...watchers, auditor], revision);
  auditor.disconnect();
  const target = revision - random.below(500);
  if (target <= compacted) return;
  await rpc.compact(target);
  compacted = target;
  audits++;
}

/** Runs the clients until the server is killed. */
async function runUntilKill(number: number, rpc: Rpc): Promise<void> {
  const revision = await ledger.check(rpc, '/w/');
  await ballast.check(rpc, ledger);
  for (const watcher of watchers) watcher.connect(rpc);
  if (number % 5 === 4) await compact(rpc, revision);
  const session: Session = { rpc, over: false };
  const writing = [...writers, ballast].map((writer) => writer.run(session));
  await sleep(30 + random.below(number % 10 === 9 ? 2_500 : 700));
  if (random.chance(40)) {
    // Few kills would hit the cleaning and the checkpoints that come by themselves.
    fetch(`${server?.endpoint}/v3/maintenance/defragment`, { method: 'POST', body: '{}' }).catch(() => {});
    await namesChanged(server!.dataDir, 1 + random.below(12));
  }
  session.over = true;
  await server?.kill();
  files.look(server!.dataDir);
  await Promise.all(writing);
  await Promise.all(watchers.map((watcher) => watcher.lost()));
}

let lease = 0n;
await server.start();
for (let number = 0; number < kills; number++) {
  const rpc = new Rpc(server.endpoint);
  if (number === 0) {
    lease = (await rpc.grant(86_400)).ID;
    ledger.see(Number((await rpc.put('/leased', 'held', lease)).header?.revision));
  }
  await runUntilKill(number, rpc);
  rpc.close();
  // Sometimes the server is killed again while it recovers.
  while (random.chance(15)) {
    const starting = server.start().catch(() => {});
    await sleep(random.below(500));
    await server.kill();
    await starting;
  }
  await server.start();
  if (number % 20 === 19)
    console.log(
      `${number + 1} kills, ${ledger.acked.length} acknowledged changes, revision ${ledger.seen}, ` +
        `${ledger.problems.length} violations, ${((Date.now() - started) / 1000).toFixed(0)} s`,
    );
}

const rpc = new Rpc(server.endpoint);
const last = await ledger.check(rpc, '/w/');
await ballast.check(rpc, ledger);
for (const watcher of [...watchers, auditor]) watcher.connect(rpc);
await caughtUp([...watchers, auditor], last);
for (const watcher of [...watchers, auditor]) watcher.disconnect();
verifyHistory(auditor.events, ledger);
for (const watcher of watchers) verifyWatcher(watcher, auditor.events, last, ledger);
await verifyPast(rpc, auditor.events, compacted, ledger, random, 20);
const held = await rpc.timeToLive(lease);
if (held.TTL <= 0n || held.TTL > 86_400n || held.keys.length !== 1)
  ledger.problem(
    `the lease has ${held.TTL} s and ${held.keys.length} keys left; expected: up to 86400 s and 1 key`,
  );
rpc.close();

const seconds = (Date.now() - started) / 1000;
const requests = writers.reduce((sum, writer) => sum + writer.requests, 0);
const events = watchers.reduce((sum, watcher) => sum + watcher.events.length, 0);
const resumed = watchers.reduce((sum, watcher) => sum + watcher.resumed, 0);
console.log(
  [
    `kill9: ${values.store}, seed ${seed}: ${kills} kills`,
    `${requests} requests`,
    `${ledger.acked.length} acknowledged changes`,
    `${ledger.unanswered} changes without a response that took effect`,
    `${events} events in ${resumed} watches`,
    `${audits} compactions`,
    `${files.count('journal')} journal files`,
    `${files.count('snapshot')} checkpoints`,
    `${files.count('records')} record files`,
    `${files.interruptions} kills while one was begun or replaced`,
    `revision ${last}`,
    `${seconds.toFixed(0)} s`,
    `${ledger.problems.length} violations`,
  ].join(', '),
);
await check(
  `after ${kills} kills, no acknowledged write is lost, and watchers have no gaps`,
  () => ledger.problems,
);
if (values.store === 'edgestore' && kills >= 20)
  await check('the rounds have crossed new journal files, checkpoints and cleaning', () =>
    (['journal', 'snapshot', 'records'] as const)
      .filter((kind) => files.count(kind) < 2)
      .map((kind) => `the kills have found ${files.count(kind)} ${kind} files`),
  );
