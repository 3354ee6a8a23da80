/**
 * Runs what the chart of a hub renders, without a kubelet: the real gateway and kube-apiserver get the flags
 * and files of their pods, and a store with the certificates of the operator. A site joins as the operator
 * would have it. The apiserver then checks the chart, and Prometheus its dashboard and alerts.
 *
 *   node e2e/fleet/chart.ts
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { expressionOf } from '../../charts/monitoring/alerts.ts';
import { dashboardJson } from '../../charts/monitoring/dashboard.ts';
import { metricsOf, withVariables } from '../../charts/monitoring/expressions.ts';
import { fleet, fleetAlerts } from '../../charts/monitoring/fleet.ts';
import { issue, makeCa } from '../../operator/certificates/issue.ts';
import { hostNames } from '../../operator/desired/certificate.ts';
import { mountedSecretName } from '../../operator/desired/names.ts';
import { edgestore } from '../../operator/testing.ts';
import type { KubeObject } from '../kubernetes/kube-api.ts';
import { at, mustHelm, render } from '../operator/chart/helm.ts';
import { schemasOf } from '../operator/chart/schemas.ts';
import { Prometheus } from '../operator/monitoring/prometheus.ts';
import { ROOT, edgestoreLauncher } from '../support/edgestore.ts';
import { Cluster, READY_LINE } from '../support/member.ts';
import { output } from '../support/output.ts';
import { LOOPBACK, freePorts } from '../support/ports.ts';
import { Program, run } from '../support/process.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { foreignCrds } from '../tools/crds.ts';
import { tool } from '../tools/tools.ts';
import { ALL_PARTS, HUB_CHART, OWN_ETCD_AND_KEYS } from './chart-cases.ts';

interface Pod {
  readonly containers: readonly {
    readonly args: readonly string[];
    readonly env: readonly { readonly name: string; readonly value?: string }[];
    readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  }[];
  readonly volumes: readonly {
    name: string;
    secret?: { secretName: string };
    configMap?: { name: string };
  }[];
}

const PATIENCE_SECONDS = 120;

await using dir = TempDir.create('hub-chart');
const [storePort, peerPort, sitesPort, metricsPort, apiPort] = await freePorts(5);
const chart = await render({ 'gateway.localResources': ['secrets'] }, HUB_CHART);
const decoded = (secret: unknown): Record<string, string> =>
  Object.fromEntries(Object.entries(at(secret, 'data')!).map(([key, value]) => [key, atob(value as string)]));

const { metadata, spec } = chart.one('EdgeStore');
const store = edgestore({}, undefined, { name: metadata.name, namespace: metadata.namespace! });
const storeSpec = { ...store.spec, tls: { ...store.spec.tls, ...(at(spec, 'tls') as object) } };
const hosts = hostNames(store, 'client', 'cluster.local');
const ca = await makeCa('store', Date.now());
const { certPem, keyPem } = await issue(ca, metadata.name, hosts, Date.now());
const storeSecret = { 'ca.crt': ca.certPem, 'tls.crt': certPem, 'tls.key': keyPem };
const secrets = new Map([
  ...chart.all('Secret').map((secret) => [secret.metadata.name, decoded(secret)] as const),
  [mountedSecretName({ ...store, spec: storeSpec }, 'client')!, storeSecret],
]);

/** Writes the files of a pod below `dir`. Returns its flags and variables, with local paths and ports. */
function localPod(name: string): { args: string[]; env: Record<string, string> } {
  const { containers, volumes } = at(chart.one('Deployment', name), 'spec.template.spec') as Pod;
  const { args, env, volumeMounts } = containers[0]!;
  for (const { name: volume, mountPath } of volumeMounts) {
    const { secret, configMap } = volumes.find((one) => one.name === volume)!;
    const files = secret
      ? secrets.get(secret.secretName)
      : at(chart.one('ConfigMap', configMap!.name), 'data');
    assert.ok(files, `${name} mounts a Secret that nobody makes`);
    mkdirSync(dir.join(name, mountPath), { recursive: true });
    for (const [file, text] of Object.entries(files)) writeFileSync(dir.join(name, mountPath, file), text);
  }
  const local = (text: string): string =>
    text
      .replace('/etc/hub/', dir.join(name, 'etc/hub/'))
      .replace(/https:\/\/([^/]+):2379/, (_, host: string) => {
        assert.ok(hosts.includes(host), `the certificate of the store is not valid for ${host}`);
        return `https://${LOOPBACK}:${storePort}`;
      })
      .replace('0.0.0.0:2390', `${LOOPBACK}:${sitesPort}`)
      .replace('0.0.0.0:2391', `${LOOPBACK}:${metricsPort}`)
      .replace('--secure-port=6443', `--secure-port=${apiPort}`)
      .replace('$(POD_IP)', LOOPBACK);
  return {
    args: args.map(local),
    env: Object.fromEntries(env.map((one) => [one.name, local(one.value ?? '')])),
  };
}

function start(name: string, command: string, args: readonly string[], env = {}): Program {
  const program = new Program({ name, command, args, env, logFile: dir.join(`${name}.log`) });
  program.start();
  return program;
}

