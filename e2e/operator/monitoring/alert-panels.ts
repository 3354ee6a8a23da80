/**
 * Whoever gets an alert opens a dashboard. This takes the scenarios in which promtool makes each alert fire,
 * and evaluates the query of the alert's panel at the same moment.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { load } from 'js-yaml';
import type { Alert } from '../../../charts/monitoring/alerts.ts';
import { dashboardJson } from '../../../charts/monitoring/dashboard.ts';
import { withVariables } from '../../../charts/monitoring/expressions.ts';
import { monitoredCharts } from '../../../charts/monitoring/files.ts';
import { ROOT } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';

/** By name, or name and severity: the panel's title, and what it shows if not the alert's condition. */
const PANELS: Readonly<Record<string, readonly [title: string, shows?: string]>> = {
  ReplicaNotServing: ['Replicas not serving', '> 0'],
  PeerDisconnected: ['Peer connections'],
  'GroupSplit critical': ['Lost contact'],
  'GroupSplit warning': ['Primaries without a majority'],
  NoFailover: ['No failover'],
  ReplicationLagHigh: ['Replication lag'],
  'NotConverging critical': ['Digest mismatches'],
  'NotConverging warning': ['Anti-entropy runs'],
  'GCStalled warning': ['Garbage collection frontier'],
  'GCStalled critical': ['Memory of kept deletions'],
  OnlyOneCopy: ['Oldest single copy'],
  LostCompareAndSwap: ['Lost compare-and-swaps'],
  ConflictNeedsPerson: ['Conflicts that need a person'],
  DatabaseQuotaLowSpace: ['Quota usage'],
  DiskFull: ['Alarms', '> 0'],
  RecordsDamaged: ['Damaged records'],
  FsyncSlow: ['fsync duration'],
  GRPCRequestsSlow: ['Request duration, 99th percentile'],
  WatchersSlow: ['Slow watchers'],
  EdgeStoreNotAvailable: ['Unavailable', '> 0'],
  EdgeStoreNoPrimary: ['Primary'],
  EdgeStoreDegraded: ['Degraded', '> 0'],
  OperatorNotLeading: ['Leaders'],
  CertificateExpiring: ['Certificates expire in'],
  BackupTooOld: ['Backups overdue by'],
  ScaleInBlocked: ['Scale-in blocked', '> 0'],
  FleetHubDown: ['Gateways ready'],
  FleetSiteDisconnected: ['Disconnected', '> 0'],
  FleetSiteBehind: ['Longest backlogs'],
  FleetObjectsRefused: ['Most refused objects'],
  FleetRolloutStopped: ['Stopped rollouts'],
};

type Labels = Readonly<Record<string, string>>;

interface Scenario {
  readonly interval: string;
  readonly input_series: readonly object[];
  readonly alert_rule_test?: readonly {
    readonly alertname: string;
    readonly eval_time: string;
    readonly exp_alerts: readonly { readonly exp_labels: Labels }[];
  }[];
  readonly promql_expr_test?: readonly {
    readonly eval_time: string;
    readonly exp_samples: readonly { readonly labels: string }[];
  }[];
}

const parseLabels = (text: string): Labels =>
  Object.fromEntries([...text.matchAll(/(\w+)="([^"]*)"/g)].map(([, name, value]) => [name!, value!]));

/** The alerts that fire in a scenario, with their times. */
const firingIn = ({
  alert_rule_test = [],
  promql_expr_test = [],
}: Scenario): { at: string; labels: Labels }[] => [
  ...alert_rule_test.flatMap(({ alertname, eval_time: at, exp_alerts }) =>
    exp_alerts.map(({ exp_labels }) => ({ at, labels: { ...exp_labels, alertname } })),
  ),
  ...promql_expr_test.flatMap(({ eval_time: at, exp_samples }) =>
    exp_samples.map(({ labels }) => ({ at, labels: parseLabels(labels) })),
  ),
];

const panels = monitoredCharts
  .flatMap(({ dashboards }) => Object.values(dashboards))
  .flatMap(
    (each) => (dashboardJson(each) as { panels: { title: string; targets?: { expr: string }[] }[] }).panels,
  );

/** A test for promtool: with the alert's store and replica selected, the panel shows the fault. */
function panelTest({ name, severity, condition }: Alert, scenarios: readonly Scenario[]): object {
  const [title, shows = condition] =
    PANELS[`${name} ${severity}`] ?? PANELS[name] ?? assert.fail(`${name} has no panel`);
  const { scenario, at, labels } =
    scenarios
      .flatMap((each) => firingIn(each).map((firing) => ({ scenario: each, ...firing })))
      .find((each) => each.labels['alertname'] === name && each.labels['severity'] === severity) ??
    assert.fail(`${name} fires in no scenario as ${severity}`);
  const variables = { namespace: '.*', job: '.*', instance: '', ...labels, __rate_interval: '5m' };
  const { targets = [] } =
    panels.find((panel) => panel.title === title) ?? assert.fail(`there is no panel "${title}"`);
  const shown = targets.map(({ expr }) => `((${withVariables(expr, variables)}) ${shows})`).join(' or ');
  return {
    name: `${name} in the panel "${title}"`,
    interval: scenario.interval,
    input_series: scenario.input_series,
    promql_expr_test: [
      { expr: `count(${shown}) > bool 0`, eval_time: at, exp_samples: [{ labels: '{}', value: 1 }] },
    ],
  };
}

export async function checkAlertPanels(dir: TempDir): Promise<string> {
  const scenarios = ['alerts', 'fleet'].flatMap(
    (name) =>
      (load(readFileSync(`${ROOT}/charts/monitoring/${name}.promtool.yaml`, 'utf8')) as { tests: Scenario[] })
        .tests,
  );
  const tests = monitoredCharts.flatMap(({ alerts }) => alerts.map((alert) => panelTest(alert, scenarios)));
  const file = dir.join('panels.json');
  writeFileSync(file, JSON.stringify({ rule_files: [], tests }));
  const { code, stdout, stderr } = await run(tool('promtool'), ['test', 'rules', file], {
    timeoutMs: 180_000,
  });
  assert.equal(code, 0, stdout + stderr);
  return `${tests.length} alerts`;
}
