/**
 * Options that EdgeStore shares with etcd 3.7: same names, defaults and meanings. The key of an entry is the
 * field of `Settings` that holds the value.
 */
import { limits } from '../base/limits.ts';
import { DEFAULT_CLUSTER_TOKEN } from './cluster.ts';
import { discoveryOptions } from './discovery-options.ts';
import { duration } from './durations.ts';
import { grouped } from './option.ts';
import { tlsOptions } from './tls-options.ts';
import { userOptions } from './user-options.ts';
import {
  advertisedUrls,
  atMost,
  boolean,
  directory,
  dnsName,
  etcdChoice,
  goInteger,
  listenUrls,
  logLevel,
  logOutputs,
  nonEmptyText,
  refined,
  text,
} from './value-types.ts';

export const DEFAULT_CLIENT_URL = 'http://localhost:2379';
export const DEFAULT_PEER_URL = 'http://localhost:2380';
const STREAMS_MAX = 4_294_967_295;
const PROGRESS_MS = 600_000;
const PROGRESS_MIN_MS = 100;

export const etcdOptions = {
  ...grouped('Member', {
    name: {
      name: 'name',
      type: nonEmptyText,
      default: 'default',
      help: `
        Human-readable name for this replica. If it ends in -N, like the names of a StatefulSet's pods, the
        replica prefers slot N.`,
    },
    dataDir: {
      name: 'data-dir',
      type: directory,
      default: '',
      help: 'Path to the data directory. Default: NAME.edgestore in the working directory.',
    },
    listenClientUrls: {
      name: 'listen-client-urls',
      type: { ...listenUrls, emptyIsDefault: true as const },
      default: DEFAULT_CLIENT_URL,
      help: `
        List of URLs to listen on for client traffic: gRPC, and HTTP unless --listen-client-http-urls is
        given.`,
    },
    /** Empty: the client URLs serve HTTP/1.1, too. */
    listenClientHttpUrls: {
      name: 'listen-client-http-urls',
      type: listenUrls,
      default: '',
      help: 'List of URLs to listen on for HTTP-only client traffic. Removes HTTP from --listen-client-urls.',
    },
    listenPeerUrls: {
      name: 'listen-peer-urls',
      type: listenUrls,
      default: DEFAULT_PEER_URL,
      help: 'List of URLs to listen on for peer traffic.',
    },
    gateway: {
      name: 'enable-grpc-gateway',
      type: boolean,
      default: 'true',
      help: 'Serve the JSON gateway (/v3/...) on the client URLs.',
    },
  }),

  ...grouped('Clustering', {
    advertiseClientUrls: {
      name: 'advertise-client-urls',
      type: advertisedUrls('in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"'),
      default: DEFAULT_CLIENT_URL,
      help: `
        List of this replica's client URLs to advertise to clients. Required if --listen-client-urls is
        given.`,
    },
    advertisePeerUrls: {
      name: 'initial-advertise-peer-urls',
      type: advertisedUrls('"host:port"'),
      default: DEFAULT_PEER_URL,
      help: "List of this replica's peer URLs to advertise to the rest of the cluster.",
    },
    initialCluster: {
      name: 'initial-cluster',
      type: text,
      default: '',
      help: `
        Initial cluster configuration for bootstrapping: NAME=URL for each member, comma-separated. Default:
        this replica alone.`,
    },
    initialClusterToken: {
      name: 'initial-cluster-token',
      type: text,
      default: DEFAULT_CLUSTER_TOKEN,
      help: `
        Initial cluster token. It is part of the cluster ID, so that clusters with different tokens cannot
        connect to each other by mistake.`,
    },
    initialClusterState: {
      name: 'initial-cluster-state',
      type: etcdChoice('new', 'existing'),
      default: 'new',
      help: `
        'new' to bootstrap a cluster, 'existing' to join one. A replica that joins serves clients once it has
        caught up.`,
    },
    discoverySrv: {
      name: 'discovery-srv',
      type: dnsName,
      default: '',
      help: `
        DNS SRV domain used to bootstrap the cluster, instead of --initial-cluster. Its records
        _etcd-server-ssl._tcp and _etcd-server._tcp list the members. A value that begins with _ is the full
        name of the SRV records.`,
    },
    discoverySrvName: {
      name: 'discovery-srv-name',
      type: text,
      default: '',
      help: 'Suffix of the SRV service names: _etcd-server-ssl-SUFFIX._tcp and _etcd-server-SUFFIX._tcp.',
    },
  }),

  ...discoveryOptions,

  ...grouped('Compaction', {
    autoCompactionMode: {
      name: 'auto-compaction-mode',
      type: etcdChoice('periodic', 'revision'),
      default: 'periodic',
      help: `
        What --auto-compaction-retention is: 'periodic' for a duration, 'revision' for a number of
        revisions.`,
    },
    autoCompactionRetention: {
      name: 'auto-compaction-retention',
      type: text,
      default: '',
      help: `
        History to keep: a duration ('10m'; without a unit, hours) or a number of revisions. 0 disables auto
        compaction. Default: 0 for a single replica, as in etcd; 10m or 1000 revisions for a replica of a
        cluster.`,
    },
  }),

  ...tlsOptions,
  ...userOptions,

  ...grouped('Limits', {
    /** Negative: no limit. 0: the default quota. */
    quotaBytes: {
      name: 'quota-backend-bytes',
      type: goInteger({ min: -Number.MAX_SAFE_INTEGER }),
      default: '0',
      help: `
        Size of the store, in bytes, above which writes are rejected and the alarm NOSPACE is raised. 0
        stands for 2 GiB, or 512 MiB with --memory-profile=small; a negative value disables the quota.`,
    },
    maxTxnOps: {
      name: 'max-txn-ops',
      type: goInteger(),
      default: String(limits.txn_ops),
      help: 'Maximum number of operations permitted in a transaction.',
    },
    maxRequestBytes: {
      name: 'max-request-bytes',
      type: atMost(goInteger(), limits.request_bytes_max),
      default: String(limits.request_bytes),
      help: `
        Maximum client request size in bytes. A limit above ${limits.request_bytes_max} is lowered to that.
        Writing a value of more than 4 MiB delays other requests by some milliseconds per MiB.`,
    },
    maxConcurrentStreams: {
      name: 'max-concurrent-streams',
      type: refined(goInteger({ max: STREAMS_MAX }), (streams) => streams || STREAMS_MAX),
      default: String(STREAMS_MAX),
      help: 'Maximum concurrent streams that each client connection can have open.',
    },
    watchProgressNotifyMs: {
      name: 'watch-progress-notify-interval',
      type: refined(duration(), (ms) => (ms === 0 ? PROGRESS_MS : Math.max(ms, PROGRESS_MIN_MS))),
      default: '10m',
      help: 'Interval of progress notifications, for watchers that request them; at least 100ms.',
    },
    keepaliveMinTimeMs: {
      name: 'grpc-keepalive-min-time',
      type: duration(),
      default: '5s',
      help: `
        Minimum interval between pings of a client. Clients that ping more often are disconnected. 0 disables
        the check.`,
    },
    keepaliveIntervalMs: {
      name: 'grpc-keepalive-interval',
      type: duration(1),
      default: '2h',
      help: 'Interval of server-to-client pings that check whether a connection is alive. 0 disables them.',
    },
    keepaliveTimeoutMs: {
      name: 'grpc-keepalive-timeout',
      type: refined(duration(1), (ms) => ms || 20_000),
      default: '20s',
      help: 'Time that a client has to answer a ping before its connection is closed.',
    },
  }),

  ...grouped('Monitoring', {
    listenMetricsUrls: {
      name: 'listen-metrics-urls',
      type: listenUrls,
      default: '',
      help: `
        List of additional URLs to listen on for /metrics, /health, /livez and /readyz. The client URLs serve
        them, too.`,
    },
    extensiveMetrics: {
      name: 'metrics',
      type: refined(text, (level, option, _, warn) => {
        if (!['', 'basic', 'extensive'].includes(level))
          warn(`--${option}=${level} is treated as basic, like every value other than extensive`);
        return level === 'extensive';
      }),
      default: 'basic',
      help: `
        Level of detail of the exported metrics: 'basic', or 'extensive' to include histograms of gRPC
        latency.`,
    },
  }),

  ...grouped('Logging', {
    logLevel: {
      name: 'log-level',
      type: logLevel,
      default: 'info',
      help: 'Log level: debug, info, warn or error.',
    },
    logOutputs: {
      name: 'log-outputs',
      type: logOutputs,
      default: 'default',
      help: "List of log outputs: 'stderr' (the default), 'stdout' or paths to files.",
    },
    logFormat: {
      name: 'log-format',
      type: etcdChoice('json', 'console'),
      default: 'json',
      help: 'Log format: json or console.',
    },
    slowRequestMs: {
      name: 'warning-unary-request-duration',
      type: duration(),
      default: '300ms',
      help: `
        Requests that take longer are logged as 'request stats', at most one a second. Streams, locks and
        elections are not. 0 disables it.`,
    },
  }),
};
