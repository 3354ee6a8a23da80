/** Writes docs/etcd-suite.md: the counts of etcd's own test suite, and the reasons of all failures. */
import { exceptionsByReason } from './exceptions.ts';
import { readExpected, type Expectations } from './expected.ts';
import { packages, type TestPackage } from './packages.ts';
import type { GoTestStatus } from './parse.ts';

const TITLES = { etcd: 'etcd', quorum: 'quorum group', edgestore: 'replicas without a group' };

/** The page is generated from the expected results only. */
export function suitePage(): string {
  const quorum = exceptionsByReason(packages.map(readExpected), 'quorum');
  const ungrouped = exceptionsByReason(packages.map(readExpected), 'edgestore');
  return `# etcd's own black-box suite

The etcd project tests its releases with the packages \`common\` and \`e2e\` of \`go.etcd.io/etcd/tests/v3\`
(3.7.3). These commands run them with each cluster as a [quorum group](groups.md), even a cluster of one.
With \`--update --report\`, they write this page.

    npm run e2e:setup -- etcd etcd-suite etcd-e2e
    node e2e/compatibility/common/main.ts --target quorum
    node e2e/compatibility/common/main.ts --target quorum --package e2e

With \`--target edgestore\` the replicas have no group, and \`--target etcd\` tests etcd itself. One test adds
a member at an outside address, so it runs only in a network namespace that has nothing but loopback.

| package | server | pass | fail | left out | skipped by the suite | no result |
| --- | --- | --: | --: | --: | --: | --: |
${packages.flatMap(countRows).join('\n')}

A test is left out if it cannot pass; most of those would only end at their time limit. The result of every
case is in [e2e/compatibility/common](../e2e/compatibility/common/). etcd's robustness tests are
[a suite of their own](testing.md#groups-beside-etcd).

The tests start a script named \`etcd\`, which runs \`edgestore serve\`. Like a user, it first converts a
directory that \`etcdutl snapshot restore\` has made, with \`--bump-revision 0\`. \`etcd grpc-proxy\` and
\`etcd gateway\` are etcd's own programs in front of EdgeStore. The two tests TestGrpcproxyAnd… start only the
proxy, so they say nothing about EdgeStore. For TestGrpcProxyAutoSync, the members get
\`--client-discovery=all\`.

## Quorum groups

${packages.flatMap(coverage).join('')}In each of the following tests, at least one case fails or is left out.

${list(quorum)}

## Replicas without a group

Their counts of \`common\` lack most cases with three members, which \`--tls\` adds. In each of the following
tests, at least one case fails or is left out.

${list(ungrouped)}

## Merging groups

With \`--target group\`, each cluster is a merging group. It must pass the tests that replicas without a group
pass, and those that need a leader, or equal revisions and hashes. Two of those are left out, because they
would ask for a hash at tens of thousands of revision numbers. This page has no counts for merging groups.
`;
}

function list(exceptions: ReadonlyMap<string, ReadonlySet<string>>): string {
  return [...exceptions]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([reason, tests]) => `- ${[...tests].join(', ')}: ${reason.replace('consensus: ', '')}.`)
    .join('\n');
}

const testsOf = (results: Expectations = {}): string[] =>
  Object.keys(results).filter((name) => !name.includes('/'));

/** Names the tests that have passed on a quorum group, unless all of the package have a result. */
function coverage(tests: TestPackage): string[] {
  const { quorum = {}, edgestore } = readExpected(tests);
  if (testsOf(edgestore).every((name) => name in quorum)) return [];
  const passed = testsOf(quorum).filter((name) => statusOf(quorum, name) === 'pass');
  return [`In \`${tests.name}\`, these tests pass: ${passed.join(', ')}.\n\n`];
}

/** A row for each server that the package has results of. It counts tests, not their cases. */
function countRows(tests: TestPackage): string[] {
  const expected = readExpected(tests);
  return (['etcd', 'quorum', 'edgestore'] as const).flatMap((target) => {
    const results = expected[target];
    if (results === undefined) return [];
    const statuses = testsOf(results).map((name) => statusOf(results, name));
    const counts = ['pass', 'fail', 'not run', 'skip'].map(
      (status) => statuses.filter((one) => one === status).length,
    );
    const notYetRun = testsOf(expected.edgestore).filter((name) => !(name in results)).length;
    return [`| ${[tests.name, TITLES[target], ...counts, notYetRun].join(' | ')} |`];
  });
}

function statusOf(results: Expectations, name: string): GoTestStatus | 'not run' | undefined {
  if (results[name]?.reason?.startsWith('not run: ') === true) return 'not run';
  // Go says that a test has passed if all its cases were skipped.
  const cases = leaves(Object.keys(results).filter((other) => other.startsWith(`${name}/`)));
  const skipped = cases.length > 0 && cases.every((one) => results[one]?.expect === 'skip');
  return skipped ? 'skip' : results[name]?.expect;
}

/** Tests without subtests. */
function leaves(names: readonly string[]): string[] {
  return names.filter((name) => !names.some((other) => other.startsWith(`${name}/`)));
}
