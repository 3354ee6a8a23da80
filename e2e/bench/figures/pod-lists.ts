/** What a paged list of realistic pods costs one member. */
import type { Launcher } from '../../support/member.ts';
import { median } from '../table.ts';
import { inParallel } from '../traffic/apiserver.ts';
import { Pod, PODS, Stage } from '../traffic/pods.ts';
import { times } from '../traffic/template.ts';
import { startTestbed } from '../traffic/testbed.ts';
import { comparisonTable, figure } from './pages.ts';
import type { BenchOptions, Findings } from './part.ts';

const POD_COUNTS = [10_000, 100_000];
/** As kubectl asks, and as an apiserver that fills its cache. */
const PAGE_SIZES = [500, 10_000];
/** Short lists are repeated, because the kernel counts CPU time in steps of 10 ms. */
const PODS_PER_ROUND = 50_000;

/** @returns milliseconds of CPU time for a list, for each count and each size of pages */
async function measure(launcher: Launcher, { rounds, scaled }: BenchOptions): Promise<number[]> {
  await using bed = await startTestbed(launcher, { members: 1 });
  const server = bed.apiservers[0]!;
  let pods = 0;
  async function round(pageSize: number): Promise<number> {
    const [lists, before] = [Math.ceil(scaled(PODS_PER_ROUND) / pods), bed.cpuSeconds()];
    for (let list = 0; list < lists; list++) {
      const listed = await server.clientFor(PODS).list(PODS, pageSize);
      if (listed !== pods) throw new Error(`${launcher.kind} has listed ${listed} of ${pods} pods`);
    }
    return (1_000 * (bed.cpuSeconds() - before)) / lists;
  }
  const medians: number[] = [];
  for (const count of POD_COUNTS.map(scaled)) {
    const ids = times(count - pods, (i) => pods + i);
    await inParallel(ids, (id) => {
      const pod = new Pod(id, Stage.ready);
      return server.write(pod, pod.value());
    });
    pods = count;
    await round(PAGE_SIZES[0]!);
    for (const pageSize of PAGE_SIZES) {
      const costs: number[] = [];
      while (costs.length < rounds) costs.push(await round(pageSize));
      medians.push(median(costs));
    }
  }
  return medians;
}

export async function podLists(options: BenchOptions): Promise<Findings> {
  const [theirs, ours] = [await measure(options.etcd, options), await measure(options.edgestore, options)];
  const titles = POD_COUNTS.flatMap((count) =>
    PAGE_SIZES.map((size) => `${figure(options.scaled(count))} pods in pages of ${figure(size)}`),
  );
  const table = comparisonTable(titles.map((title, i) => [title, theirs[i]!, ours[i]!, 'ms']));
  return { text: { 'pod-lists': table } };
}
