/**
 * Brings back the writes that only quarantined data directories hold (protocol rule 16).
 *
 * This replica first takes the cluster's data from a peer. Then each quarantined directory gives it what is
 * missing here, as a peer would: the records arrive in their own logs, with their stamps and contexts, and
 * merge with what has happened since as if the replica had never been away. Until then the replica does not
 * serve clients, and the others ignore its reports. So every deletion that affects one of these writes is
 * still there.
 *
 * Deletions that they had forgotten before are made again, and writes that will lose are listed in a file
 * (salvaged-keys.ts). If a log has been retired at a lower clock than the directory holds, then nothing in
 * the directory is merged, whichever log it is in: keys created there are created again, and all other writes
 * are listed in the conflict log and in a file. Local keys are copied last (salvage-local-keys.ts).
 */
import { join } from 'node:path';
import { limits } from '../../../base/limits.ts';
import { errorCode } from '../../../host/error-code.ts';
import type { Host } from '../../../host/host.ts';
import type { Logger } from '../../../host/log.ts';
import { slicesOf, type Pause } from '../../../host/time-slices.ts';
import { cutDamage } from '../../../disk/journal/cut-damage.ts';
import { DamagedError } from '../../../disk/journal/errors.ts';
import { decodeSaved } from '../../../replication/membership/saved-membership.ts';
import { FrameKind } from '../../../replication/log/frame.ts';
import { logName, Space, type Key, type LogRecord, type Write } from '../../../replication/types.ts';
import { StateMachine } from '../../../store/state-machine.ts';
import type { Store } from '../../../store/store.ts';
import { createMarker } from '../marker-file.ts';
import { commitAs } from '../../../store/write-door.ts';
import { CONFLICTS_FILE, quarantinedDirs, SALVAGED_MARKER, UNMERGED_FILE } from './quarantine.ts';
import { currentWrite, leaveOut, loadAroundDamage, reportLost } from './salvage-damage.ts';
import {
  beginLocalCopies,
  copyLocalKeys,
  endLocalCopies,
  isDirectoryOf,
  localValues,
} from './salvage-local-keys.ts';
import { findWithdrawnPuts, replacementOf } from './salvage-unsent.ts';
import { fellowsThatWereAway } from './salvaged-group.ts';
import { OldKeys, replicatedValue, type OldWrite, type UnseenWrite } from './salvaged-keys.ts';
import { missingUpdates, retiredTooEarly, retiresLiveLogs } from './salvaged-logs.ts';
import { holdsSecondStore } from '../second-store.ts';
import { listWrites, type ListedWrite } from './write-list.ts';

/** After so many failures that are not the disk's, the replica serves without the directory. */
const ATTEMPTS = 20;
const RETRY_MS = 1_000;
/** How often a full or failing disk is tried again. */
const DISK_RETRY_MS = 10_000;
/** How often the salvage asks the group about a tail, and after how many times it says that it waits. */
const TAIL_LOOK_MS = 100;
const TAIL_WAITS = 50;
/** How many keys are deleted in one transaction. */
const KEYS_PER_WRITE = 500;

export interface SalvageOptions {
  readonly host: Host;
  readonly dataDir: string;
  readonly store: Store;
  readonly log: Logger;
  /** What becomes of the unsettled entries of a quorum group in this generation; null: that is not known yet. */
  readonly fateOfTail?: (generation: number) => 'discard' | 'merge' | null;
}

class OtherCluster extends Error {}

export class Salvage {
  readonly #options: SalvageOptions;
  #dirs: string[] = [];
  #startRevision = 0;
  #failed = false;
  #stopped = false;
  #nextSlice: Pause | null = null;
  #endWait = (): void => {};

  constructor(options: SalvageOptions) {
    this.#options = options;
  }

  /** Whether the replica serves without the writes of a directory. The next start tries again. */
  get failed(): boolean {
    return this.#failed;
  }

