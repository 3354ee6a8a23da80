/** Tables with the results of main.ts. */
import { execFileSync } from 'node:child_process';
import { cpus } from 'node:os';
import { median } from '../figures/method.ts';
import { withRange } from '../figures/pages.ts';
import type { Lag } from './lag.ts';
import type { Partition, SiteLatency } from './phases.ts';

export interface WanResult {
  readonly system: 'etcd' | 'EdgeStore';
  readonly members: number;
  readonly round: number;
  readonly sites: readonly SiteLatency[];
  readonly leader: number | null;
  readonly partition: Partition;
  readonly lag: Lag;
}

const show = (ms: number): string => (ms >= 100 ? ms.toFixed(0) : ms >= 10 ? ms.toFixed(1) : ms.toFixed(2));
const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
const name = ({ system, members }: WanResult): string => `${system}, ${members}`;

/** The median put latency (p50) of the sites without a leader. */
export function followerPut(outcome: WanResult, what: 'put' | 'paced' = 'put'): number {
  return median(outcome.sites.filter((_, site) => site !== outcome.leader).map((site) => site[what].p50Ms));
}

/** A table with one row for each system and number of members. */
export function summary(outcomes: readonly WanResult[]): string {
  const range = (outcome: WanResult): number =>
    median(outcome.sites.filter((_, site) => site !== outcome.leader).map((site) => site.range.p50Ms));
  return table(
    [
      '',
      'put p50 at a follower',
      'range p50 at a follower',
      'puts answered while cut off',
      'time to convergence',
    ],
    [...Map.groupBy(outcomes, name)].map(([title, rounds]) => [
      title,
      withRange(
        rounds.map((outcome) => followerPut(outcome)),
        'ms',
      ),
      withRange(rounds.map(range), 'ms'),
      withRange(
        rounds.map(({ partition }) => (100 * partition.succeeded) / partition.attempts),
        '%',
      ),
      withRange(
        rounds.map(({ partition }) => partition.convergeMs / 1_000),
        's',
      ),
    ]),
  );
}

/** Each expectation, and whether it was met. */
export function verdicts(
  outcomes: readonly WanResult[],
  delayMs: number,
): { readonly text: string; readonly met: boolean }[] {
  return outcomes
    .filter(({ system }) => system === 'EdgeStore')
    .flatMap((outcome) => {
      const etcd = outcomes.find(
        ({ system, members, round }) =>
          system === 'etcd' && members === outcome.members && round === outcome.round,
      );
      const ratio = etcd === undefined ? Number.NaN : followerPut(etcd) / followerPut(outcome);
      const paced =
        etcd === undefined ? Number.NaN : followerPut(etcd, 'paced') / followerPut(outcome, 'paced');
      const { partition, lag } = outcome;
      return [
        ...(etcd === undefined
          ? []
          : [
              {
                text:
                  `${outcome.members} replicas: put p50 is ${ratio.toFixed(0)} times lower than at a ` +
                  'follower of etcd ' +
                  `(expected: at least 100), and ${paced.toFixed(0)} times with 40 puts a second at all ` +
                  'sites',
                met: ratio >= 100,
              },
            ]),
        {
          text:
            `${outcome.members} replicas: ${partition.succeeded} of ${partition.attempts} puts were ` +
            'answered ' +
            'while the site was cut off (expected: all)',
          met: partition.succeeded === partition.attempts,
        },
        {
          text:
            `${outcome.members} replicas: lag p99 is ${show(lag.p99Ms)} ms at ` +
            `${lag.ratePerSecond.toFixed(0)} ` +
            `writes/s (expected: at most ${delayMs + 30}; control: ${show(lag.control.p99Ms)})`,
          met: lag.p99Ms <= delayMs + 30,
        },
      ];
    });
}

function lagRow(outcome: WanResult): string[] {
  const { ratePerSecond, p50Ms, p90Ms, p99Ms, count, control, idleP99Ms, idleMaxMs } = outcome.lag;
  return [
    name(outcome),
    ratePerSecond.toFixed(0),
    show(p50Ms),
    show(p90Ms),
    show(p99Ms),
    String(count),
    [control.p50Ms, control.p90Ms, control.p99Ms].map(show).join(', '),
    `${show(idleP99Ms)} ms`,
    `${show(idleMaxMs)} ms`,
  ];
}

export function report(
  outcomes: readonly WanResult[],
  delayMs: number,
  command: string,
  seconds: number,
): string {
  const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim();
  const rows = outcomes.flatMap((outcome) =>
    outcome.sites.map(({ put, range, paced }, site) => [
      name(outcome),
      `n${site}${site === outcome.leader ? ' (leader)' : ''}`,
      show(put.p50Ms),
      show(put.p99Ms),
      show(range.p50Ms),
      show(range.p99Ms),
      show(paced.p50Ms),
      show(paced.p99Ms),
    ]),
  );
  return [
    `# Sites that are ${delayMs} ms apart, ${new Date().toISOString().slice(0, 10)}`,
    '',
    `Commit ${commit}, ${cpus().length} cores, Node ${process.versions.node}, ` +
      `${(seconds / 60).toFixed(0)} min:`,
    '',
    `    ${command}`,
    '',
    `Each member is a site. A proxy between any two sites delays data by ${delayMs} ms in each ` +
      'direction. etcd',
    '3.7.3 and EdgeStore take turns, both with durable writes. The load comes from ' + '`benchmark` of etcd,',
    'with values of 256 B and linearizable ranges. One client measures one site after the other, as ' +
      'fast as it can. For',
    'etcd it measures all sites at once, because they wait for each other and not for processors. In ' +
      'the columns "all',
    'sites", clients at all sites write at the same time, with at most 40 puts a second each.',
    '',
    summary(outcomes),
    '',
    'The last site is cut off while clients there and at n0 continue to write. A request may take 1 s ' +
      'at most.',
    'The sites have converged when every site has all acknowledged writes and accepts new ones.',
    '',
    '## Latency of each site in ms, round by round',
    '',
    table(
      ['members', 'site', 'put p50', 'put p99', 'range p50', 'range p99', 'all sites: put p50', 'put p99'],
      rows,
    ),
    '',
    '## Lag',
    '',
    'Clients write at n0 at a steady rate. The lag is the time from before a put is sent until its ' +
      'event reaches a',
    'watcher at another site. As a control, timestamps are sent over plain sockets through a proxy with ' +
      'the same delay.',
    'That shows what the machine and the measurement add.',
    '',
    table(
      [
        '',
        'writes/s',
        'p50 ms',
        'p90 ms',
        'p99 ms',
        'events',
        'control p50, p90, p99 ms',
        'delay of an idle timer, p99',
        'maximum',
      ],
      outcomes.map(lagRow),
    ),
    '',
    '## Expectations',
    '',
    ...verdicts(outcomes, delayMs).map(({ text, met }) => `- ${met ? 'met' : '**missed**'}: ${text}`),
    '',
  ].join('\n');
}
