/** `member remove` in the random simulation, and the check that it loses no acknowledged write. */
import { EtcdError } from '../../../base/errors.ts';
import { limits } from '../../../base/limits.ts';
import { logName } from '../../../replication/types.ts';
import type { SimRandom } from '../../sim-random.ts';
import { check } from '../checks/violation.ts';
import { ClientSession, targetOf } from '../clients/session.ts';
import { put } from '../clients/writes.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import { memberId } from '../cluster/node-settings.ts';
import type { SimNode } from '../cluster/node.ts';
import type { SimProcess } from '../cluster/process.ts';
import { present } from '../cluster/program.ts';

const ATTEMPTS_MAX = 4;
const LOOK_MS = 20;
/** How long a removed replica goes on running, unless it ends by itself. */
const AFTERMATH_MS = 2_000;
const BURST_WRITES = 60;

/**
 * Tells one member after the other to remove a member.
 * @param watch called often with the process that has the command. Given it, that may be the member's own
 * @returns whether a member has confirmed the removal
 */
export async function removeMember(
  cluster: SimCluster,
  node: SimNode,
  random: SimRandom,
  watch?: (asked: SimProcess) => void,
): Promise<boolean> {
  const id = memberId(node.slot);
  for (let n = 0; n < ATTEMPTS_MAX && cluster.busy && !node.left; n++) {
    const candidates = cluster.serving.filter((other) => other !== node || watch !== undefined);
    if (candidates.length > 0) {
      const asked = random.pick(candidates).process!;
      const { cluster: members, membership } = asked.store!;
      let outcome: 'removed' | 'failed' | undefined;
      members.remove(id).then(
        () => (outcome = 'removed'),
        (error: unknown) => {
          outcome = 'failed';
          if (!(error instanceof EtcdError) && !asked.dead && !asked.stopping) cluster.fail(error);
        },
      );
      while (outcome === undefined && !asked.dead) {
        if (membership.configuration.members.some((member) => member.id === id)) watch?.(asked);
        await cluster.sleep(LOOK_MS);
      }
      if (outcome === 'removed') return true;
    }
    await cluster.sleep(200 + random.float() * 600);
  }
  return false;
}

/**
 * Removes a member that serves clients. If those who got the command heard from it all the time, the
 * remaining members must hold every write that it has acknowledged, up to the end of its process.
 */
export async function removeUnderWrites(
  cluster: SimCluster,
  node: SimNode,
  random: SimRandom,
): Promise<void> {
  const logs = new Set(node.disk.logs);
  const records = () => [...logs].flatMap((log) => cluster.registry.logs.get(log) ?? []);
  const excused = new Set(records().filter(({ mayBeLost }) => mayBeLost));
  let wasInReach = true;
  const watch = ({ program, replication, store }: SimProcess): void => {
    for (const log of node.disk.logs) logs.add(log);
    wasInReach &&= program === present && !node.outdated;
    if (store!.self.slot === node.slot) return;
    wasInReach &&= replication!.reachable(node.slot) && replication!.awayMs(node.slot) < limits.relay_ms;
  };
  cluster.background(() => writeInBurst(cluster, node));
  if (!(await removeMember(cluster, node, random, watch))) return;
  await cluster.sleep(AFTERMATH_MS);
  // A member that was out of reach, and has restarted, may have joined again and salvaged its writes.
  const listsNode = ({ process }: SimNode): boolean =>
    process?.store?.membership.configuration.members.some(({ slot }) => slot === node.slot) === true;
  if (!wasInReach && cluster.nodes.every(listsNode)) return;
  node.leave();
  if (!wasInReach) return;
  for (const { log, lamport } of records().filter((record) => record.acknowledged && !excused.has(record)))
    check(
      cluster.nodes.some((other) => other.everHeld(log) >= lamport),
      () =>
        `${node.name} has acknowledged ${logName(log)} up to ${lamport}, and that was lost by its removal`,
    );
  cluster.counters.add('check removed under writes');
}

/** The other clients seldom write in the few milliseconds that a removal takes. */
async function writeInBurst(cluster: SimCluster, node: SimNode): Promise<void> {
  const client = new ClientSession(cluster, `burst${cluster.clock.monotonicMs()}`);
  for (let n = 0; n < BURST_WRITES && cluster.busy && node.serving; n++) {
    const to = targetOf(node);
    await put(client, to).catch((error: unknown) => {
      if (to.process.serving && !(error instanceof EtcdError)) throw error;
    });
  }
}

/** Removes one member under writes, at the first chance after a random time. */
export async function removeOnceSteady(cluster: SimCluster): Promise<void> {
  const random = cluster.random.fork('removal under writes');
  await cluster.sleep((random.float() * cluster.busyMs) / 2);
  while (cluster.busy && !(cluster.steady && cluster.nodes.length >= 3)) await cluster.sleep(50);
  if (!cluster.busy) return;
  cluster.removing = true;
  cluster.counters.add('fault removal under writes');
  await removeUnderWrites(cluster, random.pick(cluster.serving), random);
  cluster.removing = false;
}
