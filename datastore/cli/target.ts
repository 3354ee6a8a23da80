/** The replicas that a command talks to, from its flags or from the environment variables of etcdctl. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { ConfigError } from '../config/errors.ts';
import { openPage, parseEndpoint, type ClientCredentials, type Endpoint } from './client.ts';
import type { CommandFlag } from './flags.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const DEFAULT_ENDPOINT = '127.0.0.1:2379';

const tlsFlags = {
  cacert: {
    type: 'string',
    value: 'FILE',
    help: 'CA certificate that verifies the replicas. Default: $ETCDCTL_CACERT.',
  },
  cert: { type: 'string', value: 'FILE', help: 'Client certificate. Default: $ETCDCTL_CERT.' },
  key: { type: 'string', value: 'FILE', help: 'Key of the client certificate. Default: $ETCDCTL_KEY.' },
} as const satisfies Record<string, CommandFlag>;

const userFlag = {
  user: {
    type: 'string',
    value: 'NAME:PASSWORD',
    help: 'User, if authentication is enabled. Default: $ETCDCTL_USER, with $ETCDCTL_PASSWORD.',
  },
} as const satisfies Record<string, CommandFlag>;

/** For commands that use the admin API. */
export const adminTokenFlag = {
  'admin-token-file': {
    type: 'string',
    value: 'FILE',
    help: `
      File with the token of the admin API, as given to the replica. Needed from another machine, unless the
      replica accepts a client certificate instead. Default: $EDGESTORE_ADMIN_TOKEN_FILE.`,
  },
} as const satisfies Record<string, CommandFlag>;

/** For commands that send only admin requests to several replicas. The admin API does not know users. */
export const adminEndpointsFlags = {
  endpoints: {
    type: 'string',
    value: 'HOST:PORT,...',
    help: `Client addresses of the replicas. Default: $ETCDCTL_ENDPOINTS, or ${DEFAULT_ENDPOINT}.`,
  },
  endpoint: { type: 'string', value: 'HOST:PORT', help: 'Another name for --endpoints.' },
  ...tlsFlags,
} as const satisfies Record<string, CommandFlag>;

/** The same for a single replica. */
export const adminEndpointFlags = {
  endpoint: {
    type: 'string',
    value: 'HOST:PORT',
    help: `Client address of the replica. Default: the first of $ETCDCTL_ENDPOINTS, or ${DEFAULT_ENDPOINT}.`,
  },
  endpoints: { type: 'string', value: 'HOST:PORT', help: 'Another name for --endpoint.' },
  ...tlsFlags,
} as const satisfies Record<string, CommandFlag>;

/** For commands that use etcd's API of several replicas. */
export const endpointsFlags = {
  ...adminEndpointsFlags,
  ...userFlag,
} as const satisfies Record<string, CommandFlag>;

/** For commands that use etcd's API of one replica. */
export const endpointFlags = {
  ...adminEndpointFlags,
  ...userFlag,
} as const satisfies Record<string, CommandFlag>;

interface CredentialValues {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly user?: string | undefined;
}

/** @throws ConfigError if there is a certificate without a key, or a key without a certificate */
export function credentialsFrom(values: CredentialValues, environment: Environment): ClientCredentials {
  const valueOf = (flag: keyof CredentialValues): string =>
    values[flag] ?? environment[`ETCDCTL_${flag.toUpperCase()}`] ?? '';
  const files = { caFile: valueOf('cacert'), certFile: valueOf('cert'), keyFile: valueOf('key') };
  if ((files.certFile === '') !== (files.keyFile === ''))
    throw new ConfigError('--cert and --key (ETCDCTL_CERT and ETCDCTL_KEY) must be given together');
  const [name = '', ...password] = valueOf('user').split(':');
  if (name === '') return files;
  if (password.length === 0 && environment['ETCDCTL_PASSWORD'] === undefined)
    throw new ConfigError(`--user ${name}: the password is missing. Use NAME:PASSWORD or $ETCDCTL_PASSWORD`);
  return {
    ...files,
    user: { name, password: password.length > 0 ? password.join(':') : environment['ETCDCTL_PASSWORD']! },
  };
}

interface EndpointValues {
  readonly endpoint?: string | undefined;
  readonly endpoints?: string | undefined;
}

/**
 * The endpoints that a flag lists, else those of ETCDCTL_ENDPOINTS, else the default one. As with etcdctl, an
 * endpoint without a scheme uses TLS if there are certificates. @throws ConfigError
 */
