/** Measures what replicas send and how busy they are, at rest and while one client writes. */
import { SimCluster } from './cluster/cluster.ts';
import type { SimNode } from './cluster/node.ts';
import { defaultOptions } from './cluster/options.ts';
import { noBug } from './cluster/planted-bug.ts';
import { Counters } from './counters.ts';

export interface Traffic {
  /** Sent by each replica, without the headers of WebSocket and TCP. */
  readonly bytesPerS: number;
  /** The most that one replica has sent. */
  readonly highestBytesPerS: number;
  readonly messagesPerS: number;
  /** Processor time of each replica, as a share of one core. The simulation itself is included. */
  readonly busy: number;
}

const START_MS = 60_000;
/** By then the replicas have agreed on the first configuration, and know each other's reports. */
const SETTLE_MS = 15_000;
export const WRITES_PER_S = 10;
export const VALUE_BYTES = 64;

const sentBy = (node: SimNode): number =>
  node.process!.replication!.gossip.stats().reduce((sum, { bytesSent }) => sum + bytesSent, 0);

/** @param seconds the duration of each measurement */
export async function measureTraffic(
  replicas: number,
  seconds: number,
  valueOf = (n: number): string => String(n).padEnd(VALUE_BYTES, '.'),
): Promise<{ readonly atRest: Traffic; readonly oneWriter: Traffic }> {
  const cluster = new SimCluster({ seed: 1, counters: new Counters(), bug: noBug, print: null }, replicas);
  Object.assign(cluster.options, defaultOptions);
  for (const node of cluster.nodes) node.start();
  await cluster.waitUntil(
    () => cluster.serving.length === replicas,
    START_MS,
    () => 'not all replicas serve',
  );
  await cluster.advance(SETTLE_MS);
  const measure = async (write: (n: number) => void): Promise<Traffic> => {
    const before = { ...cluster.net.stats };
    const sentBefore = cluster.nodes.map(sentBy);
    const cpu = process.cpuUsage();
    for (let n = 0; n < seconds * WRITES_PER_S; n++) {
      write(n);
      await cluster.advance(1_000 / WRITES_PER_S);
    }
    const { user, system } = process.cpuUsage(cpu);
    const { stats } = cluster.net;
    return {
      bytesPerS: (stats.bytes - before.bytes) / seconds / replicas,
      highestBytesPerS: Math.max(...cluster.nodes.map((node, i) => sentBy(node) - sentBefore[i]!)) / seconds,
      messagesPerS: (stats.messages - before.messages) / seconds / replicas,
      busy: (user + system) / 1e6 / seconds / replicas,
    };
  };
  const { kv } = cluster.nodes[0]!.process!.store!;
  const atRest = await measure(() => {});
  const put = (n: number): void =>
    cluster.background(async () => {
      const options = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
      await kv.put({ key: `k${n % 10}`, value: Buffer.from(valueOf(n)), ...options });
    });
  const oneWriter = await measure(put);
  cluster.busy = false;
  return { atRest, oneWriter };
}
