/** A single server, and the loads for it. */
import { Cluster } from '../../support/member.ts';
import type { EtcdLike, Launcher } from '../../support/member.ts';
import { run } from '../../support/process.ts';
import { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';

async function must(command: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command, args, { timeoutMs: 900_000 });
  if (code !== 0) throw new Error(`${command}: ${stdout}${stderr}`);
  return stdout;
}

/** Puts `total` times, over `keys` keys. */
export function put(member: EtcdLike, total: number, keys: number, bytes: number): Promise<string> {
  return must(tool('benchmark'), [
    ...['--endpoints', member.endpoint, '--conns', '20', '--clients', '100', 'put', '--sequential-keys'],
    ...['--total', String(total), '--key-space-size', String(keys), '--val-size', String(bytes)],
  ]);
}

/** One server with a directory of its own. */
export async function withServer<T>(launcher: Launcher, use: (member: EtcdLike) => Promise<T>): Promise<T> {
  await using dir = TempDir.create('footprint');
  await using cluster = await Cluster.create(launcher, { dir });
  const [member] = cluster.members;
  if (member === undefined) throw new Error('the cluster has no member');
  return await use(member);
}
