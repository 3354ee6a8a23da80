/**
 * Lists the quarantined data directories for the status, and removes their data some time after their writes
 * have been salvaged: at once if the disk is full. Data that is not salvaged is never removed.
 */
import { join } from 'node:path';
import { limits } from '../../../base/limits.ts';
import type { Service } from '../../../base/service.ts';
import type { Clock, Disk, Timer } from '../../../host/host.ts';
import type { Logger } from '../../../host/log.ts';
import { createMarker } from '../marker-file.ts';
import { CONFLICTS_FILE, isDataFile, isSalvaged, quarantinedDirs, UNMERGED_FILE } from './quarantine.ts';

export interface QuarantinedDir {
  readonly path: string;
  readonly bytes: number;
  /** Wall-clock time of the quarantine, or when it was first noticed. */
  readonly sinceMs: number;
  /** Whether all writes that only this directory held have been brought back, or lost in a conflict. */
  readonly salvaged: boolean;
}

export interface QuarantineKeeperOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Logger;
  readonly dataDir: string;
  /** How long the data of a salvaged directory is kept. */
  readonly retentionMs: number;
  readonly isDiskFull: () => boolean;
}

const SINCE = /^since-(\d+)$/;

export class QuarantineKeeper implements Service {
  readonly #options: QuarantineKeeperOptions;
  #dirs: readonly QuarantinedDir[] = [];
  #timer: Timer | null = null;
  #looking: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(options: QuarantineKeeperOptions) {
    this.#options = options;
  }

  /** The quarantined directories that still have data, the oldest first. */
  get dirs(): readonly QuarantinedDir[] {
    return this.#dirs;
  }

  /** Says which directories have not been salvaged, though there was time for it; null: none. */
  get problem(): string | null {
    const now = this.#options.clock.wallMs();
    return describeUnsalvaged(
      this.#dirs.filter(({ sinceMs }) => now - sinceMs >= limits.quarantine_alarm_ms),
    );
  }

  /** Says which directories hold writes that would be lost with this disk; null: none. */
  get drainObstacle(): string | null {
    return describeUnsalvaged(this.#dirs);
  }

  /** Resolves when the directories are listed. Never rejects. */
  async run(): Promise<void> {
    if (this.#stopped) return;
    this.#looking = this.look().catch((error: unknown) =>
      this.#options.log.warn('cannot read the quarantined data directories', { error }),
    );
    await this.#looking;
    if (!this.#stopped)
      this.#timer = this.#options.clock.after(limits.quarantine_look_ms, () => void this.run());
  }

  /** Looks again before the interval is over: directories may have been salvaged. */
  lookSoon(): void {
    this.#timer?.cancel();
    void this.#looking.then(() => {
      this.#timer?.cancel();
      return this.run();
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    await this.#looking;
  }

  /** Lists the directories, and removes the data that is not needed any more. */
  async look(): Promise<void> {
    const { disk, clock, log, dataDir } = this.#options;
    const dirs: QuarantinedDir[] = [];
    for (const path of await quarantinedDirs(disk, dataDir)) {
      const dir = await this.#lookAt(path).catch((error: unknown) => {
        log.warn('cannot read the quarantined data directories', { error });
        // It may hold writes that no other replica has.
        const sinceMs = this.#dirs.find((known) => known.path === path)?.sinceMs ?? clock.wallMs();
        return { path, bytes: 0, sinceMs, salvaged: false };
      });
      if (dir !== null) dirs.push(dir);
    }
    this.#dirs = dirs;
  }

  /** @returns null if the directory has no data left */
  async #lookAt(path: string): Promise<QuarantinedDir | null> {
    const { disk, clock, log, retentionMs, isDiskFull } = this.#options;
    const names = await disk.list(path);
    const data = names.filter(
      (name) => isDataFile(name) || name === UNMERGED_FILE || name === CONFLICTS_FILE,
    );
    if (data.length === 0) return null;
    let bytes = 0;
    for (const name of data) bytes += await sizeOf(disk, join(path, name));
    const noted = names.flatMap((name) => SINCE.exec(name)?.[1] ?? [])[0];
    const sinceMs = noted === undefined ? Math.floor(clock.wallMs()) : Number(noted);
    // The list is also needed if the disk is too full for the marker.
    if (noted === undefined) await createMarker(disk, path, `since-${sinceMs}`).catch(() => {});
    const salvaged = isSalvaged(names) && !names.includes(UNMERGED_FILE);
    // What could not be read was not salvaged either, and stays for a person to look at.
    const removable = isSalvaged(names)
      ? data.filter((name) => isDataFile(name) && !name.endsWith('.damaged'))
      : [];
    const isDue = clock.wallMs() - sinceMs >= retentionMs || isDiskFull();
    if (removable.length === 0 || !isDue) return { path, bytes, sinceMs, salvaged };
    for (const name of removable) await disk.remove(join(path, name));
    log.info('removed the data of a quarantined directory', { path, bytes });
    return this.#lookAt(path);
  }
}

function describeUnsalvaged(dirs: readonly QuarantinedDir[]): string | null {
  const paths = dirs.filter(({ salvaged }) => !salvaged).map(({ path }) => path);
  return paths.length === 0
    ? null
    : `writes in ${paths.join(', ')} have not been salvaged: see the log for the reason, and ` +
        `${UNMERGED_FILE} there, if it exists. Keep the directory while the salvage runs or waits for ` +
        'the disk. After that, save what you need and delete it';
}

async function sizeOf(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, 'read');
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}
