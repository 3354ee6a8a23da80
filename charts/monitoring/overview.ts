/** The overview dashboard: all replicas of an EdgeStore side by side. */
import type { Dashboard } from './dashboard.ts';
import { lines, number, table } from './panel.ts';
import { serving } from './serving.ts';

const SELECTED = 'namespace=~"$namespace", job=~"$job"';
const SERVING = serving(SELECTED);
const RATE = '[$__rate_interval]';
const p99 = (metric: string, by = 'instance', matchers = ''): string =>
  `histogram_quantile(0.99, sum by (${by}, le) (rate(${metric}_bucket{${SELECTED}${matchers}}${RATE})))`;
/** Sum of a gauge for each replica. */
const sumOf = (metric: string): string => `sum by (instance) (${metric}{${SELECTED}})`;
/** Rate of a counter for each replica. */
const rateOf = (metric: string, matchers = ''): string =>
  `sum by (instance) (rate(${metric}{${SELECTED}${matchers}}${RATE}))`;

/** The desired replicas of the selected EdgeStores. Their monitors name each instance after its pod. */
const TARGET =
  'max by (namespace, name) (edgestore_resource_replicas{state="desired"}) and on (namespace, name) ' +
  `label_replace(edgestore_replica_info{${SELECTED}}, "name", "$1", "instance", "(.+)-[0-9]+")`;

const SERVER_ERRORS = 'Unavailable|ResourceExhausted|Internal|DataLoss|DeadlineExceeded|Unknown';

