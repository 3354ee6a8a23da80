/** Test cases for what the chart renders with different values. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { alertNames } from '../../../charts/monitoring/alerts.ts';
import { dashboards } from '../../../charts/monitoring/files.ts';
import { INSTANCE_LABEL, labelsOf } from '../../../operator/desired/names.ts';
import { parseOptions } from '../../../operator/options.ts';
import { ownNamespaceRules, resourceRules } from '../../../operator/rbac.ts';
import { ROOT } from '../../support/edgestore.ts';
import { CHART, at, helm, render, type RenderedChart } from './helm.ts';

export interface ChartCase {
  readonly name: string;
  readonly run: () => Promise<void>;
}

const container = (rendered: RenderedChart): unknown =>
  at(rendered.one('Deployment'), 'spec.template.spec.containers.0');
const kinds = (rendered: RenderedChart): string[] =>
  [...new Set(rendered.objects.map(({ kind }) => kind ?? ''))].sort();
/** Converts to plain JSON, so that readonly arrays equal parsed ones. */
const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

/** All values that enable optional parts. */
export const EVERYTHING: Readonly<Record<string, unknown>> = {
  'metrics.service.enabled': true,
  'metrics.serviceMonitor.enabled': true,
  'prometheusRule.enabled': true,
  'dashboards.enabled': true,
  'monitoring.enabled': true,
  'networkPolicy.enabled': true,
  'networkPolicy.metricsFrom': [{ namespaceSelector: {} }],
  'operator.tolerations': [{ key: 'edge', operator: 'Exists' }],
  'operator.nodeSelector': { 'kubernetes.io/os': 'linux' },
  'operator.priorityClassName': 'system-cluster-critical',
  'operator.podLabels': { a: 'b' },
  'operator.podAnnotations': { c: 'd' },
  'operator.extraEnv': [{ name: 'X', value: 'y' }],
  'operator.extraArgs': ['--resync=300'],
  'operator.topologySpreadConstraints': [
    { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'ScheduleAnyway' },
  ],
  'image.pullSecrets': [{ name: 'registry' }],
  commonLabels: { team: 'storage' },
  'serviceAccount.annotations': { e: 'f' },
};

