/** `edgestore import`: copies etcd, kine or EdgeStore into a running EdgeStore. */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { errCompacted } from '../base/errors.ts';
import { printable, printableKey } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import { parseEndpoint, type Endpoint } from './client.ts';
import { helpFlag, helpOf, usage } from './flags.ts';
import { copyFromKine } from './kine/copy.ts';
import { KineDatabase } from './kine/database.ts';
import { KineServer, isKine } from './kine/server.ts';
import type { KineSource } from './kine/source.ts';
import type { Verification } from './mirror/comparison.ts';
import { firstKey, withPrefix, type KeyBounds } from './mirror/keys.ts';
import { Mirror } from './mirror/mirror.ts';
import { StoreClient, StoreError } from './mirror/store-client.ts';
import { checkUsersCanBeCopied, copyUsers, usersOf } from './mirror/users.ts';
import { ProgressLine, type Print } from './progress.ts';
import {
  adminTokenFlag,
  credentialsFrom,
  endpointFlags,
  requestAdmin,
  targetFrom,
  type AdminTarget,
} from './target.ts';

const flags = {
  from: {
    type: 'string',
    value: 'SOURCE',
    help: 'The store to copy: HOST:PORT, unix://PATH, or the file state.db of a stopped kine.',
  },
  'from-cacert': { type: 'string', value: 'FILE', help: 'CA certificate that verifies that store.' },
  'from-cert': { type: 'string', value: 'FILE', help: 'Client certificate for that store.' },
  'from-key': { type: 'string', value: 'FILE', help: 'Key of that client certificate.' },
  'from-user': { type: 'string', value: 'NAME:PASSWORD', help: 'User at that store.' },
  prefix: { type: 'string', value: 'PREFIX', default: '', help: 'Only copy keys with this prefix.' },
  follow: {
    type: 'boolean',
    default: false,
    help: 'Continue to copy changes until Ctrl-C or SIGTERM.',
  },
  resume: {
    type: 'boolean',
    default: false,
    help: `
      Continue an import that was interrupted. Writes only what differs, and deletes keys that the source does
      not have.`,
  },
  users: {
    type: 'boolean',
    default: false,
    help: `
      At the end, also copy users, passwords and roles, and enable authentication if the source has it
      enabled. Needs the role root at the source, and space for its snapshot in $TMPDIR.`,
  },
  ...endpointFlags,
  ...adminTokenFlag,
  ...helpFlag,
} as const;

export const importUsage = usage(
  'edgestore import --from SOURCE [flags]',
  [
    `
      Copies the keys and leases of a running etcd, kine or EdgeStore into a replica of a running EdgeStore.
      Then compares all keys and values, and prints their number and their SHA-256.`,
    `
      The SQLite database of a stopped kine or K3s is read with its write-ahead log, through a copy in $TMPDIR
      or /var/tmp. --follow and --users are not for kine.`,
    `
      With --follow, clients can continue to use the old store. To switch, stop them, press Ctrl-C, wait for
      the result of the comparison, and start them with the new store.`,
    `
      All replicas first raise their revisions above any that clients of the old store can know, so their
      watches end, and they list again. Keys get new revisions. To keep the old ones, use
      "edgestore snapshot".`,
    'The exit code is 1 if the comparison finds a difference.',
  ],
  flags,
);

/** Pause after an error while following. */
const RETRY_MS = 2_000;

const parse = (args: readonly string[]) => parseArgs({ args: [...args], options: flags }).values;

/** What an import needs besides its source. */
interface Import {
  readonly values: ReturnType<typeof parse>;
  readonly admin: AdminTarget;
  readonly target: StoreClient;
  readonly print: Print;
}

/** @returns the exit code @throws ConfigError */
export async function importKeys(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: Print,
): Promise<number> {
  const values = parse(args);
  if (values.help) {
    print(helpOf(importUsage));
    return 0;
  }
  if (values.from === undefined) throw new ConfigError('usage: edgestore import --from SOURCE [flags]');
  const files = credentialsFrom(
    {
      cacert: values['from-cacert'],
      cert: values['from-cert'],
      key: values['from-key'],
      user: values['from-user'],
    },
    {},
  );
  const endpoint = sourceEndpoint(values.from, files.caFile + files.certFile !== '');
  const source = endpoint === null ? null : new StoreClient(endpoint, files);
  const admin = targetFrom({ ...values, timeout: '30' }, environment);
  const work = { values, admin, target: new StoreClient(admin.endpoint, admin.credentials), print };
  try {
    await checkIsReplica(admin);
    if (source === null) await fromKineDatabase(values.from, work);
    else if (await isKine(source)) await fromKineServer(new KineServer(source, print), work);
    else await fromEtcd(source, work);
    return 0;
  } finally {
    source?.close();
    work.target.close();
  }
}

/** @returns null for a file @throws ConfigError */
function sourceEndpoint(from: string, tlsByDefault: boolean): Endpoint | null {
  const socket = /^unix:\/\/(.+)/.exec(from)?.[1];
  if (socket === undefined && /^(https?:\/\/)?[^/]+:\d+\/?\s*$/.test(from))
    return parseEndpoint(from, tlsByDefault);
  const path = socket ?? from;
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isSocket() === true) {
    if (tlsByDefault) throw new ConfigError('--from-cacert and --from-cert are not for a Unix socket');
    return { address: `unix:${resolve(path)}`, tls: false };
  }
  if (socket !== undefined)
    throw new ConfigError(`there is no socket ${resolve(path)}: is the store running?`);
  if (found?.isFile() === true) return null;
  throw new ConfigError(`--from must be HOST:PORT, unix://PATH or a file, and there is no file "${from}"`);
}

