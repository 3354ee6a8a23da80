/** The tables and plots of the experiment. */
import { drawPlot, svgDocument, type Plot } from '../../support/plot.ts';
import type { System } from '../round.ts';
import { median } from '../figures/method.ts';
import { withRange } from '../figures/pages.ts';
import type { Outcomes, RunResult } from './results.ts';
import { PARTITION } from './runs.ts';

export const SYSTEMS: readonly System[] = ['etcd', 'edgestore'];
const NAMES = { etcd: 'etcd', edgestore: 'EdgeStore' } as const;
const PLOT = { width: 400, height: 280 } as const;

type Figure = (outcome: Outcomes['load']) => number;
const FIGURES = {
  'one client: put p50, ms': ({ singlePuts }) => singlePuts.p50Ms,
  'puts/s': ({ puts }) => puts.opsPerSecond,
  'put p50, ms': ({ puts }) => puts.p50Ms,
  'put p99, ms': ({ puts }) => puts.p99Ms,
  'all members have all puts after, s': ({ catchUpS }) => catchUpS,
  'ranges/s': ({ ranges }) => ranges.opsPerSecond,
  'range p50, ms': ({ ranges }) => ranges.p50Ms,
} satisfies Record<string, Figure>;

const show = (value: number): string =>
  value >= 100 ? Math.round(value).toLocaleString('en-US') : value.toFixed(1);
