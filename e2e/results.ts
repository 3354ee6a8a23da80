/**
 * The results of suites as a JSON array. A suite writes it to the file that E2E_RESULTS names. e2e/main.ts
 * and .ci/run read it.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

export type Status = 'passed' | 'failed' | 'skipped';

/** The exit code of a suite after an error outside of its steps. A failed step gives 1. */
export const CRASH_EXIT_CODE = 70;

/** The flags with which Node prints the results of `node:test`, and writes them to E2E_RESULTS. */
export const REPORTER_FLAGS = ['spec', new URL('reporter.ts', import.meta.url).href].flatMap((reporter) => [
  `--test-reporter=${reporter}`,
  '--test-reporter-destination=stdout',
]);

export interface Result {
  readonly suite: string;
  readonly name: string;
  readonly status: Status;
  /** Why the test failed or was skipped; '' if it passed. */
  readonly reason: string;
  readonly seconds: number;
}

/**
 * Writes all results so far to the file that E2E_RESULTS names. Does nothing without that variable, when a
 * suite is run by hand.
 */
export function writeResults(results: readonly Result[]): void {
  const path = process.env['E2E_RESULTS'];
  if (path !== undefined && path !== '') writeFileSync(path, `${JSON.stringify(results, null, 2)}\n`);
}

function isResult(value: unknown): value is Result {
  const { suite, name, status, reason, seconds } = value as Partial<Result>;
  return (
    typeof suite === 'string' &&
    typeof name === 'string' &&
    typeof reason === 'string' &&
    typeof seconds === 'number' &&
    (status === 'passed' || status === 'failed' || status === 'skipped')
  );
}

/** Reads a results file. Returns undefined if it does not exist, and throws if its content is invalid. */
export function readResults(path: string): Result[] | undefined {
  if (!existsSync(path)) return undefined;
  const value: unknown = JSON.parse(readFileSync(path, 'utf8'));
  if (!Array.isArray(value) || !value.every(isResult)) throw new Error(`${path}: not an array of results`);
  return value;
}

interface JestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message: string;
    readonly assertionResults: readonly {
      readonly fullName: string;
      readonly status: string;
      readonly failureMessages: readonly string[];
      readonly duration?: number | null;
    }[];
  }[];
}

/** Reads the output of `jest --json`. A test file that could not be loaded is one failure. */
export function fromJest(text: string, suite: string, root: string): Result[] {
  const report = JSON.parse(text) as JestReport;
  return report.testResults.flatMap((file): Result[] => {
    const path = file.name.replace(`${root}/`, '');
    if (file.status === 'failed' && file.assertionResults.every((test) => test.status !== 'failed')) {
      return [{ suite, name: path, status: 'failed', reason: firstLine(file.message), seconds: 0 }];
    }
    return file.assertionResults.map((test) => ({
      suite,
      name: `${path}: ${test.fullName}`,
      status: test.status === 'passed' ? 'passed' : test.status === 'failed' ? 'failed' : 'skipped',
      reason: test.status === 'passed' ? '' : firstLine(test.failureMessages[0] ?? test.status),
      seconds: (test.duration ?? 0) / 1000,
    }));
  });
}

const firstLine = (text: string): string => text.trim().split('\n')[0] ?? '';

const ERROR_CHARACTERS = 1_500;

/**
 * What a program that has failed said about it: its last error with the stack trace, or else the end of its
 * standard error. The lines are indented, to be read below the name of a failed test.
 */
export function lastError(stderr: string): string {
  const start = [...stderr.matchAll(/^\w*Error\b/gm)].at(-1)?.index;
  const text =
    start === undefined ? stderr.slice(-ERROR_CHARACTERS) : stderr.slice(start, start + ERROR_CHARACTERS);
  return text.trim().replace(/^(?=.)/gm, '    ');
}

/** `N passed, N failed`, and `, N skipped` if tests were skipped. */
export function countLine(results: readonly Result[]): string {
  const count = (status: Status): number => results.filter((result) => result.status === status).length;
  return (
    `${count('passed')} passed, ${count('failed')} ` +
    `failed${count('skipped') === 0 ? '' : `, ${count('skipped')} skipped`}`
  );
}

/**
 * All skipped and failed tests with their reasons, then the counts of each suite with the total time of its
 * tests, and the time that the suite took if it is known.
 */
export function summary(results: readonly Result[], wallSeconds?: ReadonlyMap<string, number>): string {
  const lines: string[] = [];
  for (const status of ['skipped', 'failed'] as const) {
    for (const { suite, name, reason } of results.filter((result) => result.status === status))
      lines.push(`${status}: ${suite}: ${name}: ${reason}`);
  }
  for (const suite of new Set(results.map((result) => result.suite))) {
    const own = results.filter((result) => result.suite === suite);
    const seconds = Math.round(own.reduce((sum, result) => sum + result.seconds, 0));
    const wall = wallSeconds?.get(suite);
    lines.push(
      `${suite} : ${countLine(own)} (${seconds} ` +
        `s${wall === undefined ? '' : `, wall ${Math.round(wall)} s`})`,
    );
  }
  return lines.join('\n');
}
