/** Replicas are removed and added, and old volumes are put back. No deleted key may return. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../support/until.ts';
import { DrainWatch } from '../install.ts';
import { incarnations, setSize, eventCount, waitForWrite, type CaseContext } from './case.ts';
import { waitUntilClaimDeleted, claims, copyDisk, deleteClaim, putBack, type DiskCopy } from './disks.ts';

/** @param onScaledIn called when the Events of scaling in have been checked */
export async function disks({ cluster, store, step }: CaseContext, onScaledIn: () => void): Promise<void> {
  const { name } = store;
  let copy: DiskCopy | undefined;
  await step(
    'scaled',
    'scaling 5 → 2 → 5 drains one replica at a time, deletes volumes, and creates new incarnations',
    async () => {
      const before = await incarnations(store);
      copy = await copyDisk(store, 4, 'copy');
      const watch = new DrainWatch(store);
      await store.scale(2);
      await store.ready(2, 300);
      await watch.stop();
      assert.equal(watch.problems.length, 0, watch.problems.join('\n'));
      assert.equal(
        await claims(cluster, store),
        '0,1',
        `there are the claims ${await claims(cluster, store)}; expected: 0,1`,
      );
      // The operator writes its Events in order, and each after the status.
      await until('there is an Event about the last replica that was removed', 30, async () =>
        (await store.events()).some((event) => event.startsWith(`ScaledIn: Deleted ${name}-2 `)),
      );
      // The Events show the complete order, including drains that were too short to be observed.
      const story = (await store.events())
        .filter((event) => /^(DrainStarted|ReplicaRemoved|ScaledIn):/.test(event))
        .map((event) => `${event.slice(0, event.indexOf(':'))} ${/-(\d+)/.exec(event)?.[1]}`);
      const expected = [4, 3, 2].flatMap((ordinal) =>
        ['DrainStarted', 'ReplicaRemoved', 'ScaledIn'].map((reason) => `${reason} ${ordinal}`),
      );
      assert.equal(
        story.join(),
        expected.join(),
        `the Events are ${story.join(', ')}; expected: ${expected.join(', ')}`,
      );
      onScaledIn();
      await sleep(2_000);
      await store.scale(5);
      await store.ready(5, 240);
      const after = await until('the status has five replicas with their incarnations', 60, async () => {
        const found = await incarnations(store);
        return found.size === 5 && [...found.values()].every((log) => log !== '') ? found : undefined;
      });
      const same = [0, 1, 2, 3, 4].filter((slot) => before.get(slot) === after.get(slot)).join();
      assert.equal(same, '0,1', `the incarnations of replicas ${same} are unchanged; expected: 0,1`);
      return `drained: ${[...watch.seen].join(', ')}`;
    },
  );

  const labels = {
    'app.kubernetes.io/name': 'edgestore',
    'app.kubernetes.io/instance': name,
    'app.kubernetes.io/managed-by': 'edgestore-operator',
  };
  await step(
    'putBack',
    'the old volume of a removed replica is not used again, and an Event says what to do',
    async () => {
      assert.ok(copy !== undefined, 'the volume was not copied');
      await store.scale(4);
      await store.ready(4, 180);
      await waitUntilClaimDeleted(store, 4);
      await putBack(store, 4, copy, `${name}-back-1`, labels);
      await store.scale(5);
      const degraded = await until('Degraded names the claim', 60, async () => {
        const found = await store.condition('Degraded');
        return found?.status === 'True' && found.message.includes(`data-${name}-4`) ? found : undefined;
      });
      assert.equal(
        await setSize(store),
        4,
        `the StatefulSet has ${await setSize(store)} replicas; expected: 4`,
      );
      await until(
        'there is an Event StaleVolume',
        30,
        async () => (await eventCount(store, 'StaleVolume')) > 0,
      );
      await deleteClaim(store, 4);
      await store.ready(5, 180);
      return degraded.message;
    },
  );

  await step(
    'putBack',
    'without labels the operator does not recognize the old volume, but the replica refuses to start with it',
    async () => {
      assert.ok(copy !== undefined, 'the volume was not copied');
      const pod = `${name}-4`;
      await store.scale(4);
      await store.ready(4, 180);
      await waitUntilClaimDeleted(store, 4);
      const old = await incarnations(store);
      await putBack(store, 4, copy, `${name}-back-2`, {});
      await store.scale(5);
      const why = await until(
        `the log of ${pod} says why it does not start`,
        180,
        async () => {
          const output = await cluster.kubectl(['logs', '-n', store.namespace, pod]);
          return output
            .split('\n')
            .find((line) => line.includes('has been removed from its cluster for good'));
        },
        1_000,
      );
      const { status } = await store.get();
      assert.ok(
        status?.readyReplicas === 4 && !(await store.endpoints()).some((endpoint) => endpoint.pod === pod),
        `${status?.readyReplicas} replicas are ready; expected: 4, without ${pod}`,
      );
      await store.scale(4);
      await store.ready(4, 180);
      await deleteClaim(store, 4);
      await store.scale(5);
      await store.ready(5, 180);
      await waitForWrite(store, 4);
      const now = await until('the status has the incarnation of replica 4', 60, async () =>
        (await incarnations(store)).get(4),
      );
      assert.ok(
        now !== '' && ![...old.values()].includes(now),
        `the new replica has an old incarnation: ${now}`,
      );
      return (JSON.parse(why) as { reason: string }).reason;
    },
  );
}
