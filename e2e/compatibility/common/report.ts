/**
 * Writes docs/etcd-suite.md, which lists the results of etcd's own test suite with the reasons of all
 * failures.
 */
import { exceptionsOf } from './exceptions.ts';
import { readExpected } from './expected.ts';
import { packages } from './packages.ts';
import type { TestPackage } from './packages.ts';
import type { GoTestStatus } from './parse.ts';
import type { TargetName } from './target.ts';

const TITLES = { etcd: 'etcd', edgestore: 'EdgeStore' };

/** The page is generated from the expected results only. */
export function suitePage(): string {
  return [
    "# etcd's own black-box suite",
    '',
    'The etcd project tests its releases with the packages `common` and `e2e` of `go.etcd.io/etcd/tests/v3`',
    '(3.7.3). These tests start one or several servers, and use them with etcdctl, curl and the Go client.',
    'Here they run against EdgeStore:',
    '',
    '    npm run e2e:setup -- etcd etcd-suite etcd-e2e',
    '    node e2e/compatibility/common/main.ts     (--target etcd: etcd itself; --tls: all cases with TLS)',
    '    node e2e/compatibility/common/main.ts --package e2e',
    '',
    'With `--report`, this command writes this page. Without `--tls`, the cases of `common` with TLS between',
    'members are left out, as in the short run of etcd itself.',
    '',
    'The tests start a script with the name `etcd`, which runs `edgestore serve`. In two cases it does',
    'what a user would do:',
    '',
    '- EdgeStore refuses a directory that `etcdutl snapshot restore` has made, and names the command that',
    '  converts it. The script runs that command first, with `--bump-revision 0`, which keeps the',
    '  revision that etcdutl has set (TestRestoreCompactionRevBump).',
    "- `etcd grpc-proxy` and `etcd gateway` are etcd's own programs, in front of EdgeStore (TestGateway,",
    '  TestGrpcProxy…). The two tests TestGrpcproxyAnd… start only the proxy, so their results say',
    '  nothing about EdgeStore.',
    '',
    '## What does not pass',
    '',
    'EdgeStore has no Raft and no bbolt file, so tests of consensus (leaders, learners, quorums, equal',
    'revisions at all members), MoveLeader, Downgrade and offline defragmentation cannot pass. They are',
    'listed apart from those that do not pass for other reasons. Tests that are "not run" would only end',
    'at their time limit.',
    '',
    ...exceptionSections(),
    ...packages.map(packageSection),
  ].join('\n');
}

function exceptionSections(): string[] {
  const all = packages.flatMap((tests) =>
    exceptionsOf(readExpected(tests)).map((one) => ({ ...one, test: `${tests.name}: ${one.test}` })),
  );
  const design = 'consensus, MoveLeader, Downgrade, offline defragmentation';
  return (
    [
      ['A single member: other reasons', true, false],
      [`A single member: ${design}`, true, true],
      ['Several members: other reasons', false, false],
      [`Several members: ${design}`, false, true],
    ] as const
  ).flatMap(([title, single, byDesign]) => [
    `### ${title}`,
    '',
    ...reasonTable(all.filter((one) => one.single === single && one.byDesign === byDesign)),
  ]);
}

function packageSection(tests: TestPackage): string {
  const expected = readExpected(tests);
  const targets = (['etcd', 'edgestore'] as const).filter((target) => expected[target] !== undefined);
  const names = [...new Set(targets.flatMap((target) => Object.keys(expected[target] ?? {})))].sort();
  const top = names.filter((name) => !name.includes('/'));
  /** Go says that a test has passed if all its cases were skipped. Here it counts as skipped. */
  const statusOf = (target: TargetName, name: string): GoTestStatus | undefined => {
    const cases = leaves(names.filter((other) => other.startsWith(`${name}/`)));
    const skipped = cases.length > 0 && cases.every((one) => expected[target]?.[one]?.expect === 'skip');
    return skipped ? 'skip' : expected[target]?.[name]?.expect;
  };
  const count = (target: TargetName, status: GoTestStatus, of: readonly string[]): string =>
    String(of.filter((name) => statusOf(target, name) === status).length);
  const totals = (['pass', 'skip', 'fail'] as const).map((status) => {
    const cells = targets.flatMap((target) => [
      count(target, status, top),
      count(target, status, leaves(names)),
    ]);
    return `| ${status} | ${cells.join(' | ')} |`;
  });
  return [
    `## Package ${tests.name}`,
    '',
    `| | ${targets.map((target) => `${TITLES[target]}: tests | with their cases`).join(' | ')} |`,
    `| --- |${' --- | --- |'.repeat(targets.length)}`,
    ...totals,
    '',
    '### Skipped by the suite',
    '',
    'The suite skips these tests for a release of etcd, too.',
    '',
    ...reasonTable(
      leaves(names).flatMap((test) => {
        const { expect, reason = '' } = expected.edgestore?.[test] ?? {};
        return expect === 'skip' && !reason.startsWith('not run: ') ? [{ test, reason }] : [];
      }),
    ),
    '### Every test',
    '',
    `| test | ${targets.map((target) => TITLES[target]).join(' | ')} |`,
    `| --- |${' --- |'.repeat(targets.length)}`,
    ...names.map(
      (name) => `| ${name} | ${targets.map((target) => statusOf(target, name) ?? '–').join(' | ')} |`,
    ),
    '',
  ].join('\n');
}

/** Tests without subtests. */
function leaves(names: readonly string[]): string[] {
  return names.filter((name) => !names.some((other) => other.startsWith(`${name}/`)));
}

function reasonTable(rows: readonly { test: string; reason: string }[]): string[] {
  if (rows.length === 0) return ['None.', ''];
  return [
    '| test | reason |',
    '| --- | --- |',
    ...rows.map(({ test, reason }) => `| ${test} | ${reason.replaceAll('|', '\\|')} |`),
    '',
  ];
}
