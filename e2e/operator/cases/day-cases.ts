/** Everyday disruptions of pods and nodes, and an EdgeStore that is deleted by mistake. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../support/until.ts';
import { createStore } from '../install.ts';
import { podOf, setSize, waitForWrite, type CaseContext } from './case.ts';
import { claims } from './disks.ts';
import { Fewest, cordon, deletePod, kill9, waitForReplacement } from './disruptions.ts';

const ADOPT = 'edgestore.dev/adopt-volumes';

export async function days({ cluster, store, step }: CaseContext): Promise<void> {
  await step('away', 'a deleted pod is replaced and gets the same volume', async () => {
    const pod = await podOf(store, 1);
    const from = Date.now();
    await deletePod(cluster, pod);
    await waitForReplacement(cluster, pod);
    assert.ok(
      (await setSize(store)) === 3 && (await claims(cluster, store)) === '0,1,2',
      `expected 3 replicas and the claims 0,1,2; ` +
        `found ${await setSize(store)} replicas and ${await claims(cluster, store)}`,
    );
    await waitForWrite(store, 1);
    await store.ready(3, 120);
    return `ready after ${((Date.now() - from) / 1000).toFixed(1)} s`;
  });

  await step('killed', 'after all pods were killed at once, every acknowledged write exists', async () => {
    const pods = await store.pods();
    kill9(...pods);
    await until('all containers have been restarted', 120, async () =>
      (await store.pods()).every(
        (pod, i) =>
          (pod.status.containerStatuses?.[0]?.restartCount ?? 0) >
          (pods[i]?.status.containerStatuses?.[0]?.restartCount ?? 0),
      ),
    );
    await store.ready(3, 180);
  });

  await step(
    'adopted',
    'an EdgeStore that is created again on retained volumes is refused; with the annotation it has the ' +
      'same data',
    async () => {
      const { status, spec } = await store.get();
      const before = await claims(cluster, store);
      await cluster.kubectl(['delete', 'edgestore', store.name, '-n', store.namespace, '--timeout=120s']);
      await until('all pods are deleted', 120, async () => (await store.pods()).length === 0);
      assert.equal(
        await claims(cluster, store),
        before,
        `the claims have changed from ${before} to ${await claims(cluster, store)}`,
      );
      await createStore(cluster, store.namespace, store.name, spec);
      const refused = await until('the phase is Refused', 90, async () => {
        const found = await store.get();
        return found.status?.phase === 'Refused' ? found : undefined;
      });
      const why =
        refused.status?.conditions?.find(({ reason }) => reason === 'VolumesNotAdopted')?.message ?? '';
      assert.ok(why.includes(ADOPT), JSON.stringify(refused.status));
      await sleep(3_000);
      assert.equal((await store.pods()).length, 0, 'pods were created for a refused EdgeStore');
      await cluster.api.patch(store.path, { metadata: { annotations: { [ADOPT]: 'true' } } });
      const after = await store.ready(3, 180);
      assert.equal(
        after.status?.clusterId,
        status?.clusterId,
        `the cluster ID has changed from ${status?.clusterId} to ${after.status?.clusterId}`,
      );
      return why;
    },
  );

  await step(null, 'with retention Delete, volumes and Secrets are deleted with the EdgeStore', async () => {
    const gone = await createStore(cluster, store.namespace, 'gone', {
      replicas: 2,
      storage: { retention: 'Delete' },
      resources: { requests: { cpu: '50m', memory: '128Mi' } },
    });
    await gone.ready(2, 180);
    await cluster.kubectl(['delete', 'edgestore', 'gone', '-n', store.namespace, '--timeout=120s']);
    await until('all volumes, pods and Secrets are deleted', 120, async () => {
      const { items } = await cluster.api.list(`/api/v1/namespaces/${store.namespace}/secrets`);
      return (
        (await claims(cluster, gone)) === '' &&
        (await gone.pods()).length === 0 &&
        !items.some(({ metadata }) => metadata.name.startsWith('gone-'))
      );
    });
    const { items } = await cluster.api.list(`/api/v1/namespaces/${store.namespace}/events`);
    const failed = items
      .filter(
        (event) =>
          String(event['reason']).startsWith('Failed') &&
          JSON.stringify(event['involvedObject']).includes('gone'),
      )
      .map((event) => `${String(event['reason'])}: ${String(event['message'])}`);
    return failed.length === 0 ? undefined : `Events: ${failed.join('; ')}`;
  });

  await step(
    'evicted',
    'when a node is drained, only one replica is evicted, and the others have its acknowledged writes',
    async () => {
      const fewest = new Fewest(() => store.pods());
      const selector = `app.kubernetes.io/name=edgestore,app.kubernetes.io/instance=${store.name}`;
      const output = await cluster
        .kubectl([
          'drain',
          cluster.settings.name,
          '--ignore-daemonsets',
          '--delete-emptydir-data',
          `--pod-selector=${selector}`,
          '--timeout=15s',
        ])
        .catch(String);
      assert.match(output, /Cannot evict pod as it would violate the pod's disruption budget/);
      assert.ok(
        (await fewest.stop()) >= 2,
        `only ${fewest.ready} replicas were ready at one time; expected: at least 2`,
      );
      assert.equal(
        (await store.endpoints()).length,
        2,
        `${(await store.endpoints()).length} replicas are ready; expected: 2`,
      );
      return output.split('\n').find((line) => line.includes('evicting')) ?? '';
    },
  );
  // The previous step has compared the data while this replica was away.
  await step('evicted', 'when the node is schedulable again, the replica returns', async () => {
    await cordon(cluster, false);
    await store.ready(3, 180);
    assert.equal(
      await setSize(store),
      3,
      `the StatefulSet has ${await setSize(store)} replicas; expected: 3`,
    );
  });
}
