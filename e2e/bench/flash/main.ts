/**
 * Measures the bytes and flushes that reach the disk under an idle Kubernetes, for EdgeStore, etcd and kine.
 * Needs root, for loop devices.
 *
 * The first table is of --seconds in real time, scaled to a day. The second is of --hours without pauses: it
 * has the compactions and snapshots of that time, but joins writes that would be apart.
 *
 *   npm run bench:flash -- [--seconds 300] [--hours 2] [--nodes 3,100] [--only REGEXP]
 *
 * --seconds is the length of the sample in real time, --hours that of the time-lapse; 0 omits either.
 */
import { parseArgs } from 'node:util';
import { openCalls } from '../calls.ts';
import { printRow } from '../rows.ts';
import { edgestore, etcd, kine, type StartStore } from './stores.ts';
import { CYCLE_S, Workload, type SiteLoad } from './workload.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: String(CYCLE_S) },
    hours: { type: 'string', default: '2' },
    nodes: { type: 'string', default: '3,100' },
    only: { type: 'string', default: '' },
  },
});
const DAY_S = 86_400;
/** Before the sample, so that its compaction has old versions to remove. */
const WARM_UP_S = 2 * CYCLE_S;
/** For the etcd leases of the warm-up to expire. */
const SETTLE_S = 20;
const SMALL_SITE: SiteLoad = { name: 'small', nodes: 3, leaders: false };

interface Setup {
  readonly name: string;
  readonly start: StartStore;
  readonly sites: readonly SiteLoad[];
  /** To save time, only one setup of each store runs in time-lapse. */
  readonly timeLapse?: boolean;
}

const setups: Setup[] = [
  ...values.nodes.split(',').flatMap((nodes): Setup[] => {
    const main: SiteLoad = { name: 'main', nodes: Number(nodes), leaders: true };
    const [alone, both] = [[main], [main, SMALL_SITE]];
    return [
      { name: 'etcd', start: etcd, sites: alone, timeLapse: true },
      { name: 'kine', start: kine('NORMAL'), sites: alone, timeLapse: true },
      { name: 'kine, synchronous=FULL', start: kine('FULL'), sites: alone },
      { name: 'EdgeStore', start: edgestore(), sites: alone, timeLapse: true },
      { name: 'EdgeStore, ordinary link', start: edgestore(), sites: both },
      { name: 'EdgeStore, metered link', start: edgestore(['--peer-bandwidth=10M']), sites: both },
    ];
  }),
  { name: 'EdgeStore', start: edgestore(), sites: [SMALL_SITE] },
].filter(({ name }) => new RegExp(values.only).test(name));

const perDay = (amount: number, seconds: number): string =>
  Math.round((amount * DAY_S) / seconds).toLocaleString('en-US');

function printTable(title: string, rows: readonly string[][]): void {
  console.log(`\n${title}, scaled to a day:\n`);
  printRow('store', 'site', 'nodes at the main site', 'own writes', 'MB', 'flushes', 'snapshots, not scaled');
  printRow('---', '---', '--:', '--:', '--:', '--:', '--:');
  for (const row of rows) printRow(...row);
}

async function start({ name, start: startStore, sites }: Setup, stack: AsyncDisposableStack) {
  const servers = await startStore(stack, sites.length);
  const mainNodes = String(sites.find(({ leaders }) => leaders)?.nodes ?? 'no main site');
  const calls = await Promise.all(servers.map(({ endpoint }) => openCalls(endpoint)));
  return servers.map((server, i) => ({
    ...server,
    labels: [name, sites[i]!.name, mainNodes],
    workload: stack.use(new Workload(calls[i]!, sites[i]!)),
  }));
}
type Site = Awaited<ReturnType<typeof start>>[number];

/** @returns the cells of a row */
async function measure(
  { device, workload, labels, snapshots }: Site,
  seconds: number,
  load: () => Promise<void>,
) {
  const [before, writes, earlier] = [await device.counters(), workload.writes, await snapshots()];
  await load();
  const after = await device.counters();
  const used = [workload.writes - writes, (after.bytes - before.bytes) / 1e6, after.flushes - before.flushes];
  return [...labels, ...used.map((amount) => perDay(amount, seconds)), String((await snapshots()) - earlier)];
}

/** All setups run at the same time, since they are nearly idle. */
async function sample(seconds: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const sites: Site[] = [];
  for (const setup of setups) sites.push(...(await start(setup, stack)));
  await Promise.all(sites.map(({ workload }) => workload.inTimeLapse(WARM_UP_S)));
  await Promise.all(sites.map(({ workload }) => workload.inRealTime(SETTLE_S)));
  const rows = sites.map((site) => measure(site, seconds, () => site.workload.inRealTime(seconds)));
  printTable(`${seconds} s in real time`, await Promise.all(rows));
}

async function timeLapse(hours: number): Promise<void> {
  const seconds = Math.ceil((hours * 3_600) / CYCLE_S) * CYCLE_S;
  await using stack = new AsyncDisposableStack();
  const sites: Site[] = [];
  for (const setup of setups) if (setup.timeLapse) sites.push(...(await start(setup, stack)));
  const rows = sites.map((site) => measure(site, seconds, () => site.workload.inTimeLapse(seconds)));
  printTable(`${hours} h in time-lapse`, await Promise.all(rows));
}

if (process.getuid?.() !== 0) throw new Error('bench:flash needs root, to mount loop devices');
// Each device and temporary directory has a listener.
process.setMaxListeners(0);
if (Number(values.seconds) > 0) await sample(Number(values.seconds));
if (Number(values.hours) > 0) await timeLapse(Number(values.hours));
