/** Lets programs on this machine reach an EdgeStore as pods do: by the name of its Service, with its Secret. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { TempDir } from '../../support/temp.ts';
import type { DeployedStore } from '../store.ts';

const MARK = 'EDGESTORE_E2E_OWN_MOUNTS';

/** Starts this program again with mounts of its own, so that it can have its own /etc/hosts. Call it first. */
export function enterOwnMounts(): void {
  if (process.env[MARK] !== undefined) return;
  const command = ['unshare', '--mount', process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  process.execve!('/usr/bin/unshare', command, { ...process.env, [MARK]: '1' });
}

/** Makes the name resolve, and sets etcdctl's variables for the certificate. @returns the URL */
export async function reachByName(store: DeployedStore, dir: TempDir): Promise<string> {
  if (process.env[MARK] === undefined) throw new Error('call enterOwnMounts first');
  const { cluster, namespace, name } = store;
  const host = `${name}-client.${namespace}.svc`;
  const { hostname: address } = new URL(await store.clientUrl());
  writeFileSync(dir.join('hosts'), `${readFileSync('/etc/hosts', 'utf8')}\n${address} ${host}\n`);
  execFileSync('mount', ['--bind', dir.join('hosts'), '/etc/hosts']);
  const { data } = (await cluster.api.get(
    `/api/v1/namespaces/${namespace}/secrets/${name}-client-credentials`,
  )) as { data: Record<string, string> };
  for (const [variable, key] of Object.entries({ CACERT: 'ca.crt', CERT: 'tls.crt', KEY: 'tls.key' })) {
    writeFileSync(dir.join(key), Buffer.from(data[key]!, 'base64'));
    process.env[`ETCDCTL_${variable}`] = dir.join(key);
  }
  return `https://${host}:2379`;
}
