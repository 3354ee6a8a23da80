/** Finds the apiserver: through the service account of the pod, or through a kubeconfig. */
import { existsSync, readFileSync } from 'node:fs';
import { delimiter } from 'node:path';
import type { ApiserverConnection, ServiceAccount } from './apiserver-connection.ts';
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

/** Loaded late, so that the help of the plugin does not wait for the Kubernetes client. */
const library = (): Promise<typeof import('./kubeconfig-connection.ts')> =>
  import('./kubeconfig-connection.ts');

const inPod = (): boolean =>
  Boolean(process.env['KUBERNETES_SERVICE_HOST']) && existsSync(`${SERVICE_ACCOUNT}/token`);

async function inCluster(): Promise<ApiserverConnection> {
  const connection = await (await library()).connectInCluster();
  return { ...connection, account: accountOf(readFileSync(`${SERVICE_ACCOUNT}/token`, 'utf8')) };
}

const podNamespace = (): string | undefined =>
  existsSync(`${SERVICE_ACCOUNT}/namespace`)
    ? readFileSync(`${SERVICE_ACCOUNT}/namespace`, 'utf8').trim()
    : undefined;

/** The cluster, user and namespace that kubectl would use. In a pod, too, a kubeconfig comes first. */
export async function connectLikeKubectl(
  flags: KubeconfigFlags,
  environment: Environment = process.env,
): Promise<ApiserverConnection> {
  const chosen = chooseContext(flags, environment);
  const ownNamespace = inPod() ? environment['POD_NAMESPACE'] || podNamespace() : undefined;
  if (chosen !== undefined) {
    const { connectWith } = await library();
    return connectWith({ ...chosen, namespace: chosen.namespace ?? ownNamespace }, environment);
  }
  if (inPod() && !flags.kubeconfig) return { ...(await inCluster()), namespace: ownNamespace };
  const paths = kubeconfigPaths(flags, environment).join(delimiter);
  throw new Error(`no cluster is selected: the kubeconfig ${paths} is missing or has no current-context`);
}

/** The connection of the operator. In a pod, it uses the service account unless `kubeconfig` names a file. */
export const connect = (kubeconfig: string): Promise<ApiserverConnection> =>
  kubeconfig === '' && inPod() ? inCluster() : connectLikeKubectl({ kubeconfig });
