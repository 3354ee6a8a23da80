/** What the operator does with EdgeStores: create, scale, update, adopt. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubeObject } from '../../kubernetes/kube-api.ts';
import { step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import type { EdgeStores } from './edge-stores.ts';
import { requestedMib, type OperatorProcess } from './operator-process.ts';

interface Scale {
  readonly spec: { readonly replicas: number };
  readonly status: { readonly replicas: number; readonly selector: string };
}

/** @param first the operator that leads. It is killed, and `second` takes over */
export async function lifecycleSteps(
  stores: EdgeStores,
  first: OperatorProcess,
  second: OperatorProcess,
): Promise<void> {
  const { api } = stores;
  const namesIn = async (resource: string): Promise<string> =>
    (await api.list(`/api/v1/namespaces/${stores.namespace}/${resource}`)).items
      .map(({ metadata }) => metadata.name)
      .join();

  await step('an empty spec gives three ready replicas, and the second operator writes nothing', async () => {
    await stores.create('minimal', {});
    await stores.ready('minimal', 3);
    const { status } = (await api.get(`${stores.path}/minimal/scale`)) as Scale;
    assert.ok(
      status.replicas === 3 &&
        status.selector === 'app.kubernetes.io/name=edgestore,app.kubernetes.io/instance=minimal',
      `wrong status of /scale: ${JSON.stringify(status)}`,
    );
    const writes =
      (await second.metric('rest_client_requests_total', 'method="PATCH"')) +
      (await second.metric('rest_client_requests_total', 'method="POST"'));
    assert.ok(
      writes === 0 && !(await second.leads),
      `the second operator sent ${writes} writes; expected: 0`,
    );
  });

  await step(
    'after the operator is killed, the other one takes over and removes replicas with their volumes',
    async () => {
      await stores.patch('minimal', { spec: { replicas: 5 } });
      await stores.ready('minimal', 5);
      first.program.kill();
      await stores.patch('minimal', { spec: { replicas: 2 } });
      await until('the second operator leads', 60, () => second.leads);
      await stores.ready('minimal', 2);
      const claims = await namesIn('persistentvolumeclaims');
      assert.equal(claims, 'data-minimal-0,data-minimal-1', `remaining claims: ${claims}`);
      const services = await namesIn('services');
      assert.equal(
        services,
        'minimal-0,minimal-1,minimal-client,minimal-headless,minimal-primary',
        `remaining Services: ${services}`,
      );
    },
  );

  await step('a repeated Event is one Event with a count', async () => {
    for (const replicas of [3, 2, 3, 2]) {
      await stores.patch('minimal', { spec: { replicas } });
      await stores.ready('minimal', replicas);
    }
    const counts = (await api.list(`/apis/events.k8s.io/v1/namespaces/${stores.namespace}/events`)).items
      .filter(({ reason, note }) => reason === 'ScalingOut' && note === 'Scaling out from 2 to 3 replicas')
      .map(({ series }) => (series as { count?: number } | undefined)?.count ?? 1);
    assert.equal(counts.join(), '2', `expected one Event with count 2, found the counts ${counts.join()}`);
  });

  await step('all optional parts can be enabled and disabled', () => optionalParts(stores));

  await step('applying a manifest again does not change what the autoscaler has set', () =>
    autoscaled(stores),
  );

  await step('a replica whose PersistentVolume was deleted is replaced', () => withoutVolume(stores));

  await step('the Events of a pod that does not start are read', async () => {
    await stores.create('gated', {
      replicas: 1,
      podTemplate: { spec: { schedulingGates: [{ name: 'example.com/gate' }] } },
    });
    await until('the pod exists', 60, () => api.get(`/api/v1/namespaces/${stores.namespace}/pods/gated-0`));
    // The operator reads them when the pod is ten seconds old.
    await sleep(15_000);
    const { status } = await stores.get('gated');
    assert.equal(status?.phase, 'Starting', `the status is ${JSON.stringify(status)}`);
    await stores.remove('gated');
  });

  await step("the operator does not change another owner's object, and reports it", async () => {
    const services = `/api/v1/namespaces/${stores.namespace}/services`;
    await api.create(services, { metadata: { name: 'taken-client' }, spec: { ports: [{ port: 1 }] } });
    await stores.create('taken', { replicas: 1 });
    await stores.degraded(
      'taken',
      'Service taken-client already exists and does not belong to this EdgeStore',
    );
    const service = (await api.get(`${services}/taken-client`)) as KubeObject;
    assert.equal(service.metadata['labels'], undefined, 'the Service was changed');
  });

  await step('if volumes cannot be expanded, the status says why', async () => {
    await stores.patch('minimal', { spec: { storage: { size: '2Gi' } } });
    await stores.degraded('minimal', 'cannot expand data-minimal-0 from 1Gi to 2Gi');
  });

  await step('resources are those of a Pod, and the status names a mistake in them', async () => {
    await stores.create('sized', { replicas: 1, resources: { requests: { cpu: 0.5, memory: '.25Gi' } } });
    await stores.ready('sized', 1);
    for (const [resources, error] of [
      [{ request: { cpu: '1' } }, 'resources.request'],
      [{ request: null, limits: { ram: '1Gi' } }, 'ram'],
      [{ limits: { ram: null, memory: '1 GB' } }, 'quantities must match'],
      [{ limits: { memory: '1Mi' } }, 'less than or equal to memory limit'],
    ] as const) {
      await stores.patch('sized', { spec: { resources } });
      await stores.degraded('sized', error);
    }
    await stores.patch('sized', { spec: { resources: { limits: null } } });
    await stores.ready('sized', 1);
    await stores.remove('sized');
  });

  await step(
    'an EdgeStore that is created again on its volumes is refused, then adopted with the same cluster ID',
    async () => {
      const clusterId = async (): Promise<string> => (await stores.get('again')).status?.clusterId ?? '';
      await stores.create('again', { replicas: 2 });
      await stores.ready('again', 2);
      const before = await clusterId();
      await stores.remove('again');
      const pods = `pods?labelSelector=app.kubernetes.io/instance%3Dagain`;
      await until('all pods are deleted', 60, async () => (await namesIn(pods)) === '');
      await stores.create('again', { replicas: 2 });
      await until('the phase is Refused', 60, async () => {
        const { status } = await stores.get('again');
        return status?.phase === 'Refused';
      });
      await stores.patch('again', {
        metadata: { annotations: { 'edgestore.dev/adopt-volumes': 'true' } },
      });
      await stores.ready('again', 2);
      const after = await clusterId();
      assert.ok(after === before && before !== '', `the cluster ID has changed from ${before} to ${after}`);
    },
  );
}

