/**
 * Runs the end-to-end suites, each in its own process.
 *
 *   npm run e2e -- [--smoke | --long | --part K/N | --only NAME[,NAME]] [--no-setup] [--list]
 *
 * `--part K/N` runs the K-th of N parts of the long suites, as the nightly workflow does.
 *
 * Suites run in two lanes at the same time, and after them those that need the machine for themselves (see
 * suite.ts). The output of the second lane is printed between two suites of the first. A failed suite does
 * not stop the others. The programs and packages that suites need are built and installed first. The exit
 * code is 1 if anything failed. E2E_RESULTS can name a JSON file for all results.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { writeProgram } from '../hack/build/program.ts';
import {
  REPORTER_FLAGS,
  countLine,
  lastError,
  readResults,
  summary,
  writeResults,
  type Result,
} from './results.ts';
import { smokeSuites, suites } from './suites.ts';
import { partOf, type Suite } from './suite.ts';
import { TempDir } from './support/temp.ts';

const ROOT = join(import.meta.dirname, '..');

/** Long enough to build all tools. */
const SETUP_LIMIT_MINUTES = 40;
const KILL_GRACE_MS = 15_000;
/** How much of a program's standard error is kept, to explain a failure in the summary. */
const STDERR_CHARACTERS = 65_536;
/** How long to wait for the rest of it, if a process that has left the group keeps the pipe open. */
const STDERR_WAIT_MS = 1_000;

const startedAt = Date.now();
const running = new Set<ChildProcess>();
let isInterrupted = false;

/** Sends a signal to a suite and to everything in its process group. */
function signalGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, signal);
  } catch {
    // The process group does not exist any more.
  }
}

interface RunOptions {
  readonly limitMinutes: number;
  readonly env?: Readonly<Record<string, string>>;
  /** A file for the output. Without it, the output is that of this process. */
  readonly output?: string | undefined;
}

/** Runs a program and returns what went wrong, or ''. */
async function run(
  command: string,
  args: readonly string[],
  { limitMinutes, env, output }: RunOptions,
): Promise<string> {
  // It would outlive this process.
  if (isInterrupted) return 'not started, because the run was interrupted';
  const file = output === undefined ? undefined : openSync(output, 'w');
  const child = spawn(command, args, {
    cwd: ROOT,
    env: { ...process.env, ...env },
    stdio: ['ignore', file ?? 'inherit', file ?? 'pipe'],
    detached: true,
  });
  if (file !== undefined) closeSync(file);
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    process.stderr.write(text);
    stderr = (stderr + text).slice(-STDERR_CHARACTERS);
  });
  const closed = new Promise((resolve) => child.once('close', resolve));
  running.add(child);
  let late = false;
  const timers: NodeJS.Timeout[] = [];
  timers.push(
    setTimeout(() => {
      late = true;
      signalGroup(child, 'SIGTERM');
      timers.push(setTimeout(() => signalGroup(child, 'SIGKILL'), KILL_GRACE_MS));
    }, limitMinutes * 60_000),
  );
  const problem = await new Promise<string>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('exit', (code, signal) =>
      resolve(code === 0 ? '' : signal === null ? `exit code ${code}` : `killed by ${signal}`),
    );
  });
  timers.forEach(clearTimeout);
  // Processes that the suite has left must not disturb the next one.
  signalGroup(child, 'SIGKILL');
  running.delete(child);
  await Promise.race([closed, sleep(STDERR_WAIT_MS)]);
  child.stderr?.destroy();
  if (late) return `still running after ${limitMinutes} min`;
  if (problem === '') return '';
  return `${problem}\n${lastError(output === undefined ? stderr : readFileSync(output, 'utf8'))}`.trimEnd();
}

/** What went wrong, for each group of programs or packages that could not be built or installed. */
type SetupProblems = ReadonlyMap<string, string>;

const isRoot = process.getuid?.() === 0;
const needsRoot = (suite: Suite): boolean => suite.root || suite.debian.length > 0;

/**
 * Builds and installs what suites need before the first one starts, so that builds neither disturb tests nor
 * count as their time.
 */
async function prepare(chosen: readonly Suite[]): Promise<SetupProblems> {
  const problems = new Map<string, string>();
  const runnable = chosen.filter((suite) => isRoot || !needsRoot(suite));
  for (const [script, groups] of [
    ['tools/setup.sh', runnable.flatMap(({ tools }) => tools)],
    ['tools/debian.sh', runnable.flatMap(({ debian }) => debian)],
  ] as const) {
    for (const group of new Set(groups)) {
      const problem = await run('bash', [`e2e/${script}`, group], { limitMinutes: SETUP_LIMIT_MINUTES });
      if (problem !== '') problems.set(group, `e2e/${script} ${group}: ${problem}`);
    }
  }
  return problems;
}

/**
 * Runs a suite and returns the results that it has written. If the process failed for another reason than
 * a failed step, a failure is added.
 * @param output a file for what it prints
 */
async function runSuite(
  suite: Suite,
  setupProblems: SetupProblems,
  resultsFile: string,
  output?: string,
): Promise<Result[]> {
  const started = Date.now();
  const single = (status: Result['status'], reason: string): Result => ({
    suite: suite.name,
    name: suite.description,
    status,
    reason,
    seconds: (Date.now() - started) / 1000,
  });
  if (needsRoot(suite) && !isRoot) return [single('skipped', 'needs root')];
  const setupProblem = [...suite.tools, ...suite.debian]
    .map((group) => setupProblems.get(group))
    .find((problem) => problem !== undefined);
  if (setupProblem !== undefined) return [single('failed', setupProblem)];
  const { args, limitMinutes } = suite;
  const problem = await run(process.execPath, [...REPORTER_FLAGS, ...args], {
    limitMinutes,
    env: { E2E_RESULTS: resultsFile },
    output,
  });
  const written = readResults(resultsFile);
  if (written === undefined) return [problem === '' ? single('passed', '') : single('failed', problem)];
  const results = written.map((result) => ({ ...result, suite: suite.name }));
  const isExplained = /^exit code 1$/m.test(problem) && results.some(({ status }) => status === 'failed');
  return problem === '' || isExplained ? results : [...results, single('failed', problem)];
}

