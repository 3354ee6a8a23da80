/**
 * Measures the figures of docs/performance.md and of the README, beside etcd. Needs root, because each site
 * has its own hosts file.
 *
 *   npm run bench -- [--only kubernetes,partition,throughput,footprint] [--rounds 3] [--scale 1]
 *     [--earlier CHECKOUT] [--write]
 *
 * --scale    multiplies the numbers of operations, pods, watchers and objects, for a short trial
 * --earlier  also measures puts and ranges of the EdgeStore in that checkout, which has its node_modules
 * --write    puts the tables into the two pages, and the plots into docs/plots/ instead of dist/reports/
 */
import { cpus, totalmem } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { EDGESTORE_VERSION } from '../../datastore/config/version.ts';
import { etcdLauncher } from '../support/etcd.ts';
import { TempDir } from '../support/temp.ts';
import { footprint } from './figures/footprint.ts';
import { kubernetes } from './figures/kubernetes.ts';
import { publish } from './figures/pages.ts';
import type { Part } from './figures/part.ts';
import { partition } from './figures/partition.ts';
import { throughput } from './figures/throughput.ts';
import { releaseLauncher } from './release-launcher.ts';

const PARTS: Readonly<Record<string, Part>> = { kubernetes, partition, throughput, footprint };

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(PARTS).join() },
    rounds: { type: 'string', default: '3' },
    scale: { type: 'string', default: '1' },
    earlier: { type: 'string' },
    write: { type: 'boolean', default: false },
  },
});
const [rounds, scale] = [Number(values.rounds), Number(values.scale)];
if (!(Number.isInteger(rounds) && rounds >= 1)) throw new Error('--rounds must be a whole number above 0');
if (!(scale > 0)) throw new Error('--scale must be above 0');
const parts = values.only.split(',').map((name) => {
  if (Object.hasOwn(PARTS, name)) return PARTS[name]!;
  throw new Error(`unknown part '${name}'; the parts are: ${Object.keys(PARTS).join(', ')}`);
});

await using presentDir = TempDir.create('bench-program');
await using earlierDir = TempDir.create('bench-earlier');
const options = {
  etcd: etcdLauncher(),
  edgestore: releaseLauncher(presentDir),
  earlier: values.earlier === undefined ? null : releaseLauncher(earlierDir, resolve(values.earlier)),
  rounds,
  scaled: (count: number): number => Math.max(1, Math.round(count * scale)),
};

const cores = `${cpus().length} cores (${cpus()[0]!.model.trim()})`;
const machine = `${cores} and ${Math.round(totalmem() / 2 ** 30)} GiB`;
const trial =
  scale === 1 && rounds >= 3 ? '' : ` **A short trial**: \`--rounds ${rounds} --scale ${scale}\`.`;
const setting = `EdgeStore ${EDGESTORE_VERSION} beside etcd 3.7.3, on ${machine}.${trial}`;
await publish({ text: { setting } }, values.write);
for (const part of parts) await publish(await part(options), values.write);
