/**
 * A small part of the experiment, as a test: it fails if a ratio to etcd has fallen by more than its spread.
 *
 *   node e2e/bench/cluster-size/quick.ts [--record RUNS]
 *
 * Ratios depend on the machine. --record measures them for this one, and adds them to
 * docs/benchmarks/quick.json. On a machine that is not in that file, the ratios are printed but not compared.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { writeResults } from '../../results.ts';
import type { Result } from '../../results.ts';
import { ROOT } from '../../support/edgestore.ts';
import { TempDir } from '../../support/temp.ts';
import { releaseLauncher } from '../release-launcher.ts';
import type { System } from '../round.ts';
import { lowestAllowed, ratiosOf } from './ratios.ts';
import { MACHINE } from './results.ts';
import type { Outcomes } from './results.ts';
import { execute } from './runs.ts';

const { values } = parseArgs({ options: { record: { type: 'string' } } });
const FILE = `${ROOT}/docs/benchmarks/quick.json`;
const CLUSTERS = [
  { name: 'one member', members: 1, delayMs: 0 },
  { name: 'three members 5 ms apart', members: 3, delayMs: 5 },
];
const OPERATIONS = 10_000;
/** Another program can slow down one run. EdgeStore itself has become slower only if all of these are. */
const ATTEMPTS = 4;

/** The ratios of all runs, by their names. */
type Ratios = Record<string, number[]>;
const byMachine = JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, Ratios | undefined>;
await using dir = TempDir.create('cluster-size-program');
const edgestore = releaseLauncher(dir);

/** Runs both systems once more, and adds the ratios. */
async function measure({ name, ...cluster }: (typeof CLUSTERS)[number], ratios: Ratios): Promise<void> {
  const run = { part: 'load', ...cluster, repetition: 1, operations: OPERATIONS } as const;
  const load = async (system: System) => (await execute({ ...run, system }, edgestore)) as Outcomes['load'];
  for (const [figure, ratio] of Object.entries(ratiosOf(await load('etcd'), await load('edgestore')))) {
    (ratios[`${name}: ${figure}`] ??= []).push(Number(ratio.toFixed(2)));
    console.log(`${name}: ${figure}: ${ratio.toFixed(2)} times as fast as etcd`);
  }
}

function judge(name: string, measured: readonly number[]): Pick<Result, 'status' | 'reason'> {
  const recorded = byMachine[MACHINE]?.[name];
  if (recorded === undefined)
    return { status: 'skipped', reason: `no ratios are recorded for ${MACHINE}; see --record` };
  const lowest = lowestAllowed(recorded);
  if (Math.max(...measured) >= lowest) return { status: 'passed', reason: '' };
  const reason = `the ratios to etcd were ${measured.join(', ')}; at least ${lowest.toFixed(2)} is expected`;
  return { status: 'failed', reason };
}

async function check(cluster: (typeof CLUSTERS)[number]): Promise<Result[]> {
  const ratios: Ratios = {};
  const startMs = performance.now();
  for (let attempt = 1; ; attempt++) {
    await measure(cluster, ratios);
    const results = Object.entries(ratios).map(([name, measured], i) => ({
      suite: 'bench/cluster-size',
      name,
      ...judge(name, measured),
      seconds: i === 0 ? (performance.now() - startMs) / 1_000 : 0,
    }));
    if (attempt === ATTEMPTS || results.every(({ status }) => status !== 'failed')) return results;
  }
}

if (values.record !== undefined) {
  const ratios: Ratios = {};
  for (let run = 0; run < Number(values.record); run++)
    for (const cluster of CLUSTERS) await measure(cluster, ratios);
  writeFileSync(FILE, `${JSON.stringify({ ...byMachine, [MACHINE]: ratios }, null, 2)}\n`);
} else {
  const results: Result[] = [];
  for (const cluster of CLUSTERS) results.push(...(await check(cluster)));
  for (const { status, name, reason } of results) console.log(`${status}: ${name}${reason && `: ${reason}`}`);
  writeResults(results);
  process.exitCode = results.some(({ status }) => status === 'failed') ? 1 : 0;
}
