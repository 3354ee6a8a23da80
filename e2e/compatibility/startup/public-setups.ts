/** The options with which well-known installers start etcd, on loopback addresses. */
import { FROM_FILE, URL_FLAGS, since, type Setup } from './setup.ts';

const TLS_FLAGS = `${URL_FLAGS.replaceAll('http:', 'https:')}
  --cert-file=member.crt --key-file=member.key --trusted-ca-file=ca.crt --client-cert-auth=true
  --peer-cert-file=member.crt --peer-key-file=member.key --peer-trusted-ca-file=ca.crt
  --peer-client-cert-auth=true`;

/** Flags as the variables that stand for them. */
const variables = (flags: string): string =>
  flags.replace(/--([\w-]+)=(\S*)/g, (_, name: string, value: string) => {
    return `ETCD_${name.toUpperCase().replaceAll('-', '_')}=${value}\n`;
  });

const kubespray = (state: string): string => `${variables(TLS_FLAGS)}
  ETCD_INITIAL_CLUSTER=a=https://127.0.0.1:$P
  ETCD_INITIAL_CLUSTER_STATE=${state}
  ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd
  ETCD_METRICS=basic
  ETCD_ELECTION_TIMEOUT=500
  ETCD_HEARTBEAT_INTERVAL=25
  ETCD_PROXY=off
  ETCD_AUTO_COMPACTION_RETENTION=8
  ETCD_PEER_CLIENT_CERT_AUTH=True
  ETCD_QUOTA_BACKEND_BYTES=2147483648
  ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=True
  ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=5s
  ETCDCTL_ENDPOINTS=https://127.0.0.1:$C`;

const SECURITY =
  '{cert-file: member.crt, key-file: member.key, trusted-ca-file: ca.crt, client-cert-auth: true}';

export const publicSetups: readonly Setup[] = [
  {
    name: "Debian's unit, with the examples of /etc/default/etcd",
    environment: `DAEMON_ARGS=
      ETCD_NAME=host-301
      ETCD_DATA_DIR=data
      ETCD_WAL_DIR=
      ETCD_LISTEN_CLIENT_URLS=http://localhost:$C
      ETCD_ADVERTISE_CLIENT_URLS=http://localhost:$C
      ETCD_LISTEN_PEER_URLS=http://localhost:$P
      ETCD_INITIAL_ADVERTISE_PEER_URLS=http://localhost:$P
      ETCD_INITIAL_CLUSTER=default=http://localhost:2380
      ETCD_CONFIG_FILE=
      ETCD_CORS=
      ETCD_FORCE_NEW_CLUSTER=false
      ETCD_LOG_PACKAGE_LEVELS=etcdmain=CRITICAL`,
  },
  {
    name: 'kubespray, whose second run changes the state to existing',
    before: { environment: kubespray('new') },
    environment: kubespray('existing'),
    tls: true,
  },
  {
    name: 'K3s and RKE2',
    flags: FROM_FILE,
    file: `name: server-0a1b2c3d
data-dir: data
advertise-client-urls: https://127.0.0.1:$C
listen-client-urls: https://127.0.0.1:$C
listen-client-http-urls: https://127.0.0.1:$H
listen-metrics-urls: http://127.0.0.1:$M
listen-peer-urls: https://127.0.0.1:$P
initial-advertise-peer-urls: https://127.0.0.1:$P
initial-cluster: server-0a1b2c3d=https://127.0.0.1:$P
client-transport-security: ${SECURITY}
peer-transport-security: ${SECURITY}
snapshot-count: 10000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
logger: zap
log-outputs:
- stderr
socket-options:
  reuse-address: true
  reuse-port: true
`,
    tls: true,
    releases: since('3.5'),
  },
  {
    name: 'kubeadm',
    flags: `${TLS_FLAGS} --initial-cluster=a=https://127.0.0.1:$P --listen-metrics-urls=http://127.0.0.1:$M
      --snapshot-count=10000 --feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s`,
    tls: true,
    releases: since('3.6'),
  },
  {
    name: 'Talos, and kubeadm before etcd 3.6',
    flags: `${TLS_FLAGS.replace(/(listen-\w+-urls=https:..)[\d.]+/g, '$1[::]')}
      --initial-cluster=a=https://127.0.0.1:$P --auto-tls=false --peer-auto-tls=false
      --experimental-initial-corrupt-check=true --experimental-compact-hash-check-enabled=true
      --experimental-watch-progress-notify-interval=5s`,
    tls: true,
    releases: ['3.5', '3.6'],
  },
  {
    name: "Bitnami's chart",
    environment: `${variables(URL_FLAGS.replace(/(?<=client-urls=http:\/\/)127\.0\.0\.1/, '0.0.0.0'))}
      ETCD_LOG_LEVEL=info
      ETCD_AUTH_TOKEN=jwt,priv-key=member.key,sign-method=ES256,ttl=10m
      ETCD_AUTO_TLS=false
      ETCD_TRUSTED_CA_FILE=
      ETCD_INITIAL_CLUSTER=
      ETCD_ON_K8S=yes
      ETCD_ROOT_PASSWORD=secret
      ETCD_SERVICE_HOST=127.0.0.1
      ETCD_PORT_2379_TCP=tcp://127.0.0.1:$C`,
    warnings: ['variable ETCD_ON_K8S', 'variable ETCD_ROOT_PASSWORD'],
    // etcd 3.4 cannot read a key in PKCS #8.
    releases: since('3.5'),
  },
  {
    name: 'guides to Patroni',
    environment: `${variables(URL_FLAGS)}
      ETCD_LISTEN_CLIENT_URLS=http://127.0.0.2:$C, http://localhost:$C
      ETCD_INITIAL_CLUSTER=a=http://127.0.0.1:$P,
      ETCD_AUTO_COMPACTION_RETENTION=1
      ETCD_ENABLE_V2=true`,
    warnings: ['no v2 API'],
  },
  {
    name: 'the manuals of LND and Vitastor',
    flags: `${URL_FLAGS} --max-txn-ops=100000 --max-request-bytes=104857600
      --auto-compaction-retention=10 --auto-compaction-mode=revision --quota-backend-bytes=8589934592`,
  },
];