export const overview: Dashboard = {
  uid: 'edgestore-overview',
  title: 'EdgeStore / Overview',
  description: 'All replicas of an EdgeStore: availability, load, replication lag and resource usage.',
  source: 'replicas',
  variables: [
    {
      name: 'namespace',
      label: 'Namespace',
      query: 'label_values(edgestore_replica_info, namespace)',
      several: true,
    },
    {
      name: 'job',
      label: 'EdgeStore',
      query: 'label_values(edgestore_replica_info{namespace=~"$namespace"}, job)',
      several: true,
    },
  ],
  rows: [
    {
      title: 'Summary',
      panels: [
        number(
          'Replicas serving',
          'none',
          'Replicas that serve clients. A quorum group needs most of its voters.',
          // Without a value, Grafana would go on showing the last one.
          `sum(${SERVING}) or vector(0)`,
          { limits: [1, 0.5] },
        ),
        number(
          'Replicas not serving',
          'none',
          'Replicas that run but do not serve clients, for example because they are joining or draining.',
          `sum(1 - ${SERVING})`,
          { limits: [1, 2] },
        ),
        number(
          'Disconnected peers',
          'none',
          'Missing connections between replicas. Writes are exchanged when the connections are restored.',
          `sum(1 - edgestore_peer_connected{${SELECTED}})`,
          { limits: [1, 2] },
        ),
        number(
          'Maximum replication lag',
          's',
          'Age of the oldest write that some replica does not hold on disk.',
          `max(edgestore_replication_lag_seconds{${SELECTED}})`,
          { limits: [10, 60] },
        ),
        number(
          'Oldest single copy',
          's',
          'Age of the oldest write that only one replica holds on disk. It would be lost with that disk.',
          `max(edgestore_single_copy_seconds{${SELECTED}})`,
          { limits: [60, 300] },
        ),
        number(
          'Digest mismatches',
          'none',
          'How often two replicas had received the same writes but held different data. Must be 0.',
          `sum(edgestore_digest_mismatch_total{${SELECTED}})`,
          { limits: [1, 1] },
        ),
        lines(
          'Replicas and target',
          'none',
          'Replicas that serve, and the number that the autoscaler or spec.replicas asks for. The target ' +
            "comes from the operator's metrics.",
          {
            '{{job}} serving': `sum by (job) (${SERVING})`,
            '{{namespace}}/{{name}} target': TARGET,
          },
          { width: 24, height: 6 },
        ),
      ],
    },
    {
      title: 'Group',
      panels: [
        lines(
          'Primary of the group',
          'none',
          '1 at the primary. Without a group, every replica that serves is its own.',
          { '{{instance}}': sumOf('etcd_server_is_leader') },
        ),
        lines(
          'Lost contact',
          'none',
          '1 while the replica misses a member of its merging group, which has crashed or is cut off.',
          { '{{instance}}': sumOf('edgestore_group_split') },
        ),
        lines(
          'Primaries without a majority',
          'none',
          'How often the group has had one within the last hour.',
          {
            '{{instance}}': sumOf('edgestore_group_recent_splits'),
          },
        ),
        lines('No failover', 'none', '1 while the next fault would stop a group that has a witness.', {
          '{{instance}}': sumOf('edgestore_group_no_failover'),
        }),
      ],
    },
    {
      title: 'Clients',
      panels: [
        lines(
          'Requests',
          'reqps',
          'Unary requests by replica. The load depends on how clients are distributed over the replicas.',
          { '{{instance}}': rateOf('grpc_server_started_total', ', grpc_type="unary"') },
        ),
        lines('Requests by method', 'reqps', 'Requests to all replicas.', {
          '{{grpc_method}}': `sum by (grpc_method) (rate(grpc_server_started_total{${SELECTED}}${RATE}))`,
        }),
        lines(
          'Failed requests',
          'reqps',
          'Requests that failed because of the server. Errors caused by the client are not included.',
          {
            '{{instance}} {{grpc_code}}':
              'sum by (instance, grpc_code) ' +
              `(rate(grpc_server_handled_total{${SELECTED}, grpc_code=~"${SERVER_ERRORS}"}${RATE}))` +
              ` or sum by (instance) (0 * rate(grpc_server_handled_total{${SELECTED}}${RATE}))`,
          },
        ),
        lines(
          'Request duration, 99th percentile',
          's',
          'Duration of unary requests. Requires --metrics=extensive.',
          { '{{instance}}': p99('grpc_server_handling_seconds', 'instance', ', grpc_type="unary"') },
          { limits: [0.15, 0.5] },
        ),
        lines('Watchers', 'short', 'Watchers by replica. Additional replicas can take over watchers.', {
          '{{instance}}': sumOf('etcd_debugging_mvcc_watcher_total'),
        }),
        lines(
          'Client connections',
          'short',
          'Open client connections. A new replica gets load only when clients reconnect.',
          { '{{instance}}': sumOf('edgestore_client_connections') },
        ),
        lines('Watch events', 'ops', 'Events sent to watchers.', {
          '{{instance}}': rateOf('etcd_debugging_mvcc_events_total'),
        }),
        lines('Sent to clients', 'Bps', 'gRPC messages, in bytes.', {
          '{{instance}}': rateOf('etcd_network_client_grpc_sent_bytes_total'),
        }),
        lines('Received from clients', 'Bps', 'gRPC messages, in bytes.', {
          '{{instance}}': rateOf('etcd_network_client_grpc_received_bytes_total'),
        }),
      ],
    },
    {
      title: 'Replication',
      panels: [
        table(
          'Replication lag by pair',
          's',
          'Age of the oldest write of "instance" that "peer" does not hold on disk.',
          `edgestore_replication_lag_seconds{${SELECTED}}`,
          { limits: [10, 60] },
        ),
        lines(
          'Replication lag',
          's',
          'Replication lag over time, for each pair of replicas.',
          { '{{instance}} → {{peer}}': `edgestore_replication_lag_seconds{${SELECTED}}` },
          { limits: [10, 60] },
        ),
        lines(
          'Unconfirmed transactions',
          'short',
          'Transactions of a replica that the peer has not confirmed to hold on disk.',
          { '{{instance}} → {{peer}}': `edgestore_replication_unacked_ops{${SELECTED}}` },
        ),
        lines(
          'Peer connections',
          'none',
          '1 while the peer is connected, otherwise 0.',
          { '{{instance}} → {{peer}}': `edgestore_peer_connected{${SELECTED}}` },
          { max: 1 },
        ),
        lines('Sent to peers', 'Bps', 'Replication traffic. Every write is sent to every replica.', {
          '{{instance}}': rateOf('etcd_network_peer_sent_bytes_total'),
        }),
        lines(
          'Convergence time, 99th percentile',
          's',
          'Time from the commit of a write on another replica until it is visible on this one.',
          { '{{instance}}': p99('edgestore_convergence_seconds') },
          { limits: [1, 10] },
        ),
        lines('Merge conflicts', 'ops', 'Concurrent writes to a key of which one was discarded.', {
          '{{instance}}': rateOf('edgestore_lost_writes_total'),
        }),
        lines(
          'Merge conflicts by kind',
          'short',
          'By kind of object and deciding rule, summed over the replicas since their start.',
          { '{{kind}} {{rule}}': `sum by (kind, rule) (edgestore_merge_conflicts_total{${SELECTED}})` },
        ),
        lines(
          'Conflicts that need a person',
          'short',
          '"edgestore conflicts" names each object, with its cure.',
          {
            '{{instance}}': sumOf('edgestore_conflicts_needing_person'),
          },
        ),
        lines(
          'Memory of kept deletions',
          'percentunit',
          'Deletions that are kept for a missing member. At 100%, the replica refuses new keys.',
          { '{{instance}}': sumOf('edgestore_kept_deletions_ratio') },
          { limits: [0.25, 0.5] },
        ),
        lines(
          'Lost compare-and-swaps',
          'short',
          'Conditional writes that succeeded but lost to a concurrent one, since the start of the replica. ' +
            'Their clients must use one replica.',
          { '{{instance}}': sumOf('edgestore_lost_compare_and_swaps_total') },
          { limits: [1, 1] },
        ),
        lines('Single-copy transactions', 'short', 'Transactions that no other replica holds on disk.', {
          '{{instance}}': `edgestore_single_copy_ops{${SELECTED}}`,
        }),
        lines('Tombstones', 'short', 'Deletions that are kept until every replica holds them.', {
          '{{instance}}': `edgestore_tombstones{${SELECTED}}`,
        }),
      ],
    },
    {
      title: 'Storage',
      panels: [
        lines(
          'Quota usage',
          'percentunit',
          'Size of the store relative to its quota. At 100%, the replica rejects writes of its clients.',
          {
            '{{instance}}':
              `etcd_mvcc_db_total_size_in_use_in_bytes{${SELECTED}} / ` +
              `(etcd_server_quota_backend_bytes{${SELECTED}} > 0)`,
          },
          { limits: [0.8, 0.95] },
        ),
        lines('Store size', 'bytes', 'Keys, values and history that has not been compacted.', {
          '{{instance}}': `etcd_mvcc_db_total_size_in_bytes{${SELECTED}}`,
        }),
        lines(
          'Keys',
          'short',
          'Number of keys. It is the same on all synchronized replicas, apart from local keys.',
          { '{{instance}}': `etcd_debugging_mvcc_keys_total{${SELECTED}}` },
        ),
        lines(
          'Commit duration, 99th percentile',
          's',
          'Time to write a transaction to stable storage. It is acknowledged only afterwards.',
          { '{{instance}}': p99('etcd_disk_backend_commit_duration_seconds') },
          { limits: [0.25, 0.5] },
        ),
        lines('Disk usage', 'bytes', 'Records and checkpoints.', {
          '{{instance}}': `edgestore_disk_bytes{${SELECTED}}`,
        }),
        lines('Damaged records', 'short', 'Records that are needed, but cannot be read.', {
          '{{instance}}': sumOf('edgestore_damaged_records'),
        }),
        lines('Leases', 'short', 'Leases known to the replica.', {
          '{{instance}}': `edgestore_leases{${SELECTED}}`,
        }),
      ],
    },
    {
      title: 'Processes',
      panels: [
        lines('CPU usage', 'percentunit', 'CPU cores in use. Requests are served by a single thread.', {
          '{{instance}}': `rate(process_cpu_seconds_total{${SELECTED}}${RATE})`,
        }),
        lines('Memory usage', 'bytes', 'Resident memory.', {
          '{{instance}}': `process_resident_memory_bytes{${SELECTED}}`,
        }),
        lines(
          'Event loop lag, 99th percentile',
          's',
          'How long a request waits before the replica starts to process it.',
          { '{{instance}}': `nodejs_eventloop_lag_p99_seconds{${SELECTED}}` },
          { limits: [0.05, 0.2] },
        ),
      ],
    },
  ],
};