const launcher = edgestoreLauncher();
const program = launcher.args.slice(0, -1);
const [gatewayPod, apiserverPod] = [localPod('gateway'), localPod('apiserver')];
const storeFile = (name: string): string => dir.join('gateway/etc/hub/store', name);
await start('store', launcher.command, [
  ...launcher.args,
  `--data-dir=${dir.join('data')}`,
  '--strided-revisions',
  ...['listen', 'advertise'].map((flag) => `--${flag}-client-urls=https://${LOOPBACK}:${storePort}`),
  ...['listen', 'initial-advertise'].map((flag) => `--${flag}-peer-urls=http://${LOOPBACK}:${peerPort}`),
  `--cert-file=${storeFile('tls.crt')}`,
  `--key-file=${storeFile('tls.key')}`,
  `--trusted-ca-file=${storeFile('ca.crt')}`,
  '--client-cert-auth',
]).waitForLine(READY_LINE, PATIENCE_SECONDS * 1000);
const gateway = start('gateway', launcher.command, [...program, ...gatewayPod.args], gatewayPod.env);
const apiserver = start('apiserver', tool('kube-apiserver'), [
  ...apiserverPod.args,
  `--bind-address=${LOOPBACK}`,
]);
const kubeconfig = dir.join('hub.conf');
writeFileSync(
  kubeconfig,
  secrets.get('rel-admin')!['kubeconfig']!.replace('localhost:6443', `localhost:${apiPort}`),
);
const toHub = [`--kubeconfig=${kubeconfig}`, `--cache-dir=${dir.join('cache')}`];
const kubectl = (...args: string[]): Promise<string> => output(tool('kubectl'), [...toHub, ...args]);

const token = dir.join('token');
const env = { EDGESTORE_FLEET_HUB: `wss://${LOOPBACK}:${sitesPort}`, EDGESTORE_FLEET_TOKEN_FILE: token };
await using site = await Cluster.create({ ...launcher, env }, { dir });

const isUp = await step('a site joins with a token from the pod, and the kubeconfig shows it', async () => {
  await gateway.waitForLine('the gateway is ready', PATIENCE_SECONDS * 1000);
  const added = await run(launcher.command, [...program, 'fleet', 'add', 'berlin'], { env: gatewayPod.env });
  assert.equal(added.code, 0, added.stderr);
  writeFileSync(token, added.stdout);
  await site.start();
  await until(
    'kubectl shows the site',
    PATIENCE_SECONDS,
    async () => {
      assert.ok(apiserver.running, apiserver.tail());
      return /^berlin +true /m.test(await kubectl('get', 'edgesites'));
    },
    1_000,
  );
});
if (!isUp) process.exit();
const scraped = { address: `${LOOPBACK}:${metricsPort}`, job: 'hub', instance: 'gateway', namespace: 'hub' };
await using prometheus = await Prometheus.start(dir, [scraped]);

await step(
  'the apiserver and kubeconform accept all objects, and Pod Security "restricted" all pods',
  async () => {
    writeFileSync(
      dir.join('crds.json'),
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items: foreignCrds() }),
    );
    await kubectl('create', '-f', dir.join('crds.json'), '-f', `${ROOT}/crds/edgestore.dev_edgestores.yaml`);
    await kubectl('create', 'namespace', 'edgestore');
    await kubectl('label', 'namespace', 'edgestore', 'pod-security.kubernetes.io/warn=restricted');
    const schemas = await until('the apiserver has the schemas', PATIENCE_SECONDS, async () => {
      const found = schemasOf(JSON.parse(await kubectl('get', '--raw', '/openapi/v2')));
      return found.has('edgestore-edgestore-v1alpha1.json') && found;
    });
    const folder = dir.mkdir('schemas');
    for (const [file, schema] of schemas) writeFileSync(`${folder}/${file}`, JSON.stringify(schema));
    for (const values of [ALL_PARTS, OWN_ETCD_AND_KEYS, { 'etcd.endpoints': ['http://etcd:2379'] }]) {
      const { text: input } = await render(values, HUB_CHART);
      const apply = ['apply', '--dry-run=server', '--validate=strict', '--server-side', '-f', '-'];
      const applied = await run(tool('kubectl'), [...toHub, ...apply], { input });
      assert.deepEqual([applied.code, applied.stderr], [0, '']);
      const location = `${folder}/{{.ResourceKind}}{{.KindSuffix}}.json`;
      const conformed = await run(tool('kubeconform'), ['-strict', '-schema-location', location], { input });
      assert.equal(conformed.code, 0, conformed.stdout + conformed.stderr);
    }
  },
);

await step('an upgrade keeps the keys and the pods, and renews the serving certificate', async () => {
  const get = async (name: string): Promise<KubeObject> =>
    JSON.parse(await kubectl('-n', 'edgestore', 'get', name, '-o', 'json')) as KubeObject;
  const install = async (): Promise<{ kept: unknown[]; certificate: string }> => {
    await mustHelm(['upgrade', '--install', 'hub', HUB_CHART, '-n', 'edgestore', '--kubeconfig', kubeconfig]);
    const { 'tls.crt': certificate, 'tls.key': _, ...keys } = decoded(await get('secret/hub-apiserver'));
    const pod = at(await get('deployment/hub-apiserver'), 'spec.template');
    return { kept: [keys, decoded(await get('secret/hub-admin')), pod], certificate: certificate! };
  };
  const [before, after] = [await install(), await install()];
  assert.deepEqual(after.kept, before.kept);
  assert.notEqual(after.certificate, before.certificate);
});

await step(
  'every panel and alert has a value from the real gateway, and all their metrics exist',
  async () => {
    const { panels } = dashboardJson(fleet) as { panels: { targets?: { expr: string }[] }[] };
    const variables = { namespace: '.*', job: 'hub', __rate_interval: '1m' };
    for (const expr of [
      ...panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => withVariables(expr, variables))),
      ...fleetAlerts.flatMap((alert) => [alert.value, ...metricsOf(expressionOf(alert))]),
    ])
      for (const query of [expr, ...metricsOf(expr)])
        await until(`a value for ${query}`, 30, async () => (await prometheus.query(query)).length > 0);
  },
);

await step('promtool test rules: each alert fires when it should', async () => {
  await output(tool('promtool'), ['test', 'rules', `${ROOT}/charts/monitoring/fleet.promtool.yaml`]);
});
process.exit();
