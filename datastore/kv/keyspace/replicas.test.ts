/**
 * Three replicas write concurrently and exchange their records in random causal order. Meanwhile records move
 * and are dropped, durability lags behind, history is compacted, and replicas restart from checkpoints.
 */
import { expect, test } from '@jest/globals';
// For inner loops, where `expect` is too slow.
import assert from 'node:assert/strict';
import { compareStamps, inContext, logId, type Context, type LogRecord } from '../../replication/types.ts';
import { checkInvariants } from '../../testing/keyspace-invariants.ts';
import { Keyspace } from './keyspace.ts';
import { copyRecord, del, recordIn, restart, put, random, TestClock } from './testing/records.ts';
import type { KeyChange } from './types.ts';

const name = (record: LogRecord): string => `${record.log}/${record.lamport}`;

/** Stores the records as their authors have made them. Each replica gets a copy. */
const issued = new Keyspace({ clock: new TestClock() });

class LastWriterReplica {
  readonly log: number;
  readonly clock = new TestClock();
  /** `log/lamport key` of every write that was reported to have lost. */
  readonly lost = new Set<string>();
  keyspace = this.#empty();
  lamport = 0;
  context = new Map<number, number>();
  /** The records stored in logs, by stamp. */
  stored = new Map<string, LogRecord>();
  readonly #rand: (below: number) => number;
  /** The state that a watcher has built from the changes it received. */
  seen = new Map<string, string>();
  lastSeen = 1;

  constructor(log: number, rand: (below: number) => number) {
    this.log = log;
    this.#rand = rand;
    this.#listen();
  }

  #empty(): Keyspace {
    return new Keyspace({
      clock: this.clock,
      onConflict: ({ key, loser }) => this.lost.add(`${loser.log}/${loser.lamport} ${key}`),
    });
  }

  #listen(): void {
    this.keyspace.onVisible((changes) => {
      for (const change of changes) this.#see(change);
    });
  }

  #see(change: KeyChange): void {
    assert.ok(change.revision >= this.lastSeen);
    this.lastSeen = change.revision;
    const before = this.seen.get(change.kv.key);
    assert.equal(change.prev === null ? undefined : Buffer.from(change.prev.value).toString(), before);
    if (change.type === 'delete') this.seen.delete(change.kv.key);
    else this.seen.set(change.kv.key, Buffer.from(change.kv.value).toString());
  }

  write(): LogRecord {
    const rand = this.#rand;
    const keys = new Set(Array.from({ length: 1 + rand(3) }, () => 'k' + rand(8)));
    const writes = [...keys].map((key) =>
      rand(3) === 0 ? del(key) : put(key, `${this.log % 97}-${this.lamport}`, BigInt(rand(3))),
    );
    const context: Context = new Map(this.context);
    return recordIn(issued, ++this.lamport, this.log, writes, context);
  }

  covers(record: LogRecord): boolean {
    for (const [log, lamport] of record.context()) {
      if (log !== record.log && (this.context.get(log) ?? 0) < lamport) return false;
    }
    return true;
  }

  apply(original: LogRecord): void {
    const record = copyRecord(this.keyspace, original);
    this.lamport = Math.max(this.lamport, record.lamport);
    this.context.set(record.log, record.lamport);
    this.stored.set(name(record), record);
    const next = this.keyspace.appliedRevision + 1;
    const visible = this.keyspace.sink.applyRecord(record, next);
    assert.equal(this.keyspace.appliedRevision, visible ? next : next - 1);
  }

  housekeeping(): void {
    const rand = this.#rand;
    const { keyspace } = this;
    keyspace.state.storage.sweep();
    const records = [...this.stored.values()];
    switch (rand(7)) {
      case 0:
      case 1:
        keyspace.sink.durable(keyspace.appliedRevision - rand(Math.min(3, keyspace.appliedRevision)));
        break;
      case 2: {
        const dead = records.find((record) => record.currentWrites === 0);
        if (dead === undefined) return;
        keyspace.sink.dropped(dead, dead.writes);
        this.stored.delete(name(dead));
        dead.release();
        break;
      }
      case 3: {
        const from = records[rand(records.length)];
        if (from === undefined || from.currentWrites === 0) return;
        const to = copyRecord(
          keyspace,
          from,
          from.writes.filter((write) => keyspace.sink.isCurrent(write)),
        );
        const live = from.currentWrites;
        keyspace.sink.moved(from, to);
        keyspace.sink.dropped(
          from,
          from.writes.filter((write) => !to.writes.some(({ key }) => key === write.key)),
        );
        expect([from.currentWrites, to.currentWrites]).toEqual([0, live]);
        this.stored.set(name(to), to);
        from.release();
        break;
      }
      case 4:
        if (rand(4) === 0) keyspace.sink.compacted(Math.max(1, keyspace.visibleRevision - rand(10)));
        break;
      case 5:
        this.clock.run();
        break;
      case 6:
        if (rand(4) === 0) this.reload();
    }
  }

  /**
   * Restarts from a checkpoint. Everything in it is visible then, so a watcher that resumes receives the
   * rest.
   */
  reload(): void {
    const before = this.keyspace;
    this.keyspace = this.#empty();
    const loaded = restart(before, this.keyspace, [...this.stored.values()]);
    const copies = new Map(loaded.map((record) => [name(record), record]));
    for (const [stamp, record] of copies)
      expect([stamp, record.currentWrites]).toEqual([stamp, this.stored.get(stamp)!.currentWrites]);
    this.stored = copies;
    if (before.visibleRevision + 1 >= this.keyspace.compactedRevision) {
      for (const change of this.keyspace.changes(before.visibleRevision + 1)) this.#see(change);
    }
    this.#listen();
  }

  state(): Map<string, string> {
    const { kvs, count } = this.keyspace.range({
      range: { start: '\0', end: '\0' },
      limit: 0,
      countOnly: false,
    });
    expect(count).toBe(kvs.length);
    return new Map(kvs.map((kv) => [kv.key, Buffer.from(kv.value).toString()]));
  }
}

