import { join } from 'node:path';
import { ConfigError } from '../../config/errors.ts';
import type { Disk } from '../../host/host.ts';
import { quarantinedDirs } from './salvage/quarantine.ts';

/**
 * Refuses a data directory that only etcd has used: EdgeStore would start an empty store beside etcd's data.
 *
 * When etcd is stopped with SIGTERM, all acknowledged writes are in its database. After a crash the latest
 * ones may be only in its write-ahead log.
 * @throws ConfigError with the command that converts the directory
 */
export async function refuseEtcdDirectory(disk: Disk, dataDir: string): Promise<void> {
  const database = join(dataDir, 'member', 'snap', 'db');
  if (!(await disk.exists(database))) return;
  if ((await disk.list(dataDir)).some((name) => /\.(journal|snapshot)$/.test(name))) return;
  if ((await quarantinedDirs(disk, dataDir)).length > 0) return;
  throw new ConfigError(
    `${dataDir} is a data directory of etcd. To use its data, stop etcd with SIGTERM, and convert the data ` +
      `into a new directory: edgestore snapshot restore ${database} --skip-hash-check --data-dir NEW. ` +
      'If etcd has crashed, start it and stop it again first, because its last writes may be missing in ' +
      'that file',
  );
}
