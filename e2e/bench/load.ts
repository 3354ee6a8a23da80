/**
 * Compares EdgeStore and etcd with etcd's load generator: `npm run bench:load`.
 *
 * Absolute results depend on the machine, so only the ratios within one run are meaningful. The two systems
 * take turns, each with an empty data directory, and the medians over all rounds are compared.
 */
import { cpus, totalmem } from 'node:os';
import { parseArgs } from 'node:util';
import { etcdLauncher } from '../support/etcd.ts';
import type { Launcher } from '../support/member.ts';
import { writeReport } from '../support/reports.ts';
import { TempDir } from '../support/temp.ts';
import { CASES, CURVE, SETUPS, WARM_UP } from './cases.ts';
import { inTurns } from './figures/method.ts';
import { releaseLauncher } from './release-launcher.ts';
import { runCurve, runRound, type Sample, type System } from './round.ts';
import { curveTable, table } from './table.ts';

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    scale: { type: 'string', default: '1' },
    setups: { type: 'string' },
    cases: { type: 'string' },
    systems: { type: 'string', default: 'etcd,edgestore' },
    report: { type: 'boolean', default: false },
    curve: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});

function machine(): string {
  const cpu = `${cpus().length} × ${cpus()[0]?.model.trim() ?? 'unknown CPU'}`;
  return `${cpu}, ${Math.round(totalmem() / 2 ** 30)} GiB, Node ${process.versions.node}`;
}

function usage(): void {
  const idsOf = (items: readonly { readonly id: string }[], separator: string): string =>
    items.map(({ id }) => id).join(separator);
  const { measured, windows } = CURVE;
  console.log(`npm run bench:load -- [--rounds 3] [--scale 1] [--setups ${idsOf(SETUPS, ',')}]
    [--cases ${idsOf(CASES, ',')}]
    [--systems etcd,edgestore] [--report]
npm run bench:load -- --curve [--rounds 3]

--scale   multiplies the number of operations, except those of the warm-up and of cold cases
--report  writes dist/reports/bench-DATE.md
--curve   measures how a new server warms up: the p50 of one client's first ${measured.total * windows} puts,
          in windows of ${measured.total}

These only run on request: ${idsOf(
    [...SETUPS, ...CASES].filter(({ optional }) => optional),
    ', ',
  )}`);
}

/** Returns the items in a comma-separated list, or all that are not optional. */
function choose<T extends { readonly id: string; readonly optional?: boolean }>(
  all: readonly T[],
  names: string | undefined,
  what: string,
): readonly T[] {
  if (names === undefined) return all.filter(({ optional }) => optional !== true);
  return names.split(',').map((name) => {
    const found = all.find(({ id }) => id === name);
    if (found === undefined)
      throw new Error(`unknown ${what} '${name}'; the ${what}s are: ${all.map(({ id }) => id).join(', ')}`);
    return found;
  });
}

function report(samples: readonly Sample[], rounds: number, seconds: number): string {
  const date = new Date().toISOString().slice(0, 10);
  const warmUp = WARM_UP.map(
    ({ total, clients }) =>
      `${total.toLocaleString('en-US')} puts by ${clients === 1 ? 'one client' : `${clients} clients`}`,
  ).join(' and ');
  return [
    `# Benchmark, ${date}`,
    '',
    `Written by \`npm run bench:load -- --report\` in ${Math.round(seconds / 60)} minutes,`,
    `with ${rounds} rounds on ${machine()}. EdgeStore and etcd 3.7.3 take turns. Each round`,
    'starts with an empty data directory.',
    '',
    "The load comes from etcd's own `benchmark` (3.6.8): 1 client with 1 connection, or 1,000 clients " +
      'with 100,',
    'spread over all members, with values of 256 B. Servers and load generator share the processors and ' +
      'use the',
    'loopback interface. Both systems call fsync before they acknowledge a write.',
    '',
    `Cold cases come first, on a server that has just started. Then there are ${warmUp},`,
    'which are not measured, and then the other cases.',
    '',
    'The table has the medians over all rounds. Only the ratios are meaningful. In brackets is the ' +
      'range of the',
    'rounds.',
    '',
    table(samples),
    '',
  ].join('\n');
}

async function curve(launchers: readonly Launcher[], rounds: number): Promise<void> {
  const runs = await inTurns(launchers, rounds, (launcher) => runCurve(launcher, SETUPS[0]!));
  console.log(curveTable(new Map(launchers.map(({ kind }, i) => [kind, runs[i]!])), CURVE.measured.total));
}

async function main(): Promise<void> {
  const setups = choose(SETUPS, options.setups, 'setup');
  const cases = choose(CASES, options.cases, 'case');
  const systems = options.systems.split(',') as System[];
  for (const system of systems)
    if (system !== 'etcd' && system !== 'edgestore') throw new Error(`unknown system '${system as string}'`);
  const rounds = Number(options.rounds);
  const scale = Number(options.scale);
  if (!(rounds >= 1 && scale > 0)) throw new Error('--rounds must be at least 1 and --scale above 0');
  await using dir = TempDir.create('bench-program');
  const launchers = systems.map((system) => (system === 'etcd' ? etcdLauncher() : releaseLauncher(dir)));
  if (options.curve) return curve(launchers, rounds);
  const samples: Sample[] = [];
  const started = Date.now();
  const record = (sample: Sample): void => {
    samples.push(sample);
    const { system, setup, measured, opsPerSecond } = sample;
    console.error(`${system} ${setup.id} ${measured.id}: ${Math.round(opsPerSecond)} operations/s`);
  };
  for (const setup of setups)
    await inTurns(launchers, rounds, (launcher) => runRound(launcher, setup, WARM_UP, cases, scale, record));
  console.log(table(samples));
  if (options.report) {
    const name = `bench-${new Date().toISOString().slice(0, 10)}.md`;
    writeReport(name, report(samples, rounds, (Date.now() - started) / 1_000));
  }
}

if (options.help) usage();
else await main();
