/** The pods of 200 workloads, which differ in size, containers, settings and volumes. */
import {
  below,
  CHANGED,
  CREATED,
  digits,
  gap,
  managedBy,
  Template,
  times,
  uuid,
  type Json,
} from './template.ts';

export const PODS = '/registry/pods/';
export const NODE_COUNT = 120;
export const WORKLOADS = 200;

/** Each is one write. */
export const Stage = { created: 0, bound: 1, starting: 2, running: 3, ready: 4, terminating: 5 } as const;

export const nodeName = (node: number): string => `worker-${100 + (node % NODE_COUNT)}`;
const nameOf = (workload: number): string => `service-${digits(workload).slice(0, 4 + (workload % 9))}`;
const replicaSetOf = (workload: number): string =>
  `${nameOf(workload)}-${digits(workload, 'set').slice(0, 10)}`;
const namespaceOf = (workload: number): string => `tenant-${10 + (workload % 25)}`;
export const imageOf = (workload: number, container = 0): string =>
  `images.example/${nameOf(workload)}/part-${container}:v${below(9, workload)}.${below(40, workload, container)}`;
const TOKEN_VOLUME = `kube-api-access-${gap('t', 5)}`;

function containerOf(workload: number, index: number, volumes: readonly string[]) {
  const pick = (limit: number, what: unknown): number => below(limit, workload, index, what);
  const word = (what: string): string => digits(workload, index, what).slice(0, 4 + pick(24, what));
  const port = 3_000 + pick(6_000, 'port');
  const probe = {
    httpGet: { path: `/${word('path')}`, port, scheme: 'HTTP' },
    timeoutSeconds: 1 + pick(5, 'timeout'),
    periodSeconds: 10,
    successThreshold: 1,
    failureThreshold: 3,
  };
  return {
    name: `part-${index}`,
    image: imageOf(workload, index),
    args: times(pick(5, 'args'), (i) => `--${word(`flag${i}`)}=${pick(1_000, i)}`),
    ports: [{ containerPort: port, protocol: 'TCP' }],
    env: times(pick(index === 0 ? 14 : 4, 'env'), (i) => ({
      name: word(`name${i}`).toUpperCase(),
      value: word(`value${i}`),
    })),
    resources: {
      limits: { memory: `${100 + pick(900, 'memory')}Mi` },
      requests: { cpu: `${10 + pick(900, 'cpu')}m` },
    },
    volumeMounts: [
      ...volumes.map((name) => ({ name, mountPath: `/etc/${name}` })),
      { name: TOKEN_VOLUME, readOnly: true, mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' },
    ],
    ...(index === 0 && { readinessProbe: probe }),
    ...(pick(2, 'liveness') === 0 && { livenessProbe: probe }),
    terminationMessagePath: '/dev/termination-log',
    terminationMessagePolicy: 'File',
    imagePullPolicy: 'IfNotPresent',
  };
}

function specOf(workload: number) {
  const volumes = times(below(3, workload, 'volumes'), (i) => `config-${digits(workload, i).slice(0, 8)}`);
  const sources = [
    { serviceAccountToken: { expirationSeconds: 3_607, path: 'token' } },
    { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
  ];
  return {
    volumes: [
      ...volumes.map((name) => ({ name, configMap: { name, defaultMode: 420 } })),
      { name: TOKEN_VOLUME, projected: { sources, defaultMode: 420 } },
    ],
    containers: times([1, 1, 1, 1, 2, 2, 3][workload % 7]!, (i) => containerOf(workload, i, volumes)),
    restartPolicy: 'Always',
    terminationGracePeriodSeconds: 30,
    dnsPolicy: 'ClusterFirst',
    serviceAccountName: nameOf(workload),
    schedulerName: 'default-scheduler',
    tolerations: ['not-ready', 'unreachable'].map((taint) => ({
      key: `node.kubernetes.io/${taint}`,
      operator: 'Exists',
      effect: 'NoExecute',
      tolerationSeconds: 300,
    })),
  };
}

function statusOf(containers: readonly { name: string; image: string }[], stage: number): Json {
  const met = (type: string): Json => ({ type, status: 'True', lastTransitionTime: CREATED });
  if (stage < Stage.starting)
    return { phase: 'Pending', qosClass: 'Burstable', conditions: times(stage, () => met('PodScheduled')) };
  const [started, ready] = [stage >= Stage.running, stage >= Stage.ready];
  const readiness = ready ? { status: 'True' } : { status: 'False', reason: 'ContainersNotReady' };
  const ip = `10.8.${gap('h', 3)}.${gap('i', 3)}`;
  return {
    phase: started ? 'Running' : 'Pending',
    qosClass: 'Burstable',
    conditions: [
      ...['PodReadyToStartContainers', 'Initialized', 'PodScheduled'].map(met),
      ...['Ready', 'ContainersReady'].map((type) => ({ type, ...readiness, lastTransitionTime: CHANGED })),
    ],
    hostIP: `192.0.2.${gap('h', 3)}`,
    ...(started && { podIP: ip, podIPs: [{ ip }] }),
    startTime: CREATED,
    containerStatuses: containers.map(({ name, image }, i) => ({
      name,
      image,
      ready,
      started,
      restartCount: 0,
      state: started ? { running: { startedAt: CREATED } } : { waiting: { reason: 'ContainerCreating' } },
      ...(started && {
        imageID: `${image}@sha256:${digits(image)}`,
        containerID: `containerd://${gap('abc'[i]!, 64)}`,
      }),
    })),
  };
}

function podOf(workload: number, stage: number): Json {
  const owner = replicaSetOf(workload);
  const spec = specOf(workload);
  const status = statusOf(spec.containers, stage);
  const metadata = {
    generateName: `${owner}-`,
    labels: { 'app.kubernetes.io/name': nameOf(workload), 'pod-template-hash': owner.slice(-10) },
    annotations: { 'example.com/checksum': digits(workload, 'checksum'), 'example.com/note': gap('m', 6) },
    ownerReferences: [
      { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: owner, uid: uuid(owner), controller: true },
    ],
  };
  return {
    kind: 'Pod',
    apiVersion: 'v1',
    metadata: {
      ...metadata,
      name: `${owner}-${gap('n', 10)}`,
      namespace: namespaceOf(workload),
      uid: gap('u', 36),
      generation: 1,
      creationTimestamp: CREATED,
      ...(stage === Stage.terminating && {
        deletionTimestamp: CHANGED,
        deletionGracePeriodSeconds: 30,
        generation: 2,
      }),
      managedFields: [
        managedBy('kube-controller-manager', CREATED, { metadata, spec }),
        ...(stage < Stage.starting ? [] : [managedBy('kubelet', CHANGED, { status })]),
      ],
    },
    spec: { ...spec, ...(stage >= Stage.bound && { nodeName: `worker-${gap('h', 3)}` }) },
    status,
  };
}

/** By workload and stage. */
const templates = times(WORKLOADS, (): Template[] => []);

export class Pod {
  readonly id: number;
  readonly key: string;
  readonly uid: string;
  stage: number;
  /** Of the key, at the member where the pod is written. */
  revision = 0n;
  #changes = 0;
  readonly #workload: number;
  readonly #texts: Readonly<Record<string, string>>;

  constructor(id: number, stage: number) {
    this.id = id;
    this.stage = stage;
    this.uid = uuid('pod', id);
    // A few workloads have many pods, and most have few.
    const workload = (this.#workload = Math.floor(WORKLOADS * (below(1e6, id) / 1e6) ** 2));
    const [a, b, c, n] = times(4, (i) => digits('pod', id, i)) as [string, string, string, string];
    this.#texts = {
      a,
      b,
      c,
      n,
      t: n.slice(10),
      u: this.uid,
      h: nodeName(id).slice(-3),
      i: `${100 + (id % 151)}`,
    };
    this.key = `${PODS}${namespaceOf(workload)}/${replicaSetOf(workload)}-${n.slice(0, 10)}`;
  }

  advanceTo(stage: number): void {
    this.stage = stage;
    this.#changes++;
  }

  /** @param note an annotation of six letters */
  value(note = 'normal'): Buffer {
    const template = (templates[this.#workload]![this.stage] ??= new Template(
      podOf(this.#workload, this.stage),
    ));
    return template.fill({ ...this.#texts, m: note }, this.id, this.id + this.#changes);
  }
}