export function endpointsFrom(
  { endpoint: singular, endpoints: plural }: EndpointValues,
  environment: Environment,
  { caFile, certFile }: ClientCredentials,
): readonly [Endpoint, ...Endpoint[]] {
  const flag = plural ?? singular;
  if (singular !== undefined && singular !== flag)
    throw new ConfigError('--endpoint and --endpoints are the same flag: give only one');
  const tlsByDefault = caFile !== '' || certFile !== '';
  const [first = '', ...others] = (flag ?? environment['ETCDCTL_ENDPOINTS'] ?? DEFAULT_ENDPOINT).split(',');
  return [
    parseEndpoint(first, tlsByDefault),
    ...others.map((endpoint) => parseEndpoint(endpoint, tlsByDefault)),
  ];
}

/** The value of a flag that is a time in seconds, in milliseconds. @throws ConfigError */
export function parseSeconds(flag: string, text: string): number {
  const ms = Number(text) * 1_000;
  if (!(ms > 0)) throw new ConfigError(`--${flag} must be a number of seconds, not ${text}`);
  return ms;
}

export interface AdminTarget {
  readonly endpoint: Endpoint;
  readonly credentials: ClientCredentials;
  /** Path of the file with the admin token; empty: none. */
  readonly tokenFile: string;
  readonly timeoutMs: number;
}

interface TokenValues {
  readonly 'admin-token-file'?: string | undefined;
}

export const tokenFileFrom = (values: TokenValues, environment: Environment): string =>
  values['admin-token-file'] ?? environment['EDGESTORE_ADMIN_TOKEN_FILE'] ?? '';

interface TargetValues extends CredentialValues, TokenValues, EndpointValues {
  readonly timeout: string;
}

/** @throws ConfigError */
export function targetsFrom(values: TargetValues, environment: Environment): AdminTarget[] {
  const credentials = credentialsFrom(values, environment);
  return endpointsFrom(values, environment, credentials).map((endpoint) => ({
    endpoint,
    credentials,
    tokenFile: tokenFileFrom(values, environment),
    timeoutMs: parseSeconds('timeout', values.timeout),
  }));
}

/** For commands that act on one replica. @throws ConfigError */
export function targetFrom(values: TargetValues, environment: Environment): AdminTarget {
  if (values.endpoints?.includes(',') === true)
    throw new ConfigError('this command acts on one replica, but --endpoints lists several');
  return targetsFrom(values, environment)[0]!;
}

/** For commands that any replica can perform: the first that responds, else the last. @throws ConfigError */
export async function respondingTarget(values: TargetValues, environment: Environment): Promise<AdminTarget> {
  const targets = targetsFrom(values, environment);
  for (const target of targets.slice(0, -1)) {
    const members = await requestAdmin(target, 'GET', '/admin/members').catch(() => null);
    if (members !== null) return target;
  }
  return targets.at(-1)!;
}

/** @throws ConfigError if the file cannot be read */
function authorization(tokenFile: string): Record<string, string> {
  if (tokenFile === '') return {};
  try {
    return { authorization: `Bearer ${readFileSync(tokenFile, 'utf8').trim()}` };
  } catch (error) {
    throw new ConfigError(`cannot read the admin token: ${(error as Error).message}`);
  }
}

const unreachable =
  ({ address }: Endpoint) =>
  (error: unknown): never => {
    throw new ConfigError(
      `cannot reach ${address}: ${error instanceof Error ? error.message : String(error)}`,
    );
  };

/** Sends a request to an /admin/ path of a replica. @throws ConfigError with the replica's error message */
export async function requestAdmin<T>(target: AdminTarget, method: 'GET' | 'POST', path: string): Promise<T> {
  const response = await openAdmin(target, method, path);
  const body = await readText(response).catch(unreachable(target.endpoint));
  try {
    return JSON.parse(body) as T;
  } catch {
    throw new ConfigError(`${target.endpoint.address} does not answer as a replica of EdgeStore does`);
  }
}

/** The same for a response that is read as a stream. */
export async function openAdmin(
  { endpoint, credentials, tokenFile, timeoutMs }: AdminTarget,
  method: 'GET' | 'POST',
  path: string,
): Promise<IncomingMessage> {
  const headers = { 'content-type': 'application/json', ...authorization(tokenFile) };
  const response = await openPage(endpoint, credentials, path, timeoutMs, method, headers).catch(
    unreachable(endpoint),
  );
  const status = response.statusCode;
  if (status === 200) return response;
  const body = await readText(response).catch(unreachable(endpoint));
  let message = body.trim();
  try {
    message = (JSON.parse(body) as { error?: string }).error ?? message;
  } catch {
    // A proxy or an older version answered with text.
  }
  throw new ConfigError(`${endpoint.address}: ${message || `HTTP ${status}`}`);
}
