import { expect, test } from '@jest/globals';
import { SimRandom } from '../../testing/sim-random.ts';
import { Cache } from './cache.ts';

test.each([0, 1_000, 16_384])('a cache of %d bytes has the right bytes of a record, or none', (size) => {
  const random = new SimRandom(size);
  const cache = new Cache(size);
  const records: { file: number; offset: number; bytes: Uint8Array }[] = [];
  const wrong: object[] = [];
  for (let i = 0, offset = 64; i < 1_000; i++) {
    const record = { file: 2 + random.below(3), offset, bytes: random.bytes(1 + random.below(400)) };
    offset += record.bytes.length;
    records.push(record);
    cache.add(record.file, record.offset, record.bytes);
    if (cache.find(record) >= 0 !== record.bytes.length < size / 4) wrong.push(record);
    for (const old of records.slice(-100)) {
      const at = cache.find(old);
      if (at >= 0 && Buffer.compare(cache.ring.subarray(at, at + old.bytes.length), old.bytes) !== 0)
        wrong.push(old);
    }
  }
  expect(wrong).toEqual([]);
});

test('the records that were last written to a file are all there', () => {
  const cache = new Cache(65_536);
  const addresses = Array.from({ length: 50 }, (_, i) => ({ file: 2, offset: 64 + i * 300 }));
  for (const { file, offset } of addresses) cache.add(file, offset, new Uint8Array(280));
  expect(addresses.filter((address) => cache.find(address) < 0)).toEqual([]);
});
