/** Nodes, their Leases, Events and a custom resource. `version` counts the writes of an object. */
import { imageOf, nodeName, WORKLOADS, type Pod } from './pods.ts';
import {
  below,
  CHANGED,
  CREATED,
  digits,
  gap,
  managedBy,
  Template,
  timeAt,
  times,
  uuid,
  type Json,
} from './template.ts';

export const NODES = '/registry/minions/';
export const LEASES = '/registry/leases/';
export const EVENTS = '/registry/events/';
export const RELEASES = '/registry/example.com/releases/';

/** An object that is written again and again. */
export interface Recurring {
  readonly key: string;
  revision: bigint;
  next(): Buffer;
}

function recurring(key: string, valueOf: (version: number) => Buffer): Recurring {
  let version = 0;
  return { key, revision: 0n, next: () => valueOf(++version) };
}

function templateOf(apiVersion: string, kind: string, metadata: Json, body: Json): Template {
  const managedFields = [managedBy('kubelet', CHANGED, body)];
  return new Template({
    kind,
    apiVersion,
    metadata: { ...metadata, creationTimestamp: CREATED, managedFields },
    ...body,
  });
}

export function node(id: number): Recurring {
  const name = nodeName(id);
  const capacity = { cpu: '16', memory: `${65_000_000 + below(99_999, name)}Ki`, pods: '110' };
  const images = times(10 + below(30, name), (i) => imageOf(below(WORKLOADS, name, i)));
  const status = {
    capacity,
    allocatable: capacity,
    conditions: ['MemoryPressure', 'DiskPressure', 'PIDPressure', 'Ready'].map((type) => ({
      type,
      status: type === 'Ready' ? 'True' : 'False',
      lastHeartbeatTime: CHANGED,
      lastTransitionTime: CREATED,
      reason: `KubeletChecked${type}`,
    })),
    addresses: [{ type: 'InternalIP', address: `192.0.2.${100 + id}` }],
    nodeInfo: { machineID: digits(name).slice(32), systemUUID: uuid(name, 1), bootID: uuid(name, 2) },
    images: images.map((image) => ({
      names: [`${image}@sha256:${digits(image)}`, image],
      sizeBytes: below(1e9, image),
    })),
  };
  const metadata = { name, uid: uuid(name), labels: { 'kubernetes.io/hostname': name } };
  const template = templateOf('v1', 'Node', metadata, { spec: { podCIDR: `10.8.${100 + id}.0/24` }, status });
  return recurring(NODES + name, (version) => template.fill({}, id, 300 * version));
}

export function nodeLease(id: number): Recurring {
  const name = nodeName(id);
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name, uid: uuid(name) }];
  const metadata = { name, namespace: 'kube-node-lease', uid: uuid(name, 'lease'), ownerReferences };
  const spec = {
    holderIdentity: name,
    leaseDurationSeconds: 40,
    renewTime: CHANGED.replace('Z', '.123456Z'),
  };
  const template = templateOf('coordination.k8s.io/v1', 'Lease', metadata, { spec });
  return recurring(`${LEASES}kube-node-lease/${name}`, (version) => template.fill({}, id, 10 * version));
}

const eventTemplates = ['Scheduled', 'Pulled', 'Created', 'Started', 'Unhealthy', 'Killing'].map((reason) =>
  templateOf(
    'v1',
    'Event',
    { name: `${gap('p', 32)}.${gap('n', 16)}`, namespace: gap('s', 9), uid: gap('u', 36) },
    {
      involvedObject: {
        kind: 'Pod',
        namespace: gap('s', 9),
        name: gap('p', 32),
        uid: gap('o', 36),
        apiVersion: 'v1',
      },
      reason,
      message: `${reason}: container part-0 of pod ${gap('p', 32)} on ${gap('h', 10)}`,
      source: { component: 'kubelet', host: gap('h', 10) },
      firstTimestamp: CREATED,
      lastTimestamp: CHANGED,
      count: 1,
      type: 'Normal',
    },
  ),
);

export function event(id: number, pod: Pod): Recurring {
  const [s, p] = pod.key.split('/').slice(-2) as [string, string];
  const texts = {
    s,
    p,
    n: digits('event', id).slice(-16),
    u: uuid('event', id),
    o: pod.uid,
    h: nodeName(pod.id),
  };
  return recurring(`${EVENTS}${s}/${p}.${texts.n}`, () =>
    eventTemplates[id % eventTemplates.length]!.fill(texts, id, id),
  );
}

const asJson = (object: Json): Buffer => Buffer.from(`${JSON.stringify(object)}\n`);

export const releaseDefinition = (): Recurring =>
  recurring('/registry/apiextensions.k8s.io/customresourcedefinitions/releases.example.com', () =>
    asJson({
      kind: 'CustomResourceDefinition',
      apiVersion: 'apiextensions.k8s.io/v1beta1',
      metadata: { name: 'releases.example.com', uid: uuid('definition') },
      spec: {
        group: 'example.com',
        version: 'v1',
        names: { plural: 'releases', kind: 'Release' },
        scope: 'Namespaced',
      },
    }),
  );

/** A custom resource, which is stored as JSON with sorted keys. Every fourth write changes its spec. */
export function release(id: number): Recurring {
  const [name, uid] = [`release-${id}`, uuid('release', id)];
  const values = Object.fromEntries(
    times(5 + below(30, name), (i) => [`option${10 + i}`, digits(name, i).slice(0, 4 + i)]),
  );
  const statusOf = (generation: number, version: number): Json => ({
    conditions: [
      { lastTransitionTime: timeAt(generation), reason: 'Applied', status: 'True', type: 'Ready' },
    ],
    lastChecked: timeAt(version),
    observedGeneration: generation,
  });
  const ofSpec = managedBy('deployer', CREATED, { spec: { commit: '', values } });
  const ofStatus = managedBy('controller', CREATED, { status: statusOf(0, 0) });
  return recurring(`${RELEASES}default/${name}`, (version) => {
    const generation = Math.ceil(version / 4);
    const managedFields = [
      { ...ofSpec, time: timeAt(generation) },
      { ...ofStatus, time: timeAt(version) },
    ];
    return asJson({
      apiVersion: 'example.com/v1',
      kind: 'Release',
      metadata: { creationTimestamp: CREATED, generation, managedFields, name, namespace: 'default', uid },
      spec: { commit: digits(name, 'commit', generation).slice(0, 40), values },
      status: statusOf(generation, version),
    });
  });
}
