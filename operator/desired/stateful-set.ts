/** The StatefulSet: one pod and one volume for each replica. */
import type {
  V1Affinity,
  V1EnvVar,
  V1PersistentVolumeClaimSpec,
  V1PodSpec,
  V1PodTemplateSpec,
  V1Probe,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import { LINGER_S } from '../limits.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { hashOf } from '../runtime/apply.ts';
import type { Plain } from '../plain.ts';
import { replicaArguments } from './arguments.ts';
import { fleetParts } from './fleet.ts';
import { mergeFields } from './pod-template.ts';
import { quorumVariables, type LiveGroup } from './quorum.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import {
  ADMIN_PORT,
  CLIENT_PORT,
  CONTAINER,
  METRICS_PORT,
  PEER_PORT,
  VOLUME,
  adminSecretName,
  clientScheme,
  headlessName,
  labelsOf,
  mountedSecretName,
  peersConfigMapName,
  selectorLabels,
} from './names.ts';
import { WITNESS_LABEL, witnessHash, witnessParts } from './witness.ts';

/** Defined by the image (hack/image). */
const USER = 65532;
export const HOME = '/var/lib/edgestore';

/** Annotation with the hash of the pod template. It shows that the desired template has changed. */
export const TEMPLATE_ANNOTATION = 'edgestore.dev/template';

export interface StatefulSetInput {
  readonly store: EdgeStore;
  readonly replicas: number;
  /** Pods with a lower ordinal keep the old template. */
  readonly partition: number;
  readonly image: string;
  readonly imagePullPolicy: string;
  readonly clusterDomain: string;
  /** Storage size in the claim template, which is immutable. */
  readonly claimSize: string | number;
  /** Identifies the cluster; part of the identity. */
  readonly token: string;
  /**
   * The StatefulSet is of a version that set no default quota. Its replicas keep theirs: the new default may
   * be less than they already hold.
   */
  readonly keepsQuota: boolean;
  /** What the pods of the existing StatefulSet request, if there is one. */
  readonly liveMemoryRequest?: string | undefined;
  /** Set if the replicas of the existing StatefulSet are a group. */
  readonly liveGroup?: LiveGroup | undefined;
  /** Whether the platform chooses the user ID of each pod, as OpenShift does. */
  readonly arbitraryUserIds: boolean;
  /** Whether the addresses of the cluster are IPv6. */
  readonly ipv6: boolean;
}

export type PodTemplateInput = Omit<StatefulSetInput, 'replicas' | 'partition' | 'claimSize'>;

const probe = (path: string, periodSeconds: number, failureThreshold: number): Plain<V1Probe> => ({
  httpGet: { path, port: 'metrics', scheme: 'HTTP' },
  periodSeconds,
  failureThreshold,
  timeoutSeconds: 5,
  successThreshold: 1,
});

const fromConfigMap = (name: string, key: string): Pick<Plain<V1EnvVar>, 'valueFrom'> => ({
  valueFrom: { configMapKeyRef: { name, key } },
});

/** Prefers different nodes for the replicas, so that the loss of a node affects only one. */
const preferDifferentNodes = (name: string): Plain<V1Affinity> => ({
  podAntiAffinity: {
    preferredDuringSchedulingIgnoredDuringExecution: [
      {
        weight: 100,
        podAffinityTerm: {
          topologyKey: 'kubernetes.io/hostname',
          labelSelector: { matchLabels: selectorLabels(name) },
        },
      },
    ],
  },
});

function tlsVolumes(store: EdgeStore): { volumes: Plain<V1Volume>[]; mounts: Plain<V1VolumeMount>[] } {
  const mounted = (['client', 'peer'] as const).flatMap((port) => {
    const secretName = mountedSecretName(store, port);
    return secretName === null ? [] : [{ port, secretName }];
  });
  return {
    volumes: mounted.map(({ port, secretName }) => ({
      name: `${port}-tls`,
      secret: { secretName, defaultMode: 0o440 },
    })),
    mounts: mounted.map(({ port }) => ({
      name: `${port}-tls`,
      mountPath: `/etc/edgestore/${port}`,
      readOnly: true,
    })),
  };
}

/**
 * Flags that the first versions of EdgeStore do not know, as environment variables: spec.image may name an
 * old version, which rejects unknown flags but ignores unknown variables. `edgestore drain` and other
 * commands that run in the pod use the variables, too.
 */
