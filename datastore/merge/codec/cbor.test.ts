import { expect, test } from '@jest/globals';
import fc from 'fast-check';
import { cborCorpusPath, corpus } from '../testing/corpus.ts';
import { number, replaceAt } from '../tree.ts';
import { cborToJson } from './cbor.ts';
import { jsonToCbor } from './json-to-cbor.ts';
import { decode, encode, isJson } from './codec.ts';

const stored = corpus(cborCorpusPath);
const [cbor, json] = [stored.get('cbor')!, stored.get('json')!];
const item = (hex: string): Buffer => Buffer.from(`d9d9f7${hex}`, 'hex');

test('an object has the same tree in CBOR and JSON, and is encoded as kube-apiserver stored it', () => {
  expect(decode(cbor)).toEqual({ ...decode(json), format: 'cbor' });
  expect(cborToJson(cbor)).toEqual(json);
  expect(encode(decode(cbor)!)).toEqual(cbor);
});

test.each([
  ['9223372036854775807', '1b7fffffffffffffff'],
  ['-9223372036854775808', '3b7fffffffffffffff'],
  ['9223372036854776000', 'fa5f000000'],
  ['5.960464477539063e-8', 'f90001'],
  ['65536.5', 'fa47800040'],
  ['-4.1', 'fbc010666666666666'],
])('the number %s is converted exactly', (text, hex) => {
  expect(jsonToCbor(Buffer.from(text))).toEqual(item(hex));
  expect(String(cborToJson(item(hex)))).toBe(`${text}\n`);
});

test.each([
  ['-0.0', 'f98000'],
  ['-1e-999', 'f98000'],
  ['1e-999', 'f90000'],
])('the float %s becomes a zero with the same sign', (text, hex) => {
  expect(jsonToCbor(Buffer.from(text))).toEqual(item(hex));
});

test('any JSON value survives the conversion', () => {
  const survives = fc.property(fc.json({ stringUnit: 'binary' }), (text) => {
    expect(JSON.parse(String(cborToJson(jsonToCbor(Buffer.from(text))!)))).toEqual(JSON.parse(text));
  });
  fc.assert(survives, { seed: 1, numRuns: 500 });
});

test.each([
  ['a list that claims to be endless', '9b7fffffffffffffff00'],
  ['a string beyond the end', '5affffffff00'],
  ['an indefinite length', '9f00ff'],
  ['deep nesting', `${'81'.repeat(100_000)}00`],
  ['a name twice', 'a2416100616101'],
  ['a number as a name', 'a10000'],
  ['text that is not UTF-8', '41ff'],
  ['a tag', 'd64100'],
  ['infinity', 'f97c00'],
  ['an integer above int64', '1b8000000000000000'],
  ['bytes after the end', '0000'],
])('%s is not converted', (_, hex) => {
  expect(cborToJson(item(hex))).toBeNull();
});

test('a built-in kind in CBOR stays opaque', () => {
  expect(decode(jsonToCbor(Buffer.from('{"apiVersion":"v1","kind":"Secret"}'))!)).toBeNull();
});

test('an object that has got a number from JSON that CBOR cannot hold is written in JSON', () => {
  const object = decode(cbor)!;
  expect(isJson(encode({ ...object, tree: replaceAt(object.tree, ['spec'], number('1e999')) }))).toBe(true);
});

test('a large value is not copied once for each of a hundred unsorted maps around it', () => {
  // {"b": {"b": … a string of 1 MiB …, "a": 0}, "a": 0}
  const nested = (depth: number): Buffer =>
    item(`${'a24162'.repeat(depth)}5a00100000${'78'.repeat(2 ** 20)}${'416100'.repeat(depth)}`);
  expect([12, 100].map((depth) => cborToJson(nested(depth)) !== null)).toEqual([true, false]);
});

test('a large map whose names have different lengths is sorted in both directions', () => {
  const names = Array.from({ length: 1_024 }, (_, i) => `f${i}`).sort();
  const json = `{${names.map((name) => `"${name}":[{"b":1,"c":{}}]`).join()}}\n`;
  const cbor = Buffer.from(jsonToCbor(Buffer.from(json))!);
  expect(String(cborToJson(cbor))).toBe(json);
  expect(cbor.indexOf('f2')).toBeLessThan(cbor.indexOf('f10'));

  const twice = Buffer.from(cbor.toString('latin1').replace('f999', 'f100'), 'latin1');
  expect(cborToJson(twice)).toBeNull();
});
