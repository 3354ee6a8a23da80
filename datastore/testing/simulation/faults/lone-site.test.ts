import { expect, test } from '@jest/globals';
import { Counters } from '../counters.ts';
import { report, runSeed } from '../run.ts';

test('sites that lose all links pass all checks, also with restored and cloned disks', async () => {
  const counters = new Counters();
  for (const seed of [5, 24]) {
    const result = await runSeed(seed, { counters, loneSiteShare: 1 });
    if (result.failure !== null) throw new Error(report(result));
  }
  expect(counters.sum('event unsent deletion dropped')).toBeGreaterThan(0);
  expect(counters.sum('fault cloned disk')).toBeGreaterThan(0);
});

test('the simulation finds a replica that takes sent keys for unsent', async () => {
  const bug = {
    name: 'a link does not end the time in which keys are unsent',
    store({ replica: { unsent } }) {
      unsent.setCutOff(true);
      unsent.setCutOff = () => {};
    },
  };
  // About one seed in five shows it, and each change of the replica changes which.
  let failure = null;
  for (let seed = 5; seed < 25 && failure === null; seed++)
    ({ failure } = await runSeed(seed, { bug, loneSiteShare: 1 }));
  expect(String(failure)).toMatch(/Violation/);
});
