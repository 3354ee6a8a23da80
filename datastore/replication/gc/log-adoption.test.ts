/**
 * The log of a removed member is adopted and retired, whatever happens in the meantime (protocol rule 12).
 */
import { describe, expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import {
  A,
  B,
  C,
  cluster,
  D,
  del,
  put,
  rounds,
  SmallMember,
  X,
  type Decree,
} from '../../testing/small-cluster.ts';
import type { Logs, Move } from '../log/logs.ts';
import { captureReplica, copiesIn, findRecord } from '../testing.ts';
import { logId, type LogId } from '../types.ts';
import { LogAdoption } from './log-adoption.ts';

/** A cluster of a, b and x. x has written and was removed; all know that, and nothing has been copied yet. */
async function removed(
  extra: readonly LogId[] = [],
): Promise<{ members: SmallMember[]; decree: Decree; x: SmallMember }> {
  const all = await cluster(A, B, ...extra, X);
  const x = all.at(-1)!;
  for (let i = 0; i < 12; i++) await x.write(put(`x${i}`, `${i}`), put('both', `x${i}`));
  await x.write(del('x3'));
  await rounds(all, 2);
  await all[0]!.write(put('x1', 'a'), put('both', 'a'));
  const members = all.slice(0, -1);
  const decree = { number: 2, logs: [A, B, ...extra], removed: [X] };
  for (const member of members) await member.learn(decree);
  return { members, decree, x };
}

const state = 'both=a\nx0=0\nx10=10\nx11=11\nx1=a\nx2=2\nx4=4\nx5=5\nx6=6\nx7=7\nx8=8\nx9=9';

function expectRetired(members: readonly SmallMember[], logs: readonly LogId[]): void {
  for (const member of members) {
    expect(member.failures).toEqual([]);
    expect(member.sink.state()).toBe(state);
    for (const log of member.replica.logs.docs.keys()) expect(logs).toContain(log);
    expect(member.replica.logs.retired.has(X)).toBe(true);
    expect(member.sink.physical).toBe(members[0]!.sink.physical);
    const digests = ({ replica }: SmallMember): [LogId, number][] =>
      [...replica.durable.digests].filter(([, digest]) => digest !== 0).sort();
    expect(digests(member)).toEqual(digests(members[0]!));
  }
}

describe('the log of a removed member', () => {
  test('is copied by the lowest member, then dropped by all, and no longer listed in contexts', async () => {
    const { members } = await removed();
    const [a, b] = members as [SmallMember, SmallMember];
    await rounds(members, 6);
    expectRetired(members, [A, B]);
    expect([
      copiesIn(a.replica.logs.docs.get(A)!).length,
      copiesIn(b.replica.logs.docs.get(A)!).length,
      copiesIn(b.replica.logs.docs.get(B)!).length,
    ]).toEqual([11, 11, 0]);
    await b.write(put('new', '1'));
    const record = findRecord(b.replica, B, b.replica.logs.lamport)!;
    expect(new Set(record.context().keys())).toEqual(new Set([A, B]));
    // The context still says what b held of it.
    expect(record.context().get(X)).toBe(a.replica.logs.retired.get(X)!.lamport);
    expect(findRecord(a.replica, X, 4)!.context().get(B)).toBeUndefined();
  });

  test('is copied in commits of limited size, even if one segment has thousands of writes', async () => {
    const [a, x] = (await cluster(A, X)) as [SmallMember, SmallMember];
    for (let i = 0; i < 2; i++)
      await x.write(...Array.from({ length: 1_000 }, (_, n) => put(`x${i}/${n}`, '')));
    await rounds([a, x], 2);
    const nextCopies = jest.spyOn(LogAdoption.prototype, 'nextCopies');
    await a.learn({ number: 2, logs: [A], removed: [X] });
    await rounds([a], 6);
    const commits = nextCopies.mock.results.map(({ value }) => value as Move[]);
    nextCopies.mockRestore();
    const writes = commits.map((copies) => copies.flatMap(([, copy]) => copy.writes).length);
    expect(writes.filter((count) => count > 0)).toEqual([1_000, 1_000]);
    expect([a.replica.logs.retired.has(X), a.sink.state()]).toEqual([true, x.sink.state()]);
  });

  test('is retired without delay if it has many deletions that need no copy', async () => {
    const [a, b, x] = (await cluster(A, B, X)) as [SmallMember, SmallMember, SmallMember];
    for (let i = 0; i < 60; i++) await x.write(...Array.from({ length: 500 }, (_, n) => del(`x${i}/${n}`)));
    await a.pull(x);
    await b.pull(x);
    for (const member of [a, b]) await member.learn({ number: 2, logs: [A, B], removed: [X] });
    // Any disagreement of the reports restarts the adoption, so one that took many ticks might never end.
    await rounds([a, b], 3);
    expect(a.replica.logs.retired.has(X)).toBe(true);
  });

  test('a joiner decodes contexts with the retirements that arrive in the same sync batch', async () => {
    const { members } = await removed();
    const [a, b] = members as [SmallMember, SmallMember];
    await rounds(members, 6);
    await b.write(put('x5', 'b'));
    await rounds(members, 1);
    const joiner = new SmallMember(C);
    const held: (number | undefined)[] = [];
    const integrate = joiner.sink.applyRecord.bind(joiner.sink);
    joiner.sink.applyRecord = (record, revision) => {
      if (record.log === B && record.lamport === b.replica.logs.lamport) held.push(record.context().get(X));
      return integrate(record, revision);
    };
    await joiner.pull(a);
    // So the write that b replaced does not look like a concurrent one.
    expect(held).toEqual([a.replica.logs.retired.get(X)!.lamport]);
  });

  test('a later write supersedes an adopted copy, and an earlier one does not', async () => {
    const { members } = await removed();
    const [a, b] = members as [SmallMember, SmallMember];
    await rounds(members, 6);
    await b.write(put('x5', 'b'));
    await rounds(members, 1);
    const [old, now] = [findRecord(a.replica, X, 6)!, findRecord(a.replica, B, b.replica.logs.lamport)!];
    expect([now.context().get(X)! >= old.lamport, old.context().get(B) ?? 0]).toEqual([true, 0]);
    expect(a.sink.get('x5')).toBe('b');
  });

  test('is not adopted before all members know the removal and all that they hold has arrived', async () => {
    const all = await cluster(A, B, X);
    const [a, b, x] = all as [SmallMember, SmallMember, SmallMember];
    await x.write(put('k', '1'));
    await b.pull(x);
    const decree = { number: 2, logs: [A, B], removed: [X] };
    await a.learn(decree);
    await a.tick(3);
    expect(a.replica.logs.retired.has(X)).toBe(false);
    // b holds a write that a has never received.
    await b.learn(decree);
    b.reportTo(a);
    await a.tick(3);
    expect(a.replica.logs.retired.has(X)).toBe(false);
    await rounds([a, b], 5);
    expect([
      a.sink.get('k'),
      b.sink.get('k'),
      a.replica.logs.docs.has(X),
      b.replica.logs.docs.has(X),
    ]).toEqual(['1', '1', false, false]);
  });

  test('survives a crash of the adopting replica after any of its journal entries', async () => {
    const { members } = await removed();
    const [a, b] = members as [SmallMember, SmallMember];
    const before = a.journal.durable.length;
    await rounds(members, 6);
    const entries = [...a.journal.durable];
    expect(entries.length - before).toBeGreaterThan(2);
    for (let n = before; n <= entries.length; n++) {
      const [again, other] = [new SmallMember(A, entries.slice(0, n)), new SmallMember(B, b.journal.durable)];
      // The present b may know more than the adopting replica had on disk at that point. That is impossible
      // in practice, where only durable updates are sent, so an earlier b is used.
      const peer = n === entries.length ? other : (await removed()).members[1]!;
      await rounds([again, peer], 6);
      expectRetired([again, peer], [A, B]);
    }
  });

  test('survives a crash of another member after any of its journal entries', async () => {
    const { members } = await removed();
    const [a, b] = members as [SmallMember, SmallMember];
    const before = b.journal.durable.length;
    await rounds(members, 6);
    for (let n = before; n <= b.journal.durable.length; n++) {
      const again = new SmallMember(B, b.journal.durable.slice(0, n));
      expect([...again.sink.trace!]).toEqual(b.sink.trace!.slice(0, again.sink.trace!.length));
      await rounds([a, again], 3);
      expectRetired([a, again], [A, B]);
    }
  });

  test('if the adopting replica is removed, the next one adopts both logs', async () => {
    for (const after of [1, 2, 3]) {
      const { members } = await removed([C]);
      const [a, b, c] = members as [SmallMember, SmallMember, SmallMember];
      await rounds(members, after);
      for (const member of [b, c]) await member.learn({ number: 3, logs: [B, C], removed: [X, A] });
      // Some of its copies may not have reached the others.
      await a.write(put('late', 'lost'));
      await rounds([b, c], 8);
      expectRetired([b, c], [B, C]);
      expect(b.replica.logs.retired.has(A)).toBe(true);
    }
  });

  test('is adopted although a replica joins meanwhile, even one with a lower slot', async () => {
    for (const joiner of [D, logId(0, 5)]) {
      for (const after of [1, 2, 3]) {
        const all = await cluster(B, C, X);
        const [b, c, x] = all as [SmallMember, SmallMember, SmallMember];
        for (let i = 0; i < 12; i++) await x.write(put(`x${i}`, `${i}`), put('both', `x${i}`));
        await x.write(del('x3'));
        await rounds(all, 2);
        await b.write(put('x1', 'a'), put('both', 'a'));
        for (const member of [b, c]) await member.learn({ number: 2, logs: [B, C], removed: [X] });
        await rounds([b, c], after);
        const decree = { number: 3, logs: [B, C, joiner].sort((p, q) => p - q), removed: [X] };
        for (const member of [b, c]) await member.learn(decree);
        const j = new SmallMember(joiner);
        await j.learn(decree);
        await j.pull(after % 2 === 0 ? b : c);
        await rounds([b, c, j], 8);
        expectRetired([b, c, j], [B, C, joiner]);
        expect([...j.replica.logs.retired].length).toBe(1);
      }
    }
  });

  test('a disk that holds more of it than was agreed must not be used any more', async () => {
    const { members, x } = await removed();
    const [a, b] = members as [SmallMember, SmallMember];
    // A restored backup no longer knows of the removal, and still accepts frames from the removed member.
    const old = new SmallMember(B, b.journal.durable);
    await rounds(members, 6);
    await old.learn({ number: 1, logs: [A, B, X], removed: [] });
    await x.write(put('unseen', '1'));
    old.decree = { number: 1, logs: [A, B, X], removed: [] };
    old.replica.setMembers([], 1, []);
    await old.pull(x);
    await expect(old.pull(a)).rejects.toThrow('was retired at a lower clock than this disk holds');
  });

  test('is not accepted from an unverified disk until that replica is a member', async () => {
    const { members, x } = await removed();
    const [a] = members as [SmallMember];
    await x.write(put('unseen', '1'));
    const unverified = new SmallMember(logId(1, 4_000));
    await unverified.pull(x);
    expect(await a.pull(unverified)).toBe('waiting');
    expect(a.sink.get('unseen')).toBeNull();
  });

  test('is accepted from an unverified disk by an empty replica: no other copy may be left', async () => {
    const { members, decree, x } = await removed();
    const [a] = members as [SmallMember];
    await x.write(put('unseen', '1'));
    const unverified = new SmallMember(logId(1, 4_000));
    await unverified.pull(x);
    const joiner = new SmallMember(C);
    const now = { number: 3, logs: [...decree.logs, C], removed: [X] };
    for (const member of [...members, joiner]) await member.learn(now);
    expect(await joiner.pull(unverified)).toBe('applied');
    // The members now agree with it on where the log ends, so what it holds is not lost.
    await rounds([...members, joiner], 8);
    for (const member of [...members, joiner])
      expect([member.sink.get('unseen'), member.replica.logs.retired.has(X), member.failures]).toEqual([
        '1',
        true,
        [],
      ]);
    await x.write(put('more', '1'));
    await unverified.pull(x);
    expect([await joiner.pull(unverified), await a.pull(unverified)]).not.toContain('applied');
  });

  test('an empty replica never adopts it: other empty replicas would look fully caught up', async () => {
    const [b, x] = (await cluster(B, X)) as [SmallMember, SmallMember];
    await x.write(put('x', '1'));
    const joiner = new SmallMember(C);
    const decree = { number: 2, logs: [B, C], removed: [X] };
    for (const member of [b, joiner]) await member.learn(decree);
    for (let n = 0; n < 3; n++) {
      joiner.reportTo(b);
      await b.tick(2);
    }
    expect(b.replica.logs.retired.has(X)).toBe(false);
    await b.write(put('b', '1'));
    expect(await joiner.pull(b)).toBe('applied');
    await rounds([b, joiner], 4);
    expect([b.replica.logs.retired.has(X), joiner.sink.get('b')]).toEqual([true, '1']);
  });
});

test('after many incarnations of a slot only the final position of each log is left', async () => {
  const [a, b] = (await cluster(A, B)) as [SmallMember, SmallMember];
  let log: LogId | null = null;
  const sizes: number[] = [];
  for (let n = 1; n <= 24; n++) {
    const next: LogId = logId(4, 100 + n);
    const decree = { number: 1 + n, logs: [A, B, next], removed: log === null ? [] : [log] };
    log = next;
    const x = new SmallMember(next);
    for (const member of [a, b, x]) await member.learn(decree);
    await x.pull(a);
    for (let i = 0; i < 20; i++) await x.write(put(`k${i % 8}`, `${n}:${i}`), put(`old${n}`, ''));
    await x.write(del(`old${n - 1}`));
    await rounds([a, b, x], 4);
    sizes.push(
      [a, b].reduce(
        (sum, { replica }) =>
          sum +
          [...replica.logs.docs.values()].reduce((structs, doc) => structs + doc.structs + doc.records, 0),
        0,
      ),
    );
    expect(a.replica.logs.docs.size).toBe(2);
  }
  expect(a.named).toBeLessThanOrEqual(3);
  expect(a.replica.logs.retired.size).toBe(23);
  const [early, late] = [Math.max(...sizes.slice(4, 12)), Math.max(...sizes.slice(16))];
  expect(late).toBeLessThan(early * 1.5);
  const { logs } = captureReplica(a.replica, a.sink);
  const recordBytes = a.sink.storage.memoryBytes;
  expect(logs.reduce((sum, { length }) => sum + length, recordBytes)).toBeLessThan(8_000);
  expect(a.sink.state()).toBe(b.sink.state());
}, 60_000);

test('the oldest retirements are forgotten above the limit, unless records of the log are left', async () => {
  const [a] = (await cluster(A)) as [SmallMember];
  const { retired } = a.replica.logs;
  for (let n = 0; n < limits.retired_logs + 10; n++)
    retired.add(logId(9, n + 1), { clock: 2, lamport: 1, at: 10 + n });
  retired.trim((log) => log === logId(9, 3));
  expect([
    retired.size,
    retired.has(logId(9, 1)),
    retired.has(logId(9, 3)),
    retired.has(logId(9, 12)),
  ]).toEqual([limits.retired_logs, false, true, true]);
  expect([retired.clocks, retired.newest]).toEqual([
    2 * (limits.retired_logs + 10),
    10 + limits.retired_logs + 9,
  ]);
});

test('a log is retired although another one was retired after its copies were made', async () => {
  const { members } = await removed();
  const [a, b] = members as [SmallMember, SmallMember];
  const { logs, durable } = a.replica;
  const adoption = new LogAdoption(logs as Logs, a.sink, { copy: () => null, mustKeep: () => false });
  adoption.review([D], 2, []);
  adoption.nextCopies(logs.docs.get(A)!);
  adoption.copiesDurable(durable.vector);
  expect(adoption.review([D], 2, [b.replica.sync.report()])).toEqual([]);
  await rounds(members, 6);
  expectRetired(members, [A, B]);
  expect(adoption.review([D], 2, [b.replica.sync.report()])).toEqual([D]);
});
