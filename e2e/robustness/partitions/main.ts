/**
 * Network partitions between real processes. A proxy between any two replicas cuts, pauses, delays and slows
 * down their link, and replicas are killed.
 *
 *   node e2e/robustness/partitions/main.ts [--seconds 90] [--replicas 3] [--seed N] [--report FILE]
 *
 * Clients write at every replica all the time, to their own keys and to shared ones. After all links are
 * healed, this must hold:
 *
 * - all replicas have the same keys and values;
 * - each key has the value of the acknowledged write with the highest stamp;
 * - every watcher has received each event once;
 * - no request was refused while a replica was cut off;
 * - memory is bounded.
 *
 * A seed repeats the requests and faults, but not their timing.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RangeResponse } from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { Random } from '../../compatibility/differential/random.ts';
import { PeerLinks } from '../../support/peer-links.ts';
import { freePorts } from '../../support/ports.ts';
import { check } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { EVERYTHING, type Rpc } from '../shared/rpc.ts';
import { Client, ownPrefix } from './client.ts';
import { Ledger } from './ledger.ts';
import { Nemesis } from './nemesis.ts';
import { report } from './report.ts';
import { Site } from './site.ts';
import { Watcher } from './watcher.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '90' },
    replicas: { type: 'string', default: '3' },
    clients: { type: 'string', default: '3' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    report: { type: 'string' },
  },
});
const count = Number(values.replicas);
const seed = Number(values.seed);
const DELAY_MS = 10;
/** A replica notices after 10 to 15 s that a peer does not respond. */
const SILENT_MS = 20_000;
const CONVERGE_MS = 180_000;
/**
 * For a store that starts with about 120 MiB, some megabytes of data, and the history of two COMPACTION
 * intervals.
 */
const MEMORY_MAX_MIB = 600;
/**
 * Clients write about 700 times a second, 1 KiB each. The interval must be at most a fifth of the run.
 * Otherwise memory shows how fast the machine is, not whether history is compacted.
 */
const COMPACTION = `${Math.max(1, Math.min(60, Math.floor(Number(values.seconds) / 5)))}s`;

/** Sampled during the run, to see afterwards what grew. EDGESTORE_E2E_KEEP=1 keeps the directory. */
const SAMPLED = new RegExp(
  `^(${[
    'nodejs_heap_size_used',
    'nodejs_external',
    'process_resident',
    'nodejs_eventloop_lag_(max|p99)',
    'edgestore_(peer_connected|peer_overflows|replication_unacked_ops|replication_lag|single_copy)',
    'edgestore_(gc_frontier|tombstones|disk_bytes|antientropy|full_sync|deltas_gap|digest)',
    'etcd_debugging_mvcc_(current|pending|slow|compact|keys)',
  ].join('|')})`,
);

const started = Date.now();
const seconds = (): number => (Date.now() - started) / 1_000;
console.log(`partitions: ${count} replicas, ${values.seconds} s, seed ${seed}`);

await using dir = TempDir.create('partitions');
const ports = await freePorts(count * 3);
const peers = ports.slice(0, count);
await using pairs = await PeerLinks.start(peers, ports.slice(count, count * 2), DELAY_MS);
const sites: Site[] = [];
await using cleanup = new AsyncDisposableStack();
cleanup.defer(async () => void (await Promise.all(sites.map((site) => site.stop()))));
for (let i = 0; i < count; i++)
  sites.push(
    await Site.create(i, pairs, { client: ports[count * 2 + i]!, peer: peers[i]! }, dir, [
      '--auto-compaction-retention',
      COMPACTION,
    ]),
  );

const ledger = new Ledger();
const random = new Random(seed);
let writing = true;
let watching = true;
const clients = sites.flatMap((site) =>
  Array.from(
    { length: Number(values.clients) },
    (_, n) => new Client(site, n, ledger, new Random(seed + site.index * 100 + n)),
  ),
);
const watchers = sites.flatMap((site) => [
  new Watcher(site, EVERYTHING.key, EVERYTHING.end, false, ledger),
  new Watcher(site, EVERYTHING.key, EVERYTHING.end, true, ledger),
  new Watcher(site, '/shared/', '/shared0', false, ledger),
]);

