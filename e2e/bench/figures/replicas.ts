/** The puts of five replicas against those of one, as if each had a small machine of its own. */
import { Cluster } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { measureCapacity } from '../capacity/measure.ts';
import { CORES } from '../capacity/report.ts';
import { WRITES } from '../capacity/workloads.ts';
import { inTurns } from './method.ts';
import { figure, ratio, withRange } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

const ROUND_S = 9;

async function putsPerSecond(members: number, { edgestore }: BenchOptions): Promise<number> {
  await using dir = TempDir.create('replicas');
  await using cluster = await Cluster.create(edgestore, { dir, members });
  await cluster.start();
  const { perSecond, replicaCores, lagSeconds } = await measureCapacity(cluster, WRITES, ROUND_S);
  progress(
    `${members} replicas: ${figure(perSecond)} puts/s, ${figure(replicaCores)} cores each, ` +
      `${figure(lagSeconds, 's')} behind at the end`,
  );
  return perSecond;
}

export async function replicas(options: BenchOptions): Promise<Findings> {
  const [one, five] = await inTurns([1, 5], options.rounds, (members) => putsPerSecond(members, options));
  return {
    text: {
      replicas:
        `With ${CORES} of a core each, one replica takes ${withRange(one!)} puts a second, and five take ` +
        `${withRange(five!)}. The ratio is ${ratio(five!, one!)}.`,
    },
  };
}
