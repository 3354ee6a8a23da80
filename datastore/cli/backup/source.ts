/** Gets a snapshot from a running store. */
import { BackupReader, type Progress } from '../../kv/backup/read.ts';
import type { BackupResult } from '../../base/backup-result.ts';
import { ConfigError } from '../../config/errors.ts';
import { nodeDisk } from '../../host/node-disk.ts';
import type { ClientCredentials, Endpoint } from '../client.ts';
import { saveSnapshot } from '../snapshot.ts';
import { openAdmin } from '../target.ts';
import { writeChunks } from './directory.ts';

/** How long a replica may send nothing. */
const SILENCE_MS = 60_000;

export interface SnapshotSource {
  readonly endpoints: readonly Endpoint[];
  readonly credentials: ClientCredentials;
  /** With a token the admin API is used; empty: the API of etcd. */
  readonly tokenFile: string;
}

/** Tries the endpoints in order. @returns the address that has delivered @throws ConfigError */
export async function fetchSnapshot(
  { endpoints, credentials, tokenFile }: SnapshotSource,
  file: string,
  progress: Progress,
): Promise<string> {
  const failures: string[] = [];
  for (const endpoint of endpoints) {
    try {
      if (tokenFile === '') await saveSnapshot(endpoint, credentials, file, progress);
      else {
        const target = { endpoint, credentials, tokenFile, timeoutMs: SILENCE_MS };
        const response = await openAdmin(target, 'GET', '/admin/snapshot');
        await writeChunks(file, response, Number(response.headers['content-length']), progress);
      }
      return endpoint.address;
    } catch (error) {
      const { message } = error as Error;
      failures.push(message.includes(endpoint.address) ? message : `${endpoint.address}: ${message}`);
    }
  }
  throw new ConfigError(`cannot get a snapshot: ${failures.join('; ')}`);
}

/** Checks the hash of a file, and reads all its keys. @throws ConfigError that names `location` */
export async function checkBackup(path: string, location: string, progress: Progress): Promise<BackupResult> {
  const file = await nodeDisk.open(path, 'read');
  try {
    const { revision, keys } = await (await BackupReader.open(location, file, false, progress)).summarize();
    return { location, revision, keys, sizeBytes: await file.size() };
  } finally {
    await file.close();
  }
}
