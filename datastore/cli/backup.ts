/** `edgestore backup`: keeps backups in a directory or in S3. The pods of the operator run it, too. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { BackupResult } from '../base/backup-result.ts';
import { limits } from '../base/limits.ts';
import { printable } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import { directoryFolder } from './backup/directory.ts';
import { listBackups, type BackupFolder } from './backup/folder.ts';
import { createBackup, fromFolder, fromStore, restoreOnce, type BackupWork } from './backup/operations.ts';
import { flagNames, helpFlag, helpOf, subcommandOf, usage } from './flags.ts';
import { percent, ProgressLine, type Print } from './progress.ts';
import { bytesText } from './table.ts';
import { credentialsFrom, endpointsFlags, endpointsFrom } from './target.ts';

const flags = {
  keep: {
    type: 'string',
    value: 'N',
    help: 'Afterwards delete the oldest backups in the folder, so that N remain.',
  },
  'data-dir': {
    type: 'string',
    value: 'DIRECTORY',
    help: 'A new or empty directory.',
  },
  slot: {
    type: 'string',
    value: 'N',
    default: '0',
    help: 'Slot of the replica that will use the directory.',
  },
  id: {
    type: 'string',
    value: 'TEXT',
    default: '',
    help: 'Succeed without a change if a restore or import with this ID has filled the directory.',
  },
  's3-path-style': {
    type: 'boolean',
    default: false,
    help: 'Put the bucket into the path instead of the host name, as most self-hosted servers require.',
  },
  ...endpointsFlags,
  'admin-token-file': {
    type: 'string',
    value: 'FILE',
    default: '',
    help: 'Get the snapshot from the admin API at --endpoints, with this token instead of a user.',
  },
  'result-file': { type: 'string', value: 'FILE', help: 'Also write the result to this file, as JSON.' },
  'progress-port': { type: 'string', value: 'PORT', help: 'Serve the progress as text over HTTP.' },
  ...helpFlag,
} as const;

const SOURCE = [...flagNames(endpointsFlags), 'admin-token-file'] as const;
const DESTINATION = ['data-dir', 'slot', 'id'] as const;
const REPORT = ['result-file', 'progress-port'] as const;

export const backupUsage = usage(
  'edgestore backup COMMAND [LOCATION] [flags]',
  [
    `
      Keeps backups in a directory or in S3-compatible storage. The files are those of "edgestore snapshot".`,
    `
      LOCATION is a path, or s3://BUCKET/KEY. If it ends with a slash, it is a folder. Give each store a
      folder of its own.`,
    `
      S3 is configured like the AWS CLI: with a profile, or with $AWS_ENDPOINT_URL, $AWS_REGION,
      $AWS_CA_BUNDLE, $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY. $TMPDIR must hold one backup.`,
  ],
  flags,
  {
    create: {
      words: 'LOCATION',
      summary: 'Back up the first of the endpoints that responds.',
      description: [
        `
          LOCATION is a path, or s3://BUCKET/KEY. If it ends with a slash, it is a folder, and the file is
          named after the time.`,
      ],
      flags: ['keep', 's3-path-style', ...SOURCE, ...REPORT],
    },
    list: {
      words: 'LOCATION',
      summary: 'List the backups in a folder and its subfolders, the oldest first.',
      flags: ['s3-path-style'],
    },
    restore: {
      words: 'LOCATION --data-dir DIR',
      summary: 'Restore a backup into a new data directory.',
      description: [
        `
          LOCATION is a path, or s3://BUCKET/KEY. If it ends with a slash, the newest backup in that folder
          is restored.`,
      ],
      flags: [...DESTINATION, 's3-path-style', ...REPORT],
    },
    import: {
      words: '--data-dir DIR',
      summary: 'Copy a running etcd into a new data directory.',
      flags: [...DESTINATION, ...SOURCE, ...REPORT],
    },
  },
);

function wholeNumber(flag: string, text: string, least: number, most: number): number {
  if (!/^\d+$/.test(text) || Number(text) < least || Number(text) > most)
    throw new ConfigError(`--${flag} must be ${least} to ${most}, not ${text}`);
  return Number(text);
}

/** `name` is empty if the location is a folder. */
async function openLocation(
  location: string,
  pathStyle: boolean,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<{ readonly folder: BackupFolder; readonly name: string }> {
  const end = location.lastIndexOf('/') + 1;
  const [path, name] = [location.slice(0, end), location.slice(end)];
  if (!location.includes('://')) return { folder: directoryFolder(path || '.'), name };
  const [, bucket, prefix = ''] = /^s3:\/\/([^/]+)\/(.*)$/.exec(path) ?? [];
  if (bucket === undefined) throw new ConfigError(`${location} is neither a path nor s3://BUCKET/KEY`);
  // Loaded late, because the library is large.
  const { S3Folder } = await import('./backup/s3.ts');
  const { s3Settings } = await import('./backup/s3-settings.ts');
  const settings = { ...(await s3Settings(environment)), forcePathStyle: pathStyle };
  return { folder: new S3Folder(bucket, prefix, settings), name };
}

/**
 * Creates a temporary directory, and removes those of earlier attempts that were killed.
 * @param task the same for all attempts; null: there is only one
 */
async function makeScratch(task: string | null): Promise<string> {
  const prefix = `edgestore-backup-${task === null ? '' : hash('sha256', task).slice(0, 16)}`;
  if (task !== null)
    for (const name of await readdir(tmpdir()))
      if (name.startsWith(prefix)) await rm(join(tmpdir(), name), { recursive: true });
  return mkdtemp(join(tmpdir(), prefix));
}

/** Gives an operation a temporary file, and shows its progress. */
async function perform(
  port: string | undefined,
  task: string | null,
  operation: (work: BackupWork) => Promise<BackupResult>,
): Promise<BackupResult> {
  const line = new ProgressLine();
  let text = 'starting';
  if (port !== undefined) {
    const server = createServer((_request, response) => response.end(text));
    await once(server.listen(wholeNumber('progress-port', port, 1, 65_535)), 'listening');
  }
  const scratch = await makeScratch(task);
  process.once('exit', () => rmSync(scratch, { recursive: true, force: true }));
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => process.exit(128 + constants.signals[signal]));
  return operation({
    scratchFile: join(scratch, 'snapshot.db'),
    step(name) {
      text = name;
      return (done, all) => {
        text = `${name}: ${percent(done, all)}`;
        line.show(() => text);
      };
    },
  }).finally(() => line.clear());
}

