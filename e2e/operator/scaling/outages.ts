/** Outages of a quorum group with three voters. Except in `restartAll`, it must have no other replicas. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { kubeconfigPath } from '../../../hack/cluster/kubeconfig.ts';
import { run } from '../../support/process.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { cordon, nodeSelectorOf, setSchedulable } from '../cases/disruptions.ts';
import { ROOT } from '../real-cluster.ts';
import { type DeployedStore, type Pod } from '../store.ts';
import type { Counter } from '../traffic/contenders.ts';

const VOTERS = 3;
const HOLD = 'e2e.edgestore.dev/hold';

const podOf = async (store: DeployedStore, ordinal: number): Promise<Pod | undefined> =>
  (await store.pods()).find(({ metadata }) => metadata.name === `${store.name}-${ordinal}`);

export function progress(counter: Counter): Promise<unknown> {
  const before = counter.acknowledged.length;
  return until('the counter goes on', 90, () => counter.acknowledged.length > before + 5);
}

export const noQuorum = (store: DeployedStore): Promise<unknown> =>
  until('the status says that there is no quorum', 90, async () => {
    const [available, quorum] = [await store.condition('Available'), await store.condition('HasQuorum')];
    return available?.reason === 'NoQuorum' && quorum?.status === 'False';
  });

/** Stops a pod in order. A finalizer keeps its name taken, so that the StatefulSet cannot start it again. */
async function stop(store: DeployedStore, ordinal: number): Promise<void> {
  const path = `/api/v1/namespaces/${store.namespace}/pods/${store.name}-${ordinal}`;
  await store.cluster.api.patch(path, { metadata: { finalizers: [HOLD] } });
  await store.cluster.api.remove(path);
  await until(`replica ${ordinal} has ended`, 90, async () =>
    ['Succeeded', 'Failed'].includes((await podOf(store, ordinal))?.status.phase ?? ''),
  );
}

async function start(store: DeployedStore, ordinal: number): Promise<void> {
  const path = `/api/v1/namespaces/${store.namespace}/pods/${store.name}-${ordinal}`;
  await store.cluster.api.patch(path, { metadata: { finalizers: null } });
  await until(`replica ${ordinal} runs`, 90, async () => {
    const pod = await podOf(store, ordinal);
    return pod?.metadata.deletionTimestamp === undefined && pod?.status.phase === 'Running';
  });
}

/**
 * Stops all pods one after another, and starts them again. The first to stop misses writes. The autoscaler may
 * add replicas at any time, because a start costs CPU.
 */
export async function restartAll(
  store: DeployedStore,
  counter: Counter,
  order: 'same' | 'opposite',
): Promise<void> {
  const ordinals = (await store.pods()).map((_, ordinal) => ordinal);
  for (const ordinal of ordinals) {
    await stop(store, ordinal);
    if (ordinal === 0) await progress(counter);
    if (ordinal === 1) await noQuorum(store);
  }
  const before = counter.acknowledged.length;
  let voters = 0;
  for (const ordinal of order === 'same' ? ordinals : ordinals.toReversed()) {
    await start(store, ordinal);
    if (ordinal < VOTERS) voters++;
    if (2 * voters > VOTERS) await progress(counter);
    else {
      await noQuorum(store);
      assert.equal(counter.acknowledged.length, before, 'a minority has acknowledged a write');
    }
  }
  await store.settled(180);
}

/** Deletes the volumes of two replicas, and lets the third go on with `kubectl edgestore group continue`. */
export async function loseMostVolumes(store: DeployedStore): Promise<void> {
  const { cluster, namespace, name } = store;
  const override = (...flags: string[]) =>
    run(
      process.execPath,
      [join(ROOT, 'operator/kubectl/main.ts'), 'group', 'continue', `${name}-0`, '-n', namespace, ...flags],
      {
        timeoutMs: 120_000,
        env: {
          KUBECONFIG: kubeconfigPath(cluster.settings),
          PATH: `${dirname(tool('kubectl'))}:${process.env['PATH']}`,
        },
      },
    );
  assert.match((await override('--yes')).stderr, /reaches a quorum/);
  // Otherwise the first could be replaced before the second is lost.
  await cordon(cluster, true);
  const lost = [`${name}-1`, `${name}-2`];
  await cluster.kubectl([
    'delete',
    'pvc',
    '-n',
    namespace,
    '--wait=false',
    ...lost.map((pod) => `data-${pod}`),
  ]);
  await cluster.kubectl(['delete', 'pod', '-n', namespace, ...lost]).finally(() => cordon(cluster, false));
  await noQuorum(store);
  const unasked = await override();
  assert.notEqual(unasked.code, 0);
  assert.match(unasked.stdout + unasked.stderr, /Switch the other voters off[^]*nothing was changed/);
  const { code, stderr } = await override('--yes');
  assert.equal(code, 0, stderr);
  await store.ready(VOTERS, 240);
  await until('all replicas vote', 60, async () => (await store.get()).status?.voters?.length === VOTERS);
}

/** Two pods cannot run with their template, so the first that is updated has no quorum. */
export async function updateWithoutQuorum(store: DeployedStore): Promise<void> {
  const { cluster, namespace, name } = store;
  await setSchedulable(cluster, name, true);
  await store.patch({ nodeSelector: nodeSelectorOf(name) });
  await store.settled(300);
  await setSchedulable(cluster, name, false);
  await cluster.kubectl(['delete', 'pod', '-n', namespace, `${name}-0`, `${name}-1`]);
  await noQuorum(store);
  await store.patch({ nodeSelector: null });
  await store.settled(300);
}

/** Stops all pods at once: by deleting them, and by hibernation. */
export async function stopAtOnce(store: DeployedStore): Promise<void> {
  const names = (await store.pods()).map(({ metadata }) => metadata.name);
  await store.cluster.kubectl(['delete', 'pod', '-n', store.namespace, ...names]);
  await store.ready(VOTERS, 180);
  await store.patch({ hibernated: true });
  await until('the store hibernates', 120, async () => (await store.get()).status?.phase === 'Hibernated');
  await store.patch({ hibernated: false });
  await store.settled(180);
}
