/** The report of a long run. */
import { cpus } from 'node:os';
import { execFileSync } from 'node:child_process';

export interface PartitionFigures {
  readonly replicas: number;
  readonly seed: number;
  readonly seconds: number;
  readonly steps: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly kills: number;
  readonly acked: number;
  readonly unanswered: number;
  readonly conflicts: number;
  readonly events: number;
  readonly resumed: number;
  readonly lists: number;
  readonly servedAlone: number;
  readonly slowestMs: number;
  readonly convergeSeconds: number;
  readonly peakMib: number;
  readonly bufferedBytes: number;
  readonly violations: number;
}

export function report(figures: PartitionFigures, command: string): string {
  const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim();
  const n = (value: number): string => Math.round(value).toLocaleString('en-US');
  return [
    `# Partitions on real processes, ${new Date().toISOString().slice(0, 10)}`,
    '',
    `Commit ${commit}, ${cpus().length} cores, Node ${process.versions.node}:`,
    '',
    `    ${command}`,
    '',
    `${figures.replicas} processes on the loopback interface, with a proxy between any two. Clients ` +
      'write at every ' +
      'replica all the time,',
    'to their own keys and to shared ones. Each replica has three watchers. ' +
      '`e2e/robustness/partitions/main.ts` lists',
    'the checks.',
    '',
    '| | |',
    '|---|---|',
    `| duration | ${n(figures.seconds / 60)} min |`,
    `| faults | ${n(figures.steps)}: ${Object.entries(figures.faults)
      .map(([what, count]) => `${what} ${count}`)
      .join(', ')} |`,
    `| kill -9 | ${n(figures.kills)} |`,
    `| writes acknowledged | ${n(figures.acked)} |`,
    `| writes without a response, because of a kill | ${n(figures.unanswered)} |`,
    '| concurrent writes that lost, as counted by the processes that ran to the end | ' +
      `${n(figures.conflicts)} |`,
    `| events received by watchers | ${n(figures.events)}, over ${n(figures.resumed)} streams; ` +
      `${n(figures.lists)} lists |`,
    `| slowest response | ${n(figures.slowestMs)} ms |`,
    `| time to convergence after the last healing and a kill of all replicas | ` +
      `${figures.convergeSeconds.toFixed(1)} s |`,
    `| maximum memory of a replica | ${n(figures.peakMib)} MiB |`,
    `| maximum of unsent data for a peer | ${n(figures.bufferedBytes / 1_024)} KiB |`,
    `| **violations** | **${n(figures.violations)}** |`,
    '',
  ].join('\n');
}
