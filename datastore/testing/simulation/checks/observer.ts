/**
 * Observes one process from inside: the records that the replica passes to the keyspace, and the revisions
 * that become visible. Both are compared with the registry (all records that were ever committed) and with
 * the replica's history (all that its clients have seen).
 */
import type { Conflict } from '../../../kv/keyspace/conflict.ts';
import {
  compareStamps,
  inContext,
  Space,
  type LogId,
  type LogRecord,
  type RecordWrite,
  type Stamp,
  type Write,
} from '../../../replication/types.ts';
import type { Commit } from '../../../replication/replica.ts';
import type { Store } from '../../../store/store.ts';
import type { MemoryDisk } from '../../memory-disk.ts';
import type { SimRandom } from '../../sim-random.ts';
import type { Counters } from '../counters.ts';
import { CausalityCheck } from './causality.ts';
import { textOf, type History } from './history.ts';
import { isObject } from './object-model.ts';
import { nameOf, stampName, type KeyName, type KnownRecord, type Registry } from './registry.ts';
import { checkRestart, heldOf, type DiskContent } from './restart-check.ts';
import { observeQuota } from './sizes.ts';
import { checkState } from './state-check.ts';
import { check } from './violation.ts';

interface ExpectedChange {
  readonly key: string;
  /** null for a deletion. */
  readonly value: Buffer | null;
  readonly lease: bigint;
}

/** What a revision must show when it becomes visible. */
export interface ExpectedRevision {
  /** Several for a large transaction; none for a write of local keys, which are not replicated. */
  readonly records: readonly KnownRecord[];
  /** Whether the record was committed by this replica and not received from a peer. */
  readonly own: boolean;
  readonly bytes: Uint8Array | null;
  readonly changes: readonly ExpectedChange[];
}

/** What a record must do when it is applied. */
interface Expectation {
  readonly changes: ExpectedChange[];
  /** The conflicts that must be reported. */
  readonly conflicts: readonly string[];
  /** The keys that are merged field by field. */
  readonly objects: readonly string[];
}

export interface ObserverOptions {
  /** The name of the replica. */
  readonly name: string;
  readonly registry: Registry;
  readonly history: History;
  readonly disk: MemoryDisk;
  readonly random: SimRandom;
  readonly counters: Counters;
  /** Prefixes of keys that are not replicated. */
  readonly localKeys: readonly string[];
  /** Whether all replicas have the same merge rules. */
  readonly mergesAlike: boolean;
  readonly log: (message: string) => void;
  /** Called with each record that this replica commits. */
  readonly onCommit: (record: KnownRecord) => void;
  /** Takes errors that the observed code would not pass on. */
  readonly fail: (error: unknown) => void;
}

/** The share of durable records that are looked up on the disk. */
const DISK_CHECK_SHARE = 0.25;

export class Observer {
  /** The expected changes of each revision, from the moment at which its record is applied. */
  readonly expected = new Map<number, ExpectedRevision>();
  readonly #options: ObserverOptions;
  readonly #store: Store;
  /** The current write of each key, deletions included. */
  readonly #heads = new Map<KeyName, Stamp>();
  /** The first write of each key that this process has written while the key had no head. */
  readonly #created = new Map<KeyName, Stamp>();
  readonly #live = new Set<KeyName>();
  readonly #causality: CausalityCheck;
  /** The conflicts that the keyspace has reported for the record that is being applied. */
  #conflicts: Conflict[] = [];
  #lastOwn: KnownRecord | null = null;
  /** The last record of this replica that is known to be durable. */
  #durable: Stamp | null = null;

