import { expect, test } from '@jest/globals';
import { profiles, simulateFleet } from '../testing/fleet/schedule.ts';

test.each(Object.keys(profiles))('a fleet loses nothing silently: --profile %s', async (profile) => {
  for (let seed = 2; seed < (profile === 'plain' ? 14 : 6); seed++)
    expect({ seed, ...(await simulateFleet(profile, seed)) }).toMatchObject({ seed, violations: [] });
});
