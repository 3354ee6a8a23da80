/** Metrics of the store, its watchers, its leases and the server as a whole. */
import type { GroupStatus } from '../../group/status.ts';
import type { MetricName } from './definitions.ts';
import type { MetricRegistry } from './metrics.ts';

/** The state of one replica at a scrape. */
export interface StoreFigures {
  readonly totalBytes: number;
  readonly usedBytes: number;
  readonly quotaBytes: number;
  readonly diskBytes: number;
  readonly keys: number;
  readonly puts: number;
  readonly deletes: number;
  /** By key prefix. */
  readonly writtenBytes: Iterable<readonly [string, number]>;
  readonly revision: number;
  readonly compactRevision: number;
  readonly leases: number;
  readonly watchers: number;
  readonly watchStreams: number;
  readonly slowWatchers: number;
  readonly pendingEvents: number;
  readonly eventsSent: number;
  /** Writes that lost to a concurrent write. */
  readonly conflicts: readonly { readonly kind: string; readonly rule: string; readonly count: number }[];
  readonly lostSwaps: number;
  readonly needingPerson: number;
  readonly connections: number;
  readonly calls: number;
  readonly clientMemoryBytes: number;
  /** Those that are raised on this replica, by etcd's names (NOSPACE). */
  readonly alarms: readonly string[];
  readonly serving: boolean;
  readonly group?: GroupStatus | null;
  readonly isLearner?: boolean;
  readonly primaryChanges?: number;
  readonly servesWithoutMajority?: boolean;
  readonly recentSplits?: number;
  /** 0: serving, 1: draining, 2: drained. */
  readonly drainState: number;
  /** Keys with siblings. */
  readonly mergePending: number;
  readonly keptDeletionsRatio: number;
  readonly damagedRecords: number;
}

const storeMetricValues: Partial<Record<MetricName, (figures: StoreFigures) => number>> = {
  etcd_mvcc_db_total_size_in_bytes: ({ totalBytes }) => totalBytes,
  etcd_mvcc_db_total_size_in_use_in_bytes: ({ usedBytes }) => usedBytes,
  etcd_server_quota_backend_bytes: ({ quotaBytes }) => quotaBytes,
  edgestore_disk_bytes: ({ diskBytes }) => diskBytes,
  etcd_debugging_mvcc_keys_total: ({ keys }) => keys,
  etcd_mvcc_put_total: ({ puts }) => puts,
  etcd_mvcc_delete_total: ({ deletes }) => deletes,
  etcd_debugging_mvcc_current_revision: ({ revision }) => revision,
  etcd_debugging_mvcc_compact_revision: ({ compactRevision }) => compactRevision,
  edgestore_leases: ({ leases }) => leases,
  etcd_debugging_mvcc_watcher_total: ({ watchers }) => watchers,
  etcd_debugging_mvcc_watch_stream_total: ({ watchStreams }) => watchStreams,
  etcd_debugging_mvcc_slow_watcher_total: ({ slowWatchers }) => slowWatchers,
  etcd_debugging_mvcc_pending_events_total: ({ pendingEvents }) => pendingEvents,
  etcd_debugging_mvcc_events_total: ({ eventsSent }) => eventsSent,
  edgestore_client_connections: ({ connections }) => connections,
  edgestore_calls_in_flight: ({ calls }) => calls,
  edgestore_client_memory_bytes: ({ clientMemoryBytes }) => clientMemoryBytes,
  edgestore_drain_state: ({ drainState }) => drainState,
  edgestore_merge_pending_keys: ({ mergePending }) => mergePending,
  edgestore_lost_compare_and_swaps_total: ({ lostSwaps }) => lostSwaps,
  edgestore_lost_writes_total: ({ conflicts }) => conflicts.reduce((sum, { count }) => sum + count, 0),
  edgestore_conflicts_needing_person: ({ needingPerson }) => needingPerson,
  edgestore_kept_deletions_ratio: ({ keptDeletionsRatio }) => keptDeletionsRatio,
  edgestore_damaged_records: ({ damagedRecords }) => damagedRecords,
  etcd_server_has_leader: ({ serving, group }) =>
    Number(serving && group?.primary !== null && group?.hasMajority !== false),
  etcd_server_is_leader: ({ serving, group }) => Number(group ? group.role === 'primary' : serving),
  etcd_server_is_learner: ({ isLearner = false }) => Number(isLearner),
  etcd_server_leader_changes_seen_total: ({ primaryChanges = 0 }) => primaryChanges,
  edgestore_group_members: ({ group }) => group?.members.length ?? 0,
  edgestore_group_members_in_reach: ({ group }) =>
    group?.members.filter(({ inReach }) => inReach).length ?? 0,
  edgestore_group_split: ({ group }) => Number(group?.split === true),
  edgestore_group_no_failover: ({ group }) => Number(typeof group?.witness?.problem === 'string'),
  edgestore_group_serving_without_majority: ({ servesWithoutMajority = false }) =>
    Number(servesWithoutMajority),
  edgestore_group_recent_splits: ({ recentSplits = 0 }) => recentSplits,
};

export function storeMetrics(metrics: MetricRegistry, figures: () => StoreFigures): void {
  for (const [name, value] of Object.entries(storeMetricValues))
    metrics.read(name as MetricName, () => value(figures()));
  metrics.readEach('edgestore_merge_conflicts_total', () =>
    Array.from(figures().conflicts, ({ kind, rule, count }) => [[kind, rule], count] as const),
  );
  metrics.readEach('edgestore_written_bytes_total', () =>
    Array.from(figures().writtenBytes, ([prefix, bytes]) => [[prefix], bytes] as const),
  );
  metrics.readEach('edgestore_alarm', () => figures().alarms.map((type) => [[type], 1] as const));
}

export interface IdentityLabels {
  readonly name: string;
  readonly slot: number;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly version: string;
  readonly etcdVersion: string;
  readonly nodeVersion: string;
}

export function identityMetrics(metrics: MetricRegistry, identity: IdentityLabels): void {
  metrics.info('etcd_server_version', identity.etcdVersion);
  metrics.info('etcd_cluster_version', identity.etcdVersion.split('.', 2).join('.'));
  metrics.info('etcd_server_id', identity.memberId.toString(16));
  metrics.info('edgestore_build_info', identity.version, identity.nodeVersion);
  metrics.info(
    'edgestore_replica_info',
    identity.name,
    String(identity.slot),
    identity.clusterId.toString(16),
  );
}
