import { expect, test } from '@jest/globals';
import { logId, slotOf } from '../types.ts';
import { A, B, cluster, put, rounds, SmallMember } from '../../testing/small-cluster.ts';
import { smallReplicas } from '../../testing/small-replica.ts';
import { replicaPortContract } from './replica-port.contract.ts';
import { ReplicaAdapter } from './replica-port.ts';

replicaPortContract('ReplicaAdapter', smallReplicas);

test('a response that arrives while a new log begins acknowledges nothing of that log', async () => {
  const [a, b] = (await cluster(A, B)) as [SmallMember, SmallMember];
  for (let i = 0; i < 20; i++) await a.write(put(`k${i}`, 'x'));
  await rounds([a, b], 2);
  const answer = async (): Promise<Uint8Array[]> => {
    const pieces: Uint8Array[] = [];
    const source = b.replica.sync.createResponse(
      a.replica.durable.vector,
      undefined,
      a.replica.sync.report().newestRetirement,
    );
    for (;;) {
      const next = source.next();
      await b.clock.settle();
      const piece = await next;
      if (piece === null) return pieces;
      pieces.push(piece);
    }
  };
  const exchange = new ReplicaAdapter(a.replica);
  await b.write(put('y', '1'));
  const before = exchange.receiveResponse(await answer(), B);
  await a.clock.settle();
  expect((await before).acks).toContainEqual([B, a.replica.durable.vector.get(A)!.clock]);
  await b.write(put('y', '2'));
  const pieces = await answer();
  const during = exchange.receiveResponse(pieces, B);
  void a.replica.reincarnate(77);
  await a.clock.settle();
  expect(a.replica.log).not.toBe(A);
  expect((await during).acks).toEqual([]);
});

test('an old copy that writes a new log is detected by the reports of the original', async () => {
  const [a, b] = (await cluster(A, B)) as [SmallMember, SmallMember];
  await a.write(put('x', '1'));
  await rounds([a, b], 2);
  const copy = [...a.journal.durable];
  await b.write(put('y', '1'));
  // Only others have written since: this replica's log is the same on both disks.
  await a.pull(b);
  a.reportTo(b);
  expect(new SmallMember(A, copy).replica.durable.vector.get(A)).toEqual(a.replica.durable.vector.get(A));
  const later = logId(slotOf(A), 901);
  await b.learn({ number: 2, logs: [later, B], removed: [A] });
  const told = async (entries: readonly Uint8Array[]): Promise<string> => {
    const again = new SmallMember(A, entries);
    void again.replica.reincarnate(901);
    await again.clock.settle();
    const answer = new ReplicaAdapter(again.replica).receiveResponse([b.replica.sync.reportFrame()], B);
    await again.clock.settle();
    expect((await answer).result).toBe(
      new ReplicaAdapter(again.replica).receiveFrame(b.replica.sync.reportFrame(), B).result,
    );
    return (await answer).result;
  };
  expect(await told(copy)).toBe('stale');
  expect(await told([...a.journal.durable])).toBe('known');
});
