/** A single member with TLS, as the client libraries find it. */
import { writeFileSync } from 'node:fs';
import { certificate } from '../../../datastore/api/testing/certificates.ts';
import { Cluster, type Launcher } from '../../support/member.ts';
import { freePorts } from '../../support/ports.ts';
import type { TempDir } from '../../support/temp.ts';
import { etcdctl } from '../snapshot/commands.ts';

export interface SecureServer extends AsyncDisposable {
  /** Address and credentials, in the variables of etcdctl. */
  readonly env: Readonly<Record<'ETCDCTL_ENDPOINTS' | 'ETCDCTL_CACERT' | 'ETCDCTL_USER', string>>;
}

/** Starts it, with authentication enabled. */
export async function startServer(launcher: Launcher, dir: TempDir): Promise<SecureServer> {
  const authority = certificate('authority');
  const { certPem, keyPem } = certificate('server', authority);
  const [ca, cert, key] = [dir.join('ca.crt'), dir.join('server.crt'), dir.join('server.key')];
  writeFileSync(ca, authority.certPem);
  writeFileSync(cert, certPem);
  writeFileSync(key, keyPem);
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    '--bcrypt-cost=4',
    '--watch-progress-notify-interval=200ms',
  ];
  const cluster = await Cluster.create(launcher, { dir, flags });
  await cluster.start();
  for (const line of ['user add root:secret', 'auth enable']) await etcdctl(url, `--cacert ${ca} ${line}`);
  return {
    env: { ETCDCTL_ENDPOINTS: url, ETCDCTL_CACERT: ca, ETCDCTL_USER: 'root:secret' },
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}
