import { expect, test } from '@jest/globals';
import { Space } from '../replica/types.ts';
import { WrittenBytes } from './written-bytes.ts';

function count(keys: readonly string[]): Map<string, number> {
  const written = new WrittenBytes();
  written.add(keys.map((key) => ({ space: Space.client, key, value: new Uint8Array(100), lease: 0n })));
  return written.byPrefix;
}

test('writes are counted by resource, and other keys are not named', () => {
  const keys = ['/registry/pods/a/b', '/registry/pods/a/c', '/users/alice/1', '/registry/health'];
  expect(Object.fromEntries(count(keys))).toEqual({ '/registry/pods/': 236, other: 230 });
});

test('the number of prefixes is bounded', () => {
  expect(count(Array.from({ length: 1_000 }, (_, n) => `/registry/kind${n}/x`)).size).toBe(101);
});
