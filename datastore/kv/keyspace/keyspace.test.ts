import { describe, expect, test } from '@jest/globals';
import { logId } from '../../replication/types.ts';
import { finishLoading } from './checkpoint.ts';
import type { Conflict } from './conflict.ts';
import { checkInvariants } from '../../testing/keyspace-invariants.ts';
import { Keyspace } from './keyspace.ts';
import { OldKeyspaceLoader } from './old-snapshot.ts';
import {
  copyRecord,
  del,
  encodeRecord,
  put,
  random,
  recordIn,
  storeRecord,
  system,
  TestClock,
} from './testing/records.ts';
import type { KeyChange, KeyValue } from './types.ts';

const A = logId(1, 7);
const B = logId(2, 7);

function make(options: { revision?: number; compacted?: number; localVersionBase?: () => number } = {}) {
  const clock = new TestClock();
  const conflicts: Conflict[] = [];
  const keyspace = new Keyspace({ clock, onConflict: (conflict) => conflicts.push(conflict), ...options });
  return { clock, conflicts, keyspace };
}
const value = (keyspace: Keyspace, key: string, revision?: number): string | null => {
  const version = keyspace.get(key, revision);
  return version === null ? null : Buffer.from(version.value).toString();
};
const text = (kv: KeyValue): string => Buffer.from(kv.value).toString();
const describeChange = ({ type, kv, prev, revision }: KeyChange): string =>
  `${revision} ${type} ${kv.key}=${text(kv)} v${kv.version} c${kv.createRevision} ` +
  `was ${prev === null ? '-' : text(prev)}`;

describe('concurrent writes', () => {
  test('the higher stamp wins in either order of arrival, and one conflict is reported', () => {
    const low = encodeRecord(5, A, [put('k', 'low')]);
    const high = encodeRecord(5, B, [put('k', 'high')]);
    for (const [earlier, later, changed] of [
      [low, high, true],
      [high, low, false],
    ] as const) {
      const { keyspace, conflicts } = make();
      const [first, second] = [storeRecord(keyspace, earlier), storeRecord(keyspace, later)];
      expect(keyspace.sink.applyRecord(first, 2)).toBe(true);
      expect(keyspace.sink.applyRecord(second, 3)).toBe(changed);
      keyspace.sink.durable(keyspace.appliedRevision);
      expect(value(keyspace, 'k')).toBe('high');
      expect(conflicts).toMatchObject([
        {
          key: 'k',
          kind: 'opaque',
          winner: { lamport: 5, log: B },
          loser: { lamport: 5, log: A },
          rule: 'last-writer',
        },
      ]);
      expect(Buffer.from(conflicts[0]!.value!).toString()).toBe('low');
      expect([first.currentWrites, second.currentWrites]).toEqual(changed ? [0, 1] : [1, 0]);
      checkInvariants(keyspace);
    }
  });

  test('a deletion wins by its stamp like any other write', () => {
    const { keyspace, conflicts } = make();
    keyspace.sink.applyRecord(recordIn(keyspace, 5, A, [put('k', 'x')]), 2);
    expect(keyspace.sink.applyRecord(recordIn(keyspace, 4, B, [del('k')]), 3)).toBe(false);
    expect(keyspace.sink.applyRecord(recordIn(keyspace, 6, B, [del('k')]), 3)).toBe(true);
    expect(keyspace.get('k', 3)).toBeNull();
    expect(conflicts.length).toBe(2);
  });

  test('a write whose author had seen the other is no conflict', () => {
    const { keyspace, conflicts } = make();
    keyspace.sink.applyRecord(recordIn(keyspace, 5, A, [put('k', 'x')]), 2);
    keyspace.sink.applyRecord(recordIn(keyspace, 6, B, [put('k', 'y')], new Map([[A, 5]])), 3);
    keyspace.sink.applyRecord(recordIn(keyspace, 7, B, [put('k', 'z')]), 4);
    expect(conflicts).toEqual([]);
    expect(keyspace.get('k', 4)).toMatchObject({ version: 3, createRevision: 2, modRevision: 4 });
  });

  test('any order of arrival leads to the same values', () => {
    const rand = random(11);
    const records = Array.from({ length: 60 }, (_, i) => [
      encodeRecord(1 + Math.floor(i / 2), i % 2 === 0 ? A : B, [
        rand(3) === 0 ? del('k' + rand(4)) : put('k' + rand(4), String(i)),
      ]),
    ]).flat();
    const outcomes = new Set<string>();
    for (let round = 0; round < 20; round++) {
      const { keyspace } = make();
      const order = records
        .map((record) => ({ record: storeRecord(keyspace, record), at: rand(1e6) }))
        .sort((a, b) => a.at - b.at);
      let revision = 1;
      for (const { record } of order) if (keyspace.sink.applyRecord(record, revision + 1)) revision++;
      keyspace.sink.durable(revision);
      checkInvariants(keyspace);
      outcomes.add(JSON.stringify(['k0', 'k1', 'k2', 'k3'].map((key) => value(keyspace, key))));
      expect(order.reduce((sum, { record }) => sum + record.currentWrites, 0)).toBe(4);
    }
    expect(outcomes.size).toBe(1);
  });
});

