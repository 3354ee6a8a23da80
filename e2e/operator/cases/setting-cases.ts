/** Settings with which a replica cannot run, and settings for particular platforms. */
import assert from 'node:assert/strict';
import { step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import { createStore, restrictedNamespace } from '../install.ts';
import type { RealCluster } from '../real-cluster.ts';
import type { DeployedStore } from '../store.ts';
import { setSize } from './case.ts';
import { degraded } from './status-cases.ts';

export const SETTINGS_NAMESPACE = 'settings';
const resources = { requests: { cpu: '10m' } };

/** By the reason in the condition Degraded: a spec that causes it, and a part of the message. */
const failures: Record<string, readonly [spec: object, text: string]> = {
  FailedCreate: [{ podTemplate: { spec: { hostPID: true } } }, 'violates PodSecurity'],
  Unschedulable: [{ resources: { requests: { cpu: '1000' } } }, 'Insufficient cpu'],
  CrashLoopBackOff: [{ extraArgs: ['--no-such-flag'] }, 'no-such-flag'],
  OOMKilled: [{ resources: { ...resources, limits: { memory: '16Mi' } } }, 'resources.limits.memory'],
  ProgressDeadlineExceeded: [
    { progressDeadline: '5s', podTemplate: { spec: { schedulingGates: [{ name: 'example.com/never' }] } } },
    'no progress for 5s',
  ],
};

async function platformSettings(store: DeployedStore): Promise<void> {
  const { cluster, namespace, name } = store;
  await store.ready(2, 180);
  const get = (object: string, path: string): Promise<string> =>
    cluster.kubectl(['get', object, '-n', namespace, '-o', `jsonpath=${path}`]);
  const found = [
    await get(`service/${name}-client`, '{.spec.loadBalancerClass} {.spec.loadBalancerSourceRanges[*]}'),
    await get(`service/${name}-0`, '{.spec.ports[*].name}'),
    await get(`pod/${name}-0`, '{.metadata.labels.team} {.spec.containers[0].env[?(@.name=="TZ")].value}'),
    await get(`pod/${name}-0`, '{.spec.containers[*].name}'),
  ].join('; ');
  assert.equal(found, 'example.com/lb 192.0.2.0/24; client peer; edge UTC; edgestore sidecar', found);
}

/** @param image an image of EdgeStore that the node has */
export async function settings(cluster: RealCluster, image: string): Promise<void> {
  await restrictedNamespace(cluster, SETTINGS_NAMESPACE);
  const create = (name: string, spec: object): Promise<DeployedStore> =>
    createStore(cluster, SETTINGS_NAMESPACE, name, { replicas: 1, resources, ...spec });
  const remove = ({ name }: DeployedStore): Promise<string> =>
    cluster.kubectl(['delete', 'edgestore', name, '-n', SETTINGS_NAMESPACE, '--timeout=120s']);

  await Promise.all(
    Object.entries(failures).map(([reason, [spec, text]]) =>
      step(`settings: the status reports ${reason}`, async () => {
        const store = await create(reason.toLowerCase(), spec);
        await until(`the message has "${text}"`, 60, async () =>
          (await degraded(store, reason, 120)).includes(text),
        );
        await remove(store);
      }),
    ),
  );

  const sidecar = {
    name: 'sidecar',
    image,
    command: ['node', '-e', "setInterval(() => {}, 1e6); process.on('SIGTERM', () => process.exit())"],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const store = await create('custom', {
    replicas: 2,
    writeAcks: 2,
    service: {
      type: 'LoadBalancer',
      loadBalancerClass: 'example.com/lb',
      loadBalancerSourceRanges: ['192.0.2.0/24'],
      perReplicaPeerPort: true,
    },
    podTemplate: {
      metadata: { labels: { team: 'edge' } },
      spec: { containers: [{ name: 'edgestore', env: [{ name: 'TZ', value: 'UTC' }] }, sidecar] },
    },
  });
  await step('settings: pod template and Service options reach their objects', () => platformSettings(store));

  await step('settings: kubectl scale refuses fewer replicas than writeAcks', async () => {
    const outcome = await store.scale(1).then(() => 'it was accepted', String);
    assert.ok(outcome.includes('writeAcks must not exceed replicas'), outcome);
  });

  await step('settings: a paused EdgeStore is scaled only when the pause ends', async () => {
    await store.patch({ paused: true, replicas: 3 });
    await until('the phase is Paused', 60, async () => (await store.get()).status?.phase === 'Paused');
    assert.equal(await setSize(store), 2, 'the StatefulSet has been scaled');
    await store.patch({ paused: false });
    await store.ready(3, 180);
  });
  await remove(store);
}
