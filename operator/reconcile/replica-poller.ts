/** Requests the reports of all replicas of an EdgeStore in parallel, and caches them. */
import type { Clock } from '../../datastore/host/host.ts';
import type { Logger } from '../../datastore/host/log.ts';
import { secretText } from '../certificates/tls-secrets.ts';
import { kinds } from '../desired/kinds.ts';
import { ADMIN_PORT, adminSecretName, clientScheme, mountedSecretName, podHost } from '../desired/names.ts';
import { UNREACHABLE_AFTER_MS, UNREACHABLE_RETRY_MS } from '../limits.ts';
import type { ReplicaAddress, ReplicaApi, ReplicaReport } from '../replica/replica-api.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { KubeClient } from '../runtime/client.ts';
import { pathOf, type KubeObject } from '../runtime/objects.ts';
import type { Problem } from '../scale/plan.ts';
import { isReady, type CachedPod } from '../status/pod.ts';

/** Secrets that the operator does not create, and does not watch, are read again after this time. */
const SECRET_REREAD_MS = 60_000;

interface CachedReport {
  readonly podUid: string;
  readonly atMs: number;
  readonly report: ReplicaReport | null;
  /** Since when requests have failed although the pod is ready; null if they have not. */
  readonly failingSinceMs: number | null;
}

const isUnreachable = ({ atMs, failingSinceMs }: CachedReport): boolean =>
  failingSinceMs !== null && atMs - failingSinceMs >= UNREACHABLE_AFTER_MS;

export interface PollResult {
  /** By ordinal, of the replicas that responded. */
  readonly reports: Map<number, ReplicaReport>;
  /** Names the ready replicas that have not responded for a while. */
  readonly problem: Problem | null;
}

export interface ReplicaPoller {
  /** @param maxAgeMs maximum age of a cached report */
  poll(
    store: EdgeStore,
    pods: ReadonlyMap<number, KubeObject>,
    secrets: ReadonlyMap<string, KubeObject>,
    maxAgeMs: number,
  ): Promise<PollResult>;
  /** Address and credentials of a replica; null if its pod is not running. */
  address(
    store: EdgeStore,
    pod: KubeObject,
    secrets: ReadonlyMap<string, KubeObject>,
  ): Promise<ReplicaAddress | null>;
  forget(key: string): void;
}

/** How long a cached report, or a cached failure, is used. */
function validMs(known: CachedReport, pod: KubeObject, maxAgeMs: number): number {
  if (known.report !== null) return maxAgeMs;
  return isUnreachable(known) && isReady(pod) ? UNREACHABLE_RETRY_MS : -1;
}

const unreachable = (names: readonly string[]): Problem | null =>
  names.length === 0
    ? null
    : {
        reason: 'ReplicaUnreachable',
        message:
          `the operator cannot reach ${names.join(', ')}: NetworkPolicies must allow port ${ADMIN_PORT} ` +
          '(spec.networkPolicy.operatorFrom); its log has the error',
      };

export function createReplicaPoller(
  client: KubeClient,
  api: Pick<ReplicaApi, 'status'>,
  clock: Clock,
  log: Logger,
  clusterDomain: string,
): ReplicaPoller {
  const reports = new Map<string, Map<number, CachedReport>>();
  const foreignSecrets = new Map<string, { readonly atMs: number; readonly secret: KubeObject }>();

  const tlsSecret = async (
    store: EdgeStore,
    own: ReadonlyMap<string, KubeObject>,
  ): Promise<KubeObject | undefined> => {
    const { namespace } = store.metadata;
    const secretName = mountedSecretName(store, 'client') ?? '';
    if (store.spec.tls.client.source === 'SelfSigned') return own.get(secretName);
    const key = `${namespace}/${secretName}`;
    const known = foreignSecrets.get(key);
    if (known !== undefined && clock.monotonicMs() - known.atMs < SECRET_REREAD_MS) return known.secret;
    const secret = await client.call({ method: 'GET', path: pathOf(kinds.secret, namespace, secretName) });
    foreignSecrets.set(key, { atMs: clock.monotonicMs(), secret });
    return secret;
  };

  const address: ReplicaPoller['address'] = async (store, pod, secrets) => {
    const {
      status: { podIP, phase },
      spec: { containers },
    } = pod as CachedPod;
    if (podIP === undefined || podIP === '' || phase !== 'Running') return null;
    const host = podHost(store, pod.metadata.name, clusterDomain);
    const admin = {
      adminPort: containers.some(({ ports = [] }) => ports.some(({ name }) => name === 'admin')),
      token: secretText(secrets.get(adminSecretName(store.metadata.name)), 'token'),
    };
    if (clientScheme(store) === 'http') return { ip: podIP, host, tls: null, ...admin };
    const secret = await tlsSecret(store, secrets);
    if (secret === undefined) return null;
    return {
      ...admin,
      ip: podIP,
      host,
      tls: {
        ca: secretText(secret, 'ca.crt'),
        cert: secretText(secret, 'tls.crt'),
        key: secretText(secret, 'tls.key'),
      },
    };
  };

  return {
    address,
    async poll(store, pods, secrets, maxAgeMs) {
      const key = `${store.metadata.namespace}/${store.metadata.name}`;
      const before = reports.get(key) ?? new Map<number, CachedReport>();
      const now: CachedReport[] = [];
      await Promise.all(
        [...pods].map(async ([ordinal, pod]) => {
          // It has stopped listening, and once its network is gone, a request would wait for its timeout.
          if (pod.metadata.deletionTimestamp !== undefined) return;
          const podUid = pod.metadata.uid ?? '';
          const cached = before.get(ordinal);
          const known = cached?.podUid === podUid ? cached : undefined;
          if (known !== undefined && clock.monotonicMs() - known.atMs <= validMs(known, pod, maxAgeMs)) {
            now[ordinal] = known;
            return;
          }
          let failure: unknown = null;
          const report = await address(store, pod, secrets)
            .then((at) => (at === null ? null : api.status(at)))
            .catch((error: unknown) => {
              failure = error;
              return null;
            });
          const atMs = clock.monotonicMs();
          const polled: CachedReport = {
            podUid,
            atMs,
            // The address may have passed to another pod meanwhile. Its report is discarded.
            report: report?.name === pod.metadata.name ? report : null,
            failingSinceMs: failure === null || !isReady(pod) ? null : (known?.failingSinceMs ?? atMs),
          };
          if (isUnreachable(polled) && (known === undefined || !isUnreachable(known)))
            log.warn('replica does not answer the operator', { key, ordinal, error: failure });
          now[ordinal] = polled;
        }),
      );
      reports.set(key, new Map(now.flatMap((known, ordinal) => [[ordinal, known] as const])));
      return {
        reports: new Map(
          now.flatMap(({ report }, ordinal) => (report === null ? [] : [[ordinal, report] as const])),
        ),
        problem: unreachable(
          now.flatMap((known, ordinal) =>
            isUnreachable(known) ? [pods.get(ordinal)?.metadata.name ?? ''] : [],
          ),
        ),
      };
    },
    forget: (key) => void reports.delete(key),
  };
}
