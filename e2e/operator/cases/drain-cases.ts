/**
 * Cases with two operators, with drains that are blocked or cancelled, and with an operator that is killed.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetch } from '../../support/fetch.ts';
import { until } from '../../support/until.ts';
import { SYSTEM } from '../install.ts';
import { isReady, type Pod } from '../store.ts';
import { podOf, setSize, eventCount, waitForWrite, type CaseContext } from './case.ts';
import { replaceByOld, issuedSerial, servedSerial } from './certificate.ts';
import { claims } from './disks.ts';
import { kill9, leads, loseNode, operators, setSchedulable } from './disruptions.ts';

/** The number of requests with this method that an operator's pod has made. */
async function requests(pod: Pod, method: string): Promise<number> {
  const text = await (await fetch(`http://${pod.status.podIP}:8080/metrics`)).text();
  return text
    .split('\n')
    .filter((line) => line.startsWith('rest_client_requests_total') && line.includes(`method="${method}"`))
    .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
}

/** @param mayKill resolves when the operator may be killed, which loses its unsent Events */
export async function drains({ cluster, store, step }: CaseContext, mayKill: Promise<void>): Promise<void> {
  await step('lease', 'of two operators, one holds the Lease and the other one writes nothing', async () => {
    const { holder, pods } = await operators(cluster, SYSTEM);
    const [leader] = pods.filter((pod) => leads(pod, holder));
    const [other] = pods.filter((pod) => !leads(pod, holder));
    assert.ok(
      leader !== undefined && other !== undefined,
      `the holder is ${holder}, the pods are ${pods.map(({ metadata }) => metadata.name).join()}`,
    );
    const [did, didNot] = await Promise.all([requests(leader, 'PATCH'), requests(other, 'PATCH')]);
    assert.ok(
      did > 0 && didNot === 0,
      `the leader sent ${did} PATCH requests, and the other operator ${didNot}; expected: 0`,
    );
    const removed = (await requests(other, 'DELETE')) + (await requests(other, 'POST'));
    assert.ok(
      removed <= 1,
      `the other operator sent ${removed} POST and DELETE requests; expected: at most 1, for the Lease`,
    );
    return `${did} writes and 0 writes`;
  });

  let oldSerial = '';
  let keeper: Pod | undefined;
  await step(null, 'the operator renews an old certificate', async () => {
    oldSerial = await issuedSerial(store);
    keeper = await podOf(store, 0);
    assert.equal(
      await servedSerial(keeper.status.podIP ?? '', 2380),
      oldSerial,
      'the replica does not use the certificate in the Secret',
    );
    const aged = await replaceByOld(store, 300);
    await until(
      'the Secret has a new certificate',
      60,
      async () => ![oldSerial, aged].includes(await issuedSerial(store)),
    );
  });

  const leaver = `${store.name}-2`;
  const away = `${store.name}-1`;
  await step(
    'cancelled',
    'scaling out during a drain cancels it, and the replica serves clients again',
    async () => {
      // While a peer is away, a drain cannot complete.
      await loseNode(cluster, store, await podOf(store, 1));
      await store.scale(2);
      await until(
        'the drain has started',
        60,
        async () => (await store.get()).status?.drain?.pod === leaver && !isReady(await podOf(store, 2)),
      );
      await store.scale(3);
      await until(
        'there is an Event DrainCancelled',
        60,
        async () => (await eventCount(store, 'DrainCancelled')) === 1,
      );
      await waitForWrite(store, 2);
      assert.ok(
        (await store.get()).status?.drain === undefined && (await setSize(store)) === 3,
        'the drain is still in the status',
      );
    },
  );

  let since: string | undefined;
  let begun = 0;
  await step(
    'blocked',
    'a drain that cannot complete sets ScaleInBlocked with the reason, and the pod stays',
    async () => {
      await store.scale(2);
      // For a moment the reason can also be a replica that is too busy to answer.
      const blocked = await until('ScaleInBlocked is True with reason PeersBehind', 120, async () => {
        const found = await store.condition('ScaleInBlocked');
        return found?.status === 'True' && found.reason === 'PeersBehind' && found.message.includes(away)
          ? found
          : undefined;
      });
      since = ((await store.get()).status?.drain as { since?: string } | undefined)?.since;
      assert.ok(
        (await setSize(store)) === 3 && since !== undefined,
        'the StatefulSet was scaled in, or the status has no drain',
      );
      await until(
        'there is an Event ScaleInBlocked',
        30,
        async () => (await eventCount(store, 'ScaleInBlocked')) > 0,
      );
      begun = await eventCount(store, 'DrainStarted');
      return blocked.message;
    },
  );

  await mayKill;
  await step(
    'successor',
    'if the operator is killed during a drain, its successor continues the same drain',
    async () => {
      const before = await operators(cluster, SYSTEM);
      const leader = before.pods.find((pod) => leads(pod, before.holder));
      assert.ok(leader !== undefined, `no pod is the holder ${before.holder}`);
      kill9(leader);
      await until('another operator holds the Lease', 90, async () => {
        const { holder } = await operators(cluster, SYSTEM);
        return holder !== '' && holder !== before.holder;
      });
      await sleep(5_000);
      const { status } = await store.get();
      assert.ok(
        (status?.drain as { since?: string } | undefined)?.since === since && status?.drain?.pod === leaver,
        `the drain in the status has changed: ${JSON.stringify(status?.drain)}`,
      );
      assert.equal(
        await setSize(store),
        3,
        `the StatefulSet has ${await setSize(store)} replicas; expected: 3`,
      );
      return `from ${before.holder} to ${(await operators(cluster, SYSTEM)).holder}`;
    },
  );

  await step('blocked', 'when the peer is back, the drain completes', async () => {
    await setSchedulable(cluster, store.name, true);
    await store.ready(2, 180);
    const started = await eventCount(store, 'DrainStarted');
    assert.equal(started, begun, `${started - begun} further drains were started`);
    assert.equal(
      await claims(cluster, store),
      '0,1',
      `there are the claims ${await claims(cluster, store)}; expected: 0,1`,
    );
    assert.equal((await store.condition('ScaleInBlocked'))?.status, 'False', 'ScaleInBlocked is still True');
  });

  await step(null, 'running replicas use the new certificate without a restart', async () => {
    const serial = await issuedSerial(store);
    assert.ok(serial !== oldSerial && keeper !== undefined, 'there is no new certificate');
    const {
      metadata: { uid },
      status: { podIP, containerStatuses },
    } = keeper;
    const restarts = containerStatuses?.[0]?.restartCount;
    // It takes the kubelet a minute or two to update a Secret in running pods.
    await until(
      `${store.name}-0 uses the new certificate`,
      180,
      async () => (await servedSerial(podIP ?? '', 2380)) === serial,
      1_000,
    );
    const now = await podOf(store, 0);
    assert.ok(
      now.metadata.uid === uid && now.status.containerStatuses?.[0]?.restartCount === restarts,
      'the pod was restarted',
    );
  });
}
