/** What the status says about invalid changes and broken pods, and that normal scaling is no problem. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../support/until.ts';
import type { DeployedStore } from '../store.ts';
import { eventCount, podOf, type CaseContext } from './case.ts';

/** Waits until the condition Degraded has this reason, and returns its message. */
export async function degraded(
  store: DeployedStore,
  reason: string,
  timeoutSeconds: number,
): Promise<string> {
  const found = await until(`Degraded is True with reason ${reason}`, timeoutSeconds, async () => {
    const condition = await store.condition('Degraded');
    return condition?.status === 'True' && condition.reason === reason ? condition : undefined;
  }).catch(async (error: unknown) => {
    throw new Error(`${String(error)}; the status is ${JSON.stringify((await store.get()).status)}`);
  });
  return found.message;
}

/** Runs `work`, and returns all messages of the condition Degraded meanwhile. */
async function problemsDuring(store: DeployedStore, work: () => Promise<unknown>): Promise<string[]> {
  const abort = new AbortController();
  const seen = new Set<string>();
  const from = (await store.get()).metadata.resourceVersion ?? '';
  const watching = (async () => {
    try {
      for await (const { object } of store.watch(from, abort.signal))
        for (const { type, status, reason, message } of object.status?.conditions ?? [])
          if (type === 'Degraded' && status === 'True') seen.add(`${reason}: ${message}`);
    } catch {
      // Ended by `abort`.
    }
  })();
  await work();
  await sleep(1_000);
  abort.abort();
  await watching;
  return [...seen];
}

export async function statuses({ cluster, store, step }: CaseContext): Promise<void> {
  await step('quiet', 'scaling 3 → 4 → 3 never shows Degraded', async () => {
    const problems = await problemsDuring(store, async () => {
      await store.scale(4);
      await store.ready(4, 180);
      await store.scale(3);
      await store.ready(3, 180);
    });
    assert.equal(problems.length, 0, problems.join('\n'));
  });

  await step(
    'refused',
    'a change that the apiserver refuses is in the status and in an Event, and does not stop the operator',
    async () => {
      await store.patch({ affinity: { podAffinty: {} } });
      const message = await degraded(store, 'ApplyFailed', 30);
      assert.ok(message.includes('podAffinty'), message);
      await until('there is an Event', 10, async () => (await eventCount(store, 'ApplyFailed')) > 0);
      await store.patch({ affinity: null });
      await store.waitFor('Degraded', 'False', 30);
      return message;
    },
  );

  await step(
    'broken',
    'an image that does not exist: the status says so, one replica is affected',
    async () => {
      await store.patch({ image: 'registry.invalid/none:1', imagePullPolicy: 'IfNotPresent' });
      const message = await degraded(store, 'ErrImagePull', 90);
      await until('the status has the words of the kubelet', 30, async () =>
        (await store.condition('Degraded'))?.message.includes('Failed to pull image'),
      );
      const ready = (await store.endpoints()).length;
      assert.equal(ready, 2, `${ready} replicas are ready; expected: 2`);
      await store.patch({ image: null, imagePullPolicy: null });
      await store.ready(3, 180);
      await store.waitFor('Degraded', 'False', 60);
      return message;
    },
  );

  await step(
    'broken',
    'a volume that cannot be mounted: the status says which Secret is missing',
    async () => {
      const volume = { name: 'v', secret: { secretName: 'does-not-exist' } };
      const containers = [{ name: 'edgestore', volumeMounts: [{ name: 'v', mountPath: '/v' }] }];
      await store.patch({ podTemplate: { spec: { volumes: [volume], containers } } });
      const mount = await degraded(store, 'FailedMount', 90);
      assert.ok(mount.includes('does-not-exist'), mount);
      await store.patch({ podTemplate: null });
      await store.ready(3, 180);
      await store.waitFor('Degraded', 'False', 60);
      return mount;
    },
  );

  await step(null, 'the platform can choose another user ID', async () => {
    const user = 1_000_680_000;
    const securityContext = { runAsUser: user, runAsGroup: 0, fsGroup: user };
    await store.patch({ podTemplate: { spec: { securityContext } } });
    await until('all pods run as this user', 240, async () =>
      (await store.pods()).every((pod) => JSON.stringify(pod.spec).includes(`"runAsUser":${user}`)),
    );
    await store.ready(3, 180);
    await store.waitFor('Progressing', 'False', 60);
    const output = await cluster.kubectl([
      'exec',
      '-n',
      store.namespace,
      (await podOf(store, 0)).metadata.name,
      '--',
      'edgestore',
      'status',
    ]);
    return output.split('\n')[1] ?? '';
  });

  await step('hibernated', 'hibernation stops all replicas, and they return with the same data', async () => {
    const { status } = await store.get();
    await store.patch({ hibernated: true });
    await until(
      'the phase is Hibernated, without pods',
      120,
      async () => (await store.get()).status?.phase === 'Hibernated' && (await store.pods()).length === 0,
    );
    await store.patch({ hibernated: false });
    const after = await store.ready(3, 180);
    assert.equal(after.status?.clusterId, status?.clusterId, 'the cluster ID has changed');
  });
}
