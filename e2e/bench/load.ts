/**
 * Compares EdgeStore and etcd with etcd's load generator: `npm run bench:load`.
 *
 * Absolute results depend on the machine, so only the ratios within one run are meaningful. The two systems
 * take turns, each with an empty data directory, and the medians over all rounds are compared.
 */
import { cpus, totalmem } from 'node:os';
import { parseArgs } from 'node:util';
import { edgestoreLauncher } from '../support/edgestore.ts';
import { etcdLauncher } from '../support/etcd.ts';
import type { Launcher } from '../support/member.ts';
import { writeReport } from '../support/reports.ts';
import { CASES, CURVE, SETUPS, WARM_UP } from './cases.ts';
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

const launcherOf = (system: System): Launcher => (system === 'etcd' ? etcdLauncher() : edgestoreLauncher());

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
    'throughput ratio of neighbouring rounds.',
    '',
    table(samples),
    '',
  ].join('\n');
}

async function curve(systems: readonly System[], rounds: number): Promise<void> {
  const setup = SETUPS[0];
  if (setup === undefined) throw new Error('SETUPS is empty');
  const runs = new Map<System, number[][]>(systems.map((system) => [system, []]));
  for (let round = 1; round <= rounds; round++) {
    for (const [system, rows] of runs) {
      const windows = await runCurve(launcherOf(system), setup);
      rows.push(windows);
      console.error(`round ${round} ${system}: ${windows.map((p50) => p50.toFixed(3)).join(' ')}`);
    }
  }
  console.log(curveTable(runs, CURVE.measured.total));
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
  if (options.curve) return curve(systems, rounds);
  const samples: Sample[] = [];
  const started = Date.now();
  for (let round = 1; round <= rounds; round++) {
    for (const setup of setups) {
      for (const system of systems) {
        await runRound(launcherOf(system), setup, WARM_UP, cases, scale, (sample) => {
          samples.push(sample);
          console.error(
            `round ${round} ${system} ${setup.id} ${sample.measured.id}: ` +
              `${Math.round(sample.opsPerSecond)} ops/s, p50 ${sample.p50Ms.toFixed(2)} ms, p99 ` +
              `${sample.p99Ms.toFixed(2)} ms`,
          );
        });
      }
    }
  }
  console.log(table(samples));
  if (options.report) {
    const name = `bench-${new Date().toISOString().slice(0, 10)}.md`;
    writeReport(name, report(samples, rounds, (Date.now() - started) / 1_000));
  }
}

if (options.help) usage();
else await main();
