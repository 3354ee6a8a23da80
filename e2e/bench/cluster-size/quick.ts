/**
 * A small part of the experiment, as a test: it fails if a ratio to etcd has fallen by more than its spread.
 *
 *   node e2e/bench/cluster-size/quick.ts [--baseline COMMIT]
 *
 * Ratios depend on the machine, even among machines with the same processor. So they are not compared with
 * recorded ones, but with those of an earlier commit, which takes turns with this checkout.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { checkOutProgram } from '../../support/checkout.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { releaseLauncher } from '../release-launcher.ts';
import type { System } from '../round.ts';
import { hasFallen, ratiosOf } from './ratios.ts';
import type { Outcomes } from './results.ts';
import { execute } from './runs.ts';

/** Change it after a commit that makes EdgeStore faster. */
const BASELINE = 'f2a7cb1a1a717cdb79ee95eeaab1e2ee9d820040';
const CLUSTERS = [
  { name: 'one member', members: 1, delayMs: 0 },
  { name: 'three members 5 ms apart', members: 3, delayMs: 5 },
];
const OPERATIONS = 10_000;
/** Another program can slow down one run. EdgeStore itself has become slower only if all of these are. */
const ATTEMPTS = 6;

const { values } = parseArgs({ options: { baseline: { type: 'string', default: BASELINE } } });
await using presentDir = TempDir.create('cluster-size-program');
await using baselineDir = TempDir.create('cluster-size-baseline');
await checkOutProgram(values.baseline, baselineDir.join('source'));
const launchers = {
  baseline: releaseLauncher(baselineDir, baselineDir.join('source')),
  present: releaseLauncher(presentDir),
};
type Version = keyof typeof launchers;
/** The ratios to etcd of all attempts, for one figure. */
type Ratios = Record<Version, number[]>;

async function measure({ members, delayMs }: (typeof CLUSTERS)[number]): Promise<Map<string, Ratios>> {
  const run = { part: 'load', members, delayMs, repetition: 1, operations: OPERATIONS } as const;
  const load = async (system: System, version: Version) =>
    (await execute({ ...run, system }, launchers[version])) as Outcomes['load'];
  // etcd runs only once, so that its own spread does not hide a difference between the two versions.
  const etcd = await load('etcd', 'present');
  const byFigure = new Map<string, Ratios>();
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    for (const version of ['baseline', 'present'] as const)
      for (const [figure, ratio] of Object.entries(ratiosOf(etcd, await load('edgestore', version)))) {
        if (!byFigure.has(figure)) byFigure.set(figure, { baseline: [], present: [] });
        byFigure.get(figure)![version].push(ratio);
      }
    if (![...byFigure.values()].some(({ baseline, present }) => hasFallen(baseline, present))) break;
  }
  return byFigure;
}

const listed = (ratios: readonly number[]): string => ratios.map((ratio) => ratio.toFixed(2)).join(', ');

for (const cluster of CLUSTERS) {
  for (const [figure, { baseline, present }] of await measure(cluster)) {
    await step(`${cluster.name}: ${figure}`, () => {
      const found = `${listed(present)} times as fast as etcd; the baseline was ${listed(baseline)}`;
      assert.ok(!hasFallen(baseline, present), found);
      return found;
    });
  }
}
