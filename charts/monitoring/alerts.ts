/**
 * The alerts. An expression consists of a measured value and a condition. They are kept apart so that a test
 * can check with a real Prometheus that the value exists: an alert on a metric that does not exist never
 * fires.
 */
import { ownSeries, type Source } from './own-series.ts';

export interface Alert {
  readonly name: string;
  readonly severity: 'warning' | 'critical';
  readonly value: string;
  readonly condition: string;
  /** Further condition, joined with `and`. */
  readonly where?: string;
  /** How long the condition must hold before the alert fires. */
  readonly for: string;
  readonly summary: string;
  /** A template of Prometheus: `{{ $labels.x }}`, `{{ $value }}`. */
  readonly description: string;
  /** Which program the metrics come from. */
  readonly source: Source;
}

/** The labels that Prometheus adds to the metrics of a replica. Outside Kubernetes there is no namespace. */
const LABELS = 'namespace, job, instance';
const REPLICA = '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }}';
const CONNECTED = `on (${LABELS}, peer) edgestore_peer_connected == 1`;
const p99 = (metric: string, matchers = '', by = LABELS): string =>
  `histogram_quantile(0.99, sum by (${by}, le) (rate(${metric}_bucket${matchers}[5m])))`;

const QUOTA_DESCRIPTION =
  `${REPLICA} uses {{ $value | humanizePercentage }} of its quota. At 100%, it rejects the writes of its ` +
  'clients (alarm NOSPACE).';
const FSYNC_DESCRIPTION =
  `The 99th percentile of the duration of an fsync of the journal on ${REPLICA} is ` +
  '{{ $value | humanizeDuration }}. Every write waits for an fsync.';