const distinct = <T>(all: readonly T[]): T[] => [...new Set(all)];
const table = (head: readonly string[], rows: readonly (readonly (string | number)[])[]): string =>
  [head, head.map(() => '--:'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');

export function picture(title: string, plots: readonly Plot[]): string {
  const parts = plots.map((plot, i) =>
    drawPlot({ x: (i % 2) * PLOT.width, y: 28 + Math.floor(i / 2) * PLOT.height, ...PLOT }, plot),
  );
  return svgDocument(title, 2 * PLOT.width, 28 + Math.ceil(plots.length / 2) * PLOT.height, parts);
}

function loadPicture(results: readonly RunResult<'load'>[], title: string, figure: Figure): string {
  const sizes = distinct(results.map(({ run }) => run.members));
  const plotOf = (delayMs: number): Plot => ({
    title: `${delayMs} ms between members`,
    ticks: sizes.map((members) => [members, members === 1 ? '1 member' : String(members)]),
    format: (y) => y.toLocaleString('en-US'),
    lines: SYSTEMS.map((system) => ({
      name: NAMES[system],
      style: 'dots',
      points: sizes.map((members) => {
        // A single member has no link, so it is measured only once.
        const runs = results.filter(
          ({ run }) =>
            run.system === system && run.members === members && (members === 1 || run.delayMs === delayMs),
        );
        return [members, median(runs.map(({ outcome }) => figure(outcome)))];
      }),
    })),
  });
  return picture(title, distinct(results.map(({ run }) => run.delayMs)).map(plotOf));
}

function loadTable(results: readonly RunResult<'load'>[]): string {
  const groups = Map.groupBy(results, ({ run }) => `${run.delayMs} ${run.members} ${run.system}`);
  const rows = [...groups.values()].map((group) => {
    const { delayMs, members, system } = group[0]!.run;
    const cells = Object.values(FIGURES).map((figure) =>
      withRange(group.map(({ outcome }) => figure(outcome))),
    );
    return [delayMs, members, NAMES[system], group.length, ...cells];
  });
  return table(['delay, ms', 'members', 'system', 'runs', ...Object.keys(FIGURES)], rows);
}

export function partitionPicture(
  results: readonly Pick<RunResult<'partition'>, 'run' | 'outcome'>[],
): string {
  const { cutS, healS, endS } = PARTITION;
  const plotOf = (title: string, site: 'cutOff' | 'connected'): Plot => ({
    title,
    ticks: [0, endS / 3, (2 * endS) / 3, endS].map((second) => [second, `${second} s`]),
    marks: [
      [cutS, 'cut'],
      [healS, 'healed'],
    ],
    format: String,
    lines: results.map(({ run, outcome }) => ({
      name: NAMES[run.system],
      style: 'steps',
      points: outcome[site].map((puts, second) => [second, puts]),
    })),
  });
  return picture('Acknowledged puts, of ten each second', [
    plotOf('At the site that is cut off', 'cutOff'),
    plotOf('At another site', 'connected'),
  ]);
}

type KubernetesResult = RunResult<'kubernetes'>;

function bindingTable(results: readonly KubernetesResult[]): string {
  const programs = distinct(results.flatMap(({ outcome }) => Object.keys(outcome.cpuS)));
  const rows = results.map(({ run, outcome: { boundS, restarts, cpuS } }) => [
    NAMES[run.system],
    show(boundS),
    restarts,
    ...programs.map((program) => show(cpuS[program] ?? 0)),
  ]);
  return table(['system', 'all bound after, s', 'restarts', ...programs], rows);
}

function requestsTable(results: readonly KubernetesResult[]): string {
  const requests = distinct(results.flatMap(({ outcome }) => Object.keys(outcome.requests))).sort();
  const cell = ({ outcome }: KubernetesResult, request: string): string => {
    const times = outcome.requests[request];
    if (times === undefined) return '–';
    return `${show(times.p50Ms)} / ${show(times.p99Ms)} (${times.count.toLocaleString('en-US')})`;
  };
  return table(
    ['request', ...results.map(({ run }) => NAMES[run.system])],
    requests.map((request) => [request, ...results.map((result) => cell(result, request))]),
  );
}

const commitsOf = (results: readonly { commit: string }[]): string =>
  `EdgeStore's commit: ${distinct(results.map(({ commit }) => commit)).join(', ')}.`;

/** @returns the files by name */
export function report(all: readonly RunResult[]): Map<string, string> {
  const of = <P extends keyof Outcomes>(part: P) =>
    all.filter(({ run }) => run.part === part) as unknown as RunResult<P>[];
  const load = of('load');
  const kubernetes = of('kubernetes');
  const machines = distinct(all.map(({ machine }) => machine));
  const text = [
    '# Results',
    'Written by `npm run bench:cluster-size` from [runs.jsonl](runs.jsonl), on\n' + `${machines.join(', ')}.`,
    '## Load',
    `Medians of all runs, each with ${show(load[0]?.run.operations ?? 0)} operations by 1,000 clients.\n` +
      `In brackets: the lowest and the highest run. ${commitsOf(load)}`,
    loadTable(load),
    '## Kubernetes',
    `Each run binds ${show(kubernetes[0]?.run.pods ?? 0)} pods on ${show(kubernetes[0]?.run.nodes ?? 0)} ` +
      `nodes. ${commitsOf(kubernetes)}\nThe last columns are each program's processor time in ` +
      'seconds, without its helper processes.\nAfter a restart it counts from zero.',
    bindingTable(kubernetes),
    "The requests during that time, from the apiserver's histograms: p50 / p99 in ms (count).\n" +
      'The lists of pods are those of the experiment itself.',
    requestsTable(kubernetes),
  ];
  return new Map([
    ['results.md', `${text.join('\n\n')}\n`],
    [
      'latency.svg',
      loadPicture(load, 'Median latency of a put by one client, ms', FIGURES['one client: put p50, ms']),
    ],
    ['p99.svg', loadPicture(load, '99th percentile of puts by 1,000 clients, ms', FIGURES['put p99, ms'])],
    ['throughput.svg', loadPicture(load, 'Puts per second by 1,000 clients', FIGURES['puts/s'])],
    ['ranges.svg', loadPicture(load, 'Linearizable reads per second by 1,000 clients', FIGURES['ranges/s'])],
    ['partition.svg', partitionPicture(of('partition'))],
  ]);
}
