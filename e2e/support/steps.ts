/**
 * A suite is a program that sets up its servers and awaits its steps, which are tests of `node:test`:
 *
 *   await using dir = TempDir.create('example');
 *   await using cluster = await edgestoreCluster({ dir, members: 3 });
 *   await cluster.start();
 *   await step('a write reaches every member', async () => assert.equal(...));
 *
 * A failed step sets the exit code, and the next step runs. A suite that leaves connections open ends with
 * `process.exit()`. Under `npm run e2e`, e2e/reporter.ts collects the results.
 */
import assert from 'node:assert/strict';
import { test, type TestContext, type TestOptions } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { CRASH_EXIT_CODE } from '../results.ts';

// `node:test` would go on after an error outside of a step, and open connections would keep the suite alive.
for (const event of ['uncaughtException', 'unhandledRejection'] as const) {
  process.on(event, (error: unknown) => {
    console.error(error);
    process.exit(CRASH_EXIT_CODE);
  });
}

const PROBLEMS_SHOWN = 50;

/** Thrown by a step that finds that it cannot run on this machine, with the reason. */
export class Skipped extends Error {}

let only: RegExp | undefined;
/** The test that `concurrently` has opened. */
let group: TestContext | undefined;

/** Leaves out the steps whose names do not match a regular expression, which a suite takes from `--only`. */
export function runOnly(pattern: string | undefined): void {
  only = pattern === undefined ? undefined : new RegExp(pattern);
}

async function run(
  name: string,
  options: TestOptions,
  work: (context: TestContext) => Promise<void>,
): Promise<boolean> {
  let hasPassed = false;
  const body = async (context: TestContext): Promise<void> => {
    console.log(`--- ${name}`);
    try {
      await work(context);
      hasPassed = true;
    } catch (error) {
      if (error instanceof Skipped) return context.skip(error.message);
      // `node:test` does both only at a natural end, which a suite that exits or is killed never reaches.
      console.error(error);
      process.exitCode = 1;
      throw error;
    }
  };
  await (group === undefined ? test(name, options, body) : group.test(name, options, body));
  // Reporters get the result through streams, and the suite may exit next.
  await setImmediate();
  return hasPassed;
}

/**
 * Runs a step. Steps run one after another, except within `concurrently`, and do not nest.
 * @param work fails by throwing, and may return a remark for the output, such as what it has measured
 * @returns whether the step has run and passed
 */
export async function step(
  name: string,
  work: () => Promise<string | void> | string | void,
): Promise<boolean> {
  if (only?.test(name) === false) return false;
  return run(name, {}, async (context) => {
    const remark = await work();
    if (remark !== undefined) context.diagnostic(remark);
  });
}

/** A step for checks that go on after a problem and list them all. It passes if the list is empty. */
export function check(
  name: string,
  findProblems: () => Promise<readonly string[]> | readonly string[],
): Promise<boolean> {
  return step(name, async () => {
    const problems = await findProblems();
    if (problems.length > 0) assert.fail(problems.slice(0, PROBLEMS_SHOWN).join('\n'));
  });
}

/** Reports a step that cannot run on this machine. */
export async function skip(name: string, reason: string): Promise<void> {
  await run(name, { skip: reason || true }, () => Promise.resolve());
}

/** Lets the steps that `work` starts run at the same time. `work` must await them all. */
export async function concurrently(name: string, work: () => Promise<unknown>): Promise<void> {
  await run(name, { concurrency: true }, async (context) => {
    group = context;
    try {
      await work();
    } finally {
      group = undefined;
    }
  });
}

/** Whether a step has failed so far, for suites that then print the logs of their servers. */
export const hasFailed = (): boolean => Boolean(process.exitCode);
