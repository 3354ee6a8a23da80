/** Runs etcd's own black-box suite (module go.etcd.io/etcd/tests/v3, tag e2e). */
import { cpSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT } from '../../support/edgestore.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { run } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import type { TestPackage } from './packages.ts';
import { parseGoTest, type TestResult } from './parse.ts';
import type { SuiteTarget } from './target.ts';

export interface SuiteOptions {
  readonly package: TestPackage;
  /** Selects top-level tests; all if absent. */
  readonly tests?: RegExp;
  /** Include cases with TLS between members and for clients, whose names end with S. */
  readonly tls: boolean;
  /**
   * How often a failed test is repeated. Most tests have a limit of 10 s, which is too short on a busy
   * machine.
   */
  readonly retries: number;
  /** Whether a test is expected to fail. Then it is not repeated and has a shorter time limit. */
  readonly mayFail: (name: string) => boolean;
  readonly testTimeoutSeconds: number;
  /** A directory for the whole output of each test. */
  readonly logDir: string | undefined;
  readonly onResult: (test: string, results: readonly TestResult[]) => void;
}

/**
 * Some of these tests would run for hours. TestVerifyHashKVAfterCompact, for example, tries every revision.
 */
const MAY_FAIL_TIMEOUT_SECONDS = 120;

/**
 * The servers of the suite use ports from 20000 on, so there can only be one run at a time on a machine. The
 * run that listens on this port may start.
 */
const LOCK_PORT = 19_999;

/** It adds a member at 10.0.0.12, which may be somebody else's machine. */
const NEEDS_ISOLATION = 'TestCtlV3MemberAddAsLearnerWithOneMemberDown';

const hasOnlyLoopback = (): boolean => Object.keys(networkInterfaces()).join() === 'lo';

async function acquireLock(): Promise<Server> {
  for (;;) {
    const server = await new Promise<Server | undefined>((resolve) => {
      const candidate = createServer();
      candidate.once('error', () => resolve(undefined));
      candidate.listen(LOCK_PORT, LOOPBACK, () => resolve(candidate));
    });
    if (server !== undefined) return server;
    await sleep(1_000);
  }
}

/**
 * Returns all results in the order of the suite. Each top-level test runs in its own process, so that a panic
 * does not affect the others.
 */
export async function runSuite(
  target: SuiteTarget,
  dir: TempDir,
  options: SuiteOptions,
): Promise<TestResult[]> {
  const binary = tool(options.package.binary);
  // The tests read certificates from ../fixtures. They run in a copy, because they write to their directory.
  const cwd = dir.join(`suite-${target.name}`, options.package.name);
  for (const folder of [options.package.name, 'fixtures'])
    cpSync(join(dirname(binary), folder), join(dirname(cwd), folder), { recursive: true });
  if (options.package.name === 'e2e') await copySampleConfig(join(cwd, '../..'));
  const lock = await acquireLock();
  try {
    const listed = await run(binary, ['-test.list', '.*'], { cwd });
    const tests = listed.stdout
      .split('\n')
      .filter((name) => /^Test/.test(name) && (options.tests?.test(name) ?? true));
    const all: TestResult[] = [];
    for (const test of tests) {
      if (test === NEEDS_ISOLATION && !hasOnlyLoopback()) {
        console.log(`${test} runs only in a network namespace that has nothing but loopback`);
        continue;
      }
      let results: TestResult[] = [];
      for (let attempt = 0; attempt <= options.retries; attempt++) {
        results = await runTest(target, binary, cwd, test, options);
        if (results.every((result) => result.status !== 'fail' || options.mayFail(result.name))) break;
      }
      options.onResult(test, results);
      all.push(...results);
    }
    return all;
  } finally {
    lock.close();
  }
}

/** TestEtcdExampleConfig reads a file of etcd's main module, from which `benchmark` is built. */
async function copySampleConfig(to: string): Promise<void> {
  const { stdout } = await run('go', ['mod', 'download', '-json', 'go.etcd.io/etcd/v3'], {
    cwd: join(ROOT, 'e2e/tools/benchmark'),
  });
  const name = 'etcd.conf.yml.sample';
  cpSync(join((JSON.parse(stdout) as { Dir: string }).Dir, name), join(to, name));
}

async function runTest(
  target: SuiteTarget,
  binary: string,
  cwd: string,
  test: string,
  options: SuiteOptions,
): Promise<TestResult[]> {
  const reason = options.package.notRun.find(
    ([tests, , only]) => target.name !== 'etcd' && tests.test(test) && (only?.includes(target.name) ?? true),
  )?.[1];
  if (reason !== undefined) return [{ name: test, status: 'skip', seconds: 0, reason: `not run: ${reason}` }];
  const pattern = options.tls ? `^${test}$` : `^${test}$/^(NoTLS|.*[^S])$`;
  const timeoutSeconds = options.mayFail(test)
    ? Math.min(MAY_FAIL_TIMEOUT_SECONDS, options.testTimeoutSeconds)
    : options.testTimeoutSeconds;
  const args = [
    '-bin-dir',
    target.binDir,
    '-test.v',
    '-test.run',
    pattern,
    '-test.timeout',
    `${timeoutSeconds}s`,
  ];
  try {
    const { stdout, stderr } = await run(binary, args, {
      cwd,
      // Leaves out clusters with mixed versions of etcd, which make no sense for another program.
      env: { E2E_TEST_MINIMAL: 'true' },
      timeoutMs: (timeoutSeconds + 60) * 1_000,
    });
    if (options.logDir !== undefined) writeFileSync(join(options.logDir, `${test}.log`), stdout + stderr);
    return parseGoTest(stdout + stderr);
  } catch (error) {
    return [{ name: test, status: 'fail', seconds: timeoutSeconds, reason: String(error).slice(0, 300) }];
  } finally {
    target.killLeftovers();
  }
}
