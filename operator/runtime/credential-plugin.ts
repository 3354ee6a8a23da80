/** Runs the `exec` plugin of a kubeconfig as kubectl does (client-go's plugin/pkg/client/auth/exec). */
import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { RequestOptions } from 'node:https';
import { isatty } from 'node:tty';
import type { Authenticator } from '@kubernetes/client-node/dist/auth.js';
import { ExecAuth } from '@kubernetes/client-node/dist/exec_auth.js';
import type { ClusterEntry, ExecEntry } from '../../datastore/host/kubeconfig-files.ts';

/** The `auth-provider` of a user for whom `KubeConfig` calls this authenticator instead of its own. */
export const PLUGIN_PROVIDER = 'credential-plugin';

function clusterInfo(cluster: ClusterEntry): object {
  const { extensions, 'certificate-authority': caFile, ...fields } = cluster;
  return {
    ...fields,
    ...(caFile === undefined ? {} : { 'certificate-authority-data': readFileSync(caFile, 'base64') }),
    config: extensions?.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension,
  };
}

/**
 * The library's authenticator, which keeps the credential until it expires, with what it leaves out: the
 * variable KUBERNETES_EXEC_INFO, and the terminal. Without that, a plugin that asks for a login waits unseen.
 */
export function credentialPlugin(exec: ExecEntry, cluster: ClusterEntry): Authenticator {
  const interactive = exec.interactiveMode !== 'Never' && isatty(0);
  const info = {
    apiVersion: exec.apiVersion,
    kind: 'ExecCredential',
    spec: { interactive, cluster: exec.provideClusterInfo === true ? clusterInfo(cluster) : undefined },
  };
  const env = [...(exec.env ?? []), { name: 'KUBERNETES_EXEC_INFO', value: JSON.stringify(info) }];
  const execFn = (command: string, args: string[] | null, options: SpawnOptions): ChildProcess => {
    const stdin = interactive ? 'inherit' : 'ignore';
    const child = spawn(command, args ?? [], { ...options, stdio: [stdin, 'pipe', 'pipe'] });
    child.stderr.on('data', (text: string) => process.stderr.write(text));
    return child;
  };
  const plugin = Object.assign(new ExecAuth(), { execFn: execFn as unknown }) as ExecAuth;
  const obtain = async (name: string): Promise<RequestOptions> => {
    const credential: RequestOptions = {};
    try {
      await plugin.applyAuthentication({ name, exec: { ...exec, env } }, credential);
      return credential;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const reason = code === 'ENOENT' ? `it was not found. ${exec.installHint ?? ''}` : message;
      throw new Error(`the credential plugin ${exec.command} failed: ${reason.trim()}`, { cause: error });
    }
  };
  let running: Promise<RequestOptions> | undefined;
  return {
    isAuthProvider: (user) => (user.authProvider as { name?: string } | null)?.name === PLUGIN_PROVIDER,
    async applyAuthentication({ name }, options) {
      // Concurrent requests and watches share one run of the plugin.
      running ??= obtain(name).finally(() => (running = undefined));
      const { headers, ...certificate } = await running;
      Object.assign(options, certificate, { headers: { ...options.headers, ...headers } });
    },
  };
}
