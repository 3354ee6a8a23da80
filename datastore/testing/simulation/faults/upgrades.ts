/** Upgrades the replicas that run an earlier release, one after the other. */
import type { SimCluster } from '../cluster/cluster.ts';

export async function upgradeAll(cluster: SimCluster, pauseMs: number): Promise<void> {
  for (const node of [...cluster.nodes].filter(({ outdated }) => outdated)) {
    await cluster.sleep(pauseMs);
    node.upgrade();
  }
}

/**
 * Upgrades while clients write. Often one site is offline, so that the conflicts of the others stay pending,
 * and it returns with the earlier release.
 */
export async function upgradeWhileBusy(cluster: SimCluster): Promise<void> {
  const { nodes, net, random, trace, counters, busyMs } = cluster;
  const outdated = nodes.filter((node) => node.outdated);
  const pauseMs = busyMs / (outdated.length + 5);
  const offline = outdated.at(-1);
  if (offline === undefined || random.fork('offline site').chance(0.3)) return upgradeAll(cluster, pauseMs);
  const names = nodes.map(({ name }) => name);
  const others = names.filter((name) => name !== offline.name);
  const partition = (...sides: string[][]): void => {
    if (!cluster.busy) return;
    trace.add('net', `for the upgrade: ${sides.map((side) => side.join()).join(' | ')}`);
    net.partition(...sides);
  };
  await cluster.sleep(pauseMs);
  counters.add('fault offline during the upgrade');
  partition(...names.map((name) => [name]));
  await cluster.sleep(pauseMs);
  partition([offline.name], others);
  for (const node of outdated.slice(0, -1)) {
    await cluster.sleep(pauseMs);
    node.upgrade();
  }
  await cluster.sleep(pauseMs);
  partition(names);
  await upgradeAll(cluster, pauseMs);
}
