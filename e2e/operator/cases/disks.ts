/** Copies of volumes that an administrator puts back under the name of a replica. */
import assert from 'node:assert/strict';
import { KubeError, type KubeObject } from '../../kubernetes/kube-api.ts';
import { run } from '../../support/process.ts';
import { until } from '../../support/until.ts';
import type { RealCluster } from '../real-cluster.ts';
import type { DeployedStore } from '../store.ts';

const claimPath = (store: DeployedStore, ordinal: number): string =>
  `/api/v1/namespaces/${store.namespace}/persistentvolumeclaims/data-${store.name}-${ordinal}`;

interface Volume extends KubeObject {
  readonly spec: {
    readonly local: { readonly path: string };
    readonly storageClassName: string;
    readonly capacity: object;
    readonly nodeAffinity: object;
    readonly accessModes: readonly string[];
  };
}

async function volumeOf(store: DeployedStore, ordinal: number): Promise<Volume> {
  const { api } = store.cluster;
  const claim = (await api.get(claimPath(store, ordinal))) as { spec: { volumeName: string } };
  return (await api.get(`/api/v1/persistentvolumes/${claim.spec.volumeName}`)) as Volume;
}

/** Copies a directory with owners and modes. Journal files may be deleted while it is copied. */
async function copy(from: string, to: string): Promise<void> {
  const { code, stderr } = await run('cp', ['-a', from, to], { timeoutMs: 60_000 });
  assert.ok(
    code === 0 || stderr.split('\n').every((line) => line === '' || line.includes('No such file')),
    `cp: ${stderr}`,
  );
}

export interface DiskCopy {
  readonly path: string;
  readonly volume: Volume;
}

/** Copies the disk of a running replica, like a snapshot of the storage. */
export async function copyDisk(store: DeployedStore, ordinal: number, label: string): Promise<DiskCopy> {
  const volume = await volumeOf(store, ordinal);
  const path = `${volume.spec.local.path}-${label}`;
  await copy(volume.spec.local.path, path);
  return { path, volume };
}

/**
 * Creates a volume from a copy, and a claim with the name of the replica's. The operator recognizes its own
 * claims by their labels.
 */
export async function putBack(
  store: DeployedStore,
  ordinal: number,
  { path, volume }: DiskCopy,
  name: string,
  labels: Record<string, string>,
): Promise<void> {
  const target = `${path}-${name}`;
  await copy(path, target);
  const claimName = `data-${store.name}-${ordinal}`;
  const { spec } = volume;
  await store.cluster.apply(
    {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name },
      spec: {
        capacity: spec.capacity,
        accessModes: spec.accessModes,
        persistentVolumeReclaimPolicy: 'Retain',
        storageClassName: spec.storageClassName,
        nodeAffinity: spec.nodeAffinity,
        local: { path: target },
        claimRef: {
          apiVersion: 'v1',
          kind: 'PersistentVolumeClaim',
          namespace: store.namespace,
          name: claimName,
        },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: claimName, namespace: store.namespace, labels },
      spec: {
        accessModes: spec.accessModes,
        storageClassName: spec.storageClassName,
        volumeName: name,
        resources: { requests: { storage: (spec.capacity as { storage: string }).storage } },
      },
    },
  );
  await until(
    `${claimName} is bound`,
    60,
    async () =>
      ((await store.cluster.api.get(claimPath(store, ordinal))) as { status: { phase: string } }).status
        .phase === 'Bound',
  );
}

/** Deletes a claim, and waits until it is gone, so that its name can be used again. */
export async function deleteClaim(store: DeployedStore, ordinal: number): Promise<void> {
  const {
    metadata: { uid },
  } = (await store.cluster.api.get(claimPath(store, ordinal))) as KubeObject;
  await store.cluster.api.remove(claimPath(store, ordinal));
  await waitUntilClaimDeleted(store, ordinal, uid);
}

/** Waits until there is no claim for a replica, or none with this UID. */
export async function waitUntilClaimDeleted(
  store: DeployedStore,
  ordinal: number,
  uid?: string,
): Promise<void> {
  const gone = async (): Promise<boolean> => {
    const { metadata } = (await store.cluster.api.get(claimPath(store, ordinal))) as KubeObject;
    return uid !== undefined && metadata.uid !== uid;
  };
  await until(`the claim of ${store.name}-${ordinal} is deleted`, 120, () =>
    gone().catch((error: unknown) => error instanceof KubeError && error.status === 404),
  );
}

/** The ordinals of all claims. */
export async function claims(cluster: RealCluster, store: DeployedStore): Promise<string> {
  const { items } = await cluster.api.list(`/api/v1/namespaces/${store.namespace}/persistentvolumeclaims`);
  return items
    .map(({ metadata }) => metadata.name)
    .filter((name) => name.startsWith(`data-${store.name}-`))
    .map((name) => name.slice(name.lastIndexOf('-') + 1))
    .sort()
    .join();
}
