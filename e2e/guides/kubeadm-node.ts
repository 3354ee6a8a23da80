/** Machines on which the real kubeadm can run: without a registry, DNS or systemd. */
import { dump } from 'js-yaml';
import { PAUSE_IMAGE } from '../../hack/cluster/node.ts';
import { pauseImage } from '../../hack/cluster/pause.ts';
import { kubeadmName } from '../../hack/image/kubeadm.ts';
import { edgestoreImage, versionOf } from '../../hack/image/main.ts';
import { ROOT } from '../support/edgestore.ts';
import { connect, type Machine } from './machine.ts';
import { KUBELET_SETTINGS, kubernetesImage, startContainerd } from './node.ts';

export const INIT_CONFIG = '/etc/init.yaml';
/** The cluster begins with the first. The images of both have the same programs, those of the second. */
export const VERSIONS = ['v1.36.2', 'v1.36.3'] as const;
const CONTROL_PLANE = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const IGNORED_CHECKS = [
  'SystemVerification',
  'NumCPU',
  'Mem',
  'FileContent--proc-sys-net-ipv4-ip_forward',
  'CoreDNSUnsupportedPlugins',
  'CoreDNSMigration',
].join();

const initConfig = [
  {
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'InitConfiguration',
    localAPIEndpoint: { advertiseAddress: '192.0.2.41' },
  },
  {
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'ClusterConfiguration',
    kubernetesVersion: VERSIONS[0],
    controlPlaneEndpoint: '192.0.2.41:6443',
    dns: { disabled: true },
    proxy: { disabled: true },
  },
  { ...KUBELET_SETTINGS, resolvConf: '/etc/resolv.conf' },
];

/** Connects the nodes, and writes the configuration for `kubeadm init` on the first. */
export async function prepareNodes(first: Machine, second: Machine): Promise<void> {
  await connect(first, ['192.0.2.41'], second, ['192.0.2.42']);
  // kubeadm takes a node's address from its default route. This one ends at the other node.
  for (const machine of [first, second])
    await machine.mustRun(`
      ip route add default dev eth0 && rm -f /etc/resolv.conf /etc/hosts && touch /etc/resolv.conf &&
      printf '127.0.0.1 localhost\\n192.0.2.41 node-1\\n192.0.2.42 node-2\\n' >/etc/hosts &&
      mkdir -p /etc/kubernetes/manifests && export KUBECONFIG=/etc/kubernetes/admin.conf`);
  await first.write(INIT_CONFIG, initConfig.map((document) => dump(document)).join('---\n'));
}

/** What kubeadm asks of systemd, with the command of its packages' unit. */
const systemctl = (cgroup: string): string => `#!/bin/bash
case $1 in stop | restart)
  pid=$(cat /run/kubelet.pid 2>/dev/null) && kill $pid && while kill -0 $pid 2>/dev/null; do sleep 0.1; done
  rm -f /run/kubelet.pid
esac
case $1 in start | restart)
  [ -e /run/kubelet.pid ] && exit
  . /var/lib/kubelet/kubeadm-flags.env
  kubelet --bootstrap-kubeconfig /etc/kubernetes/bootstrap-kubelet.conf \\
    --kubeconfig /etc/kubernetes/kubelet.conf --config /var/lib/kubelet/config.yaml \\
    --cgroup-root ${cgroup} $KUBELET_KUBEADM_ARGS >>/var/log/kubelet.log 2>&1 &
  echo $! >/run/kubelet.pid
esac
`;

/** All pods use the network of the node, but a node without a network plugin is not ready. */
const NETWORK = { cniVersion: '0.4.0', name: 'none', plugins: [{ type: 'loopback' }] };

export const kubeadmImages = (): Buffer[] => [
  pauseImage(PAUSE_IMAGE),
  edgestoreImage(ROOT, kubeadmName(versionOf(ROOT)), versionOf(ROOT), true).archive,
  kubernetesImage('etcd', 'registry.k8s.io/etcd:built'),
  ...CONTROL_PLANE.map((name) => kubernetesImage(name, `registry.k8s.io/${name}:built`)),
];

/** Starts containerd, with the images under the names that kubeadm expects. kubeadm starts the kubelet. */
export async function prepareKubelet(
  machine: Machine,
  folder: string,
  cgroup: string,
  images: readonly Buffer[],
): Promise<void> {
  await machine.write('/etc/cni/net.d/10-none.conflist', JSON.stringify(NETWORK));
  await machine.write('/opt/bin/systemctl', systemctl(cgroup));
  await startContainerd(machine, folder, images);
  await machine.mustRun(`
    chmod +x /opt/bin/systemctl; PATH=/opt/bin:$PATH
    ctr -n k8s.io image tag ${PAUSE_IMAGE} registry.k8s.io/pause:built
    for version in ${VERSIONS.join(' ')}; do
      for image in $(kubeadm config images list --kubernetes-version $version | grep -v 'coredns\\|proxy'); do
        ctr -n k8s.io image tag --force \${image%:*}:built $image
      done
    done
    # The kernel, its settings and the number of processors are the host's. There is no CoreDNS.
    kubeadm() {
      case "$1 $2" in
        'init phase') command kubeadm "$@" ;;
        init* | join* | upgrade*) command kubeadm "$@" --ignore-preflight-errors=${IGNORED_CHECKS} ;;
        *) command kubeadm "$@" ;;
      esac
    }`);
}
