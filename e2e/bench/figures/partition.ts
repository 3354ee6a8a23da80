/** The puts that a site acknowledges while it is cut off. */
import { partitionPicture, SYSTEMS } from '../cluster-size/report.ts';
import type { Outcomes } from '../cluster-size/results.ts';
import { execute, PARTITION } from '../cluster-size/runs.ts';
import type { BenchOptions, Findings } from './part.ts';

export async function partition({ edgestore }: BenchOptions): Promise<Findings> {
  const { cutS, healS } = PARTITION;
  // Both at once: they hardly need the processor.
  const results = await Promise.all(
    SYSTEMS.map(async (system) => {
      const run = { part: 'partition', system, members: 3, delayMs: 25, repetition: 1 } as const;
      return { run, outcome: (await execute(run, edgestore)) as Outcomes['partition'] };
    }),
  );
  const [theirs, ours] = results.map(
    ({ outcome: { whileCut } }) => `${whileCut.acknowledged} of ${whileCut.sent}`,
  );
  return {
    text: {
      partition:
        `At a site that is cut off for ${healS - cutS} s, ` +
        `etcd acknowledges ${theirs} puts, and EdgeStore ${ours}.`,
    },
    plots: { 'partition.svg': partitionPicture(results) },
  };
}
