/**
 * Measures what `etcdctl snapshot save` costs a replica: resident memory, and the processor time of its event
 * loop, in total and of the longest turn. EDGESTORE_MAIN names another version to measure.
 *
 *   node e2e/compatibility/snapshot/cost.ts [--keys 200000]
 */
import { readFileSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { Cluster } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { etcdctl } from './commands.ts';
import { peakOf, putMany, resetPeak } from './large-store.ts';

const { values } = parseArgs({ options: { keys: { type: 'string', default: '200000' } } });
const SAVES = 3;
/** The replica finishes its own work first: a checkpoint, and returning memory. */
const SETTLE_MS = 20_000;

/** Runs in the replica. A signal starts a measurement, and the next one prints it. */
const PROBE = `
  const ms = () => { const { user, system } = process.threadCpuUsage(); return (user + system) / 1000; };
  let timer, first, last, longest;
  process.on('SIGUSR2', () => {
    if (timer === undefined) {
      first = last = ms();
      longest = 0;
      timer = setInterval(() => {
        const now = ms();
        longest = Math.max(longest, now - last);
        last = now;
      }, 2);
    } else {
      timer = clearInterval(timer);
      console.log('event loop %i ms, longest turn %i ms', Math.round(ms() - first), Math.round(longest));
    }
  });`;

await using dir = TempDir.create('snapshot');
const launcher = edgestoreLauncher();
const args = ['--import', `data:text/javascript,${encodeURIComponent(PROBE)}`, ...launcher.args];
await using store = await Cluster.create({ ...launcher, args }, { dir });
await store.start();
const { endpoint, logFile } = store.members[0]!;
const pid = store.members[0]!.pid!;
await putMany(endpoint, Number(values.keys));
await sleep(SETTLE_MS);

for (let i = 0; i < SAVES; i++) {
  const file = dir.join('edgestore.snapshot');
  resetPeak(pid);
  const before = peakOf(pid);
  process.kill(pid, 'SIGUSR2');
  await etcdctl(endpoint, `snapshot save ${file}`);
  process.kill(pid, 'SIGUSR2');
  const added = peakOf(pid) - before;
  await sleep(1_000);
  const times = readFileSync(logFile, 'utf8').match(/event loop \d+ ms.*/g)?.[i];
  const size = Math.round(statSync(file).size / 2 ** 20);
  console.log(`a file of ${size} MiB: the replica has ${before} MiB, and adds ${added} MiB; ${times}`);
}
