import { expect, test } from '@jest/globals';

test('byte arrays are equal only if their bytes, types and other properties are', () => {
  const bytes = Uint8Array.of(1, 2, 3);
  expect({ bytes }).toStrictEqual({ bytes: Uint8Array.of(0, 1, 2, 3).subarray(1) });
  for (const other of [
    Uint8Array.of(1, 2, 4),
    Uint8Array.of(1, 2, 3, 0),
    Int8Array.of(1, 2, 3),
    Object.assign(bytes.slice(), { more: 1 }),
  ])
    expect({ bytes }).not.toEqual({ bytes: other });
  expect(bytes).not.toStrictEqual(Buffer.from(bytes));
});
