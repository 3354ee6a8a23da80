/** Programs that a test starts. Each is stopped by its own PID, and none outlives the test run. */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

/** The exit code of a program, or the signal that ended it. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface ProgramOptions {
  /** The name in error messages. */
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  /** Standard output and standard error are appended to this file. */
  readonly logFile: string;
  /** Added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
}

const running = new Set<Program>();

function killAll(): void {
  for (const program of running) program.kill();
}

// A test that throws or is interrupted must not leave a server running. The `exit` event comes in both cases.
process.on('exit', killAll);
// Each running command and temporary directory adds a listener, too, and more than ten are no sign of a leak.
process.setMaxListeners(100);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => process.exit(128 + constants.signals[signal]));
}

/** A program under the control of a test. It can be started again after it has ended. */
export class Program {
  readonly name: string;
  readonly logFile: string;
  private readonly options: ProgramOptions;
  private child: ChildProcess | undefined;
  private exitPromise: Promise<Exit> | undefined;
  private exit: Exit | undefined;
  /** The size of the log when the program was last started. */
  private logStart = 0;

  constructor(options: ProgramOptions) {
    this.options = options;
    this.name = options.name;
    this.logFile = options.logFile;
  }

  /** Starts the program without waiting until it is ready; see `waitForLine`. Throws if it is running. */
  start(): void {
    if (this.running) throw new Error(`${this.name} is already running with PID ${this.pid}`);
    this.logStart = existsSync(this.logFile) ? statSync(this.logFile).size : 0;
    // The program writes to the file directly, so its output costs this event loop no time.
    const log = openSync(this.logFile, 'a');
    const child = spawn(this.options.command, this.options.args, {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...this.options.env },
      ...(this.options.cwd === undefined ? {} : { cwd: this.options.cwd }),
    });
    closeSync(log);
    this.child = child;
    this.exit = undefined;
    running.add(this);
    this.exitPromise = new Promise((resolve) => {
      const ended = (exit: Exit): void => {
        this.exit = exit;
        running.delete(this);
        resolve(exit);
      };
      child.once('exit', (code, signal) => ended({ code, signal }));
      child.once('error', () => ended({ code: 127, signal: null }));
    });
  }

  get pid(): number | undefined {
    return this.child?.pid;
  }

  get running(): boolean {
    return this.child !== undefined && this.exit === undefined;
  }

  /** Resolves when the program ends. Throws if it was never started. */
  wait(): Promise<Exit> {
    if (this.exitPromise === undefined) throw new Error(`${this.name} was never started`);
    return this.exitPromise;
  }

  /** Sends a signal if the program is running. */
  signal(signal: NodeJS.Signals): void {
    if (this.running) this.child?.kill(signal);
  }

  /** Sends SIGTERM, and SIGKILL if the program has not ended after `graceMs`. */
  async stop(graceMs = 10_000): Promise<Exit | undefined> {
    if (!this.running) return this.exit;
    this.signal('SIGTERM');
    const alarm = new AbortController();
    const late = sleep(graceMs, true, { signal: alarm.signal }).catch(() => false);
    const exited = await Promise.race([this.wait().then(() => true), late.then(() => false)]);
    alarm.abort();
    if (!exited) this.kill();
    return this.wait();
  }

  /**
   * Sends SIGKILL. To the program's peers this looks like a power failure. Wait with `wait()` before the next
   * start.
   */
  kill(): void {
    this.signal('SIGKILL');
  }

  /** The output since the last start. */
  log(): string {
    if (!existsSync(this.logFile)) return '';
    return readFileSync(this.logFile).subarray(this.logStart).toString('utf8');
  }

  /**
   * Waits until a line of the output since the last start contains `text`. Throws with the end of the output
   * if the program ends before, or after `timeoutMs`.
   */
  async waitForLine(text: string | RegExp, timeoutMs = 30_000): Promise<string> {
    const deadline = Date.now() + timeoutMs;
    for (;;) {
      const ended = !this.running;
      const found = this.log()
        .split('\n')
        .find((line) => (typeof text === 'string' ? line.includes(text) : text.test(line)));
      if (found !== undefined) return found;
      if (ended)
        throw new Error(
          `${this.name} ended (${JSON.stringify(this.exit)}) without printing ${text}:\n${this.tail()}`,
        );
      if (Date.now() > deadline)
        throw new Error(`${this.name} did not print ${text} within ${timeoutMs} ms:\n${this.tail()}`);
      await sleep(25);
    }
  }

  /** The last lines of the output, for error messages. */
  tail(lines = 20): string {
    return this.log().trimEnd().split('\n').slice(-lines).join('\n');
  }
}

export interface RunResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs a program to its end, whatever its exit code. If that takes longer than `timeoutMs`, kills it and
 * throws.
 */
export async function run(
  command: string,
  args: readonly string[],
  options: {
    readonly timeoutMs?: number;
    readonly env?: Readonly<Record<string, string>>;
    readonly cwd?: string;
    readonly input?: string;
  } = {},
): Promise<RunResult> {
  const timeoutMs = options.timeoutMs ?? 60_000;
  const child = spawn(command, args, {
    stdio: ['pipe', 'pipe', 'pipe'],
    env: { ...process.env, ...options.env },
    ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
  });
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => stdout.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => stderr.push(chunk));
  child.stdin.on('error', () => undefined); // it may end without having read its input
  child.stdin.end(options.input ?? '');
  let late = false;
  const timer = setTimeout(() => {
    late = true;
    child.kill('SIGKILL');
  }, timeoutMs);
  const onExit = (): boolean => child.kill('SIGKILL');
  process.on('exit', onExit);
  try {
    const code = await new Promise<number>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (exitCode, signal) =>
        resolve(exitCode ?? 128 + (signal === null ? 0 : constants.signals[signal])),
      );
    });
    const result = {
      code,
      stdout: Buffer.concat(stdout).toString('utf8'),
      stderr: Buffer.concat(stderr).toString('utf8'),
    };
    if (late)
      throw new Error(
        `${command} ${args.join(' ')}: still running after ${timeoutMs} ` +
          `ms:\n${result.stdout}${result.stderr}`,
      );
    return result;
  } finally {
    clearTimeout(timer);
    process.off('exit', onExit);
  }
}