export const cases: readonly ChartCase[] = [
  {
    name: 'helm lint --strict finds nothing',
    async run() {
      for (const set of [
        [],
        [
          '--set-json',
          Object.entries(EVERYTHING)
            .map(([path, value]) => `${path}=${JSON.stringify(value)}`)
            .join(','),
        ],
      ]) {
        const { code, stdout, stderr } = await helm(['lint', '--strict', '--quiet', CHART, ...set]);
        assert.equal(code, 0, stdout + stderr);
        assert.equal((stdout + stderr).trim(), '');
      }
    },
  },
  {
    name: 'with default values it renders the operator, its account and roles, and the CRD',
    async run() {
      const rendered = await render();
      assert.deepEqual(kinds(rendered), [
        'ClusterRole',
        'ClusterRoleBinding',
        'CustomResourceDefinition',
        'Deployment',
        'EdgeStore',
        'Pod',
        'PodDisruptionBudget',
        'Role',
        'RoleBinding',
        'ServiceAccount',
      ]);
      assert.equal(at(rendered.one('Deployment'), 'spec.replicas'), 2);
      for (const { kind, metadata } of rendered.objects) {
        assert.equal(
          at(metadata, 'labels.app.kubernetes.io/instance'.replace('labels.', '')) ??
            (metadata['labels'] as Record<string, string>)['app.kubernetes.io/instance'],
          'rel',
          `${kind} ${metadata.name}`,
        );
      }
    },
  },
  {
    name: 'chart and program have the same version',
    async run() {
      const chart = load(readFileSync(`${CHART}/Chart.yaml`, 'utf8')) as {
        version: string;
        appVersion: string;
      };
      const { version } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8')) as { version: string };
      assert.equal(chart.appVersion, version);
      assert.equal(at(container(await render()), 'image'), `edgestore.dev/edgestore:${version}`);
    },
  },
  {
    name: 'the operator accepts the flags of the Deployment',
    async run() {
      for (const values of [
        {},
        EVERYTHING,
        {
          'operator.namespaces': ['a', 'b'],
          'metrics.port': 9000,
          'operator.logLevel': 'debug',
          'operator.replicaImage': 'r:1',
        },
      ]) {
        const args = at(container(await render(values)), 'args') as string[];
        const settings = parseOptions(args, {});
        assert.equal(settings.leaderElect, true);
        assert.equal(settings.leaseNamespace, 'edgestore');
        // NetworkPolicies select the pods of the operator by these labels.
        const labels = at(
          (await render(values)).one('Deployment'),
          'spec.template.metadata.labels',
        ) as Record<string, string>;
        assert.equal(Object.keys(settings.podLabels).length, 2);
        for (const [key, value] of Object.entries(settings.podLabels)) assert.equal(labels[key], value);
        if ('metrics.port' in values) {
          assert.deepEqual(settings.namespaces, ['a', 'b']);
          assert.equal(settings.listen.port, 9000);
          assert.equal(settings.replicaImage, 'r:1');
          assert.equal(settings.logLevel, 'debug');
        } else {
          assert.equal(settings.replicaImage, at(container(await render(values)), 'image'));
        }
      }
    },
  },
  {
    name: 'the CRDs are included, and by default kept after an uninstall',
    async run() {
      const [byDefault, unkept] = [await render(), await render({ 'crds.keep': false })];
      for (const plural of ['edgestores', 'edgestorebackups']) {
        const source = load(readFileSync(`${ROOT}/crds/edgestore.dev_${plural}.yaml`, 'utf8')) as {
          spec: unknown;
        };
        const name = `${plural}.edgestore.dev`;
        const kept = byDefault.one('CustomResourceDefinition', name);
        assert.deepEqual(kept['spec'], source.spec);
        assert.deepEqual(kept.metadata['annotations'], { 'helm.sh/resource-policy': 'keep' });
        assert.equal(unkept.one('CustomResourceDefinition', name).metadata['annotations'], undefined);
      }
      assert.equal((await render({ 'crds.enabled': false })).all('CustomResourceDefinition').length, 0);
    },
  },
  {
    name: 'roles have exactly the rules that the operator needs, for the cluster or for single namespaces',
    async run() {
      const wide = await render();
      assert.deepEqual(wide.one('ClusterRole', '-operator')['rules'], plain(resourceRules));
      assert.deepEqual(wide.one('Role', '-election')['rules'], plain(ownNamespaceRules));
      const limited = await render({ 'operator.namespaces': ['a', 'b'] });
      assert.deepEqual(
        limited
          .all('ClusterRole')
          .map(({ metadata }) => metadata.name.replace(/.*-/, ''))
          .sort(),
        ['admin', 'edit', 'view'],
      );
      assert.equal(limited.all('ClusterRoleBinding').length, 0);
      const roles = limited.all('Role').filter(({ metadata }) => metadata.name.endsWith('-operator'));
      assert.deepEqual(
        roles.map(({ metadata }) => metadata.namespace),
        ['a', 'b'],
      );
      for (const role of roles) assert.deepEqual(role['rules'], plain(resourceRules));
      for (const binding of limited.all('RoleBinding'))
        assert.deepEqual(at(binding, 'subjects.0'), {
          kind: 'ServiceAccount',
          name: 'rel-edgestore-operator',
          namespace: 'edgestore',
        });
      for (const role of [...wide.all('ClusterRole'), ...wide.all('Role'), ...limited.all('Role')])
        assert.ok(!JSON.stringify(role['rules']).includes('*'), role.metadata.name);
      const none = await render({ 'rbac.create': false, 'rbac.aggregate': false });
      assert.equal(
        none.all('ClusterRole').length +
          none.all('Role').length +
          none.all('RoleBinding').length +
          none.all('ClusterRoleBinding').length,
        0,
      );
    },
  },
  {
    name: 'the roles view, edit and admin include EdgeStores',
    async run() {
      const rendered = await render();
      const labels = (role: string): unknown => rendered.one('ClusterRole', `-${role}`).metadata['labels'];
      for (const role of ['view', 'edit', 'admin'])
        assert.equal(
          (labels(role) as Record<string, string>)[`rbac.authorization.k8s.io/aggregate-to-${role}`],
          'true',
        );
      assert.ok(
        !JSON.stringify(rendered.one('ClusterRole', '-view')['rules']).match(/create|update|patch|delete/),
      );
    },
  },
  {
    name: 'an existing service account can be used',
    async run() {
      const rendered = await render({ 'serviceAccount.create': false, 'serviceAccount.name': 'given' });
      assert.equal(rendered.all('ServiceAccount').length, 0);
      assert.equal(at(rendered.one('Deployment'), 'spec.template.spec.serviceAccountName'), 'given');
      assert.equal(at(rendered.one('ClusterRoleBinding'), 'subjects.0.name'), 'given');
    },
  },
  {
    name: 'with one replica there is no PodDisruptionBudget, and the image can have a digest',
    async run() {
      const digest = `sha256:${'0'.repeat(64)}`;
      const rendered = await render({
        'operator.replicas': 1,
        'image.digest': digest,
        'image.repository': 'r/e',
        'image.pullPolicy': 'Never',
      });
      assert.equal(rendered.all('PodDisruptionBudget').length, 0);
      assert.equal(at(container(rendered), 'image'), `r/e@${digest}`);
      assert.equal(at(container(rendered), 'imagePullPolicy'), 'Never');
      assert.equal(at(rendered.one('Pod'), 'spec.containers.0.image'), `r/e@${digest}`);
    },
  },
  {
    name: 'on OpenShift, the platform chooses the user IDs',
    async run() {
      const userOf = (rendered: RenderedChart): unknown =>
        at(rendered.one('Deployment'), 'spec.template.spec.securityContext.runAsUser');
      const settingsOf = (rendered: RenderedChart): boolean =>
        parseOptions(at(container(rendered), 'args') as string[], {}).arbitraryUserIds;
      const openShift = ['--api-versions', 'security.openshift.io/v1'];
      for (const [rendered, isFixed] of [
        [await render(), true],
        [await render({}, CHART, openShift), false],
        [await render({ userIds: 'arbitrary' }), false],
        [await render({ userIds: 'fixed' }, CHART, openShift), true],
      ] as const) {
        assert.equal(userOf(rendered), isFixed ? 65_532 : undefined);
        assert.equal(settingsOf(rendered), !isFixed);
      }
    },
  },
  {
    name: 'monitoring objects are optional, and conflicting ones are refused',
    async run() {
      const service = await render({
        'metrics.service.enabled': true,
        'metrics.serviceMonitor.enabled': true,
        'metrics.serviceMonitor.labels': { release: 'p' },
      });
      assert.equal(at(service.one('Service'), 'spec.ports.0.port'), 8080);
      assert.equal(
        (service.one('ServiceMonitor').metadata['labels'] as Record<string, string>)['release'],
        'p',
      );
      assert.deepEqual(
        at(service.one('ServiceMonitor'), 'spec.selector.matchLabels'),
        at(service.one('Service'), 'spec.selector'),
      );
      assert.equal(
        at(
          (await render({ 'metrics.podMonitor.enabled': true })).one('PodMonitor'),
          'spec.podMetricsEndpoints.0.port',
        ),
        'metrics',
      );
      await assert.rejects(
        render({ 'metrics.serviceMonitor.enabled': true }),
        /requires metrics.service.enabled/,
      );
      await assert.rejects(
        render({
          'metrics.service.enabled': true,
          'metrics.serviceMonitor.enabled': true,
          'metrics.podMonitor.enabled': true,
        }),
        /enable only one/,
      );
    },
  },
  {
    name: 'monitoring.enabled scrapes all replicas as the plain configuration does, with alerts and dashboards',
    async run() {
      const { objects } = await render({
        'monitoring.enabled': true,
        'monitoring.labels': { release: 'stack' },
      });
      const selected = objects.filter(({ metadata }) => at(metadata, 'labels.release') === 'stack');
      assert.deepEqual(selected.map(({ kind }) => kind).sort(), [
        'PodMonitor',
        'PodMonitor',
        'PrometheusRule',
      ]);
      assert.equal(objects.filter(({ kind }) => kind === 'ConfigMap').length, Object.keys(dashboards).length);
      const monitor = selected.find(({ metadata }) => metadata.name.endsWith('-replicas'));
      assert.deepEqual(at(monitor, 'spec.namespaceSelector'), { any: true });
      const { [INSTANCE_LABEL]: _, ...common } = labelsOf('any');
      assert.deepEqual(at(monitor, 'spec.selector.matchLabels'), common);
      const config = load(
        readFileSync(`${CHART}/prometheus/kubernetes.yaml`, 'utf8').replace(/(source|target)_l/g, '$1L'),
      );
      assert.deepEqual(
        at(monitor, 'spec.podMetricsEndpoints.0.relabelings'),
        (at(config, 'scrape_configs.0.relabel_configs') as unknown[]).slice(-2),
      );
    },
  },
  {
    name: 'the times of the Lease reach the operator, unless they contradict each other',
    async run() {
      const deadline = { 'operator.leaderElection.renewDeadlineSeconds': 107 };
      await assert.rejects(render(deadline), /requires leaseDurationSeconds > renewDeadlineSeconds/);
      const rendered = await render({ ...deadline, 'operator.leaderElection.leaseDurationSeconds': 137 });
      assert.deepEqual(parseOptions(at(container(rendered), 'args') as string[], {}).leaseTimes, {
        leaseDurationMs: 137_000,
        renewDeadlineMs: 107_000,
        retryPeriodMs: 2_000,
      });
    },
  },
  {
    name: 'the PrometheusRule has all alerts of the rule file, with the URLs of their runbooks',
    async run() {
      const rule = (
        await render({
          'prometheusRule.enabled': true,
          'prometheusRule.runbookUrl': 'https://example.test/books/',
          'prometheusRule.disabled': ['FsyncSlow'],
        })
      ).one('PrometheusRule');
      const rules = (
        at(rule, 'spec.groups') as {
          rules: { alert: string; expr: string; annotations: Record<string, string> }[];
        }[]
      ).flatMap((group) => group.rules);
      assert.deepEqual(
        [...new Set(rules.map(({ alert }) => alert))],
        alertNames.filter((name) => name !== 'FsyncSlow'),
      );
      const file = load(readFileSync(`${CHART}/rules/edgestore.yaml`, 'utf8')) as {
        groups: { rules: { alert: string; expr: string; annotations: Record<string, string> }[] }[];
      };
      for (const original of file.groups
        .flatMap((group) => group.rules)
        .filter(({ alert }) => alert !== 'FsyncSlow')) {
        const own = rules.find(
          ({ alert, expr, annotations }) =>
            alert === original.alert &&
            expr === original.expr &&
            annotations['description'] === original.annotations['description'],
        );
        assert.equal(own?.annotations['runbook_url'], `https://example.test/books/${original.alert}.md`);
      }
      const plain = at(
        (await render({ 'prometheusRule.enabled': true })).one('PrometheusRule'),
        'spec.groups.0.rules.0',
      ) as { alert: string; annotations: Record<string, string> };
      assert.equal(plain.annotations['runbook_url'], `https://edgestore.dev/docs/runbooks/${plain.alert}.md`);
    },
  },
  {
    name: "each dashboard has a ConfigMap with the label for Grafana's sidecar",
    async run() {
      const maps = (await render({ 'dashboards.enabled': true, 'dashboards.namespace': 'grafana' })).all(
        'ConfigMap',
      );
      assert.equal(maps.length, Object.keys(dashboards).length);
      for (const map of maps) {
        assert.equal(map.metadata.namespace, 'grafana');
        assert.equal((map.metadata['labels'] as Record<string, string>)['grafana_dashboard'], '1');
        const [[file, text] = ['', '']] = Object.entries(map['data'] as Record<string, string>);
        assert.deepEqual(JSON.parse(text), JSON.parse(readFileSync(`${CHART}/dashboards/${file}`, 'utf8')));
      }
    },
  },
  {
    name: 'the store of helm test can pull from a private registry',
    async run() {
      const secrets = [{ name: 'registry' }];
      const rendered = await render({ 'image.pullSecrets': secrets });
      assert.deepEqual(at(rendered.one('EdgeStore'), 'spec.imagePullSecrets'), secrets);
    },
  },
  {
    name: 'the test pod does not match the selector of the operator, and checks every replica',
    async run() {
      const rendered = await render({ 'test.replicas': 3 });
      const labels = rendered.one('Pod').metadata['labels'] as Record<string, string>;
      const selector = at(rendered.one('Deployment'), 'spec.selector.matchLabels') as Record<string, string>;
      assert.ok(Object.entries(selector).some(([key, value]) => labels[key] !== value));
      const [, , endpoints = ''] = at(rendered.one('Pod'), 'spec.containers.0.args') as string[];
      assert.match(endpoints, /^--endpoints=[^,]+-primary\./);
      assert.equal(endpoints.split(',').length, 4);
      assert.equal(at(rendered.one('EdgeStore'), 'spec.storage.retention'), 'Delete');
      const secretOf = (of: RenderedChart): unknown => at(of.one('Pod'), 'spec.volumes.0.secret.secretName');
      assert.equal(secretOf(rendered), `${rendered.one('EdgeStore').metadata.name}-client-tls`);
      const existing = await render({ 'test.endpoints': ['a:1', 'b:2'] });
      assert.equal(at(existing.one('Pod'), 'spec.volumes'), undefined);
      assert.equal(secretOf(await render({ 'test.endpoints': ['a:1'], 'test.tlsSecretName': 's' })), 's');
      assert.equal(existing.all('EdgeStore').length, 0);
      assert.equal((at(existing.one('Pod'), 'spec.containers.0.args') as string[])[2], '--endpoints=a:1,b:2');
      assert.equal(
        (await render({ 'operator.namespaces': ['elsewhere'] })).one('Pod').metadata.namespace,
        'elsewhere',
      );
    },
  },
  ...(
    [
      ['an unknown value', { 'operator.replica': 3 }, /additional propert/i],
      ['an unknown value at the top level', { oprator: {} }, /additional propert/i],
      ['text instead of a number', { 'operator.replicas': 'three' }, /integer/],
      ['a negative count', { 'operator.replicas': -1 }, /minimum/],
      ['an unknown log level', { 'operator.logLevel': 'loud' }, /one of/],
      ['a namespace with capital letters', { 'operator.namespaces': ['Ns'] }, /pattern/],
      ['an invalid digest', { 'image.digest': 'latest' }, /pattern/],
      ['an invalid port', { 'metrics.port': 70_000 }, /maximum/],
    ] as const
  ).map(([name, values, message]): ChartCase => ({
    name: `refused: ${name}`,
    run: () => assert.rejects(render(values), message),
  })),
];
