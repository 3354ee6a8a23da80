/** A site on the disk of this machine. Settings and keys are saved first, so that a second run can finish. */
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ConfigError } from '../../config/errors.ts';
import { nodeDisk } from '../../host/node-disk.ts';
import { LockedError, lockPath } from '../../host/node-lock.ts';
import {
  applyChange,
  changesOf,
  readIfPresent,
  replaceFile,
  type FileChange,
  type SiteFile,
} from './files.ts';
import { keyFiles, type ClusterKeys } from './keys.ts';
import {
  K3S_CONFIG,
  K3S_DB_DIR,
  K3S_STATE_DB,
  STATE_DIR,
  TARGET,
  k3sConfig,
  layoutFiles,
} from './layouts.ts';
import { DATA_DIR } from './programs.ts';
import { checkSettings, type SiteSettings } from './settings.ts';

const SETTINGS = `${STATE_DIR}/settings.json`;
const KEYS = `${STATE_DIR}/keys.json`;
/** With data in one of these, a new site would take over a store, or put an empty one in its place. */
const DATA_DIRS = [DATA_DIR, '/var/lib/etcd', K3S_DB_DIR];
/** Where systemd looks for the programs of units. */
const SYSTEMD_PATH = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin'];

/** All files were written, except for some that someone has edited. */
export class EditedFilesError extends ConfigError {}

export class SiteInstallation {
  readonly root: string;
  readonly dryRun: boolean;
  readonly print: (text: string) => void;

  constructor(root: string, dryRun: boolean, print: (text: string) => void) {
    this.root = root;
    this.dryRun = dryRun;
    this.print = print;
  }

  exists(): boolean {
    return readIfPresent(join(this.root, SETTINGS)) !== null;
  }

  settings(): SiteSettings {
    return checkSettings(this.#read(SETTINGS, 'Set up the site with "edgestore site init" or "join"'));
  }

  keys(): ClusterKeys {
    return this.#read(KEYS, 'Copy it from another site');
  }

  /** @throws ConfigError if a new site would replace anything, or could not start */
  async preflight(site: SiteSettings, keys: ClusterKeys): Promise<void> {
    const hasData = (path: string): boolean =>
      existsSync(path) && readdirSync(path).some((name) => name !== 'lost+found');
    const files = [...(await keyFiles(this.root, site, keys, Date.now())), ...layoutFiles(site)];
    const { isTakingOver = false } = site;
    const taken = [
      ...DATA_DIRS.filter((path) => !(isTakingOver && path === K3S_DB_DIR) && hasData(join(this.root, path))),
      // A takeover would take this file for the sign that it has finished.
      ...(isTakingOver && existsSync(join(this.root, K3S_CONFIG)) ? [K3S_CONFIG] : []),
      ...changesOf(this.root, files)
        .filter(({ action }) => action === 'conflict')
        .map(({ path }) => path),
    ];
    if (taken.length > 0)
      throw new ConfigError(
        `nothing was changed, because these belong to another installation: ${taken.join(', ')}. ` +
          'Stop it, as with "systemctl disable --now edgestore", and move them away. ' +
          'To keep an existing cluster, see docs/guides/moving-from-etcd.md or moving-from-k3s.md',
      );
    const programs = new Set(files.flatMap(({ text }) => text?.match(/(?<=^ExecStart=)\S+/m) ?? []));
    const missing = [...programs].filter(
      (name) => !SYSTEMD_PATH.some((dir) => existsSync(join(this.root, dir, name))),
    );
    if (missing.length > 0 && this.hasSystemd())
      throw new ConfigError(`nothing was changed. First install in /usr/local/bin: ${missing.join(', ')}`);
    // Fails for a user who is not root, before `join` has used up the line.
    if (!this.dryRun) await (await this.#lock()).unlock();
  }

  /** Writes all files, and starts what is not running. @throws EditedFilesError */
  install(site: SiteSettings, keys: ClusterKeys): Promise<void> {
    return this.#update(async () => {
      if (this.exists()) this.#checkK3sUsesReplica();
      if (this.exists() && this.settings().statefulSets) this.#checkRemovals(site);
      // Before anything is saved, because this checks the flags of the replica.
      const files = [...(await keyFiles(this.root, site, keys, Date.now())), ...layoutFiles(site)];
      if (site.replicaFlags !== undefined)
        this.print(`Further flags of the replica: ${site.replicaFlags.join(' ') || 'none'}`);
      await this.#save(KEYS, keys);
      await this.#save(SETTINGS, site);
      return files;
    }, true);
  }

  /** Ends a takeover. The settings come last, because "site apply" would complete the switch by them. */
  async switchK3s(site: SiteSettings): Promise<void> {
    await this.#update(() => Promise.resolve([k3sConfig(site)]), false);
    await this.#save(SETTINGS, site);
  }

  /** Writes only certificates, so that a timer never changes how programs run. */
  renew(nowMs: number): Promise<void> {
    const site = this.settings();
    return this.#update(() => keyFiles(this.root, site, this.keys(), nowMs), false);
  }

