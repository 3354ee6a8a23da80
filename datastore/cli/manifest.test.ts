import { expect, test } from '@jest/globals';
import { load } from 'js-yaml';
import { printableLines } from '../base/printable.ts';
import { configure } from '../config/config.ts';
import { ignoredOptions, unsupportedOptions } from '../config/compatibility.ts';
import { options } from '../config/options.ts';
import { manifest } from './manifest.ts';

interface PodManifest {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly spec: {
    readonly hostNetwork: boolean;
    readonly containers: readonly {
      readonly args: readonly string[];
      readonly livenessProbe: object;
      readonly volumeMounts: readonly object[];
      readonly securityContext: object;
    }[];
    readonly volumes: readonly object[];
  };
}

function pod(...args: string[]): PodManifest {
  const printed: string[] = [];
  expect(manifest(args, (text) => printed.push(text))).toBe(0);
  return load(printableLines(printed.join('\n'))) as PodManifest;
}

const FLAGS = [
  '--name',
  'a',
  '--data-dir',
  '/var/lib/edgestore',
  '--listen-client-urls',
  'https://10.0.0.1:2379',
  '--advertise-client-urls',
  'https://10.0.0.1:2379',
  '--cert-file',
  '/etc/pki/c.crt',
  '--key-file',
  '/etc/pki/c.key',
  '--trusted-ca-file',
  '/etc/ca/ca.crt',
  '--client-cert-auth',
];

test('the pod uses the network and directories of the node; probes need no client certificate', () => {
  const { kind, metadata, spec } = pod('--image', 'example/edgestore:1', '--', ...FLAGS);
  expect(kind).toBe('Pod');
  expect(metadata).toMatchObject({ name: 'edgestore', namespace: 'kube-system' });
  expect(spec.hostNetwork).toBe(true);
  const [container] = spec.containers;
  expect(container?.livenessProbe).toMatchObject({
    httpGet: { host: '127.0.0.1', port: 2381, path: '/livez', scheme: 'HTTP' },
  });
  expect(container?.securityContext).toMatchObject({
    readOnlyRootFilesystem: true,
    allowPrivilegeEscalation: false,
  });
  expect(spec.volumes).toEqual([
    { name: 'data', hostPath: { path: '/var/lib/edgestore', type: 'DirectoryOrCreate' } },
    { name: 'certificates-0', hostPath: { path: '/etc/ca', type: 'Directory' } },
    { name: 'certificates-1', hostPath: { path: '/etc/pki', type: 'Directory' } },
  ]);
  // `edgestore serve` accepts the arguments.
  expect(container?.args[0]).toBe('serve');
  expect(configure(container?.args.slice(1) ?? [], {}, () => '')).toMatchObject({
    type: 'serve',
    settings: { name: 'a', dataDir: '/var/lib/edgestore' },
  });
});

test('the probes use a given metrics URL; without a host in it, they use the address of the node', () => {
  const { spec } = pod(
    '--image',
    'i',
    '--',
    '--data-dir',
    '/d',
    '--listen-metrics-urls',
    'http://0.0.0.0:9000',
  );
  expect(spec.containers[0]?.livenessProbe).toMatchObject({ httpGet: { port: 9000 } });
  expect(spec.containers[0]?.livenessProbe).not.toHaveProperty('httpGet.host');
  expect(spec.containers[0]?.args.filter((arg) => arg.includes('metrics'))).toHaveLength(1);
});

