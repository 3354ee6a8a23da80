import { expect, test } from '@jest/globals';
import fc from 'fast-check';
import { FileBytes, joined } from './file-bytes.ts';

test('a file whose zeros take no memory has the same contents as a plain array', () => {
  const step = fc.tuple(
    fc.constantFrom('write', 'truncate', 'copy', 'view'),
    fc.nat(40),
    fc.nat(20),
    fc.nat(1),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      let file = new FileBytes();
      const plain: number[] = [];
      for (const [kind, at, length, value] of steps) {
        if (kind === 'write') {
          const chunk = new Uint8Array(length).fill(value);
          const bytes = joined([chunk]);
          chunk.fill(9);
          file.write(bytes, at);
          for (let i = 0; i < length; i++) plain[at + i] = value;
        } else if (kind === 'truncate') file.truncate((plain.length = at));
        else if (kind === 'copy') file = file.copy();
        const expected = Uint8Array.from(plain);
        expect(kind === 'view' ? file.view() : file.slice(0, Infinity)).toEqual(expected);
        expect(file.slice(at, at + length)).toEqual(expected.slice(at, at + length));
      }
    }),
    { seed: 1 },
  );
});