  /** Writing K3s's configuration again would undo all that K3s has written to SQLite without it. */
  #checkK3sUsesReplica(): void {
    const { layout, isTakingOver = false } = this.settings();
    const has = (path: string): boolean => existsSync(join(this.root, path));
    if (layout === 'k3s' && !isTakingOver && !has(K3S_CONFIG) && has(K3S_STATE_DB))
      throw new ConfigError(
        `nothing was changed, because K3s may have gone back to SQLite: ${K3S_CONFIG} is missing. ` +
          `If ${K3S_STATE_DB} has the present data, delete this site (docs/operations/sites.md), and take ` +
          `over K3s again. If the replica has the present data, move ${K3S_DB_DIR} away, and repeat this command`,
      );
  }

  /** The settings must not say that the StatefulSet controller is off while it runs. */
  #checkRemovals(site: SiteSettings): void {
    const kept = changesOf(this.root, layoutFiles(site)).find(
      ({ action, text }) => action === 'conflict' && text === null,
    );
    if (kept !== undefined)
      throw new ConfigError(
        `nothing was changed, because ${kept.path} has been edited. ` +
          'Stop its program, delete the file, and run this command again',
      );
  }

  async #update(prepare: () => Promise<SiteFile[]>, start: boolean): Promise<void> {
    const lock = this.dryRun ? null : await this.#lock();
    const changes = await prepare()
      .then((files) => this.#write(files))
      .finally(() => lock?.unlock());
    // Without the lock, because systemd runs `site renew` first.
    if (start) this.#start(changes);
    if (this.dryRun) this.print('This was a dry run: nothing was changed.');
    const conflicts = changes.filter(({ action }) => action === 'conflict').map(({ path }) => path);
    if (conflicts.length > 0)
      throw new EditedFilesError(
        `these files are out of date, but have been edited: ${conflicts.join(', ')}. ` +
          'Move them away, run "edgestore site apply", and repeat your edits',
      );
  }

  /** @returns the changes, including the conflicts that had to be left alone */
  async #write(files: readonly SiteFile[]): Promise<FileChange[]> {
    const changes = changesOf(this.root, files);
    if (changes.length === 0) this.print('All files are up to date.');
    for (const change of changes) {
      const { action, path, text, secret } = change;
      this.print(`${action} ${path}`);
      if (action === 'remove' && path.endsWith('.service') && this.hasSystemd())
        this.#run('systemctl', 'stop', basename(path));
      if (!this.dryRun) await applyChange(this.root, change);
      else if (text !== null && secret !== true && !text.startsWith('-----BEGIN'))
        this.print(text.replace(/^(?=.)/gm, '    '));
    }
    return changes;
  }

  async #lock(): ReturnType<typeof lockPath> {
    const directory = join(this.root, STATE_DIR);
    mkdirSync(dirname(directory), { recursive: true, mode: 0o755 });
    await nodeDisk.makeDir(directory);
    // It may have been restored from a backup, or created by hand.
    chmodSync(directory, 0o700);
    return lockPath(join(directory, 'lock')).catch((error: unknown) => {
      throw error instanceof LockedError
        ? new ConfigError('another "edgestore site" is writing files')
        : error;
    });
  }

  protected hasSystemd(): boolean {
    return this.root === '/' && existsSync('/run/systemd/system');
  }

  #start(changes: readonly FileChange[]): void {
    if (!this.hasSystemd())
      return this.print(`systemd is not running. To start the site: systemctl enable --now ${TARGET}`);
    this.#run('systemctl', 'daemon-reload');
    this.#run('systemctl', 'enable', '--now', TARGET);
    // systemctl does not flush the link that starts the site after a power failure.
    this.#run('sync');
    const outdated = changes
      .filter(({ action, text }) => action === 'update' && text?.includes('Restart=always'))
      .map(({ path }) => basename(path));
    this.print('Services that were running already keep their flags until a restart.');
    // Left to a person, who can make sure that only one machine restarts at a time.
    if (outdated.length > 0) this.print(`To use the new ones: systemctl restart ${outdated.join(' ')}`);
  }

  #run(program: string, ...args: string[]): void {
    const command = [program, ...args].join(' ');
    this.print(`run ${command}`);
    if (!this.dryRun && spawnSync(program, args, { stdio: 'inherit' }).status !== 0)
      throw new ConfigError(`"${command}" failed. "edgestore site apply" tries again`);
  }

  #read<T>(path: string, remedy: string): T {
    const text = readIfPresent(join(this.root, path));
    if (text === null) throw new ConfigError(`${path} is missing. ${remedy}`);
    try {
      return JSON.parse(text) as T;
    } catch {
      // The parser's message would quote the keys.
      throw new ConfigError(`${path} is not valid JSON`);
    }
  }

  async #save(path: string, value: object): Promise<void> {
    const target = join(this.root, path);
    const text = `${JSON.stringify(value, null, 2)}\n`;
    const present = readIfPresent(target);
    if (present === text) return;
    this.print(`${present === null ? 'create' : 'update'} ${path}`);
    if (this.dryRun) return;
    if (present !== null && path === KEYS) await replaceFile(`${target}.${Date.now()}`, present, 0o600);
    await replaceFile(target, text, 0o600);
  }
}
