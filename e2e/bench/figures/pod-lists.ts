/** What a paged list of realistic pods costs one member. */
import { inParallel } from '../traffic/apiserver.ts';
import { Pod, PODS, Stage } from '../traffic/pods.ts';
import { times } from '../traffic/template.ts';
import { startTestbed, type Testbed } from '../traffic/testbed.ts';
import { inTurns, oneByOne } from './method.ts';
import { comparisonTable, figure, type Comparison } from './pages.ts';
import type { BenchOptions, Findings } from './part.ts';

const POD_COUNTS = [10_000, 100_000];
/** As kubectl asks, and as an apiserver that fills its cache. */
const PAGE_SIZES = [500, 10_000];
/** Short lists are repeated, because the kernel counts CPU time in steps of 10 ms. */
const PODS_PER_ROUND = 50_000;

export async function podLists({ etcd, edgestore, rounds, scaled }: BenchOptions): Promise<Findings> {
  await using stack = new AsyncDisposableStack();
  const beds = await oneByOne([etcd, edgestore], async (launcher) =>
    stack.use(await startTestbed(launcher, { members: 1 })),
  );
  let pods = 0;
  async function listCpuMs(bed: Testbed, pageSize: number): Promise<number> {
    const [lists, before] = [Math.ceil(scaled(PODS_PER_ROUND) / pods), bed.cpuSeconds()];
    for (let list = 0; list < lists; list++) {
      const listed = await bed.apiservers[0]!.clientFor(PODS).list(PODS, pageSize);
      if (listed !== pods) throw new Error(`a list had ${listed} of ${pods} pods`);
    }
    return (1_000 * (bed.cpuSeconds() - before)) / lists;
  }
  const rows: Comparison[] = [];
  for (const count of POD_COUNTS.map(scaled)) {
    const ids = times(count - pods, (i) => pods + i);
    pods = count;
    for (const bed of beds) {
      await inParallel(ids, (id) => {
        const pod = new Pod(id, Stage.ready);
        return bed.apiservers[0]!.write(pod, pod.value());
      });
      await listCpuMs(bed, PAGE_SIZES[0]!);
    }
    for (const size of PAGE_SIZES) {
      const costs = await inTurns(beds, rounds, (bed) => listCpuMs(bed, size));
      rows.push([`${figure(count)} pods in pages of ${figure(size)}`, costs, 'ms']);
    }
  }
  return { text: { 'pod-lists': comparisonTable(rows) } };
}
