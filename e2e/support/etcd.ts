/** Starts real etcd, for comparison. */
import { tool } from '../tools/tools.ts';
import { Cluster, type ClusterOptions, type Launcher } from './member.ts';

/** The etcd that the setup group `etcd` has built. */
export function etcdLauncher(): Launcher {
  return { kind: 'etcd', command: tool('etcd'), args: [] };
}

/** Creates an etcd cluster. `start` starts it. */
export function etcdCluster(options: ClusterOptions): Promise<Cluster> {
  return Cluster.create(etcdLauncher(), options);
}
