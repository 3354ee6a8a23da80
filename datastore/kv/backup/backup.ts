/**
 * Makes backups: files in the format of etcd's snapshots, without the SHA-256 at the end, which the API adds.
 * Clients are served meanwhile: the work is done in slices, and changes after the beginning are not in the
 * backup. Nothing is written to the disk, and the memory that is needed does not grow with the keys.
 */
import type { Buffer } from 'node:buffer';
import { errTooManyRequests } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { planDatabase, type PlannedDatabase } from './bbolt/writer.ts';
import type { Clock } from '../../host/host.ts';
import { slicesOf, type TimeSlices } from '../../host/time-slices.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { readAhead } from '../../disk/tables/read-ahead.ts';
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

/** One of the few backups that may run at the same time. */
interface Place {
  /** The keys whose values are written next, until they have been read. */
  unread: readonly KeyValue[] | null;
}

export class Backups {
  readonly #clock: Clock;
  readonly #slices: TimeSlices;
  readonly #keyspace: Keyspace;
  readonly #places = new Set<Place>();

  constructor(clock: Clock, keyspace: Keyspace) {
    this.#clock = clock;
    this.#slices = slicesOf(clock);
    this.#keyspace = keyspace;
  }

  /**
   * @param onStalled called if the next chunk is not asked for in time: the backup must then be released
   * @throws errTooManyRequests: a backup keeps deleted values stored until it has been sent
   */
  async begin(onStalled: () => void = () => {}): Promise<Backup> {
    if (this.#places.size >= limits.backups) throw errTooManyRequests();
    const { compactor } = this.#keyspace;
    const view = compactor.openView();
    const { revision } = view;
    const release = (): void => {
      this.#places.delete(place);
      compactor.closeView(view);
    };
    const place: Place = { unread: null };
    this.#places.add(place);
    try {
      const buckets = collectContents(this.#keyspace, view, (kvs) => (place.unread = kvs));
      const plan = await this.#slices.run(planDatabase(withEmptyBuckets(buckets)));
      return { revision, sizeBytes: plan.sizeBytes, chunks: this.#chunksOf(plan, place, onStalled), release };
    } catch (error) {
      release();
      throw error;
    }
  }

  async *#chunksOf(
    plan: PlannedDatabase,
    place: Place,
    onStalled: () => void,
  ): AsyncGenerator<Uint8Array, void> {
    const chunks = plan.chunks();
    // The plan has needed only their lengths.
    place.unread = null;
    for (;;) {
      const chunk = await this.#slices.run(nextChunk(chunks, place));
      if (chunk === null) return;
      if (chunk === undefined) {
        await readAhead(place.unread!);
        place.unread = null;
        continue;
      }
      const stalled = this.#clock.after(limits.backup_stall_ms, onStalled);
      try {
        yield chunk;
      } finally {
        stalled.cancel();
      }
    }
  }
}

/** @returns null at the end; undefined if values must be read first */
function* nextChunk(
  chunks: Iterator<Buffer | undefined, void>,
  place: Place,
): Generator<undefined, Buffer | null | undefined> {
  for (;;) {
    const next = chunks.next();
    if (next.done === true) return null;
    if (next.value !== undefined || place.unread !== null) return next.value;
    yield;
  }
}