/** The expected state: all writes applied in the order of their stamps. */
function expected(records: readonly LogRecord[]): Map<string, string> {
  const ordered = [...records].sort((a, b) => a.lamport - b.lamport || a.log - b.log);
  const state = new Map<string, string>();
  for (const record of ordered) {
    for (const write of record.writes) {
      if (write.valueLength < 0) state.delete(write.key);
      else state.set(write.key, Buffer.from(write.value).toString());
    }
  }
  return new Map([...state].sort(([a], [b]) => (a < b ? -1 : 1)));
}

test.each(Array.from({ length: 30 }, (_, i) => i + 1))(
  'replicas converge, and watchers see the same state as readers (seed %i)',
  (seed) => {
    const rand = random(seed);
    const replicas = [1, 2, 3].map((slot) => new LastWriterReplica(logId(slot, rand(1e9)), rand));
    const all: LogRecord[] = [];
    const deliver = (replica: LastWriterReplica): boolean => {
      const logs = new Set<number>();
      // Records of one log arrive in order.
      const next = all.filter(
        (record) =>
          (replica.context.get(record.log) ?? 0) < record.lamport &&
          !logs.has(record.log) &&
          logs.add(record.log),
      );
      const ready = next.filter((record) => replica.covers(record));
      if (ready.length === 0) return false;
      replica.apply(ready[rand(ready.length)]!);
      return true;
    };
    for (let step = 0; step < 400; step++) {
      const replica = replicas[rand(3)]!;
      const kind = rand(10);
      if (kind < 3) {
        const record = replica.write();
        all.push(record);
        replica.apply(record);
      } else if (kind < 7) deliver(replica);
      else replica.housekeeping();
      if (step % 20 === 0) checkInvariants(replica.keyspace);
    }
    for (const replica of replicas) while (deliver(replica));
    const end = expected(all);
    for (const replica of replicas) {
      replica.keyspace.sink.durable(replica.keyspace.appliedRevision);
      replica.clock.run();
      checkInvariants(replica.keyspace);
      expect([...replica.context].sort()).toEqual([...replicas[0]!.context].sort());
      expect(replica.state()).toEqual(end);
      expect(new Map([...replica.seen].sort(([a], [b]) => (a < b ? -1 : 1)))).toEqual(end);
    }
    // A write that lost was seen by the author of a later one, or every replica has reported the conflict.
    for (const record of all) {
      for (const { key } of record.writes) {
        const others = all.filter(
          (other) => other !== record && other.writes.some((write) => write.key === key),
        );
        if (
          others.some((other) => inContext(other.context(), record)) ||
          others.every((other) => compareStamps(other, record) < 0)
        )
          continue;
        for (const replica of replicas) expect([...replica.lost]).toContain(`${name(record)} ${key}`);
      }
    }
    expect(
      all.some((record) =>
        replicas.some(
          (replica) => !inContext(record.context(), { lamport: replica.lamport, log: replica.log }),
        ),
      ),
    ).toBe(true);
  },
);
