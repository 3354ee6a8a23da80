import { expect, test } from '@jest/globals';
import { runAtOnce } from '../host/time-slices.ts';
import type { Write } from '../replica/types.ts';
import { PreparedMetadata } from './prepared-metadata.ts';

const write: Write = { space: 0, key: 'a', value: new Uint8Array(), lease: 0n };

/** The metadata says, in two steps, whether all members know a write. */
function prepare(...answers: boolean[]): PreparedMetadata {
  const prepared = new PreparedMetadata();
  runAtOnce(
    prepared.prepare(
      write,
      () => answers.shift()!,
      function* (isKnownToAll) {
        const first = isKnownToAll({ log: 1, lamport: 1 });
        yield;
        return Uint8Array.of(Number(first), Number(isKnownToAll({ log: 1, lamport: 1 })));
      },
    ),
  );
  return prepared;
}

test('a write that becomes known to all between two steps does not change the comparison', () => {
  expect(prepare(false, true).take(write, () => true)).toEqual(Uint8Array.of(0, 0));
});

test('metadata is not used if a write is no longer known to all', () => {
  expect(prepare(true).take(write, () => true)).toEqual(Uint8Array.of(1, 1));
  expect(prepare(true).take(write, () => false)).toBeUndefined();
});

test('metadata is used once', () => {
  const prepared = prepare(true);
  prepared.take(write, () => true);
  expect(prepared.take(write, () => true)).toBeUndefined();
});