  /** Looks for quarantined directories. Must be called before peers hear of this replica. */
  async find(): Promise<void> {
    const { host, dataDir, store } = this.#options;
    for (const dir of await quarantinedDirs(host.disk, dataDir))
      if (!(await host.disk.exists(join(dir, SALVAGED_MARKER)))) this.#dirs.push(dir);
    if (this.#dirs.length > 0 && !store.mode.awaitsSalvage) store.mode.changeDisk('salvageFound');
  }

  /**
   * Salvages all quarantined directories, the oldest first. Must be called when this replica has the
   * cluster's data. Rejects if the replica stops or its own disk fails.
   */
  async run(): Promise<void> {
    if (this.#dirs.length > 0) this.#startRevision = beginLocalCopies(this.#options.store);
    for (const dir of this.#dirs.splice(0)) if (!(await this.#salvageDir(dir))) this.#failed = true;
    endLocalCopies(this.#options.store);
    const { mode } = this.#options.store;
    if (mode.awaitsSalvage) mode.changeDisk('salvaged');
  }

  stop(): void {
    this.#stopped = true;
    this.#endWait();
  }

  async #salvageDir(dir: string): Promise<boolean> {
    const { host, store, log } = this.#options;
    const salvage = async (old: StateMachine, damaged: readonly LogRecord[]): Promise<void> => {
      const note = old.notes.get('membership');
      const saved = note === undefined ? null : decodeSaved(note);
      // Its writes would undo a restore, for example.
      if (saved !== null && saved.clusterId !== store.membership.clusterId)
        throw new OtherCluster(`it belongs to another cluster, ${saved.clusterId}`);
      if (saved !== null && holdsSecondStore(old, saved.configuration, store)) {
        // Its clients saw none of the cluster's data, and needed none of its permissions.
        log.warn('a quarantined data directory holds a second store; only listing its writes', { dir });
        const keys = new OldKeys(old, store);
        const writes = await keys.unseen(() => this.#pause());
        const local = await localValues(old, store, () => this.#pause());
        await this.#listUnmerged(keys, dir, [...writes, ...local]);
        return this.#report(dir, writes, writes.length);
      }
      await this.#mergeDirectory(old, dir, damaged);
      if (!isDirectoryOf(store, old, saved)) return;
      const fellows = fellowsThatWereAway(old, store);
      // A follower shows what its primary does.
      if (fellows !== null && !store.mode.isFollowing)
        await store.healer?.returned(old.keyspace, fellows, () => this.#pause());
      await this.#copyLocalKeys(old, dir);
    };
    for (let attempt = 1; ;) {
      try {
        await this.#open(dir, salvage).catch(async (error: unknown) => {
          if (!(error instanceof DamagedError)) throw error;
          await this.#cutDamage(error);
          await this.#open(dir, salvage);
        });
        await store.conflicts.file?.flush();
        await createMarker(host.disk, dir, SALVAGED_MARKER);
        return true;
      } catch (error) {
        if (this.#stopped) throw error;
        log.error('cannot salvage the writes of a quarantined data directory', { dir, attempt, error });
        if (error instanceof OtherCluster) return false;
        // Once this replica serves, the others retire the old logs, and even the writes that win are lost.
        const waitsForDisk = isDiskError(error);
        if (!waitsForDisk && attempt++ === ATTEMPTS) return false;
        const { promise, resolve } = Promise.withResolvers<void>();
        const timer = host.clock.after(waitsForDisk ? DISK_RETRY_MS : RETRY_MS, resolve);
        this.#endWait = resolve;
        await promise;
        timer.cancel();
        this.#checkRunning();
      }
    }
  }

  /** Leaves only the part of a directory that can be read. */
  async #cutDamage(damage: DamagedError): Promise<void> {
    const { host, log } = this.#options;
    await cutDamage(host.disk, damage);
    const { file, offset, reason } = damage;
    log.error('part of a quarantined data directory cannot be read; salvaging only what precedes it', {
      file,
      offset,
      reason,
      keptIn: `${file}.damaged`,
    });
  }

  /** @param keepsUpTo 0 leaves out the entries of a quorum group that are not settled */
  async #open(
    dir: string,
    use: (old: StateMachine, damaged: readonly LogRecord[]) => Promise<void>,
    keepsUpTo = 0,
  ): Promise<void> {
    const { host, store } = this.#options;
    const machine = new StateMachine({
      clock: host.clock,
      keepsUpTo,
      merging: store.merging,
      files: { disk: host.disk, dir, cacheBytes: limits.record_cache_bytes },
    });
    try {
      const damaged = await loadAroundDamage(host, dir, machine, () => this.#pause());
      const hasTail = keepsUpTo === 0 && machine.tails!.hasCutEnd;
      if (!hasTail || (await this.#fateOfTail(machine)) === 'discard')
        return machine.replica.initialised ? await use(machine, damaged) : undefined;
    } finally {
      machine.close();
    }
    await this.#open(dir, use, Infinity);
  }

  /** A write that has failed must not return while its group goes on, and an acknowledged one must not be lost. */
  async #fateOfTail({ history }: StateMachine): Promise<'discard' | 'merge'> {
    const { host, log, fateOfTail } = this.#options;
    for (let waits = 0; ; waits++) {
      const fate = fateOfTail === undefined ? 'merge' : fateOfTail(history.state!.generation!);
      if (fate !== null) return fate;
      if (waits === TAIL_WAITS) log.warn('the salvage waits until the group has a primary');
      await new Promise<void>((resolve) => host.clock.after(TAIL_LOOK_MS, resolve));
      this.#checkRunning();
    }
  }

  async #mergeDirectory(old: StateMachine, dir: string, damaged: readonly LogRecord[]): Promise<void> {
    const { host, store, log } = this.#options;
    const { replica } = store;
    await replica.flushed();
    reportLost(damaged, store, dir, log);
    const keys = new OldKeys(old, store);
    const retired = retiredTooEarly(old.replica, replica);
    if (retired.length > 0 || retiresLiveLogs(old.replica, replica)) {
      log.error('some logs of a quarantined data directory have been retired; its writes cannot be merged', {
        dir,
        logs: retired.map((doc) => logName(doc.log)),
      });
      const writes = await keys.unseen(() => this.#pause());
      await this.#repeatCreations(writes);
      const { unmerged, settled } = await keys.remaining(writes, () => this.#pause());
      await this.#listLost(dir, settled);
      await this.#listUnmerged(keys, dir, unmerged);
      return this.#report(dir, [...settled, ...unmerged], writes.length);
    }
    const { deleted, deletedSystem, replaced, expired, lost } = await keys.compare(() => this.#pause());
    // Before anything is applied: after that, and a crash, the writes would count as known.
    await this.#listLost(dir, lost);
    for (const { key, value, stamp } of expired) store.conflicts.addUnsalvaged(key, value, stamp);
    // The deletions must win over the writes in the directory that do not merge.
    if (deleted.length > 0) replica.revisionAdvancer.advanceLamport(old.replica.logs.lamport);
    await this.#deleteAgain(Space.client, deleted, (key) => this.#exists(key));
    await this.#deleteAgain(Space.system, deletedSystem, (key) => store.keyspace.system.get(key) !== null);
    for (const key of replaced) await this.#writeAgain(key);
    for (const put of await findWithdrawnPuts(old, store, () => this.#pause()))
      await this.#commit(() => [replacementOf(put, old, store)]);
    for (const put of leaveOut(damaged, old, store)) await this.#commit(() => [currentWrite(put, store)]);
    const updates = await missingUpdates(old.replica, replica, () => this.#pause());
    if (updates.length > 0) {
      const result = await replica.sync.applyResponse([
        {
          kind: FrameKind.antiEntropy,
          sender: replica.log,
          dependencies: new Map(),
          updates,
          newestRetirement: 0,
          retired: new Map(old.replica.logs.retired),
          digests: new Map(),
          reports: [],
        },
      ]);
      if (result !== 'applied' && result !== 'known')
        throw new Error(`the writes of ${dir} cannot be applied: ${result}`);
      await replica.flushed();
    }
    // Updates of a log that has been retired in the meantime are skipped. The next attempt deals with that.
    if (retiredTooEarly(old.replica, replica).length > 0)
      throw new Error(`a log of ${dir} was retired during the salvage`);
    log.warn('salvaged the writes of a quarantined data directory', {
      dir,
      logs: [...new Set(updates.map((update) => logName(update.log)))],
      deletedAgain: deleted.length,
      expired: expired.length,
      ...(lost.length === 0 ? {} : { lost: lost.length, listedIn: join(dir, CONFLICTS_FILE) }),
    });
    this.#checkRunning();
    await new Promise<void>((resolve) => host.clock.soon(resolve));
  }

  async #copyLocalKeys(old: StateMachine, dir: string): Promise<void> {
    const { store, log } = this.#options;
    const { copied, lost } = await copyLocalKeys(old, store, this.#startRevision, () => this.#pause());
    await this.#listLost(dir, lost);
    if (copied === 0 && lost.length === 0) return;
    log.warn('copied the local keys of a quarantined data directory', {
      dir,
      copied,
      ...(lost.length === 0 ? {} : { lost: lost.length, listedIn: join(dir, CONFLICTS_FILE) }),
    });
  }

  #listLost(dir: string, lost: readonly ListedWrite[]): Promise<void> {
    return listWrites(this.#options.host.disk, join(dir, CONFLICTS_FILE), lost);
  }

  /** @param exists keys that have been created again in the meantime stay */
  async #deleteAgain(space: Space, keys: readonly Key[], exists: (key: Key) => boolean): Promise<void> {
    for (let at = 0; at < keys.length; at += KEYS_PER_WRITE) {
      const part = keys.slice(at, at + KEYS_PER_WRITE);
      await this.#commit(() =>
        part.filter((key) => !exists(key)).map((key) => ({ space, key, value: null, lease: 0n })),
      );
    }
  }

  /** The new write has seen the creation of the deleted object, and so wins over it. */
  async #writeAgain(key: Key): Promise<void> {
    await this.#commit(() => [currentWrite({ space: Space.client, key }, this.#options.store)]);
  }

  #exists(key: string): boolean {
    return replicatedValue(this.#options.store, key).value !== null;
  }

  /**
   * Writes what `choose` returns. It is called when no sync batch is partly applied: the rest of the batch
   * may contain newer writes.
   */
  async #commit(choose: () => readonly Write[]): Promise<void> {
    const { replica } = this.#options.store;
    await replica.writeQueue.enqueue(async () => {
      const writes = choose();
      if (writes.length > 0) await commitAs('salvage', replica, writes).durable;
    });
    this.#checkRunning();
  }

  async #repeatCreations(writes: readonly UnseenWrite[]): Promise<void> {
    const { store } = this.#options;
    for (const { key, creation } of writes) {
      const { value, lease } = creation;
      await this.#commit(() =>
        value === null || this.#exists(key) || (lease !== 0n && !store.leases.exists(lease))
          ? []
          : [{ space: Space.client, key, value: new Uint8Array(value), lease }],
      );
      await this.#pause();
    }
  }

  async #listUnmerged(keys: OldKeys, dir: string, unmerged: readonly ListedWrite[]): Promise<void> {
    // Their values are left out, because they include the hashes of passwords.
    const facts = (await keys.unseenFacts(() => this.#pause())).map((key) => ({
      key,
      value: new Uint8Array(),
    }));
    await listWrites(this.#options.host.disk, join(dir, UNMERGED_FILE), [...unmerged, ...facts]);
  }

  /** @param found how many unseen writes the directory has */
  async #report(dir: string, listed: readonly OldWrite[], found: number): Promise<void> {
    const { store, log } = this.#options;
    for (const { key, value, stamp } of listed) {
      store.conflicts.addUnsalvaged(key, value, stamp);
      await this.#pause();
    }
    log.warn('listed the writes of a quarantined data directory that could not be repeated', {
      dir,
      found,
      repeated: found - listed.length,
    });
  }

  /** Lets other work have its turn when the time slice is used up. */
  #pause(): Promise<void> | undefined {
    this.#nextSlice ??= slicesOf(this.#options.host.clock).pauses();
    return this.#nextSlice()?.then(() => this.#checkRunning());
  }

  #checkRunning(): void {
    if (this.#stopped) throw stopping();
  }
}

const stopping = (): Error => new Error('the replica is stopping');

/** Whether a system call has failed, as with ENOSPC, EIO or EMFILE. A missing directory does not count. */
function isDiskError(error: unknown): boolean {
  const code = errorCode(error) ?? '';
  return /^E[A-Z]+$/.test(code) && code !== 'ENOENT';
}
