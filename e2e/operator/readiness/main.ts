/**
 * What Helm, kubectl and clients see of an EdgeStore that is broken or changes, on a real cluster.
 *
 *   node e2e/operator/readiness/main.ts [--name e2e-rdy] [--keep] [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { kubeconfigPath } from '../../../hack/cluster/kubeconfig.ts';
import { run } from '../../support/process.ts';
import { hasFailed, runOnly, step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import { podOf } from '../cases/case.ts';
import { waitForReplacement } from '../cases/disruptions.ts';
import { SYSTEM, install, restrictedNamespace } from '../install.ts';
import { ROOT, RealCluster } from '../real-cluster.ts';
import { DeployedStore, isReady, ordinal } from '../store.ts';
import { withoutFailedConnections } from './connections.ts';

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: 'e2e-rdy' },
    keep: { type: 'boolean', default: false },
    only: { type: 'string' },
  },
});
runOnly(values.only);
const NAMESPACE = 'shop';
const SOUND = { group: 'main', tls: { client: { source: 'None' } } };

await using cluster = await RealCluster.start(values.name, values.keep);
cluster.loadImage();
await install(cluster);
await restrictedNamespace(cluster, NAMESPACE);
const typo = new DeployedStore(cluster, NAMESPACE, 'typo');
const shop = new DeployedStore(cluster, NAMESPACE, 'shop');

const kubectl = (...args: string[]): Promise<string> => cluster.kubectl(['-n', NAMESPACE, ...args]);
const helmWait = ({ name }: DeployedStore, spec: object, timeout: string): Promise<string> =>
  cluster.helm([
    ...['upgrade', '--install', name, 'e2e/operator/readiness/chart', '-n', NAMESPACE],
    ...['--set-json', `spec=${JSON.stringify(spec)}`, '--wait', '--timeout', timeout],
  ]);
const readyPods = async (store: DeployedStore): Promise<number> =>
  (await store.pods()).filter(isReady).length;

/** Evicts a pod, and waits for its successor. */
async function evict(name: string): Promise<void> {
  const pod = await podOf(shop, ordinal(name));
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace: NAMESPACE } };
  await until(`the disruption budget allows the eviction of ${name}`, 60, () =>
    cluster.api.create(`/api/v1/namespaces/${NAMESPACE}/pods/${name}/eviction`, eviction).then(() => true),
  );
  await waitForReplacement(cluster, pod);
}

await step('helm --wait fails for a store with a wrong storage class', () =>
  assert.rejects(
    helmWait(typo, { ...SOUND, replicas: 1, storage: { storageClassName: 'fats' } }, '15s'),
    /EdgeStore\/shop\/typo not ready/,
  ),
);

await step('the status names the storage class, and kubectl get shows the reason', async () => {
  const { message } = await typo.waitFor('Degraded', 'True', 60);
  assert.match(message, /storage class "fats"/);
  assert.match(await kubectl('get', 'est', 'typo'), /Degraded .* VolumeNotBound\n/);
  return message;
});

await step('the store can be created again with the right class', async () => {
  await cluster.helm(['uninstall', 'typo', '-n', NAMESPACE]);
  await helmWait(typo, { ...SOUND, replicas: 1 }, '2m');
  assert.equal(await readyPods(typo), 1, JSON.stringify((await typo.get()).status?.conditions));
});

await step(
  'helm --wait gives up on a spec that the apiserver rejects, and accepts its correction',
  async () => {
    const invalid = { ...SOUND, replicas: 1, affinity: { podAffinty: {} } };
    await assert.rejects(helmWait(typo, invalid, '2m'), /status: Failed.*podAffinty/);
    await helmWait(typo, { ...SOUND, replicas: 1 }, '2m');
  },
);
await kubectl('delete', 'est', 'typo', '--ignore-not-found');

await step('helm --wait succeeds for a sound store, when its replicas are ready', async () => {
  await helmWait(shop, SOUND, '3m');
  assert.equal(await readyPods(shop), 3);
});
await shop.settled(180);
const url = await shop.clientUrl();

await step('a backup that has failed is Stalled', async () => {
  await cluster.apply({
    apiVersion: 'edgestore.dev/v1alpha1',
    kind: 'EdgeStoreBackup',
    metadata: { name: 'nowhere', namespace: NAMESPACE },
    spec: { edgeStoreName: 'shop' },
  });
  await kubectl('wait', 'estb', 'nowhere', '--for=condition=Stalled', '--timeout=10s');
});

await step('a rolling update fails no connection, and kubectl wait lasts until its end', () =>
  withoutFailedConnections(url, async () => {
    await shop.patch({ podAnnotations: { round: '2' } });
    await kubectl('wait', 'est', 'shop', '--for=condition=Ready', '--timeout=3m');
    const updated = (await shop.pods()).filter(({ metadata }) => metadata.annotations?.['round'] === '2');
    assert.equal(updated.filter(isReady).length, 3);
  }),
);

await step('an eviction fails no connection', () => withoutFailedConnections(url, () => evict('shop-1')));

await step('a scale-in fails no connection', async () => {
  await shop.settled(120);
  return withoutFailedConnections(url, async () => {
    await shop.scale(2);
    await shop.ready(2, 120);
  });
});

await step('without the operator, kubectl edgestore status names the new primary', async () => {
  const old = (await shop.settled(120)).status!.primary!;
  const operator = ['-n', SYSTEM, '-l', 'app.kubernetes.io/component=operator'];
  await cluster.kubectl(['scale', 'deployment', ...operator, '--replicas=0']);
  await until(
    'the operator has ended',
    60,
    async () => !(await cluster.kubectl(['get', 'pods', ...operator])),
  );
  await evict(old);
  const { stdout } = await run(join(ROOT, 'bin/kubectl-edgestore'), ['status', 'shop', '-n', NAMESPACE], {
    env: { KUBECONFIG: kubeconfigPath(cluster.settings) },
  });
  assert.match(stdout, new RegExp(`, primary shop-${1 - ordinal(old)}\n`));
});

if (hasFailed()) await cluster.diagnose(NAMESPACE);
await cluster[Symbol.asyncDispose]();
process.exit();
