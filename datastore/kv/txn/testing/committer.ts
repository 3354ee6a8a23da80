/** For tests: a replica without logs and disk. It calls the keyspace like the real one. */
import { limits } from '../../../base/limits.ts';
import type { Keyspace } from '../../keyspace/keyspace.ts';
import { recordIn } from '../../keyspace/testing/records.ts';
import { WriteQueue } from '../../../replication/commit/write-queue.ts';
import type { LogRecord, Write } from '../../../replication/types.ts';
import type { RevisionKind } from '../../../replication/commit/revisions.ts';
import type { Committer, RevisionPolicy } from '../types.ts';

export class TestCommitter implements Committer {
  readonly #keyspace: Keyspace;
  readonly #log: number;
  readonly records: LogRecord[] = [];
  /** The Lamport counter of the last record. */
  lamport = 0;
  /** False: writes become durable only when `flush` is called. */
  autoFlush = true;
  #waiting: (() => void)[] = [];
  /** Each step of an evaluation takes a turn of its own. */
  readonly queue = new WriteQueue(
    {
      monotonicMs: () => (this.#nowMs += limits.slice_ms),
      soon: (fn) => void setImmediate(() => (this.steps++, fn())),
    },
    () => {},
  );
  #nowMs = 0;
  /** Turns that evaluations have taken. */
  steps = 0;

  constructor(keyspace: Keyspace, log = 1) {
    this.#keyspace = keyspace;
    this.#log = log;
  }

  nextRevision(): number {
    return this.#keyspace.appliedRevision + 1;
  }

  write(writes: readonly Write[], local: readonly Write[]): Promise<void> {
    const revision = this.nextRevision();
    if (writes.length > 0) {
      const record = recordIn(this.#keyspace, ++this.lamport, this.#log, writes, new Map(), revision);
      this.records.push(record);
      this.#keyspace.sink.applyRecord(record, revision);
    }
    if (local.length > 0) this.#keyspace.sink.applyLocal(local, revision);
    return this.flushed();
  }

  flushed(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.autoFlush) this.flush();
    });
  }

  flush(): void {
    this.#keyspace.sink.durable(this.#keyspace.appliedRevision);
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  compact(revision: number): Promise<void> {
    this.#keyspace.sink.compacted(revision);
    return Promise.resolve();
  }

  advanceAbove(revision: number): Promise<void> {
    if (revision > this.#keyspace.appliedRevision) this.#keyspace.sink.advanced(revision + 1);
    return this.flushed();
  }
}

/** For a sole member, whose revisions increase by 1. */
export const sequential: RevisionPolicy = { striding: false, classify: () => 'own' };

export const striding = (classify: (revision: number) => RevisionKind): RevisionPolicy => ({
  striding: true,
  classify,
});