function environment(store: EdgeStore, host: string): Plain<V1EnvVar>[] {
  const file = (name: string): string => `/etc/edgestore/client/${name}`;
  return [
    { name: 'EDGESTORE_LISTEN_ADMIN_URLS', value: `${clientScheme(store)}://${host}:${ADMIN_PORT}` },
    { name: 'EDGESTORE_ADMIN_TOKEN_FILE', value: '/etc/edgestore/admin/token' },
    { name: 'EDGESTORE_RECOVER_FROM_PEERS', value: 'true' },
    // Without TLS, only the NetworkPolicy protects the peer port.
    ...(store.spec.tls.peer.source === 'None' ? [{ name: 'EDGESTORE_PEER_INSECURE', value: 'true' }] : []),
    ...(store.spec.tls.client.source === 'None'
      ? []
      : [
          { name: 'ETCDCTL_CACERT', value: file('ca.crt') },
          { name: 'ETCDCTL_CERT', value: file('tls.crt') },
          { name: 'ETCDCTL_KEY', value: file('tls.key') },
        ]),
    ...fleetParts(store.spec).env,
    ...witnessParts(store.spec).env,
  ];
}

/**
 * Stores that have the default of the versions which kept all values in memory keep it: their first start
 * after the upgrade needs as much as before, and a later change would restart them only to request less.
 */
const defaultMemoryRequest = ({ liveMemoryRequest }: PodTemplateInput): string =>
  liveMemoryRequest === '256Mi' ? liveMemoryRequest : '128Mi';

/**
 * How long a deleted pod waits before its replica is told to stop. Until all nodes know that the pod has left
 * the Services, they send it new connections.
 * @returns 0 if the apiserver would reject the hook together with `spec.podTemplate`
 */
function lingerSeconds({ spec }: EdgeStore): number {
  // It may contain anything.
  const { containers = [], terminationGracePeriodSeconds = Infinity } = (spec.podTemplate?.spec ??
    {}) as Plain<V1PodSpec>;
  const hasOwnHook = [containers]
    .flat()
    .some((each) => each?.name === CONTAINER && each.lifecycle?.preStop !== undefined);
  return hasOwnHook || terminationGracePeriodSeconds <= LINGER_S ? 0 : LINGER_S;
}

