import { describe, expect, test } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { getCiphers } from 'node:tls';
import { limits } from '../base/limits.ts';
import { configure, type StartConfiguration } from './config.ts';
import { helpText } from './help.ts';
import { optionGroups } from './option.ts';
import { options } from './options.ts';
import { checkOwnMember } from './own-member.ts';
import { clusterId, memberId, ordinals } from './cluster.ts';
import { parseDuration } from './go-syntax.ts';
import { EDGESTORE_VERSION, versionText } from './version.ts';

function serve(
  args: readonly string[],
  environment: Record<string, string> = {},
  file?: string,
): StartConfiguration {
  const command = configure(args, environment, () => {
    if (file === undefined) throw new Error('ENOENT');
    return file;
  });
  if (command.type !== 'serve') throw new Error(command.type);
  return command;
}
const settings = (...args: string[]) => serve(args).settings;

describe('settings', () => {
  test("defaults are etcd's", () => {
    expect(settings()).toMatchObject({
      name: 'default',
      dataDir: 'default.edgestore',
      advertiseClientUrls: ['http://localhost:2379'],
      joining: false,
      sequentialRevisions: true,
      slot: 0,
      quotaBytes: 2_147_483_648,
      maxTxnOps: 128,
      maxRequestBytes: 1_572_864,
      watchProgressNotifyMs: 600_000,
      autoCompaction: { mode: 'off' },
      gateway: true,
      extensiveMetrics: false,
      logLevel: 'info',
      clientTls: undefined,
    });
    expect(settings().listenClientUrls).toMatchObject([{ host: 'localhost', port: 2379, tls: false }]);
  });

  test('the small memory profile lowers the memory for clients, and the quota unless one is given', () => {
    const small = (...more: string[]) => settings('--memory-profile=small', ...more);
    expect(settings().clientMemoryBytes).toBe(256 * 2 ** 20);
    expect([settings().heapGrowthPercent, small().heapGrowthPercent]).toEqual([null, 50]);
    expect(small()).toMatchObject({ clientMemoryBytes: 64 * 2 ** 20, quotaBytes: 512 * 2 ** 20 });
    expect(small('--quota-backend-bytes=300000000').quotaBytes).toBe(300_000_000);
    expect(small('--quota-backend-bytes=-1').quotaBytes).toBe(-1);
  });

  test("the ids of etcd's default cluster are etcd's", () => {
    // As etcd 3.7.3 prints them when it is started without flags.
    expect(settings().memberId.toString(16)).toBe('8e9e05c52164694d');
    expect(settings().clusterId.toString(16)).toBe('cdf818194e3a8c32');
  });

  test('ids depend on URLs and token, not on order', () => {
    expect(memberId(['http://b:1', 'http://a:1'], 't')).toBe(memberId(['http://a:1', 'http://b:1'], 't'));
    expect(memberId(['http://a:1'], 't')).not.toBe(memberId(['http://a:1'], 'u'));
    expect(clusterId([2n, 1n])).toBe(clusterId([1n, 2n]));
  });

  test('a cluster of several replicas', () => {
    const cluster = [
      '--peer-insecure',
      '--initial-advertise-peer-urls=http://b:1',
      '--initial-cluster',
      'b=http://b:1,a=http://a:1,c=http://c:1',
      '--name',
    ];
    expect(settings(...cluster, 'b')).toMatchObject({
      sequentialRevisions: false,
      slot: 1,
      autoCompaction: { mode: 'periodic', retention: 600_000 },
    });
    expect(settings(...cluster, 'b', '--slot-base=10')).toMatchObject({ slot: 11 });
    expect(settings(...cluster, 'b', '--slot=7', '--slot-base=10')).toMatchObject({ slot: 7 });
    expect(settings(...cluster, 'b', '--initial-cluster-state=existing')).toMatchObject({ joining: true });
    expect(
      settings(...cluster, 'b', '--slot-base=10', '--slot=7').initialCluster.map(({ name, slot }) => [
        name,
        slot,
      ]),
    ).toEqual([
      ['a', 10],
      ['b', 7],
      ['c', 12],
    ]);
    expect(settings('--strided-revisions').sequentialRevisions).toBe(false);
    expect(settings()).toMatchObject({ maxConnectionAgeMs: 0, maxConnectionAgeGraceMs: 30_000 });
    expect(settings('--max-connection-age=5m').maxConnectionAgeMs).toBe(300_000);
    expect(settings('--local-keys=/a/,ü').localKeys).toEqual(['/a/', '\xc3\xbc']);
  });

  test.each([
    [['x-2', 'x-0'], { 'x-2': 2, 'x-0': 0 }],
    [['x-2', 'y'], { 'x-2': 0, y: 1 }],
    [['x-1', 'y-1'], { 'x-1': 0, 'y-1': 1 }],
    [['x-300', 'y-1'], { 'x-300': 0, 'y-1': 1 }],
    [['n1', 'n0'], { n1: 1, n0: 0 }],
  ])('ordinals of %j', (names, expected) => expect(Object.fromEntries(ordinals(names))).toEqual(expected));

  test.each([
    [['--auto-compaction-retention=0'], { mode: 'off', retention: 0 }],
    [['--auto-compaction-retention=8'], { mode: 'periodic', retention: 8 * 3_600_000 }],
    [['--auto-compaction-retention=5m'], { mode: 'periodic', retention: 300_000 }],
    [
      ['--auto-compaction-mode=revision', '--auto-compaction-retention=1000'],
      { mode: 'revision', retention: 1000 },
    ],
  ])('%j', (args, expected) => expect(settings(...args).autoCompaction).toEqual(expected));

  test('with --founder, replicas with the same flags form a cluster: one starts it, others join', () => {
    const peers = '--initial-cluster=s-0=http://s-0:1,s-1=http://s-1:1';
    const as = (name: string, ...more: string[]) =>
      settings(
        `--name=${name}`,
        `--initial-advertise-peer-urls=http://${name}:1`,
        `${peers},${name}=http://${name}:1`,
        '--founder=s-0',
        '--peer-insecure',
        ...more,
      );
    expect(as('s-0')).toMatchObject({
      joining: false,
      slot: 0,
      initialCluster: [{ name: 's-0' }, { name: 's-1' }],
    });
    expect(as('s-1')).toMatchObject({ joining: true, slot: 1 });
    expect(as('s-7', '--slot-base=64')).toMatchObject({ joining: true, slot: 71 });
    // At another site the ordinals are the same, and the slots differ.
    expect(as('t-1', '--slot-base=64')).toMatchObject({ joining: true, slot: 65 });
  });

  test('TLS', () => {
    expect(
      settings(
        '--cert-file=c',
        '--key-file=k',
        '--trusted-ca-file=ca',
        '--client-cert-auth',
        '--tls-min-version=TLS1.3',
        '--listen-client-urls=https://127.0.0.1:1',
        '--advertise-client-urls=https://a:1',
      ).clientTls,
    ).toMatchObject({
      certFile: 'c',
      keyFile: 'k',
      trustedCaFile: 'ca',
      clientCertAuth: true,
      minVersion: 'TLSv1.3',
      maxVersion: 'TLSv1.3',
      cipherSuites: [],
    });
    expect(settings('--peer-cert-file=c', '--peer-key-file=k').peerTls).toMatchObject({
      certFile: 'c',
      keyFile: 'k',
    });
  });

  test('--auto-tls and --peer-auto-tls keep their certificates in the data directory, as in etcd', () => {
    const { clientTls, peerTls } = settings(
      '--data-dir=d',
      '--auto-tls',
      '--listen-client-urls=https://0.0.0.0:1',
      '--advertise-client-urls=https://a:1',
      '--peer-auto-tls',
      '--listen-peer-urls=https://127.0.0.1:2',
    );
    expect(clientTls).toMatchObject({
      certFile: 'd/fixtures/client/cert.pem',
      selfSigned: { hosts: ['0.0.0.0', 'a', 'localhost', '127.0.0.1'], validityYears: 1 },
    });
    expect(peerTls).toMatchObject({ keyFile: 'd/fixtures/peer/key.pem' });
    const given = settings('--auto-tls', '--cert-file=c', '--key-file=k').clientTls;
    expect([given?.certFile, given?.selfSigned]).toEqual(['c', undefined]);
  });

  test.each([
    [['--client-crl-file=l'], '--client-crl-file needs --trusted-ca-file'],
    [['--client-cert-allowed-hostname=a'], '--client-cert-allowed-hostname needs --trusted-ca-file'],
    [['--peer-cert-allowed-cn=a'], '--peer-cert-allowed-cn needs --peer-trusted-ca-file'],
    [
      ['--peer-trusted-ca-file=ca', '--peer-cert-allowed-cn=a', '--peer-cert-allowed-hostname=a'],
      'mutually exclusive',
    ],
    [['--cors=example.com'], 'must be * or an origin'],
    [['--linearizable-reads=local', '--ordered-writes'], '--ordered-writes has no effect'],
  ])('%j is refused: it would promise something that is not done', (args, message) => {
    const files = ['--cert-file=c', '--key-file=k', '--peer-cert-file=c', '--peer-key-file=k'];
    expect(() => settings(...files, ...args)).toThrow(message);
  });

  test.each([
    ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'ECDHE-RSA-AES128-GCM-SHA256'],
    ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
    ['ECDHE-RSA-AES128-GCM-SHA256', 'ECDHE-RSA-AES128-GCM-SHA256'],
  ])("cipher suites have the names of etcd's flag, or OpenSSL's: %s", (name, expected) => {
    const files = ['--cert-file=c', '--key-file=k', '--peer-cert-file=c', '--peer-key-file=k'];
    const { clientTls, peerTls } = settings(...files, `--cipher-suites=${name}`);
    for (const { cipherSuites } of [clientTls!, peerTls!]) {
      expect(cipherSuites).toEqual([expected]);
      expect(getCiphers()).toContain(expected.toLowerCase());
    }
  });

  describe('replicas on other hosts must prove that they are members', () => {
    const mutualTls = ['--peer-cert-file=c', '--peer-key-file=k', '--peer-trusted-ca-file=ca'];
    test.each([
      [['--listen-peer-urls=http://0.0.0.0:2380']],
      [['--initial-advertise-peer-urls=http://a:1']],
      [['--federation-peers=http://a.example:2380']],
      [['--listen-peer-urls=https://0.0.0.0:2380', '--peer-cert-file=c', '--peer-key-file=k']],
      [['--listen-peer-urls=http://0.0.0.0:2380', ...mutualTls]],
    ])('%j is refused without a secret', (args) => {
      expect(() => settings(...args)).toThrow(/--peer-secret-file, or mutual TLS.*--peer-insecure/);
      expect(settings(...args, '--peer-secret-file=s')).toMatchObject({ peersExposed: true });
      expect(settings(...args, '--peer-insecure')).toMatchObject({ peersExposed: true });
    });

    test('mutual TLS and loopback addresses need no secret', () => {
      expect(settings('--listen-peer-urls=https://0.0.0.0:2380', ...mutualTls).peersExposed).toBe(true);
      expect(settings('--listen-peer-urls=http://127.0.0.2:1,http://[::1]:1').peersExposed).toBe(false);
    });
  });

  test('listening on a unix socket and on IPv6', () => {
    const { listenClientUrls } = settings(
      '--listen-client-urls=unix://localhost:7,http://[::1]:8',
      '--advertise-client-urls=unix://localhost:7',
    );
    expect(listenClientUrls).toMatchObject([
      { host: '::1', port: 8 },
      { scheme: 'unix', path: 'localhost:7' },
    ]);
  });

  test.each([
    [
      ['--listen-client-urls=http://127.0.0.1:1'],
      '--advertise-client-urls is required when --listen-client-urls is set explicitly',
    ],
    [
      ['--listen-client-urls=http://example.com:1', '--advertise-client-urls=http://a:1'],
      'expected IP in URL for binding (http://example.com:1)',
    ],
    [
      ['--listen-client-urls=http://:1', '--advertise-client-urls=http://a:1'],
      'expected IP in URL for binding',
    ],
    [['--listen-peer-urls=127.0.0.1:1'], 'URL scheme must be http, https, unix, or unixs: 127.0.0.1:1'],
    [
      ['--listen-peer-urls=http://127.0.0.1'],
      'URL address does not have the form "host:port": http://127.0.0.1',
    ],
    [['--listen-peer-urls=http://127.0.0.1:99999'], 'does not have the form "host:port"'],
    [['--listen-peer-urls=http://127.0.0.1:1/x'], 'URL must not contain a path: http://127.0.0.1:1/x'],
    [
      ['--initial-advertise-peer-urls=http://:1'],
      '--initial-advertise-peer-urls "http://:1" must be "host:port" (unexpected empty host (http://:1))',
    ],
    [['--initial-cluster=default=http://localhost:2380,b=http://localhost:2380'], 'has duplicate url'],
    [['--initial-cluster=default'], '"default" is not NAME=URL'],
    [
      ['--initial-cluster-state=old'],
      'invalid value "old" for flag --initial-cluster-state: must be one of new, existing',
    ],
    [['--max-txn-ops=many'], 'invalid value "many" for flag --max-txn-ops: must be an integer from 0'],
    [['--heartbeat-interval=100ms'], 'invalid value "100ms" for flag --heartbeat-interval'],
    [['--pre-vote=maybe'], 'invalid value "maybe" for flag --pre-vote: must be true or false'],
    [['--watch-progress-notify-interval=10'], 'add a unit: 10s'],
    [
      ['--auto-compaction-mode=revision', '--auto-compaction-retention=many'],
      'invalid value "many" for flag --auto-compaction-retention in mode revision',
    ],
    [['--slot=256'], 'for flag --slot: must be an integer from 0 to 255'],
    [
      ['--slot-base=255', '--name=b', '--initial-cluster=a=http://a:1,b=http://localhost:2380'],
      'slot 256 (--slot-base plus the ordinal of b) is above 255',
    ],
    [['--force-new-cluster'], '--force-new-cluster is not supported'],
    [['--discovery=http://example.com'], '--discovery is not supported'],
    [
      ['--discovery-srv=example.com', '--initial-cluster=default=http://a:1'],
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", ' +
        '"discovery-endpoints" or "discovery-srv"',
    ],
    [
      ['--discovery-srv=http://example.com'],
      'invalid value "http://example.com" for flag --discovery-srv: must be a DNS name',
    ],
    [['--discovery-token=t'], 'both --discovery-token and --discovery-endpoints must be set'],
    [['--discovery-endpoints=a:1'], 'both --discovery-token and --discovery-endpoints must be set'],
    [['--discovery-token=t', '--discovery-endpoints=a:1', '--discovery-srv=a'], 'multiple discovery'],
    [
      ['--discovery-token=t', '--discovery-endpoints=a:1', '--discovery-cert=c'],
      '--discovery-key must be set',
    ],
    [
      ['--discovery-srv=_peer._tcp.example.com', '--discovery-srv-name=a'],
      '--discovery-srv-name cannot be used when --discovery-srv names the records in full',
    ],
    [['--discovery-peers=unix:///a'], '--discovery-peers: unix:///a: a unix socket has no name to look up'],
    [['--federation-peers=a.example:2380'], 'invalid value "a.example:2380" for flag --federation-peers'],
    [
      ['--dns-servers=dns.example'],
      'invalid value "dns.example" for flag --dns-servers: must be an IP address',
    ],
    [['--auth-token=none'], 'must be simple, jwt with its options, or empty'],
    [['--auth-token=jwt,pub-key'], 'the options of jwt are pub-key, priv-key, sign-method, ttl'],
    [['--auth-token=jwt,ttl=5'], 'ttl must be a duration'],
    [['--cert-file=c'], '--cert-file and --key-file must both be present or both absent'],
    [['--cert-file=c', '--key-file=k', '--client-cert-auth'], '--client-cert-auth needs --trusted-ca-file'],
    [
      ['--cert-file=c', '--key-file=k', '--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'],
      'min version (TLS1.3) is greater than max version (TLS1.2)',
    ],
    [
      ['--listen-peer-urls=https://127.0.0.1:1'],
      'https://127.0.0.1:1 needs a certificate: --peer-cert-file and --peer-key-file',
    ],
    [['--config-file=/nowhere'], '--config-file /nowhere cannot be read: ENOENT'],
  ])('%j is rejected', (args, message) => expect(() => settings(...args)).toThrow(message));

  test('the options of --auth-token', () => {
    expect(settings().authToken).toEqual({ type: 'simple' });
    expect(settings('--auth-token=').authToken).toEqual({ type: 'none' });
    expect(settings('--auth-token=jwt,pub-key=a,priv-key=b,sign-method=RS256,ttl=3s').authToken).toEqual({
      type: 'jwt',
      publicKeyFile: 'a',
      privateKeyFile: 'b',
      signMethod: 'RS256',
      ttlMs: 3_000,
    });
  });

  test('unsupported options are accepted with their default value', () =>
    expect(settings('--force-new-cluster=false', '--discovery=').name).toBe('default'));
});

