/** kine on SQLite, which is the datastore of a K3s with one server. */
import { mkdirSync } from 'node:fs';
import type { Cluster, ClusterOptions, EtcdLike } from '../support/member.ts';
import { freePort, LOOPBACK } from '../support/ports.ts';
import { Program } from '../support/process.ts';
import { tool } from '../tools/tools.ts';

/** What kine has in common with a cluster. */
export interface Servers
  extends AsyncDisposable, Pick<Cluster, 'endpoints' | 'peerPorts' | 'peerProxies' | 'start'> {
  readonly members: readonly Pick<EtcdLike, 'endpoint' | 'dataDir' | 'pid' | 'kill'>[];
}

/** A setting of SQLite. With NORMAL, which is kine's default, a commit does not flush. */
export type Synchronous = 'NORMAL' | 'FULL';

/** Chooses the port and the directory. `start` starts the process. */
export async function createKine(
  { dir, mutualTls }: Pick<ClusterOptions, 'dir' | 'mutualTls'>,
  synchronous: Synchronous = 'NORMAL',
): Promise<Servers> {
  const dataDir = dir.join('kine.data');
  const address = `${LOOPBACK}:${await freePort()}`;
  const endpoint = `${mutualTls ? 'https' : 'http'}://${address}`;
  // The other parameters are kine's defaults.
  const parameters =
    `_journal_mode=WAL&_busy_timeout=30000&_synchronous=${synchronous}` +
    '&_txlock=immediate&_stmt_cache_size=20&cache=shared';
  const tlsFlags = mutualTls
    ? [
        `--server-cert-file=${mutualTls.cert}`,
        `--server-key-file=${mutualTls.key}`,
        `--trusted-ca-file=${mutualTls.ca}`,
      ]
    : [];
  const program = new Program({
    name: 'kine',
    command: tool('kine'),
    args: [
      `--endpoint=sqlite://${dataDir}/state.db?${parameters}`,
      `--listen-address=${address}`,
      '--metrics-bind-address=0',
      ...tlsFlags,
    ],
    logFile: dir.join('kine.log'),
  });
  const member = {
    endpoint,
    dataDir,
    get pid() {
      return program.pid;
    },
    async kill() {
      program.kill();
      return program.running ? program.wait() : undefined;
    },
  };
  return {
    members: [member],
    endpoints: [endpoint],
    peerPorts: [],
    peerProxies: [],
    async start() {
      mkdirSync(dataDir, { recursive: true });
      program.start();
      await program.waitForLine('Kine available at');
    },
    [Symbol.asyncDispose]: async () => void (await program.stop()),
  };
}
