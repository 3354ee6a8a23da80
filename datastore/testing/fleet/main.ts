/** `npm run simulate:fleet -- [--profile NAME] [--seed FIRST] [--count N] [--show]` */
import { parseArgs } from 'node:util';
import { profiles, simulateFleet, type ProfileName } from './schedule.ts';

const { values } = parseArgs({
  options: {
    profile: { type: 'string', multiple: true, default: Object.keys(profiles) },
    seed: { type: 'string', default: '1' },
    count: { type: 'string', default: '100' },
    show: { type: 'boolean', default: false },
  },
});
const [first, count] = [Number(values.seed), values.show ? 1 : Number(values.count)];
if (!Number.isInteger(first) || !Number.isInteger(count)) throw new Error('--seed and --count take numbers');

for (const profile of values.profile) {
  if (!Object.hasOwn(profiles, profile))
    throw new Error(`the profiles are ${Object.keys(profiles).join(', ')}`);
  const totals: Record<string, number> = { schedules: count, edits: 0, rounds: 0, violating: 0 };
  for (let seed = first; seed < first + count; seed++) {
    const outcome = await simulateFleet(profile as ProfileName, seed, values.show ? console.log : undefined);
    totals.edits! += outcome.edits;
    totals.rounds! += outcome.rounds;
    for (const limit of outcome.limitsMet) totals[`limit ${limit}`] = (totals[`limit ${limit}`] ?? 0) + 1;
    if (outcome.violations.length === 0) continue;
    totals.violating!++;
    process.exitCode = 1;
    console.log(`--profile ${profile} --seed ${seed}: ${outcome.violations.slice(0, 3).join('; ')}`);
  }
  console.log(profile, JSON.stringify(totals));
}