export const alerts: readonly Alert[] = [
  {
    name: 'ReplicaNotServing',
    severity: 'critical',
    source: 'replicas',
    for: '5m',
    value: 'etcd_server_has_leader',
    condition: '== 0',
    where: '(edgestore_drain_state == 0 unless edgestore_group_serving_without_majority == 1)',
    summary: 'A replica does not serve its clients.',
    description:
      `${REPLICA} has not served for 5 minutes, although it is not being drained. Its clients must use another ` +
      'replica. If its group has lost its quorum, no member takes writes.',
  },
  {
    name: 'PeerDisconnected',
    severity: 'warning',
    source: 'replicas',
    for: '5m',
    value: 'edgestore_peer_connected',
    condition: '== 0',
    summary: 'A replica is disconnected from a peer.',
    description:
      `${REPLICA} has been disconnected from {{ $labels.peer }} for 5 minutes. Writes pass between them through ` +
      'other replicas, or once they are connected again. A quorum group stops if it loses most of its voters.',
  },
  {
    name: 'GroupSplit',
    severity: 'critical',
    source: 'replicas',
    for: '2m',
    value: 'edgestore_group_split',
    condition: '== 1',
    summary: 'A group has lost contact with a member.',
    description:
      `${REPLICA} misses a member of its group. If that member is cut off but still runs, two ` +
      'clients may hold the same lock.',
  },
  {
    // A short split can end between two scrapes, or keep Prometheus from the lone member. Its record stays.
    name: 'GroupSplit',
    severity: 'warning',
    source: 'replicas',
    for: '0m',
    value: 'edgestore_group_recent_splits',
    condition: '> 0',
    summary: 'A group has had a primary without a majority.',
    description:
      `Within the last hour, a member of the group of ${REPLICA} has served without a majority. Two clients ` +
      'may have held the same lock. "edgestore status" says who and when.',
  },
  {
    name: 'NoFailover',
    severity: 'warning',
    source: 'replicas',
    for: '5m',
    value: 'edgestore_group_no_failover',
    condition: '== 1',
    summary: 'The next fault would stop a group that has a witness.',
    description: `For 5 minutes, the group of ${REPLICA} has lacked its witness or one of its two voters.`,
  },
  {
    name: 'ReplicationLagHigh',
    severity: 'warning',
    source: 'replicas',
    for: '5m',
    value: 'edgestore_replication_lag_seconds',
    condition: '> 60',
    where: CONNECTED,
    summary: 'A connected peer is behind in replication.',
    description:
      `{{ $labels.peer }} is connected to ${REPLICA}, but has not confirmed writes that are ` +
      '{{ $value | humanizeDuration }} old.',
  },
  {
    name: 'NotConverging',
    severity: 'critical',
    source: 'replicas',
    for: '0m',
    value: 'increase(edgestore_digest_mismatch_total[15m])',
    condition: '> 0',
    summary: 'Two replicas with the same writes hold different data.',
    description:
      `${REPLICA} and {{ $labels.peer }} have received the same writes but hold different data. The cause ` +
      'is a bug or a disk fault. EdgeStore repairs the difference by exchanging the full state. Please ' +
      'report it.',
  },
  {
    name: 'NotConverging',
    severity: 'warning',
    source: 'replicas',
    for: '5m',
    value: `sum by (${LABELS}) (increase(edgestore_antientropy_runs_total[15m]))`,
    condition: '== 0',
    where: `on (${LABELS}) max by (${LABELS}) (min_over_time(edgestore_peer_connected[15m])) == 1`,
    summary: 'A replica has stopped comparing its data with its peers.',
    description:
      `${REPLICA} has completed no anti-entropy run for 15 minutes, although a peer was connected. Writes ` +
      'that were lost on a connection would not be detected.',
  },
  {
    name: 'GCStalled',
    severity: 'warning',
    source: 'replicas',
    for: '1h',
    value: 'edgestore_gc_frontier_age_seconds',
    condition: '> 86400',
    summary: 'Deleted keys cannot be discarded.',
    description:
      `${REPLICA} cannot discard deleted keys: a member has not confirmed writes that are ` +
      '{{ $value | humanizeDuration }} old. Memory and disk usage grow with each deletion until this ' +
      'member returns or is evicted.',
  },
  {
    name: 'GCStalled',
    severity: 'critical',
    source: 'replicas',
    for: '1m',
    value: 'edgestore_kept_deletions_ratio',
    condition: '>= 0.5',
    summary: 'Deleted keys are filling the memory.',
    description:
      `${REPLICA} keeps deleted keys for a missing member, and they have reached half of their limit. At ` +
      'the limit, it refuses new keys. "edgestore status" names the member.',
  },
  {
    name: 'OnlyOneCopy',
    severity: 'critical',
    source: 'replicas',
    for: '1m',
    value: 'edgestore_single_copy_seconds',
    condition: '> 300',
    summary: 'Acknowledged writes are on one disk only.',
    description:
      `No other replica holds the writes that ${REPLICA} acknowledged {{ $value | humanizeDuration }} ago. ` +
      'If its disk fails, they are lost.',
  },
  {
    name: 'LostCompareAndSwap',
    severity: 'critical',
    source: 'replicas',
    for: '0m',
    value: 'increase(edgestore_lost_compare_and_swaps_total[1h])',
    condition: '> 0',
    summary: 'Two clients have both won the same compare-and-swap.',
    description:
      `${REPLICA} has seen two conditional writes on one version of a key that both succeeded. One of them ` +
      'is lost. Clients that use compare-and-swap, locks or elections must all use one replica or group.',
  },
  {
    name: 'ConflictNeedsPerson',
    severity: 'warning',
    source: 'replicas',
    for: '1m',
    value: 'edgestore_conflicts_needing_person',
    condition: '> 0',
    summary: 'A reconnection has left objects that a person must put right.',
    description: `${REPLICA} knows of {{ $value }}. "edgestore conflicts" names each, with its cure.`,
  },
  {
    name: 'DatabaseQuotaLowSpace',
    severity: 'warning',
    source: 'replicas',
    for: '10m',
    value: 'etcd_mvcc_db_total_size_in_use_in_bytes / (etcd_server_quota_backend_bytes > 0)',
    condition: '> 0.8',
    summary: 'The store is approaching its quota.',
    description: QUOTA_DESCRIPTION,
  },
  {
    name: 'DatabaseQuotaLowSpace',
    severity: 'critical',
    source: 'replicas',
    for: '10m',
    value: 'etcd_mvcc_db_total_size_in_use_in_bytes / (etcd_server_quota_backend_bytes > 0)',
    condition: '> 0.95',
    summary: 'The store is about to reject writes.',
    description: QUOTA_DESCRIPTION,
  },
  {
    name: 'DiskFull',
    severity: 'critical',
    source: 'replicas',
    for: '1m',
    value: 'edgestore_alarm{type="NOSPACE"}',
    condition: '== 1',
    summary: 'A replica rejects writes because its disk or its quota is full.',
    description:
      `${REPLICA} rejects writes that add data (alarm NOSPACE). If its disk is full, it also stops taking ` +
      'the writes of other replicas, and its clients read old data.',
  },
  {
    name: 'RecordsDamaged',
    severity: 'critical',
    source: 'replicas',
    for: '5m',
    value: 'edgestore_damaged_records',
    condition: '> 0',
    summary: 'A replica has damaged records on its disk.',
    description: `${REPLICA} cannot read some values, and has not been repaired from its peers.`,
  },
  {
    name: 'FsyncSlow',
    severity: 'warning',
    source: 'replicas',
    for: '10m',
    value: p99('etcd_disk_wal_fsync_duration_seconds'),
    condition: '> 0.5',
    summary: 'The disk is slow.',
    description: FSYNC_DESCRIPTION,
  },
  {
    name: 'FsyncSlow',
    severity: 'critical',
    source: 'replicas',
    for: '10m',
    value: p99('etcd_disk_wal_fsync_duration_seconds'),
    condition: '> 2',
    summary: 'The disk is so slow that requests time out.',
    description: FSYNC_DESCRIPTION,
  },
  {
    name: 'GRPCRequestsSlow',
    severity: 'warning',
    source: 'replicas',
    for: '10m',
    value: p99(
      'grpc_server_handling_seconds',
      '{grpc_type="unary", grpc_method!~"Defragment|LeaseGrant|MemberAdd|MemberRemove"}',
      `${LABELS}, grpc_method`,
    ),
    condition: '> 0.5',
    summary: 'Requests are slow.',
    description:
      `The 99th percentile of the duration of {{ $labels.grpc_method }} requests on ${REPLICA} is ` +
      '{{ $value | humanizeDuration }}.',
  },
  {
    name: 'WatchersSlow',
    severity: 'warning',
    source: 'replicas',
    for: '15m',
    value: 'etcd_debugging_mvcc_slow_watcher_total',
    condition: '> 0',
    summary: 'Watchers are behind.',
    description:
      `{{ $value }} watchers on ${REPLICA} have been behind for 15 minutes. They miss no events, unless ` +
      'the history that they still have to read is compacted. Their clients must then list again.',
  },
  {
    name: 'EdgeStoreNotAvailable',
    severity: 'critical',
    source: 'operator',
    for: '5m',
    value: 'edgestore_resource_condition{type="Available"}',
    condition: '== 0',
    // Hibernated EdgeStores have no replicas on purpose.
    where: 'on (namespace, name) edgestore_resource_replicas{state="desired"} > 0',
    summary: 'An EdgeStore does not serve its clients.',
    description:
      'EdgeStore {{ $labels.namespace }}/{{ $labels.name }} has had no primary, or too few ready replicas, ' +
      'for 5 minutes.',
  },
  {
    name: 'EdgeStoreNoPrimary',
    severity: 'critical',
    source: 'operator',
    // A failover takes less than half of it.
    for: '1m',
    value: 'edgestore_resource_primary_ordinal',
    condition: '< 0',
    where: 'on (namespace, name) edgestore_resource_replicas{state="ready"} > 0',
    summary: 'An EdgeStore has ready replicas, but no primary.',
    description:
      'EdgeStore {{ $labels.namespace }}/{{ $labels.name }} has had no ready primary for a minute. ' +
      'Requests that need it fail.',
  },
  {
    name: 'EdgeStoreDegraded',
    severity: 'warning',
    source: 'operator',
    for: '15m',
    value: 'edgestore_resource_condition{type="Degraded"}',
    condition: '== 1',
    summary: 'An EdgeStore needs attention.',
    description:
      'EdgeStore {{ $labels.namespace }}/{{ $labels.name }} has been degraded for 15 minutes. The message ' +
      'of its condition Degraded says why.',
  },
  {
    name: 'OperatorNotLeading',
    severity: 'warning',
    source: 'operator',
    for: '5m',
    // The second part stands for operators that no longer exist.
    value:
      '(sum by (namespace, name) (leader_election_master_status) or ' +
      'sum by (namespace, name) (last_over_time(leader_election_master_status[1d]) * 0))',
    condition: '== 0',
    summary: 'No operator manages the EdgeStores.',
    description:
      'No operator has held the Lease {{ $labels.name }} for 5 minutes. EdgeStores keep serving, but they ' +
      'are not scaled, updated or repaired, and their certificates are not renewed.',
  },
  {
    name: 'CertificateExpiring',
    severity: 'warning',
    source: 'operator',
    for: '1h',
    value: 'edgestore_resource_certificate_expiry_timestamp_seconds - time()',
    condition: '< 14 * 86400',
    summary: 'A certificate expires within 14 days.',
    description:
      'The certificate of the {{ $labels.port }} port of EdgeStore ' +
      '{{ $labels.namespace }}/{{ $labels.name }} expires in {{ $value | humanizeDuration }}.',
  },
  {
    name: 'BackupTooOld',
    severity: 'warning',
    source: 'operator',
    for: '15m',
    // Relative to the schedule, so that one rule fits hourly and weekly backups, and a store without any.
    value: 'time() - edgestore_resource_backup_due_timestamp_seconds',
    condition: '> 3600',
    summary: 'The last backup is older than the schedule allows.',
    description:
      'A backup of EdgeStore {{ $labels.namespace }}/{{ $labels.name }} was due ' +
      '{{ $value | humanizeDuration }} ago, and none has succeeded since.',
  },
  {
    name: 'ScaleInBlocked',
    severity: 'warning',
    source: 'operator',
    for: '15m',
    value: 'edgestore_resource_condition{type="ScaleInBlocked"}',
    condition: '== 1',
    summary: 'A replica cannot be drained for scaling in.',
    description:
      'EdgeStore {{ $labels.namespace }}/{{ $labels.name }} cannot scale in: the other replicas do not ' +
      'hold all writes of the replica to be removed. Its pod stays, and no data is lost.',
  },
];

/** The complete expression. */
export const expressionOf = ({ value, condition, where, source }: Alert): string =>
  ownSeries(where === undefined ? `${value} ${condition}` : `(${value} ${condition}) and ${where}`, source);

/** Each name once: some alerts have two severities. */
export const alertNames: readonly string[] = [...new Set(alerts.map(({ name }) => name))];

/** Where docs/runbooks is published. The chart replaces it by `prometheusRule.runbookUrl`. */
export const RUNBOOKS = 'https://edgestore.dev/docs/runbooks';

/** The rules in the format of Prometheus. */
export function ruleFile(all: readonly Alert[]): object {
  const group = (source: Alert['source']): object => ({
    name: `edgestore.${source}`,
    rules: all
      .filter((alert) => alert.source === source)
      .map((alert) => ({
        alert: alert.name,
        expr: expressionOf(alert),
        for: alert.for,
        labels: { severity: alert.severity },
        annotations: {
          summary: alert.summary,
          description: alert.description,
          runbook_url: `${RUNBOOKS}/${alert.name}.md`,
        },
      })),
  });
  return { groups: [...new Set(all.map(({ source }) => source))].map(group) };
}
