/** What happens before, during and after each group commit. */
import type { Collector } from '../gc/collector.ts';
import type { LogAdoption } from '../gc/log-adoption.ts';
import type { Captures } from './captures.ts';
import type { DurableState } from './durable-state.ts';
import type { CommitGroup } from './group-commit.ts';
import type { Outbox } from './outbox.ts';
import type { CommitQueue } from './queue.ts';
import type { ReplicaState } from './replica-state.ts';

export interface CommitCycleParts {
  readonly state: ReplicaState;
  readonly durable: DurableState;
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
  readonly #parts: CommitCycleParts;

  constructor(parts: CommitCycleParts) {
    this.#parts = parts;
  }

  /** Takes everything that waits; null if there is nothing to write. */
  prepareGroup(): CommitGroup | null {
    const { state, durable, queue, adoption, captures, isWhole, mayCollect } = this.#parts;
    const { storage } = state.logs;
    const prepared = queue.drain(state.initialised ? state.ownLog : null, mayCollect());
    if (isWhole()) storage.sweep();
    if (isWhole() && storage.needsSweep) this.#parts.requestCommit();
    const point = durable.capture();
    const finishCapture = captures.atGroup(isWhole());
    if (prepared === null) {
      // Nothing is being written, so everything applied is durable.
      if (point.configNumber !== durable.point.configNumber) durable.advance(point);
      adoption.copiesDurable(point.vector);
      finishCapture?.();
      return null;
    }
    return {
      entries: prepared.entries.map(({ bytes }) => bytes),
      durable: (addresses) => {
        for (const [i, { file, offset }] of addresses.entries())
          for (const [update, at] of prepared.entries[i]!.updates)
            storage.place(update, { file, offset: offset + at }, true);
        finishCapture?.();
        durable.advance(point);
        adoption.copiesDurable(point.vector);
      },
      committed: () => {
        const { outbox, collector, requestCommit } = this.#parts;
        outbox.send(prepared.ownUpdates, point.vector, point.newestRetirement);
        // Maintenance is done in small transactions, so that writes never wait long, until none is left.
        if (adoption.hasWork || (prepared.collected && collector.hasWork(state.ownLog))) requestCommit();
      },
    };
  }
}
