/** The expected result of each test, from expected.json. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { TestPackage } from './packages.ts';
import type { GoTestStatus, TestResult } from './parse.ts';
import type { TargetName } from './target.ts';

export interface Expectation {
  readonly expect: GoTestStatus;
  /** For a failure, why it is acceptable or what is missing. For a skipped test, why it is skipped. */
  readonly reason?: string;
}

/** By the name of the test, for example `TestKVPut/NoTLS`. */
export type Expectations = Record<string, Expectation>;

/** The content of expected.json. */
export interface ExpectedFile {
  readonly etcd?: Expectations;
  readonly edgestore?: Expectations;
  readonly quorum?: Expectations;
  readonly group?: Expectations;
}

const pathOf = ({ expectedFile }: TestPackage): string =>
  fileURLToPath(new URL(expectedFile, import.meta.url));
const UNEXPLAINED = 'UNEXPLAINED';
/** The reason of a test that failed only because a subtest did. */
export const SEE_CASES = 'see its cases';

export function readExpected(tests: TestPackage): ExpectedFile {
  const path = pathOf(tests);
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as ExpectedFile) : {};
}

/** The reasons for a failure of independent replicas that do not excuse a merging group. */
export const MET_BY_GROUPS = /there is no leader|the same leader|equal revisions and hashes/;

/** Unless it has a result of its own, a merging group must pass what independent replicas do, and what needs a leader. */
export function expectationsOf(tests: TestPackage, target: TargetName): Expectations {
  const file = readExpected(tests);
  if (target !== 'group') return file[target] ?? {};
  const independent = Object.entries(file.edgestore ?? {});
  const testOf = (name: string): string => name.replace(/\/.*/, '');
  const met = new Set(
    independent.filter(([, { reason = '' }]) => MET_BY_GROUPS.test(reason)).map(([name]) => testOf(name)),
  );
  const skipped = Object.entries(file.etcd ?? {}).filter(([, { expect }]) => expect === 'skip');
  return {
    ...Object.fromEntries([...skipped, ...independent.filter(([name]) => !met.has(testOf(name)))]),
    ...file.group,
  };
}

/** Writes the results to expected.json. Reasons are kept if the status has not changed. */
export function updateExpected(
  tests: TestPackage,
  target: TargetName,
  results: readonly TestResult[],
): Expectations {
  const file = readExpected(tests);
  const updated: Expectations = { ...file[target] };
  for (const result of results) {
    const before = updated[result.name];
    if (result.status === 'pass') updated[result.name] = { expect: 'pass' };
    else if (before?.expect !== result.status || result.reason.startsWith('not run: ')) {
      const theirs = file.etcd?.[result.name];
      const skipped = theirs?.expect === 'skip' ? (theirs.reason ?? '') : result.reason;
      const failed = result.reason === '' ? SEE_CASES : `${UNEXPLAINED}: ${result.reason}`;
      const reason = result.status === 'fail' ? failed : skipped;
      updated[result.name] = { expect: result.status, reason };
    }
  }
  const sorted = Object.fromEntries(Object.entries(updated).sort(([a], [b]) => (a < b ? -1 : 1)));
  writeFileSync(pathOf(tests), `${JSON.stringify({ ...file, [target]: sorted }, null, 2)}\n`);
  return sorted;
}

/** The differences between a run and expected.json. */
export interface Comparison {
  /** Tests that failed or were skipped unexpectedly. They fail the run. */
  readonly regressions: readonly string[];
  /** Tests that passed although a failure was expected. */
  readonly improvements: readonly string[];
  /** Expected failures without a reason. */
  readonly unexplained: readonly string[];
}

/** The expected status: the test's own, or that of a failing parent test, or else `pass`. */
function expectedOf(expected: Expectations, name: string): GoTestStatus {
  const own = expected[name];
  if (own !== undefined) return own.expect;
  const around = Object.keys(expected).some(
    (other) => name.startsWith(`${other}/`) && expected[other]?.expect === 'fail',
  );
  return around ? 'fail' : 'pass';
}

export function compare(expected: Expectations, results: readonly TestResult[]): Comparison {
  const regressions: string[] = [];
  const improvements: string[] = [];
  for (const { name, status, reason } of results) {
    const want = expectedOf(expected, name);
    if (status === want) continue;
    if (status === 'pass') improvements.push(name);
    else regressions.push(`${name}: ${status}, expected ${want}: ${reason}`);
  }
  const unexplained = Object.entries(expected)
    .filter(([, { expect, reason }]) => expect === 'fail' && (reason ?? UNEXPLAINED).startsWith(UNEXPLAINED))
    .map(([name]) => name);
  return { regressions, improvements, unexplained };
}
