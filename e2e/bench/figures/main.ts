/**
 * Measures the figures of docs/performance.md and of the README, beside etcd. Needs root, for hosts files,
 * loop devices and cgroups. method.ts has the method.
 *
 *   npm run bench -- [--only NAMES] [--rounds 5] [--scale 1] [--earlier CHECKOUT] [--profile DIR] [--write]
 *
 * --only     parts, or steps of them, with commas between; see PARTS. The optional ones run only if named
 * --scale    multiplies the numbers of operations, pods, watchers and objects, for a short trial
 * --earlier  also measures puts and ranges of the EdgeStore in that checkout, which has its node_modules
 * --profile  every replica that is stopped, and not killed, leaves a CPU profile in that directory, and
 *            `traffic` and the heals print what the replicas did during their slowest writes
 * --write    puts the tables into the two pages, and the plots into docs/plots/ instead of dist/reports/
 */
import { cpus, totalmem } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { EDGESTORE_VERSION } from '../../../datastore/config/version.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import { TempDir } from '../../support/temp.ts';
import { catchUp } from './catch-up.ts';
import { divided } from './divided.ts';
import { footprint, FOOTPRINT_STEPS, million } from './footprint.ts';
import { group, groupFar, groupSize } from './group.ts';
import { hardHeals, heal } from './heal.ts';
import { heartbeats } from './heartbeats.ts';
import { kubernetes } from './kubernetes.ts';
import { lists } from './lists.ts';
import { roundsOf } from './method.ts';
import { publish } from './pages.ts';
import { progress, type Findings, type Part } from './part.ts';
import { partition } from './partition.ts';
import { podLists } from './pod-lists.ts';
import { replicas } from './replicas.ts';
import { sizes, SIZES_STEPS } from './sizes.ts';
import { throughput, THROUGHPUT_STEPS } from './throughput.ts';
import { traffic, TRAFFIC_STEPS } from './traffic.ts';
import { releaseLauncher } from '../release-launcher.ts';

interface Entry {
  readonly run: Part;
  readonly steps?: readonly string[];
  /** It is nearly idle and measures no times, so it runs beside the parts that follow. */
  readonly isIdle?: boolean;
  readonly isOptional?: boolean;
}

const PARTS: Readonly<Record<string, Entry>> = {
  traffic: { run: traffic, steps: TRAFFIC_STEPS },
  'pod-lists': { run: podLists, isOptional: true },
  group: { run: group },
  'group-size': { run: groupSize },
  'group-far': { run: groupFar },
  sizes: { run: sizes, steps: SIZES_STEPS },
  kubernetes: { run: kubernetes },
  heal: { run: heal },
  heartbeats: { run: heartbeats, isIdle: true },
  partition: { run: partition },
  footprint: { run: footprint, steps: FOOTPRINT_STEPS },
  'catch-up': { run: catchUp },
  throughput: { run: throughput, steps: THROUGHPUT_STEPS },
  lists: { run: lists },
  replicas: { run: replicas },
  divided: { run: divided },
  'hard-heals': { run: hardHeals, isOptional: true },
  million: { run: million, isOptional: true },
};

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    // Chance alone separates the ranges of two runs for one figure in 10 with three rounds, in 126 with five.
    rounds: { type: 'string', default: '5' },
    scale: { type: 'string', default: '1' },
    earlier: { type: 'string' },
    profile: { type: 'string' },
    write: { type: 'boolean', default: false },
  },
});
const [rounds, scale] = [roundsOf(values.rounds), Number(values.scale)];
if (!(scale > 0)) throw new Error('--scale must be above 0');
const entries = Object.entries(PARTS);
const named =
  values.only?.split(',') ?? entries.flatMap(([name, { isOptional }]) => (isOptional ? [] : name));
const known = entries.flatMap(([name, { steps = [] }]) => [name, ...steps]);
for (const name of named) {
  if (!known.includes(name)) throw new Error(`unknown name '${name}'; --only takes: ${known.join(', ')}`);
  // The steps of `traffic` are systems, and its tables are complete for those that they name.
  if (values.write && !Object.hasOwn(PARTS, name) && !TRAFFIC_STEPS.includes(name))
    throw new Error(`--write replaces whole tables, and '${name}' is only a step of a part`);
}
const wanted = new Set(named.flatMap((name) => [name, ...(PARTS[name]?.steps ?? [])]));
const parts = entries.filter(([name, { steps = [] }]) => [name, ...steps].some((one) => wanted.has(one)));

await using presentDir = TempDir.create('bench-program');
await using earlierDir = TempDir.create('bench-earlier');
const release = releaseLauncher(presentDir);
const profiling =
  values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(values.profile)}`];
const options = {
  etcd: etcdLauncher(),
  edgestore: { ...release, args: [...profiling, ...release.args] },
  earlier: values.earlier === undefined ? null : releaseLauncher(earlierDir, resolve(values.earlier)),
  profileDir: values.profile ?? null,
  rounds,
  scaled: (count: number): number => Math.max(1, Math.round(count * scale)),
  wants: (step: string): boolean => wanted.has(step),
};

const cores = `${cpus().length} cores (${cpus()[0]!.model.trim()})`;
const machine = `${cores} and ${Math.round(totalmem() / 2 ** 30)} GiB`;
const trial =
  scale === 1 && rounds >= 3 ? '' : ` **A short trial**: \`--rounds ${rounds} --scale ${scale}\`.`;
const setting = `EdgeStore ${EDGESTORE_VERSION} beside etcd 3.7.3, on ${machine}.${trial}`;
await publish({ text: { setting } }, values.write);

/** A part that fails does not cost the figures of the others. */
function report(name: string, error: unknown): null {
  console.error(`the part '${name}' has failed:`, error);
  process.exitCode = 1;
  return null;
}
const idle: Promise<Findings | null>[] = [];
for (const [name, { run, isIdle }] of parts) {
  progress(`the part '${name}' begins`);
  const findings = run(options).catch((error: unknown) => report(name, error));
  if (isIdle) idle.push(findings);
  else await publish((await findings) ?? { text: {} }, values.write);
}
for (const findings of idle) await publish((await findings) ?? { text: {} }, values.write);
