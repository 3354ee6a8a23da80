/**
 * Fetches the status of EdgeStores through the apiserver: the resources, their pods, and the metrics of each
 * replica.
 */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { V1Pod, V1Status } from '@kubernetes/client-node';
import { parseFigures } from '../../datastore/cli/figures.ts';
import { kinds } from '../desired/kinds.ts';
import { selectorText } from '../desired/names.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { EdgeStoreReplicaStatus } from '../resource/status.ts';
import { createClient } from '../runtime/client.ts';
import type { ApiserverConnection } from '../runtime/apiserver-connection.ts';
import { pathOf, type KubeObject } from '../runtime/objects.ts';
import type { Plain } from '../plain.ts';
import { withLivePrimary } from './primary.ts';
import type { ReplicaSummary, StoreSummary } from './summary.ts';

const OPERATOR_SELECTOR = 'app.kubernetes.io/name=edgestore-operator,app.kubernetes.io/component=operator';
const METRICS_TIMEOUT_MS = 10_000;
const METRICS_BYTES_MAX = 16 * 1_048_576;

/**
 * The ClusterRole `view` does not include pods/proxy, because it gives access to every HTTP endpoint of every
 * pod. Users with this role see only what the operator reports.
 */
const FORBIDDEN = 'requires permission to get pods/proxy (roles edit and admin)';

/** Reads a page of a pod through the apiserver's proxy. @throws Error with the message of the apiserver */
async function fetchPage(connection: ApiserverConnection, path: string): Promise<string> {
  const headers = await connection.headers();
  return new Promise((resolve, reject) => {
    const options = {
      agent: connection.agent as never,
      headers,
      signal: AbortSignal.timeout(METRICS_TIMEOUT_MS),
    };
    const request = (connection.server.startsWith('http:') ? httpRequest : httpsRequest)(
      connection.server + path,
      options,
      (response) => {
        const { statusCode } = response;
        let body = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          body += chunk;
          if (body.length > METRICS_BYTES_MAX) response.destroy(new Error('response too large'));
        });
        response.on('error', reject);
        response.on('end', () => {
          if (statusCode === 200) resolve(body);
          else reject(new Error(statusCode === 403 ? FORBIDDEN : `HTTP ${statusCode}: ${messageIn(body)}`));
        });
      },
    );
    request.on('error', reject);
    request.end();
  });
}

/** The message of a metav1.Status, or the beginning of any other text. */
function messageIn(body: string): string {
  try {
    return (JSON.parse(body) as V1Status).message ?? body.slice(0, 200);
  } catch {
    return body.trim().slice(0, 200);
  }
}

type Pod = KubeObject & Plain<Pick<V1Pod, 'spec' | 'status'>>;

const isReady = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp === undefined &&
  status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true;

async function summarizeReplica(
  connection: ApiserverConnection,
  pod: Pod,
  reported: EdgeStoreReplicaStatus | undefined,
): Promise<ReplicaSummary> {
  const ready = isReady(pod);
  const port = pod.spec?.containers
    ?.flatMap(({ ports }) => ports ?? [])
    .find(({ name }) => name === 'metrics')?.containerPort;
  const known = {
    pod: pod.metadata.name,
    ready,
    ...(pod.spec?.nodeName === undefined ? {} : { node: pod.spec.nodeName }),
    ...(reported === undefined
      ? {}
      : {
          slot: reported.slot,
          lag: reported.lag,
          ...(reported.problem === undefined ? {} : { problem: reported.problem }),
          ...(reported.version === undefined ? {} : { version: reported.version }),
        }),
  };
  if (port === undefined) return { ...known, error: 'the pod has no port "metrics"' };
  const phase = pod.status?.phase ?? 'Pending';
  if (phase !== 'Running') return { ...known, error: `the pod is ${phase}` };
  const proxy = pathOf(kinds.pod, pod.metadata.namespace ?? '', `${pod.metadata.name}:${port}`, 'proxy');
  try {
    return { ...known, ...parseFigures(await fetchPage(connection, `${proxy}/metrics`)) };
  } catch (error) {
    return { ...known, error: error instanceof Error ? error.message : String(error) };
  }
}

/** Orders pods by ordinal: NAME-2 before NAME-10. */
const byName = (a: Pod, b: Pod): number =>
  a.metadata.name.localeCompare(b.metadata.name, 'en', { numeric: true });

/** @param namespace null selects all namespaces @throws ApiError */
export async function fetchStores(
  connection: ApiserverConnection,
  namespace: string | null,
  name?: string,
): Promise<StoreSummary[]> {
  const client = createClient(connection, 'kubectl-edgestore');
  const get = (path: string, labelSelector?: string): Promise<KubeObject> =>
    client.call({ method: 'GET', path, query: { labelSelector } });
  const found = await get(pathOf(kinds.edgestore, namespace, name));
  const stores = (name === undefined ? found['items'] : [found]) as EdgeStore[];
  // Few users may list them, and an operator may run without a Deployment. Then nothing is known.
  const operators = await get('/apis/apps/v1/deployments', OPERATOR_SELECTOR).then(
    (list) => list['items'] as readonly { readonly status?: { readonly readyReplicas?: number } }[],
    () => [],
  );
  const isOperatorDown = operators.length > 0 && operators.every(({ status }) => !status?.readyReplicas);
  return Promise.all(
    stores.map(async ({ metadata, spec, status }): Promise<StoreSummary> => {
      const pods = (await get(pathOf(kinds.pod, metadata.namespace), selectorText(metadata.name)))[
        'items'
      ] as Pod[];
      const ready = pods.filter(isReady).length;
      const isOutdated =
        status?.phase !== undefined &&
        (isOperatorDown ||
          (status.observedGeneration ?? 0) < (metadata.generation ?? 0) ||
          status.readyReplicas !== ready);
      return withLivePrimary({
        namespace: metadata.namespace,
        name: metadata.name,
        desired: (isOutdated ? undefined : status?.desiredReplicas) ?? spec.replicas,
        ready,
        ...(isOutdated ? { outdated: true } : {}),
        ...(status?.primary === undefined ? {} : { primary: status.primary }),
        ...(status?.group === undefined ? {} : { group: status.group }),
        ...(status?.groupKind === undefined ? {} : { groupKind: status.groupKind }),
        ...(status?.voters === undefined ? {} : { voters: status.voters }),
        ...(status?.witness === undefined ? {} : { witness: status.witness }),
        ...(status?.phase === undefined ? {} : { phase: status.phase }),
        ...(status?.clusterId === undefined ? {} : { clusterId: status.clusterId }),
        ...(status?.drain === undefined ? {} : { draining: status.drain.pod }),
        ...(status?.backup === undefined ? {} : { backup: status.backup }),
        conditions: status?.conditions ?? [],
        replicas: await Promise.all(
          pods.sort(byName).map((pod) =>
            summarizeReplica(
              connection,
              pod,
              status?.replicaStatus?.find((replica) => replica.name === pod.metadata.name),
            ),
          ),
        ),
      });
    }),
  );
}
