/** The workloads that run while the link between the cells is cut. */
import { until } from '../../support/until.ts';
import type { KubeApi, KubeObject } from '../kube-api.ts';

export const namespace = 'partition';
export const pods = `/api/v1/namespaces/${namespace}/pods`;
export const deployments = `/apis/apps/v1/namespaces/${namespace}/deployments`;

const taints = ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready'];
/** Tolerations for unreachable nodes: for some seconds, or without a limit if undefined. */
const tolerate = (seconds: number | undefined): object[] =>
  taints.map((key) => ({
    key,
    operator: 'Exists',
    effect: 'NoExecute',
    ...(seconds === undefined ? {} : { tolerationSeconds: seconds }),
  }));

interface Workload {
  readonly name: string;
  readonly replicas: number;
  /** The replicas after healing, if the test scales the workload. */
  readonly later?: number;
  readonly spec: object;
}

export const workloads: readonly Workload[] = [
  // Runs on any node, and tolerates more than the length of the test. Only deleted pods are replaced.
  { name: 'web', replicas: 3, spec: { tolerations: tolerate(3600) } },
  // As recommended for edge nodes: never evicted.
  { name: 'edge', replicas: 2, spec: { nodeSelector: { cell: 'b' }, tolerations: tolerate(undefined) } },
  // As by default, but with 2 s instead of 300: evicted by the other side.
  { name: 'evicted', replicas: 2, spec: { nodeSelector: { cell: 'b' }, tolerations: tolerate(2) } },
  // One side changes the image, and the other scales it.
  { name: 'edited', replicas: 2, later: 4, spec: { tolerations: tolerate(3600) } },
  // Both sides roll out the same change, which creates two ReplicaSets with the same name.
  { name: 'rolled', replicas: 3, spec: { tolerations: tolerate(3600) } },
];

const statefulSets = `/apis/apps/v1/namespaces/${namespace}/statefulsets`;

const NEW_IMAGE = 'example.test/c:2';

/** What the controllers of one side have created while the link was cut. */
export interface Created {
  /** The new ReplicaSet of the rollout, and its pods. */
  readonly set: KubeObject;
  readonly setPods: readonly KubeObject[];
  /** The replacement for the pod of the StatefulSet. */
  readonly statefulPod: KubeObject;
}

/** What each side does while the link is cut. Returns when the controllers of both have done their work. */
export async function editWorkloads(a: KubeApi, b: KubeApi): Promise<[Created, Created]> {
  const newImage = { spec: { template: { spec: { containers: [{ name: 'c', image: NEW_IMAGE }] } } } };
  const deleted = (await a.get(`${pods}/ids-0`)) as KubeObject;
  await a.patchStrategic(`${deployments}/edited`, newImage);
  await b.patchStrategic(`${deployments}/edited`, {
    metadata: { labels: { from: 'b' } },
    spec: { replicas: 4 },
  });
  for (const api of [a, b]) {
    await api.patchStrategic(`${deployments}/rolled`, newImage);
    // Forced deletion, since the pod's node may be unreachable.
    await api.remove(`${pods}/ids-0`, { gracePeriodSeconds: 0 });
  }
  let created: (Created | undefined)[] = [];
  await until('each side has its own new ReplicaSet and StatefulSet pod', 90, async () => {
    created = await Promise.all([a, b].map((api) => createdAt(api, deleted)));
    return !created.includes(undefined);
  });
  return created as [Created, Created];
}

/** Undefined until the rollout is complete, and a new pod has replaced `deleted`. */
async function createdAt(api: KubeApi, deleted: KubeObject): Promise<Created | undefined> {
  const sets = await setsOf(api, 'rolled');
  // When the rollout begins, the old ReplicaSet may have three ready pods, too.
  const set = sets.find(hasNewImage);
  const old = sets.find((other) => other !== set);
  if (sets.length !== 2 || set?.status?.readyReplicas !== 3 || old?.spec.replicas !== 0) return undefined;
  const statefulPod = (await podsOf(api, 'ids')).find(
    (pod) => pod.metadata.uid !== deleted.metadata.uid && isLive(pod) && isReady(pod),
  );
  return statefulPod && { set, setPods: ownedBy(set, await podsOf(api, 'rolled')), statefulPod };
}

interface ReplicaSet extends KubeObject {
  readonly spec: {
    readonly replicas: number;
    readonly template: { readonly spec: { readonly containers: readonly { readonly image: string }[] } };
  };
  readonly status?: { readonly readyReplicas?: number };
}

export const hasNewImage = ({ spec }: ReplicaSet): boolean =>
  spec.template.spec.containers[0]!.image === NEW_IMAGE;

export const ownedBy = (owner: KubeObject, all: readonly KubeObject[]): KubeObject[] =>
  all.filter(
    ({ metadata }) => (metadata['ownerReferences'] as { uid: string }[])[0]!.uid === owner.metadata.uid,
  );

/** The ReplicaSets of a Deployment. */
export const setsOf = async (api: KubeApi, app: string): Promise<ReplicaSet[]> =>
  (await api.list(`/apis/apps/v1/namespaces/${namespace}/replicasets?labelSelector=app%3D${app}`))
    .items as ReplicaSet[];

export async function createWorkloads(api: KubeApi): Promise<void> {
  await api.create('/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: namespace },
  });
  const template = (app: string, spec: object): object => ({
    metadata: { labels: { app } },
    spec: {
      terminationGracePeriodSeconds: 1,
      containers: [{ name: 'c', image: 'example.test/c:1' }],
      ...spec,
    },
  });
  await api.create(statefulSets, {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'ids' },
    spec: {
      replicas: 1,
      serviceName: 'ids',
      selector: { matchLabels: { app: 'ids' } },
      template: template('ids', { tolerations: tolerate(3600) }),
    },
  });
  for (const { name, replicas, spec } of workloads) {
    await api.create(deployments, {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name },
      spec: {
        replicas,
        selector: { matchLabels: { app: name } },
        template: template(name, spec),
      },
    });
  }
}

export const isLive = (pod: KubeObject): boolean => pod.metadata['deletionTimestamp'] === undefined;

export const isReady = (object: KubeObject): boolean => {
  const { conditions } = (object['status'] ?? {}) as { conditions?: { type: string; status: string }[] };
  return conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') ?? false;
};

/** The pods of a workload, including those that are being deleted. */
export async function podsOf(api: KubeApi, app: string): Promise<KubeObject[]> {
  return (await api.list(`${pods}?labelSelector=app%3D${app}`)).items;
}

/** Whether all workloads have exactly the specified pods, all of them ready and none being deleted. */
export async function settled(api: KubeApi, when: 'before' | 'after'): Promise<boolean> {
  const ids = await podsOf(api, 'ids');
  if (ids.length !== 1 || !ids.every((pod) => isLive(pod) && isReady(pod))) return false;
  for (const { name, replicas: first, later = first } of workloads) {
    const replicas = when === 'before' ? first : later;
    const all = await podsOf(api, name);
    if (all.length !== replicas || !all.every((pod) => isLive(pod) && isReady(pod))) return false;
    const { status, metadata } = (await api.get(`${deployments}/${name}`)) as KubeObject & {
      status?: { readyReplicas?: number; replicas?: number; observedGeneration?: number };
    };
    if (
      status?.readyReplicas !== replicas ||
      status.replicas !== replicas ||
      status.observedGeneration !== metadata['generation']
    )
      return false;
  }
  return true;
}
