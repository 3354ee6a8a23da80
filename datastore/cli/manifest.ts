/**
 * `edgestore manifest`: a static pod that runs a replica. The kubelet starts it without an apiserver, so the
 * apiserver itself can use the replica as its datastore.
 */
import { dirname, isAbsolute, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { dump } from 'js-yaml';
import { printable } from '../base/printable.ts';
import { configure } from '../config/config.ts';
import { ConfigError } from '../config/errors.ts';
import { namedPaths } from '../config/options.ts';
import { helpFlag, helpOf, usage } from './flags.ts';

/** Added if there is no metrics URL: a kubelet has no client certificate for the client URLs. */
const METRICS_URL = 'http://127.0.0.1:2381';

const flags = {
  image: { type: 'string', value: 'IMAGE', default: '', help: 'Image of the container. Required.' },
  pod: { type: 'string', value: 'NAME', default: 'edgestore', help: 'Name of the pod.' },
  namespace: { type: 'string', value: 'NAME', default: 'kube-system', help: 'Namespace of the pod.' },
  'run-as': {
    type: 'string',
    value: 'UID',
    default: '0',
    help: `
      User that the replica runs as. The kubelet creates the data directory as root; for another user, create
      it first.`,
  },
  cpu: { type: 'string', value: 'QUANTITY', default: '100m', help: 'CPU request.' },
  memory: { type: 'string', value: 'QUANTITY', default: '256Mi', help: 'Memory request.' },
  ...helpFlag,
} as const;

export const manifestUsage = usage(
  'edgestore manifest --image IMAGE [flags] -- FLAGS OF "edgestore serve"',
  [
    `
      Prints the manifest of a static pod that runs a replica. Write it to a file in the kubelet's
      staticPodPath (with kubeadm: /etc/kubernetes/manifests).`,
    `
      The pod uses the network of the node. All paths in flags must be absolute paths on the node; the pod
      mounts their directories.`,
    `The kubelet probes the first of --listen-metrics-urls. If there is none, ${METRICS_URL} is added.`,
  ],
  flags,
);

interface StaticPodOptions {
  readonly image: string;
  readonly name: string;
  readonly namespace: string;
  readonly user: number;
  readonly cpu: string;
  readonly memory: string;
}

interface Mount {
  readonly name: string;
  readonly path: string;
  readonly readOnly: boolean;
}

/** Mounted over, they would hide the programs of the image, or the container would not start. */
const IMAGE_DIRECTORIES = /^\/((usr(\/local)?\/)?(bin|lib|lib64)|usr(\/local)?|app|proc|sys|dev)?$/;

/**
 * The directories of all paths that options name. A mount of a single file would keep the old content when
 * the file is replaced, as at the renewal of a certificate.
 */
function mountsOf(given: ReadonlyMap<string, string>): Mount[] {
  if (!given.get('data-dir')) throw new ConfigError('--data-dir must be an absolute path on the node');
  const named = namedPaths(given).map(({ option, path, use }) => {
    if (!isAbsolute(path))
      throw new ConfigError(`--${option} must be an absolute path on the node, not ${path}`);
    const directory = resolve(use === 'written directory' ? path : dirname(path));
    if (IMAGE_DIRECTORIES.test(directory))
      throw new ConfigError(`--${option}: the pod cannot mount ${directory}; use a directory of its own`);
    return { option, directory, written: use !== 'read file' };
  });
  const data = named.find(({ option }) => option === 'data-dir')!.directory;
  const directories = (written: boolean, except: readonly string[]): string[] =>
    [...new Set(named.filter((one) => one.written === written).map(({ directory }) => directory))]
      .filter((directory) => !except.includes(directory))
      .sort();
  const written = directories(true, [data]);
  const read = directories(false, [data, ...written]);
  // The names are part of the uid of a site's pod: if they change, the kubelet replaces it.
  return [
    { name: 'data', path: data, readOnly: false },
    ...read.map((path, i) => ({ name: `certificates-${i}`, path, readOnly: true })),
    ...written.map((path, i) => ({ name: `written-${i}`, path, readOnly: false })),
  ];
}

function configureServe(flags: readonly string[]): Extract<ReturnType<typeof configure>, { type: 'serve' }> {
  const command = configure(flags, {}, () => {
    throw new Error('the file is on the node; use flags instead');
  });
  if (command.type !== 'serve') throw new ConfigError(`--${command.type} cannot be used after --`);
  return command;
}

/**
 * The pod for a replica that is started with `serveFlags`. @throws ConfigError if `serve` would reject them
 */
export function staticPod(serveFlags: readonly string[], options: StaticPodOptions): object {
  const hasMetricsUrl = configureServe(serveFlags).settings.listenMetricsUrls.length > 0;
  const args = hasMetricsUrl ? [...serveFlags] : [...serveFlags, `--listen-metrics-urls=${METRICS_URL}`];
  const { settings, given } = configureServe(args);
  const directories = mountsOf(given);
  const probed = settings.listenMetricsUrls[0];
  if (probed === undefined || probed.path !== '')
    throw new ConfigError(
      'the first of --listen-metrics-urls must be an HTTP URL, for the probes of the kubelet',
    );
  // Without a host, the kubelet probes the address of the node.
  const host = ['', '0.0.0.0', '::'].includes(probed.host) ? {} : { host: probed.host };
  const probe = (path: string, more: object): object => ({
    httpGet: { ...host, port: probed.port, path, scheme: probed.tls ? 'HTTPS' : 'HTTP' },
    timeoutSeconds: 15,
    ...more,
  });
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: options.name,
      namespace: options.namespace,
      labels: {
        'app.kubernetes.io/name': 'edgestore',
        'app.kubernetes.io/instance': settings.name,
        'app.kubernetes.io/component': 'replica',
        tier: 'control-plane',
      },
    },
    spec: {
      hostNetwork: true,
      priorityClassName: 'system-node-critical',
      // At shutdown the replica waits until its peers have its writes.
      terminationGracePeriodSeconds: 30,
      securityContext: {
        seccompProfile: { type: 'RuntimeDefault' },
        runAsUser: options.user,
        runAsGroup: options.user,
      },
      containers: [
        {
          name: 'edgestore',
          image: options.image,
          imagePullPolicy: 'IfNotPresent',
          command: ['edgestore'],
          // The kubelet expands $(NAME), and takes $$ for $.
          args: ['serve', ...args.map((arg) => arg.replaceAll('$', () => '$$'))],
          resources: { requests: { cpu: options.cpu, memory: options.memory } },
          securityContext: {
            allowPrivilegeEscalation: false,
            readOnlyRootFilesystem: true,
            capabilities: { drop: ['ALL'] },
          },
          // A large store takes minutes to load. The other probes begin afterwards.
          startupProbe: probe('/livez', { periodSeconds: 10, failureThreshold: 60 }),
          livenessProbe: probe('/livez', { periodSeconds: 10, failureThreshold: 8 }),
          readinessProbe: probe('/readyz', { periodSeconds: 5, failureThreshold: 3 }),
          volumeMounts: directories.map(({ name, path, readOnly }) => ({
            name,
            mountPath: path,
            ...(readOnly ? { readOnly } : {}),
          })),
        },
      ],
      volumes: directories.map(({ name, path, readOnly }) => ({
        name,
        hostPath: { path, type: readOnly ? 'Directory' : 'DirectoryOrCreate' },
      })),
    },
  };
}

/** @returns the exit code @throws ConfigError */
export function manifest(args: readonly string[], print: (text: string) => void): number {
  const separator = args.indexOf('--');
  const { values } = parseArgs({
    args: args.slice(0, separator < 0 ? args.length : separator),
    options: flags,
  });
  if (values.help) {
    print(helpOf(manifestUsage));
    return 0;
  }
  if (values.image === '') throw new ConfigError('--image is missing');
  if (!/^\d+$/.test(values['run-as']))
    throw new ConfigError(`--run-as must be a number, not ${values['run-as']}`);
  if (separator < 0) throw new ConfigError('flags of edgestore serve are missing; put them after --');
  const pod = staticPod(args.slice(separator + 1), {
    image: values.image,
    name: values.pod,
    namespace: values.namespace,
    user: Number(values['run-as']),
    cpu: values.cpu,
    memory: values.memory,
  });
  // Invisible characters are printed as escapes, which YAML reads only in double quotes.
  const forceQuotes = args.some((arg) => printable(arg) !== arg);
  print(dump(pod, { lineWidth: -1, noRefs: true, forceQuotes, quoteStyle: 'double' }).trimEnd());
  return 0;
}