describe('records in logs', () => {
  test('a tombstone is removable when no log stores another write of its key', () => {
    const { keyspace, clock } = make();
    const first = recordIn(keyspace, 1, A, [put('k', 'x')]);
    const tombstone = recordIn(keyspace, 2, A, [del('k')]);
    keyspace.sink.applyRecord(first, 2);
    keyspace.sink.applyRecord(tombstone, 3);
    expect(keyspace.sink.isCurrent(first.writes[0]!)).toBe(false);
    expect(keyspace.sink.isCurrent(tombstone.writes[0]!)).toBe(true);
    expect(keyspace.sink.isTombstoneRemovable(tombstone.writes[0]!)).toBe(false);
    keyspace.sink.dropped(first, first.writes);
    expect(keyspace.sink.isTombstoneRemovable(tombstone.writes[0]!)).toBe(true);
    keyspace.sink.dropped(tombstone, tombstone.writes);
    expect(tombstone.currentWrites).toBe(0);
    expect(value(keyspace, 'k', 2)).toBe('x');
    keyspace.sink.durable(3);
    keyspace.sink.compacted(3);
    clock.run();
    expect(keyspace.size).toBe(0);
    checkInvariants(keyspace);
  });

  test('dropping a live value breaks an invariant', () => {
    const { keyspace } = make();
    const record = recordIn(keyspace, 1, A, [put('k', 'x')]);
    keyspace.sink.applyRecord(record, 2);
    expect(() => keyspace.sink.dropped(record, record.writes)).toThrow('invariant');
  });

  test('a moved record keeps its current writes and leaves superseded ones behind', () => {
    const { keyspace } = make();
    const from = recordIn(keyspace, 1, A, [put('a', '1'), put('b', '2'), system('s', '3')]);
    keyspace.sink.applyRecord(from, 2);
    keyspace.sink.applyRecord(recordIn(keyspace, 2, A, [put('a', '4')]), 3);
    const to = copyRecord(keyspace, from, from.writes.slice(1));
    keyspace.sink.moved(from, to);
    keyspace.sink.dropped(
      from,
      from.writes.filter((write) => write.key === 'a'),
    );
    expect([from.currentWrites, to.currentWrites]).toEqual([0, 2]);
    expect(keyspace.sink.isCurrent(from.writes[1]!)).toBe(false);
    expect(keyspace.sink.isCurrent(to.writes[0]!)).toBe(true);
    from.bytes.fill(0);
    expect(value(keyspace, 'b', 3)).toBe('2');
    expect(Buffer.from(keyspace.system.get('s')!).toString()).toBe('3');
    checkInvariants(keyspace);
  });
});

