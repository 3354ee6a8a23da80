/** The variant of the image that kubeadm runs in place of etcd's (docs/guides/moving-from-etcd.md). */
import type { ImageOptions } from './oci.ts';
import { Tree } from './tree.ts';

/** kubeadm lets its users choose the repository and the tag, but not the name between them. */
export const kubeadmName = (version: string): string => `edgestore.dev/etcd:${version}`;

/** kubeadm's pod runs the command `etcd` as the image's user, with keys that only root may read. */
export function forKubeadm(options: ImageOptions, name: string): ImageOptions {
  const command = new Tree();
  command.link('usr/local/bin/etcd', 'edgestore');
  return {
    ...options,
    name,
    config: { ...options.config, User: '0:0' },
    layers: [...options.layers, { note: 'The command etcd', entries: command.sorted() }],
  };
}
