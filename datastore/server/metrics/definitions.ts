/**
 * Every metric. The registry, docs/reference/metrics.md and the tests are made from this table. To add a
 * metric, add an entry and provide its value in the file for its subject. A metric that means the same as in
 * etcd has the name that etcd gives it, so that dashboards and alerts for etcd work.
 */
import { oneLine } from '../../base/text.ts';

export interface MetricDefinition {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly labels: readonly string[];
  /** Of a histogram: the upper bounds, ascending, without +Inf. */
  readonly buckets?: readonly number[];
  readonly group: MetricGroup;
}

export const metricGroups = [
  'gRPC',
  'Store',
  'Watch',
  'Lease',
  'Disk',
  'Replication',
  'Server',
  'Fleet',
  'Gateway',
] as const;
export type MetricGroup = (typeof metricGroups)[number];

const exponentialBuckets = (start: number, factor: number, count: number): number[] =>
  Array.from({ length: count }, (_, i) => start * factor ** i);
/** The same buckets as in etcd, so that quantiles compare. */
const RPC_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
const DISK_SECONDS = exponentialBuckets(0.001, 2, 14);

type Entry = readonly [
  type: MetricDefinition['type'],
  help: string,
  labels?: readonly string[],
  buckets?: readonly number[],
];

function grouped<const Entries extends Record<string, Entry>>(
  group: MetricGroup,
  entries: Entries,
): Record<keyof Entries, MetricDefinition> {
  const definitions = Object.entries(entries).map(([name, [type, help, labels = [], buckets]]) => [
    name,
    { name, type, help: oneLine(help), labels, group, ...(buckets === undefined ? {} : { buckets }) },
  ]);
  return Object.fromEntries(definitions) as Record<keyof Entries, MetricDefinition>;
}

/** In the order of etcd, for scripts that search the text. */
const METHOD = ['grpc_method', 'grpc_service', 'grpc_type'];
const PEER = ['peer'];
const SITE = ['site'];

