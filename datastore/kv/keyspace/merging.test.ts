/**
 * Three replicas write Kubernetes objects concurrently and exchange their records in random causal order.
 * Meanwhile records move and are dropped, durability lags behind, replicas restart from checkpoints, and
 * merge records are written as soon as all heads of a key are stable.
 */
import { expect, test } from '@jest/globals';
// For inner loops, where `expect` is too slow.
import assert from 'node:assert/strict';
import { defaultMergerOptions, Merger } from '../../merge/merger.ts';
import type { EncodedHead } from '../../merge/heads.ts';
import { deployment, fieldsOf, mustDecode } from '../../merge/testing/objects.ts';
import {
  compareStamps,
  inContext,
  logId,
  Space,
  type LogRecord,
  type Stamp,
  type Write,
} from '../../replication/types.ts';
import type { Conflict } from './conflict.ts';
import { encodedHead } from './siblings.ts';
import { checkInvariants } from '../../testing/keyspace-invariants.ts';
import { Keyspace } from './keyspace.ts';
import { copyRecord, del, recordIn, restart, random, TestClock } from './testing/records.ts';
import type { KeyChange } from './types.ts';

const policy = {
  ...defaultMergerOptions.policy,
  kinds: defaultMergerOptions.policy.kinds.map((kind) => ({ ...kind, checks: [] })),
};
const merging = { ...defaultMergerOptions, policy };
const name = (record: Stamp): string => `${record.log}/${record.lamport}`;
const KEYS = ['/registry/a', '/registry/b', '/registry/c', 'plain'];
const show = (value: Uint8Array): string => {
  try {
    return [...fieldsOf(mustDecode(value))]
      .map(([field, text]) => `${field}=${text}`)
      .sort()
      .join();
  } catch {
    return Buffer.from(value).toString();
  }
};

/** Stores the records as their authors have made them. Each replica gets a copy. */
const issued = new Keyspace({ clock: new TestClock() });

