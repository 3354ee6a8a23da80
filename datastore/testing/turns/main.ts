/**
 * Measures how long large requests hold the event loop of a replica:
 *
 *   npm run bench:turns -- [--keys 100000] [--only txn,watchers]
 *
 * Each case sends requests to the services of a real store in this process. It prints the longest turn in
 * milliseconds of processor time, first without garbage collections and then with them. No request may hold
 * the event loop for over 1 s (docs/limits.md).
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { collectRarely } from '../../host/heap.ts';
import { cases } from './cases.ts';
import { Lab } from './lab.ts';
import { openRealStore } from './real-stores.ts';
import { TurnMeter } from './turn-meter.ts';

// Garbage is collected as in a replica. The script in package.json also limits the young generation.
collectRarely();

const { values } = parseArgs({
  options: { keys: { type: 'string', default: '100000' }, only: { type: 'string', default: '' } },
});
const count = Number(values.keys);
const wanted = values.only.split(',');
const meter = new TurnMeter();
// The timers of the store do not keep the process alive.
const alive = setInterval(() => {}, 60_000);

for (const { name, keys = 0, run } of cases) {
  if (!wanted.some((part) => name.includes(part))) continue;
  const dataDir = await mkdtemp(join(tmpdir(), 'turns-'));
  const store = await openRealStore(dataDir);
  await store.becomeReady(false);
  const lab = new Lab(store);
  await lab.fill('/k/', keys * count);
  console.log(name);
  const measure = async (request: () => Promise<unknown>, what = ''): Promise<void> => {
    let outcome: unknown;
    const { ms, withGcMs } = await meter.measure(async () => {
      outcome = await request();
    });
    const details = [what, typeof outcome === 'string' ? outcome : ''].filter((text) => text !== '');
    const times = `${ms.toFixed(1).padStart(6)} ms ${withGcMs.toFixed(1).padStart(8)} ms`;
    console.log(`  ${times}  ${details.join('; ')}`);
  };
  await run(lab, measure, count);
  await store.stop();
  await rm(dataDir, { recursive: true });
}
clearInterval(alive);
process.exit();
