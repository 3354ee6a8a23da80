/**
 * The identity of an EdgeStore: token and ID of its cluster. It is stored in a Secret that outlives the
 * EdgeStore, like the volumes. Volumes of a deleted EdgeStore with the same name are adopted only on request.
 */
import type { V1StatefulSetSpec } from '@kubernetes/client-node';
import { kinds, owned, type DesiredObject } from '../desired/kinds.ts';
import { CONTAINER, identitySecretName } from '../desired/names.ts';
import { ownerless } from '../desired/ownerless.ts';
import { ADOPT_ANNOTATION, type EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';
import type { Problem } from '../scale/plan.ts';
import { isUnused } from '../status/claim.ts';
import { secretText } from '../certificates/tls-secrets.ts';

export interface ClusterIdentity {
  readonly token: string;
  /** null until the first replica has created the cluster. */
  readonly clusterId: string | null;
  /** Number of replicas to start on adopted volumes; 0 once the StatefulSet exists. */
  readonly adoptedReplicas: number;
  /** The Secret to write before anything else; null if it is up to date. */
  readonly secret: DesiredObject | null;
  /** Whether this run adopts the volumes. */
  readonly adopts: boolean;
}

export interface IdentityInput {
  readonly store: EdgeStore;
  readonly secret: KubeObject | undefined;
  /** Ordinals of the existing claims. */
  readonly claims: readonly number[];
  readonly statefulSet: KubeObject | undefined;
}

export function identitySecret(store: EdgeStore, token: string, clusterId: string | null): DesiredObject {
  const made = owned(store, kinds.secret, identitySecretName(store.metadata.name), {
    type: 'Opaque',
    data: Object.fromEntries(
      Object.entries({ token, clusterId: clusterId ?? '', uid: store.metadata.uid }).map(([key, value]) => [
        key,
        Buffer.from(value).toString('base64'),
      ]),
    ),
  });
  return store.spec.storage.retention === 'Delete' ? made : ownerless(made);
}

/** The token in the command line of the replicas. */
function tokenOf(statefulSet: KubeObject | undefined): string | null {
  const spec = statefulSet?.['spec'] as Plain<V1StatefulSetSpec> | undefined;
  // Other programs may have put sidecars before it.
  const flag = spec?.template?.spec?.containers
    ?.find(({ name }) => name === CONTAINER)
    ?.args?.find((arg) => arg.startsWith('--initial-cluster-token='));
  return flag?.slice(flag.indexOf('=') + 1) ?? null;
}

/** A pure function. If it returns a Problem, a user must resolve it before the operator may do anything. */
export function resolveIdentity({
  store,
  secret,
  claims,
  statefulSet,
}: IdentityInput): ClusterIdentity | Problem {
  const { uid, name, annotations } = store.metadata;
  const fresh = (): ClusterIdentity => {
    const token = store.spec.federation?.token ?? uid;
    return {
      token,
      clusterId: null,
      adoptedReplicas: 0,
      adopts: false,
      secret: identitySecret(store, token, null),
    };
  };
  const recorded = store.status?.clusterId ?? null;
  if (secret === undefined) {
    const token = tokenOf(statefulSet);
    if (recorded !== null && token !== null)
      return {
        token,
        clusterId: recorded,
        adoptedReplicas: 0,
        adopts: false,
        secret: identitySecret(store, token, recorded),
      };
    if (recorded === null && (claims.length === 0 || statefulSet !== undefined)) return fresh();
    return {
      reason: 'IdentityLost',
      message:
        `volumes (data-${name}-N) exist, but the Secret ${identitySecretName(name)}, which identifies ` +
        'their cluster, does not. Restore the Secret, or delete the volumes to create a new cluster',
    };
  }
  const [token, clusterId, owner] = ['token', 'clusterId', 'uid'].map((key) => secretText(secret, key)) as [
    string,
    string,
    string,
  ];
  if (owner === uid)
    return {
      token,
      clusterId: clusterId === '' ? recorded : clusterId,
      adoptedReplicas: statefulSet === undefined && clusterId !== '' ? Math.max(-1, ...claims) + 1 : 0,
      adopts: false,
      secret: null,
    };
  if (claims.length === 0) return fresh();
  if (annotations?.[ADOPT_ANNOTATION] !== 'true') {
    return {
      reason: 'VolumesNotAdopted',
      message:
        `volumes of a deleted EdgeStore with the same name exist (${claims.length}). Annotate this ` +
        `EdgeStore with ${ADOPT_ANNOTATION}=true to adopt them with their data, or delete them`,
    };
  }
  if (clusterId === '')
    return {
      reason: 'IdentityLost',
      message:
        `the volumes (data-${name}-N) of a deleted EdgeStore with the same name belong to no cluster. ` +
        'Delete them',
    };
  return {
    token,
    clusterId,
    adoptedReplicas: Math.max(...claims) + 1,
    adopts: true,
    secret: identitySecret(store, token, clusterId),
  };
}

/**
 * Whether the claims of an earlier EdgeStore need no decision of a user: each has never had a volume, or is
 * being deleted. They must still go before the new EdgeStore starts, because they may have another class.
 */
export const areDisposable = (claims: readonly KubeObject[]): boolean =>
  claims.length > 0 &&
  claims.every((claim) => isUnused(claim) || claim.metadata.deletionTimestamp !== undefined);

export const isProblem = (found: ClusterIdentity | Problem): found is Problem => 'reason' in found;
