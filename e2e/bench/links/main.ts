/**
 * Measures what two idle sites send each other, on an ordinary link and on a metered one. Each site has a
 * replica, a control plane and three nodes, and they are 25 ms apart.
 * Needs `ss` (Debian package iproute2).
 *
 *   npm run bench:links -- [--seconds 120] [--nodes 3] [--profile]
 *
 * --profile runs only the metered link, and prints what its bytes are spent on, and what compression costs.
 * The exit code is 1 if a node has looked dead or a leader has changed.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { parseExposition } from '../../../datastore/cli/exposition.ts';
import { LOCAL_KEYS } from '../../../datastore/cli/site/programs.ts';
import { Cells } from '../../kubernetes/cells.ts';
import { cellNode, kwokCellConfig } from '../../kubernetes/kwok.ts';
import { isReady } from '../../kubernetes/partition/workloads.ts';
import { run } from '../../support/process.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { printRow, sum } from '../rows.ts';
import { bytesByPart, compressionCost } from './profile.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '120' },
    nodes: { type: 'string', default: '3' },
    profile: { type: 'boolean', default: false },
  },
});
const [seconds, nodes] = [Number(values.seconds), Number(values.nodes)];
/** The kubelet's default. */
const NODE_LEASE_S = 40;
/** For the writes of the start to end. */
const SETTLE_S = 30;
/** IPv4, and TCP with timestamps. */
const HEADER_BYTES = 52;
const DAY_S = 86_400;

/** Counters of both replicas and both directions together. */
async function count({ cells, peerPorts }: Cells) {
  const filter = peerPorts.map((port) => `dport = :${port}`).join(' or ');
  const { stdout: sockets } = await run('ss', ['-Hti', 'state', 'established', `( ${filter} )`]);
  const tcp = (name: RegExp): number => sum([...sockets.matchAll(name)].map(([, n]) => Number(n)));
  const texts = await Promise.all(
    cells.map(async ({ store }) => (await fetch(`${store.endpoint}/metrics`)).text()),
  );
  const series = parseExposition(texts.join('\n'));
  const metric = (name: string): number =>
    sum(series.filter((s) => s.name === name).map(({ value }) => value));
  const packets = tcp(/ segs_(?:out|in):(\d+)/g);
  const cpuNs = cells.map(({ store }) => parseInt(readFileSync(`/proc/${store.pid}/schedstat`, 'utf8')));
  return {
    packets,
    bytes: tcp(/ bytes_(?:sent|received):(\d+)/g) + packets * HEADER_BYTES,
    messageBytes: metric('etcd_network_peer_sent_bytes_total'),
    writtenBytes: metric('edgestore_written_bytes_total'),
    cpuMs: sum(cpuNs) / 1e6,
  };
}

/** @returns the number of renewed Leases, and what has gone wrong, until the signal */
async function observe({ a: { api } }: Cells, signal: AbortSignal) {
  const seen = { heartbeats: 0, problems: new Set<string>() };
  const holders = new Map<string, unknown>();
  const watchLeases = async (): Promise<void> => {
    for await (const { type, object } of api.watch('/apis/coordination.k8s.io/v1/leases?watch=1', signal)) {
      const { name } = object.metadata;
      const { holderIdentity } = object['spec'] as { holderIdentity?: string };
      if (type === 'MODIFIED') seen.heartbeats++;
      if ((holders.get(name) ?? holderIdentity) !== holderIdentity)
        seen.problems.add(`${name} has a new leader`);
      holders.set(name, holderIdentity);
    }
  };
  const watchNodes = async (): Promise<void> => {
    for await (const { object } of api.watch('/api/v1/nodes?watch=1', signal))
      if (!isReady(object)) seen.problems.add(`${object.metadata.name} was not ready`);
  };
  await Promise.all([watchLeases(), watchNodes()]).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
  return seen;
}

async function measure(name: string, flags: readonly string[]): Promise<void> {
  await using dir = TempDir.create('links');
  const bundles = dir.mkdir('bundles');
  if (values.profile) {
    process.env['BUNDLES_DIR'] = bundles;
    process.env['NODE_OPTIONS'] = `--import ${new URL('record-bundles.ts', import.meta.url).href}`;
  }
  await using sites = await Cells.start({
    dir,
    peerTls: true,
    peerDelayMs: 25,
    storeFlags: [`--local-keys=${LOCAL_KEYS.join(',')}`, ...flags],
    plane: (cell) => ({ restart: true, kwok: kwokCellConfig(cell, NODE_LEASE_S) }),
  });
  for (const { api, name: cell } of sites.cells)
    for (let i = 0; i < nodes; i++) await api.create('/api/v1/nodes', cellNode(cell, i));
  await until('all nodes are ready', 180, async () => {
    const { items } = await sites.a.api.list('/api/v1/nodes');
    return items.filter(isReady).length === 2 * nodes;
  });
  await sleep(SETTLE_S * 1_000);
  const before = await count(sites);
  const fromMs = Date.now();
  const { heartbeats, problems } = await observe(sites, AbortSignal.timeout(seconds * 1_000));
  const after = await count(sites);
  const used = (what: keyof typeof before): number => after[what] - before[what];
  printRow(
    name,
    ((used('bytes') * DAY_S) / seconds / 1e6).toFixed(1),
    (used('packets') / seconds).toFixed(2),
    (heartbeats / seconds).toFixed(2),
    ...(['writtenBytes', 'messageBytes', 'bytes'] as const).map((what) =>
      (used(what) / heartbeats).toFixed(0),
    ),
    (used('cpuMs') / seconds / 10 / 2).toFixed(2),
  );
  if (values.profile) {
    for (const [part, bytes] of bytesByPart(bundles, fromMs, fromMs + seconds * 1_000))
      console.log(`${(bytes / heartbeats).toFixed(1).padStart(6)} bytes for each heartbeat: ${part}`);
    const cost = compressionCost(bundles);
    console.log(
      `compressing and inflating all ${cost.bundles} bundles (${cost.bytes} bytes) takes ` +
        `${cost.cpuMs.toFixed(0)} ms of processor time`,
    );
  }
  for (const problem of problems) console.log(`PROBLEM: ${problem}`);
  if (problems.size > 0) process.exitCode = 1;
}

const columns = [
  'MB a day',
  'packets/s',
  'heartbeats/s',
  'bytes written',
  'in messages',
  'with all headers',
  '% of a core',
];
printRow('link', ...columns);
printRow('---', ...columns.map(() => '--:'));
if (!values.profile) await measure('ordinary', []);
await measure('metered', ['--peer-bandwidth=1M']);
