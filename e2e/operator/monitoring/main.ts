/**
 * Checks dashboards and alerts with real metrics: of three replicas under load, and of the operator. Every
 * expression must return a value, every metric in it must exist, and other programs must not count.
 *
 *   node e2e/operator/monitoring/main.ts
 *
 * It does not check how Grafana displays the dashboards.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { alerts, expressionOf } from '../../../charts/monitoring/alerts.ts';
import { dashboardJson } from '../../../charts/monitoring/dashboard.ts';
import { metricsOf, withVariables } from '../../../charts/monitoring/expressions.ts';
import { dashboards } from '../../../charts/monitoring/files.ts';
import { ownSeries } from '../../../charts/monitoring/own-series.ts';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import { ROOT, edgestoreCluster } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { freePort } from '../../support/ports.ts';
import { Program, run } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { checkAlertPanels } from './alert-panels.ts';
import { checkDiscovery } from './discovery.ts';
import { startImpostor } from './impostor.ts';
import { Load } from './load.ts';
import { Prometheus, type Series } from './prometheus.ts';
import { RatedSeries } from './rated-series.ts';

/** Names from etcd and prom-client that `promtool check metrics` criticizes. */
const FOREIGN_NAMES = new RegExp(
  '^(etcd_debugging_mvcc_(keys|watcher|watch_stream|slow_watcher|pending_events)|' +
    'nodejs_active_(handles|requests|resources))_total ' +
    'non-counter metrics should not have "_total" suffix$',
);
const VARIABLES = { namespace: '.*', job: '.*', instance: 'example-1', __rate_interval: '10s' };

await using dir = TempDir.create('monitoring');
await using store = await edgestoreCluster({ dir, members: 3, flags: ['--metrics', 'extensive'] });
await store.start();
const replicaSeries = await RatedSeries.first(`${store.endpoints[0]}/metrics`);
await using plane = await ControlPlane.create({
  dir,
  name: 'plane',
  etcd: store.endpoints[0] ?? '',
  apiserverOnly: true,
});
await plane.start();

const kubectl = (args: readonly string[], input = ''): Promise<{ code: number; stderr: string }> =>
  run(tool('kubectl'), [`--kubeconfig=${dir.join('plane/kubeconfig')}`, ...args], { input });
const applied = await kubectl(['apply', '--server-side', '-f', `${ROOT}/crds`]);
assert.equal(applied.code, 0, applied.stderr);
const operatorPort = await freePort();
const operator = new Program({
  name: 'operator',
  command: process.execPath,
  logFile: dir.join('operator.log'),
  args: [
    `${ROOT}/operator/main.ts`,
    `--kubeconfig=${dir.join('plane/kubeconfig')}`,
    `--listen=127.0.0.1:${operatorPort}`,
    '--lease-namespace=default',
    '--log-level=info',
  ],
});
operator.start();
await using _operator = { [Symbol.asyncDispose]: async () => void (await operator.stop()) };
const operatorSeries = await RatedSeries.first(`http://127.0.0.1:${operatorPort}/metrics`);
await until('the apiserver accepts an EdgeStore', 60, () =>
  plane.api
    .create('/apis/edgestore.dev/v1alpha1/namespaces/default/edgestores', {
      apiVersion: 'edgestore.dev/v1alpha1',
      kind: 'EdgeStore',
      metadata: { name: 'example' },
      spec: { replicas: 2, backup: { schedule: '@daily', target: { volume: { claimName: 'backups' } } } },
    })
    .then(() => true),
);
await until('the operator has metrics for the EdgeStore', 120, async () =>
  (await (await fetch(`http://127.0.0.1:${operatorPort}/metrics`)).text()).includes('name="example"'),
);

