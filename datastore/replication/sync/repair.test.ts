/**
 * Repair of a log whose content differs from what its owner wrote. The tests cause this by giving a replica a
 * forged update with the same clocks in place of one of the owner's.
 */
import { expect, test } from '@jest/globals';
import { Storage } from '../../disk/tables/storage.ts';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { smallReplicas, type SmallReplica } from '../../testing/small-replica.ts';
import { A, B, cluster, del, put, rounds, SmallMember } from '../../testing/small-cluster.ts';
import { answerOf } from '../../testing/pulling.ts';
import { FrameKind } from '../log/frame.ts';
import { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import { Logs, StaleDiskError } from '../log/logs.ts';
import { defaultLayout } from '../log/segment.ts';
import type { Replica } from '../replica.ts';
import { newRecord, updateSince } from '../testing.ts';
import type { Write } from '../types.ts';
import { checkReplacement } from './repair.ts';

/** Has the records of forged logs. */
const storage = new Storage();

/** A writable copy of the owner's document. */
function copyOfOwnLog(owner: Replica): LogDoc {
  const copy = new LogDoc(owner.log, storage);
  copy.apply(updateSince(owner.logs.docs.get(owner.log)!, 0));
  copy.takeOwnership();
  return copy;
}

/** Sends `to` an update in the name of `owner`. */
function forge(to: Replica, owner: Replica, update: LogUpdate): void {
  const held = { clock: update.toClock, lamport: update.lamport };
  const frame = {
    kind: FrameKind.push,
    sender: owner.log,
    dependencies: new Map([[owner.log, held]]),
    updates: [update],
    newestRetirement: 0,
    retired: new Map(),
    digests: new Map(),
    reports: [],
  };
  expect(to.sync.applyFrame(frame)).toBe('applied');
}

const writeTo = (copy: LogDoc, lamport: number, writes: readonly Write[]): LogUpdate =>
  copy.write([newRecord(storage, { lamport, log: copy.log }, writes)], [], lamport);

test('a missing record is detected, counted, reported and fetched again', async () => {
  const cluster = new GossipCluster(smallReplicas, 9, 3);
  const nodes = await cluster.startAll();
  const alarms = (): number =>
    nodes.flatMap((node) => node.alarms).filter((alarm) => alarm.type === 'digestMismatch').length;
  const [a, b] = nodes.map((node) => node.replica) as [SmallReplica, SmallReplica];
  for (let i = 0; i < 30; i++) a.put(`k${i % 7}`, `${i}`);
  await cluster.converge(20_000);
  for (const other of ['m0', 'm2']) {
    cluster.net.cut('m1', other);
    cluster.net.breakLinks('m1', other);
  }
  const copy = copyOfOwnLog(a.replica);
  a.put('missing', '1');
  await cluster.clock.run(50);
  forge(b.replica, a.replica, copy.write([], [], a.replica.logs.lamport));
  await cluster.clock.run(50);
  expect([a.state()['missing'], b.state()['missing'], b.replica.durable.vector.get(a.replica.log)]).toEqual([
    '1',
    undefined,
    a.replica.durable.vector.get(a.replica.log),
  ]);
  for (const other of ['m0', 'm2']) cluster.net.heal('m1', other);
  const before = b.sink.revision;
  let n = 0;
  await cluster.clock.until(() => {
    if (n++ % 200 === 0) a.put(`k${n % 5}`, `${n}`);
    return b.replica.sync.repairedLogs.length > 0;
  }, 200_000);
  await cluster.converge(30_000);
  expect([...b.replica.sync.repairedLogs]).toEqual([a.replica.log]);
  expect(b.state()).toEqual(a.state());
  expect(b.sink.revision).toBeGreaterThan(before);
  const digest = (one: SmallReplica): unknown => one.replica.durable.digests.get(a.replica.log);
  expect(digest(b)).toBe(digest(a));
  expect(
    cluster.stats('m1', 'm0').digestMismatches + cluster.stats('m0', 'm1').digestMismatches,
  ).toBeGreaterThan(0);
  expect(alarms()).toBeGreaterThan(0);
  // No further differences are found.
  const counted = alarms();
  await cluster.clock.run(60_000);
  expect(alarms()).toBe(counted);
  await cluster.stop();
});

/** b has received `forged` instead of the last update of a. */
async function damagedPair(
  forged: (copy: LogDoc, lamport: number) => LogUpdate,
): Promise<[SmallMember, SmallMember]> {
  const [a, b] = (await cluster(A, B)) as [SmallMember, SmallMember];
  for (let i = 0; i < 10; i++) await a.write(put(`k${i % 4}`, `${i}`));
  await rounds([a, b], 2);
  const copy = copyOfOwnLog(a.replica);
  const lamport = a.replica.logs.lamport + 1;
  await a.write(put('k1', 'right'));
  forge(b.replica, a.replica, forged(copy, lamport));
  await b.clock.settle();
  return [a, b];
}
const repair = async (b: SmallMember, a: SmallMember): Promise<string> => {
  const done = b.replica.sync.applyResponse(await answerOf(a, null), true);
  done.catch(() => {});
  await b.clock.settle();
  return done;
};

test('a restart during or after a repair leads to the same state', async () => {
  const [a, b] = await damagedPair((copy, lamport) => copy.write([], [], lamport));
  const before = b.journal.durable.length;
  expect(await repair(b, a)).toBe('applied');
  expect([b.sink.get('k1'), b.failures]).toEqual(['right', []]);
  for (let n = before; n <= b.journal.durable.length; n++) {
    const again = new SmallMember(B, b.journal.durable.slice(0, n));
    expect(again.sink.trace!).toEqual(b.sink.trace!.slice(0, again.sink.trace!.length));
    if (n < b.journal.durable.length) expect(await repair(again, a)).toBe('applied');
    await rounds([a, again], 2);
    expect([again.sink.state(), again.replica.durable.digests.get(A)]).toEqual([
      a.sink.state(),
      a.replica.durable.digests.get(A),
    ]);
  }
});

test('a log is repaired only from the copy of its owner', async () => {
  const [a, b] = await damagedPair((copy, lamport) => copy.write([], [], lamport));
  const digest = a.replica.durable.digests.get(A);
  await repair(a, b);
  expect([a.sink.get('k1'), a.replica.durable.digests.get(A), a.replica.sync.repairedLogs]).toEqual([
    'right',
    digest,
    [],
  ]);
});

test('a different value, or a live one that its owner does not have, cannot be repaired', async () => {
  for (const write of [put('k1', 'wrong'), put('other', 'right')]) {
    const [a, b] = await damagedPair((copy, lamport) => writeTo(copy, lamport, [write]));
    await expect(repair(b, a)).rejects.toThrow(StaleDiskError);
    expect(b.failures).toEqual([]);
  }
});

test('large records are compared one in each step, although a segment has many', () => {
  const logs = new Logs(storage, defaultLayout);
  const owner = logs.createDetached(A);
  owner.takeOwnership();
  const records = Array.from({ length: 20 }, (_, n) => {
    const writes = Array.from({ length: 100 }, (_, i) => del(`${n}/${i}`));
    return newRecord(storage, { log: A, lamport: n + 1 }, writes);
  });
  const update = owner.write(records, [], records.length);
  logs.open(A).apply(update);
  // Each record is indexed, and then compared.
  expect([...checkReplacement(logs, A, [update])].length).toBeGreaterThan(2 * records.length);
});
