import { expect, test } from '@jest/globals';
import { Writer } from './bytes.ts';

test('short-lived writers keep their bytes apart, also when they outgrow their capacity', () => {
  const writers = Array.from({ length: 100 }, () => Writer.shortLived(1_000));
  const contentOf = (i) => new Uint8Array(950 + i).fill(i);
  for (const [i, writer] of writers.entries()) writer.raw(contentOf(i));
  for (const [i, writer] of writers.entries()) expect(Buffer.compare(writer.view(), contentOf(i))).toBe(0);
});
