/** Objects below the size from which all are compared and merged in steps can have thousands of fields. */
import { expect, jest, test } from '@jest/globals';
import { decodeFrame } from '../replica/log/frame.ts';
import type { Frame } from '../replica/log/frame.ts';
import { withShortFields } from '../testing/turns/short-fields.ts';
import { twoStores } from '../testing/two-stores.ts';

const key = '/registry/foos/x';
const request = { key, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };

test.each([
  ['CBOR', 4_000, 'in steps', 'in steps'],
  ['JSON', 3_000, 'at once', 'in steps'],
  ['CBOR', 500, 'at once', 'at once'],
  ['JSON', 500, 'at once', 'at once'],
] as const)(
  '%s with %i short fields is compared %s and merged %s',
  async (format, fields, compared, merged) => {
    const { a, b, wait, pull } = await twoStores();
    const version = (digit: number) => ({ ...request, value: withShortFields(format, fields, digit) });
    await wait(a.kv.put(version(1)));
    await pull(b, a);
    await wait(b.kv.put(version(2)));
    const frames: Frame[] = [];
    a.replica.outbox.onFrame(({ bytes }) => frames.push(decodeFrame(bytes)));
    const inSteps = jest.spyOn(a.keyspace.siblings!.merger, 'metadataForWriteInSteps');
    await wait(a.kv.put(version(3)));
    expect(inSteps).toHaveBeenCalledTimes(compared === 'in steps' ? 1 : 0);
    expect(frames.map((frame) => b.replica.sync.applyFrame(frame))).toEqual([
      merged === 'in steps' ? 'gap' : 'applied',
    ]);
    await pull(b, a);
    await pull(a, b);
    expect(Buffer.compare(a.keyspace.get(key)!.value, b.keyspace.get(key)!.value)).toBe(0);
  },
);

test.each([
  ['CBOR', 2_000, 'gap'],
  ['JSON', 3_000, 'gap'],
  ['JSON', 500, 'applied'],
] as const)(
  'concurrent creations in %s with %i short fields: the frame is %s',
  async (format, fields, result) => {
    const { a, b, wait, pull } = await twoStores();
    await pull(b, a);
    const frames: Frame[] = [];
    a.replica.outbox.onFrame(({ bytes }) => frames.push(decodeFrame(bytes)));
    await wait(b.kv.put({ ...request, value: withShortFields(format, fields, 1) }));
    await wait(a.kv.put({ ...request, value: withShortFields(format, fields, 2) }));
    expect(frames.map((frame) => b.replica.sync.applyFrame(frame))).toEqual([result]);
  },
);