test.each([
  [['--', '--data-dir', '/d'], '--image is missing'],
  [['--image', 'i'], 'flags of edgestore serve are missing'],
  [['--image', 'i', '--', '--name', 'a'], '--data-dir must be an absolute path'],
  [['--image', 'i', '--', '--data-dir', 'd'], '--data-dir must be an absolute path'],
  [['--image', 'i', '--', '--data-dir', '/d', '--nonsense'], 'nonsense'],
  [
    [
      '--image',
      'i',
      '--',
      '--data-dir',
      '/d',
      '--cert-file',
      'c',
      '--key-file',
      'k',
      '--listen-client-urls',
      'https://10.0.0.1:1',
      '--advertise-client-urls',
      'https://10.0.0.1:1',
    ],
    '--cert-file must be an absolute path on the node, not c',
  ],
  [
    ['--image', 'i', '--', '--data-dir=/d', '--merge-policy=/p.yaml'],
    '--merge-policy: the pod cannot mount /;',
  ],
  [['--image', 'i', '--', '--data-dir=/d', '--log-outputs=e.log'], '--log-outputs must be an absolute path'],
  [
    ['--image', 'i', '--', '--config-file', '/etc/x'],
    '--config-file /etc/x cannot be read: the file is on the node',
  ],
  [['--image', 'i', '--run-as', 'me', '--', '--data-dir', '/d'], '--run-as must be a number'],
])('%j: %s', (args, message) => {
  expect(() => manifest(args, () => {})).toThrow(message);
});

test('the pod mounts the directories of secrets', () => {
  const secrets = ['--admin-token-file', '/etc/admin/token', '--peer-secret-file', '/etc/peers/secret'];
  const { spec } = pod('--image', 'example/edgestore:1', '--', ...FLAGS, ...secrets);
  const paths = spec.volumes.map((volume) => (volume as { hostPath: { path: string } }).hostPath.path);
  expect(paths).toEqual(expect.arrayContaining(['/etc/admin', '/etc/peers']));
});

test('the certificates for the discovery service are mounted', () => {
  const service = ['token=t', 'endpoints=a:1', 'cacert=/a/ca', 'cert=/b/cert', 'key=/c/key'];
  const { spec } = pod(
    '--image',
    'i',
    '--',
    '--data-dir=/d',
    ...service.map((flag) => `--discovery-${flag}`),
  );
  expect(spec.volumes).toMatchObject(['/d', '/a', '/b', '/c'].map((path) => ({ hostPath: { path } })));
});

test.each([
  ['--merge-policy=/own/policy.yaml', { mountPath: '/own', readOnly: true }],
  ['--client-crl-file=/own/crl.pem', { mountPath: '/own', readOnly: true }],
  [
    '--auth-token=jwt,pub-key=/own/pub,priv-key=/own/key,sign-method=RS256',
    { mountPath: '/own', readOnly: true },
  ],
  ['--log-outputs=stderr,/own/replica.log', { mountPath: '/own' }],
  ['--listen-admin-urls=unix:///own/admin.sock', { mountPath: '/own' }],
])('the pod mounts the directory of %s', (flag, mount) => {
  const { spec } = pod('--image', 'i', '--', ...FLAGS, flag);
  expect(spec.containers[0]?.volumeMounts).toContainEqual({ name: expect.any(String), ...mount });
  expect(spec.volumes).toHaveLength(4);
});

test('a directory is mounted once, and writable if any flag needs that', () => {
  const flags = ['--data-dir=/d/', '--merge-policy=/d/p', '--admin-token-file=/e/t', '--log-outputs=/e/log'];
  expect(pod('--image', 'i', '--', ...flags).spec.containers[0]?.volumeMounts).toEqual([
    { name: 'data', mountPath: '/d' },
    { name: 'written-0', mountPath: '/e' },
  ]);
});

test('each option that takes a path has a type that says so, or the pod would not mount it', () => {
  const unused = [...ignoredOptions, ...unsupportedOptions].map(({ name }) => name);
  const forgotten = options
    .filter(({ name, help }) => /-(file|dir|path)$/.test(name) || /\bpaths? (to|of)\b/i.test(help))
    .filter(({ name, type }) => type.paths === undefined && !unused.includes(name));
  // `manifest` refuses it.
  expect(forgotten.map(({ name }) => name)).toEqual(['config-file']);
});

test('arguments reach the replica unchanged, through the terminal and the kubelet', () => {
  const { spec } = pod('--image', 'i', '--', '--data-dir=/d', '--name=a\u202eb', '--local-keys=/$(X)$$');
  expect(spec.containers[0]?.args.slice(2, 4)).toEqual(['--name=a\u202eb', '--local-keys=/$$(X)$$$$']);
});
