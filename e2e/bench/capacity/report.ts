/** The tables and the plot of the capacities. */
import { drawPlot, svgDocument } from '../../support/plot.ts';
import { writeReport } from '../../support/reports.ts';
import { median, seriesOf } from '../figures/method.ts';
import { markdownTable, withRange } from '../figures/pages.ts';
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

const COLUMNS = [
  ['perSecond', 'per second'],
  ['p99Ms', 'p99 ms'],
  ['replicaCores', 'cores of each replica'],
  ['clientCores', 'cores of the clients'],
  ['lagSeconds', 'replication lag s'],
] as const;

function roundsByReplicas(results: readonly Capacity[], workload: Workload): [number, Capacity[]][] {
  const own = results.filter((result) => result.workload === workload);
  return [...Map.groupBy(own, ({ replicas }) => replicas)];
}

export const capacityTables = (results: readonly Capacity[]): string =>
  workloads
    .map((workload) => {
      const rows = roundsByReplicas(results, workload).map(([replicas, rounds]) => [
        String(replicas),
        ...COLUMNS.map(([field]) => withRange(seriesOf(rounds, field))),
      ]);
      const table = markdownTable(['replicas', ...COLUMNS.map(([, title]) => title)], rows);
      return `### ${workload.name}\n\n${workload.description}\n\n${table}\n`;
    })
    .join('\n');

function plot(results: readonly Capacity[]): string {
  const plots = workloads.flatMap((workload, column) => {
    const own = roundsByReplicas(results, workload);
    return (['perSecond', 'p99Ms'] as const).map((figure, row) =>
      drawPlot(
        { ...BOX, x: column * BOX.width, y: TOP + row * BOX.height },
        {
          title: `${workload.name}${figure === 'perSecond' ? ' a second' : ': p99 in ms'}`,
          lines: [
            {
              name: 'by number of replicas',
              points: own.map(([replicas, rounds]) => [replicas, median(seriesOf(rounds, figure))]),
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
