/**
 * Keeps the conflict log in the file `conflicts.json` of the data directory. It is not in the journal, which
 * would have to repeat all of it in each checkpoint. It is written a little later than the conflicts: after a
 * crash, the replay of the journal finds the latest ones again.
 */
import { limits } from '../base/limits.ts';
import type { Host, Timer } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import { temporaryPath } from '../disk/journal/folder.ts';
import type { Conflicts, SavedConflicts } from './conflicts.ts';

export class ConflictFile {
  readonly #host: Pick<Host, 'clock' | 'disk'>;
  readonly #dir: string;
  readonly #path: string;
  readonly #conflicts: Conflicts;
  readonly #log: Logger;
  #timer: Timer | null = null;
  #saving = Promise.resolve();
  #isChanged = false;
  #running = false;

  constructor(host: Pick<Host, 'clock' | 'disk'>, dataDir: string, conflicts: Conflicts, log: Logger) {
    this.#host = host;
    this.#dir = dataDir;
    this.#path = `${dataDir}/conflicts.json`;
    this.#conflicts = conflicts;
    this.#log = log;
    conflicts.file = this;
  }

  /** Before the journal is replayed. A damaged file costs only the list. */
  async load(): Promise<void> {
    const { disk } = this.#host;
    try {
      if (!(await disk.exists(this.#path))) return;
      const file = await disk.open(this.#path, 'read');
      const bytes = await file
        .size()
        .then((size) => file.read(0, size))
        .finally(() => file.close());
      this.#conflicts.restore(JSON.parse(Buffer.from(bytes).toString()) as SavedConflicts);
    } catch (error) {
      this.#log.warn('cannot read the list of conflicts', { path: this.#path, error });
    }
  }

  /** This process holds the lock of the data directory from now on. */
  run(): void {
    this.#running = true;
    if (this.#isChanged) this.changed();
  }

  async stop(): Promise<void> {
    if (this.#running && this.#isChanged) this.#save();
    this.#running = false;
    this.#timer?.cancel();
    await this.#saving;
  }

  /** For entries that no replay would find again. Resolves when they are durable, or that has failed. */
  async flush(): Promise<void> {
    if (this.#running && this.#isChanged) this.#save();
    await this.#saving;
  }

  changed(): void {
    this.#isChanged = true;
    if (!this.#running) return;
    const delayMs = Math.max(
      limits.report_look_ms,
      this.#conflicts.bytes / limits.conflict_saved_bytes_per_ms,
    );
    this.#timer ??= this.#host.clock.after(delayMs, () => {
      this.#timer = null;
      this.#save();
    });
  }

  #save(): void {
    this.#isChanged = false;
    this.#saving = this.#saving
      .then(() => this.#write())
      .catch((error: unknown) => this.#log.warn('cannot save the list of conflicts', { error }));
  }

  async #write(): Promise<void> {
    const { disk } = this.#host;
    const temporary = temporaryPath(this.#path);
    const bytes = Buffer.from(JSON.stringify(this.#conflicts.saved()));
    if (await disk.exists(temporary)) await disk.remove(temporary);
    const file = await disk.open(temporary, 'create');
    try {
      await file.writeDurable([bytes], 0).finally(() => file.close());
    } catch (error) {
      // On a full disk, the journal needs the space.
      await disk.remove(temporary);
      throw error;
    }
    await disk.rename(temporary, this.#path);
    await disk.syncDir(this.#dir);
  }
}