describe('values that etcd starts with', () => {
  test.each([
    ['--auth-token-ttl=0', { authTokenTtlS: 300 }, null],
    ['--bcrypt-cost=0', { bcryptCost: 10 }, 'using 10'],
    ['--bcrypt-cost=40', { bcryptCost: 10 }, 'using 10'],
    ['--self-signed-cert-validity=0', { selfSignedCertValidityYears: 1 }, null],
    ['--self-signed-cert-validity=1000', { selfSignedCertValidityYears: 100 }, 'lowered from 1000 to 100'],
    ['--v2-deprecation=not-yet', {}, 'no v2 API'],
    ['--enable-v2', {}, 'no v2 API'],
    ['--log-level=WARNING', { logLevel: 'warn' }, null],
    ['--debug', { logLevel: 'debug' }, null],
    ['--log-output=stdout', { logOutputs: ['stdout'] }, null],
    ['--log-outputs=systemd/journal,file:///a', { logOutputs: ['stderr', '/a'] }, null],
    ['--watch-progress-notify-interval=0', { watchProgressNotifyMs: 600_000 }, null],
    ['--watch-progress-notify-interval=1ms', { watchProgressNotifyMs: 100 }, null],
    ['--grpc-keepalive-timeout=0', { keepaliveTimeoutMs: 20_000 }, null],
    ['--grpc-keepalive-interval=-1s', { keepaliveIntervalMs: 0 }, null],
    ['--max-concurrent-streams=0', { maxConcurrentStreams: 2 ** 32 - 1 }, null],
    ['--quota-backend-bytes=9223372036854775807', { quotaBytes: Number.MAX_SAFE_INTEGER }, null],
    ['--max-request-bytes=1073741824', { maxRequestBytes: limits.request_bytes_max }, 'is lowered'],
    ['--auth-token=jwt,tll=1m', { authToken: { ttlMs: 300_000 } }, 'did you mean ttl?'],
    ['--experimental-max-txn-op=1', { maxTxnOps: 128 }, 'did you mean --max-txn-ops?'],
  ])('%s', (flag, expected, warning) => {
    const { settings, warnings } = serve([flag]);
    expect(settings).toMatchObject(expected);
    expect(warnings).toEqual(warning === null ? [] : [expect.stringContaining(warning)]);
  });

  test('a list of only broken cipher suites does not permit all others', () =>
    expect(settings('--cipher-suites=TLS_RSA_WITH_RC4_128_SHA').cipherSuites).toEqual(
      expect.arrayContaining(['TLS_AES_128_GCM_SHA256']),
    ));

  test('0.0.0.0 with the default advertised URL stands for the address of the machine', () => {
    const file = 'listen-client-urls: http://0.0.0.0:7';
    expect(
      configure(
        ['--config-file=f'],
        {},
        () => file,
        () => '192.0.2.1',
      ),
    ).toMatchObject({
      settings: { advertiseClientUrls: ['http://192.0.2.1:7'] },
    });
  });

  test.each([
    ['a=http://a:1', 'couldn\'t find local name "default" in the initial cluster configuration'],
    ['default=http://a:2380', 'has default=http://a:2380 but missing from --initial-advertise-peer-urls='],
    ['default=http://127.0.0.1:1', 'but missing from'],
    ['default=http://127.0.0.1:2380', null],
  ])('a first start with --initial-cluster=%s', async (cluster, message) => {
    const given = settings(`--initial-cluster=${cluster}`, '--peer-insecure');
    const addresses = (host: string) => Promise.resolve([host === 'localhost' ? '127.0.0.1' : '192.0.2.1']);
    const checked = checkOwnMember(given.initialClusterMismatch, given.advertisePeerUrls, { addresses });
    if (message === null) await expect(checked).resolves.toBeUndefined();
    else await expect(checked).rejects.toThrow(message);
  });
});

