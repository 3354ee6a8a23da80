/** Metrics of replication. */
import type { PeerStats } from '../../replication/gossip/types.ts';
import type { MetricName } from './definitions.ts';
import { Histogram, type MetricRegistry } from './metrics.ts';

/** Metrics that have a series for each peer. */
const peerMetricValues: Partial<Record<MetricName, (peer: PeerStats) => number>> = {
  edgestore_peer_connected: (peer) => (peer.connected ? 1 : 0),
  edgestore_peer_away_seconds: (peer) => peer.awayMs / 1000,
  edgestore_peer_reconnects_total: (peer) => Math.max(0, peer.connects - 1),
  edgestore_peer_dial_failures_total: (peer) => peer.dialFailures,
  edgestore_peer_refusals_total: (peer) => peer.refusals,
  edgestore_peer_round_trip_seconds: (peer) => peer.rttMs / 1000,
  edgestore_clock_skew_seconds: (peer) => peer.clockSkewMs / 1000,
  edgestore_replication_lag_seconds: (peer) => peer.lagMs / 1000,
  edgestore_replication_unacked_ops: (peer) => peer.unackedRecords,
  edgestore_replication_unacked_bytes: (peer) => peer.unackedBytes,
  edgestore_peer_buffered_bytes: (peer) => peer.bufferedBytes,
  edgestore_peer_bandwidth_bytes: (peer) => peer.bandwidth,
  edgestore_peer_overflows_total: (peer) => peer.overflows,
  edgestore_deltas_sent_total: (peer) => peer.framesSent,
  edgestore_deltas_forwarded_total: () => 0,
  edgestore_deltas_received_total: (peer) => peer.framesReceived,
  edgestore_deltas_applied_total: (peer) => peer.framesApplied,
  edgestore_deltas_duplicate_total: (peer) => peer.framesKnown,
  edgestore_deltas_gap_total: (peer) => peer.framesGap,
  etcd_network_peer_sent_bytes_total: (peer) => peer.bytesSent,
  etcd_network_peer_received_bytes_total: (peer) => peer.bytesReceived,
  etcd_network_peer_sent_failures_total: (peer) => peer.dialFailures + peer.refusals + peer.overflows,
  etcd_network_peer_received_failures_total: (peer) => peer.connects - Number(peer.connected),
  edgestore_antientropy_runs_total: (peer) => peer.pullsDone,
  edgestore_full_syncs_total: (peer) => peer.fullSyncs,
  edgestore_peer_read_timeouts_total: (peer) => peer.readTimeouts,
  edgestore_digest_mismatch_total: (peer) => peer.digestMismatches,
};

/** @param peers called at each scrape */
export function peerMetrics(metrics: MetricRegistry, peers: () => Iterable<PeerStats>): void {
  for (const [name, value] of Object.entries(peerMetricValues)) {
    metrics.readEach(name as MetricName, () =>
      Array.from(peers(), (peer) => [[peer.name], value(peer)] as const),
    );
  }
  roundTripMetric(metrics, peers);
}

/** Sampled at each scrape, because a metered link has too few pings for a quantile over minutes. */
function roundTripMetric(metrics: MetricRegistry, peers: () => Iterable<PeerStats>): void {
  const metric = 'etcd_network_peer_round_trip_time_seconds';
  let byPeer = new Map<string, Histogram>();
  metrics.histograms(metric, () => {
    const earlier = byPeer;
    byPeer = new Map();
    for (const { name, connected, rttMs } of peers()) {
      const histogram = earlier.get(name) ?? new Histogram(metrics.bounds(metric));
      if (connected && rttMs > 0) histogram.observe(rttMs / 1000);
      byPeer.set(name, histogram);
    }
    return Array.from(byPeer, ([name, histogram]) => [[name], histogram] as const);
  });
}

/** The state of replication as a whole. */
export interface ReplicationFigures {
  /** Local transactions that no other replica has reported as durable; null: there is no other replica. */
  readonly singleCopy: { readonly records: number; readonly ageMs: number } | null;
  readonly frontierAgeMs: number;
  /** Age of the oldest write of a connected peer that is not durable here. */
  readonly behindMs: number;
  readonly tombstones: number;
}

/** @param figures called at each scrape */
export function replicationMetrics(metrics: MetricRegistry, figures: () => ReplicationFigures): void {
  const singleCopy = (
    name: MetricName,
    value: (writes: NonNullable<ReplicationFigures['singleCopy']>) => number,
  ): void =>
    metrics.readEach(name, () => {
      const writes = figures().singleCopy;
      return writes === null ? [] : [[[], value(writes)]];
    });
  singleCopy('edgestore_single_copy_ops', ({ records }) => records);
  singleCopy('edgestore_single_copy_seconds', ({ ageMs }) => ageMs / 1000);
  metrics.read('edgestore_behind_seconds', () => figures().behindMs / 1000);
  metrics.read('edgestore_gc_frontier_age_seconds', () => figures().frontierAgeMs / 1000);
  metrics.read('edgestore_tombstones', () => figures().tombstones);
}
