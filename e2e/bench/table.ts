/** The tables of load.ts. */
import { median, seriesOf } from './figures/method.ts';
import { comparisonTable, type Comparison } from './figures/pages.ts';
import type { Sample, System } from './round.ts';

const QUANTITIES = [
  ['opsPerSecond', 'operations/s', ''],
  ['p50Ms', 'p50', 'ms'],
  ['p99Ms', 'p99', 'ms'],
  ['rssMib', 'peak of memory', 'MiB'],
] as const;

/** A Markdown table with a row for each setup, case and quantity. */
export function table(samples: readonly Sample[]): string {
  const groups = Map.groupBy(samples, ({ setup, measured }) => `${setup.id}, ${measured.id}`);
  const rows = [...groups].flatMap(([name, group]) => {
    const { etcd = [], edgestore = [] } = Object.groupBy(group, ({ system }) => system);
    return QUANTITIES.map(([field, title, unit]): Comparison => [
      `${name}: ${title}`,
      [seriesOf(etcd, field), seriesOf(edgestore, field)],
      unit,
    ]);
  });
  return comparisonTable(rows, ['members, case', 'etcd', 'EdgeStore']);
}

/**
 * A Markdown table with a row for each window of operations: the median over all rounds of each system's p50.
 */
export function curveTable(
  runs: ReadonlyMap<System, readonly (readonly number[])[]>,
  windowSize: number,
): string {
  const systems = [...runs];
  const windows = Math.max(0, ...systems.map(([, rows]) => rows[0]?.length ?? 0));
  const count = (n: number): string => n.toLocaleString('en-US');
  const rows = Array.from({ length: windows }, (_, i) => [
    `${count(i * windowSize + 1)} to ${count((i + 1) * windowSize)}`,
    ...systems.map(([, samples]) =>
      median(samples.map((windowsOf) => windowsOf[i] ?? Number.NaN)).toFixed(3),
    ),
  ]);
  const head = ['puts', ...systems.map(([system]) => `${system === 'etcd' ? 'etcd' : 'EdgeStore'} p50 ms`)];
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
