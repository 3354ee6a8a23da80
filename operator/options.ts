/**
 * The operator's flags. Each can also be set by an environment variable, EDGESTORE_OPERATOR_NAME_OF_FLAG;
 * flags take precedence.
 */
import { parseArgs } from 'node:util';

interface OperatorOption {
  readonly name: string;
  readonly kind: 'text' | 'flag' | 'seconds' | 'count' | 'list' | 'labels';
  readonly default: string;
  readonly help: string;
}

export const operatorOptions = [
  {
    name: 'namespaces',
    kind: 'list',
    default: '',
    help: 'Comma-separated list of namespaces to watch. Defaults to all namespaces.',
  },
  {
    name: 'replica-image',
    kind: 'text',
    default: 'edgestore:latest',
    help: 'Container image for EdgeStores without spec.image.',
  },
  {
    name: 'replica-image-pull-policy',
    kind: 'text',
    default: '',
    help: 'Image pull policy for EdgeStores without spec.image. Defaults to the policy of Kubernetes.',
  },
  {
    name: 'pod-labels',
    kind: 'labels',
    default: 'app.kubernetes.io/name=edgestore-operator',
    help:
      "Labels of the operator's pods: NAME=VALUE, comma-separated. NetworkPolicies let only pods with " +
      'these labels, in the namespace of the operator, use the admin API of replicas.',
  },
  { name: 'cluster-domain', kind: 'text', default: 'cluster.local', help: 'DNS domain of the cluster.' },
  {
    name: 'arbitrary-user-ids',
    kind: 'flag',
    default: 'false',
    help: 'Let the platform choose the user IDs of the pods, as on OpenShift, instead of 65532.',
  },
  {
    name: 'kubeconfig',
    kind: 'text',
    default: '',
    help:
      "Path of the kubeconfig. Defaults to the pod's service account or, outside a pod, to $KUBECONFIG or " +
      '~/.kube/config.',
  },
  {
    name: 'leader-elect',
    kind: 'flag',
    default: 'true',
    help: 'Use leader election. Required if more than one operator runs.',
  },
  {
    name: 'lease-name',
    kind: 'text',
    default: 'edgestore-operator',
    help: 'Name of the Lease for leader election.',
  },
  {
    name: 'lease-namespace',
    kind: 'text',
    default: '',
    help: 'Namespace of the Lease. Defaults to the namespace of the operator.',
  },
  {
    name: 'lease-duration',
    kind: 'seconds',
    default: '15',
    help: 'Seconds after which another operator takes over a Lease that has not been renewed.',
  },
  {
    name: 'lease-renew-deadline',
    kind: 'seconds',
    default: '10',
    help: 'Seconds after which the leader exits if it cannot renew the Lease. Less than --lease-duration.',
  },
  {
    name: 'lease-retry-period',
    kind: 'seconds',
    default: '2',
    help: 'Seconds between attempts to acquire or renew the Lease.',
  },
  {
    name: 'listen',
    kind: 'text',
    default: '0.0.0.0:8080',
    help: 'Address for /metrics, /healthz and /readyz.',
  },
  { name: 'workers', kind: 'count', default: '4', help: 'Number of EdgeStores to reconcile concurrently.' },
  {
    name: 'resync',
    kind: 'seconds',
    default: '600',
    help: 'Seconds between reconciliations of an unchanged EdgeStore, varied by up to 10 percent.',
  },
  {
    name: 'look-interval',
    kind: 'seconds',
    default: '15',
    help:
      'Seconds between status requests to the replicas of an EdgeStore, varied by up to 20 percent. ' +
      'While an EdgeStore is changing, the operator sends them every second.',
  },
  { name: 'log-level', kind: 'text', default: 'info', help: 'Log level: debug, info, warn or error.' },
] as const satisfies readonly OperatorOption[];

type OptionName = (typeof operatorOptions)[number]['name'];

export interface OperatorSettings {
  /** An empty list selects all namespaces. */
  readonly namespaces: readonly string[];
  readonly replicaImage: string;
  readonly replicaImagePullPolicy: string;
  readonly podLabels: Readonly<Record<string, string>>;
  readonly clusterDomain: string;
  readonly arbitraryUserIds: boolean;
  readonly kubeconfig: string;
  readonly leaderElect: boolean;
  readonly leaseName: string;
  readonly leaseNamespace: string;
  readonly leaseTimes: {
    readonly leaseDurationMs: number;
    readonly renewDeadlineMs: number;
    readonly retryPeriodMs: number;
  };
  readonly listen: { readonly host: string; readonly port: number };
  readonly workers: number;
  readonly resyncIntervalMs: number;
  readonly pollIntervalMs: number;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
}

/** Invalid flags or environment variables. */
export class OptionError extends Error {}

