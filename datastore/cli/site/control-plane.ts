/** Asks the control plane of one machine whether it could do the work of another. */
import { join } from 'node:path';
import type { ClientCredentials, fetchPage, Page } from '../client.ts';
import { KUBERNETES_PKI } from './keys.ts';
import { pathOfNode, problemOfNode, type KubeNode } from './nodes.ts';
import { PORTS, type SiteMember, type SiteSettings } from './settings.ts';

export const TIMEOUT_MS = 3_000;
const K3S_PKI = '/var/lib/rancher/k3s/server/tls';

/**
 * Only a write shows that the disk of another machine is not full. It must add data, because a full replica
 * accepts other writes. An Event does, and expires by itself.
 */
const EVENTS = '/api/v1/namespaces/kube-system/events';
const TRIAL_EVENT = JSON.stringify({
  metadata: { generateName: 'edgestore-status-' },
  involvedObject: { kind: 'Namespace', namespace: 'kube-system', name: 'kube-system' },
  type: 'Normal',
  reason: 'TrialWrite',
  message: 'Written by "edgestore site status"',
});

const DNS_ENDPOINTS =
  '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices' +
  '?labelSelector=kubernetes.io/service-name=kube-dns';

export interface ControlPlane {
  /** The programs that are not healthy or cannot be reached; "writes" and "node" if they are missing. */
  readonly failing: readonly string[];
  /** null also if the machine is no node, or its apiserver is not ready. */
  readonly nodeProblem: string | null;
  readonly runsStatefulSets: boolean;
  /** The nodes with a ready pod of K3s's DNS. */
  readonly dnsNodes: readonly string[];
}

function readyNodes(slices: Page | null): string[] {
  if (slices?.status !== 200) return [];
  const { items } = JSON.parse(slices.body) as {
    items: { endpoints: { nodeName?: string; conditions: { ready?: boolean } }[] | null }[];
  };
  const ready = items
    .flatMap(({ endpoints }) => endpoints ?? [])
    .filter(({ conditions }) => conditions.ready);
  return [...new Set(ready.flatMap(({ nodeName }) => nodeName ?? []))];
}

function problemOfNodePage(name: string, page: Page | null, { group }: SiteSettings): string | null {
  if (page?.status === 404) return null;
  if (page?.status === 200)
    return problemOfNode(name, JSON.parse(page.body) as KubeNode, group === undefined);
  return `The node ${name} could not be read: ${page === null ? 'no answer' : `HTTP ${page.status}`}.`;
}

/** Those of Kubernetes' administrator. */
export function kubernetesCredentials(root: string, { layout }: SiteSettings): ClientCredentials {
  const [ca, cert, key] =
    layout === 'k3s'
      ? (['server-ca.crt', 'client-admin.crt', 'client-admin.key'] as const)
      : (['ca.crt', 'admin.pem', 'admin.pem'] as const);
  const pki = join(root, layout === 'k3s' ? K3S_PKI : KUBERNETES_PKI);
  return { caFile: join(pki, ca), certFile: join(pki, cert), keyFile: join(pki, key) };
}

export async function probeControlPlane(
  root: string,
  site: SiteSettings,
  machine: SiteMember,
  fetch: typeof fetchPage,
): Promise<ControlPlane> {
  const { layout } = site;
  const address = machine.name === site.name ? '127.0.0.1' : machine.address;
  const credentials = kubernetesCredentials(root, site);
  const request = (program: keyof typeof PORTS, path: string, body?: string): Promise<Page | null> =>
    fetch(
      { address: `${address}:${PORTS[program]}`, tls: true },
      credentials,
      path,
      TIMEOUT_MS,
      body === undefined ? 'GET' : 'POST',
      { 'content-type': 'application/json' },
      body,
    ).catch(() => null);
  // K3s runs all of them in one process.
  const isHealthy = async (program: keyof typeof PORTS): Promise<boolean> =>
    layout === 'k3s' || (await request(program, '/healthz'))?.status === 200;
  const [ready, written, controllers, scheduler, runsStatefulSets, dns, node] = await Promise.all([
    request('apiserver', '/readyz'),
    request('apiserver', EVENTS, TRIAL_EVENT),
    isHealthy('controllers'),
    isHealthy('scheduler'),
    site.group === undefined && isHealthy('statefulSets'),
    layout === 'k3s' ? request('apiserver', DNS_ENDPOINTS) : null,
    request('apiserver', pathOfNode(machine.name)),
  ]);
  const apiserver = ready?.status === 200;
  const nodeProblem = apiserver ? problemOfNodePage(machine.name, node, site) : null;
  const writes = !apiserver || written?.status === 201;
  const checks = { apiserver, controllers, scheduler, writes, node: nodeProblem === null };
  const failing = Object.entries(checks).flatMap(([name, passed]) => (passed ? [] : [name]));
  return { failing, nodeProblem, runsStatefulSets, dnsNodes: readyNodes(dns) };
}
