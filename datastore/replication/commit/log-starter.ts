/**
 * Starts the log that this replica writes: the first one on an empty disk, later that of a new incarnation.
 */
import { assert } from '../../base/assert.ts';
import type { Collector } from '../gc/collector.ts';
import { logId, slotOf } from '../types.ts';
import type { JournalEntry } from './journal-entry.ts';
import type { CommitQueue } from './queue.ts';
import type { ReplicaState } from './replica-state.ts';
import type { RevisionAdvancer } from './revision-advancer.ts';
import type { WriteQueue } from './write-queue.ts';

export interface ReplicaIdentity {
  readonly slot: number;
  /** Random, 32 bits, drawn when the disk is initialised. */
  readonly incarnation: number;
  /** Whether revisions contain the slot. False for a single member, which counts by 1 (protocol rule 15). */
  readonly striding: boolean;
}

export interface LogStarterPorts {
  readonly state: ReplicaState;
  readonly queue: CommitQueue;
  readonly collector: Collector;
  readonly writeQueue: WriteQueue;
  readonly revisionAdvancer: RevisionAdvancer;
  submit(entry: JournalEntry): Promise<void>;
  flushed(): Promise<void>;
}

export class LogStarter {
  readonly #ports: LogStarterPorts;

  constructor(ports: LogStarterPorts) {
    this.#ports = ports;
  }

  initialise({ slot, incarnation, striding }: ReplicaIdentity): Promise<void> {
    const { state, submit } = this.#ports;
    assert(!state.initialised, 'a disk is initialised once');
    const log = logId(slot, incarnation);
    state.identify(log, striding);
    if (state.recovered) state.ownLog.takeOwnership();
    return submit({ kind: 'identity', log, striding });
  }

  async reincarnate(incarnation: number, striding: boolean): Promise<void> {
    const { state, queue, collector, writeQueue, revisionAdvancer, submit, flushed } = this.#ports;
    assert(state.recovered, 'only a started replica can begin a new incarnation');
    writeQueue.finishNow();
    while (queue.records > 0) await flushed();
    const log = logId(slotOf(state.ownLog.log), incarnation);
    assert(state.logs.isNew(log), 'the log of a new incarnation does not exist yet');
    state.ownLog.releaseOwnership();
    state.identify(log, striding);
    collector.reset();
    state.ownLog.takeOwnership();
    void submit({ kind: 'identity', log, striding });
    await revisionAdvancer.raiseFloor().durable;
  }
}
