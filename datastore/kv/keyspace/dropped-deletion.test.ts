/** The owner of a deletion has collected it, while it is the highest of several siblings here. */
import { expect, jest, test } from '@jest/globals';
import { decodeFrame, type Frame } from '../../replication/log/frame.ts';
import { Space } from '../../replication/types.ts';
import { ForgottenDeletionError } from '../../replication/update-errors.ts';
import type { Store } from '../../store/store.ts';
import { twoStores } from '../../testing/two-stores.ts';
import { encodedHead } from './siblings.ts';

const key = '/registry/foos/x';
const object = (metadata: object): Buffer =>
  Buffer.from(`${JSON.stringify({ apiVersion: 'a.example/v1', kind: 'Foo', metadata })}\n`);

/** @param isSeen the author of the deletion has seen the creation of the object that `value` updates */
async function besideDeletion(value: Buffer, isSeen: boolean) {
  const { a, b, wait, pull } = await twoStores();
  const write = ({ replica }: Store, value: Buffer | null) =>
    wait(replica.commit([{ space: Space.client, key, value, lease: 0n }]).durable);
  await write(a, object({ name: 'x', uid: '1' }));
  if (isSeen) await pull(b, a);
  await write(a, value);
  for (let i = 0; i < 9; i++) await write(b, object({ name: 'x', uid: isSeen ? '1' : '2' }));
  await write(b, null);
  await pull(a, b);
  const { keyspace } = a;
  const deletion = keyspace.siblings!.get(key)!.highest;
  expect(deletion.write.valueLength).toBe(-1);
  return { keyspace, drop: () => keyspace.sink.dropped(deletion.record, [deletion.write]) };
}

test('a deletion of another object is dropped without a merge, which could take long', async () => {
  const value = object({ name: 'x', uid: '1', labels: { a: 'b' } });
  const { keyspace, drop } = await besideDeletion(value, false);
  const resolve = jest.spyOn(keyspace.siblings!.merger, 'resolve');
  drop();
  expect(resolve).not.toHaveBeenCalled();
  expect(keyspace.siblings!.size).toBe(0);
  expect(Buffer.from(keyspace.get(key)!.value)).toEqual(value);
});

test.each([
  ['has deleted the object', object({ name: 'x', uid: '1', labels: { a: 'b' } }), true],
  ['has made the object terminate', object({ name: 'x', uid: '1', finalizers: ['f'] }), true],
  ['has won over an opaque value', Buffer.from('opaque'), false],
  // Its author does not decode all of it, so it has the metadata of an object.
  ['has won over a malformed object', object({ name: 'x', uid: '1' }).subarray(0, -2), false],
])('a deletion that %s cannot be dropped', async (_, value, isSeen) => {
  const { drop } = await besideDeletion(value, isSeen);
  expect(drop).toThrow(ForgottenDeletionError);
});

/** A deletion stands beside a merge record, so only a merge shows that it has no effect. `b` collects it. */
async function collectedBesideMergeRecord(text: string) {
  const { a, b, wait, pull, simulated } = await twoStores();
  const write = ({ replica }: Store, key: string, value: Buffer | null, more = {}) =>
    wait(replica.commit([{ space: Space.client, key, value, lease: 0n, ...more }]).durable);
  const value = object({ name: 'x', uid: '1', annotations: { text } });
  await write(a, key, value);
  const { merger } = a.keyspace.siblings!;
  const entry = a.keyspace.state.keys.get(key)!;
  const result = merger.resolve([merger.decode(encodedHead(entry.write!))], [value]);
  await write(a, key, value, { merged: true, mergeMetadata: merger.metadataForMergeRecord(result) });
  for (let i = 0; i < 9; i++) await write(b, 'filler', Buffer.alloc(1));
  await write(b, key, null);
  await write(b, 'filler', Buffer.alloc(1_100_000));
  await pull(a, b);
  expect(a.keyspace.siblings!.get(key)!.highest.write.valueLength).toBe(-1);
  const frames: Frame[] = [];
  b.replica.outbox.onFrame(({ bytes }) => frames.push(decodeFrame(bytes)));
  b.replica.setMembers([{ slot: b.self.slot, log: b.replica.log }]);
  await write(b, 'filler', Buffer.alloc(1));
  await simulated.run(5_000);
  return { a, value, frames };
}

test('a frame drops a deletion that stands beside a merge record', async () => {
  const { a, value, frames } = await collectedBesideMergeRecord('x'.repeat(40_000));
  for (const frame of frames) expect(a.replica.sync.applyFrame(frame)).toBe('applied');
  expect(a.keyspace.siblings!.size).toBe(0);
  expect(value.equals(a.keyspace.get(key)!.value)).toBe(true);
});
