/** Shared by the journal's tests. */
import type { Clock, Host } from '../../host/host.ts';
import { silent } from '../../host/log.ts';
import { MemoryDisk, type MemoryDiskOptions } from '../../testing/memory-disk.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import type { JournalSizes } from './sizes.ts';
import { openJournal, type JournalOptions } from './journal.ts';
import type { Checkpoint, Journal, JournaledState, StateSizes } from './types.ts';

/** The simplest state: the list of all entries, as text. Its checkpoints need no other file. */
export class ListMachine implements JournaledState {
  readonly list: string[] = [];
  memoryBytes = 0;
  /** Called when a checkpoint is about to be written. It may throw. */
  beforeWrite = (): void => {};
  #appending = 0;
  #whenDurable: (() => void) | undefined;

  /** From now on, the entries that are appended to the journal are applied when they are durable. */
  follow(journal: Journal): Journal {
    const append = journal.append.bind(journal);
    journal.append = (entries) => {
      const written = append(entries);
      this.#appending++;
      void written
        .then(
          () => entries.forEach((each) => this.applyEntryInSteps(each)),
          () => {},
        )
        .then(() => --this.#appending === 0 && this.#whenDurable?.());
      return written;
    };
    return journal;
  }

  async loadCheckpoint(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.list.length > 0) throw new Error('loadCheckpoint after an entry');
    for await (const chunk of chunks) this.list.push(Buffer.from(chunk).toString('latin1'));
  }

  applyEntryInSteps(entry: Uint8Array): Iterable<void> {
    this.list.push(Buffer.from(entry).toString('latin1'));
    return [];
  }

  get sizes(): StateSizes {
    return {
      indexBytes: this.list.reduce((sum, text) => sum + text.length + 16, 100),
      deletionBytes: 0,
      liveBytes: 0,
    };
  }

  clean(): Promise<boolean> {
    return Promise.resolve(false);
  }

  capture(cut: () => void): Promise<Checkpoint> {
    return new Promise((resolve) => {
      this.#whenDurable = () => {
        this.#whenDurable = undefined;
        const chunks = this.list.map(entry);
        cut();
        const iterate = (): Iterator<Uint8Array> => (this.beforeWrite(), chunks.values());
        resolve({ chunks: { [Symbol.iterator]: iterate }, needed: new Map() });
      };
      if (this.#appending === 0) this.#whenDurable();
    });
  }

  forgetFile(): void {}
}

/** A state whose checkpoints fail, after their journal file has ended. */
export function failingMachine(): ListMachine {
  const machine = new ListMachine();
  machine.beforeWrite = () => {
    throw new Error('the checkpoint has failed');
  };
  return machine;
}

/** Small sizes, so that files grow in a short test. */
export const smallSizes: Partial<JournalSizes> = {
  firstStepBytes: 8_192,
  stepBytes: 16_384,
  sliceBytes: 4_096,
  reserveBytes: 8_192,
  batchBytes: 4_096,
  reserveFileBytes: 0,
};

/** A clock that stands still, with timers that fire on demand. */
export class StillClock implements Clock {
  readonly #timers = new Set<() => void>();
  wallMs = (): number => 0;
  monotonicMs = (): number => 0;
  soon = (fn: () => void): void => void setImmediate(fn);
  after(_delayMs: number, fn: () => void): { cancel(): void } {
    this.#timers.add(fn);
    return { cancel: () => void this.#timers.delete(fn) };
  }

  fire(): void {
    for (const fn of [...this.#timers]) {
      this.#timers.delete(fn);
      fn();
    }
  }
}

export interface JournalWorld {
  readonly disk: MemoryDisk;
  readonly clock: StillClock;
  readonly host: Host;
  /** Opens the journal in directory `d`. `machine` holds what was recovered. */
  open(
    options?: Partial<JournalOptions>,
    machine?: ListMachine,
  ): Promise<{ journal: Journal; machine: ListMachine }>;
  /** What would be recovered now. */
  recovered(): Promise<string[]>;
}

export function makeWorld(seed: number, diskOptions: Omit<MemoryDiskOptions, 'random'> = {}): JournalWorld {
  const random = new SimRandom(seed);
  const disk = new MemoryDisk({ random: random.fork('disk'), ...diskOptions });
  const clock = new StillClock();
  const host: Host = { disk, clock, random, net: undefined as never, names: undefined as never };
  const open = async (
    options: Partial<JournalOptions> = {},
    machine = new ListMachine(),
  ): Promise<{ journal: Journal; machine: ListMachine }> => {
    const journal = await openJournal(host, 'd', machine, {
      log: silent,
      ...options,
      sizes: { ...smallSizes, ...options.sizes },
    });
    return { journal: machine.follow(journal), machine };
  };
  return {
    disk,
    clock,
    host,
    open,
    async recovered() {
      const { journal, machine } = await open();
      await journal.close();
      return machine.list;
    },
  };
}

export const entry = (text: string): Uint8Array => Buffer.from(text, 'latin1');

/** Waits for everything that needs no timer: the disk in memory responds within one turn. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
}
