/**
 * Makes backups: files in the format of etcd's snapshots, without the SHA-256 at the end, which the API adds.
 * Clients are served meanwhile: the work is done in slices, and changes after the beginning are not in the
 * backup. Nothing is written to the disk, and the memory that is needed does not grow with the keys.
 */
import type { Buffer } from 'node:buffer';
import { errTooManyRequests } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import { planDatabase } from '../bbolt/writer.ts';
import type { PlannedDatabase } from '../bbolt/writer.ts';
import type { Clock } from '../host/host.ts';
import { TimeSlices } from '../host/time-slices.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import { collectContents, withEmptyBuckets } from './contents.ts';

/** A backup that is being sent. */
export interface Backup {
  readonly revision: number;
  readonly sizeBytes: number;
  /** The contents in order. Each chunk is made when it is asked for. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Must be called when the chunks are no longer needed. */
  release(): void;
}

export class Backups {
  readonly #clock: Clock;
  readonly #slices: TimeSlices;
  readonly #keyspace: Keyspace;
  #active = 0;

  constructor(clock: Clock, keyspace: Keyspace) {
    this.#clock = clock;
    this.#slices = new TimeSlices(clock);
    this.#keyspace = keyspace;
  }

  /**
   * @param onStalled called if the next chunk is not asked for in time: the backup must then be released
   * @throws errTooManyRequests: a backup keeps deleted values in memory until it has been sent
   */
  async begin(onStalled: () => void = () => {}): Promise<Backup> {
    if (this.#active >= limits.backups) throw errTooManyRequests();
    this.#active++;
    const { compactor } = this.#keyspace;
    const view = compactor.openView();
    const { revision } = view;
    let released = false;
    const release = (): void => {
      if (!released) this.#active--;
      released = true;
      compactor.closeView(view);
    };
    try {
      const buckets = await this.#slices.begin(collectContents(this.#keyspace, view));
      const plan = await this.#slices.run(planDatabase(withEmptyBuckets(buckets)));
      return { revision, sizeBytes: plan.sizeBytes, chunks: this.#chunksOf(plan, onStalled), release };
    } catch (error) {
      release();
      throw error;
    }
  }

  async *#chunksOf(plan: PlannedDatabase, onStalled: () => void): AsyncGenerator<Uint8Array, void> {
    const chunks = plan.chunks();
    for (;;) {
      const chunk = await this.#slices.run(nextChunk(chunks));
      if (chunk === null) return;
      const stalled = this.#clock.after(limits.backup_stall_ms, onStalled);
      try {
        yield chunk;
      } finally {
        stalled.cancel();
      }
    }
  }
}

function* nextChunk(chunks: Iterator<Buffer | undefined, void>): Generator<undefined, Buffer | null> {
  for (;;) {
    const next = chunks.next();
    if (next.done === true) return null;
    if (next.value !== undefined) return next.value;
    yield;
  }
}