class MergingReplica {
  readonly log: number;
  readonly clock = new TestClock();
  readonly conflicts: Conflict[] = [];
  keyspace = this.#empty();
  /** All records in the order of arrival, with the revisions that they used: what a journal holds. */
  readonly journal: { readonly record: LogRecord; readonly recorded: number }[] = [];
  lamport = 0;
  context = new Map<number, number>();
  stored = new Map<string, LogRecord>();
  readonly #rand: (below: number) => number;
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
      merger: new Merger(merging),
      onConflict: (conflict) => this.conflicts.push(conflict),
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
    assert.equal(change.prev === null ? undefined : show(change.prev.value), before);
    if (change.type === 'delete') this.seen.delete(change.kv.key);
    else this.seen.set(change.kv.key, show(change.kv.value));
    // An object never turns into another one: a deletion comes first.
    const uid = (text: string | undefined): string | undefined => /(?:^|,)u=(u\d+)/.exec(text ?? '')?.[1];
    if (change.type === 'put' && uid(before) !== undefined && change.kv.key !== 'plain')
      assert.equal(uid(show(change.kv.value)), uid(before));
  }

  write(stable: (stamp: Stamp) => boolean, value: () => string): LogRecord {
    const rand = this.#rand;
    const keys = new Set(Array.from({ length: 1 + rand(2) }, () => KEYS[rand(KEYS.length)]!));
    const writes = [...keys].map((key): Write => {
      const live = this.keyspace.get(key, this.keyspace.appliedRevision);
      if (live !== null && rand(6) === 0) return del(key);
      if (key === 'plain') return { space: Space.client, key, value: Buffer.from(value()), lease: 0n };
      const before = live === null ? null : fieldsOf(mustDecode(live.value));
      // An object gets a new uid only after the old one was deleted.
      const after =
        before ??
        new Map([
          ['u', `u${value()}`],
          ['E:x', 'x'],
        ]);
      for (let i = 1 + rand(2); i > 0; i--) {
        const field = ['l', 'a', 's', 'n', 'E:y', 'F:f', 'F:g'][rand(7)]!;
        if (after.has(field) && rand(3) === 0) after.delete(field);
        else
          after.set(field, field === 'n' ? String(rand(5)) : /^[EF]:/.test(field) ? field.slice(2) : value());
      }
      return { space: Space.client, key, value: deployment(after), lease: BigInt(rand(2)) };
    });
    return recordIn(
      issued,
      ++this.lamport,
      this.log,
      this.keyspace.sink.addMergeMetadata(writes, stable),
      new Map(this.context),
    );
  }

  /** A merge record for a key whose heads are all stable and whose highest head is this replica's. */
  merge(stable: (stamp: Stamp) => boolean): LogRecord | null {
    const index = this.keyspace.siblings!;
    for (const siblings of index.values()) {
      const { key } = siblings;
      if (siblings.highest.record.log !== this.log || !siblings.heads.every(({ record }) => stable(record)))
        continue;
      const result = siblings.merged(index.merger);
      const mergeMetadata = index.merger.metadataForMergeRecord(result);
      const write: Write = {
        space: Space.client,
        key,
        value: result.value,
        lease: siblings.leaseOf(result),
        merged: true,
        mergeMetadata,
      };
      return recordIn(issued, ++this.lamport, this.log, [write], new Map(this.context));
    }
    return null;
  }

  covers(record: LogRecord): boolean {
    for (const [log, lamport] of record.context())
      if (log !== record.log && (this.context.get(log) ?? 0) < lamport) return false;
    return true;
  }

  apply(original: LogRecord): void {
    const record = copyRecord(this.keyspace, original);
    this.lamport = Math.max(this.lamport, record.lamport);
    this.context.set(record.log, record.lamport);
    this.stored.set(name(record), record);
    let next = this.keyspace.appliedRevision + 1;
    const first = next;
    const visible = this.keyspace.sink.applyRecord(record, next, () => ++next);
    this.journal.push({ record: original, recorded: visible ? next : 0 });
    assert.equal(this.keyspace.appliedRevision, visible ? next : first - 1);
    if (record.writes[0]!.merged === true && record.log === this.log) expect(visible).toBe(false);
  }

  housekeeping(): void {
    const rand = this.#rand;
    const { keyspace } = this;
    keyspace.state.storage.sweep();
    const records = [...this.stored.values()];
    switch (rand(6)) {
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
        const { currentWrites: live } = from;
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
        this.clock.run();
        break;
      case 5:
        if (rand(3) === 0) this.reload();
    }
  }

  reload(): void {
    const before = this.keyspace;
    this.keyspace = this.#empty();
    const loaded = restart(before, this.keyspace, [...this.stored.values()]);
    const copies = new Map(loaded.map((record) => [name(record), record]));
    for (const [stamp, record] of copies)
      expect([stamp, record.currentWrites]).toEqual([stamp, this.stored.get(stamp)!.currentWrites]);
    expect(this.keyspace.siblings!.size).toBe(before.siblings!.size);
    this.stored = copies;
    for (const change of this.keyspace.changes(before.visibleRevision + 1)) this.#see(change);
    this.#listen();
  }

  state(): Map<string, string> {
    const { kvs } = this.keyspace.range({ range: { start: '\0', end: '\0' }, limit: 0, countOnly: false });
    return new Map(kvs.map((kv) => [kv.key, show(kv.value)]));
  }
}

/** The expected state: what the heads of all records merge to, without merge records. */
function expected(all: readonly LogRecord[]): Map<string, string> {
  const merger = new Merger(merging);
  const state = new Map<string, string>();
  for (const key of KEYS) {
    const heads: EncodedHead[] = all.flatMap((record) =>
      record.writes
        .filter((write) => write.key === key && write.merged !== true)
        .map((write) => encodedHead(write)),
    );
    const standing = heads.filter((h) => !heads.some((g) => g !== h && inContext(g.context(), h.stamp)));
    if (standing.length === 0) continue;
    const top = standing.reduce((a, b) => (compareStamps(a.stamp, b.stamp) > 0 ? a : b));
    const value =
      standing.length === 1 || key === 'plain'
        ? top.value
        : merger.resolve(
            standing.map((head) => merger.decode(head)),
            standing.map((head) => head.value),
          ).value;
    if (value !== null) state.set(key, show(value));
  }
  return new Map([...state].sort(([a], [b]) => (a < b ? -1 : 1)));
}