describe('sources of options', () => {
  test('flags and environment', () => {
    const { settings: s, withoutEffect } = serve(
      ['--name=a', '--heartbeat-interval=10', '--experimental-gone'],
      { ETCD_DATA_DIR: '/d', ETCD_PRE_VOTE: 'true' },
    );
    expect(s).toMatchObject({ name: 'a', dataDir: '/d' });
    expect(withoutEffect).toEqual({
      'experimental-gone': null,
      'heartbeat-interval': 10,
      'pre-vote': 'true',
    });
  });

  test('a config file replaces flags and environment', () => {
    expect(
      serve(['--config-file=f', '--name=flag'], { ETCD_DATA_DIR: '/env' }, 'name: file').settings,
    ).toMatchObject({ name: 'file', dataDir: 'file.edgestore' });
    expect(serve([], { ETCD_CONFIG_FILE: '', ETCD_NAME: 'env' }).settings.name).toBe('env');
    expect(serve([], { ETCD_CONFIG_FILE: 'f' }, 'name: file').settings.name).toBe('file');
  });

  test('help and version', () => {
    expect(configure(['-h'], {}, String).type).toBe('help');
    expect(configure(['--version'], {}, String).type).toBe('version');
    expect(versionText('v1', 'x/y').split('\n')[0]).toBe('etcd Version: 3.7.3');
  });
});

test.each([
  ['1h30m', 5_400_000],
  ['300ms', 300],
  ['1.5s', 1500],
  ['-1s', -1000],
  ['0', 0],
  ['10', undefined],
  ['', undefined],
  ['1d', undefined],
  ['5000ns', 0.005],
])('duration %s', (text, ms) => expect(parseDuration(text)).toBe(ms));

describe('the table of options', () => {
  test('names are unique, and every group has options', () => {
    expect(new Set(options.map((option) => option.name)).size).toBe(options.length);
    expect(new Set(options.map((option) => option.group))).toEqual(new Set(optionGroups));
  });

  test('every default is a valid value', () => {
    const args = options
      .filter(
        (option) =>
          option.name !== 'help' &&
          option.name !== 'version' &&
          option.name !== 'config-file' &&
          option.name !== 'data-dir',
      )
      .map((option) => `--${option.name}=${option.default}`);
    expect(settings(...args)).toEqual(settings());
  });

  test('the help lists every option', () => {
    for (const option of options) expect(helpText()).toContain(`--${option.name}`);
  });

  test('the version is the same as in package.json', () => {
    expect((JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }).version).toBe(
      EDGESTORE_VERSION,
    );
  });
});