test('system keys have a current value, but no revisions and no history', () => {
  const { keyspace } = make();
  const calls: string[] = [];
  keyspace.system.onChange((key, bytes, revision) =>
    calls.push(`${key}=${bytes === null ? '-' : Buffer.from(bytes).toString()}@${revision}`),
  );
  expect(keyspace.sink.applyRecord(recordIn(keyspace, 1, A, [system('lease', 'x')]), 2)).toBe(false);
  expect(keyspace.sink.applyRecord(recordIn(keyspace, 2, A, [system('lease', null), put('k', 'v')]), 2)).toBe(
    true,
  );
  expect(keyspace.sink.applyRecord(recordIn(keyspace, 1, B, [system('lease', 'late')]), 3)).toBe(false);
  expect(calls).toEqual(['lease=x@1', 'lease=-@1']);
  expect(keyspace.range({ range: { start: '\0', end: '\0' }, limit: 0, countOnly: true }, 2).count).toBe(1);
});

test('a change becomes visible when it is durable', () => {
  const { keyspace } = make();
  const calls: string[] = [];
  keyspace.onVisible((changes, revision) =>
    calls.push(`${revision}: ${[...changes].map(describeChange).join(', ')}`),
  );
  keyspace.sink.applyRecord(recordIn(keyspace, 1, A, [put('a', '1', 9n), put('b', '2')]), 2);
  expect([...keyspace.leases.keysOf(9n)]).toEqual(['a']);
  keyspace.sink.applyRecord(recordIn(keyspace, 2, A, [del('a')]), 3);
  expect(value(keyspace, 'a')).toBeNull();
  expect([...keyspace.leases.keysOf(9n)]).toEqual([]);
  keyspace.sink.durable(2);
  expect(value(keyspace, 'a')).toBe('1');
  expect(value(keyspace, 'a', 3)).toBeNull();
  keyspace.sink.advanced(1000);
  keyspace.sink.durable(1000);
  expect(calls).toEqual(['2: 2 put a=1 v1 c2 was -, 2 put b=2 v1 c2 was -', '1000: 3 delete a= v0 c0 was 1']);
  expect(keyspace.visibleRevision).toBe(1000);
});

describe('compaction', () => {
  test('takes effect at once and frees memory in slices', async () => {
    const { keyspace, clock } = make();
    let revision = 1;
    for (let i = 0; i < 1000; i++)
      keyspace.sink.applyRecord(recordIn(keyspace, i + 1, A, [put('k' + (i % 10), String(i))]), ++revision);
    keyspace.sink.durable(revision);
    keyspace.sink.compacted(900);
    expect(() => keyspace.range({ range: { start: 'k0' }, limit: 0, countOnly: false }, 899)).toThrow(
      'compacted',
    );
    expect(() => [...keyspace.changes(899)]).toThrow('compacted');
    expect(value(keyspace, 'k9', 900)).toBe('889');
    let done = false;
    const physical = keyspace.compactor.whenFreed(900).then(() => (done = true));
    clock.stepMs = 10;
    expect(clock.run()).toBeGreaterThan(5);
    await physical;
    expect(done).toBe(true);
    checkInvariants(keyspace);
    expect(keyspace.state.keys.get('k9')!.older!.length).toBe(11);
    expect([...keyspace.changes(900)].map(describeChange)[0]).toBe('900 put k8=898 v90 c10 was -');
    expect([...keyspace.changes(901)].length).toBe(101);
  });

  test('an iterator throws when a compaction overtakes it', () => {
    const { keyspace, clock } = make();
    for (let i = 0; i < 10; i++)
      keyspace.sink.applyRecord(recordIn(keyspace, i + 1, A, [put('k', String(i))]), i + 2);
    keyspace.sink.durable(11);
    const changes = keyspace.changes(2);
    expect(changes.next().value.revision).toBe(2);
    keyspace.sink.compacted(8);
    clock.run();
    expect(() => changes.next()).toThrow('compacted');
  });

  test('a compaction can start before the previous one is finished', async () => {
    const { keyspace, clock } = make();
    for (let i = 0; i < 1000; i++)
      keyspace.sink.applyRecord(recordIn(keyspace, i + 1, A, [put('k' + i, 'x')]), i + 2);
    keyspace.sink.durable(1001);
    clock.stepMs = 10;
    keyspace.sink.compacted(600);
    keyspace.sink.compacted(1000);
    const both = Promise.all([keyspace.compactor.whenFreed(600), keyspace.compactor.whenFreed(1000)]);
    clock.run();
    await both;
    checkInvariants(keyspace);
  });
});

