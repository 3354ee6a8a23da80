/** Objects of a few kilobytes can have thousands of fields. */
import { expect, test } from '@jest/globals';
import { decodeFrame, type Frame } from '../replication/log/frame.ts';
import { withShortFields } from '../testing/short-fields.ts';
import { twoStores } from '../testing/two-stores.ts';

const key = '/registry/foos/x';
const request = { key, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };

test.each([
  ['CBOR', 4_000, 'updated'],
  ['JSON', 3_000, 'updated'],
  ['CBOR', 2_000, 'created'],
  ['JSON', 3_000, 'created'],
] as const)('%s with %i short fields that is %s at two replicas converges', async (format, fields, how) => {
  const { a, b, wait, pull } = await twoStores();
  const version = (digit: number) => ({ ...request, value: withShortFields(format, fields, digit) });
  if (how === 'updated') await wait(a.kv.put(version(1)));
  await pull(b, a);
  await wait(b.kv.put(version(2)));
  const frames: Frame[] = [];
  a.replica.outbox.onFrame(({ bytes }) => frames.push(decodeFrame(bytes)));
  await wait(a.kv.put(version(3)));
  expect(frames.map((frame) => b.replica.sync.applyFrame(frame))).toEqual(['applied']);
  await pull(a, b);
  expect(Buffer.compare(a.keyspace.get(key)!.value, b.keyspace.get(key)!.value)).toBe(0);
});
