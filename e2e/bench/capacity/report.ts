/** The tables and the plot of the capacities. */
import { drawPlot, svgDocument } from '../../support/plot.ts';
import { writeReport } from '../../support/reports.ts';
import { workloads, type Workload } from './workloads.ts';

/** The limit of each replica. */
export const CORES = 0.3;
const BOX = { width: 280, height: 240 };
const TOP = 30;

export interface Capacity {
  readonly workload: Workload;
  readonly replicas: number;
  readonly perSecond: number;
  readonly p99Ms: number;
  /** The mean CPU usage of a replica. If it is below the limit, something else was the bottleneck. */
  readonly replicaCores: number;
  readonly clientCores: number;
  readonly lagSeconds: number;
}

const format = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 3 });

export const capacityTables = (results: readonly Capacity[]): string =>
  workloads
    .flatMap((workload) => [
      `### ${workload.name}\n\n${workload.description}\n`,
      '| replicas | per second | p99 ms | cores of each replica | cores of the clients | replication lag s |',
      '|---|---|---|---|---|---|',
      ...results
        .filter((result) => result.workload === workload)
        .map(
          ({ replicas, perSecond, p99Ms, replicaCores, clientCores, lagSeconds }) =>
            `| ${replicas} | ${format(perSecond)} | ${format(p99Ms)} | ${replicaCores.toFixed(2)} | ` +
            `${clientCores.toFixed(2)} | ${lagSeconds.toFixed(1)} |`,
        ),
      '',
    ])
    .join('\n');

function plot(results: readonly Capacity[]): string {
  const plots = workloads.flatMap((workload, column) => {
    const own = results.filter((result) => result.workload === workload);
    return (['perSecond', 'p99Ms'] as const).map((figure, row) =>
      drawPlot(
        { ...BOX, x: column * BOX.width, y: TOP + row * BOX.height },
        {
          title: `${workload.name}${figure === 'perSecond' ? ' a second' : ': p99 in ms'}`,
          lines: [
            {
              name: 'by number of replicas',
              points: own.map((one) => [one.replicas, one[figure]]),
              style: 'dots',
            },
          ],
          ticks: [1, 2, 3, 4, 5].map((replicas) => [replicas, String(replicas)]),
          format,
        },
      ),
    );
  });
  const title = `Capacity of 1 to 5 replicas with ${CORES} of a core each`;
  return svgDocument(title, workloads.length * BOX.width, TOP + 2 * BOX.height, plots);
}

export function writeCapacityReport(results: readonly Capacity[]): void {
  const date = new Date().toISOString().slice(0, 10);
  writeReport('capacity.md', `# Capacity, ${date}\n\n![plot](capacity.svg)\n\n${capacityTables(results)}`);
  writeReport('capacity.svg', plot(results));
}
