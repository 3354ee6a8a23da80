/**
 * Gives two real control planes seeded faults. docs/testing.md has the method.
 *
 *   node e2e/group/two-machines/main.ts [--faults 300] [--seed 1] [--store edgestore|etcd-2|etcd-3]
 *                                       [--from 1] [--shops 1]
 *
 * --from skips the earlier faults. --shops deals the faults to several shops that run side by side, which saves
 * time because a fault is mostly waiting. After each one, dist/reports/two-machines-STORE.txt has all results.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { REPORTS } from '../../support/reports.ts';
import { step } from '../../support/steps.ts';
import { FAILURES, failovers, lineOf, medianSeconds, tableOf, total, type Outcome } from './report.ts';

const MEDIAN_MAX_S = 5;

const { values } = parseArgs({
  options: {
    faults: { type: 'string', default: '300' },
    seed: { type: 'string', default: '1' },
    from: { type: 'string', default: '1' },
    shops: { type: 'string', default: '1' },
    store: { type: 'string', default: 'edgestore' },
  },
});
for (const flag of ['faults', 'seed', 'from', 'shops'] as const)
  assert.match(values[flag], /^[1-9]\d*$/, `--${flag} must be a whole number above 0`);
assert.ok(Number(values.from) <= Number(values.faults), '--from must not be above --faults');
assert.match(values.store, /^(edgestore|etcd-[23])$/, '--store must be edgestore, etcd-2 or etcd-3');

const title = `${values.store}: faults ${values.from} to ${values.faults} of seed ${values.seed}`;
const outcomes: Outcome[] = [];

function record(outcome: Outcome): void {
  console.log(lineOf(outcome));
  outcomes.push(outcome);
  const lines = outcomes.toSorted((a, b) => a.number - b.number).map(lineOf);
  mkdirSync(REPORTS, { recursive: true });
  writeFileSync(
    `${REPORTS}/two-machines-${values.store}.txt`,
    `${title}\n\n${tableOf(outcomes)}\n\n${lines.join('\n')}\n`,
  );
}

/** @returns whether the shop has come through all its faults, and is healthy at the end */
async function runShop(numbers: readonly number[]): Promise<boolean> {
  const args = [`${import.meta.dirname}/one-shop.ts`, values.store, values.seed, ...numbers.map(String)];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => child.kill());
  createInterface(child.stdout).on('line', (line) => record(JSON.parse(line) as Outcome));
  await once(child, 'close');
  return child.exitCode === 0;
}

await step(title, async () => {
  const numbers = [...Array(Number(values.faults) + 1).keys()].slice(Number(values.from));
  const shares = Map.groupBy(numbers, (number) => number % Number(values.shops));
  const finished = await Promise.all([...shares.values()].map(runShop));
  console.log(tableOf(outcomes));
  assert.ok(finished.every(Boolean), 'a shop has not recovered: see its error above');
  // Two members of etcd are expected to stop, and to need a person.
  for (const field of values.store === 'etcd-2' ? (['lost', 'twoPrimaries'] as const) : FAILURES)
    assert.equal(total(outcomes, field), 0, `${field} must be 0`);
  if (values.store === 'edgestore' && failovers(outcomes).length > 0)
    assert.ok(medianSeconds(failovers(outcomes)) <= MEDIAN_MAX_S, `the median is above ${MEDIAN_MAX_S} s`);
});