  constructor(store: Store, options: ObserverOptions) {
    this.#store = store;
    this.#options = options;
    this.#causality = new CausalityCheck({
      name: options.name,
      registry: options.registry,
      heads: this.#heads,
      heldOf: (log) => heldOf(store, log),
    });
  }

  /**
   * Checks what the store has read from its disk, then starts to observe. To be called before anything else
   * happens to the store.
   * @param ownLogs the logs that this machine has written on the present disk
   */
  attach(ownLogs: Iterable<LogId>, content: DiskContent): void {
    checkRestart(this.#store, this.#options, ownLogs, content);
    for (const [log, lamport] of this.#store.replica.durable.lamports())
      this.#causality.held.set(log, lamport);
    this.#readHeads();
    this.#patch();
    observeQuota(this.#store, this.#options.history, this.#options.counters);
  }

  /** Takes a conflict that the keyspace has reported. */
  conflict(conflict: Conflict): void {
    if (isObject(nameOf(conflict))) this.#options.counters.add(`event merge rule ${conflict.rule}`);
    else this.#conflicts.push(conflict);
  }

  checkState(): void {
    checkState(this.#store, this.#options);
  }

  #readHeads(): void {
    const { keyspace } = this.#store;
    for (const { key, record, live } of keyspace.state.keys.values()) {
      if (record !== null)
        this.#heads.set(`${Space.client}${key}`, { lamport: record.lamport, log: record.log });
      if (live !== null) this.#live.add(`${Space.client}${key}`);
    }
    for (const { record, write } of keyspace.system.heads.values()) {
      if (record !== null)
        this.#heads.set(`${Space.system}${write!.key}`, { lamport: record.lamport, log: record.log });
    }
    const { registry } = this.#options;
    for (const stamp of this.#heads.values()) {
      const known = registry.find(stamp);
      if (known !== undefined) registry.withdrawals.loaded(known);
    }
  }

  /** Wraps the calls between replica and keyspace. */
  #patch(): void {
    const { keyspace, replica } = this.#store;
    const { sink } = keyspace;
    const applyRecord = sink.applyRecord.bind(sink);
    sink.applyRecord = (record, revision, takeAnother, recorded) =>
      this.#applyRecord(record, revision, () => applyRecord(record, revision, takeAnother, recorded));
    const applyLocal = sink.applyLocal.bind(sink);
    sink.applyLocal = (writes, revision) => {
      this.#applyLocal(writes, revision);
      applyLocal(writes, revision);
    };
    const forgetCollected = sink.forgetCollected?.bind(sink);
    if (forgetCollected !== undefined)
      sink.forgetCollected = (arriving, isLeaving) =>
        forgetCollected(arriving, (...args) => {
          const leaves = isLeaving(...args);
          // The releases up to 0.4 pass the record before the write.
          if (leaves) this.#heads.delete(nameOf(args.at(-1)!));
          return leaves;
        });
    const dropped = sink.dropped.bind(sink);
    sink.dropped = (record, writes) => {
      dropped(record, writes);
      this.#dropped(record, writes);
    };
    const durable = sink.durable.bind(sink);
    sink.durable = (revision) => {
      this.#checkVisible(revision);
      durable(revision);
    };
    const observe = (result: Commit): Commit => {
      const record = this.#lastOwn!;
      result.durable
        .then(
          () => this.#checkDurable(record),
          () => {},
        )
        .catch((error: unknown) => this.#options.fail(error));
      return result;
    };
    const commit = replica.commit.bind(replica);
    replica.commit = (writes) => observe(commit(writes));
    const commitLarge = replica.commitLarge.bind(replica);
    replica.commitLarge = (writes, local) => {
      const result = commitLarge(writes, local);
      return writes.length > 0 ? observe(result) : result;
    };
  }

  #applyRecord(record: LogRecord, revision: number, apply: () => boolean): boolean {
    const { name, counters } = this.#options;
    const own = record.log === this.#store.replica.log;
    const known = own ? this.#committed(record) : this.#received(record);
    this.#causality.applied(known);
    const { changes, conflicts, objects } = this.#expect(record, known);
    this.#conflicts = [];
    const { keyspace } = this.#store;
    const used = apply();
    const bytes = own ? known.bytes : record.bytes.slice();
    // The records of a large transaction share one revision.
    const earlier = this.expected.get(revision);
    const records = [...(earlier?.records ?? []), known];
    if (changes.length > 0)
      this.expected.set(revision, {
        records,
        own,
        bytes,
        changes: [...(earlier?.changes ?? []), ...changes],
      });
    // Here the versions of an object are taken as the keyspace has computed them. `checkState` compares its
    // value with the model when the replica is idle.
    for (const key of objects) {
      const entry = keyspace.state.keys.get(key);
      for (const version of [...(entry?.older ?? []), ...(entry?.latest == null ? [] : [entry.latest])]) {
        if (version.modRevision < revision) continue;
        const value = version.deleted ? null : Buffer.from(version.value);
        const change = { key, value, lease: version.lease };
        changes.push(change);
        const others = this.expected.get(version.modRevision)?.changes ?? [];
        this.expected.set(version.modRevision, { records, own, bytes, changes: [...others, change] });
      }
    }
    check(
      used === changes.length > 0,
      () =>
        `${name} applied ${stampName(record)}, which ` +
        (used ? 'loses, but it changed the keyspace' : 'wins, but it changed nothing'),
    );
    this.#checkConflicts(record, conflicts);
    counters.add('check record');
    return used;
  }

  #committed(record: LogRecord): KnownRecord {
    const known = this.#options.registry.add(record);
    if (known.writes.some(({ merged }) => merged))
      known.memberLogs = this.#store.membership.configuration.members.map(({ log }) => log);
    for (const { name } of known.writes) if (!this.#heads.has(name)) this.#created.set(name, known);
    this.#lastOwn = known;
    this.#options.onCommit(known);
    return known;
  }

  #received(record: LogRecord): KnownRecord {
    const { registry, name } = this.#options;
    const known = registry.find(record);
    check(known !== undefined, () => `${name} received ${stampName(record)}, which no replica has committed`);
    check(
      record.writes.length < known.writes.length || Buffer.compare(known.bytes, record.bytes) === 0,
      () => `${name} received ${stampName(record)}, but not as its author committed it`,
    );
    check(
      known.durable,
      () => `${name} received ${stampName(record)} before it was durable at its author's replica`,
    );
    registry.withdrawals.received(known);
    return known;
  }

  /** What must change if the write with the highest stamp wins, and which conflicts must be reported. */
  #expect(record: LogRecord, known: KnownRecord): Expectation {
    const { registry } = this.#options;
    const changes: ExpectedChange[] = [];
    const conflicts: string[] = [];
    const objects: string[] = [];
    for (const write of record.writes) {
      const key = nameOf(write);
      const head = this.#heads.get(key);
      const wins = head === undefined || compareStamps(record, head) > 0;
      if (wins) this.#heads.set(key, { lamport: record.lamport, log: record.log });
      if (isObject(key)) {
        objects.push(write.key);
        continue;
      }
      if (head !== undefined && head.log !== record.log) {
        const [winner, loser] = wins ? [record, head] : [head, record];
        if (!inContext(registry.find(winner)!.context, loser))
          conflicts.push(`${write.key}: ${stampName(winner)} over ${stampName(loser)}`);
      }
      if (!wins || write.space !== Space.client) continue;
      const value = known.writes.find((other) => other.name === key)!.value;
      if (value === null && !this.#live.has(key)) continue;
      if (value === null) this.#live.delete(key);
      else this.#live.add(key);
      changes.push({ key: write.key, value, lease: write.lease });
    }
    return { changes, conflicts, objects };
  }

  #checkConflicts(record: LogRecord, expected: readonly string[]): void {
    const { name, counters } = this.#options;
    const reported = this.#conflicts.map(
      ({ key, winner, loser }) => `${key}: ${stampName(winner)} over ${stampName(loser)}`,
    );
    check(
      reported.join() === expected.join(),
      () =>
        `${name} applied ${stampName(record)} and reported these conflicts: [${reported.join(', ')}]; ` +
        `expected: [${expected.join(', ')}]`,
    );
    if (expected.length > 0) counters.add('event conflict', expected.length);
  }

  #applyLocal(writes: readonly Write[], revision: number): void {
    const changes: ExpectedChange[] = [];
    for (const write of writes) {
      const key = nameOf(write);
      this.#heads.delete(key);
      if (write.value === null && !this.#live.delete(key)) continue;
      if (write.value !== null) this.#live.add(key);
      changes.push({
        key: write.key,
        value: write.value === null ? null : Buffer.from(write.value),
        lease: write.lease,
      });
    }
    // The parts of a large transaction share one revision.
    changes.unshift(...(this.expected.get(revision)?.changes ?? []));
    this.expected.set(revision, { records: [], own: true, bytes: null, changes });
  }

  #dropped(record: LogRecord, writes: readonly RecordWrite[]): void {
    const { keyspace, replica } = this.#store;
    const { registry, counters } = this.#options;
    for (const write of writes) {
      const head =
        write.space === Space.client
          ? keyspace.state.keys.get(write.key)
          : keyspace.system.heads.get(write.key);
      counters.add('event dropped write');
      if ((head?.record ?? null) !== null) continue;
      const name = nameOf(write);
      const created = this.#created.get(name);
      this.#heads.delete(name);
      this.#created.delete(name);
      if (created?.log !== record.log || record.log !== replica.log || replica.stability.isStable(record))
        continue;
      registry.withdrawals.add(registry.keys.get(name)!, created);
      counters.add('event unsent deletion dropped');
    }
  }

  /**
   * The revisions up to `revision` are about to become visible. Each must show all changes of its record, and
   * the record must be on stable storage.
   */
  #checkVisible(revision: number): void {
    const { history, name, disk, random, counters } = this.#options;
    const { keyspace } = this.#store;
    if (revision <= keyspace.visibleRevision) return;
    this.#causality.checkVisible();
    const changes = [...keyspace.changes(keyspace.visibleRevision + 1, revision)];
    for (const at of new Set(changes.map((change) => change.revision))) {
      const expected = this.expected.get(at);
      check(expected !== undefined, () => `${name} shows revision ${at}, for which no record was applied`);
      const shown = changes.filter((change) => change.revision === at);
      const wanted = expected.changes
        .map((change) => `${change.key}=${textOf(change.value)}/${change.lease}`)
        .sort()
        .join();
      const got = shown
        .map(({ kv, type }) => `${kv.key}=${textOf(type === 'delete' ? null : kv.value)}/${kv.lease}`)
        .sort()
        .join();
      check(wanted === got, () => `${name} shows ${got} at revision ${at}; expected: ${wanted}`);
      if (expected.bytes !== null && random.chance(DISK_CHECK_SHARE)) {
        check(
          disk.certain(expected.bytes),
          () =>
            `${name}: revision ${at} (${stampName(expected.records.at(-1)!)}) became visible ` +
            'before it was on stable storage',
        );
        counters.add('check disk');
      }
    }
    history.show(changes, revision);
    counters.add('check visible', changes.length);
  }

  /** `last` is durable, and so are all earlier records of its log: a large transaction has several. */
  #checkDurable(last: KnownRecord): void {
    const { log } = last;
    const { registry } = this.#options;
    const held = this.#store.replica.durable.vector.get(log)?.lamport ?? 0;
    const lamport = Math.max(last.lamport, held);
    const known = this.#durable?.log === log ? this.#durable.lamport : 0;
    if (lamport <= known) return;
    this.#durable = { log, lamport };
    for (const record of registry.between(log, known, lamport)) this.#checkRecordDurable(record);
  }

  #checkRecordDurable(record: KnownRecord): void {
    if (record.durable) return;
    const { disk, random, counters, name } = this.#options;
    record.durable = true;
    if (!random.chance(DISK_CHECK_SHARE)) return;
    check(
      disk.certain(record.bytes),
      () => `${name} reported ${stampName(record)} as durable before it was on stable storage`,
    );
    counters.add('check disk');
  }
}
