/** The figures of a replica that `edgestore status` shows, read from its metrics. */
import type { MetricName } from '../server/metrics/definitions.ts';
import { parseExposition, type ScrapedSeries } from './exposition.ts';

/** A peer, as one replica sees it. */
export interface PeerLink {
  readonly peer: string;
  readonly connected: boolean;
  /** Age of the oldest local write that the peer has not reported as durable. */
  readonly lagSeconds: number;
  readonly unackedWrites: number;
}

/** A replica that is still starting has only some of them. */
export interface ReplicaFigures {
  readonly name?: string;
  readonly slot?: number;
  readonly clusterId?: string;
  readonly memberId?: string;
  readonly version?: string;
  readonly etcdVersion?: string;
  readonly revision?: number;
  readonly keys?: number;
  readonly dbSizeBytes?: number;
  readonly dbInUseBytes?: number;
  readonly serving?: boolean;
  /** Only in a group. */
  readonly isPrimary?: boolean;
  readonly alarms: readonly string[];
  readonly links: readonly PeerLink[];
}

/** @param page the text of /metrics */
export function parseFigures(page: string): ReplicaFigures {
  const series = parseExposition(page);
  const all = (name: MetricName): ScrapedSeries[] => series.filter((one) => one.name === name);
  const value = (name: MetricName): number | undefined => all(name)[0]?.value;
  const label = (name: MetricName, labelName: string): string | undefined => all(name)[0]?.labels[labelName];
  const ofPeer = (name: MetricName, peer: string): number =>
    all(name).find(({ labels }) => labels['peer'] === peer)?.value ?? 0;

  const slot = label('edgestore_replica_info', 'slot');
  const hasLeader = value('etcd_server_has_leader');
  const figures: { [K in keyof ReplicaFigures]: ReplicaFigures[K] | undefined } = {
    name: label('edgestore_replica_info', 'name'),
    slot: slot === undefined ? undefined : Number(slot),
    clusterId: label('edgestore_replica_info', 'cluster_id'),
    memberId: label('etcd_server_id', 'server_id'),
    version: label('edgestore_build_info', 'version'),
    etcdVersion: label('etcd_server_version', 'server_version'),
    revision: value('etcd_debugging_mvcc_current_revision'),
    keys: value('etcd_debugging_mvcc_keys_total'),
    dbSizeBytes: value('etcd_mvcc_db_total_size_in_bytes'),
    dbInUseBytes: value('etcd_mvcc_db_total_size_in_use_in_bytes'),
    serving:
      hasLeader === undefined
        ? undefined
        : hasLeader === 1 || value('edgestore_group_serving_without_majority') === 1,
    isPrimary: (value('edgestore_group_members') ?? 0) > 0 ? value('etcd_server_is_leader') === 1 : undefined,
    alarms: all('edgestore_alarm')
      .filter((alarm) => alarm.value === 1)
      .map(({ labels }) => labels['type'] ?? ''),
    links: all('edgestore_peer_connected')
      .map(({ labels: { peer = '' }, value: connected }) => ({
        peer,
        connected: connected === 1,
        lagSeconds: ofPeer('edgestore_replication_lag_seconds', peer),
        unackedWrites: ofPeer('edgestore_replication_unacked_ops', peer),
      }))
      .sort((a, b) => (a.peer < b.peer ? -1 : 1)),
  };
  return Object.fromEntries(
    Object.entries(figures).filter(([, figure]) => figure !== undefined),
  ) as unknown as ReplicaFigures;
}

/** The largest lag of any peer; 0 without peers. */
export const maxLagSeconds = ({ links }: Pick<ReplicaFigures, 'links'>): number =>
  Math.max(0, ...links.map(({ lagSeconds }) => lagSeconds));