await using load = new Load(store.endpoints);
await until('the load has begun', 60, async () => load.done.every((count) => count > 0));
// They even share the jobs, as with a job for all pods that have an annotation.
const impostors = [
  { address: await startImpostor(`${store.endpoints[0]}/metrics`), job: 'example', namespace: 'default' },
  { address: await startImpostor(`http://127.0.0.1:${operatorPort}/metrics`), job: 'operator' },
].map((target) => ({ ...target, instance: 'impostor' }));
await using otherDir = TempDir.create('impostors');
await using onlyImpostors = await Prometheus.start(otherDir, impostors);
await using prometheus = await Prometheus.start(dir, [
  ...impostors,
  ...store.members.map(({ endpoint }, ordinal) => ({
    address: endpoint.replace('http://', ''),
    job: 'example',
    instance: `example-${ordinal}`,
    namespace: 'default',
  })),
  { address: `127.0.0.1:${operatorPort}`, job: 'operator', instance: 'operator' },
]);
// Activates an alarm, so that its metric exists. This replica refuses writes from then on.
const post = async (
  path: string,
  body: object,
): Promise<{ header: { member_id: string; revision: string } }> => {
  const answer = await fetch(`${store.endpoints[1]}${path}`, { method: 'POST', body: JSON.stringify(body) });
  assert.equal(answer.status, 200, await answer.clone().text());
  return (await answer.json()) as { header: { member_id: string; revision: string } };
};
const {
  header: { member_id, revision },
} = await post('/v3/maintenance/status', {});
// The compacted revision is shown only after a compaction.
await post('/v3/kv/compaction', { revision });
await prometheus.until(
  'all targets have been scraped 15 times',
  90,
  async () =>
    (await prometheus.query('sum(up)'))[0]?.value === 6 &&
    ((await prometheus.query('min(count_over_time(up[1m]))'))[0]?.value ?? 0) >= 15,
);

