import { expect, test } from '@jest/globals';
import { LeaseIndex } from './lease-index.ts';

test('the keys of a large lease include those that are attached while they are listed', () => {
  const index = new LeaseIndex();
  for (let i = 0; i < 10_000; i++) index.move({ key: `old/${i}` }, null, 1n);
  let listed = 0;
  for (const key of index.keysOf(1n)) {
    listed++;
    if (key.startsWith('old/') && listed % 100 === 0) index.move({ key: `new/${listed}` }, null, 1n);
  }
  expect(listed).toBe(10_100);
});
