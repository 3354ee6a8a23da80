/**
 * The nodes of one site with containerd and the real kubelet, each in namespaces of its own. Needs root. What
 * runs is taken from what these kubelets report to their own site.
 */
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { makeCgroups, removeCgroups } from '../../../hack/cluster/cgroups.ts';
import { PAUSE_IMAGE } from '../../../hack/cluster/node.ts';
import { pauseImage } from '../../../hack/cluster/pause.ts';
import { Machine } from '../../guides/machine.ts';
import { KUBELET_SETTINGS, startContainerd } from '../../guides/node.ts';
import { LOOPBACK } from '../../support/ports.ts';
import type { Container } from './containers.ts';
import { NODES, hasEnded, isDeleting, nodesOf, siteOfNode, type SiteName } from './objects.ts';
import { NODE_LEASE_SECONDS } from './shipped.ts';
import type { Sites, StartKubelets } from './sites.ts';
import { image } from './workloads.ts';

const cgroupOf = (node: string): string => `/edgestore-workloads-${process.pid}-${node}`;

function recordContainers(site: SiteName, { views, containers }: Sites): void {
  const known = new Map<string, { id: string; container: Container }>();
  views[site].on('change', ({ kind, item: pod, removed }) => {
    if (kind !== 'Pod' || siteOfNode(pod.spec?.nodeName) !== site) return;
    const { containerID: id = '', state } = pod.status?.containerStatuses?.[0] ?? {};
    const runs = state?.running !== undefined && !removed && !isDeleting(pod) && !hasEnded(pod);
    const before = known.get(pod.metadata.uid);
    if (before !== undefined && (!runs || id !== before.id)) containers.end(before.container, 'stopped');
    if (runs && id !== before?.id) known.set(pod.metadata.uid, { id, container: containers.start(pod) });
  });
}

/** The nodes have no network. They reach the apiserver's port through a socket in the file system. */
async function listen(path: string, port: number): Promise<Server> {
  const server = createServer((client) => {
    const target = connect(port, LOOPBACK);
    client.on('error', () => target.destroy());
    target.on('error', () => client.destroy());
    client.pipe(target).pipe(client);
  }).listen(path);
  await once(server, 'listening');
  return server;
}

async function startKubelet(machine: Machine, sites: Sites, socket: string, port: number): Promise<void> {
  const { name } = machine;
  const site = siteOfNode(name)!;
  const number = NODES.indexOf(name);
  const address = `192.0.2.${10 + number}`;
  const ipam = { type: 'host-local', ranges: [[{ subnet: `10.128.${number}.0/24` }]] };
  const network = { cniVersion: '0.4.0', name: 'pods', plugins: [{ type: 'ptp', ipam }] };
  await machine.write('/etc/cni/net.d/10-pods.conflist', JSON.stringify(network));
  await startContainerd(machine, sites.dir.path, [pauseImage(PAUSE_IMAGE), pauseImage(image('1'))]);
  makeCgroups(cgroupOf(name));
  const settings = {
    ...KUBELET_SETTINGS,
    cgroupRoot: cgroupOf(name),
    enableServer: false,
    // A heartbeat every second, for the short grace period.
    nodeLeaseDurationSeconds: NODE_LEASE_SECONDS,
    nodeStatusUpdateFrequency: '2s',
  };
  await machine.write('/etc/kubelet.yaml', JSON.stringify(settings));
  await machine.mustRun(`
    mkdir -p /opt/cni/bin; ln -sf /usr/lib/cni/* /opt/cni/bin
    ip addr add ${address}/32 dev lo
    socat TCP-LISTEN:${port},bind=${LOOPBACK},fork 'UNIX-CONNECT:${socket}' &
    kubelet --config /etc/kubelet.yaml --kubeconfig '${sites.kubeconfig(site)}' --hostname-override ${name} \\
      --node-ip ${address} --node-labels cell=${site} >'${sites.dir.join(site, `${name}.log`)}' 2>&1 &`);
}

export const realKubelets: StartKubelets = async (site, sites) => {
  recordContainers(site, sites);
  const socket = sites.dir.join(site, 'apiserver.sock');
  const port = Number(new URL(sites.api(site).url).port);
  const server = await listen(socket, port);
  const machines = await Promise.all(nodesOf(site).map((node) => Machine.create(node, sites.dir.path)));
  await Promise.all(machines.map((machine) => startKubelet(machine, sites, socket, port)));
  const refuse = (): never => {
    throw new Error('only simulated nodes can die');
  };
  return {
    kill: refuse,
    boot: refuse,
    async stop(): Promise<void> {
      for (const machine of machines) {
        await machine.stop();
        await removeCgroups(cgroupOf(machine.name));
      }
      server.close();
    },
  };
};
