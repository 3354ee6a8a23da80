/** Latency and throughput of 1 to 7 members, with and without distance: a short `bench:cluster-size`. */
import type { Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { benchmark } from '../benchmark.ts';
import { openCalls } from '../calls.ts';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import type { Plot } from '../../support/plot.ts';
import { picture } from '../cluster-size/report.ts';
import { catchUp, MANY } from '../cluster-size/runs.ts';
import { median } from '../table.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import { figure } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

const MEMBERS = [1, 3, 5, 7];
const DELAYS_MS = [0, 25];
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

/** @returns a point for each delay */
async function measure(launcher: Launcher, members: number, puts: number): Promise<Point[]> {
  await using dir = TempDir.create('sizes');
  await using sites = await Sites.start(launcher, members, 0, dir);
  await benchmark(sites.endpoints, MANY, puts);
  await catchUp(sites, 'warm');
  const points: Point[] = [];
  for (const delayMs of DELAYS_MS) {
    await sites.links.setDelay(delayMs);
    const { opsPerSecond } = await benchmark(sites.endpoints, MANY, puts);
    await catchUp(sites, `delay-${delayMs}`);
    const putMs = await lonePutMs(sites.endpoints[(((await leader(sites)) ?? 0) + 1) % members]!);
    points.push({ perSecond: opsPerSecond, putMs });
    progress(
      `${launcher.kind}, ${members} members, ${delayMs} ms apart: ${figure(opsPerSecond)} puts/s, ${figure(putMs, 'ms')}`,
    );
  }
  // The last member of etcd would wait seconds for a successor.
  for (const program of sites.programs) program.kill();
  return points;
}

export async function sizes({ etcd, edgestore, scaled }: BenchOptions): Promise<Findings> {
  const systems = [
    { name: 'etcd', launcher: etcd, bySize: [] as Point[][] },
    { name: 'EdgeStore', launcher: edgestore, bySize: [] as Point[][] },
  ];
  for (const members of MEMBERS)
    for (const { launcher, bySize } of systems) bySize.push(await measure(launcher, members, scaled(PUTS)));
  const plotsOf = (value: keyof Point): Plot[] =>
    DELAYS_MS.map((delayMs, delay) => ({
      title: `${delayMs} ms between members`,
      ticks: MEMBERS.map((members) => [members, members === 1 ? '1 member' : String(members)]),
      format: (y) => y.toLocaleString('en-US'),
      lines: systems.map(({ name, bySize }) => ({
        name,
        style: 'dots',
        points: MEMBERS.map((members, size) => [members, bySize[size]![delay]![value]]),
      })),
    }));
  const [latency, throughput] = ['Median time of a put by one client, ms', 'Puts a second by 1,000 clients'];
  return {
    text: { sizes: `![${latency}](plots/latency.svg)\n\n![${throughput}](plots/throughput.svg)` },
    plots: {
      'latency.svg': picture(latency, plotsOf('putMs')),
      'throughput.svg': picture(throughput, plotsOf('perSecond')),
    },
  };
}
