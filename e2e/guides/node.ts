/** A node for a guide: containerd and the real kubelet, with images of EdgeStore and kube-apiserver. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PAUSE_IMAGE } from '../../hack/cluster/node.ts';
import { pauseImage } from '../../hack/cluster/pause.ts';
import { defaultName, edgestoreImage, versionOf } from '../../hack/image/main.ts';
import { buildImage } from '../../hack/image/oci.ts';
import { Tree } from '../../hack/image/tree.ts';
import { ROOT } from '../support/edgestore.ts';
import { tool } from '../tools/tools.ts';
import type { Machine } from './machine.ts';

const SOCKET = '/run/containerd/containerd.sock';

const containerdConfig = (root: string): string => `version = 2
root = "${root}"
state = "/run/containerd"
disabled_plugins = [
  "io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.devmapper",
]
[grpc]
  address = "${SOCKET}"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${PAUSE_IMAGE}"
  restrict_oom_score_adj = true
  netns_mounts_under_state_dir = true
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "overlayfs"
`;

/** What a kubelet needs on this machine. */
export const KUBELET_SETTINGS = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  cgroupDriver: 'cgroupfs',
  failCgroupV1: false,
  failSwapOn: false,
  evictionHard: {
    'memory.available': '50Mi',
    'nodefs.available': '1%',
    'imagefs.available': '1%',
    'nodefs.inodesFree': '1%',
  },
  imageGCHighThresholdPercent: 100,
  imageGCLowThresholdPercent: 99,
  oomScoreAdj: 0,
  // The static pods of a control plane use the network of the host, so the guide needs no pod network.
  fileCheckFrequency: '2s',
  syncFrequency: '5s',
};

/** With the settings that kubeadm writes. */
const kubeletConfig = (cgroup: string): object => ({
  ...KUBELET_SETTINGS,
  staticPodPath: '/etc/kubernetes/manifests',
  authentication: {
    anonymous: { enabled: false },
    webhook: { enabled: true },
    x509: { clientCAFile: '/etc/kubernetes/pki/ca.crt' },
  },
  authorization: { mode: 'Webhook' },
  containerRuntimeEndpoint: `unix://${SOCKET}`,
  cgroupRoot: cgroup,
});

/** An image with one program of Kubernetes in /usr/local/bin, as in its official image. */
export function kubernetesImage(program: string, name: string): Buffer {
  const tree = new Tree();
  tree.copy(`usr/local/bin/${program}`, tool(program));
  return buildImage({
    name,
    version: '1',
    architecture: process.arch === 'arm64' ? 'arm64' : 'amd64',
    config: {},
    layers: [{ note: program, entries: tree.sorted() }],
  }).archive;
}

/**
 * Starts containerd and imports the images.
 * @param folder must be on a file system that overlayfs supports
 */
export async function startContainerd(
  machine: Machine,
  folder: string,
  images: readonly Buffer[],
): Promise<void> {
  const root = join(folder, `${machine.name}-containerd`);
  mkdirSync(root, { recursive: true });
  await machine.write('/etc/containerd.toml', containerdConfig(root));
  await machine.mustRun(
    'mkdir -p /etc/kubernetes/manifests /run/lock; ' +
      'containerd --config /etc/containerd.toml >/var/log/containerd.log 2>&1 &',
  );
  await machine.mustRun(
    'for n in $(seq 100); do ctr version >/dev/null 2>&1 && break; sleep 0.2; done; ctr version >/dev/null',
  );
  for (const [i, archive] of images.entries()) {
    const file = join(folder, `${machine.name}-image-${i}.tar`);
    writeFileSync(file, archive);
    await machine.mustRun(`ctr -n k8s.io image import '${file}'`);
  }
}

/** Starts containerd with the images. The kubelet starts when it has a kubeconfig, as under systemd. */
export async function startNode(
  machine: Machine,
  folder: string,
  cgroup: string,
  address: string,
  images: readonly Buffer[],
): Promise<void> {
  await startContainerd(machine, folder, images);
  await machine.write('/etc/kubelet.yaml', JSON.stringify(kubeletConfig(cgroup)));
  await machine.mustRun(
    '(until [ -e /etc/kubernetes/kubelet.conf ]; do sleep 0.2; done; ' +
      `kubelet --config /etc/kubelet.yaml --kubeconfig /etc/kubernetes/kubelet.conf ` +
      `--hostname-override ${machine.name} --node-ip ${address}) >/var/log/kubelet.log 2>&1 &`,
  );
}

/** The images of a node: pause, EdgeStore and kube-apiserver. */
export const nodeImages = (apiserver: string): Buffer[] => [
  pauseImage(PAUSE_IMAGE),
  edgestoreImage(ROOT, defaultName(versionOf(ROOT)), versionOf(ROOT)).archive,
  kubernetesImage('kube-apiserver', apiserver),
];
