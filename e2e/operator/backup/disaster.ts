/** An EdgeStore is backed up, deleted and restored while a kube-apiserver uses it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { kubeconfigPath } from '../../../hack/cluster/kubeconfig.ts';
import { selectorLabels, selectorText } from '../../../operator/desired/names.ts';
import type { ControlPlane } from '../../kubernetes/control-plane.ts';
import { run } from '../../support/process.ts';
import { BUCKET, S3_CREDENTIALS, type S3Server } from '../../support/s3.ts';
import { until } from '../../support/until.ts';
import { ROOT } from '../real-cluster.ts';
import type { DeployedStore } from '../store.ts';

const CONFIG_MAPS = '/api/v1/namespaces/kube-public/configmaps';

/** Runs `kubectl edgestore`. Throws with its output if it fails. */
export async function plugin(
  { cluster, namespace }: DeployedStore,
  ...args: readonly string[]
): Promise<string> {
  const { code, stdout, stderr } = await run(
    process.execPath,
    [join(ROOT, 'operator/kubectl/main.ts'), ...args, '-n', namespace],
    { env: { KUBECONFIG: kubeconfigPath(cluster.settings) }, timeoutMs: 300_000 },
  );
  console.log(`$ kubectl edgestore ${args.join(' ')}\n${stdout}${stderr}`);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Creates a Secret for the server. @returns the target of backups */
export async function s3Target(
  { cluster, namespace }: DeployedStore,
  s3: S3Server,
  credentials = S3_CREDENTIALS,
): Promise<object> {
  const stringData = { ...credentials, 'ca.crt': readFileSync(s3.caFile, 'utf8') };
  await cluster.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 's3', namespace }, stringData });
  return {
    s3: { bucket: BUCKET, prefix: 'site', endpoint: s3.url, credentialsSecretName: 's3', caSecretName: 's3' },
  };
}

/**
 * An IP address for the first replica that outlives the EdgeStore. In the cluster, a DNS name does that, but
 * the control plane of the test runs outside.
 * @param clusterIP empty: any
 */
export async function lastingAddress(
  { cluster, namespace, name }: DeployedStore,
  clusterIP = '',
): Promise<string> {
  const service = await cluster.api.create(`/api/v1/namespaces/${namespace}/services`, {
    metadata: { generateName: 'lasting-' },
    spec: {
      clusterIP,
      selector: { ...selectorLabels(name), 'apps.kubernetes.io/pod-index': '0' },
      ports: [{ port: 2379 }],
    },
  });
  return (service as { spec: { clusterIP: string } }).spec.clusterIP;
}

/** Deletes an EdgeStore with its volumes. */
export async function destroy({ cluster, namespace, name }: DeployedStore): Promise<void> {
  await cluster.kubectl(['delete', 'edgestore', name, '-n', namespace]);
  await cluster.kubectl(['delete', 'pvc', '-l', selectorText(name), '-n', namespace]);
}

/** The EdgeStore must have a target for backups. */
export async function backUpDeleteRestore(
  store: DeployedStore,
  { api }: ControlPlane,
  afterDeletion?: () => Promise<unknown>,
): Promise<void> {
  await api.create(CONFIG_MAPS, { metadata: { name: 'before' } });
  await plugin(store, 'backup', store.name, '--name', 'good');
  await api.remove(`${CONFIG_MAPS}/before`);
  await api.create(CONFIG_MAPS, { metadata: { name: 'after' } });
  await assert.rejects(plugin(store, 'restore', store.name, '--from', 'good'), /never overwrites data/);
  await destroy(store);
  await afterDeletion?.();
  await plugin(store, 'restore', store.name, '--from', 'good');
}

/** Checks that the apiserver, which has not been restarted, is back at the state of the backup. */
export async function checkRecovered(plane: ControlPlane): Promise<void> {
  // Version 0 reads from the watch cache, which must have listed again.
  for (const query of ['', '?resourceVersion=0'])
    await until(`the apiserver has the objects of the backup${query}`, 240, async () => {
      const names = (await plane.api.list(CONFIG_MAPS + query)).items.map(({ metadata }) => metadata.name);
      return names.includes('before') && !names.includes('after');
    });
  await until('the apiserver accepts a write', 120, () =>
    plane.api.patch(`${CONFIG_MAPS}/before`, { data: { restored: 'yes' } }),
  );
  assert.deepEqual(plane.ended(), []);
}
