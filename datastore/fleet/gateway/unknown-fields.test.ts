import { expect, test } from '@jest/globals';
import { decode, encode } from '../../merge/codec/codec.ts';
import { withUnknownNoted, withUnknownRestored } from './unknown-fields.ts';

const disks = { items: { properties: { name: {}, size: {} } } };
const schema = {
  properties: { spec: { properties: { size: {}, disks, tags: { additionalProperties: {} } } } },
};
const through = (change, object) =>
  JSON.parse(Buffer.from(encode(change(decode(Buffer.from(JSON.stringify(object))), schema))).toString());
const database = (spec) => ({
  apiVersion: 'example.com/v1',
  kind: 'Database',
  metadata: { name: 'a', uid: 'u' },
  spec,
});

test('an edit at the hub keeps the fields that its older definition lacks, also in a list that changes', () => {
  const [a, b] = [
    { name: 'a', size: 1 },
    { name: 'b', size: 2 },
  ];
  const own = database({
    size: 1,
    backup: { at: 3 },
    disks: [
      { ...a, tier: 'slow' },
      { ...b, tier: 'fast' },
    ],
  });
  const atHub = through(withUnknownNoted, own);
  expect(through(withUnknownRestored, atHub)).toEqual(own);
  expect(through(withUnknownRestored, { ...atHub, spec: { disks: [{ ...b, size: 9 }] } })).toEqual(
    database({ backup: { at: 3 }, disks: [{ name: 'b', size: 9, tier: 'fast' }] }),
  );
});

test('an object that the hub knows whole gets no note', () => {
  const own = database({ size: 1, tags: { any: 'x' } });
  expect(through(withUnknownNoted, own)).toEqual(own);
});
