/**
 * Watches workloads at two sites with real control planes, while the link is cut and machines die.
 * `checks.ts` says what must hold at every moment.
 *
 *   node e2e/kubernetes/workloads/main.ts     all fixed schedules
 *     --case scale-down,2,3                   only these; --list shows names and numbers
 *     --seed 1,500 --count 30                 random schedules instead, so many from each seed
 *     --together                              those with the same fault share it, which is faster
 *     --checkout DIR                          the replicas are those of another checkout
 *     --real-kubelets                         as root, for the first three cases
 *
 * EDGESTORE_E2E_KEEP=1 keeps the logs of all programs, and the history of all objects in `history.log`.
 */
import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { check } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { CASES } from './cases/all.ts';
import { clock } from './history.ts';
import { pathOf } from './objects.ts';
import { SEEDS_PER_SITE, randomSchedule } from './random.ts';
import { realKubelets } from './real-kubelets.ts';
import { play, type Outcome, type Schedule } from './scene.ts';
import { Sites, simulatedKubelets } from './sites.ts';

const { values: flags } = parseArgs({
  options: {
    case: { type: 'string', multiple: true },
    list: { type: 'boolean' },
    seed: { type: 'string' },
    count: { type: 'string' },
    together: { type: 'boolean' },
    checkout: { type: 'string' },
    'real-kubelets': { type: 'boolean' },
  },
});
const isRandom = flags.seed !== undefined || flags.count !== undefined;

const title = (schedule: Schedule): string =>
  `${isRandom ? '' : `${CASES.indexOf(schedule) + 1} `}${schedule.name}`;

function findCase(word: string): Schedule {
  const found = CASES.find(({ name }, i) => word === name || word === String(i + 1));
  if (found === undefined) throw new Error(`--case: there is no '${word}'; --list shows all`);
  return found;
}

/** The schedules of one round share a cut. */
function fixedRounds(): Schedule[][] {
  const chosen = [...new Set(flags.case?.flatMap((list) => list.split(',')).map(findCase) ?? CASES)];
  const shared = chosen.filter(({ alone }) => !alone);
  // In reverse, because the first may leave a kind that cannot be listed.
  const alone = CASES.filter((one) => one.alone && chosen.includes(one)).reverse();
  return [shared, ...alone.map((one) => [one])].filter((round) => round.length > 0);
}

function randomRounds(): Schedule[][] {
  if (flags.case !== undefined) throw new Error('--case cannot be combined with --seed or --count');
  const [seed, count] = [flags.seed ?? String(randomInt(1e7) * SEEDS_PER_SITE), flags.count ?? '1'];
  if (!/^\d{1,9}(,\d{1,9})*$/.test(seed))
    throw new Error(`--seed must be numbers of at most 9 digits, not '${seed}'`);
  if (!/^[1-9]\d*$/.test(count)) throw new Error(`--count must be a positive number, not '${count}'`);
  console.log(`--seed ${seed} --count ${count}`);
  const seeds = new Set(
    seed.split(',').flatMap((from) => Array.from({ length: Number(count) }, (_, i) => Number(from) + i)),
  );
  const rounds = Map.groupBy(seeds, (one) => (flags.together ? randomSchedule(one).description : one));
  return [...rounds.values()].map((round) => round.map(randomSchedule));
}

/** Otherwise each random schedule would be slower than the one before. */
async function removeObjects(sites: Sites): Promise<void> {
  for (const kind of ['Namespace', 'PersistentVolume'] as const)
    for (const { metadata } of sites.views.a.list(kind))
      if (metadata.name.startsWith('seed-') && metadata.deletionTimestamp === undefined)
        await sites.api('a').remove(pathOf(kind, '', metadata.name));
}

/** Reports a schedule, and returns its line for the summary. */
async function report({ schedule, seconds, remarks, problems }: Outcome): Promise<string> {
  for (const { summary, history } of problems)
    console.log([`HISTORY of ${schedule.name}: ${summary}`, ...history].join('\n  '));
  const summaries = problems.map(({ summary }) => summary);
  const passed = await check(`${schedule.name}: ${schedule.description}`, () => summaries);
  const facts = [`${seconds.toFixed(0)} s`, ...remarks].join(', ');
  return [`${passed ? 'ok' : 'FAILED'} ${title(schedule)} (${facts})`, ...summaries].join('\n    ');
}

async function playRounds(rounds: readonly Schedule[][], hasThirdSite: boolean): Promise<void> {
  await using dir = TempDir.create('workloads');
  const kubelets = flags['real-kubelets'] ? realKubelets : simulatedKubelets;
  await using sites = await Sites.start(dir, kubelets, hasThirdSite);
  console.log(`the sites are up after ${clock(performance.now())}, in ${dir.path}`);
  for (const round of rounds) {
    await sites.restore();
    sites.slowStartMs = 0;
    await removeObjects(sites);
    const lines: string[] = [];
    for (const outcome of await play(sites, round)) lines.push(await report(outcome));
    console.log(lines.join('\n').replace(/^/gm, '= '));
  }
}

if (flags.list) {
  for (const schedule of CASES) console.log(`${title(schedule)}: ${schedule.description}`);
} else {
  const rounds = isRandom ? randomRounds() : fixedRounds();
  if (flags.checkout !== undefined)
    process.env['EDGESTORE_MAIN'] = resolve(flags.checkout, 'datastore/main.ts');
  for (const [hasThirdSite, own] of Map.groupBy(rounds, ([first]) => first!.needsThirdSite === true))
    await playRounds(own, hasThirdSite);
}