/** The compacted revision, which each replica has for itself. */
const LOCAL_KEY = 'compact_rev_key';
const valuesOf = (answer: RangeResponse): Map<string, string> =>
  new Map(
    answer.kvs
      .filter((kv) => kv.key.toString() !== LOCAL_KEY)
      .map((kv) => [kv.key.toString(), kv.value.toString()]),
  );
const ranged = async (site: Site): Promise<RangeResponse> => {
  if (site.rpc === null) throw new Error(`${site.name} is not running`);
  return site.rpc.range(EVERYTHING.key, EVERYTHING.end);
};

/** After a restart a replica must have all acknowledged writes of its own clients' keys. */
async function revived(site: Site, rpc: Rpc): Promise<void> {
  const found = valuesOf(await rpc.range(EVERYTHING.key, EVERYTHING.end));
  for (const key of ledger.keys) {
    if (!key.startsWith(ownPrefix(site.index))) continue;
    const wrong = ledger.check(key, found.get(key) ?? null);
    if (wrong !== null) ledger.problem(`${site.name} after a restart: ${wrong}`);
  }
}

const nemesis = new Nemesis(pairs, sites, random, DELAY_MS, revived);
await Promise.all(sites.map((site) => site.start()));
const running = [
  ...clients.map((client) => client.run(() => !writing)),
  ...watchers.map((watcher) => watcher.run(() => !watching)),
];

let peakMib = 0;
let bufferedBytes = 0;
/** Samples memory and metrics. */
async function look(): Promise<void> {
  for (const site of sites) {
    if (site.rpc === null) continue;
    try {
      peakMib = Math.max(peakMib, site.memory().peak);
      bufferedBytes = Math.max(bufferedBytes, ...(await site.metric('edgestore_peer_buffered_bytes')));
      appendFileSync(
        dir.join('samples.jsonl'),
        `${JSON.stringify({
          s: Math.round(seconds()),
          site: site.name,
          ...site.memory(),
          ...(await site.metrics(SAMPLED)),
        })}\n`,
      );
    } catch {
      // The replica has just been killed.
    }
  }
}
const looking = setInterval(() => void look(), 2_000);

// First, one replica is cut off without any connection being closed.
const cutOff = clients.filter((_, i) => i < Number(values.clients));
const before = cutOff.reduce((sum, client) => sum + client.answered, 0);
pairs.isolate(0, true);
await sleep(SILENT_MS);
const servedAlone = cutOff.reduce((sum, client) => sum + client.answered, 0) - before;
pairs.healAll();
console.log(`n0 answered ${servedAlone} requests in ${SILENT_MS / 1_000} s while it was cut off`);
if (servedAlone === 0) ledger.problem('n0 answered no request while it was cut off');

const end = Date.now() + Number(values.seconds) * 1_000;
let steps = 0;
let told = Date.now();
while (Date.now() < end) {
  await nemesis.step();
  steps++;
  if (Date.now() - told > 30_000) {
    told = Date.now();
    console.log(
      `${steps} faults, ${ledger.acked} acknowledged writes, ` +
        `${ledger.problems.length} violations, ${seconds().toFixed(0)} s`,
    );
  }
}
await nemesis.kill(sites, 0);
pairs.healAll();
const healed = Date.now();
await sleep(2_000);
writing = false;
await Promise.all(running.slice(0, clients.length));

/** Describes how a replica differs from the first one; null if they are equal. */
function difference(first: Map<string, string>, other: Map<string, string>): string | null {
  const keys = [...new Set([...first.keys(), ...other.keys()])].filter(
    (key) => first.get(key) !== other.get(key),
  );
  const brief = (value: string | undefined): string => (value === undefined ? 'missing' : value.slice(0, 20));
  return keys.length === 0
    ? null
    : `${keys.length} keys: ${keys
        .slice(0, 3)
        .map((key) => `${key} is ${brief(other.get(key))}, and ${brief(first.get(key))} at n0`)
        .join('; ')}`;
}

