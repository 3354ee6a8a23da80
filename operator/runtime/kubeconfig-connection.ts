/**
 * Connects with a context of a kubeconfig. `KubeConfig` of the Kubernetes client provides certificates,
 * tokens and proxies. This module is loaded only outside a pod, since that library takes 70 MB of memory.
 */
import { readFileSync } from 'node:fs';
import type { Agent, RequestOptions } from 'node:https';
import { KubeConfig } from '@kubernetes/client-node';
import { AGENT_OPTIONS, type ApiserverConnection, type CredentialHeaders } from './apiserver-connection.ts';
import { PLUGIN_PROVIDER, credentialPlugin } from './credential-plugin.ts';
import type {
  ChosenContext,
  ClusterEntry,
  Environment,
  UserEntry,
} from '../../datastore/host/kubeconfig-files.ts';
import { proxyFromEnvironment } from '../../datastore/host/proxy.ts';

/** The library knows only `as`. */
function impersonation(user: UserEntry): CredentialHeaders {
  if (user.as === undefined) return {};
  const headers: Record<string, string | string[]> = { 'Impersonate-User': user.as };
  if (user['as-uid'] !== undefined) headers['Impersonate-Uid'] = user['as-uid'];
  if (user['as-groups'] !== undefined) headers['Impersonate-Group'] = [...user['as-groups']];
  for (const [name, values] of Object.entries(user['as-user-extra'] ?? {}))
    headers[`Impersonate-Extra-${encodeURIComponent(name)}`] = [...values];
  return headers;
}

/** The library does not know `tokenFile`. The file wins over `token`, which is the fallback. */
function tokenFromFile({ tokenFile, token }: UserEntry): CredentialHeaders {
  if (tokenFile === undefined) return {};
  try {
    return { Authorization: `Bearer ${readFileSync(tokenFile, 'utf8').trim()}` };
  } catch (error) {
    if (token !== undefined) return {};
    throw error;
  }
}

function libraryConfig(cluster: ClusterEntry, { exec, ...user }: UserEntry): KubeConfig {
  const config = new KubeConfig();
  // kubectl runs a plugin only for a user without other credentials.
  const certificate = user['client-certificate'] ?? user['client-certificate-data'];
  const runsPlugin = exec !== undefined && !(user.token ?? user.tokenFile ?? user.username ?? certificate);
  if (runsPlugin) config.addAuthenticator(credentialPlugin(exec, cluster));
  const provider = runsPlugin ? { 'auth-provider': { name: PLUGIN_PROVIDER } } : {};
  const name = 'chosen';
  config.loadFromString(
    JSON.stringify({
      'current-context': name,
      contexts: [{ name, context: { cluster: name, user: name } }],
      clusters: [{ name, cluster }],
      users: [{ name, user: { ...user, ...provider } }],
    }),
  );
  return config;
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
  const server = url.origin + url.pathname.replace(/\/$/, '');
  const secure = url.protocol === 'https:';
  const proxy = chosen.cluster['proxy-url'] ?? proxyFromEnvironment(url, environment);
  // kubectl sends no credentials over plain HTTP.
  const user = secure ? chosen.user : {};
  const config = libraryConfig(
    {
      ...chosen.cluster,
      server,
      // With socks5h, the proxy resolves the name of the server, as it does for kubectl.
      ...(proxy === undefined ? {} : { 'proxy-url': proxy.replace(/^socks5:/, 'socks5h:') }),
      // The library refuses plain HTTP without this.
      ...(secure ? {} : { 'insecure-skip-tls-verify': true }),
    },
    user,
  );
  const authenticate = async (): Promise<RequestOptions> => {
    const options: RequestOptions = {};
    await config.applyToHTTPSOptions(options);
    return options;
  };
  // The library returns the same agent each time.
  const agent = (await authenticate()).agent as Agent;
  Object.assign(agent, AGENT_OPTIONS);
  let running: Promise<RequestOptions> | undefined;
  return {
    server,
    agent,
    namespace: chosen.namespace,
    async headers() {
      // Concurrent requests share one run of the plugin.
      running ??= authenticate().finally(() => (running = undefined));
      const { headers, auth, ca, cert, key, servername, rejectUnauthorized = true } = await running;
      // New connections use a renewed certificate. Like Go, they trust a CA that is not a root.
      Object.assign(agent.options, { ca, cert, key, rejectUnauthorized, allowPartialTrustChain: true });
      if (servername !== undefined) agent.options.servername = servername;
      return {
        ...(headers as CredentialHeaders),
        ...(auth ? { Authorization: `Basic ${Buffer.from(auth).toString('base64')}` } : {}),
        ...tokenFromFile(user),
        ...impersonation(chosen.user),
      };
    },
  };
}
