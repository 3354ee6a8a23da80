/**
 * Options of etcd that EdgeStore does not implement. Those without a meaning here are accepted, so that a
 * command line for etcd starts EdgeStore, too. Those that would promise something that EdgeStore does not do
 * are rejected.
 */
import { discoveryClient } from './discovery-options.ts';
import { ConfigError } from './errors.ts';
import { clientSecurity } from './option.ts';
import type { Option } from './option.ts';
import { boolean, duration, integer, oneOf, refined, text } from './value-types.ts';
import type { ValueType } from './value-types.ts';

/** The help says why the option has no effect, or what to use instead. */
const entry =
  (group: Option['group']) =>
  (name: string, type: ValueType<unknown>, value: string, help: string, file?: Option['file']): Option => ({
    name,
    type,
    default: value,
    help,
    group,
    ...(file === undefined ? {} : { file }),
  });
const ignored = entry('Accepted for compatibility with etcd, without effect');
const unsupported = entry('Options of etcd that are not supported');

const NO_RAFT = 'EdgeStore does not use Raft.';
const NO_BBOLT = 'EdgeStore does not use bbolt.';
const NO_TRACING = 'Tracing is not supported.';

/** `not-yet` asks for a working v2 store. etcd refuses it since 3.6, and the error begins with its words. */
const v2Stage = refined(text, (value, option) => {
  if (value !== 'not-yet') return value;
  throw new ConfigError(
    `invalid value "${value}" for flag -${option}: invalid value "${value}". ` +
      'There is no v2 store: remove the flag',
  );
});

/** Accepted, and logged once at start. */
export const ignoredOptions: readonly Option[] = [
  ignored(
    'snapshot-count',
    integer(),
    '10000',
    'The size of the journal determines when a snapshot is made.',
  ),
  ignored('wal-dir', text, '', 'The journal is in --data-dir.'),
  ignored('heartbeat-interval', integer(), '100', NO_RAFT),
  ignored('election-timeout', integer(), '1000', NO_RAFT),
  ignored('initial-election-tick-advance', boolean, 'true', NO_RAFT),
  ignored(
    'strict-reconfig-check',
    boolean,
    'true',
    'Reads and writes do not need a quorum that could be lost.',
  ),
  ignored('pre-vote', boolean, 'true', NO_RAFT),
  ignored('snapshot-catchup-entries', integer(), '5000', NO_RAFT),
  ignored('max-snapshots', integer(), '5', 'One snapshot is kept.'),
  ignored('max-wals', integer(), '5', 'Journal files are kept for as long as they are needed.'),
  ignored('max-learners', integer(), '1', 'There are no learners: every replica reads and writes.'),
  ignored('raft-read-timeout', duration(), '5s', NO_RAFT),
  ignored('raft-write-timeout', duration(), '5s', NO_RAFT),
  ignored('memory-mlock', boolean, 'false', 'There are no memory-mapped files.'),
  ignored('backend-bbolt-freelist-type', oneOf('map', 'array'), 'map', NO_BBOLT),
  ignored(
    'backend-batch-interval',
    duration(),
    '0s',
    `${NO_BBOLT} Every write is durable when it is acknowledged.`,
  ),
  ignored('backend-batch-limit', integer(), '0', NO_BBOLT),
  ignored(
    'bootstrap-defrag-threshold-megabytes',
    integer(),
    '0',
    'After a start there is nothing to defragment.',
  ),
  ignored(
    'compaction-batch-limit',
    integer(),
    '1000',
    'Compaction runs in slices of time, not of revisions.',
  ),
  ignored('compaction-sleep-interval', duration(), '10ms', 'Compaction runs in slices of time.'),
  ignored('corrupt-check-time', duration(), '0s', 'Replicas compare digests of their data all the time.'),
  ignored(
    'compact-hash-check-time',
    duration(),
    '1m',
    'Replicas compare digests of their data all the time.',
  ),
  ignored('downgrade-check-time', duration(), '5s', 'There is no cluster version to downgrade.'),
  ignored('warning-apply-duration', duration(), '100ms', NO_RAFT),
  ignored('socket-reuse-port', boolean, 'false', 'Ports are not shared between processes.'),
  ignored('socket-reuse-address', boolean, 'false', 'Node always sets SO_REUSEADDR.'),
  ignored('enable-pprof', boolean, 'false', 'EdgeStore runs on Node: use node --inspect or --cpu-prof.'),
  ignored('feature-gates', text, '', 'None of the feature gates of etcd exists here.'),
  ignored('v2-deprecation', v2Stage, 'write-only', 'There is no v2 store.'),
  ignored('logger', text, 'zap', 'There is only one logger.'),
  ignored('enable-log-rotation', boolean, 'false', 'Rotate log files with a tool such as logrotate.'),
  ignored('log-rotation-config-json', text, '', 'Rotate log files with a tool such as logrotate.'),
  ignored('discovery-fallback', text, 'exit', 'There is no proxy mode to fall back to.'),
  ignored('enable-distributed-tracing', boolean, 'false', NO_TRACING),
  ignored('distributed-tracing-address', text, 'localhost:4317', NO_TRACING),
  ignored('distributed-tracing-service-name', text, 'etcd', NO_TRACING),
  ignored('distributed-tracing-instance-id', text, '', NO_TRACING),
  ignored('distributed-tracing-sampling-rate', integer(), '0', NO_TRACING),
  ignored(
    'client-cert-file',
    text,
    '',
    'The server never connects to itself.',
    clientSecurity('client-cert-file'),
  ),
  ignored(
    'client-key-file',
    text,
    '',
    'The server never connects to itself.',
    clientSecurity('client-key-file'),
  ),
  ...['keepalive-time', 'keepalive-timeout'].map((name) =>
    ignored(
      `discovery-${name}`,
      duration(),
      '0s',
      'The discovery service is polled, and each request has a timeout.',
      discoveryClient(name),
    ),
  ),
];

/** What etcd 3.7 logs about these options. A command line that has them will not start later versions. */
export const deprecationNotices: ReadonlyMap<string, string> = new Map([
  ['max-snapshots', '--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8'],
  [
    'v2-deprecation',
    '--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ' +
      'ignoring user input',
  ],
]);

/** The start fails if one of them is given, unless it has its default value. */
export const unsupportedOptions: readonly Option[] = [
  unsupported('unsafe-no-fsync', boolean, 'false', 'Every acknowledged write is on stable storage.'),
  unsupported('force-new-cluster', boolean, 'false', 'Replicas keep serving when other members are lost.'),
  ...['discovery', 'discovery-proxy'].map((name) =>
    unsupported(
      name,
      text,
      '',
      'It belongs to version 2 of the discovery service. Use --discovery-endpoints.',
    ),
  ),
];

/** Names from old scripts and config files that etcd itself ignores. */
export const legacyNames: ReadonlySet<string> = new Set([
  'cluster-active-size',
  'cluster-remove-delay',
  'cluster-sync-interval',
  'config',
  'force',
  'max-result-buffer',
  'max-retry-attempts',
  'peer-heartbeat-interval',
  'peer-election-timeout',
  'retry-interval',
  'snapshot',
  'v',
  'vv',
  'test.coverprofile',
  'test.outputdir',
  'proxy',
  'proxy-failure-wait',
  'proxy-refresh-interval',
  'proxy-dial-timeout',
  'proxy-write-timeout',
  'proxy-read-timeout',
  'enable-v2',
  'debug',
]);
