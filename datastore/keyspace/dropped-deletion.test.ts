/** The owner of a deletion has collected it, while it is the highest of several siblings here. */
import { expect, jest, test } from '@jest/globals';
import { Space } from '../replica/types.ts';
import { ForgottenDeletionError } from '../replica/update-errors.ts';
import type { Store } from '../store/store.ts';
import { twoStores } from '../testing/two-stores.ts';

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
  const resolve = jest.spyOn(keyspace.siblings!.merger, 'resolveInSteps');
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