await post('/v3/maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: member_id });
// A scrape that takes more than a second fails, and hides all series of its target until the next one. So the
// checks look at one moment, whose scrapes have ended and succeeded.
let moment = 0;
const valuesOf = (expr: string): Promise<Series[]> => prometheus.query(expr, moment);
await prometheus.until('the alarm and all targets have been scraped', 60, async () => {
  moment = Math.floor(Date.now() / 1000) - 3;
  // A rate needs several samples.
  const scraped = await valuesOf('up == 1 and sum_over_time(up[10s]) >= 3');
  return scraped.length === 6 && (await valuesOf('edgestore_alarm{instance="example-1"}')).length > 0;
});

const missing = async (expr: string): Promise<string[]> => {
  const there = await Promise.all(
    metricsOf(expr).map(async (name) => [name, (await valuesOf(`count(${name})`)).length > 0] as const),
  );
  return there.filter(([, found]) => !found).map(([name]) => name);
};

for (const [name, definition] of Object.entries(dashboards)) {
  const { panels, templating } = dashboardJson(definition) as {
    panels: { title: string; targets?: { expr: string }[] }[];
    templating: { list: { name: string; type: string; definition?: string; allValue?: string }[] };
  };
  const strangers = definition.source === 'operator' ? ['impostor'] : ['impostor', 'operator'];
  // What Grafana substitutes for "All".
  const job = templating.list.find((variable) => variable.name === 'job')?.allValue ?? 'example';
  await step(`dashboard ${name}: every expression returns a value, and all its metrics exist`, async () => {
    const problems: string[] = [];
    for (const { title, targets = [] } of panels) {
      for (const { expr } of targets) {
        const query = withVariables(expr, { ...VARIABLES, job });
        const absent = await missing(query);
        const answer = await valuesOf(query).catch((error: unknown) => String(error));
        if (absent.length > 0) problems.push(`${title}: these metrics do not exist: ${absent.join(', ')}`);
        if (typeof answer === 'string') problems.push(`${title}: ${answer}`);
        else if (answer.length === 0) problems.push(`${title}: no value for ${query}`);
        else if (answer.some(({ metric }) => strangers.includes(metric['instance'] ?? '')))
          problems.push(`${title}: shows another program`);
      }
    }
    assert.deepEqual(problems, []);
  });
  await step(`dashboard ${name}: every variable has values`, async () => {
    for (const { name: variable, definition: query = '' } of templating.list.filter(
      ({ type }) => type === 'query',
    )) {
      const [, selector, label] = /^label_values\((.*), (\w+)\)$/.exec(withVariables(query, VARIABLES)) ?? [];
      const values = (await valuesOf(`count by (${label}) (${selector})`)).map(
        ({ metric }) => metric[label ?? ''],
      );
      assert.ok(
        values.length > 0 && values.every((value) => value !== undefined),
        `$${variable}: ${JSON.stringify(values)}`,
      );
    }
  });
}

await step('all metrics of every alert exist, and its value can be computed', async () => {
  const problems: string[] = [];
  for (const alert of alerts) {
    const absent = await missing(expressionOf(alert));
    if (absent.length > 0) problems.push(`${alert.name}: these metrics do not exist: ${absent.join(', ')}`);
    else if ((await valuesOf(ownSeries(alert.value, alert.source))).length === 0)
      problems.push(`${alert.name}: no value for ${alert.value}`);
  }
  assert.deepEqual(problems, []);
});
const panels = Object.values(dashboards).flatMap(
  (definition) =>
    (dashboardJson(definition) as { panels: { title: string; targets?: { expr: string }[] }[] }).panels,
);
/** What the panel with this title shows. @param at as for `query` */
async function shown(title: string, at?: number): Promise<number[]> {
  const { targets = [] } = panels.find((panel) => panel.title === title) ?? {};
  const answers = targets.map(({ expr }) => prometheus.query(withVariables(expr, VARIABLES), at));
  return (await Promise.all(answers)).flat().map(({ value }) => value);
}
await step('no panel and no alert uses a metric of another program', async () => {
  const queries = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
  const values = alerts.map((alert) => ownSeries(alert.value, alert.source));
  const found: string[] = [];
  assert.equal(
    (await onlyImpostors.query('max_over_time(leader_election_master_status[1m]) == 1')).length,
    1,
  );
  for (const expr of [...queries, ...values]) {
    const query = withVariables(expr.replace(' or vector(0)', ''), { ...VARIABLES, instance: 'impostor' });
    if ((await onlyImpostors.query(query)).length > 0) found.push(query);
  }
  assert.deepEqual(found, []);
  assert.deepEqual(await shown('Leaders', moment), [1]);
  assert.deepEqual(await shown('Replicas and target', moment), [3, 2]);
});
await step('Prometheus evaluates all rules without errors', async () => {
  const rules = await prometheus.rules();
  assert.equal(rules.length, alerts.length);
  assert.deepEqual(
    rules.filter(({ health }) => health !== 'ok'),
    [],
  );
});
await step('promtool test rules: each alert fires when it should', async () => {
  const file = `${ROOT}/charts/monitoring/alerts.promtool.yaml`;
  const { code, stdout, stderr } = await run(tool('promtool'), ['test', 'rules', file], {
    timeoutMs: 180_000,
  });
  assert.equal(code, 0, stdout + stderr);
  const text = readFileSync(file, 'utf8');
  for (const { name } of alerts)
    assert.match(
      text,
      new RegExp(
        `(alertname: ${name}\\n[^]*?exp_alerts:\\n|alertname="${name}", alertstate="firing", severity)`,
      ),
      `there is no test in which ${name} fires`,
    );
});
await step('a panel shows the cause of each alert while it fires', () => checkAlertPanels(dir));
await step('every series of which a rate is taken has existed from the start', async () => {
  // A status code that the load does not get.
  await fetch(`${store.endpoints[0]}/v3/kv/range`, { method: 'POST', body: '{}' });
  assert.deepEqual([...(await replicaSeries.late()), ...(await operatorSeries.late())], []);
});
for (const [name, url] of [
  ['a replica', `${store.endpoints[0]}/metrics`],
  ['the operator', `http://127.0.0.1:${operatorPort}/metrics`],
] as const) {
  await step(`promtool check metrics: ${name}`, async () => {
    const { code, stdout, stderr } = await run(tool('promtool'), ['check', 'metrics'], {
      input: await (await fetch(url)).text(),
    });
    const lines = (stdout + stderr).split('\n').filter((line) => line !== '');
    assert.deepEqual(
      lines.filter((line) => !FOREIGN_NAMES.test(line)),
      [],
    );
    assert.ok(code === 0 || lines.length > 0);
  });
}
await step('a plain Prometheus finds replicas and operator, and has the metrics for autoscaling', () =>
  checkDiscovery(plane.api, dir.join('plane/kubeconfig'), {
    replica: Number(new URL(store.endpoints[0]!).port),
    operator: operatorPort,
  }),
);
await step('"Leaders" falls to 0 when the operator is gone', async () => {
  await operator.stop();
  await prometheus.until('no leader is shown', 30, async () => (await shown('Leaders')).join() === '0');
});
console.log(
  `monitoring: ${load.done.join(' + ')} requests, ` +
    `${(await prometheus.query('count({__name__=~".+"})'))[0]?.value} series`,
);
