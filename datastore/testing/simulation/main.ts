/**
 * `npm run simulate`: runs the simulation outside the tests.
 *
 *     --seeds N [--from S] [--jobs J] [--minutes M] [--progress FILE] [--plant BUG]
 *
 * runs N seeds from S on J processors (2 by default), starts no further seed after M minutes, and prints the
 * failures. With --progress, the next run with the same file continues after the last seed; N counts the
 * seeds of all these runs.
 *
 *     --seed S [--trace] [--plant BUG]
 *
 * runs one seed. With --trace it prints everything that happens.
 *
 * In about half of the seeds the replicas form groups, and clients check that each is one etcd
 * (groups/run.ts). With --groups they do so in all seeds, and with --plant or --earlier in none. With
 * --witnesses, every seed has a group with a witness.
 *
 * With --earlier DIR, most replicas start with the release in that checkout, and are upgraded during the run.
 * With --earlier rules, that release is this one with another merge table or other merge rules.
 */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { SimRandom } from '../sim-random.ts';
import { earlierBuild, loadProgram, type Program } from './cluster/program.ts';
import { runGroupSeed } from './groups/run.ts';
import { plantedBug } from './planted-bugs.ts';
import { Progress } from './progress.ts';
import { describeError, report, runSeed, type RunOptions, type RunResult } from './run.ts';

interface SeedReport {
  readonly seed: number;
  readonly failure: string | null;
  readonly counts: readonly (readonly [string, number])[];
  readonly virtualMs: number;
}

// Errors of processes that the simulation has killed are expected.
let unhandled: unknown = null;
process.on('unhandledRejection', (error) => {
  if ((error as { code?: unknown } | null)?.code !== 'ECRASHED') unhandled ??= error;
});

/** What all seeds of a run have in common. */
interface Variant {
  /** The name of a planted bug. */
  readonly plant: string | undefined;
  /** A checkout of an earlier release. */
  readonly earlier: string | undefined;
  readonly groups: boolean;
  readonly witnesses: boolean;
}

type Runner = (seed: number, options?: Pick<RunOptions, 'print'>) => Promise<RunResult>;

const programOf = async (earlier: string): Promise<Program> =>
  earlier === 'rules' ? earlierBuild : await loadProgram(pathToFileURL(`${resolve(earlier)}/`));

const hasGroups = (seed: number): boolean => new SimRandom(seed).fork('groups').chance(0.5);

async function runnerFor({ plant, earlier, groups, witnesses }: Variant): Promise<Runner> {
  if ((groups || witnesses) && (plant ?? earlier) !== undefined)
    throw new Error('--groups and --witnesses take neither --plant nor --earlier');
  if (witnesses) return (seed, options) => runGroupSeed(seed, { ...options, plan: { witness: true } });
  if (groups) return runGroupSeed;
  if ((plant ?? earlier) === undefined)
    return (seed, options) => (hasGroups(seed) ? runGroupSeed : runSeed)(seed, options);
  const common = {
    ...(plant === undefined ? {} : { bug: plantedBug(plant) }),
    earlier: earlier === undefined ? null : await programOf(earlier),
  };
  return (seed, options) => runSeed(seed, { ...common, ...options });
}

async function runOne(seed: number, run: Runner): Promise<SeedReport> {
  unhandled = null;
  const result = await run(seed);
  const failure =
    result.failure !== null
      ? report(result)
      : unhandled === null
        ? null
        : `seed ${seed}: unhandled rejection: ${describeError(unhandled)}`;
  return { seed, failure, counts: [...result.counters.counts], virtualMs: result.virtualMs };
}

interface ManyOptions {
  readonly seeds: number;
  readonly from: number;
  readonly jobs: number;
  readonly minutes: number;
  readonly variant: Variant;
  readonly progressFile: string | undefined;
}

/** @returns the exit code */
async function runMany({ seeds, from, jobs, minutes, variant, progressFile }: ManyOptions): Promise<number> {
  const progress = new Progress(from, progressFile ?? null);
  const end = performance.now() + minutes * 60_000;
  let seed = progress.next;
  const last = seed + seeds - progress.done - 1;
  const workers = Array.from({ length: jobs }, () => {
    const worker = new Worker(new URL(import.meta.url), {
      workerData: variant,
      resourceLimits: { maxYoungGenerationSizeMb: 96 },
    });
    const next = (): void => worker.postMessage(seed > last || performance.now() >= end ? null : seed++);
    worker.on('message', (report: SeedReport) => {
      progress.add(report.seed, report.failure !== null, report.virtualMs, report.counts);
      if (report.failure !== null) console.log(`\n${report.failure}\n`);
      if (progress.done % 500 === 0) console.log(progress.summary);
      next();
    });
    next();
    const ended = new Promise<void>((resolve, reject) =>
      worker.once('exit', () => resolve()).once('error', reject),
    );
    return { worker, ended };
  });
  // After a signal, the seeds that are done are reported.
  const signal = new Promise<void>(
    (resolve) => void process.once('SIGTERM', resolve).once('SIGINT', resolve),
  );
  await Promise.race([Promise.all(workers.map(({ ended }) => ended)), signal]);
  for (const { worker } of workers) void worker.terminate();
  for (const [name, n] of progress.counters.sorted) console.log(`${n.toString().padStart(12)} ${name}`);
  console.log(progress.summary);
  return progress.failed.length === 0 && progress.done > 0 ? 0 : 1;
}

/** @returns the exit code */
async function runTraced(seed: number, trace: boolean, run: Runner): Promise<number> {
  const result = await run(seed, trace ? { print: (line) => console.log(line) } : {});
  if (result.failure !== null) console.log(report(result));
  if (unhandled !== null) console.log(`unhandled rejection: ${describeError(unhandled)}`);
  const outcome = result.failure === null ? 'passed' : 'failed';
  const virtualMs = result.virtualMs.toFixed(0);
  console.log(`seed ${seed} ${outcome}; digest ${result.digest}; ${virtualMs} ms of virtual time`);
  return result.failure === null ? 0 : 1;
}

if (isMainThread) {
  const { values } = parseArgs({
    options: {
      seeds: { type: 'string', default: '200' },
      from: { type: 'string', default: '1' },
      jobs: { type: 'string', default: '2' },
      minutes: { type: 'string', default: '100000' },
      progress: { type: 'string' },
      seed: { type: 'string' },
      trace: { type: 'boolean', default: false },
      plant: { type: 'string' },
      earlier: { type: 'string' },
      groups: { type: 'boolean', default: false },
      witnesses: { type: 'boolean', default: false },
    },
  });
  const variant = {
    plant: values.plant,
    earlier: values.earlier,
    groups: values.groups,
    witnesses: values.witnesses,
  };
  // Errors in the options are reported once, and not by each worker.
  const run = await runnerFor(variant);
  process.exitCode =
    values.seed === undefined
      ? await runMany({
          seeds: Number(values.seeds),
          from: Number(values.from),
          jobs: Number(values.jobs),
          minutes: Number(values.minutes),
          variant,
          progressFile: values.progress,
        })
      : await runTraced(Number(values.seed), values.trace, run);
} else {
  const run = await runnerFor(workerData as Variant);
  // The main thread sends one seed after the other, and null at the end.
  parentPort!.on('message', (seed: number | null) => {
    if (seed === null) parentPort!.close();
    else void runOne(seed, run).then((done) => parentPort!.postMessage(done));
  });
}
