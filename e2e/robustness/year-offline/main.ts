/**
 * A site of one replica is cut off, and takes all the leases, pods and events of a year, without the pauses
 * between them. It refuses nothing, its memory and disk stay flat, and it heals.
 *
 *   node --expose-gc e2e/robustness/year-offline/main.ts [--days 365]
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { logicalDigest } from '../../../datastore/store/hash.ts';
import { localKeys } from '../../../datastore/store/compact-key.ts';
import { putRequest } from '../../../datastore/testing/simulation/clients/requests.ts';
import { Machine, podKey, ROUNDS_PER_DAY, World } from './site.ts';

const { values } = parseArgs({
  options: { days: { type: 'string', default: '365' } },
});
const days = Number(values.days);
/** The rounds that are written in one simulated second. */
const BATCH = 120;
const PARTS = 12;
const WAIT_MS = 120_000;
const MIB = 1_048_576;

interface Peaks {
  heap: number;
  buffers: number;
  disk: number;
  deletions: number;
}

const world = new World();
const { clock, net } = world;
const [site, hub] = [new Machine(world, 'site'), new Machine(world, 'hub')];

/** The buffers have the values, and the simulated disks. */
function memoryInUse(): Pick<Peaks, 'heap' | 'buffers'> {
  // Buffers are freed by the collection after the one that has found them.
  for (let i = 0; i < 2; i++) globalThis.gc!();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return { heap: heapUsed, buffers: arrayBuffers };
}

async function writeBatches(from: number, to: number): Promise<Peaks> {
  const peaks = { disk: 0, deletions: 0 };
  for (let batch = from; batch < to; batch++) {
    const rounds = Array.from({ length: BATCH }, (_, i) => site.writeRound(batch * BATCH + i));
    await clock.wait(Promise.all(rounds), WAIT_MS);
    await clock.run(1_000);
    peaks.disk = Math.max(peaks.disk, site.disk.usedBytes);
    peaks.deletions = Math.max(peaks.deletions, site.keptDeletions);
  }
  return { ...peaks, ...memoryInUse() };
}

async function digestOf({ store: { keyspace } }: Machine): Promise<number> {
  const local = localKeys(['/registry/masterleases/']);
  return clock.wait(logicalDigest(clock, keyspace, keyspace.visibleRevision, local), WAIT_MS);
}

await clock.wait(Promise.all([site.start(), hub.start()]), WAIT_MS);
// The site deletes this pod, and the hub must learn of that a year later.
await clock.wait(hub.store.kv.put(putRequest(podKey(-1), Buffer.from('from the hub'))), WAIT_MS);
await clock.until(() => site.store.keyspace.get(podKey(-1)) !== null, WAIT_MS);
net.partition(['site'], ['hub']);
await clock.run(60_000);

const batches = (days * ROUNDS_PER_DAY) / BATCH;
const periods: Peaks[] = [];
console.log('day\theap\tbuffers\tdisk (MiB)\tkept deletions');
for (let part = 0; part < PARTS; part++) {
  const at = (share: number): number => Math.round((share * batches) / PARTS);
  const peaks = await writeBatches(at(part), at(part + 1));
  periods.push(peaks);
  const figures = [
    ((part + 1) * days) / PARTS,
    peaks.heap / MIB,
    peaks.buffers / MIB,
    peaks.disk / MIB,
    peaks.deletions,
  ];
  console.log(figures.map((figure, i) => figure.toFixed(i === 4 ? 0 : 1)).join('\t'));
  assert.deepEqual(site.store.raisedAlarms, []);
}

const highest = (from: number, to: number, figure: keyof Peaks): number =>
  Math.max(...periods.slice(from, to).map((peaks) => peaks[figure]));
for (const figure of ['heap', 'disk', 'deletions'] as const)
  assert(highest(PARTS / 2, PARTS, figure) < 1.2 * highest(0, PARTS / 2, figure), `${figure} grows`);
// The simulated disk has each file twice, with room to grow, and the last removed one, too.
assert(highest(0, PARTS, 'buffers') < 8 * highest(0, PARTS, 'disk'), 'buffers grow');

net.partition(['site', 'hub']);
await clock.run(WAIT_MS);
assert.equal(hub.store.keyspace.get(podKey(-1)), null);
assert.equal(await digestOf(hub), await digestOf(site));
console.log('healed: both replicas have the same keys');
