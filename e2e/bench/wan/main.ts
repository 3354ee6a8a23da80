/**
 * Compares etcd and EdgeStore in a wide area network. Needs root, because each process has its own hosts
 * file.
 *
 *   npm run bench:wan -- [--members 3,5] [--systems etcd,edgestore] [--delay 25] [--puts 2000]
 *                        [--cut 30] [--lag 10] [--rounds 3] [--report]
 *
 * --report writes dist/reports/wan-DATE.md. The exit code is 1 if an expectation was not met.
 */
import { parseArgs } from 'node:util';
import { etcdLauncher } from '../../support/etcd.ts';
import { writeReport } from '../../support/reports.ts';
import { TempDir } from '../../support/temp.ts';
import { inTurns, roundsOf } from '../figures/method.ts';
import { releaseLauncher } from '../release-launcher.ts';
import { lag } from './lag.ts';
import { latencies, leader, partition } from './phases.ts';
import { report, verdicts, type WanResult } from './report.ts';
import { Sites } from './sites.ts';

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '3,5' },
    systems: { type: 'string', default: 'etcd,edgestore' },
    delay: { type: 'string', default: '25' },
    puts: { type: 'string', default: '2000' },
    cut: { type: 'string', default: '30' },
    lag: { type: 'string', default: '10' },
    rate: { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '3' },
    report: { type: 'boolean', default: false },
  },
});
const delayMs = Number(values.delay);
const rounds = roundsOf(values.rounds);
const started = Date.now();
const outcomes: WanResult[] = [];
/** Clients of etcd wait for about four one-way delays, so the same number of puts would take minutes. */
const ETCD_SHARE = 0.06;

await using programDir = TempDir.create('bench-program');
const edgestore = releaseLauncher(programDir);
for (const members of values.members.split(',').map(Number)) {
  await inTurns(values.systems.split(','), rounds, async (system, round) => {
    await using dir = TempDir.create('wan');
    const launcher = system === 'etcd' ? etcdLauncher() : edgestore;
    await using sites = await Sites.start(launcher, members, delayMs, dir);
    const puts = Math.max(110, Math.round(Number(values.puts) * (system === 'etcd' ? ETCD_SHARE : 1)));
    const measured = await latencies(sites, puts, system === 'etcd');
    const led = system === 'etcd' ? await leader(sites) : null;
    const lagged = await lag(sites.endpoints, sites.links, Number(values.rate), Number(values.lag));
    const cut = await partition(sites, Number(values.cut));
    outcomes.push({
      system: system === 'etcd' ? 'etcd' : 'EdgeStore',
      members,
      round,
      sites: measured,
      leader: led,
      partition: cut,
      lag: lagged,
    });
    const p50s = (of: 'put' | 'range'): string => measured.map((site) => site[of].p50Ms.toFixed(2)).join(' ');
    console.error(
      `${system}, ${members} members: put p50 ${p50s('put')}, range p50 ${p50s('range')}, ` +
        `${cut.succeeded}/${cut.attempts} while cut off, converged after ${cut.convergeMs.toFixed(0)} ` +
        `ms, lag ${JSON.stringify(lagged)}`,
    );
  });
}

const command = `npm run bench:wan -- ${process.argv.slice(2).join(' ')}`.trim();
const text = report(outcomes, delayMs, command, (Date.now() - started) / 1_000);
console.log(text);
if (values.report) writeReport(`wan-${new Date().toISOString().slice(0, 10)}.md`, text);
process.exitCode = verdicts(outcomes, delayMs).every(({ met }) => met) ? 0 : 1;
