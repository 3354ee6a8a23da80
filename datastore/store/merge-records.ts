/**
 * Writes merge records: a key with several heads gets a single one again, with the value that they merge to
 * (protocol rule 4). Clients see no change.
 *
 * All heads must be stable first. Otherwise another head could still arrive, and the merge record would
 * change what they merge to. The owner of the highest head writes the record or, if it is no longer a member,
 * the member with the lowest log. If that does not happen for long, another member does: the owner has no
 * siblings if its merging was turned off when they arrived.
 */
import { limits } from '../base/limits.ts';
import type { Service } from '../base/service.ts';
import { afterAbout } from '../host/timer-grid.ts';
import type { Clock, Timer } from '../host/host.ts';
import type { SiblingIndex } from '../keyspace/sibling-index.ts';
import type { Siblings } from '../keyspace/siblings.ts';
import { conflictBytesOf } from '../keyspace/write-metadata.ts';
import type { Key, LogId, Stamp, Write } from '../replica/types.ts';
import { Space } from '../replica/types.ts';

export interface MergeRecordsPort {
  /** null if this replica does not merge. */
  readonly siblings: SiblingIndex | null;
  commit(write: Write): void;
  /** Runs steps in time slices, while no key changes. An error in a step ends the process. */
  prepare(steps: Iterator<undefined, unknown>): void;
  /** Whether this replica may write now. */
  ready(): boolean;
  stable(stamp: Stamp): boolean;
  /** The log of this replica. */
  self(): LogId;
  /** The logs of all members. */
  members(): readonly LogId[];
}

export class MergeRecords implements Service {
  readonly #clock: Clock;
  readonly #port: MergeRecordsPort;
  #timer: Timer | null = null;
  /** Where the next turn continues: not all siblings can be looked at in one. */
  #position: Iterator<[Key, Siblings]> | null = null;
  /** Siblings that have been merged in steps since the last turn. The next turn begins with them. */
  #merged: Siblings | null = null;
  /** Since when another member could have written the merge record. */
  readonly #dueSinceMs = new WeakMap<Siblings, number>();
  #stopped = false;

  constructor(clock: Clock, port: MergeRecordsPort) {
    this.#clock = clock;
    this.#port = port;
  }

  run(): void {
    if (this.#port.siblings === null || this.#timer !== null) return;
    this.#schedule();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #schedule(): void {
    if (this.#stopped) return;
    this.#timer = afterAbout(this.#clock, limits.merge_look_ms, () => {
      this.#writeRecords();
      this.#schedule();
    });
  }

  #writeRecords(): void {
    const { siblings: index } = this.#port;
    if (index === null || index.size === 0 || !this.#port.ready()) return;
    const members = this.#port.members();
    const self = this.#port.self();
    const lowest = members.reduce((a, b) => Math.min(a, b), Infinity);
    const deadline = this.#clock.monotonicMs() + limits.slice_ms;
    let written = 0;
    while (written < limits.merge_batch && this.#clock.monotonicMs() <= deadline) {
      const siblings = this.#next(index);
      if (siblings === null) return;
      const { log } = siblings.highest.record;
      if (!siblings.heads.every(({ record }) => this.#port.stable(record))) {
        this.#dueSinceMs.delete(siblings);
        continue;
      }
      const isOwn = (members.includes(log) ? log : lowest) === self;
      // A member that does not merge would let the record win over a write of its clients.
      if (!isOwn && (index.merger.lastWriterWins || !this.#isOverdue(siblings, members.indexOf(self))))
        continue;
      // Siblings from a snapshot have not been merged yet. Large ones are merged in steps first.
      if (siblings.result === null && conflictBytesOf(siblings.heads) > limits.merge_at_once_bytes) {
        this.#merged = siblings;
        return this.#port.prepare(index.finalResultInSteps(siblings));
      }
      this.#port.commit(recordOf(index, siblings));
      written++;
    }
  }

  /** @returns null after the last siblings; the next call begins with the first again */
  #next(index: SiblingIndex): Siblings | null {
    const merged = this.#merged;
    this.#merged = null;
    if (merged !== null && index.get(merged.key) === merged) return merged;
    const next = (this.#position ??= index.entries()).next();
    if (next.done !== true) return next.value[1];
    return (this.#position = null);
  }

  /** @param rank among the members. Each waits longer than the one before, so that usually only one writes */
  #isOverdue(siblings: Siblings, rank: number): boolean {
    if (rank < 0) return false;
    const nowMs = this.#clock.monotonicMs();
    const sinceMs = this.#dueSinceMs.get(siblings) ?? nowMs;
    this.#dueSinceMs.set(siblings, sinceMs);
    return nowMs - sinceMs >= limits.merge_takeover_ms * (1 + rank / 4);
  }
}

function recordOf(index: SiblingIndex, siblings: Siblings): Write {
  const result = index.finalResult(siblings);
  return {
    space: Space.client,
    key: siblings.key,
    value: result.value,
    lease: siblings.leaseOf(result),
    merged: true,
    mergeMetadata: index.merger.metadataForMergeRecord(result),
  };
}
