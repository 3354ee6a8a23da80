/** Test cases for what the chart of a hub renders. chart.ts runs the result. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import type { ChartCase } from '../operator/chart/cases.ts';
import { at, helm, render } from '../operator/chart/helm.ts';
import { ROOT } from '../support/edgestore.ts';

export const HUB_CHART = `${ROOT}/charts/edgestore-hub`;

/** All values that enable optional parts, with the default store. */
export const ALL_PARTS: Readonly<Record<string, unknown>> = {
  'podMonitor.enabled': true,
  'podMonitor.labels': { release: 'prometheus' },
  'prometheusRule.enabled': true,
  'dashboards.enabled': true,
  'image.pullSecrets': [{ name: 'registry' }],
  nodeSelector: { 'kubernetes.io/os': 'linux' },
  tolerations: [{ key: 'hub', operator: 'Exists' }],
  'gateway.localResources': ['secrets'],
  'gateway.protectSites': true,
  'gateway.service.annotations': { a: 'b' },
  'apiserver.hosts': ['hub.example', '192.0.2.1', '2001:db8::1'],
  'apiserver.logs': true,
  'store.quorum': true,
  'store.spec.logLevel': 'warn',
};
export const OWN_ETCD_AND_KEYS: Readonly<Record<string, unknown>> = {
  'etcd.endpoints': ['https://etcd-0:2379', 'https://etcd-1:2379'],
  'etcd.secretName': 'etcd-client',
  'apiserver.secretName': 'own-keys',
};

export const hubCases: readonly ChartCase[] = [
  {
    name: 'hub: helm lint --strict finds nothing, and chart and program have the same version',
    async run() {
      const set = Object.entries(ALL_PARTS).map(
        ([path, value]) => `--set-json=${path}=${JSON.stringify(value)}`,
      );
      const { code, stdout, stderr } = await helm(['lint', '--strict', '--quiet', HUB_CHART, ...set]);
      assert.deepEqual([code, (stdout + stderr).trim()], [0, '']);
      const [chart, program] = [`${HUB_CHART}/Chart.yaml`, `${ROOT}/package.json`].map((file) =>
        load(readFileSync(file, 'utf8')),
      );
      for (const field of ['version', 'appVersion']) assert.equal(at(chart, field), at(program, 'version'));
    },
  },
  {
    name: 'hub: with an etcd and keys of its own it renders no store and no Secret',
    async run() {
      const { all, one } = await render(OWN_ETCD_AND_KEYS, HUB_CHART);
      assert.deepEqual([...all('EdgeStore'), ...all('Secret')], []);
      for (const name of ['gateway', 'apiserver']) {
        const pod = JSON.stringify(one('Deployment', name));
        assert.match(pod, /"--etcd(-servers)?=https:\/\/etcd-0:2379,https:\/\/etcd-1:2379"/);
        assert.match(pod, /"secretName":"etcd-client"/);
        assert.doesNotMatch(pod, /token-auth-file/);
      }
    },
  },
  {
    name: 'hub: the official kube-apiserver may be executed, and the store adopts volumes only on request',
    async run() {
      const [plain, adopting] = [
        await render({}, HUB_CHART),
        await render({ 'store.adoptVolumes': true }, HUB_CHART),
      ];
      assert.match(
        JSON.stringify(plain.one('Deployment', 'apiserver')),
        /"capabilities":\{"drop":\["ALL"\],"add":\["NET_BIND_SERVICE"\]\}/,
      );
      assert.doesNotMatch(JSON.stringify(plain.all('EdgeStore')), /adopt-volumes/);
      assert.match(JSON.stringify(adopting.all('EdgeStore')), /"edgestore.dev\/adopt-volumes":"true"/);
    },
  },
  {
    name: 'hub: for logs, the apiserver and a gateway share a socket',
    async run() {
      const { one } = await render({ 'apiserver.logs': true }, HUB_CHART);
      assert.match(JSON.stringify(one('ConfigMap', 'apiserver')), /udsName: \/run\/hub\/logs.sock/);
      const pod = JSON.stringify(one('Deployment', 'apiserver'));
      assert.match(pod, /"--logs-socket=\/run\/hub\/logs.sock"/);
      assert.equal(pod.split('{"name":"logs","mountPath":"/run/hub"}').length - 1, 2);
    },
  },
  {
    name: 'hub: gateway.protectSites reaches all gateways, since one without the flag ends the protection',
    async run() {
      for (const isOn of [true, false]) {
        const { one } = await render({ 'apiserver.logs': true, 'gateway.protectSites': isOn }, HUB_CHART);
        for (const name of ['gateway', 'apiserver'])
          assert.equal(JSON.stringify(one('Deployment', name)).includes('"--protect-sites"'), isOn);
      }
    },
  },
  {
    name: 'hub: the store is a quorum group of three only with store.quorum',
    async run() {
      const fields = async (values: Record<string, unknown>): Promise<unknown[]> => {
        const store = (await render(values, HUB_CHART)).one('EdgeStore');
        return ['replicas', 'group', 'withoutQuorum'].map((field) => at(store, `spec.${field}`));
      };
      assert.deepEqual(await fields({}), [1, undefined, undefined]);
      assert.deepEqual(await fields({ 'store.quorum': true }), [3, 'main', 'stop']);
    },
  },
  {
    name: 'hub: values that cannot work are refused by name',
    async run() {
      for (const [values, message] of [
        [{ 'store.spec.replicas': 3 }, /store.spec.replicas cannot be set/],
        [{ 'etcd.endpoints': ['https://etcd:2379'] }, /need etcd.secretName/],
        [{ 'etcd.secretName': 'etcd' }, /needs etcd.endpoints/],
        [{ 'gateway.replica': 1 }, /replica/],
      ] as const)
        await assert.rejects(render(values, HUB_CHART), (error: Error) =>
          message.test(error.message.split('exit code')[1]!),
        );
    },
  },
];
