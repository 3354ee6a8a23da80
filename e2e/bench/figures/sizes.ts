/** Small puts with 3 to 7 independent members, near each other and apart. */
import { TempDir } from '../../support/temp.ts';
import { benchmark, type Measurement } from '../benchmark.ts';
import { openCalls } from '../calls.ts';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import type { Plot } from '../../support/plot.ts';
import { picture } from '../cluster-size/report.ts';
import { catchUp, MANY } from '../cluster-size/runs.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import { inTurns, oneByOne, median, seriesOf, type Series } from './method.ts';
import { comparisonTable, type Comparison } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

const MEMBERS = [3, 5, 7];
const DELAY_MS = 25;
const WARM_UP_PUTS = 20_000;
const PUTS = 7_000;
const LONE_CLIENT_MS = 800;

const QUANTITIES = {
  nearPerSecond: 'puts/s, no delay',
  nearP99Ms: 'their p99 in ms',
  farPerSecond: `puts/s, ${DELAY_MS} ms apart`,
  farLoneMs: `a lone put in ms, ${DELAY_MS} ms apart`,
};
type Quantity = keyof typeof QUANTITIES;

async function lonePutMs(endpoint: string): Promise<number> {
  const { call, close } = await openCalls(endpoint);
  const put = pb.PutRequest.fromPartial({ key: Buffer.from('lone'), value: Buffer.alloc(MANY.valueBytes) });
  const request = pb.PutRequest.encode(put).finish();
  const times: number[] = [];
  for (const endMs = performance.now() + LONE_CLIENT_MS; performance.now() < endMs;) {
    const startMs = performance.now();
    await call('/etcdserverpb.KV/Put', request);
    times.push(performance.now() - startMs);
  }
  close();
  return median(times);
}

/** @returns for each quantity, the series of etcd and of EdgeStore */
async function measure(
  members: number,
  { etcd, edgestore, rounds, scaled }: BenchOptions,
): Promise<Record<Quantity, Series[]>> {
  await using stack = new AsyncDisposableStack();
  let runs = 0;
  async function put(sites: Sites, count = PUTS): Promise<Measurement> {
    const measurement = await benchmark(sites.endpoints, MANY, scaled(count));
    await catchUp(sites, `run-${++runs}`);
    return measurement;
  }
  const systems = await oneByOne([etcd, edgestore], async (launcher) => {
    const sites = stack.use(await Sites.start(launcher, members, 0, stack.use(TempDir.create('sizes'))));
    // The last member of etcd would wait seconds for a successor.
    stack.defer(() => sites.programs.forEach((program) => program.kill()));
    await put(sites, WARM_UP_PUTS);
    return sites;
  });
  progress(`measuring ${members} members`);
  const near = await inTurns(systems, rounds, (sites) => put(sites));
  for (const { links } of systems) await links.setDelay(DELAY_MS);
  const far = await inTurns(systems, rounds, (sites) => put(sites));
  return {
    nearPerSecond: near.map((results) => seriesOf(results, 'opsPerSecond')),
    nearP99Ms: near.map((results) => seriesOf(results, 'p99Ms')),
    farPerSecond: far.map((results) => seriesOf(results, 'opsPerSecond')),
    farLoneMs: await inTurns(systems, rounds, async (sites) =>
      lonePutMs(sites.endpoints[(((await leader(sites)) ?? 0) + 1) % members]!),
    ),
  };
}

export const SIZES_STEPS = MEMBERS.map((members) => `puts-${members}`);

export async function sizes(options: BenchOptions): Promise<Findings> {
  const counts = MEMBERS.filter((_, i) => options.wants(SIZES_STEPS[i]!));
  const bySize = await oneByOne(counts, (members) => measure(members, options));
  const rows = counts.flatMap((members, size) =>
    Object.entries(QUANTITIES).map(([quantity, title]): Comparison => [
      `${members} members: ${title}`,
      bySize[size]![quantity as Quantity],
    ]),
  );
  const plots = (['farLoneMs', 'farPerSecond'] as const).map((quantity): Plot => ({
    title: QUANTITIES[quantity],
    ticks: MEMBERS.map((members) => [members, String(members)]),
    format: (y) => y.toLocaleString('en-US'),
    lines: ['etcd', 'EdgeStore'].map((name, system) => ({
      name,
      style: 'dots',
      points: counts.map((members, size) => [members, median(bySize[size]![quantity][system]!)]),
    })),
  }));
  const title = 'Puts by the number of members';
  return {
    text: { sizes: `${comparisonTable(rows)}\n\n![${title}](plots/sizes.svg)` },
    plots: { 'sizes.svg': picture(title, plots) },
  };
}