function podSpec(input: PodTemplateInput): Plain<V1PodSpec> {
  const { store, image, imagePullPolicy, clusterDomain, token, keepsQuota, arbitraryUserIds } = input;
  const host = listenHost(store, input.ipv6);
  const {
    spec,
    metadata: { name },
  } = store;
  const tls = tlsVolumes(store);
  const peers = peersConfigMapName(name);
  const seconds = lingerSeconds(store);
  return {
    ...(spec.nodeSelector === undefined ? {} : { nodeSelector: spec.nodeSelector }),
    affinity: spec.affinity ?? preferDifferentNodes(name),
    ...(spec.tolerations === undefined ? {} : { tolerations: spec.tolerations }),
    ...(spec.topologySpreadConstraints === undefined
      ? {}
      : {
          topologySpreadConstraints: spec.topologySpreadConstraints.map((constraint) => ({
            labelSelector: { matchLabels: selectorLabels(name) },
            ...constraint,
          })),
        }),
    ...(spec.priorityClassName === undefined ? {} : { priorityClassName: spec.priorityClassName }),
    ...(spec.imagePullSecrets === undefined ? {} : { imagePullSecrets: spec.imagePullSecrets }),
    // Replicas do not use the apiserver. Service variables such as EDGESTORE_PORT could be taken for options.
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: spec.terminationGracePeriodSeconds + seconds,
    securityContext: {
      runAsNonRoot: true,
      ...(arbitraryUserIds ? {} : { runAsUser: USER, runAsGroup: USER, fsGroup: USER }),
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    },
    containers: [
      {
        name: CONTAINER,
        image,
        ...(imagePullPolicy === '' ? {} : { imagePullPolicy }),
        args: [
          'serve',
          ...replicaArguments(store, clusterDomain, HOME, token, keepsQuota, host, input.liveGroup),
        ],
        env: [
          { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
          { name: 'CLUSTER_STATE', ...fromConfigMap(peers, 'state') },
          { name: 'CLUSTER_PEERS', ...fromConfigMap(peers, 'peers') },
          ...environment(store, host),
          ...quorumVariables(store, input.liveGroup),
        ],
        ports: [
          { name: 'client', containerPort: CLIENT_PORT, protocol: 'TCP' },
          { name: 'peer', containerPort: PEER_PORT, protocol: 'TCP' },
          { name: 'metrics', containerPort: METRICS_PORT, protocol: 'TCP' },
          { name: 'admin', containerPort: ADMIN_PORT, protocol: 'TCP' },
        ],
        resources: spec.resources ?? { requests: { cpu: '100m', memory: defaultMemoryRequest(input) } },
        // Up to an hour: reading a large journal takes minutes, and a joining replica does not respond before
        // it has reached its cluster.
        startupProbe: probe('/livez', 2, 1_800),
        livenessProbe: probe('/livez', 10, 6),
        readinessProbe: probe('/readyz', 2, 2),
        ...(seconds === 0 ? {} : { lifecycle: { preStop: { sleep: { seconds } } } }),
        // The last log line says why a replica has refused to start, for example because of a damaged file.
        // With this policy, `kubectl describe pod` shows it.
        terminationMessagePolicy: 'FallbackToLogsOnError',
        securityContext: {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          runAsNonRoot: true,
          capabilities: { drop: ['ALL'] },
        },
        volumeMounts: [
          { name: VOLUME, mountPath: HOME },
          { name: 'admin-token', mountPath: '/etc/edgestore/admin', readOnly: true },
          ...tls.mounts,
          ...fleetParts(spec).mounts,
          ...witnessParts(spec).mounts,
        ],
      },
    ],
    volumes: [
      { name: 'admin-token', secret: { secretName: adminSecretName(name), defaultMode: 0o440 } },
      ...tls.volumes,
      // Optional, because a site must start without its hub, and needs the token only once.
      ...fleetParts(spec).volumes,
      ...witnessParts(spec).volumes,
    ],
  };
}

/**
 * The address to listen on. IPv6 includes IPv4, but a node may have IPv6 disabled, and a changed address
 * would restart the replicas.
 */
const listenHost = ({ spec }: EdgeStore, ipv6: boolean): string =>
  ipv6 || spec.service.ipFamilies?.includes('IPv6') === true ? '[::]' : '0.0.0.0';

/** The pod template. A change of it starts a rolling update. */
export function podTemplate(input: PodTemplateInput): Plain<Required<V1PodTemplateSpec>> {
  const {
    store: {
      spec,
      metadata: { name },
    },
  } = input;
  const { metadata, spec: changes = {} } = spec.podTemplate ?? {};
  const witness = witnessHash(spec);
  const annotations = { ...spec.podAnnotations, ...metadata?.annotations };
  return {
    metadata: {
      // The StatefulSet selects the pods by the labels of the operator, so they take precedence.
      labels: {
        ...spec.podLabels,
        ...metadata?.labels,
        ...labelsOf(name),
        ...(witness === undefined ? {} : { [WITNESS_LABEL]: witness }),
      },
      ...(Object.keys(annotations).length === 0 && spec.podAnnotations === undefined ? {} : { annotations }),
    },
    spec: mergeFields(podSpec(input), changes),
  };
}

/** The value of TEMPLATE_ANNOTATION. */
export const templateHash = (input: StatefulSetInput): string => hashOf(podTemplate(input));

export const claimSpec = (
  { spec }: EdgeStore,
  claimSize: string | number,
): Plain<V1PersistentVolumeClaimSpec> => ({
  accessModes: ['ReadWriteOnce'],
  ...(spec.storage.storageClassName === undefined ? {} : { storageClassName: spec.storage.storageClassName }),
  resources: { requests: { storage: String(claimSize) } },
  volumeMode: 'Filesystem',
});

export function statefulSet(input: StatefulSetInput): DesiredObject {
  const { store, replicas, partition, claimSize } = input;
  const {
    spec,
    metadata: { name },
  } = store;
  return owned(
    store,
    kinds.statefulSet,
    name,
    {
      spec: {
        serviceName: headlessName(name),
        replicas,
        // All start at once, because a member of a quorum group is not ready before most voters run.
        podManagementPolicy: 'Parallel',
        revisionHistoryLimit: 5,
        selector: { matchLabels: selectorLabels(name) },
        // The operator lowers the partition step by step, as replicas catch up.
        updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition } },
        // After scaling in, the operator deletes the claim itself, once the replica has been drained.
        persistentVolumeClaimRetentionPolicy: { whenDeleted: spec.storage.retention, whenScaled: 'Retain' },
        template: podTemplate(input),
        volumeClaimTemplates: [
          {
            apiVersion: 'v1',
            kind: 'PersistentVolumeClaim',
            metadata: { name: VOLUME, labels: labelsOf(name) },
            spec: claimSpec(store, claimSize),
          },
        ],
      },
    },
    { annotations: { [TEMPLATE_ANNOTATION]: templateHash(input) } },
  );
}
