/** Writes docs/etcd-suite.md: the counts of etcd's own test suite, and the reasons of all failures. */
import { exceptionsByReason } from './exceptions.ts';
import { readExpected } from './expected.ts';
import { packages, type TestPackage } from './packages.ts';
import type { GoTestStatus } from './parse.ts';

const TITLES = { etcd: 'etcd', edgestore: 'EdgeStore' };

/** Reasons that concern consensus, or an operation that exists only for etcd's Raft and bbolt. */
const BY_DESIGN = /^(consensus|MoveLeader|Downgrade|offline defragmentation): /;

/** The page is generated from the expected results only. */
export function suitePage(): string {
  const groups = [...exceptionsByReason(packages.map(readExpected))].sort(([a], [b]) => (a < b ? -1 : 1));
  const list = (byDesign: boolean): string =>
    groups
      .filter(([reason]) => BY_DESIGN.test(reason) === byDesign)
      .map(([reason, tests]) => `- ${[...tests].join(', ')}: ${reason.replace('consensus: ', '')}.`)
      .join('\n');
  return `# etcd's own black-box suite

The etcd project tests its releases with the packages \`common\` and \`e2e\` of \`go.etcd.io/etcd/tests/v3\`
(3.7.3). These commands run them against EdgeStore. With \`--report\`, they write this page.

    npm run e2e:setup -- etcd etcd-suite etcd-e2e
    node e2e/compatibility/common/main.ts     (--target etcd: etcd itself; --tls: all cases with TLS)
    node e2e/compatibility/common/main.ts --package e2e

| package | server | pass | fail | not run | skipped by the suite |
| --- | --- | --: | --: | --: | --: |
${packages.flatMap(countRows).join('\n')}

The counts of \`common\` for EdgeStore lack most cases with TLS between members. Tests that are not run
cannot pass, and most would only end at their time limit. The result of every case is in
[e2e/compatibility/common](../e2e/compatibility/common/).

The tests start a script named \`etcd\`, which runs \`edgestore serve\`. Like a user, it first converts a
directory that \`etcdutl snapshot restore\` has made, with \`--bump-revision 0\`. \`etcd grpc-proxy\` and
\`etcd gateway\` are etcd's own programs in front of EdgeStore. The two tests TestGrpcproxyAnd… start only the
proxy, so they say nothing about EdgeStore. For TestGrpcProxyAutoSync, the members get
\`--client-discovery=all\`.

The results on this page are those of replicas without a group. With \`--target group\`, each cluster is a
[group](groups.md), and the tests that need a leader, or equal revisions and hashes, are required to pass too.
Two of them are left out there, because they would ask for a hash at tens of thousands of revision numbers.

## Tests of Raft and bbolt

EdgeStore has neither. In each test of this list and the next, at least one case fails or is not run.

${list(true)}

## Other tests that do not pass

${list(false)}
`;
}

/** A row for each server that the package has results of. It counts tests, not their cases. */
function countRows(tests: TestPackage): string[] {
  const expected = readExpected(tests);
  return (['etcd', 'edgestore'] as const).flatMap((target) => {
    const results = expected[target];
    if (results === undefined) return [];
    const names = Object.keys(results);
    const statusOf = (name: string): GoTestStatus | 'not run' | undefined => {
      if (results[name]?.reason?.startsWith('not run: ') === true) return 'not run';
      // Go says that a test has passed if all its cases were skipped.
      const cases = leaves(names.filter((other) => other.startsWith(`${name}/`)));
      const skipped = cases.length > 0 && cases.every((one) => results[one]?.expect === 'skip');
      return skipped ? 'skip' : results[name]?.expect;
    };
    const statuses = names.filter((name) => !name.includes('/')).map(statusOf);
    const counts = ['pass', 'fail', 'not run', 'skip'].map(
      (status) => statuses.filter((one) => one === status).length,
    );
    return [`| ${[tests.name, TITLES[target], ...counts].join(' | ')} |`];
  });
}

/** Tests without subtests. */
function leaves(names: readonly string[]): string[] {
  return names.filter((name) => !names.some((other) => other.startsWith(`${name}/`)));
}