/** All results in the order of the suites, and the time that each suite took. */
class Outcomes {
  readonly wallSeconds = new Map<string, number>();
  private readonly bySuite = new Map<string, Result[]>();

  constructor(chosen: readonly Suite[]) {
    for (const { name } of chosen) this.bySuite.set(name, []);
  }

  get results(): Result[] {
    return [...this.bySuite.values()].flat();
  }

  add(suite: Suite, started: number, results: Result[]): void {
    this.wallSeconds.set(suite.name, (Date.now() - started) / 1000);
    this.bySuite.set(suite.name, results);
    writeResults(this.results);
  }
}

/** The suites that the command line asks for. */
function choose(only: string | undefined, smoke: boolean, long: boolean): readonly Suite[] {
  const names = only?.split(',') ?? (smoke ? smokeSuites : undefined);
  const unknown = names?.find((name) => !suites.some((suite) => suite.name === name));
  if (unknown !== undefined)
    throw new Error(
      `unknown suite '${unknown}'; the suites are: ${suites.map(({ name }) => name).join(', ')}`,
    );
  const chosen = suites.filter((suite) => names?.includes(suite.name) ?? (long || !suite.long));
  const missing = chosen
    .map(({ args: [file = ''] }) => file)
    .find((file) => file.startsWith('e2e/') && !existsSync(join(ROOT, file)));
  if (missing !== undefined) throw new Error(`${missing} does not exist`);
  return chosen;
}

/** The compiled program is what users run, and it starts in a third of the time of the sources. */
function compileProgram(dir: TempDir): string {
  writeProgram(ROOT, dir.join('program'));
  return dir.join('program', 'edgestore.js');
}

const secondsSince = (from: number): string => ((Date.now() - from) / 1000).toFixed(0);

async function main(): Promise<number> {
  const { values: options } = parseArgs({
    options: {
      only: { type: 'string' },
      part: { type: 'string' },
      smoke: { type: 'boolean', default: false },
      long: { type: 'boolean', default: false },
      'no-setup': { type: 'boolean', default: false },
      list: { type: 'boolean', default: false },
    },
  });
  if (options.list) {
    for (const { name, long, description } of suites) {
      const kind = long ? 'long' : smokeSuites.includes(name) ? 'smoke' : '';
      console.log(`${name.padEnd(32)} ${kind.padEnd(5)} ${description}`);
    }
    return 0;
  }
  const chosen =
    options.part === undefined
      ? choose(options.only, options.smoke, options.long)
      : partOf(suites, options.part);

  await using dir = TempDir.create('results');
  const outcomes = new Outcomes(chosen);
  const setupProblems = options['no-setup'] ? new Map<string, string>() : await prepare(chosen);
  process.env['EDGESTORE_MAIN'] ??= compileProgram(dir);
  const setupSeconds = secondsSince(startedAt);

  /** Output of the second lane that has not been printed yet. */
  const pending: string[] = [];
  const printPending = (): void => pending.splice(0).forEach((text) => console.log(text));
  const runLane = async (next: () => Suite | undefined, quiet: boolean): Promise<string> => {
    const from = Date.now();
    for (let suite = next(); suite !== undefined; suite = next()) {
      const { name, description } = suite;
      const file = dir.join(`${name.replaceAll('/', '-')}.json`);
      const output = quiet ? file.replace(/json$/, 'log') : undefined;
      const started = Date.now();
      if (output === undefined) console.log(`\n=== ${name}: ${description}`);
      outcomes.add(suite, started, await runSuite(suite, setupProblems, file, output));
      if (output === undefined) printPending();
      else {
        const printed = existsSync(output) ? readFileSync(output, 'utf8') : '';
        pending.push(
          `\n=== ${name} (ran for ${secondsSince(started)} s at the same time): ${description}\n${printed}`,
        );
      }
    }
    return secondsSince(from);
  };
  const inLane = (wanted: Suite['lane']): Suite[] => chosen.filter(({ lane }) => lane === wanted);
  const [first, second, alone] = [inLane('first'), inLane('second'), inLane('alone')];
  // Long suites stay in their lane, because they measure or need much memory.
  const takeOver = (): Suite | undefined => (first.at(-1)?.long === false ? first.pop() : undefined);
  // If there is only the second lane, its output is printed at once.
  const isSecondQuiet = first.length > 0;
  const laneSeconds = await Promise.all([
    runLane(() => first.shift(), false),
    runLane(() => second.shift() ?? takeOver(), isSecondQuiet),
  ]);
  printPending();
  const aloneSeconds = await runLane(() => alone.shift(), false);
  console.log(`\n${summary(outcomes.results, outcomes.wallSeconds)}`);
  console.log(
    `total ${secondsSince(startedAt)} s: setup ${setupSeconds} s, then two lanes of ` +
      `${laneSeconds.join(' s and ')} s, then ${aloneSeconds} s for suites that run alone`,
  );
  console.log(countLine(outcomes.results));
  return outcomes.results.some((result) => result.status === 'failed') ? 1 : 0;
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => {
    isInterrupted = true;
    for (const child of running) signalGroup(child, 'SIGTERM');
    setTimeout(() => process.exit(1), 2_000).unref();
    process.exitCode = 1;
  });
}
process.exitCode = await main();
