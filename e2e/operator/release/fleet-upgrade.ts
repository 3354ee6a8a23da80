/** Upgrades a real cluster with several EdgeStores from the last release to the files of a new one. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { load } from '../../../hack/cluster/lifecycle.ts';
import { defaultName, versionOf } from '../../../hack/image/main.ts';
import { skip, step } from '../../support/steps.ts';
import type { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { RELEASE, SYSTEM, createStore, installChart, restrictedNamespace } from '../install.ts';
import { changeGroup } from '../minimal/primary.ts';
import { RealCluster } from '../real-cluster.ts';
import { DeployedStore } from '../store.ts';
import { Traffic } from '../traffic/traffic.ts';
import { buildRelease, isShallowClone } from './last-release.ts';

const NAMESPACE = 'fleet';
const LEASES = `/apis/coordination.k8s.io/v1/namespaces/${SYSTEM}/leases`;

/** Changes if a replica has not been able to use its disk. */
async function identityOf(store: DeployedStore): Promise<string> {
  return until(`${store.name} is Ready`, 300, async () => {
    const { spec, status } = await store.get();
    const incarnations = (status?.replicaStatus ?? []).flatMap(({ incarnation }) => incarnation ?? []);
    const isReady = status?.phase === 'Ready' && incarnations.length === spec.replicas;
    return isReady && `${store.name}: cluster ${status.clusterId}, incarnations ${incarnations.join()}`;
  });
}

async function upgrade(cluster: RealCluster, dist: string, version: string): Promise<string> {
  await restrictedNamespace(cluster, NAMESPACE);
  const resources = { requests: { cpu: '50m' } };
  const loaded = [
    await createStore(cluster, NAMESPACE, 'single', { replicas: 1, resources }),
    await createStore(cluster, NAMESPACE, 'triple', { replicas: 3, writeAcks: 2, resources }),
  ];
  // This one has all defaults, including TLS for clients.
  await cluster.apply({
    apiVersion: 'edgestore.dev/v1alpha1',
    kind: 'EdgeStore',
    metadata: { name: 'minimal', namespace: NAMESPACE },
    spec: {},
  });
  const stores = [...loaded, new DeployedStore(cluster, NAMESPACE, 'minimal')];
  const before = await Promise.all(stores.map(identityOf));
  load(cluster.settings, join(dist, 'edgestore-image.tar'));

  const traffic = loaded.map((store) => new Traffic(store, { writers: 2, pauseMs: 200, roaming: 1 }));
  let summaries: string[];
  try {
    await until('the last release has data', 60, async () =>
      traffic.every(({ ledger }) => ledger.acknowledged > 30),
    );
    await stores[1]!.neverDegraded(async () => {
      await installChart(cluster, join(dist, `edgestore-${version}.tgz`), '--reset-values');
      for (const store of stores)
        await until(`${store.name} runs the new image`, 300, async () => {
          const { status } = await store.get();
          return status?.image === defaultName(version) && status.phase === 'Ready';
        });
    });
  } finally {
    summaries = await Promise.all(traffic.map((clients) => clients.finish()));
  }
  const after = await Promise.all(stores.map(identityOf));
  assert.equal(after.join(), before.join(), `before: ${before.join('; ')}\nafter: ${after.join('; ')}`);
  return summaries.join('; ');
}

async function uninstall(cluster: RealCluster): Promise<void> {
  const leases = async (): Promise<number> => (await cluster.api.list(LEASES)).items.length;
  // The Lease of 0.2.0 has no owner. The operator creates another one.
  await cluster.kubectl(['delete', 'leases', '--all', '-n', SYSTEM]);
  await until('there is a Lease', 60, async () => (await leases()) === 1);
  await cluster.helm(['uninstall', RELEASE, '-n', SYSTEM, '--wait']);
  await until('the Lease is deleted', 60, async () => (await leases()) === 0);
}

/** @param from the commit of the release that is installed first */
export async function fleetUpgrade(dir: TempDir, dist: string, version: string, from: string): Promise<void> {
  const name = 'a fleet is upgraded from the last release under load, and no write or event is lost';
  if (await isShallowClone()) return skip(name, 'a shallow clone does not have the last release');
  await using cluster = await RealCluster.start('e2e-rel');
  const upgraded = await step(name, async () => {
    const folder = dir.mkdir('last-release');
    load(cluster.settings, await buildRelease(from, folder));
    await installChart(cluster, join(folder, 'charts/edgestore'));
    return `from ${versionOf(folder)}; ${await upgrade(cluster, dist, version)}`;
  });
  if (!upgraded) return await cluster.diagnose(NAMESPACE);
  await step('a store of the last release becomes a group while it serves, and its counter stays exact', () =>
    changeGroup(new DeployedStore(cluster, NAMESPACE, 'triple'), 'main'),
  );
  await step('helm uninstall leaves no Lease for which the next operator would wait', () =>
    uninstall(cluster),
  );
  await step('the operator of install.yaml takes over the fleet', async () => {
    await cluster.kubectl(['apply', '--server-side', '-f', join(dist, 'install.yaml')]);
    const store = new DeployedStore(cluster, NAMESPACE, 'single');
    await store.scale(2);
    await store.ready(2, 180);
  });
}