/** There are no metrics here. The test writes what the autoscaler would write. */
async function autoscaled(stores: EdgeStores): Promise<void> {
  const { api, namespace } = stores;
  const size = async (): Promise<number> =>
    ((await api.get(`${stores.path}/elastic/scale`)) as Scale).spec.replicas;
  await stores.create('elastic', { autoscaling: { minReplicas: 2, maxReplicas: 5 } });
  await stores.ready('elastic', 2);
  await until('spec.replicas is the number of replicas', 10, async () => (await size()) === 2);
  await api.patch(`/apis/autoscaling/v2/namespaces/${namespace}/horizontalpodautoscalers/elastic/status`, {
    status: { currentReplicas: 2, desiredReplicas: 4, lastScaleTime: new Date().toISOString() },
  });
  await stores.ready('elastic', 4);
  await stores.patch('elastic', { spec: { replicas: 2 } });
  await until('spec.replicas has been corrected', 10, async () => (await size()) === 4);
  const { status } = await stores.get('elastic');
  assert.ok(status?.replicas === 4 && status.phase === 'Ready', `the status is ${JSON.stringify(status)}`);
  await stores.remove('elastic');
}

async function withoutVolume(stores: EdgeStores): Promise<void> {
  const { api, namespace } = stores;
  const claimPath = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/data-lost-1`;
  await stores.create('lost', { replicas: 2 });
  await stores.ready('lost', 2);
  const claim = (await api.get(claimPath)) as KubeObject & { readonly spec: { readonly volumeName: string } };
  // The operator must not act before there is a new pod, which it then has to delete.
  await stores.patch('lost', { spec: { paused: true } });
  await until('it is paused', 60, async () => (await stores.get('lost')).status?.phase === 'Paused');
  const volume = `/api/v1/persistentvolumes/${claim.spec.volumeName}`;
  await api.remove(volume);
  await api.patch(volume, { metadata: { finalizers: null } }).catch(() => undefined);
  await until('the claim is Lost', 60, async () => {
    const { status } = (await api.get(claimPath)) as KubeObject & { readonly status: { phase: string } };
    return status.phase === 'Lost';
  });
  const podPath = `/api/v1/namespaces/${namespace}/pods/lost-1`;
  const podUid = async () => ((await api.get(podPath)) as KubeObject).metadata.uid;
  const firstUid = await podUid();
  await api.remove(podPath);
  await until('there is another pod', 60, async () => (await podUid().catch(() => firstUid)) !== firstUid);
  await stores.patch('lost', { spec: { paused: false } });
  await until('there is another claim', 60, async () => {
    const { metadata } = (await api.get(claimPath)) as KubeObject;
    return metadata.uid !== claim.metadata.uid;
  });
  await stores.ready('lost', 2);
  await stores.remove('lost');
}

async function optionalParts(stores: EdgeStores): Promise<void> {
  const { api, namespace } = stores;
  const certificate = `/apis/cert-manager.io/v1/namespaces/${namespace}/certificates/full-peer-cert`;
  await stores.create('full', {
    replicas: 2,
    autoscaling: { minReplicas: 2, maxReplicas: 4 },
    networkPolicy: { enabled: true },
    monitoring: { enabled: true },
    tls: { peer: { source: 'CertManager', issuerRef: { name: 'i' } } },
  });
  // There is no cert-manager. The test plays its part.
  await stores.degraded(
    'full',
    'waiting for the certificate of the peer port: Secret full-peer-cert does not exist',
  );
  await api.patch(`${certificate}/status`, {
    status: {
      conditions: [
        {
          type: 'Ready',
          status: 'False',
          reason: 'DoesNotExist',
          message: 'Issuer i is not there',
          lastTransitionTime: '2026-01-01T00:00:00Z',
        },
      ],
    },
  });
  await stores.degraded('full', 'Issuer i is not there');
  await api.create(`/api/v1/namespaces/${namespace}/secrets`, {
    metadata: { name: 'full-peer-cert' },
    type: 'kubernetes.io/tls',
    data: { 'tls.crt': 'YQ==', 'tls.key': 'YQ==', 'ca.crt': 'YQ==' },
  });
  await stores.ready('full', 2);
  const exists = async (path: string): Promise<boolean> =>
    api.get(path).then(
      () => true,
      () => false,
    );
  const monitoring = `/apis/monitoring.coreos.com/v1/namespaces/${namespace}`;
  const podMonitor = `${monitoring}/podmonitors/full`;
  const serviceMonitor = `${monitoring}/servicemonitors/full-headless`;
  const optional = [
    `/apis/autoscaling/v2/namespaces/${namespace}/horizontalpodautoscalers/full`,
    `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies/full`,
    `/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets/full`,
    podMonitor,
    certificate,
  ];
  for (const path of optional) assert.ok(await exists(path), `${path} is missing`);
  await stores.patch('full', {
    spec: { monitoring: { kind: 'ServiceMonitor' }, podDisruptionBudget: { enabled: false } },
  });
  await until(
    'a ServiceMonitor has replaced the PodMonitor',
    30,
    async () => (await exists(serviceMonitor)) && !(await exists(podMonitor)),
  );
  await stores.patch('full', {
    spec: {
      autoscaling: null,
      networkPolicy: { enabled: false },
      monitoring: { enabled: false },
      tls: { peer: { source: 'SelfSigned', issuerRef: null } },
    },
  });
  await until(
    'all optional objects are deleted',
    60,
    async () => !(await Promise.all([...optional, serviceMonitor].map(exists))).includes(true),
  );
}

/** Creates many EdgeStores, and measures the memory of the operator and the time that a change takes. */
export async function manyStores(
  stores: EdgeStores,
  operator: OperatorProcess,
  count: number,
  replicas: number,
): Promise<string> {
  const { api, namespace } = stores;
  await stores.createNamespace();
  const from = Date.now();
  for (let i = 0; i < count; i += 20)
    await Promise.all(
      Array.from({ length: Math.min(20, count - i) }, (_, j) => stores.create(`e${i + j}`, { replicas })),
    );
  await until(
    `${count} EdgeStores are ready`,
    600,
    async () => (await operator.metric('edgestore_resources', 'phase="Ready"')) >= count,
    2_000,
  );
  const readySeconds = (Date.now() - from) / 1_000;
  const times: number[] = [];
  for (let i = 0; i < 10; i++) {
    const changedAt = Date.now();
    await stores.patch(`e${i}`, { spec: { replicas: replicas + 1 } });
    const set = `/apis/apps/v1/namespaces/${namespace}/statefulsets/e${i}`;
    const hasScaled = async (): Promise<boolean> =>
      ((await api.get(set)) as Pick<Scale, 'spec'>).spec.replicas === replicas + 1;
    await until('the StatefulSet has the new number of replicas', 60, hasScaled, 20);
    times.push(Date.now() - changedAt);
  }
  times.sort((a, b) => a - b);
  const residentMib = operator.residentMib();
  const allowed = requestedMib();
  assert.ok(
    residentMib <= allowed,
    `the operator uses ${residentMib.toFixed(0)} MiB, and requests ${allowed}`,
  );
  return (
    `ready after ${readySeconds.toFixed(0)} s; the operator uses ${residentMib.toFixed(0)} MiB; ` +
    `a change takes ${times[5]} ms (median of 10, maximum ${times[9]} ms)`
  );
}