test('the count at an older revision is the number of keys that a read returns there', () => {
  const seed = Number(process.env['SEED'] ?? 20_261_128);
  const below = random(seed);
  const { keyspace, clock } = make();
  const key = (): string => 'k' + String(below(120)).padStart(3, '0');
  let revision = 1;
  for (let step = 1; step <= 3_000; step++) {
    const keys = new Set(Array.from({ length: 1 + below(3) }, key));
    if (
      keyspace.sink.applyRecord(
        recordIn(
          keyspace,
          step,
          A,
          [...keys].map((one) => (below(3) === 0 ? del(one) : put(one, String(step)))),
        ),
        revision + 1,
      )
    )
      revision++;
    if (below(4) === 0) keyspace.sink.durable(revision);
    if (below(100) === 0 && keyspace.visibleRevision > 1) {
      keyspace.sink.compacted(Math.max(keyspace.compactedRevision + 1, keyspace.visibleRevision - below(60)));
      if (below(2) === 0) clock.run();
    }
    const at = Math.max(keyspace.compactedRevision, 1, revision - below(20));
    const start = key();
    const end = below(4) === 0 ? '\0' : key();
    const all = keyspace.range({ range: { start, end }, limit: 0, countOnly: false }, at).kvs.length;
    const where = `seed ${seed}, step ${step}`;
    expect([where, keyspace.range({ range: { start, end }, limit: 0, countOnly: true }, at).count]).toEqual([
      where,
      all,
    ]);
    expect(keyspace.range({ range: { start, end }, limit: 3, countOnly: false }, at)).toMatchObject({
      count: all,
      kvs: { length: Math.min(3, all) },
    });
  }
  checkInvariants(keyspace);
});

test('a local write hides a replicated one, and new local keys start at a high version', () => {
  const { keyspace } = make({ localVersionBase: () => 5000 });
  const remote = recordIn(keyspace, 1, B, [put('compact_rev_key', 'theirs')]);
  keyspace.sink.applyRecord(remote, 2);
  keyspace.sink.applyLocal([put('compact_rev_key', '7')], 3);
  expect(keyspace.get('compact_rev_key', 3)).toMatchObject({ version: 2, createRevision: 2 });
  expect(remote.currentWrites).toBe(1);
  keyspace.sink.applyLocal([put('other', '7')], 4);
  keyspace.sink.applyLocal([put('other', '8')], 5);
  expect(keyspace.get('other', 5)).toMatchObject({ version: 5002, createRevision: 4 });
  keyspace.sink.applyLocal([del('other')], 6);
  expect(keyspace.get('other', 6)).toBeNull();
  checkInvariants(keyspace);
});

test('the snapshot of an earlier release is read: recorded bytes', () => {
  const recorded = [
    '00020300',
    '0101026bff020187808080100400',
    '0202026bff060202018880808010030200000000000000050576616c7565026bff0103000088808080100400',
    '030101730101878080801004',
  ];
  const copy = make().keyspace;
  const stored = recordIn(copy, 4, A, [del('k\xff'), system('s', 'y')]);
  const loader = new OldKeyspaceLoader(copy, (_, lamport) => (lamport === 4 ? stored : undefined));
  for (const chunk of recorded) loader.chunk(Buffer.from(chunk, 'hex'));
  finishLoading(copy);
  expect([...copy.changes(1)].map(describeChange)).toEqual([
    '2 put k\xff=value v1 c2 was -',
    '3 delete k\xff= v0 c0 was value',
  ]);
  expect(copy.visibleRevision).toBe(3);
  expect(copy.get('k\xff', 2)!.lease).toBe(5n);
  expect(Buffer.from(copy.system.get('s')!).toString()).toBe('y');
  checkInvariants(copy);
});
