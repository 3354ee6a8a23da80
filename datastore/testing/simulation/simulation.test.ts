/**
 * A few short runs. `npm run simulate -- --seeds N` runs more of them, and
 * `npm run simulate -- --seed S --trace` shows what happens in one.
 */
import { expect, test } from '@jest/globals';
import { Counters } from './counters.ts';
import { report, runSeed } from './run.ts';

const FIRST = 1;
const SEEDS = 25;

test('a seed always gives the same run', async () => {
  const first = await runSeed(3);
  const second = await runSeed(3);
  expect(second.digest).toBe(first.digest);
  expect(second.virtualMs).toBe(first.virtualMs);
});

test(
  'clusters with random requests and faults pass all checks',
  async () => {
    const counters = new Counters();
    for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
      const result = await runSeed(seed, { counters });
      if (result.failure !== null) throw new Error(report(result));
    }
    expect(counters.sum('check ')).toBeGreaterThan(SEEDS * 100);
  },
  SEEDS * 30_000,
);
