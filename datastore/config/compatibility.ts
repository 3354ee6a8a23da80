/**
 * Options of etcd that EdgeStore does not implement. Those without a meaning here are accepted, so that a
 * command line for etcd starts EdgeStore, too. Those that would promise something that EdgeStore does not do
 * are rejected.
 */
import { discoveryClient } from './discovery-options.ts';
import { duration } from './durations.ts';
import { clientSecurity, type Option } from './option.ts';
import type { GivenOptions } from './given.ts';
import { boolean, goInteger, refined, text, type ValueType } from './value-types.ts';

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

const NO_RAFT = "This tunes etcd's Raft library, which EdgeStore does not use.";
const NO_BBOLT = 'EdgeStore does not use bbolt.';
const NO_TRACING = 'Tracing is not supported.';

const NO_V2 = 'There is no v2 API: clients must use v3.';
const NO_ROTATION = 'Rotate log files with a tool such as logrotate, with copytruncate.';

const integer = goInteger({ min: -Number.MAX_SAFE_INTEGER });
const socketOption = (key: string): Option['file'] => ({ section: 'socket-options', key });

/** For options on whose effect somebody may rely. @param harmless the values that ask for nothing */
const missed = (harmless: RegExp, help: string, syntax: 'text' | 'boolean' = 'text'): ValueType<string> =>
  refined({ ...text, syntax }, (value, option, _, warn) => {
    if (!harmless.test(value)) warn(`--${option}=${value} has no effect. ${help}`);
    return value;
  });
const OFF = /^(0|f|false|n|no|off|)$/i;

/** Accepted, and logged once at start. */
export const ignoredOptions: readonly Option[] = [
  ignored(
    'snapshot-count',
    integer,
    '10000',
    'The size of the journal determines when a checkpoint is made.',
  ),
  ignored('wal-dir', missed(/^$/, 'The journal is in --data-dir.'), '', 'The journal is in --data-dir.'),
  ignored('heartbeat-interval', integer, '100', NO_RAFT),
  ignored('initial-election-tick-advance', boolean, 'true', NO_RAFT),
  ignored('pre-vote', boolean, 'true', NO_RAFT),
  ignored('snapshot-catchup-entries', integer, '5000', NO_RAFT),
  ignored('max-snapshots', integer, '5', 'One checkpoint is kept.'),
  ignored('max-wals', integer, '5', 'Journal files are kept for as long as they are needed.'),
  ignored('max-learners', integer, '1', 'The number of learners is not limited.'),
  ignored('raft-read-timeout', duration(), '5s', NO_RAFT),
  ignored('raft-write-timeout', duration(), '5s', NO_RAFT),
  ignored('memory-mlock', boolean, 'false', 'There are no memory-mapped files.'),
  ignored('backend-bbolt-freelist-type', text, 'map', NO_BBOLT),
  ignored(
    'backend-batch-interval',
    duration(),
    '0s',
    `${NO_BBOLT} Every write is durable when it is acknowledged.`,
  ),
  ignored('backend-batch-limit', integer, '0', NO_BBOLT),
  ignored('bootstrap-defrag-threshold-megabytes', integer, '0', 'Files are cleaned while the replica runs.'),
  ignored('compaction-batch-limit', integer, '1000', 'Compaction runs in slices of time, not of revisions.'),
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
  ignored(
    'socket-reuse-port',
    boolean,
    'false',
    'Ports are not shared between processes.',
    socketOption('reuse-port'),
  ),
  ignored(
    'socket-reuse-address',
    boolean,
    'false',
    'Node always sets SO_REUSEADDR.',
    socketOption('reuse-address'),
  ),
  ignored('enable-pprof', boolean, 'false', 'EdgeStore runs on Node: use node --inspect or --cpu-prof.'),
  ignored('feature-gates', text, '', 'None of the feature gates of etcd exists here.'),
  ignored('v2-deprecation', missed(/^(?!not-yet$)/, NO_V2), 'write-only', NO_V2),
  ignored('discovery-proxy', text, '', 'It belongs to version 2 of the discovery service.'),
  ignored('unsafe-no-fsync', boolean, 'false', 'Every acknowledged write is on stable storage.'),
  ignored('logger', text, 'zap', 'There is only one logger.'),
  ignored('enable-log-rotation', missed(OFF, NO_ROTATION, 'boolean'), 'false', NO_ROTATION),
  ignored('log-rotation-config-json', text, '', NO_ROTATION),
  ignored('discovery-fallback', text, 'exit', 'There is no proxy mode to fall back to.'),
  ignored('enable-distributed-tracing', boolean, 'false', NO_TRACING),
  ignored('distributed-tracing-address', text, 'localhost:4317', NO_TRACING),
  ignored('distributed-tracing-service-name', text, 'etcd', NO_TRACING),
  ignored('distributed-tracing-instance-id', text, '', NO_TRACING),
  ignored('distributed-tracing-sampling-rate', integer, '0', NO_TRACING),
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
  unsupported(
    'force-new-cluster',
    boolean,
    'false',
    'The survivor of a quorum group goes on with "edgestore group continue", and other replicas do so by ' +
      'themselves. To drop the lost members, use "edgestore member force-remove".',
  ),
  unsupported(
    'discovery',
    text,
    '',
    'It belongs to version 2 of the discovery service. Use --discovery-endpoints.',
  ),
  unsupported(
    'discovery-server-name',
    text,
    '',
    'The certificate of the discovery service must have the name that is in its endpoint.',
    discoveryClient('server-name', '.secure'),
  ),
];

/** Flags and keys that etcd ignores or has removed. They are accepted with any value. */
const legacyNames: ReadonlySet<string> = new Set([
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
  'proxy-failure-wait',
  'proxy-refresh-interval',
  'proxy-dial-timeout',
  'proxy-write-timeout',
  'proxy-read-timeout',
  'proxy',
  'enable-v2',
  'debug',
  'log-output',
  'log-package-levels',
  'grpc-additional-server-options',
  'experimental-compact-hash-check-enabled',
  'experimental-enable-lease-checkpoint',
  'experimental-enable-lease-checkpoint-persist',
  'experimental-enable-v2v3',
  'experimental-initial-corrupt-check',
  'experimental-snapshot-catch-up-entries',
  'experimental-stop-grpc-service-on-defrag',
  'experimental-txn-mode-write-with-shared-buffer',
  // etcd has one type for both sections, and does not use this one for clients.
  'client-transport-security.skip-client-san-verification',
  'discovery-config.client.max-request-bytes',
  'discovery-config.client.max-recv-bytes',
  'discovery-config.client.auth.token',
]);

export const isLegacyName = (name: string): boolean => legacyNames.has(name);
export const legacyFlags: readonly string[] = [...legacyNames].filter((name) => !name.includes('.'));

/** Gives flags of etcd 3.4 and 3.5 the meaning that they had, or warns that they have none. */
export function applyLegacyOptions({ values, ignored, warnings }: GivenOptions): void {
  const isOn = (name: string): boolean => !OFF.test(ignored.get(name) ?? '');
  if (isOn('enable-v2')) warnings.push(`--enable-v2 has no effect. ${NO_V2}`);
  if (isOn('proxy')) warnings.push('--proxy has no effect. This process is a replica, and no proxy.');
  if (/^(1|t|true|y|yes|on)$/i.test(ignored.get('debug') ?? '')) {
    values.set('log-level', 'debug');
    ignored.delete('debug');
  }
  const output = ignored.get('log-output');
  if (output !== undefined && !values.has('log-outputs')) {
    values.set('log-outputs', output);
    ignored.delete('log-output');
  }
}
