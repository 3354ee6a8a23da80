/** The work on a large object is divided into steps, which do not change its result. */
import { expect, test } from '@jest/globals';
import { configMapWith, customResource, field, largeObjects } from '../testing/turns/large-objects.ts';
import { cborToJsonInSteps } from './codec/cbor.ts';
import { decode, encodeInSteps } from './codec/codec.ts';
import { jsonToCbor, jsonToCborInSteps } from './codec/json-to-cbor.ts';
import { limits } from './codec/limits.ts';
import { Merger } from './merger.ts';
import type { Steps } from './steps.ts';
import { write } from './testing/changes.ts';

const merger = new Merger();

function run<T>(steps: Steps<T>): { readonly result: T; readonly count: number } {
  for (let count = 1; ; count++) {
    const next = steps.next();
    if (next.done === true) return { result: next.value, count };
  }
}

test.each([
  // The old dots, the fast path, the pair, each version, the trees, and the metadata.
  ['a map in JSON', 3_000, 7],
  // Also the ends of both versions.
  ['a list in JSON', 35_000, 9],
  ['a map in protobuf', 10_000, 7],
  ['a map in CBOR', 10_000, 13],
])('an update of %s with %i fields takes %i steps or more', (name, fields, steps) => {
  const [before, after] = [1, 2].map((digit) => largeObjects[name]!(fields, () => digit));
  const head = write(merger, { lamport: 1, log: 1 }, [], before!);
  const { result, count } = run(merger.metadataForWriteInSteps(head, after!, () => false));
  expect(result).toEqual(merger.metadataForWrite(head, after!, () => false));
  expect(count).toBeGreaterThanOrEqual(steps);
});

test.each([
  ['a map in JSON', 1],
  // The fields are also read from JSON, and written as CBOR.
  ['a map in CBOR', 3],
])('a step of the merge of %s has a limited number of fields', (name, passes) => {
  const fields = 4 * limits.step_fields;
  const version = (...changed: number[]) => largeObjects[name]!(fields, (i) => Number(changed.includes(i)));
  const base = write(merger, { lamport: 1, log: 1 }, [], version());
  const values = [version(1), version(2)];
  const heads = values.map((value, i) =>
    merger.decode(write(merger, { lamport: 2, log: 1 + i }, [base], value)),
  );
  const { result, count } = run(merger.resolveInSteps(heads, values));
  expect(result.value).toEqual(version(1, 2));
  expect(count).toBeGreaterThan(4 * passes);
});

test.each([
  ['JSON', (json: Uint8Array) => json, 1],
  ['CBOR', (json: Uint8Array) => jsonToCbor(json)!, 2],
])('a step of the encoding as %s has a limited number of bytes', (_, inFormat, passes) => {
  const fields = Array.from({ length: 8 }, (_, i) => `"f${i}":"😀${'x'.repeat(limits.step_bytes)}"`);
  const value = inFormat(customResource(`{${fields.join()}}`));
  const { result, count } = run(encodeInSteps(decode(value)!));
  expect(Buffer.compare(result, value)).toBe(0);
  expect(count).toBeGreaterThanOrEqual(passes * (fields.length - 1));
});

test('objects are encoded as protobuf in steps, between which others can be encoded', () => {
  const values = ['x', 'y'].map((letter) => {
    const entry = (i: number) => field(2, field(1, `f${i}`) + field(2, letter.repeat(limits.step_bytes + i)));
    return configMapWith(Array.from({ length: 8 }, (_, i) => entry(i)).join(''));
  });
  const [first, second] = values.map((value) => encodeInSteps(decode(value)!));
  for (let i = 0; i < 4; i++) expect([first!.next().done, second!.next().done]).toEqual([false, false]);
  expect([first!, second!].map((steps, i) => values[i]!.equals(run(steps).result))).toEqual([true, true]);
});

test('a large map whose names have different lengths is sorted in steps, in both directions', () => {
  const names = Array.from({ length: 4 * limits.step_fields }, (_, i) => `f${i}`).sort();
  const json = `{${names.map((name) => `"${name}":[{"b":1,"c":{}}]`).join()}}\n`;
  const cbor = run(jsonToCborInSteps(Buffer.from(json)));
  const back = run(cborToJsonInSteps(cbor.result!));
  expect(String(back.result)).toBe(json);
  expect(Buffer.from(cbor.result!).indexOf('f2')).toBeLessThan(Buffer.from(cbor.result!).indexOf('f10'));
  expect(Math.min(cbor.count, back.count)).toBeGreaterThan(10);

  const twice = Buffer.from(Buffer.from(cbor.result!).toString('latin1').replace('f999', 'f100'), 'latin1');
  expect(run(cborToJsonInSteps(twice)).result).toBeNull();
});
