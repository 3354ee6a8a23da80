/**
 * Kubernetes' conformance tests of API machinery and apps, on a cluster with a real kubelet whose apiserver has
 * the three members of a group as `--etcd-servers`. Those that fail are repeated with etcd as the store, and
 * must fail there, too.
 *
 *   node e2e/group/conformance/main.ts [--focus REGEXP]
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { kubeconfigPath } from '../../../hack/cluster/kubeconfig.ts';
import { down, load, up } from '../../../hack/cluster/lifecycle.ts';
import type { StoreKind } from '../../../hack/cluster/settings.ts';
import { Program } from '../../support/process.ts';
import { skip, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { testImages } from './images.ts';

const CLUSTER = 'conformance';

/** Tests that cannot pass in this cluster with any store, by a part of their names. */
const NOT_RUN: Readonly<Record<string, string>> = {
  'Sample API Server using the current Aggregator': 'it needs the images sample-apiserver and etcd',
  'should rollback without unnecessary restarts': 'it needs two nodes',
};

/** Of Ginkgo's JSON report. */
interface SpecReport {
  readonly ContainerHierarchyTexts: readonly string[] | null;
  readonly LeafNodeType: string;
  readonly LeafNodeText: string;
  readonly State: string;
  readonly Failure?: { readonly Message: string };
}

const { values } = parseArgs({ options: { focus: { type: 'string', default: '.' } } });
const images = await testImages();

/** @returns for each test that has run, why it failed; null if it passed */
async function runTests(store: StoreKind, focus: readonly string[]): Promise<Map<string, string | null>> {
  await using dir = TempDir.create(`conformance-${store}`);
  await using cleanup = new AsyncDisposableStack();
  await down(CLUSTER);
  cleanup.defer(() => down(CLUSTER));
  const cluster = await up(CLUSTER, 'full', store, console.log);
  for (const image of images) {
    writeFileSync(dir.join('image.tar'), image);
    load(cluster, dir.join('image.tar'));
  }
  const reportFile = dir.join('report.json');
  const args = [
    // Most tests wait most of the time.
    '--procs=4',
    '--label-filter=Conformance && (sig-api-machinery || sig-apps)',
    ...focus.map((pattern) => `--focus=${pattern}`),
    ...Object.keys(NOT_RUN).map((name) => `--skip=${name}`),
    `--output-dir=${dir.path}`,
    '--json-report=report.json',
    '--timeout=2h',
    '--no-color',
    '--silence-skips',
    '-v',
    tool('kubernetes-e2e.test'),
    '--',
    `--kubeconfig=${kubeconfigPath(cluster)}`,
    `--kubectl-path=${tool('kubectl')}`,
    '--provider=skeleton',
  ];
  const name = 'ginkgo';
  const tests = new Program({ name, command: tool(name), args, logFile: dir.join('tests.log') });
  console.log(`with ${store}, the tests write to ${tests.logFile}`);
  tests.start();
  await tests.wait();
  assert.ok(existsSync(reportFile), tests.tail(40));
  const [report] = JSON.parse(readFileSync(reportFile, 'utf8')) as [
    { SpecReports: SpecReport[]; SpecialSuiteFailureReasons: string[] | null },
  ];
  assert.deepEqual(report.SpecialSuiteFailureReasons ?? [], [], 'the tests have not run to their end');
  const ran = report.SpecReports.filter(
    ({ LeafNodeType, State }) => LeafNodeType === 'It' && State !== 'skipped',
  );
  assert.ok(ran.length > 0, `no test has run:\n${tests.tail(40)}`);
  return new Map(
    ran.map(({ ContainerHierarchyTexts, LeafNodeText, State, Failure }) => [
      [...(ContainerHierarchyTexts ?? []), LeafNodeText].join(' '),
      State === 'passed' ? null : (Failure?.Message.slice(0, 1_000) ?? State),
    ]),
  );
}

const onGroup = await runTests('group', [values.focus]);
const failed = [...onGroup.keys()].filter((name) => onGroup.get(name) !== null);
const onEtcd =
  failed.length === 0
    ? null
    : await runTests(
        'etcd',
        failed.map((name) => `\\Q${name}\\E`),
      );
for (const [name, failure] of onGroup) {
  const withEtcd = onEtcd?.get(name);
  if (withEtcd == null) await step(name, () => assert.equal(failure, null));
  else await skip(name, `it fails with etcd, too: ${withEtcd}`);
}
for (const [name, reason] of Object.entries(NOT_RUN)) await skip(name, reason);
