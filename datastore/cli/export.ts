/** `edgestore export`: writes the keys of a running EdgeStore into a new SQLite database of kine. */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import type { KeyValue } from '../api/generated/mvccpb/kv.ts';
import { ConfigError } from '../config/errors.ts';
import { nodeDisk } from '../host/node-disk.ts';
import { helpFlag, helpOf, usage } from './flags.ts';
import { DATA_FILES, KineDatabase } from './kine/database.ts';
import { writeDatabase } from './kine/new-database.ts';
import { compare, type Verification } from './mirror/comparison.ts';
import { keysOf, withPrefix } from './mirror/keys.ts';
import { StoreClient } from './mirror/store-client.ts';
import { ProgressLine, type Print } from './progress.ts';
import { endpointFlags, targetFrom } from './target.ts';

const flags = {
  to: { type: 'string', value: 'FILE', help: 'The database to create, such as state.db. It must not exist.' },
  ...endpointFlags,
  ...helpFlag,
} as const;

export const exportUsage = usage(
  'edgestore export --to FILE [flags]',
  [
    `
      Writes all keys of a running replica into a new SQLite database of kine, the default store of K3s. Then
      compares all keys and values, and prints their number and their SHA-256. Stop the clients first.`,
    `
      kine continues above the revision of the replica. Keys with a lease expire in kine after the time for
      which the lease was granted. For the way back to etcd, use "edgestore snapshot".`,
  ],
  flags,
);

/** The revisions of the other connected replicas may be a little ahead. */
const REVISION_MARGIN = 1_000_000n;

/** @returns the exit code @throws ConfigError */
export async function exportKeys(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: Print,
): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: flags });
  if (values.help) {
    print(helpOf(exportUsage));
    return 0;
  }
  const path = values.to ?? '';
  if (path === '') throw new ConfigError('usage: edgestore export --to FILE [flags]');
  // SQLite would apply the log of an earlier database to the new one.
  const taken = [...DATA_FILES, '-shm'].map((ending) => path + ending).filter((file) => existsSync(file));
  if (taken.length > 0) throw new ConfigError(`first move away ${taken.join(' and ')}`);
  const { endpoint, credentials } = targetFrom({ ...values, timeout: '30' }, environment);
  const store = new StoreClient(endpoint, credentials);
  const partial = `${path}.part`;
  try {
    const revision = await store.revision();
    rmSync(partial, { force: true });
    const { keys, hash } = await writeAndVerify(store, revision, partial);
    renameSync(partial, path);
    await nodeDisk.syncDir(dirname(path));
    print(`${path} has the ${keys} keys of revision ${revision} of ${endpoint.address}. SHA-256: ${hash}`);
    if ((await store.revision()) > revision)
      print(
        `${endpoint.address} has changed since, and those changes are not in the file. If its clients still ` +
          'write, stop them, delete the file, and repeat the export',
      );
    return 0;
  } finally {
    rmSync(partial, { force: true });
    store.close();
  }
}

async function writeAndVerify(store: StoreClient, revision: bigint, path: string): Promise<Verification> {
  const line = new ProgressLine();
  const ttls = new Map([[0n, 0n]]);
  async function* keys(activity: string): AsyncGenerator<KeyValue, void> {
    let count = 0;
    for await (const kv of keysOf(store, withPrefix(''), revision)) {
      count++;
      line.show(() => `${activity}: ${count} keys`);
      // The key of a lease that has just ended must expire, too.
      if (!ttls.has(kv.lease)) ttls.set(kv.lease, (await store.leaseTtl(kv.lease)) || 1n);
      yield { ...kv, lease: ttls.get(kv.lease)! };
    }
  }
  let written: KineDatabase | undefined;
  try {
    await writeDatabase(path, keys('writing'), revision + REVISION_MARGIN);
    written = new KineDatabase(path);
    return await compare(
      { name: store.endpoint.address, keys: keys('comparing') },
      { name: path, keys: (await written.state()).keys() },
      {
        isCopied: ({ value, lease }, copy) => copy?.lease === lease && copy.value.equals(value),
        advice: 'kine cannot keep it',
      },
    );
  } finally {
    line.clear();
    written?.close();
  }
}
