/** The puts that a site acknowledges while it is cut off. */
import { partitionPicture, SYSTEMS } from '../cluster-size/report.ts';
import type { Outcomes } from '../cluster-size/results.ts';
import { execute, PARTITION } from '../cluster-size/runs.ts';
import { sum } from '../rows.ts';
import type { BenchOptions, Findings } from './part.ts';

export async function partition({ edgestore }: BenchOptions): Promise<Findings> {
  const { cutS, healS, pauseMs } = PARTITION;
  // Both at once: they hardly need the processor.
  const results = await Promise.all(
    SYSTEMS.map(async (system) => {
      const run = { part: 'partition', system, members: 3, delayMs: 25, repetition: 1 } as const;
      return { run, outcome: (await execute(run, edgestore)) as Outcomes['partition'] };
    }),
  );
  const [theirs, ours] = results.map(({ outcome }) => sum(outcome.cutOff.slice(cutS, healS)));
  const sent = ((healS - cutS) * 1_000) / pauseMs;
  return {
    text: {
      partition:
        `While a site is cut off for ${healS - cutS} s and gets ${sent} puts, ` +
        `etcd acknowledges ${theirs} and EdgeStore ${ours}.`,
    },
    plots: { 'partition.svg': partitionPicture(results) },
  };
}
