/** The chart's files for a plain Prometheus, with pods whose addresses are those of local processes. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { labelsOf } from '../../../operator/desired/names.ts';
import type { KubeApi } from '../../kubernetes/kube-api.ts';
import { ROOT } from '../../support/edgestore.ts';
import { TempDir } from '../../support/temp.ts';
import { Prometheus } from './prometheus.ts';

const read = (path: string): unknown => load(readFileSync(`${ROOT}/${path}`, 'utf8'));

async function addPod(
  api: KubeApi,
  name: string,
  labels: Record<string, string>,
  port: number,
): Promise<void> {
  const ports = [
    { name: 'metrics', containerPort: port },
    { name: 'client', containerPort: port },
  ];
  const path = '/api/v1/namespaces/default/pods';
  await api.create(path, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels },
    spec: { containers: [{ name: 'main', image: 'i', ports }] },
  });
  await api.patch(`${path}/${name}/status`, {
    status: { podIP: '127.0.0.1', podIPs: [{ ip: '127.0.0.1' }] },
  });
}

/** Runs the queries that prometheus-adapter would make for the metrics of the sample. */
async function checkAdapterRules(prometheus: Prometheus): Promise<void> {
  const { rules } = read('charts/edgestore/prometheus/adapter.yaml') as {
    rules: { custom: { seriesQuery: string; name: { as: string }; metricsQuery: string }[] };
  };
  const { spec } = read('crds/samples/autoscaled-reads.yaml') as {
    spec: { autoscaling: { metrics: { pods: { metric: { name: string } } }[] } };
  };
  assert.deepEqual(
    spec.autoscaling.metrics.map(({ pods }) => pods.metric.name),
    rules.custom.map(({ name }) => name.as),
  );
  for (const { seriesQuery, name, metricsQuery } of rules.custom)
    await prometheus.until(`${name.as} of the replica is above 0`, 60, async () => {
      const [series] = await prometheus.query(seriesQuery);
      const query = metricsQuery
        .replace('<<.Series>>', series?.metric['__name__'] ?? 'none')
        .replace('<<.LabelMatchers>>', 'namespace="default",pod=~"found-0"')
        .replace('<<.GroupBy>>', 'pod');
      return (await prometheus.query(`${query} > 0`)).length === 1;
    });
}

export async function checkDiscovery(
  api: KubeApi,
  kubeconfig: string,
  ports: { readonly replica: number; readonly operator: number },
): Promise<void> {
  await api.create('/api/v1/namespaces/default/serviceaccounts', { metadata: { name: 'default' } });
  await addPod(api, 'found-0', labelsOf('found'), ports.replica);
  await addPod(api, 'operator', { 'app.kubernetes.io/name': 'edgestore-operator' }, ports.operator);
  await addPod(api, 'stranger', {}, ports.replica);
  const { scrape_configs: jobs } = read('charts/edgestore/prometheus/kubernetes.yaml') as {
    scrape_configs: { kubernetes_sd_configs: object[] }[];
  };
  for (const job of jobs) Object.assign(job.kubernetes_sd_configs[0]!, { kubeconfig_file: kubeconfig });
  await using dir = TempDir.create('discovery');
  await using prometheus = await Prometheus.withJobs(dir, jobs);
  await prometheus.until(
    'both pods are scraped',
    60,
    async () => (await prometheus.query('up == 1')).length >= 2,
  );
  assert.deepEqual(
    (await prometheus.query('up')).map(({ metric }) => `${metric['job']} ${metric['instance']}`).sort(),
    ['default/found found-0', `edgestore-operator 127.0.0.1:${ports.operator}`],
  );
  await checkAdapterRules(prometheus);
}