/** @returns the exit code @throws ConfigError */
export async function backup(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: Print,
): Promise<number> {
  const { values, positionals } = parseArgs({ args: [...args], allowPositionals: true, options: flags });
  const [command, location = ''] = positionals;
  if (values.help || command === undefined) {
    print(helpOf(backupUsage, command));
    return values.help ? 0 : 1;
  }
  subcommandOf(backupUsage, command);
  if (positionals.length !== (command === 'import' ? 1 : 2))
    throw new ConfigError(
      `usage: edgestore backup ${command}${command === 'import' ? '' : ' LOCATION'} [flags]`,
    );
  const { folder, name } = await openLocation(
    command === 'list' ? location.replace(/\/?$/, '/') : location,
    values['s3-path-style'],
    environment,
  );
  if (command === 'list') {
    for (const each of await listBackups(folder)) print(printable(folder.locate(each)));
    return 0;
  }
  const credentials = credentialsFrom(values, environment);
  const endpoints = endpointsFrom(values, environment, credentials);
  const source = { endpoints, credentials, tokenFile: values['admin-token-file'] };
  const task = values.id === '' ? null : `${values.id} ${values['data-dir']}`;
  const result = await perform(values['progress-port'], task, (work) => {
    if (command === 'create') {
      const keep = values.keep === undefined ? null : wholeNumber('keep', values.keep, 1, 1_000_000);
      return createBackup(work, source, folder, name, keep);
    }
    const { 'data-dir': dataDir, id } = values;
    if (dataDir === undefined) throw new ConfigError(`backup ${command} needs --data-dir`);
    const slot = wholeNumber('slot', values.slot, 0, limits.slots - 1);
    return restoreOnce(work, { dataDir, slot, id }, () =>
      command === 'import' ? fromStore(work, source) : fromFolder(work, folder, name),
    );
  });
  if (values['result-file'] !== undefined) await writeFile(values['result-file'], JSON.stringify(result));
  const what = `${result.keys} keys of revision ${result.revision} (${bytesText(result.sizeBytes)})`;
  print(
    `${command === 'create' ? `Saved ${what} at` : `Restored ${what} from`} ${printable(result.location)}`,
  );
  if (result.warning !== undefined) print(`Warning: ${printable(result.warning)}`);
  return 0;
}
