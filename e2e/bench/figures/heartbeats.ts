/** What reaches the disk under an idle Kubernetes. `npm run bench:flash` has more setups. */
import { openCalls } from '../calls.ts';
import { edgestore, etcd, kine, metric, type StartStore } from '../flash/stores.ts';
import { CYCLE_S, Workload } from '../flash/workload.ts';
import { comparisonTable } from './pages.ts';
import type { BenchOptions, Findings } from './part.ts';

const NODES = 3;
const DAY_S = 86_400;
/** For the etcd leases of the warm-up to expire. */
const SETTLE_S = 20;
const JOURNAL_BYTES = 'etcd_disk_wal_write_bytes_total';

interface Day {
  readonly gigabytes: number;
  readonly flushes: number;
}

async function measure(start: StartStore, writesZeros: boolean, { scaled }: BenchOptions): Promise<Day> {
  await using stack = new AsyncDisposableStack();
  const { endpoint, device } = (await start(stack, 1))[0]!;
  const site = { name: 'main', nodes: NODES, leaders: true };
  const workload = stack.use(new Workload(await openCalls(endpoint), site));
  // So that the compaction in the sample has old versions to remove.
  await workload.inTimeLapse(2 * CYCLE_S);
  await workload.inRealTime(SETTLE_S);
  const seconds = scaled(CYCLE_S);
  const counters = async () => ({
    ...(await device.counters()),
    used: device.usedBytes,
    journal: writesZeros ? await metric(endpoint, JOURNAL_BYTES) : 0,
  });
  const before = await counters();
  await workload.inRealTime(seconds);
  const after = await counters();
  const grown = (name: keyof typeof after): number => after[name] - before[name];
  // EdgeStore fills its journal with zeros in steps, of which the sample has one or none. Until it has old
  // files to reuse, it writes one zero for each byte of the journal, so those count instead.
  const bytes = grown('bytes') + (writesZeros ? grown('journal') - Math.max(0, grown('used')) : 0);
  return {
    gigabytes: (bytes / 1e9) * (DAY_S / seconds),
    flushes: grown('flushes') * (DAY_S / seconds),
  };
}

export async function heartbeats(options: BenchOptions): Promise<Findings> {
  const release = edgestore([], () => options.edgestore);
  // All at once, and one round: these counts do not depend on the speed of the machine.
  const days = await Promise.all(
    [etcd, kine('NORMAL'), release].map((start) => measure(start, start === release, options)),
  );
  const table = comparisonTable(
    [
      ['written in a day', days.map(({ gigabytes }) => [gigabytes]), 'GB'],
      ['flushes in a day', days.map(({ flushes }) => [flushes])],
    ],
    ['', 'etcd', 'kine', 'EdgeStore'],
  );
  return { text: { heartbeats: table } };
}
