/** What happens before, during and after each group commit. */
import { groupLimits } from '../../base/group-limits.ts';
import type { Collector } from '../gc/collector.ts';
import type { LogAdoption } from '../gc/log-adoption.ts';
import type { LogUpdate } from '../log/log-update.ts';
import type { Captures } from './captures.ts';
import type { DurablePoint, DurableState } from './durable-state.ts';
import type { CommitGroup } from './group-commit.ts';
import { encodeEntry, type JournalEntry } from './journal-entry.ts';
import type { Outbox } from './outbox.ts';
import type { CommitQueue, PreparedEntries } from './queue.ts';
import type { ReplicaState } from './replica-state.ts';
import type { Settlement } from './settlement.ts';

/** Makes a group commit an entry of a quorum group: the notes around it, and what follows once it is durable. */
export interface Seal {
  readonly before: JournalEntry;
  readonly after: JournalEntry;
  durable(): void;
}

/**
 * @param updates those of the group commit, in order; null if it has a sync batch or a large transaction
 * @returns null if the group commit is no entry
 */
export type Sealer = (point: DurablePoint, updates: readonly LogUpdate[] | null) => Seal | null;

export interface CommitCycleParts {
  readonly state: ReplicaState;
  readonly durable: DurableState;
  readonly settlement: Settlement;
  readonly queue: CommitQueue;
  readonly outbox: Outbox;
  readonly collector: Collector;
  readonly adoption: LogAdoption;
  readonly captures: Captures;
  /** False while a change is partly applied. */
  isWhole(): boolean;
  /** False while garbage collection and log adoption must not change this replica's log. */
  mayCollect(): boolean;
  requestCommit(): void;
}

export class CommitCycle {
  /** Set while this replica is the primary of a quorum group. */
  sealer: Sealer | null = null;
  readonly #parts: CommitCycleParts;

  constructor(parts: CommitCycleParts) {
    this.#parts = parts;
  }

  /** Takes everything that waits; null if there is nothing to write. */
  prepareGroup(): CommitGroup | null {
    const { state, durable, settlement, queue, adoption, captures, isWhole, mayCollect } = this.#parts;
    const { storage } = state.logs;
    const prepared = queue.drain(state.initialised ? state.ownLog : null, mayCollect());
    if (isWhole()) storage.sweep();
    if (isWhole() && storage.needsSweep) this.#parts.requestCommit();
    const point = durable.capture();
    const seal = (prepared !== null && this.sealer?.(point, updatesOf(prepared))) || null;
    const { needs } = settlement;
    const finishCapture = captures.atGroup(isWhole() && needs !== Infinity);
    if (prepared === null) {
      // Nothing is being written, so everything applied is durable.
      if (point.configNumber !== durable.point.configNumber) this.advance(point, needs);
      adoption.copiesDurable(point.vector);
      finishCapture?.();
      return null;
    }
    const entries =
      seal === null
        ? prepared.entries
        : [encodeEntry(seal.before), ...prepared.entries, encodeEntry(seal.after)];
    return {
      entries: entries.map(({ bytes }) => bytes),
      durable: (addresses) => {
        for (const [i, { file, offset }] of addresses.entries())
          for (const [update, at] of entries[i]!.updates)
            storage.place(update, { file, offset: offset + at }, true);
        this.advance(point, needs);
        finishCapture?.();
        adoption.copiesDurable(point.vector);
        seal?.durable();
      },
      committed: (pause) => {
        const { outbox, collector, requestCommit } = this.#parts;
        const { ownUpdates } = prepared;
        settlement.after(() => outbox.send(ownUpdates, point.vector, point.newestRetirement));
        // An entry costs each member several times as much as a write in it. So if writes come together, the
        // next ones are collected while the followers are busy with these.
        if (seal !== null && ownUpdates.records.some((count) => count > 1))
          settlement.after(pause(groupLimits.entry_pause_ms));
        // Maintenance is done in small transactions, so that writes never wait long, until none is left.
        if (adoption.hasWork || (prepared.collected && collector.hasWork(state.ownLog))) requestCommit();
      },
    };
  }

  /** `point` is on stable storage. */
  advance(point: DurablePoint, needs: number): void {
    this.#parts.durable.advance(point);
    this.#parts.settlement.written(point, needs);
  }
}

function updatesOf({ entries, ownUpdates }: PreparedEntries): LogUpdate[] | null {
  const isComplete = ownUpdates.withheld === null && entries.every(({ applies }) => applies !== null);
  return isComplete ? entries.flatMap(({ applies }) => applies!) : null;
}
