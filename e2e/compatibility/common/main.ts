/**
 * Runs etcd's own black-box suite with EdgeStore, or with etcd itself.
 *
 *   node e2e/compatibility/common/main.ts [--package common|e2e] [--target edgestore|quorum|group|etcd] [--run REGEXP]
 *       [--tls] [--retries N] [--timeout S] [--logs DIRECTORY] [--update] [--report | --report-only]
 *
 * --update writes the results to expected.json, and --report generates docs/etcd-suite.md from it. The exit
 * code is 1 if a test failed unexpectedly.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../support/edgestore.ts';
import { check, skip } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { compare, expectationsOf, updateExpected, type Expectations } from './expected.ts';
import { packages } from './packages.ts';
import type { TestResult } from './parse.ts';
import { suitePage } from './report.ts';
import { runSuite } from './suite.ts';
import { makeTarget, TARGETS } from './target.ts';

const { values: options } = parseArgs({
  options: {
    package: { type: 'string', default: 'common' },
    target: { type: 'string', default: 'edgestore' },
    run: { type: 'string' },
    logs: { type: 'string' },
    tls: { type: 'boolean', default: false },
    retries: { type: 'string', default: '1' },
    timeout: { type: 'string', default: '600' },
    update: { type: 'boolean', default: false },
    report: { type: 'boolean', default: false },
    'report-only': { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});

function usage(): void {
  console.log(
    'main.ts [--target edgestore|quorum|group|etcd] [--run REGEXP] [--tls] [--retries N] [--timeout S]\n' +
      '        [--package common|e2e] [--logs DIRECTORY] [--update] [--report | --report-only]',
  );
}

function writeReport(): void {
  const path = `${ROOT}/docs/etcd-suite.md`;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, suitePage());
  console.log(`wrote ${path}`);
}

function printResult(test: string, results: readonly TestResult[]): void {
  const top = results.find((result) => result.name === test);
  console.log(`${(top?.status ?? 'none').padEnd(4)} ${test} (${top?.seconds ?? 0} s)`);
  for (const result of results) {
    if (result.status === 'fail' && result.reason !== '')
      console.log(`       ${result.name}: ${result.reason}`);
  }
}

/** Makes a step of each top-level test. Those that are expected to fail count as skipped. */
async function reportSteps(results: readonly TestResult[], expected: Expectations): Promise<void> {
  for (const top of results.filter((result) => !result.name.includes('/'))) {
    const own = results.filter(({ name }) => name === top.name || name.startsWith(`${top.name}/`));
    const { regressions } = compare(expected, own);
    const known = own.find((result) => result.status === 'fail') ?? top;
    if (regressions.length > 0 || top.status === 'pass') await check(top.name, () => regressions);
    else await skip(top.name, expected[known.name]?.reason ?? top.reason);
  }
}

async function main(): Promise<number> {
  const target = TARGETS.find((name) => name === options.target);
  if (target === undefined)
    throw new Error(`--target must be one of ${TARGETS.join(', ')}, not ${options.target}`);
  const tests = packages.find(({ name }) => name === options.package);
  if (tests === undefined) throw new Error(`--package must be common or e2e, not ${options.package}`);
  if (options.logs !== undefined) mkdirSync(options.logs, { recursive: true });
  await using dir = TempDir.create('common');
  const before = expectationsOf(tests, target);
  const results = await runSuite(makeTarget(target, dir), dir, {
    ...(options.run === undefined ? {} : { tests: new RegExp(options.run) }),
    package: tests,
    logDir: options.logs,
    // The cases with three members are among those with TLS.
    tls: options.tls || tests.name === 'e2e' || target === 'quorum',
    retries: Number(options.retries),
    mayFail: (name) => before[name]?.expect === 'fail',
    testTimeoutSeconds: Number(options.timeout),
    onResult: (test, own) => {
      printResult(test, own);
      // Written at once, so that the results of an interrupted run are kept.
      if (options.update) updateExpected(tests, target, own);
    },
  });
  const expected = expectationsOf(tests, target);
  const comparison = compare(expected, results);
  await reportSteps(results, expected);
  for (const name of comparison.improvements) console.log(`IMPROVED (passes now; use --update): ${name}`);
  for (const line of comparison.regressions) console.log(`REGRESSION ${line}`);
  for (const name of comparison.unexplained) console.log(`UNEXPLAINED expected failure: ${name}`);
  if (options.report) writeReport();
  const count = (status: string): number =>
    results.filter((result) => result.status === status && !result.name.includes('/')).length;
  console.log(
    `${target}: top-level tests: ${count('pass')} pass, ${count('skip')} skip, ${count('fail')} fail; ` +
      `${comparison.regressions.length} regressions`,
  );
  return comparison.regressions.length === 0 ? 0 : 1;
}

if (options.help) usage();
else if (options['report-only']) writeReport();
else process.exitCode = await main();