/** Returns the content of all replicas once it is equal; null if that takes too long. */
async function converged(): Promise<RangeResponse[] | null> {
  for (;;) {
    const answers = await Promise.all(sites.map(ranged));
    const [first, ...others] = answers.map(valuesOf);
    const differences = others.map((other) => difference(first!, other));
    if (differences.every((each) => each === null)) return answers;
    if (Date.now() - healed > CONVERGE_MS) {
      for (const [i, each] of differences.entries())
        if (each !== null) console.log(`n${i + 1} differs from n0 in ${each}`);
      return null;
    }
    await sleep(100);
  }
}

const answers = await converged();
const convergeSeconds = (Date.now() - healed) / 1_000;
if (answers === null)
  ledger.problem(`the replicas still differ ${convergeSeconds} s after all links were healed`);
const lost: string[] = [];
for (const [i, answer] of (answers ?? []).entries()) {
  const found = valuesOf(answer);
  for (const key of new Set([...ledger.keys, ...found.keys()])) {
    const wrong = ledger.check(key, found.get(key) ?? null);
    if (wrong === null) continue;
    lost.push(wrong);
    ledger.problem(`n${i}: ${wrong}`);
  }
}
for (const [i, site] of answers === null ? [] : sites.entries())
  for (const watcher of watchers.slice(i * 3, i * 3 + 3)) await watcher.equals(() => ranged(site), 60_000);
clearInterval(looking);
await look();
watching = false;
await Promise.all(running);

const sum = async (metric: string): Promise<number> =>
  (await Promise.all(sites.map((site) => site.metric(metric)))).flat().reduce((a, b) => a + b, 0);
const mismatches = await sum('edgestore_digest_mismatch_total');
if (mismatches > 0) ledger.problem(`${mismatches} digest mismatches`);
const conflicts = await sum('edgestore_merge_conflicts_total');
if (peakMib > MEMORY_MAX_MIB)
  ledger.problem(`a replica used ${peakMib.toFixed(0)} MiB; allowed: ${MEMORY_MAX_MIB}`);

const figures = {
  replicas: count,
  seed,
  seconds: seconds(),
  steps,
  faults: Object.fromEntries(nemesis.counts),
  kills: sites.reduce((all, site) => all + site.kills, 0),
  acked: ledger.acked,
  unanswered: ledger.unanswered,
  conflicts,
  events: watchers.reduce((all, watcher) => all + watcher.events, 0),
  resumed: watchers.reduce((all, watcher) => all + watcher.resumed, 0),
  lists: watchers.reduce((all, watcher) => all + watcher.lists, 0),
  servedAlone,
  slowestMs: Math.max(...clients.map((client) => client.slowestMs)),
  convergeSeconds,
  peakMib,
  bufferedBytes,
  violations: ledger.problems.length,
};
console.log(`partitions: ${JSON.stringify(figures)}`);
if (values.report !== undefined)
  writeFileSync(
    values.report,
    report(
      figures,
      `node e2e/robustness/partitions/main.ts --seconds ${values.seconds} --replicas ${count} ` +
        `--clients ${values.clients} --seed ${seed}`,
    ),
  );

const problemsWith = (pattern: RegExp): string[] => ledger.problems.filter((text) => pattern.test(text));
const watch = /^watcher/;
const failed = /request failed while|answered no request/;
const memory = /a replica used/;
await check('after healing, all replicas are equal, and the write with the highest stamp has won', () =>
  ledger.problems.filter((text) => !watch.test(text) && !failed.test(text) && !memory.test(text)),
);
await check('watchers at every replica receive each event once', () => problemsWith(watch));
await check('no request is refused while a replica is cut off', () => problemsWith(failed));
await check('memory stays bounded', () => problemsWith(memory));