const variable = (name: string): string => `EDGESTORE_OPERATOR_${name.toUpperCase().replaceAll('-', '_')}`;

/** @throws OptionError with the message 'help' if --help is given */
export function parseOptions(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): OperatorSettings {
  let given: Record<string, string | boolean | undefined>;
  try {
    given = parseArgs({
      args: [...args],
      strict: true,
      options: {
        help: { type: 'boolean', short: 'h' },
        ...Object.fromEntries(operatorOptions.map(({ name }) => [name, { type: 'string' as const }])),
      },
    }).values;
  } catch (error) {
    throw new OptionError((error as Error).message);
  }
  if (given['help'] === true) throw new OptionError('help');
  const text = (name: OptionName): string => {
    const row = operatorOptions.find((o) => o.name === name) as OperatorOption;
    return (given[name] as string | undefined) ?? environment[variable(name)] ?? row.default;
  };
  const invalid = (name: OptionName, expected: string): OptionError =>
    new OptionError(`invalid value "${text(name)}" for --${name}: must be ${expected}`);
  const number = (name: OptionName, min: number, expected: string): number => {
    const value = Number(text(name));
    if (text(name).trim() === '' || !Number.isFinite(value) || value < min) throw invalid(name, expected);
    return value;
  };
  const oneOf = <const V extends string>(name: OptionName, values: readonly V[]): V => {
    const found = values.find((value) => value === text(name));
    if (found === undefined) throw invalid(name, `one of ${values.join(', ')}`);
    return found;
  };
  const labels = (name: OptionName): Record<string, string> => {
    const pairs = text(name)
      .split(',')
      .map((pair) => pair.split('='));
    if (pairs.some((pair) => pair.length !== 2 || pair.includes(''))) throw invalid(name, 'NAME=VALUE,...');
    return Object.fromEntries(pairs) as Record<string, string>;
  };
  const address = /^(\[[0-9a-fA-F:]+\]|[^:]*):(\d{1,5})$/.exec(text('listen'));
  if (address === null || Number(address[2]) > 65_535) throw invalid('listen', 'HOST:PORT');
  if (text('replica-image') === '') throw invalid('replica-image', 'an image name');
  const leaseMs = (name: OptionName): number => {
    const seconds = number(name, 0.1, 'at least 0.1 seconds');
    if (seconds > 86_400) throw invalid(name, 'at most 86400 seconds');
    return seconds * 1_000;
  };
  const leaseTimes = {
    leaseDurationMs: leaseMs('lease-duration'),
    renewDeadlineMs: leaseMs('lease-renew-deadline'),
    retryPeriodMs: leaseMs('lease-retry-period'),
  };
  if (leaseTimes.renewDeadlineMs >= leaseTimes.leaseDurationMs)
    throw invalid('lease-renew-deadline', `less than --lease-duration, which is ${text('lease-duration')}`);
  if (leaseTimes.renewDeadlineMs <= leaseTimes.retryPeriodMs * 1.2)
    throw invalid(
      'lease-renew-deadline',
      `more than 1.2 times --lease-retry-period, which is ${text('lease-retry-period')}`,
    );
  return {
    namespaces: text('namespaces')
      .split(',')
      .map((part) => part.trim())
      .filter((part) => part !== ''),
    replicaImage: text('replica-image'),
    replicaImagePullPolicy: oneOf('replica-image-pull-policy', ['', 'Always', 'IfNotPresent', 'Never']),
    podLabels: labels('pod-labels'),
    clusterDomain: text('cluster-domain'),
    arbitraryUserIds: oneOf('arbitrary-user-ids', ['true', 'false']) === 'true',
    kubeconfig: text('kubeconfig'),
    leaderElect: oneOf('leader-elect', ['true', 'false']) === 'true',
    leaseName: text('lease-name'),
    leaseNamespace: text('lease-namespace'),
    leaseTimes,
    listen: { host: (address[1] ?? '').replace(/^\[|\]$/g, ''), port: Number(address[2]) },
    workers: Math.floor(number('workers', 1, 'an integer of at least 1')),
    resyncIntervalMs: number('resync', 1, 'at least 1 second') * 1_000,
    pollIntervalMs: number('look-interval', 0.1, 'at least 0.1 seconds') * 1_000,
    logLevel: oneOf('log-level', ['debug', 'info', 'warn', 'error']),
  };
}

export function operatorHelp(): string {
  const rows = operatorOptions.map(
    ({ name, default: value, help }) =>
      `  --${name.padEnd(28)} ${help}${value === '' ? '' : ` (default ${value})`}`,
  );
  return [
    'edgestore-operator [flags]',
    '',
    'Creates and manages the replicas of EdgeStore resources.',
    '',
    ...rows,
    '',
    `Each flag can also be set by an environment variable, for example ${variable('replica-image')}.`,
  ].join('\n');
}
