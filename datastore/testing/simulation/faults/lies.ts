/**
 * False messages at the peer port, from a member and from a stranger. None of them may end a process, move
 * the revision counter, or lose a write (protocol rule 25).
 */
import { Storage } from '../../../disk/tables/storage.ts';
import { limits } from '../../../base/limits.ts';
import { decodeMessage, encodeMessage } from '../../../replication/gossip/wire.ts';
import { encodeConfiguration } from '../../../replication/membership/codec.ts';
import { encodeFrame, FrameKind, type Frame } from '../../../replication/log/frame.ts';
import { LogDoc } from '../../../replication/log/log-doc.ts';
import { RecordWriter } from '../../../replication/log/record.ts';
import { logId, Space, type LogId } from '../../../replication/types.ts';
import type { SimRandom } from '../../sim-random.ts';
import { check } from '../checks/violation.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import { peerUrl } from '../cluster/node-settings.ts';
import type { SimNode } from '../cluster/node.ts';

const STRANGER_SLOT = 200;
const FORGED_LOG = logId(STRANGER_SLOT, 1);

function pushed(sender: LogId, contents: Partial<Frame>): Uint8Array {
  const empty = { dependencies: new Map(), updates: [], retired: new Map(), digests: new Map(), reports: [] };
  const frame = encodeFrame({ kind: FrameKind.push, sender, newestRetirement: 0, ...empty, ...contents });
  return encodeMessage({ type: 'frames', ackWanted: false, frames: [frame] });
}

/** If a replica applies it, its observer finds a record that no replica has committed. */
function forgedUpdate(lamport: number): Frame['updates'][number] {
  const storage = new Storage();
  const doc = new LogDoc(FORGED_LOG, storage);
  doc.takeOwnership();
  const write = { space: Space.client, key: 'forged', value: new Uint8Array(1), lease: 0n };
  const record = new RecordWriter().encode({ lamport, log: FORGED_LOG }, 0, new Map(), [write]);
  return doc.write([storage.addRecord(record)], [], lamport);
}

const FAR = { clock: 2 ** 30, lamport: 1 };

const LIES = {
  'random bytes': (_liar, _victim, random) => random.bytes(random.below(64)),
  'damaged update': (liar) => {
    const update = forgedUpdate(1);
    return pushed(liar, { updates: [{ ...update, update: update.update.subarray(0, -9) }] });
  },
  'false sender': () => pushed(FORGED_LOG, { updates: [forgedUpdate(1)] }),
  'counter at its end': (liar) => pushed(liar, { updates: [forgedUpdate(limits.lamport_max - 2)] }),
  'false dependency': (liar) => pushed(liar, { dependencies: new Map([[FORGED_LOG, FAR]]) }),
  'false dependency on the victim': (liar, victim) =>
    pushed(liar, { dependencies: new Map([[victim, FAR]]) }),
  'false report': (liar, victim) => {
    const held = new Map([[victim, FAR]]);
    return pushed(liar, {
      reports: [{ log: liar, sequence: 0, configNumber: 0, newestRetirement: 0, held }],
    });
  },
} satisfies Record<string, (liar: LogId, victim: LogId, random: SimRandom) => Uint8Array>;

export type Lie = keyof typeof LIES;
export const lies = Object.keys(LIES) as Lie[];

/** Puts a false message on the link from one member to another. */
export function tellLie(cluster: SimCluster, lie: Lie, liar: SimNode, victim: SimNode): void {
  if (liar === victim || !liar.serving || !victim.serving) return;
  // In a member's first report these are believed. Then enough members must remain to admit the victim again.
  if (
    (lie === 'false report' || lie === 'false dependency on the victim') &&
    (!cluster.steady || cluster.nodes.length < 3)
  )
    return;
  const logOf = (node: SimNode): LogId => node.process!.store!.replica.log;
  cluster.counters.add(`fault lie: ${lie}`);
  cluster.trace.add(liar.name, `lies to ${victim.name}: ${lie}`);
  cluster.net.inject(liar.host, victim.host, LIES[lie](logOf(liar), logOf(victim), cluster.random));
}

/** Connects without the cluster's secret, and sends a configuration without any members. */
export async function intrude(cluster: SimCluster, victim: SimNode): Promise<void> {
  const link = await cluster.net
    .machine('stranger')
    .dial(peerUrl(victim.host))
    .catch(() => null);
  if (link === null) return;
  cluster.counters.add('fault stranger');
  link.onMessage = (bytes) =>
    check(false, () => `${victim.name} sent a ${decodeMessage(bytes).type} message to a stranger`);
  const bytes = encodeConfiguration({ number: limits.forced_numbers, members: [], removed: [] });
  link.send(encodeMessage({ type: 'config', bytes }));
}
