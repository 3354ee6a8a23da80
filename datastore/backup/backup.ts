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
import { slicesOf } from '../host/time-slices.ts';
import type { TimeSlices } from '../host/time-slices.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { readAhead } from '../storage/read-ahead.ts';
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
  readonly host: string;
  /** When the backup begins to count as slow. Each chunk and the replica's own work postpone that. */
  slowFromMs: number;
  readonly end: () => void;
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
   * @param onEnded called if the next chunk is not asked for in time, or another backup takes the place: the
   *   backup must then be released
   * @param host from which the client connects
   * @throws errTooManyRequests: a backup keeps deleted values stored until it has been sent
   */
  async begin(onEnded: () => void = () => {}, host = ''): Promise<Backup> {
    if (this.#places.size >= limits.backups) this.#makeRoom(host);
    const { compactor } = this.#keyspace;
    const view = compactor.openView();
    const { revision } = view;
    const release = (): void => {
      this.#places.delete(place);
      compactor.closeView(view);
    };
    const end = (): void => {
      release();
      onEnded();
    };
    const slowFromMs = this.#clock.monotonicMs() + limits.backup_grace_ms;
    const place: Place = { host, slowFromMs, end, unread: null };
    this.#places.add(place);
    try {
      const buckets = collectContents(this.#keyspace, view, (kvs) => (place.unread = kvs));
      const plan = await this.#slices.run(this.#workFor(place, planDatabase(withEmptyBuckets(buckets))));
      return { revision, sizeBytes: plan.sizeBytes, chunks: this.#chunksOf(plan, place, onEnded), release };
    } catch (error) {
      release();
      throw error;
    }
  }

  /**
   * Ends one backup to free a place for `host`. A backup may be ended if its host has at least two more
   * places than `host`, or if it is slow and its host has at least as many. The slowest of these is
   * chosen. So a host cannot get more than its share by asking again and again.
   * @throws errTooManyRequests if no backup may be ended
   */
  #makeRoom(host: string): void {
    const places = [...this.#places].sort((a, b) => a.slowFromMs - b.slowFromMs);
    const countOf = (name: string): number => places.filter((place) => place.host === name).length;
    const nowMs = this.#clock.monotonicMs();
    const slowest = places.find(
      (place) => countOf(place.host) >= countOf(host) + (place.slowFromMs < nowMs ? 0 : 2),
    );
    if (slowest === undefined) throw errTooManyRequests();
    slowest.end();
  }

  /** Wraps the replica's own work for a backup. The time that it takes does not count against the client. */
  #workFor<T>(place: Place, steps: Iterator<undefined, T>): Iterator<undefined, T> {
    let lastMs = this.#clock.monotonicMs();
    return {
      next: () => {
        // Without its place a backup has no view, so its steps would find wrong data.
        if (!this.#places.has(place)) throw errTooManyRequests();
        const nowMs = this.#clock.monotonicMs();
        place.slowFromMs += nowMs - lastMs;
        lastMs = nowMs;
        return steps.next();
      },
    };
  }

  async #readValues(place: Place): Promise<void> {
    const begunMs = this.#clock.monotonicMs();
    await readAhead(place.unread!);
    place.unread = null;
    place.slowFromMs += this.#clock.monotonicMs() - begunMs;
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
      const chunk = await this.#slices.run(this.#workFor(place, nextChunk(chunks, place)));
      if (chunk === null) return;
      if (chunk === undefined) {
        await this.#readValues(place);
        continue;
      }
      place.slowFromMs += (1_000 * chunk.length) / limits.backup_slow_bytes_per_second;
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
