/** What an administrator does when a cluster cannot recover by itself. */
import { limits } from '../../../base/limits.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import { memberId } from '../cluster/node-settings.ts';

const COMMAND = /edgestore member force-remove ([0-9a-f ]+)$/;

/**
 * Does what the alarm NO-MAJORITY asks for: removes by force the members that it names, if their disks are
 * really lost. This may be needed when disks are lost one after the other: the last remaining replica may not
 * have heard of an earlier removal, or nobody is left that could verify its disk (protocol rule 10).
 */
export function followNoMajorityAlarm(cluster: SimCluster): void {
  for (const { name, process } of cluster.serving) {
    const { membership, cluster: members } = process!.store!;
    const named = COMMAND.exec(membership.problem ?? '')?.[1];
    if (named === undefined) continue;
    const ids = named.split(' ').map((id) => BigInt(`0x${id}`));
    const voting = membership.configuration.members.filter(({ standing }) => standing === 'voting');
    const nodeOf = (id: bigint) => cluster.nodes.find(({ slot }) => memberId(slot) === id);
    const left = voting.filter(({ id, log }) => {
      const disk = nodeOf(id)?.disk;
      return log === null || (disk?.logs.has(log) === true && !disk.quarantining);
    });
    if (left.some(({ id }) => ids.includes(id))) continue;
    // Others may have admitted it a moment ago. Removing it then would split the cluster.
    if (ids.some((id) => (nodeOf(id)?.process?.store?.membership.number ?? 0) > membership.number)) continue;
    // If a majority can vote by now, it admits the replica without help. The one that asks does not count.
    const able = left.filter(({ id }) => nodeOf(id)?.process?.store?.membership.mayNotVote === false);
    if (able.length * 2 > voting.length - 1) continue;
    cluster.counters.add('event forced after an alarm');
    cluster.trace.add(name, `is told to remove ${named} by force`);
    cluster.background(async () => void (await members.forceRemove(ids)));
  }
}

/**
 * A replica with an empty disk cannot join if all others in its --initial-cluster have left. As with etcd, it
 * has to be started with the present members.
 */
export function updateInitialClusters(cluster: SimCluster): void {
  for (const node of cluster.nodes) {
    const others = cluster.nodes.filter((other) => other !== node);
    if (node.served || others.length === 0 || others.some(({ name }) => node.initialCluster.has(name)))
      continue;
    cluster.counters.add('event initial cluster updated');
    cluster.trace.add(node.name, 'gets the addresses of the present members');
    node.initialCluster = new Map(cluster.nodes.map(({ name, slot }) => [name, slot]));
    node.kill('process');
    node.start();
  }
}

/**
 * A replica that is removed while it asks to join may be admitted again, although its machine is gone by
 * then. Garbage collection waits for it, so it is removed once more, as the runbook GCStalled says.
 */
export async function removeMembersThatNeverStarted(cluster: SimCluster): Promise<void> {
  const { membership, replica, cluster: members } = cluster.serving[0]!.process!.store!;
  for (const { id, name, log } of membership.configuration.members) {
    if (cluster.nodes.some(({ slot }) => memberId(slot) === id)) continue;
    if (log !== null && replica.logs.docs.has(log)) continue;
    cluster.counters.add('event removed a second time');
    cluster.trace.add(name, 'is removed a second time');
    cluster.background(async () => void (await members.remove(id)));
    await cluster.advance(limits.membership_change_ms);
  }
}
