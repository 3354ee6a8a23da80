/** Lets a new site take over the data of a K3s server that has run on SQLite. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ConfigError } from '../../config/errors.ts';
import { copyFromKine } from '../kine/copy.ts';
import { KineDatabase, isInUse } from '../kine/database.ts';
import { StoreClient } from '../mirror/store-client.ts';
import type { Print } from '../progress.ts';
import { requestAdmin, type AdminTarget } from '../target.ts';
import { readIfPresent } from './files.ts';
import type { SiteInstallation } from './installation.ts';
import type { ClusterKeys } from './keys.ts';
import { K3S_CONFIG, K3S_DATA_DIR, K3S_DB_DIR, K3S_STATE_DB, UNITS } from './layouts.ts';
import { TOLERATION_SECONDS, rangesOf, type SiteSettings } from './settings.ts';

const GUIDE = 'docs/guides/moving-from-k3s.md';
/** Where K3s and its install script keep flags and variables. */
const SETTINGS_FILES = [
  '/etc/rancher/k3s/config.yaml',
  '/etc/default/k3s',
  '/etc/sysconfig/k3s',
  `${UNITS}/k3s.service`,
  `${UNITS}/k3s.service.env`,
];
const SETTINGS_DIRS = {
  '/etc/rancher/k3s/config.yaml.d': /\.ya?ml$/i,
  [`${UNITS}/k3s.service.d`]: /\.conf$/,
};
const IMPORT_TIMEOUT_MS = 30_000;

/** The files with settings of K3s that are not ours, without their comments. */
function k3sSettings(root: string): { path: string; text: string }[] {
  const dropIns = Object.entries(SETTINGS_DIRS)
    .filter(([directory]) => existsSync(join(root, directory)))
    .flatMap(([directory, pattern]) =>
      readdirSync(join(root, directory))
        .filter((name) => pattern.test(name))
        .map((name) => `${directory}/${name}`),
    );
  return [...SETTINGS_FILES, ...dropIns]
    .filter((path) => path !== K3S_CONFIG)
    .map((path) => ({ path, text: (readIfPresent(join(root, path)) ?? '').replace(/^\s*#.*/gm, '') }));
}

/**
 * Whether this machine has a K3s server on SQLite.
 * @throws ConfigError if K3s has its data elsewhere: state.db would be out of date, or the store empty
 */
export function hasK3sOnSqlite(root: string): boolean {
  const refusal = (why: string): ConfigError =>
    new ConfigError(`nothing was changed, because ${why}. See ${GUIDE}`);
  const hasRun = existsSync(join(root, K3S_DATA_DIR, 'server'));
  // K3s prefers an etcd with this directory to any datastore-endpoint.
  if (existsSync(join(root, K3S_DB_DIR, 'etcd/member/wal')))
    throw refusal(`K3s has an embedded etcd in ${K3S_DB_DIR}/etcd, and only SQLite can be taken over`);
  for (const { path, text } of k3sSettings(root)) {
    if (hasRun && /datastore[-_]endpoint/i.test(text))
      throw refusal(`${path} gives K3s another datastore-endpoint`);
    // The install script puts each word of the command into quotes, on a line of its own.
    const dataDir = /(?:data[-_]dir|['\s]-d)['"=:\s\\]+(\/[^'"\s]*)/i.exec(text)?.[1];
    const db = join(dataDir ?? K3S_DATA_DIR, 'server/db');
    if (db !== K3S_DB_DIR && existsSync(join(root, db)))
      throw refusal(`K3s has its data in ${db} (${path}), and not in ${K3S_DB_DIR}`);
  }
  return existsSync(join(root, K3S_STATE_DB));
}

const changesOfCell = (site: SiteSettings): string => `, and:
     - gives new Services node ports from ${rangesOf(site).nodePorts}; existing ones keep theirs,
     - lets new pods stay on an unreachable node for ${site.tolerationSeconds ?? TOLERATION_SECONDS} s,
     - connects to port 10250 of the nodes directly, and not through its tunnels.`;

const planOf = (site: SiteSettings): string => `This machine has a K3s server on SQLite. The takeover will:
  1. Check ${K3S_STATE_DB}, which stays as it is.
  2. Start a replica, copy all keys into it, and compare them.
  3. Only then write ${K3S_CONFIG}. From its next start on, K3s uses the replica${site.group === undefined ? changesOfCell(site) : '.'}
The way back is in ${GUIDE}.`;

/**
 * Installs the site, and gives K3s its configuration last: after any interruption before that, K3s still
 * starts on SQLite, and the next call copies what has changed.
 * @param awaitReplica resolves when the replica of this site serves
 * @throws ConfigError
 */
export async function takeOverK3s(
  installation: SiteInstallation,
  site: SiteSettings,
  keys: ClusterKeys,
  awaitReplica: () => Promise<AdminTarget>,
): Promise<void> {
  const { root, dryRun, print } = installation;
  const { isTakingOver: _, ...finished } = site;
  // K3s may have written to the replica since, so nothing must be copied again.
  if (existsSync(join(root, K3S_CONFIG))) return installation.install(finished, keys);
  // An interrupted takeover may find that K3s has been changed since.
  if (!hasK3sOnSqlite(root)) throw new ConfigError(`${K3S_STATE_DB} is missing. See ${GUIDE}`);
  print(planOf(site));
  const path = join(root, K3S_STATE_DB);
  if (isInUse(path)) {
    const advice = 'Stop it with "systemctl stop k3s", which leaves the containers running';
    if (!dryRun) throw new ConfigError(`K3s is running. ${advice}, and run this command again`);
    print(`K3s is running, so its database was not checked. ${advice}, before a real run.`);
    return installation.install(finished, keys);
  }
  const source = new KineDatabase(path);
  try {
    if (dryRun) return await installation.install(finished, keys);
    await installation.install({ ...site, isTakingOver: true }, keys);
    await copy(source, awaitReplica, print).catch((error: unknown) => {
      if (!(error instanceof ConfigError)) throw error;
      // The advice of the import names a flag that this command does not have.
      const cause = error.message.replace(/,? (and r|R)epeat the import with --resume/, '');
      throw new ConfigError(`K3s still uses SQLite. "edgestore site init" tries again after this: ${cause}`);
    });
  } finally {
    source.close();
  }
  await installation.switchK3s(finished);
  print('K3s now uses the replica. Start it with "systemctl start k3s".');
}

async function copy(
  source: KineDatabase,
  awaitReplica: () => Promise<AdminTarget>,
  print: Print,
): Promise<void> {
  const replica = await awaitReplica();
  const target = new StoreClient(replica.endpoint, replica.credentials);
  const raiseRevision = (): Promise<unknown> =>
    requestAdmin({ ...replica, timeoutMs: IMPORT_TIMEOUT_MS }, 'POST', '/admin/raise-revision');
  try {
    await copyFromKine({ source, target, prefix: '', raiseRevision, print });
    source.checkUnchanged();
  } finally {
    target.close();
  }
}
