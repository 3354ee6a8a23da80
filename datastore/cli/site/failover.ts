/** `edgestore site failover`: tells Kubernetes that nodes are off, so that all their pods start elsewhere. */
import { printable } from '../../base/printable.ts';
import { ConfigError } from '../../config/errors.ts';
import { fetchPage } from '../client.ts';
import { kubernetesCredentials } from './control-plane.ts';
import type { SiteInstallation } from './installation.ts';
import { OUT_OF_SERVICE, pathOfNode, type KubeNode } from './nodes.ts';
import { PORTS } from './settings.ts';
import { statefulSetSites } from './status.ts';

const TIMEOUT_MS = 30_000;
const UNBOUND_PODS =
  '/api/v1/pods?fieldSelector=spec.nodeName%3D&labelSelector=statefulset.kubernetes.io/pod-name';

interface KubeObject extends KubeNode {
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly resourceVersion: string };
}

type Method = 'GET' | 'PATCH' | 'DELETE';
type KubeRequest = <T = KubeObject>(method: Method, path: string, body?: object) => Promise<T>;

function localApiserver(installation: SiteInstallation): KubeRequest {
  const endpoint = { address: `127.0.0.1:${PORTS.apiserver}`, tls: true };
  const credentials = kubernetesCredentials(installation.root, installation.settings());
  return async <T>(method: Method, path: string, body?: object): Promise<T> => {
    const headers = { 'content-type': 'application/merge-patch+json' };
    const page = await fetchPage(
      endpoint,
      credentials,
      path,
      TIMEOUT_MS,
      method,
      headers,
      body && JSON.stringify(body),
    ).catch((error: Error) => {
      throw new ConfigError(`the apiserver of this site does not answer: ${printable(error.message)}`);
    });
    if (page.status < 300) return JSON.parse(page.body) as T;
    const message = page.body.startsWith('{')
      ? (JSON.parse(page.body) as { message: string }).message
      : page.body;
    throw new ConfigError(`the apiserver says: ${printable(message)}`);
  };
}

/** @throws ConfigError */
async function markOutOfService(request: KubeRequest, names: readonly string[]): Promise<void> {
  const nodes = await Promise.all(names.map((name) => request('GET', pathOfNode(name))));
  const alive = nodes.find(({ status }) =>
    status.conditions?.some((one) => one.type === 'Ready' && one.status !== 'Unknown'),
  );
  if (alive !== undefined)
    throw new ConfigError(
      `nothing was changed, because the node ${printable(alive.metadata.name)} still counts as alive. ` +
        'If its machine is off, try again in a minute',
    );
  for (const { metadata, spec } of nodes) {
    const taints = [...(spec.taints ?? []).filter(({ key }) => key !== OUT_OF_SERVICE.key), OUT_OF_SERVICE];
    const { name, resourceVersion } = metadata;
    await request('PATCH', pathOfNode(name), { metadata: { resourceVersion }, spec: { taints } });
  }
}

/** @param nodes their names, separated by commas @throws ConfigError */
export async function failover(installation: SiteInstallation, nodes: string): Promise<void> {
  const { root, print } = installation;
  const names = [...new Set(nodes.split(','))];
  if (!names.every((name) => /^[a-z0-9][a-z0-9.-]*$/.test(name)))
    throw new ConfigError(`expected names of nodes, separated by commas, not "${printable(nodes)}"`);
  const site = installation.settings();
  const request = localApiserver(installation);
  await markOutOfService(request, names);
  const isCell = site.group === undefined;
  // Only the cell that has created such a pod may bind it (heal/identities.ts), so it must be created again.
  if (isCell)
    for (const { metadata } of (await request<{ items: KubeObject[] }>('GET', UNBOUND_PODS)).items)
      await request('DELETE', `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`);
  const takesOver =
    isCell &&
    site.layout !== 'k3s' &&
    !site.statefulSets &&
    (await statefulSetSites(root, site)).length === 0;
  if (takesOver) await installation.install({ ...site, statefulSets: true }, installation.keys());
  print(`Out of service: ${names.join(', ')}. Their pods now start on other nodes.`);
  if (takesOver)
    print(
      'The StatefulSet controller runs here from now on. If the site that ran it comes back, run there:\n' +
        '  edgestore site apply --statefulsets off',
    );
  print(
    `When the nodes are back or replaced, run:\n  kubectl taint nodes ${names.join(' ')} ${OUT_OF_SERVICE.key}-`,
  );
}
