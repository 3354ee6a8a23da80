/** The ways in which people write options, mistakes, and the intended differences. */
import { FROM_FILE, URL_FLAGS, URL_KEYS, since, type Setup } from './setup.ts';

const HTTPS_FLAGS = `${URL_FLAGS.replace(/(client-urls=http):/g, '$1s:')}
  --cert-file=member.crt --key-file=member.key`;
const inFile = (keys: string): Pick<Setup, 'flags' | 'file'> => ({ flags: FROM_FILE, file: URL_KEYS + keys });

export const forms: readonly Setup[] = [
  {
    name: 'one dash, repeated flags, and numbers and booleans as Go reads them',
    flags: `-name b ${URL_FLAGS.replaceAll('--', '-')} -max-txn-ops 0200 --max-request-bytes=0x20_0000
      --enable-grpc-gateway=F --pre-vote=1 --strict-reconfig-check=T --`,
    releases: since('3.5'),
  },
  {
    name: 'zeros, negative and empty values',
    flags: `${URL_FLAGS} --auth-token-ttl=0 --self-signed-cert-validity=0 --max-concurrent-streams=0
      --grpc-keepalive-timeout=0 --grpc-keepalive-interval=-1s --quota-backend-bytes=-1 --log-level=
      --tls-min-version= --listen-metrics-urls= --v2-deprecation=write-only`,
    releases: since('3.5'),
  },
  {
    name: 'values that etcd replaces or does not check',
    flags: `${URL_FLAGS} --bcrypt-cost=40 --metrics=all --backend-bbolt-freelist-type=hashmap
      --unsafe-no-fsync --auto-compaction-mode=revision --auto-compaction-retention=5m --log-level=DEBUG
      --quota-backend-bytes=9223372036854775807 --max-request-bytes=1073741824 --max-txn-ops=0`,
    warnings: ['--bcrypt-cost=40', '--metrics=all', 'in mode revision', '--max-request-bytes is lowered'],
    releases: since('3.5'),
  },
  {
    name: 'flags that only etcd 3.4 has',
    flags: `${URL_FLAGS} --debug=false --log-output=stdout --logger=capnslog --log-package-levels=raft=INFO`,
    releases: ['3.4'],
  },
  {
    name: 'the v2 store of etcd 3.5',
    flags: `${URL_FLAGS} --v2-deprecation=not-yet --enable-v2=false --proxy=off`,
    warnings: ['no v2 API'],
    releases: ['3.5'],
  },
  {
    name: 'cipher suites that include 3DES',
    flags: `${HTTPS_FLAGS} --tls-max-version=TLS1.2
      --cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA`,
    tls: true,
    warnings: ['3DES'],
    releases: since('3.5'),
  },
  {
    name: 'a missing certificate that no URL needs',
    flags: `${URL_FLAGS} --cert-file=none --key-file=none`,
    warnings: ['served without TLS'],
  },
  {
    name: 'a restart with an initial cluster that is out of date',
    before: { flags: URL_FLAGS },
    flags: `${URL_FLAGS} --initial-cluster=old=http://127.0.0.1:$H`,
  },
  {
    name: 'a config file replaces flags and environment',
    flags: `--name=flag --max-txn-ops=1 ${FROM_FILE}`,
    environment: 'ETCD_MAX_REQUEST_BYTES=3000000',
    file: URL_KEYS,
    warnings: ['flags are ignored'],
  },
  {
    name: 'YAML 1.1 from Windows, with repeated, mistyped and empty keys in any case',
    environment: 'ETCD_CONFIG_FILE=etcd.yaml',
    file: `\uFEFF---\n${URL_KEYS}enable-grpc-gateway: no\nMax-Txn-Ops: 1_000
max-request-bytes: 3.0e+6\nwal-dir:
max-txn-op: 1\ninitial-cluster-state: ''\ncors: ''\nlog-outputs: [\nstderr\n]\nclient-transport-security:
  ca-file: ca.crt\n`.replaceAll('\n', '\r\n'),
    warnings: ['did you mean max-txn-ops?', 'did you mean client-transport-security.trusted-ca-file?'],
  },
  {
    name: 'JSON in UTF-16, with 0.0.0.0 and without a client URL to advertise',
    flags: FROM_FILE,
    encoding: 'utf16le',
    file: `\uFEFF${JSON.stringify(
      {
        name: 'a',
        'data-dir': 'data',
        'enable-grpc-gateway': true,
        'listen-client-urls': 'http://0.0.0.0:$C',
        'listen-peer-urls': 'http://127.0.0.1:$P',
        'initial-advertise-peer-urls': 'HTTP://127.0.0.1:$P',
      },
      null,
      '\t',
    )}`,
  },
  {
    name: 'common names that clients must have',
    flags: FROM_FILE,
    file: `${URL_KEYS.replace(/(client-urls: http):/g, '$1s:')}client-transport-security:
      {cert-file: member.crt, key-file: member.key, trusted-ca-file: ca.crt, allowed-cn: [other]}`,
    tls: true,
    rejectsClient: true,
    releases: since('3.6'),
  },
];

export const mistakes: readonly Setup[] = [
  { name: 'an unknown flag', flags: `${URL_FLAGS} --nmae=a`, refused: 'did you mean --name?' },
  { name: 'a flag and its variable', flags: URL_FLAGS, environment: 'ETCD_NAME=a', refused: 'is shadowed' },
  {
    name: 'a duration without a unit in a flag',
    flags: `${URL_FLAGS} --grpc-keepalive-timeout=20`,
    refused: 'add a unit: 20s',
  },
  {
    name: 'a comma after the last URL',
    flags: `${URL_FLAGS} --listen-metrics-urls=http://127.0.0.1:$M,`,
    refused: 'remove the comma',
  },
  {
    name: 'a first start with another peer URL in the initial cluster',
    flags: `${URL_FLAGS} --initial-cluster=a=http://127.0.0.1:$H`,
    refused: 'but missing from --initial-advertise-peer-urls',
  },
];

export const differences: readonly Setup[] = [
  {
    name: 'peers without a proof',
    flags: `${URL_FLAGS} --listen-peer-urls=http://0.0.0.0:$P`,
    differs: { row: 'Peer URLs beyond loopback', refuses: '--peer-secret-file' },
  },
  {
    name: '--force-new-cluster',
    flags: `${URL_FLAGS} --force-new-cluster`,
    differs: { row: '`--force-new-cluster`', refuses: 'force-remove' },
  },
  {
    name: 'client certificates without a CA',
    flags: `${HTTPS_FLAGS} --client-cert-auth`,
    differs: { row: 'Client certificates required without a CA', refuses: 'needs --trusted-ca-file' },
  },
  {
    name: '--peer-auto-tls with a CA',
    flags: `${URL_FLAGS} --peer-auto-tls --peer-trusted-ca-file=ca.crt`,
    differs: { row: '`--peer-auto-tls` with a CA', refuses: '--peer-auto-tls cannot be used' },
  },
  {
    name: 'a timeout of 20 nanoseconds',
    ...inFile('grpc-keepalive-timeout: 20'),
    differs: { row: 'A duration without a unit', refuses: 'add a unit: 20s' },
  },
  {
    name: 'a quoted number',
    ...inFile('max-txn-ops: "200"'),
    differs: { row: 'Forms that etcd refuses', etcdRefuses: true },
  },
];