export const metricDefinitions = {
  ...grouped('gRPC', {
    grpc_server_started_total: ['counter', 'RPCs started.', METHOD],
    grpc_server_handled_total: ['counter', 'RPCs completed, by status code.', ['grpc_code', ...METHOD]],
    grpc_server_msg_received_total: ['counter', 'Messages received from clients.', METHOD],
    grpc_server_msg_sent_total: ['counter', 'Messages sent to clients.', METHOD],
    grpc_server_handling_seconds: [
      'histogram',
      'Duration of RPCs in seconds. Only with --metrics extensive.',
      METHOD,
      RPC_SECONDS,
    ],
    edgestore_client_connections: ['gauge', 'Open client connections that use gRPC.'],
    edgestore_calls_in_flight: ['gauge', 'RPCs in progress, including watches.'],
    edgestore_client_memory_bytes: [
      'gauge',
      'Memory for incomplete or waiting requests and for responses that clients have not read yet, in bytes.',
    ],
    etcd_network_client_grpc_received_bytes_total: [
      'counter',
      'Bytes of gRPC messages received from clients.',
    ],
    etcd_network_client_grpc_sent_bytes_total: ['counter', 'Bytes of gRPC messages sent to clients.'],
  }),
  ...grouped('Store', {
    etcd_mvcc_db_total_size_in_bytes: [
      'gauge',
      'Size of the files in the data directory, in bytes. A checkpoint or defragmentation reduces it.',
    ],
    etcd_mvcc_db_total_size_in_use_in_bytes: [
      'gauge',
      `
        Size of all keys and values in bytes, with their history since the last compaction. The quota limits
        this size.`,
    ],
    etcd_server_quota_backend_bytes: ['gauge', 'Size of the store in bytes above which writes are rejected.'],
    etcd_debugging_mvcc_keys_total: ['gauge', 'Keys in the store.'],
    etcd_mvcc_range_total: ['counter', 'Range requests that this replica has answered.'],
    etcd_mvcc_txn_total: ['counter', 'Txn requests that this replica has answered.'],
    etcd_mvcc_put_total: ['counter', 'Keys that clients of this replica have put.'],
    etcd_mvcc_delete_total: ['counter', 'Keys that clients of this replica have deleted.'],
    etcd_debugging_mvcc_current_revision: ['gauge', 'Current revision. Every replica has its own revisions.'],
    etcd_debugging_mvcc_compact_revision: ['gauge', 'Revision of the last compaction.'],
    edgestore_alarm: ['gauge', '1 while the alarm is raised on this replica.', ['type']],
  }),
  ...grouped('Watch', {
    etcd_debugging_mvcc_watcher_total: ['gauge', 'Watchers.'],
    etcd_debugging_mvcc_watch_stream_total: ['gauge', 'Watch streams.'],
    etcd_debugging_mvcc_slow_watcher_total: [
      'gauge',
      'Watchers that do not keep up and therefore read from the history.',
    ],
    etcd_debugging_mvcc_events_total: ['counter', 'Events sent to watchers.'],
    etcd_debugging_mvcc_pending_events_total: ['gauge', 'Events that wait to be sent to watchers.'],
  }),
  ...grouped('Lease', {
    edgestore_leases: ['gauge', 'Leases known to this replica.'],
  }),
  ...grouped('Disk', {
    etcd_disk_wal_fsync_duration_seconds: [
      'histogram',
      'Duration of fdatasync on the journal, in seconds.',
      [],
      DISK_SECONDS,
    ],
    etcd_disk_wal_write_bytes_total: ['counter', 'Bytes written to the journal.'],
    etcd_disk_backend_commit_duration_seconds: [
      'histogram',
      'Time in seconds from handing entries to the journal until they are on stable storage.',
      [],
      DISK_SECONDS,
    ],
    edgestore_snapshot_duration_seconds: [
      'histogram',
      'Time to make a checkpoint, in seconds. The replica serves clients meanwhile.',
      [],
      exponentialBuckets(0.01, 2, 17),
    ],
    edgestore_snapshot_bytes: ['gauge', 'Size in bytes of the last checkpoint that this process has made.'],
    edgestore_disk_bytes: ['gauge', 'Size of the records and checkpoints on disk, in bytes.'],
    edgestore_damaged_records: ['gauge', 'Records that are needed, but cannot be read.'],
  }),
  ...grouped('Replication', {
    edgestore_peer_connected: ['gauge', '1 while the peer is connected.', PEER],
    edgestore_peer_away_seconds: [
      'gauge',
      `
        Time since anything was heard of the peer, directly or through other replicas, in seconds. At a
        replica with a metered link, the first 8 s do not count.`,
      PEER,
    ],
    edgestore_peer_reconnects_total: ['counter', 'Connections to the peer after the first one.', PEER],
    edgestore_peer_dial_failures_total: ['counter', 'Failed attempts to connect to the peer.', PEER],
    edgestore_peer_refusals_total: [
      'counter',
      'Connections to the peer that either side rejected in the handshake.',
      PEER,
    ],
    edgestore_peer_round_trip_seconds: ['gauge', 'Last round-trip time to the peer, in seconds.', PEER],
    edgestore_clock_skew_seconds: [
      'gauge',
      `
        Wall clock of the peer minus the local one, in seconds. Replication does not depend on clocks;
        comparing logs does.`,
      PEER,
    ],
    edgestore_replication_lag_seconds: [
      'gauge',
      `
        Age in seconds of the oldest local write that the peer has not reported as durable. On a metered link,
        the 16 s that a heartbeat and its acknowledgement may wait do not count.`,
      PEER,
    ],
    edgestore_replication_unacked_ops: [
      'gauge',
      'Local transactions that the peer has not reported as durable.',
      PEER,
    ],
    edgestore_replication_unacked_bytes: [
      'gauge',
      'Size in bytes of the local transactions that the peer has not reported as durable.',
      PEER,
    ],
    edgestore_single_copy_ops: [
      'gauge',
      `
        Local transactions that no other replica has reported as durable. They are lost if this disk is lost.
        Absent if there is no other replica.`,
    ],
    edgestore_single_copy_seconds: [
      'gauge',
      `
        Age in seconds of the oldest local transaction that no other replica has reported as durable. Absent
        if there is no other replica.`,
    ],
    edgestore_convergence_seconds: [
      'histogram',
      `
        Time in seconds from the commit of a transaction at a connected peer until it is visible here,
        corrected for the clock skew. At most ten transactions a second are measured; after an interruption,
        the oldest one that was missing.`,
      [],
      exponentialBuckets(0.001, 2, 22),
    ],
    edgestore_peer_buffered_bytes: ['gauge', 'Bytes that wait to be sent to the peer.', PEER],
    edgestore_peer_bandwidth_bytes: [
      'gauge',
      'Bytes per second that a metered link to the peer may carry; 0 for other links.',
      PEER,
    ],
    edgestore_written_bytes_total: [
      'counter',
      `
        Bytes of keys and values that clients of this replica have written, and that are sent to every peer,
        before compression. The prefix is that of a Kubernetes resource, like /registry/pods/, or 'other'.`,
      ['prefix'],
    ],
    edgestore_peer_overflows_total: [
      'counter',
      'Send queues dropped because the peer did not keep up. Anti-entropy transfers what the peer missed.',
      PEER,
    ],
    edgestore_peer_read_timeouts_total: [
      'counter',
      `
        How often linearizable reads have stopped waiting for the peer, because it did not respond or its
        writes did not arrive in time. They continue without its latest writes until it has caught up.`,
      PEER,
    ],
    edgestore_deltas_sent_total: ['counter', 'Frames sent to the peer.', PEER],
    edgestore_deltas_forwarded_total: ['counter', 'Always 0: each member sends its own frames.', PEER],
    edgestore_deltas_received_total: ['counter', 'Frames received from the peer.', PEER],
    edgestore_deltas_applied_total: ['counter', 'Frames from the peer that contained new data.', PEER],
    edgestore_deltas_duplicate_total: ['counter', 'Frames from the peer that contained no new data.', PEER],
    edgestore_deltas_gap_total: [
      'counter',
      `
        Frames from the peer that were not applied because an earlier one was missing.
        Anti-entropy requests them.`,
      PEER,
    ],
    etcd_network_peer_round_trip_time_seconds: [
      'histogram',
      'Round-trip time to the peer, in seconds. Each scrape adds the latest measurement.',
      ['To'],
      exponentialBuckets(0.0001, 2, 16),
    ],
    etcd_network_peer_sent_failures_total: [
      'counter',
      'Connections to the peer that failed or were rejected, and queues for it that were dropped.',
      ['To'],
    ],
    etcd_network_peer_received_failures_total: ['counter', 'Links to the peer that have ended.', ['From']],
    etcd_network_peer_sent_bytes_total: ['counter', 'Bytes sent to the peer.', ['To']],
    etcd_network_peer_received_bytes_total: ['counter', 'Bytes received from the peer.', ['From']],
    edgestore_conflicts_needing_person: [
      'gauge',
      'Objects that a person must put right after a reconnection.',
    ],
    edgestore_lost_compare_and_swaps_total: [
      'counter',
      'Conditional writes of a plain key that lost to a concurrent one, although both had succeeded.',
    ],
    edgestore_merge_conflicts_total: [
      'counter',
      `
        Writes that lost to a concurrent write, in whole or in part. The kind is that of the Kubernetes
        object, 'opaque' for other values, or 'system' for the state of the cluster. The rules are listed in
        docs/merging.md.`,
      ['kind', 'rule'],
    ],
    edgestore_lost_writes_total: [
      'counter',
      `
        The sum of edgestore_merge_conflicts_total. Use it for rates: a series of that metric appears only with
        its first conflicts, which a rate misses.`,
    ],
    edgestore_merge_pending_keys: [
      'gauge',
      `
        Keys with siblings, that is with concurrent writes. Clients see the merged value; it is written once
        every replica has all siblings.`,
    ],
    edgestore_antientropy_runs_total: ['counter', 'Completed anti-entropy requests to the peer.', PEER],
    edgestore_full_syncs_total: ['counter', 'Transfers of the complete state to the peer.', PEER],
    edgestore_tombstones: ['gauge', 'Deletions that are kept until every replica has them.'],
    edgestore_kept_deletions_ratio: [
      'gauge',
      `
      Memory of the deletions that are kept for a missing member, as a share of its limit. At 1, new keys and
      leases are refused. 0 if no member is missing.`,
    ],
    edgestore_gc_frontier_age_seconds: [
      'gauge',
      `
        Age in seconds of the oldest local write that some replica may not have yet. Deletions that are
        younger cannot be discarded. Measured from the start of the process.`,
    ],
    edgestore_behind_seconds: [
      'gauge',
      `
        Age in seconds of the oldest write of a connected peer that is not on disk here. It grows while the
        disk is full.`,
    ],
    edgestore_drain_state: [
      'gauge',
      `
        0: serving. 1: draining: clients are rejected while the other replicas fetch the remaining writes. 2:
        drained: the other replicas have all writes.`,
    ],
    edgestore_digest_mismatch_total: [
      'counter',
      `
        Comparisons with the peer that found different contents where both replicas should have the same.
        Must stay 0.`,
      PEER,
    ],
  }),
  ...grouped('Server', {
    etcd_server_has_leader: [
      'gauge',
      '1 while this replica serves clients and, if it is in a group, knows a primary and reaches a majority of the members. In a quorum group, only the voters count.',
    ],
    etcd_server_is_leader: [
      'gauge',
      '1 at the primary of a group, and at a serving replica without a group.',
    ],
    etcd_server_is_learner: ['gauge', '1 at a member of a quorum group that does not vote.'],
    etcd_server_leader_changes_seen_total: ['counter', 'Times that this replica has got a new primary.'],
    edgestore_group_members: [
      'gauge',
      "Members of this replica's group, itself included; 0 without a group.",
    ],
    edgestore_group_members_in_reach: [
      'gauge',
      'Members of the group that were heard within the election timeout.',
    ],
    edgestore_group_split: ['gauge', '1 while a member of a merging group has crashed or is cut off.'],
    edgestore_group_no_failover: ['gauge', '1 while the next fault would stop a group that has a witness.'],
    edgestore_group_serving_without_majority: [
      'gauge',
      '1 while this replica serves clients, although it reaches no majority of its merging group.',
    ],
    edgestore_group_recent_splits: [
      'gauge',
      `
        How often within the last hour a member of this replica's group was the primary without a majority, for
        5 s or more. Planned stops of the other members do not count.`,
    ],
    etcd_server_version: [
      'gauge',
      '1. The label is the etcd release whose API is implemented.',
      ['server_version'],
    ],
    etcd_cluster_version: [
      'gauge',
      '1. The label is that release without its patch number.',
      ['cluster_version'],
    ],
    etcd_server_id: ['gauge', '1. The label is the member ID in hexadecimal.', ['server_id']],
    edgestore_log_lines_lost_total: [
      'counter',
      'Lines that a full, closed or blocked output of the log has lost.',
    ],
    edgestore_build_info: [
      'gauge',
      '1. The labels are the versions of EdgeStore and Node.',
      ['version', 'node'],
    ],
    edgestore_replica_info: [
      'gauge',
      '1. The labels identify the replica and its cluster.',
      ['name', 'slot', 'cluster_id'],
    ],
  }),
  ...grouped('Fleet', {
    edgestore_fleet_link_state: [
      'gauge',
      '1 for the state of the link to the hub: disconnected, standby, waiting or carrying. Only in a fleet.',
      ['state'],
    ],
    edgestore_fleet_link_pending: ['gauge', 'Objects that wait to cross, at the replica that is carrying.'],
    edgestore_fleet_link_refused: ['gauge', 'Objects that cannot cross, at that replica.'],
  }),
  ...grouped('Gateway', {
    edgestore_fleet_gateway_ready: ['gauge', '1 while this gateway serves sites.'],
    edgestore_fleet_gateway_restarts_total: ['counter', 'Fresh starts because its store has failed.'],
    edgestore_fleet_gateway_log_lines_lost_total: [
      'counter',
      'Lines that its log or its audit log has lost.',
    ],
    edgestore_fleet_links: ['gauge', 'Sites that are linked to this gateway.'],
    edgestore_fleet_pushes_total: ['counter', 'Objects that sites have changed through it.', ['verb']],
    edgestore_fleet_rejections_total: [
      'counter',
      'Requests that it has refused: request, token or certificate.',
      ['reason'],
    ],
    edgestore_fleet_sites: ['gauge', 'EdgeSites at the hub.'],
    edgestore_fleet_rollouts_stopped: [
      'gauge',
      "Rollouts that have stopped. 0 except at the gateway that runs the hub's controller.",
    ],
    edgestore_fleet_site_connected: [
      'gauge',
      '1 if the site is linked to any gateway. Each gateway reports all sites that have joined.',
      SITE,
    ],
    edgestore_fleet_site_pending: ['gauge', 'Objects that wait to cross.', SITE],
    edgestore_fleet_site_conflicts: ['gauge', 'Changes that have lost, in all.', SITE],
    edgestore_fleet_site_refused: ['gauge', 'Objects that cannot cross.', SITE],
  }),
};

export type MetricName = keyof typeof metricDefinitions;

/** Those that a replica, or the gateway of a fleet, must provide. */
export const metricNamesOf = (program: 'replica' | 'gateway'): string[] =>
  Object.values(metricDefinitions)
    .filter(({ group }) => (group === 'Gateway') === (program === 'gateway'))
    .map(({ name }) => name);
