/** The options of etcd's discovery service (version 3), and the settings that follow from them. */
import { duration } from './durations.ts';
import { ConfigError } from './errors.ts';
import { grouped } from './option.ts';
import { boolean, file, list, text } from './value-types.ts';

/** Keys of etcd's config file. */
export const discoveryClient = (key: string, part = '') => ({
  section: `discovery-config.client${part}`,
  key,
});

export const discoveryOptions = grouped('Discovery service', {
  discoveryToken: {
    name: 'discovery-token',
    type: text,
    default: '',
    help: `
      Name of the cluster at the discovery service, which is used to bootstrap it instead of
      --initial-cluster. It also replaces --initial-cluster-token.`,
    file: { section: 'discovery-config', key: 'token' },
  },
  discoveryEndpoints: {
    name: 'discovery-endpoints',
    type: list,
    default: '',
    help: 'List of client URLs, or host:port, of the discovery service: an etcd or an EdgeStore.',
    file: discoveryClient('endpoints'),
  },
  discoveryDialMs: {
    name: 'discovery-dial-timeout',
    type: duration(),
    default: '2s',
    help: 'Time to connect to the discovery service. It is added to --discovery-request-timeout.',
    file: discoveryClient('dial-timeout'),
  },
  discoveryRequestMs: {
    name: 'discovery-request-timeout',
    type: duration(1),
    default: '5s',
    help: 'Time for a request to the discovery service. After it, the next endpoint is tried.',
    file: discoveryClient('request-timeout'),
  },
  discoveryInsecureTransport: {
    name: 'discovery-insecure-transport',
    type: boolean,
    default: 'true',
    help: 'Connect to endpoints of the form host:port without TLS, unless another TLS option is given.',
    file: discoveryClient('insecure-transport', '.secure'),
  },
  discoverySkipVerify: {
    name: 'discovery-insecure-skip-tls-verify',
    type: boolean,
    default: 'false',
    help: 'Do not verify the certificate of the discovery service. Only for tests.',
    file: discoveryClient('insecure-skip-tls-verify', '.secure'),
  },
  discoveryCertFile: {
    name: 'discovery-cert',
    type: file,
    default: '',
    help: 'Path to the client certificate (PEM) for the discovery service.',
    file: discoveryClient('cert', '.secure'),
  },
  discoveryKeyFile: {
    name: 'discovery-key',
    type: file,
    default: '',
    help: 'Path to the key (PEM) of --discovery-cert.',
    file: discoveryClient('key', '.secure'),
  },
  discoveryCaFile: {
    name: 'discovery-cacert',
    type: file,
    default: '',
    help: 'Path to the CA certificate (PEM) that verifies the discovery service.',
    file: discoveryClient('cacert', '.secure'),
  },
  discoveryUser: {
    name: 'discovery-user',
    type: text,
    default: '',
    help: 'User at the discovery service: NAME:PASSWORD, or NAME with --discovery-password.',
    file: discoveryClient('username', '.auth'),
  },
  discoveryPassword: {
    name: 'discovery-password',
    type: text,
    default: '',
    help: 'Password of --discovery-user.',
    file: discoveryClient('password', '.auth'),
  },
});

/** @returns whether the discovery service is used @throws ConfigError */
export function usesDiscoveryService(values: {
  readonly discoveryToken: string;
  readonly discoveryEndpoints: readonly string[];
  readonly discoveryCertFile: string;
  readonly discoveryKeyFile: string;
}): boolean {
  const used = values.discoveryToken !== '';
  if (used !== values.discoveryEndpoints.length > 0)
    throw new ConfigError('both --discovery-token and --discovery-endpoints must be set');
  if (used && (values.discoveryCertFile === '') !== (values.discoveryKeyFile === ''))
    throw new ConfigError('both --discovery-cert and --discovery-key must be set');
  return used;
}
