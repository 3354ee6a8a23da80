/** What the scenarios with metered links share. */
import { leaseObject, type LeaseFields } from '../../lease-object.ts';
import { putRequest } from '../clients/requests.ts';
import { ScriptedCluster, type ScriptOptions } from './scripted-cluster.ts';

/** For a message to cross a simulated link and reach the disk. */
export const TRANSIT_MS = 500;

/** The links of r0 are metered, although only the other replicas have a flag that names their peer. */
export async function start(options: ScriptOptions = {}, bytesPerS = 10_000): Promise<ScriptedCluster> {
  const peerBandwidths = [{ name: 'r0', bytesPerS }];
  const cluster = await ScriptedCluster.start({ replicas: 2, peerBandwidths, ...options });
  await cluster.advance(20_000);
  return cluster;
}

export async function put(
  cluster: ScriptedCluster,
  index: number,
  key: string,
  value: Uint8Array,
): Promise<void> {
  await cluster.answer(cluster.node(index).process!.endpoint.kv.put(putRequest(key, value, 0n)));
}

/** @returns how long it takes until all replicas show the write */
export async function arrivalMs(
  cluster: ScriptedCluster,
  key: string,
  value: Uint8Array,
  writer = 0,
): Promise<number> {
  const startMs = cluster.clock.monotonicMs();
  await put(cluster, writer, key, value);
  await cluster.everywhere('lacks the write', ({ keyspace }) => {
    const found = keyspace.get(key);
    return found !== null && Buffer.compare(found.value, value) === 0;
  });
  return cluster.clock.monotonicMs() - startMs;
}

export const renewal = (cluster: ScriptedCluster, lease: Omit<LeaseFields, 'renewedMs'>) =>
  [`/registry/leases/${lease.name}`, leaseObject({ ...lease, renewedMs: cluster.clock.wallMs() })] as const;

export const peersOf = (cluster: ScriptedCluster, index: number) =>
  cluster.node(index).process!.replication!.peers();
