/** `npm run simulate -- --earlier rules` runs more of these. */
import { expect, test } from '@jest/globals';
import { earlierBuild } from './cluster/program.ts';
import { Counters } from './counters.ts';
import { report, runSeed } from './run.ts';

const SEEDS = 5;

test('upgrades to other merge rules and tables undo no merge, and change no history', async () => {
  const counters = new Counters();
  const wanted = ['fault offline during the upgrade', 'event upgraded with siblings', 'check merge kept'];
  // Any change of the program changes what a seed does, so there may be more of them.
  for (let seed = 1; seed <= SEEDS || wanted.some((name) => counters.sum(name) === 0); seed++) {
    expect(seed).toBeLessThan(100);
    const result = await runSeed(seed, { counters, earlier: earlierBuild });
    if (result.failure !== null) throw new Error(report(result));
  }
}, 300_000);
