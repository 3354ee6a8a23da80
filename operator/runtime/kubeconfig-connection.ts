/**
 * Connects through `KubeConfig` of the Kubernetes client, which provides certificates, tokens and proxies.
 * The code here makes up for the points in which the library differs from kubectl.
 */
import { existsSync } from 'node:fs';
import type { Agent, AgentOptions, RequestOptions } from 'node:https';
import { KubeConfig, type Cluster, type DispatcherOptions } from '@kubernetes/client-node';
import type { ApiserverConnection, CredentialHeaders } from './apiserver-connection.ts';
import { PLUGIN_PROVIDER, credentialPlugin } from './credential-plugin.ts';
import { watchWith } from './watch.ts';
import type {
  ChosenContext,
  ClusterEntry,
  Environment,
  UserEntry,
} from '../../datastore/host/kubeconfig-files.ts';
import { proxyFromEnvironment } from '../../datastore/host/proxy.ts';

const AGENT_OPTIONS = { keepAlive: true, keepAliveMsecs: 15_000, scheduling: 'fifo' } as const;
/** Like Go, trust a CA that is not a root. */
const TRUST = { allowPartialTrustChain: true } as const;

class Config extends KubeConfig {
  /** The connection of a watch. */
  override createDispatcherOptions(cluster: Cluster | null, tls: AgentOptions): DispatcherOptions {
    // Without any option for TLS, the library would create no dispatcher.
    const options = super.createDispatcherOptions(cluster, { rejectUnauthorized: true, ...tls });
    if (options.type === 'none') return options;
    if (options.type === 'agent') return { ...options, connect: { ...options.connect, ...TRUST } };
    // The type "socks" would ignore the password of the proxy, and tls-server-name.
    const uri = options.uri.replace(/^socks5h:/, 'socks5:');
    return { connect: {}, ...options, type: 'proxy', uri, requestTls: { ...options.requestTls, ...TRUST } };
  }
}

/**
 * Requests share the library's agent. Its generated clients would open a connection for each of them.
 * @param extra headers for each request, with names in lower case
 */
async function connectionOf(config: Config, extra: CredentialHeaders): Promise<ApiserverConnection> {
  const authenticate = async (): Promise<RequestOptions> => {
    const options: RequestOptions = {};
    await config.applyToHTTPSOptions(options);
    return options;
  };
  // The library returns the same agent each time.
  const agent = Object.assign((await authenticate()).agent as Agent, AGENT_OPTIONS);
  return {
    server: config.getCurrentCluster()!.server,
    agent,
    namespace: config.getContextObject(config.getCurrentContext())?.namespace?.trim(),
    async headers() {
      const { headers, auth, ca, cert, key, servername, rejectUnauthorized = true } = await authenticate();
      // New connections use a renewed certificate.
      Object.assign(agent.options, { ca, cert, key, rejectUnauthorized, ...TRUST });
      if (servername !== undefined) agent.options.servername = servername;
      const authorization = auth
        ? `Basic ${Buffer.from(auth).toString('base64')}`
        : // A file with a token often ends with a line break.
          (headers as Partial<Record<string, string>>)['Authorization']?.trim();
      return { ...(authorization === undefined ? {} : { authorization }), ...extra };
    },
    watch: (request, userAgent, onOpen) =>
      watchWith(config, request, { 'user-agent': userAgent, ...extra }, onOpen),
  };
}

/**
 * Connects with the service account of the pod. The library reads the token again every minute.
 * @param root the directory above the pod's /var
 */
export function connectInCluster(root = ''): Promise<ApiserverConnection> {
  const config = new Config();
  config.loadFromCluster(root);
  // The library would take the ports 80, 8001 and 8080 for plain HTTP, and has no default for the port.
  config.clusters = config.clusters.map((cluster) => ({
    ...cluster,
    server: cluster.server.replace(/^http:/, 'https:').replace(/:undefined$/, ':443'),
  }));
  return connectionOf(config, {});
}

/** The library knows only `as`. */
function impersonation(user: UserEntry): CredentialHeaders {
  if (user.as === undefined) return {};
  const headers: Record<string, string | string[]> = { 'impersonate-user': user.as };
  if (user['as-uid'] !== undefined) headers['impersonate-uid'] = user['as-uid'];
  if (user['as-groups'] !== undefined) headers['impersonate-group'] = [...user['as-groups']];
  for (const [name, values] of Object.entries(user['as-user-extra'] ?? {}))
    headers[`impersonate-extra-${encodeURIComponent(name)}`.toLowerCase()] = [...values];
  return headers;
}

/** The entry that makes the library choose the credential that kubectl would. */
function libraryUser(config: Config, cluster: ClusterEntry, entry: UserEntry): object {
  // `impersonation` sends `as`.
  const { exec, tokenFile, as: _, ...user } = entry;
  // The file wins over `token`, which is the fallback.
  if (tokenFile !== undefined && (user.token === undefined || existsSync(tokenFile)))
    return { ...user, token: undefined, 'auth-provider': { name: 'tokenFile', config: { tokenFile } } };
  // A plugin runs only for a user without other credentials.
  const other = user.token ?? user.username ?? user['client-certificate'] ?? user['client-certificate-data'];
  if (exec === undefined || other !== undefined) return user;
  config.addAuthenticator(credentialPlugin(exec, cluster));
  return { ...user, 'auth-provider': { name: PLUGIN_PROVIDER } };
}

/** @throws Error if a file that the context names cannot be read, or its credential plugin fails */
export async function connectWith(
  chosen: ChosenContext,
  environment: Environment,
): Promise<ApiserverConnection> {
  const written = chosen.cluster.server;
  const address = written.includes('://') ? written : `http://${written}`;
  if (!URL.canParse(address)) throw new Error(`the server "${written}" of the kubeconfig is not a URL`);
  const url = new URL(address);
  const secure = url.protocol === 'https:';
  const proxy = chosen.cluster['proxy-url'] ?? proxyFromEnvironment(url, environment);
  const cluster: ClusterEntry = {
    ...chosen.cluster,
    server: url.origin + url.pathname.replace(/\/$/, ''),
    // With socks5h, the proxy resolves the name of the server, as it does for kubectl.
    ...(proxy === undefined ? {} : { 'proxy-url': proxy.replace(/^socks5:/, 'socks5h:') }),
    // The library refuses plain HTTP without this.
    ...(secure ? {} : { 'insecure-skip-tls-verify': true }),
  };
  const config = new Config();
  const name = 'chosen';
  config.loadFromString(
    JSON.stringify({
      'current-context': name,
      contexts: [{ name, context: { cluster: name, user: name, namespace: chosen.namespace } }],
      clusters: [{ name, cluster }],
      // kubectl sends no credentials over plain HTTP.
      users: [{ name, user: secure ? libraryUser(config, cluster, chosen.user) : {} }],
    }),
  );
  return connectionOf(config, impersonation(chosen.user));
}
