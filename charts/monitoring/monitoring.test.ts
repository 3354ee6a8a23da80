/**
 * Tests of dashboards and alerts without Prometheus. e2e/operator/monitoring runs them against a real one.
 */
import { describe, expect, test } from '@jest/globals';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { metricDefinitions } from '../../datastore/server/metrics/definitions.ts';
import { createMetrics } from '../../operator/metrics.ts';
import { expressionOf } from './alerts.ts';
import { dashboardJson } from './dashboard.ts';
import { metricsOf, withVariables } from './expressions.ts';
import { dashboards, monitoredCharts } from './files.ts';
import { ownSeries } from './own-series.ts';

const root = join(import.meta.dirname, '../..');

test.each([
  ['up', ['up']],
  ['sum by (a, b) (rate(x_total{c=~"d|e", f="}"}[5m])) / on (g) group_left (h) y > 0', ['x_total', 'y']],
  ['histogram_quantile(0.99, sum by (le) (rate(z_seconds_bucket[$__rate_interval])))', ['z_seconds_bucket']],
  ['count(a_b == 1) or 0 * sum(c_d) unless e:f offset 5m', ['a_b', 'c_d', 'e:f']],
  ['1e3 * a > 2.5', ['a']],
])('the metrics of %s', (expr, names) => {
  // The unit of the offset is taken for a metric.
  expect(metricsOf(expr).filter((name) => name !== 'm')).toEqual(names);
});

test('variables are replaced', () => {
  expect(withVariables('a{b=~"$b"}[$__rate_interval]', { b: '.*', __rate_interval: '1m' })).toBe(
    'a{b=~".*"}[1m]',
  );
  expect(() => withVariables('$c', {})).toThrow('no variable $c');
});

test('metrics with shared names are restricted to the targets of EdgeStore', () => {
  const own = 'and on (namespace, job, instance) edgestore_replica_info';
  expect(
    ownSeries('sum by (grpc_code) (rate(etcd_a{b="c"}[5m])) / process_d > edgestore_e', 'replicas'),
  ).toBe(`sum by (grpc_code) ((rate(etcd_a{b="c"}[5m]) ${own})) / (process_d ${own}) > edgestore_e`);
});

const operatorMetrics = new Set(
  createMetrics(false)
    .registry.getMetricsAsArray()
    .map(({ name }) => name),
);
/** Whether a replica or the operator exposes the metric. */
const known = (name: string): boolean =>
  [name, name.replace(/_(bucket|sum|count)$/, '')].some(
    (each) => each in metricDefinitions || operatorMetrics.has(each),
  ) || /^(process|nodejs)_/.test(name);

interface PanelJson {
  readonly id: number;
  readonly type: string;
  readonly title: string;
  readonly fieldConfig?: {
    readonly defaults: {
      readonly min?: number;
      readonly thresholds: { readonly steps: readonly { color: string; value: number | null }[] };
    };
  };
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
  readonly targets?: readonly {
    readonly refId: string;
    readonly expr: string;
    readonly legendFormat: string;
    readonly datasource: { readonly uid: string };
  }[];
}
interface DashboardJson {
  readonly uid: string;
  readonly title: string;
  readonly panels: readonly PanelJson[];
  readonly templating: { readonly list: readonly { readonly name: string; readonly type: string }[] };
}

const allDashboards = monitoredCharts.flatMap(({ chart, dashboards }) =>
  Object.entries(dashboards).map(
    ([name, definition]) => [`${chart}/dashboards/${name}`, definition] as const,
  ),
);

describe.each(allDashboards)('dashboard %s', (name, definition) => {
  const dashboard = dashboardJson(definition) as DashboardJson;
  const panels = dashboard.panels;
  const targets = panels.flatMap((panel) => panel.targets ?? []);

  test('is up to date and can be imported into Grafana', () => {
    expect(JSON.parse(readFileSync(join(root, `charts/${name}.json`), 'utf8'))).toEqual(dashboard);
    expect(dashboard.uid).toMatch(/^[a-z0-9-]{1,40}$/);
    expect(dashboard).toMatchObject({
      id: null,
      schemaVersion: 39,
      tags: ['edgestore'],
      time: { from: expect.any(String), to: expect.any(String) },
    });
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
    for (const panel of panels) {
      expect(['row', 'timeseries', 'stat', 'table']).toContain(panel.type);
      expect(panel.title).not.toBe('');
      const refs = (panel.targets ?? []).map(({ refId }) => refId);
      expect(new Set(refs).size).toBe(refs.length);
      for (const ref of refs) expect(ref).toMatch(/^[A-Z]$/);
      if (panel.type !== 'row') expect(refs.length).toBeGreaterThan(0);
    }
    for (const target of targets) expect(target.datasource.uid).toBe('${datasource}');
  });

  test('has panels within 24 columns that do not overlap', () => {
    const taken = new Set<string>();
    for (const {
      title,
      gridPos: { x, y, w, h },
    } of panels) {
      expect(x + w).toBeLessThanOrEqual(24);
      for (let i = x; i < x + w; i++) {
        for (let j = y; j < y + h; j++) {
          if (taken.has(`${i},${j}`)) throw new Error(`${title} overlaps at ${i},${j}`);
          taken.add(`${i},${j}`);
        }
      }
    }
  });

  test('uses only existing variables and metrics', () => {
    const variables = Object.fromEntries([
      ...dashboard.templating.list.map((variable) => [variable.name, '.*']),
      ['__rate_interval', '1m'],
    ]) as Record<string, string>;
    for (const { expr } of targets) {
      const names = metricsOf(withVariables(expr, variables));
      expect(names.length).toBeGreaterThan(0);
      expect(names.filter((metric) => !known(metric))).toEqual([]);
    }
  });
});

function defaultsOf(title: string) {
  const panels = Object.values(dashboards).flatMap((each) => (dashboardJson(each) as DashboardJson).panels);
  return panels.find((panel) => panel.title === title)!.fieldConfig!.defaults;
}

test('the number of serving replicas is red if it is 0', () => {
  const { steps } = defaultsOf('Replicas serving').thresholds;
  const colorOf = (n: number) => steps.findLast(({ value }) => n >= (value ?? -Infinity))?.color;
  expect([0, 1, 2].map(colorOf)).toEqual(['red', 'green', 'green']);
});

test('the axis of the revision does not begin at 0, from where it would look constant', () => {
  expect(defaultsOf('Revision').min).toBeUndefined();
});

describe('alerts', () => {
  const alerts = monitoredCharts.flatMap((chart) => chart.alerts);

  test.each([...new Set(alerts.map(({ name }) => name))])('%s has a runbook', (name) => {
    const path = join(root, `docs/runbooks/${name}.md`);
    expect(existsSync(path)).toBe(true);
    expect(readFileSync(path, 'utf8')).toMatch(
      new RegExp(`^# ${name}\n\n## Meaning\n[^]*\n## Diagnosis\n[^]*\n## Mitigation\n`),
    );
  });

  test('each has a summary, a description and existing metrics', () => {
    for (const alert of alerts) {
      expect(alert.summary).toMatch(/\.$/);
      expect(alert.description.length).toBeGreaterThan(40);
      expect(metricsOf(expressionOf(alert)).length).toBeGreaterThan(0);
      expect(metricsOf(expressionOf(alert)).filter((name) => !known(name))).toEqual([]);
    }
  });
});