test.each(Array.from({ length: 25 }, (_, i) => i + 1))(
  'replicas converge, and watchers see the same state as readers (seed %i)',
  (seed) => {
    const rand = random(seed);
    const replicas = [1, 2, 3].map((slot) => new MergingReplica(logId(slot, rand(1e9)), rand));
    const all: LogRecord[] = [];
    let counter = 0;
    const value = (): string => String(++counter);
    const stableAt =
      (replica: MergingReplica) =>
      (stamp: Stamp): boolean =>
        replicas.every(
          (other) =>
            inContext(other.context, stamp) &&
            [...other.context].every(([log, lamport]) => (replica.context.get(log) ?? 0) >= lamport),
        );
    const deliver = (replica: MergingReplica): boolean => {
      const logs = new Set<number>();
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
    const merge = (replica: MergingReplica): boolean => {
      const record = replica.merge(stableAt(replica));
      if (record === null) return false;
      all.push(record);
      replica.apply(record);
      return true;
    };
    for (let step = 0; step < 300; step++) {
      const replica = replicas[rand(3)]!;
      const kind = rand(12);
      if (kind < 3) {
        const record = replica.write(stableAt(replica), value);
        all.push(record);
        replica.apply(record);
      } else if (kind < 8) deliver(replica);
      else if (kind === 8) merge(replica);
      else if (kind === 9 && rand(3) === 0) for (const one of replicas) while (deliver(one));
      else replica.housekeeping();
      if (step % 10 === 0) checkInvariants(replica.keyspace);
    }
    for (const replica of replicas) while (deliver(replica));
    const end = expected(all);
    for (const replica of replicas) {
      replica.keyspace.sink.durable(replica.keyspace.appliedRevision);
      expect(replica.state()).toEqual(end);
    }
    // All writes are stable now, so all siblings are replaced by merge records, which change no value.
    for (let again = true; again;) {
      again = false;
      for (const replica of replicas) if (merge(replica)) again = true;
      for (const replica of replicas) while (deliver(replica));
    }
    for (const replica of replicas) {
      expect(replica.keyspace.siblings!.size).toBe(0);
      replica.keyspace.sink.durable(replica.keyspace.appliedRevision);
      replica.clock.run();
      checkInvariants(replica.keyspace);
      expect(replica.state()).toEqual(end);
      expect(new Map([...replica.seen].sort(([a], [b]) => (a < b ? -1 : 1)))).toEqual(end);
      expect(replica.conflicts.length).toBeGreaterThan(0);
    }
    // A replay with other merge tables, or without merging, gives the same revisions, and merge records keep
    // their values.
    for (const { journal } of replicas) {
      for (const other of [
        merging,
        { ...merging, policy: { common: {}, kinds: [] } },
        { ...merging, prefix: '/other/' },
        null,
      ]) {
        const keyspace = new Keyspace({
          clock: new TestClock(),
          ...(other === null ? {} : { merger: new Merger(other) }),
          onConflict: () => {},
        });
        for (const { record, recorded } of journal) {
          let next = keyspace.appliedRevision + 1;
          const visible = keyspace.sink.applyRecord(
            copyRecord(keyspace, record),
            next,
            () => ++next,
            recorded,
          );
          assert.equal(visible ? next : 0, recorded);
        }
        checkInvariants(keyspace);
        keyspace.sink.durable(keyspace.appliedRevision);
        const { kvs } = keyspace.range({ range: { start: '\0', end: '\0' }, limit: 0, countOnly: false });
        expect(new Map(kvs.map((kv) => [kv.key, show(kv.value)]))).toEqual(end);
      }
    }
    const values = replicas.map(({ keyspace }) =>
      KEYS.map((key) => Buffer.from(keyspace.get(key)?.value ?? []).toString('hex')).join(),
    );
    expect(new Set(values).size).toBe(1);
  },
);
