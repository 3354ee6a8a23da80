/** Finds the apiserver: through the service account of the pod, or through a kubeconfig. */
import { existsSync, readFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { delimiter } from 'node:path';
import type { Clock } from '../../datastore/host/host.ts';
import { AGENT_OPTIONS, type ApiserverConnection, type ServiceAccount } from './apiserver-connection.ts';
import {
  chooseContext,
  kubeconfigPaths,
  type Environment,
  type KubeconfigFlags,
} from '../../datastore/host/kubeconfig-files.ts';

/** The service account that a token of the kubelet names; undefined for other tokens. */
export function accountOf(token: string): ServiceAccount | undefined {
  try {
    const claims = JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()) as {
      'kubernetes.io': { namespace: string; serviceaccount: { name: string; uid: string } };
    };
    const { namespace, serviceaccount } = claims['kubernetes.io'];
    return { namespace, name: serviceaccount.name, uid: serviceaccount.uid };
  } catch {
    return undefined;
  }
}

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const TOKEN_REREAD_MS = 60_000;

const inPod = (): boolean =>
  Boolean(process.env['KUBERNETES_SERVICE_HOST']) && existsSync(`${SERVICE_ACCOUNT}/token`);

const podNamespace = (): string | undefined =>
  existsSync(`${SERVICE_ACCOUNT}/namespace`)
    ? readFileSync(`${SERVICE_ACCOUNT}/namespace`, 'utf8').trim()
    : undefined;

function inCluster(clock: Clock): ApiserverConnection {
  const host = process.env['KUBERNETES_SERVICE_HOST'] ?? '';
  const port = process.env['KUBERNETES_SERVICE_PORT'] ?? '443';
  let token = '';
  let readAt = -Infinity;
  return {
    server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
    agent: new Agent({
      ...AGENT_OPTIONS,
      ca: readFileSync(`${SERVICE_ACCOUNT}/ca.crt`),
      allowPartialTrustChain: true,
    }),
    namespace: podNamespace(),
    account: accountOf(readFileSync(`${SERVICE_ACCOUNT}/token`, 'utf8')),
    headers() {
      if (clock.monotonicMs() - readAt > TOKEN_REREAD_MS) {
        token = readFileSync(`${SERVICE_ACCOUNT}/token`, 'utf8').trim();
        readAt = clock.monotonicMs();
      }
      return Promise.resolve({ authorization: `Bearer ${token}` });
    },
  };
}

/** The cluster, user and namespace that kubectl would use. In a pod, too, a kubeconfig comes first. */
export async function connectLikeKubectl(
  flags: KubeconfigFlags,
  clock: Clock,
  environment: Environment = process.env,
): Promise<ApiserverConnection> {
  const chosen = chooseContext(flags, environment);
  const ownNamespace = inPod() ? environment['POD_NAMESPACE'] || podNamespace() : undefined;
  if (chosen !== undefined) {
    const { connectWith } = await import('./kubeconfig-connection.ts');
    return connectWith({ ...chosen, namespace: chosen.namespace ?? ownNamespace }, environment);
  }
  if (inPod() && !flags.kubeconfig) return { ...inCluster(clock), namespace: ownNamespace };
  const paths = kubeconfigPaths(flags, environment).join(delimiter);
  throw new Error(`no cluster is selected: the kubeconfig ${paths} is missing or has no current-context`);
}

/** The connection of the operator. In a pod, it uses the service account unless `kubeconfig` names a file. */
export function connect(kubeconfig: string, clock: Clock): Promise<ApiserverConnection> {
  if (kubeconfig === '' && inPod()) return Promise.resolve(inCluster(clock));
  return connectLikeKubectl({ kubeconfig }, clock);
}
