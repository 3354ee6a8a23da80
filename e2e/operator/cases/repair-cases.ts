/** Lost volumes and removed replicas, which the operator replaces without an administrator. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { kubeconfigPath } from '../../../hack/cluster/kubeconfig.ts';
import { run, type RunResult } from '../../support/process.ts';
import { until } from '../../support/until.ts';
import { createStore } from '../install.ts';
import { ROOT } from '../real-cluster.ts';
import type { DeployedStore } from '../store.ts';
import { eventCount, incarnations, waitForWrite, type CaseContext } from './case.ts';
import { nodeSelectorOf } from './disruptions.ts';
import { degraded } from './status-cases.ts';

/** Deletes the volume and the pod of a replica, as after the loss of its disk. */
export async function loseVolume(
  { cluster, namespace, name }: DeployedStore,
  ordinal: number,
): Promise<void> {
  const pod = `${name}-${ordinal}`;
  await cluster.kubectl(['delete', 'pvc', `data-${pod}`, '-n', namespace, '--wait=false']);
  await cluster.kubectl(['delete', 'pod', pod, '-n', namespace, '--wait=false']);
}

/** Waits until these replicas have new incarnations and accept writes. */
async function replaced(
  store: DeployedStore,
  before: ReadonlyMap<number, string>,
  ordinals: readonly number[],
  size: number,
): Promise<void> {
  await until(`replicas ${ordinals.join()} have been replaced`, 180, async () => {
    const now = await incarnations(store);
    return ordinals.every((ordinal) => {
      const incarnation = now.get(ordinal) ?? '';
      return incarnation !== '' && incarnation !== before.get(ordinal);
    });
  }).catch(async (error: unknown) => {
    throw new Error(`${String(error)}; the status is ${JSON.stringify((await store.get()).status)}`);
  });
  await store.ready(size, 180);
  for (const ordinal of ordinals) await waitForWrite(store, ordinal);
  await store.waitFor('Degraded', 'False', 60);
}

export async function repairs({ cluster, store, step }: CaseContext): Promise<void> {
  await step('repaired', 'a replica that was removed from the cluster is replaced', async () => {
    const before = await incarnations(store);
    const { status } = await store.get();
    const [, , removed] = (status?.replicaStatus ?? []) as readonly { readonly memberId?: string }[];
    await cluster.kubectl([
      ...['exec', '-n', store.namespace, `${store.name}-0`, '--'],
      ...['edgestore', 'member', 'remove', removed?.memberId ?? ''],
    ]);
    await replaced(store, before, [2], 3);
    const count = await eventCount(store, 'ReplacingReplica');
    assert.equal(
      count,
      1,
      `expected one Event ReplacingReplica: ${JSON.stringify(await store.eventDetails())}`,
    );
  });

  await step(
    'repaired',
    'two of three volumes are lost: the last replica takes the others back',
    async () => {
      const before = await incarnations(store);
      await Promise.all([loseVolume(store, 1), loseVolume(store, 2)]);
      await replaced(store, before, [1, 2], 3);
    },
  );

  await step('repaired', 'with two replicas, the loss of one volume is repaired', async () => {
    await store.scale(2);
    await store.ready(2, 180);
    const before = await incarnations(store);
    await loseVolume(store, 1);
    await replaced(store, before, [1], 2);
  });

  await step('repaired', 'kubectl edgestore repair replaces a volume, but not the last one', async () => {
    await store.scale(2);
    await store.ready(2, 180);
    const before = await incarnations(store);
    const repair = (name: string): Promise<RunResult> =>
      run(process.execPath, [
        join(ROOT, 'operator/kubectl/main.ts'),
        ...['repair', name, '--force', '-n', store.namespace],
        ...['--kubeconfig', kubeconfigPath(cluster.settings)],
      ]);
    const patchClaim = (metadata: object): Promise<unknown> =>
      cluster.kubectl([
        'patch',
        'pvc',
        `data-${store.name}-1`,
        '-n',
        store.namespace,
        '-p',
        JSON.stringify({ metadata }),
      ]);
    // Otherwise the replica may be back, with all data, before the second command has started.
    const finalizers = ['e2e.edgestore.dev/hold'];
    await patchClaim({ finalizers });
    const { code, stdout, stderr } = await repair(`${store.name}-1`);
    assert.equal(code, 0, stderr);
    const refused = await repair(`${store.name}-0`);
    await patchClaim({ '$deleteFromPrimitiveList/finalizers': finalizers });
    assert.ok(
      refused.code === 1 && refused.stderr.includes('would be lost'),
      refused.stdout + refused.stderr,
    );
    await replaced(store, before, [1], 2);
    return stdout.trim();
  });

  await step('lost', 'if the only volume is lost, the status says that only a backup helps', async () => {
    const single = await createStore(cluster, store.namespace, 'single', {
      replicas: 1,
      nodeSelector: nodeSelectorOf(store.name),
      resources: { requests: { cpu: '50m', memory: '128Mi' } },
    });
    await single.ready(1, 180);
    await until('the phase is Ready', 30, async () => (await single.get()).status?.phase === 'Ready');
    await cluster.kubectl(['delete', 'pvc', 'data-single-0', '-n', store.namespace, '--wait=false']);
    await degraded(single, 'VolumeDeleting', 60);
    await single.patch({ logLevel: 'debug' });
    await until(
      'the update waits',
      60,
      async () => (await single.condition('Progressing'))?.message === 'a claim is being deleted',
    );
    await waitForWrite(single, 0, 10);
    await cluster.kubectl(['delete', 'pod', 'single-0', '-n', store.namespace, '--wait=false']);
    const message = await degraded(single, 'DataLost', 120);
    await cluster.kubectl(['delete', 'edgestore', 'single', '-n', store.namespace, '--timeout=120s']);
    return message;
  });
}
