/** The puts of five replicas against those of one, as if each had a small machine of its own. */
import { Cluster } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { measureCapacity } from '../capacity/measure.ts';
import { CORES } from '../capacity/report.ts';
import { WRITES } from '../capacity/workloads.ts';
import { inTurns, oneByOne } from './method.ts';
import { figure, ratio, withRange } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

const ROUND_S = 5;

async function putsPerSecond(cluster: Cluster): Promise<number> {
  const { perSecond, replicas, replicaCores, lagSeconds } = await measureCapacity(cluster, WRITES, ROUND_S);
  progress(
    `${replicas} replicas: ${figure(perSecond)} puts/s, ${figure(replicaCores)} cores each, ` +
      `${figure(lagSeconds, 's')} behind at the end`,
  );
  return perSecond;
}

export async function replicas({ edgestore, rounds }: BenchOptions): Promise<Findings> {
  await using stack = new AsyncDisposableStack();
  const clusters = await oneByOne([1, 5], async (members) => {
    const dir = stack.use(TempDir.create('replicas'));
    const cluster = stack.use(await Cluster.create(edgestore, { dir, members }));
    await cluster.start();
    return cluster;
  });
  const [one, five] = await inTurns(clusters, rounds, putsPerSecond);
  return {
    text: {
      replicas:
        `With ${CORES} of a core each, one replica takes ${withRange(one!)} puts a second, and five take ` +
        `${withRange(five!)}. The ratio is ${ratio(five!, one!)}.`,
    },
  };
}
