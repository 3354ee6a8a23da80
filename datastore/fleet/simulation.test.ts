import { expect, test } from '@jest/globals';
import { simulateFleet } from '../testing/fleet/schedule.ts';

test.each([
  ['plain', 1],
  ['takeover', 1],
  ['apiserver', 1],
])('a fleet loses nothing silently: --profile %s --seed %i', async (profile, seed) => {
  const { violations, rounds } = await simulateFleet(profile, seed);
  expect(violations).toEqual([]);
  expect(rounds).toBeGreaterThan(20);
});
