/** Latency and throughput of 3 to 7 distant members. The parts `throughput` and `group` have near ones. */
import type { Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { benchmark } from '../benchmark.ts';
import { openCalls } from '../calls.ts';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import type { Plot } from '../../support/plot.ts';
import { picture } from '../cluster-size/report.ts';
import { catchUp, MANY } from '../cluster-size/runs.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import { inTurns, oneByOne, median, seriesOf } from './method.ts';
import { comparisonTable, figure } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

const MEMBERS = [3, 5, 7];
const DELAY_MS = 25;
const PUTS = 12_000;
const LONE_CLIENT_MS = 1_500;

interface Point {
  readonly perSecond: number;
  readonly putMs: number;
}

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

async function measure(launcher: Launcher, members: number, puts: number): Promise<Point> {
  await using dir = TempDir.create('sizes');
  await using sites = await Sites.start(launcher, members, 0, dir);
  await benchmark(sites.endpoints, MANY, puts);
  await catchUp(sites, 'warm');
  await sites.links.setDelay(DELAY_MS);
  const { opsPerSecond } = await benchmark(sites.endpoints, MANY, puts);
  await catchUp(sites, 'measured');
  const putMs = await lonePutMs(sites.endpoints[(((await leader(sites)) ?? 0) + 1) % members]!);
  progress(`${launcher.kind}, ${members} members: ${figure(opsPerSecond)} puts/s, ${figure(putMs, 'ms')}`);
  // The last member of etcd would wait seconds for a successor.
  for (const program of sites.programs) program.kill();
  return { perSecond: opsPerSecond, putMs };
}

export async function sizes({ etcd, edgestore, rounds, scaled }: BenchOptions): Promise<Findings> {
  const bySize = await oneByOne(MEMBERS, (members) =>
    inTurns([etcd, edgestore], rounds, (launcher) => measure(launcher, members, scaled(PUTS))),
  );
  const quantities = [
    ['putMs', "a lone client's put, ms"],
    ['perSecond', 'puts/s, 1,000 clients'],
  ] as const;
  const rows = quantities.flatMap(([value, title]) =>
    bySize.map(
      (systems, size) =>
        [`${MEMBERS[size]} members: ${title}`, systems.map((points) => seriesOf(points, value))] as const,
    ),
  );
  const plots = quantities.map(([value, title]): Plot => ({
    title,
    ticks: MEMBERS.map((members) => [members, String(members)]),
    format: (y) => y.toLocaleString('en-US'),
    lines: ['etcd', 'EdgeStore'].map((name, system) => ({
      name,
      style: 'dots',
      points: MEMBERS.map((members, size) => [members, median(seriesOf(bySize[size]![system]!, value))]),
    })),
  }));
  const title = `Puts by the number of members, ${DELAY_MS} ms apart`;
  return {
    text: { sizes: `${comparisonTable(rows)}\n\n![${title}](plots/sizes.svg)` },
    plots: { 'sizes.svg': picture(title, plots) },
  };
}
