/** For tests: replicas with last-writer-wins keys that exchange their records when the test says so. */
import { silent } from '../../host/log.ts';
import { errNoSpace } from '../../base/errors.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { WriteQueue } from '../../replication/commit/write-queue.ts';
import { Space, type Key, type Stamp, type Write } from '../../replication/types.ts';
import { SimClock, type MachineClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { Lessor } from './lessor.ts';
import type { IncomingRecord, LeasePorts, VisibleLeaseChanges } from './ports.ts';

interface FakeRecord {
  readonly lamport: number;
  readonly slot: number;
  readonly writes: readonly Write[];
}
interface LatestWrite {
  readonly record: FakeRecord;
  readonly write: Write;
  readonly revision: number;
}

export class FakeLeaseReplica implements LeasePorts {
  readonly time: SimClock;
  readonly #slot: number;
  #machine: MachineClock | null = null;
  readonly #current = {
    [Space.client]: new Map<Key, LatestWrite>(),
    [Space.system]: new Map<Key, LatestWrite>(),
  };
  #recordListeners: ((record: IncomingRecord) => void)[] = [];
  #systemListeners: ((key: Key, value: Uint8Array | null) => void)[] = [];
  #visibleListeners: ((changes: VisibleLeaseChanges) => void)[] = [];
  lamport = 1;
  revision = 1;
  records: FakeRecord[] = [];
  checkpoints: Uint8Array[] = [];
  /** The slots that are unreachable, and since when. */
  unreachable = new Map<number, number>();
  full = false;
  /** The number of commits that fail from now on. */
  failingCommits = 0;
  readonly queue = new WriteQueue(new SimClock(), () => {});
  lessor: Lessor;

  constructor(time: SimClock, slot: number) {
    this.time = time;
    this.#slot = slot;
    this.lessor = this.#start(null);
  }

  #start(checkpoint: Uint8Array | null): Lessor {
    this.#recordListeners = [];
    this.#systemListeners = [];
    this.#visibleListeners = [];
    this.#machine = this.time.machine();
    const lessor = new Lessor({ clock: this.#machine, random: new SimRandom(this.#slot + 1) }, this, silent);
    lessor.run(checkpoint);
    return lessor;
  }

  /**
   * Starts a new process that recovers from the disk. Without a call of `Lessor.stop` before, it is a crash.
   */
  restart(): void {
    this.#machine?.halt();
    this.lessor = this.#start(this.checkpoints.at(-1) ?? null);
  }

  slot(): number {
    return this.#slot;
  }
  isLocal(): boolean {
    return false;
  }
  checkQuota(): void {
    if (this.full) throw errNoSpace();
  }
  commit(writes: readonly Write[]): { revision: number; durable: Promise<void> } {
    if (this.queue.closed !== null) throw new Error('a change is in progress');
    if (this.failingCommits > 0 && this.failingCommits-- > 0) throw errNoSpace();
    this.lamport++;
    const record = { lamport: this.lamport, slot: this.#slot, writes };
    this.#apply(record);
    return { revision: this.revision, durable: Promise.resolve() };
  }
  receive(record: FakeRecord): void {
    this.lamport = Math.max(this.lamport, record.lamport);
    this.#apply(record);
  }
  saveCheckpoint(body: Uint8Array): Promise<void> {
    this.checkpoints.push(body);
    return Promise.resolve();
  }
  keysOfLease(id: bigint): Iterable<Key> {
    return [...this.#current[Space.client]]
      .filter(([, { write }]) => write.value !== null && write.lease === id)
      .map(([key]) => key);
  }
  stampOf(key: Key): Stamp | null {
    const record = this.#current[Space.client].get(key)?.record;
    return record === undefined ? null : { lamport: record.lamport, log: record.slot };
  }
  beforeRecord(listener: (record: IncomingRecord) => void): void {
    this.#recordListeners.push(listener);
  }
  leasesWithKeys(): Iterable<bigint> {
    return new Set(
      [...this.#current[Space.client].values()]
        .filter(({ write }) => write.value !== null && write.lease !== 0n)
        .map(({ write }) => write.lease),
    );
  }
  get(key: Key): KeyValue | null {
    const current = this.#current[Space.client].get(key);
    return current === undefined || current.write.value === null
      ? null
      : asKv(current.write, current.revision);
  }
  systemEntries(): Iterable<[Key, Uint8Array]> {
    return [...this.#current[Space.system]].flatMap(([key, { write }]): [Key, Uint8Array][] =>
      write.value === null ? [] : [[key, write.value]],
    );
  }
  onSystem(listener: (key: Key, value: Uint8Array | null) => void): void {
    this.#systemListeners.push(listener);
  }
  onVisible(listener: (changes: VisibleLeaseChanges) => void): void {
    this.#visibleListeners.push(listener);
  }
  awayMs(slot: number): number {
    const sinceMs = this.unreachable.get(slot);
    return sinceMs === undefined ? 0 : this.time.monotonicMs() - sinceMs;
  }

  put(key: Key, lease: bigint, value = 'v'): void {
    this.commit([{ space: Space.client, key, value: Buffer.from(value), lease }]);
  }
  keys(): Key[] {
    return [...this.#current[Space.client]]
      .filter(([, { write }]) => write.value !== null)
      .map(([key]) => key)
      .sort();
  }
  /** All keys and values, for comparing replicas. */
  state(): string {
    const show = (space: Space): string =>
      [...this.#current[space]]
        .filter(([, { write }]) => write.value !== null)
        .map(
          ([key, { write }]) =>
            `${key}=${Buffer.from(write.value as Uint8Array).toString('hex')}/${write.lease}`,
        )
        .sort()
        .join(' ');
    return `${show(Space.client)} | ${show(Space.system)}`;
  }

  #apply(record: FakeRecord): void {
    this.records.push(record);
    const writes = record.writes.map((write) => ({
      ...write,
      merged: write.merged === true,
      valueLength: write.value?.length ?? -1,
    }));
    for (const listener of this.#recordListeners)
      listener({
        log: record.slot,
        lamport: record.lamport,
        originRevision: record.lamport,
        context: () => new Map(),
        writes,
      });
    const changes: { type: 'put' | 'delete'; kv: KeyValue }[] = [];
    const revision = this.revision + 1;
    for (const write of record.writes) {
      const space = this.#current[write.space];
      const before = space.get(write.key);
      if (
        before !== undefined &&
        (before.record.lamport - record.lamport || before.record.slot - record.slot) > 0
      )
        continue;
      space.set(write.key, { record, write, revision });
      if (write.space === Space.system)
        for (const listener of this.#systemListeners) listener(write.key, write.value);
      else changes.push({ type: write.value === null ? 'delete' : 'put', kv: asKv(write, revision) });
    }
    if (changes.length > 0) this.revision = revision;
    for (const listener of this.#visibleListeners) listener(changes);
  }
}

const asKv = (write: Write, revision: number): KeyValue => ({
  key: write.key,
  value: write.value ?? new Uint8Array(0),
  lease: write.value === null ? 0n : write.lease,
  createRevision: revision,
  modRevision: revision,
  version: 1,
});

/** Replicas that exchange their records in order when told to. */
export class FakeCluster {
  readonly time = new SimClock();
  readonly replicas: FakeLeaseReplica[];
  /** Number of records that each replica has received from each other, by `from>to`. */
  readonly #delivered = new Map<string, number>();

  constructor(size: number) {
    this.replicas = Array.from({ length: size }, (_, slot) => new FakeLeaseReplica(this.time, slot));
  }

  at(slot: number): FakeLeaseReplica {
    const replica = this.replicas[slot];
    if (replica === undefined) throw new Error(`no replica ${slot}`);
    return replica;
  }

  /** Sends `to` the records of `from` that it does not have, oldest first. */
  deliver(from: number, to: number): void {
    const known = new Set(this.at(to).records);
    for (const record of this.at(from).records.slice(this.#delivered.get(`${from}>${to}`) ?? 0))
      if (!known.has(record)) this.at(to).receive(record);
    this.#delivered.set(`${from}>${to}`, this.at(from).records.length);
  }

  exchange(): void {
    for (let round = 0; round < 2; round++)
      for (const from of this.replicas)
        for (const to of this.replicas) if (from !== to) this.deliver(from.slot(), to.slot());
  }

  cut(a: number, b: number): void {
    this.at(a).unreachable.set(b, this.time.monotonicMs());
    this.at(b).unreachable.set(a, this.time.monotonicMs());
  }
  heal(): void {
    for (const replica of this.replicas) replica.unreachable.clear();
  }

  /**
   * Advances the time. Replicas that can reach each other exchange their records every second and at the end.
   */
  async run(durationMs: number): Promise<void> {
    for (let left = durationMs; left > 0; left -= 1_000) {
      await this.time.run(Math.min(1_000, left));
      for (const from of this.replicas)
        for (const to of this.replicas)
          if (from !== to && !from.unreachable.has(to.slot())) this.deliver(from.slot(), to.slot());
    }
  }
}
