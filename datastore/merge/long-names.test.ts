/** A name or a finalizer can be as long as a request. These tests count the passes over it. */
import { hash } from 'node:crypto';
import { afterEach, expect, jest, test } from '@jest/globals';
import { compareUtf8 } from './codec/utf8.ts';
import { childPath } from './dots.ts';
import { Merger } from './merger.ts';
import { ShortPaths } from './resolve/short-paths.ts';
import { write } from './testing/changes.ts';

const merger = new Merger();
const LONG = '/'.repeat(200_000);

afterEach(() => void jest.restoreAllMocks());

const object = (finalizer: string, name: string, group = 'a'): Buffer =>
  Buffer.from(
    `{"apiVersion":"${group}.example/v1","kind":"Foo",` +
      `"metadata":{"finalizers":["${finalizer}"],"uid":"1"},"spec":{"${name}":1}}\n`,
  );

function mergeOf(version: (end: string) => Buffer): () => unknown {
  const base = write(merger, { lamport: 1, log: 1 }, [], version('a'));
  const values = ['b', 'c'].map(version);
  const heads = values.map((value, i) =>
    merger.decode(write(merger, { lamport: 2, log: 1 + i }, [base], value)),
  );
  return () => merger.resolve(heads, values);
}

/** How many long names are escaped. `childPath` first looks for a slash. */
function escapesIn(work: () => unknown): number {
  const includes = jest.spyOn(String.prototype, 'includes');
  work();
  return includes.mock.contexts.filter((text) => String(text).length >= LONG.length).length;
}

test.each([
  ['finalizer', (end: string) => object(LONG + end, 'n')],
  ['name', (end: string) => object('f', LONG + end)],
])('a merge escapes each long %s once', (_, version) => {
  expect(escapesIn(mergeOf(version))).toBe(2);
});

test('a merge of whole objects escapes a long finalizer once', () => {
  expect(escapesIn(mergeOf((end) => object(LONG, 'n', end)))).toBe(1);
});

test('a merge computes the key of a long finalizer once for each version', () => {
  const merge = mergeOf(() => object(LONG, 'n'));
  const stringify = jest.spyOn(JSON, 'stringify');
  merge();
  expect(stringify.mock.calls.filter(([value]) => value === LONG).length).toBe(2);
});

test.each([300, 8_191, 8_192, 8_193, 50_000])('pieces do not change a path of %i characters', (length) => {
  for (const pattern of ['/', '~/😀a\ud800é']) {
    const name = ''.padEnd(length, pattern);
    expect(childPath('', name)).toBe(name.replaceAll('~', '~0').replaceAll('/', '~1'));
    const digest = hash('sha256', Buffer.from(name, 'utf16le'), 'base64url');
    expect(new ShortPaths().shorten(name)).toBe(`${name.slice(0, 64)}~~${digest.slice(0, 32)}`);
  }
});

test.each([127, 128, 129, 256])(
  'names that share %i characters are in the order of their bytes',
  (length) => {
    const names = ['', 'a', '😀', '\uffff', 'a'.repeat(200), 'b'.repeat(200)].map(
      (end) => 'n'.repeat(length) + end,
    );
    for (const a of names)
      for (const b of names)
        expect(Math.sign(compareUtf8(a, b))).toBe(Buffer.compare(Buffer.from(a), Buffer.from(b)));
  },
);
