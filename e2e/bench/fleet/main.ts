/**
 * The figures of docs/fleet.md, each beside its goal.
 *
 *   npm run bench:fleet -- [--sites 1000] [--objects 200] [--links 10000] [--rounds 7] [--seconds 290]
 *                          [--only sites|links]
 *
 * The sites and links that are not connected in their share of --seconds are left out, and the table says so.
 * The hub and all sites share this machine. `ulimit -n` must be above --links.
 */
import { parseArgs } from 'node:util';
import { format } from 'prettier';
import { writeProgram } from '../../../hack/build/program.ts';
import { Hub } from '../../fleet/hub.ts';
import { PATIENCE_SECONDS } from '../../fleet/site.ts';
import { ROOT } from '../../support/edgestore.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { progress } from '../figures/part.ts';
import { idleRows } from './idle.ts';
import { latencyRows } from './latency.ts';
import { manyRows } from './many.ts';
import { forEach, whole, type Row } from './measure.ts';
import { pingBytesADay, restingSite } from './resting.ts';
import { enrolment, kvOf, objectsLike, type SimulatedSite } from './simulated.ts';

const FEW_SITES = 10;
/** When the last simulated site may begin to connect, as a share of --seconds. */
const GROWTH_END = 0.55;

const { values } = parseArgs({
  options: {
    sites: { type: 'string', default: '1000' },
    objects: { type: 'string', default: '200' },
    links: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '7' },
    seconds: { type: 'string', default: '290' },
    only: { type: 'string' },
  },
});
function numberOf(name: keyof typeof values, least: number): number {
  const value = Number(values[name]);
  if (!Number.isInteger(value) || value < least) throw new Error(`--${name} must be at least ${least}`);
  return value;
}
const [wanted, count] = [numberOf('sites', FEW_SITES), numberOf('objects', 2)];
const [links, rounds, seconds] = [numberOf('links', 1), numberOf('rounds', 1), numberOf('seconds', 60)];

if (![undefined, 'sites', 'links'].includes(values.only)) throw new Error('--only must be sites or links');

// The sources would need memory for stripping their types.
const program = TempDir.create('fleet-program');
writeProgram(ROOT, program.path);
process.env['EDGESTORE_MAIN'] = program.join('edgestore.js');

async function fleetRows(): Promise<Row[]> {
  await using dir = TempDir.create('fleet-bench');
  await using hub = await Hub.start(dir);
  await hub.plane.start(PATIENCE_SECONDS);
  const kv = kvOf(hub.etcd);
  const [enrol, objects] = [await enrolment(hub, kv), await objectsLike(hub, kv)];
  const writes = objects(count, 0);
  const sites: SimulatedSite[] = [];
  async function add(i: number): Promise<void> {
    const site = await enrol(i);
    await site.kv.txn({ writes });
    site.connect();
    // A site has a base for each object that has crossed.
    await until(
      `${site.name} has pushed its objects`,
      PATIENCE_SECONDS,
      () => site.kv.entries.size > 2 * count,
      50,
    );
    sites.push(site);
  }

  await forEach(0, FEW_SITES, Infinity, add);
  await using resting = await restingSite(hub, writes);
  const latency = await latencyRows(dir, hub, rounds);
  progress(latency.map(([, measured]) => measured).join('; '));
  const few = resting.sample();
  await forEach(FEW_SITES, wanted, GROWTH_END * seconds - process.uptime(), add);
  progress(`${sites.length} sites have pushed their objects`);
  const rows = await manyRows(hub, sites, objects, count, wanted);
  const many = resting.sample();
  const pings = await pingBytesADay(hub, sites[0]!);
  for (const site of sites) site.disconnect();
  kv.close();

  const [added, bytes] = [many.linkedMib - many.aloneMib, many.bytes - few.bytes];
  // The time is shorter than that between two pings, so it has at most one.
  const onlyPings = bytes <= pings / 300;
  return [
    ...latency,
    ...rows,
    [
      `a replica's memory with ${FEW_SITES} sites, and ${whole(sites.length)}`,
      `${whole(few.linkedMib)} and ${whole(many.linkedMib)} MiB`,
      'no growth above 5%',
      many.linkedMib <= 1.05 * few.linkedMib,
    ],
    ['of which the link', `${whole(added)} MiB`, '20 MiB', added <= 20],
    [
      'its traffic while the others change',
      `${whole(bytes)} bytes in ${whole(many.atSeconds - few.atSeconds)} s`,
      'only pings',
      onlyPings,
    ],
    ['the pings of a day, with headers', `${whole(pings / 1000)} kB`, '200 kB', pings <= 200_000],
  ];
}

const rows = [
  ...(values.only === 'links' ? [] : await fleetRows()),
  ...(values.only === 'sites' ? [] : await idleRows(links, seconds - process.uptime())),
];
const lines = [
  ['', 'measured', 'goal', 'reached'],
  ['-', '-', '-', '-'],
  ...rows.map(([what, measured, goal, isReached]) => [
    what,
    measured,
    goal,
    isReached === null ? '' : isReached ? 'yes' : '**no**',
  ]),
].map((cells) => `| ${cells.join(' | ')} |`);
console.log(await format(lines.join('\n'), { parser: 'markdown' }));
process.exit();
