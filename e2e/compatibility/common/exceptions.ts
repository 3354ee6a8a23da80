/** Finds the tests that EdgeStore does not pass, and groups them by their reasons. */
import { SEE_CASES, type ExpectedFile } from './expected.ts';
import type { TargetName } from './target.ts';

const NOT_RUN = 'not run: ';

/**
 * The names of the tests with cases that fail or are not run, for each reason. Those that the suite itself
 * skips are left out.
 */
export function exceptionsByReason(
  files: readonly ExpectedFile[],
  target: TargetName,
): Map<string, Set<string>> {
  const groups = new Map<string, Set<string>>();
  for (const { etcd, [target]: results = {} } of files) {
    const names = Object.keys(results);
    for (const [test, { expect, reason = '' }] of Object.entries(results)) {
      const hasCases = reason === SEE_CASES || names.some((other) => other.startsWith(`${test}/`));
      const fails = expect === 'fail' && !hasCases && etcd?.[test]?.expect !== 'skip';
      if (!fails && !(expect === 'skip' && reason.startsWith(NOT_RUN))) continue;
      const key = reason.replace(NOT_RUN, '');
      groups.set(key, (groups.get(key) ?? new Set<string>()).add(test.replace(/\/.*/, '')));
    }
  }
  return groups;
}