const raiseRevision = (admin: AdminTarget): Promise<unknown> =>
  requestAdmin(admin, 'POST', '/admin/raise-revision');

const changedSince = (source: string): string =>
  `${source} has changed since, and those changes are not copied. If its clients still write, stop them, ` +
  'and repeat the import with --resume';

async function fromKineDatabase(path: string, work: Import): Promise<void> {
  await checkForKine(work);
  work.print(`checking ${path}`);
  const source = new KineDatabase(path);
  try {
    await fromKine(source, work);
    source.checkUnchanged();
  } finally {
    source.close();
  }
}

async function fromKineServer(source: KineServer, work: Import): Promise<void> {
  await checkForKine(work);
  const copied = await fromKine(source, work);
  if ((await source.revision()) > copied) work.print(changedSince(source.name));
}

async function checkForKine({ values, target }: Import): Promise<void> {
  if (values.users) throw new ConfigError('kine has no users: omit --users');
  if (values.follow)
    throw new ConfigError(
      '--follow is not for kine. Import without it, stop the clients, and repeat the import with --resume',
    );
  if (!values.resume) await checkEmpty(target, withPrefix(values.prefix));
}

const fromKine = (source: KineSource, { values, admin, target, print }: Import): Promise<bigint> =>
  copyFromKine({ source, target, prefix: values.prefix, raiseRevision: () => raiseRevision(admin), print });

/** Also from another EdgeStore. */
async function fromEtcd(source: StoreClient, { values, admin, target, print }: Import): Promise<void> {
  const bounds = withPrefix(values.prefix);
  const line = new ProgressLine();
  const mirror = new Mirror(source, target, bounds, (compared, written) =>
    line.show(() => `keys compared: ${compared}, written: ${written}`),
  );
  try {
    if (values.users) await checkUsersCanBeCopied(source, target);
    else if ((await usersOf(source).catch(() => [])).length > 0)
      print(`${source.endpoint.address} has users, which are only copied with --users`);
    const isNew = !values.resume;
    if (isNew) await checkEmpty(target, bounds);
    if (isNew || (await target.revision()) <= (await source.revision())) await raiseRevision(admin);
    void mirror.leases.run();
    const { keys, hash } = await copyAndVerify(mirror, values.follow ? stopSignal() : null, (text) => {
      line.clear();
      print(text);
    });
    // A write that timed out in an earlier attempt has made its key equal, but may be on one disk only.
    await target.waitForCopies(bounds.key);
    line.clear();
    print(
      `${keys} keys are equal at revision ${mirror.applied} of ${source.endpoint.address}. SHA-256: ${hash}`,
    );
    if ((await source.revision()) > mirror.applied!) print(changedSince(source.endpoint.address));
    if (values.users) {
      const { users, roles, enabled, otherUsers } = await copyUsers(source, target);
      print(
        `copied ${users.length} users and ${roles.length} roles; authentication is ${enabled ? 'on' : 'off'}`,
      );
      if (otherUsers.length > 0)
        print(`these users are not from the old store, and keep their roles: ${JSON.stringify(otherUsers)}`);
    }
  } finally {
    line.clear();
    mirror.leases.stop();
  }
}

/**
 * Repeats what fails because the source compacts the revision that is being read, or because the target has
 * lost keys with their leases.
 */
async function copyAndVerify(mirror: Mirror, stop: AbortSignal | null, print: Print): Promise<Verification> {
  for (;;) {
    try {
      await copy(mirror, stop, print);
      await mirror.leases.renew();
      if (!mirror.leases.takeLost()) return await mirror.verify();
      mirror.applied = null;
    } catch (error) {
      if (!(error instanceof StoreError) || error.reason !== errCompacted().message) throw error;
    }
  }
}

async function copy(mirror: Mirror, stop: AbortSignal | null, print: Print): Promise<void> {
  for (;;) {
    try {
      if (mirror.applied === null) {
        await mirror.copy();
        print(`copied all keys of revision ${mirror.applied}`);
        if (stop !== null) print('copying changes; stop the clients of the old store, then press Ctrl-C');
      }
      if (await mirror.follow(stop)) return;
      mirror.applied = null;
    } catch (error) {
      if (stop === null || stop.aborted || !(error instanceof ConfigError)) throw error;
      print(`${printable(error.message)}; trying again`);
      await sleep(RETRY_MS);
    }
  }
}

/** With swapped addresses, or without --endpoint on etcd's machine, --resume would delete etcd's keys. */
async function checkIsReplica(admin: AdminTarget): Promise<void> {
  await requestAdmin(admin, 'GET', '/admin/members').catch((error: Error) => {
    throw new ConfigError(`${error.message}. --endpoint must be a replica of EdgeStore`);
  });
}

async function checkEmpty(target: StoreClient, bounds: KeyBounds): Promise<void> {
  const found = await firstKey(target, bounds);
  if (found === null) return;
  throw new ConfigError(
    `${target.endpoint.address} has keys already, such as "${printableKey(found)}". Use ` +
      '--resume to continue an import: it deletes keys that the source does not have',
  );
}

/** Aborted by the first SIGINT or SIGTERM. The second one ends the process. */
function stopSignal(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.on(signal, () => {
      if (controller.signal.aborted) process.exit(1);
      controller.abort();
    });
  return controller.signal;
}
