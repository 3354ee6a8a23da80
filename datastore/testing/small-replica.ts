/**
 * A real replica (Yjs logs, frames, group commit) with a last-writer-wins map as its keyspace, and a journal
 * in memory with random delays.
 */
import { ReplicaAdapter } from '../replication/gossip/replica-port.ts';
import type { Clock } from '../host/host.ts';
import { Replica } from '../replication/replica.ts';
import { incarnationOf, slotOf, Space, type LogId } from '../replication/types.ts';
import type { MakeTestReplica, TestReplica } from './gossip-cluster.ts';
import { LwwSink } from './lww-sink.ts';
import { MemoryJournal } from './memory-journal.ts';
import type { SimRandom } from './sim-random.ts';

export class SmallReplica implements TestReplica {
  readonly replica: Replica;
  readonly sink = new LwwSink();
  readonly port: ReplicaAdapter;
  readonly #journal: MemoryJournal;
  /** The number of acknowledged writes. */
  acknowledged = 0;

  constructor(log: LogId, clock: Clock, random: SimRandom, entries: readonly Uint8Array[]) {
    this.#journal = new MemoryJournal({ soon: (fn) => void clock.after(random.float() * 3, fn) });
    this.replica = new Replica({
      clock,
      sink: this.sink,
      onFatal: (error) => {
        throw error;
      },
    });
    this.port = new ReplicaAdapter(this.replica);
    for (const entry of entries) this.replica.recovery.replay(entry);
    this.#journal.durable.push(...entries);
    if (!this.replica.initialised)
      void this.replica.initialise({ slot: slotOf(log), incarnation: incarnationOf(log), striding: true });
    this.replica.start(this.#journal);
  }

  put(key: string, value: string): void {
    void this.replica
      .commit([{ space: Space.client, key, value: new TextEncoder().encode(value), lease: 0n }])
      .durable.then(() => this.acknowledged++);
  }

  remove(key: string): void {
    void this.replica.commit([{ space: Space.client, key, value: null, lease: 0n }]);
  }

  state(): Record<string, string> {
    const lines = this.sink
      .state()
      .split('\n')
      .filter((line) => line !== '');
    return Object.fromEntries(
      lines.map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
    );
  }

  /** Only what is durable. */
  disk(): readonly Uint8Array[] {
    return [...this.#journal.durable];
  }
}

export const smallReplicas: MakeTestReplica<SmallReplica> = (log, clock, random, disk) =>
  new SmallReplica(log, clock, random, (disk as readonly Uint8Array[] | null) ?? []);
