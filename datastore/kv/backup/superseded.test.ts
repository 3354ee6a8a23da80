import { expect, test } from '@jest/globals';
import { SimRandom } from '../../testing/sim-random.ts';
import { findSuperseded } from './superseded.ts';

test.each([2, 16, 100, 1_000])(
  'a table of %d slots finds all superseded entries of 100 keys',
  async (slots) => {
    const random = new SimRandom(slots);
    const keys = Array.from({ length: 250 }, () => `key ${random.below(100)}`);
    let scans = 0;
    const superseded = await findSuperseded((visit) => {
      scans++;
      keys.every((key) => visit(Buffer.from(key)));
      return Promise.resolve();
    }, slots);
    expect(keys.map((_, i) => superseded.has(i))).toEqual(keys.map((key, i) => keys.lastIndexOf(key) > i));
    expect(scans > 1).toBe(slots <= 100);
  },
);
