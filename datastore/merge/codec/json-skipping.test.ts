/** Long stretches of JSON are skipped by other code than short ones, with the same result. */
import { expect, test } from '@jest/globals';
import { NeedsFullDecode } from './errors.ts';
import { JsonMembers } from './json-bytes.ts';
import { endOfValue } from './json-reader.ts';

test.each(['1', '"]}"', '"\\"]"', '"\\\\"', '{"a":"}"}', '[[],{"a":[1]}]', `[${'"",'.repeat(300)}0]`])(
  'the end of a long list of %.20s is found',
  (item) => {
    const list = `[${Array<string>(300).fill(item).join()}]`;
    expect(endOfValue(`${list},[0]]`, 0)).toBe(list.length);
    expect(() => endOfValue(list.slice(0, -1), 0)).toThrow('truncated');
  },
);

const members = Array.from({ length: 1_000 }, (_, i) => `"k${1_000 + i}":1`).join();

/** A cursor after the first member. */
function cursor(text: string): JsonMembers {
  const data = Buffer.from(text);
  const found = new JsonMembers({ data, from: 0, to: data.length, ends: new Map() }, 1);
  found.next();
  found.measure();
  return found;
}

test('equal members are skipped in both objects, but never one that differs', () => {
  for (let i = 1_400; i < 1_520; i++) {
    const x = cursor(`{"a":1,${members}}`);
    const y = cursor(`{"a":100,${members.replace(`"k${i}":1`, `"k${i}":12`)}}`);
    x.skipSameMembers(y);
    const name = Buffer.from(y.data).toString('latin1', y.nameFrom + 1, y.nameTo);
    expect([x.compare(y), y.to - x.to]).toEqual([0, 2]);
    expect(Number(name)).toBeLessThan(i);
    expect(Number(name)).toBeGreaterThan(i - 110);
  }
});

test('the order of skipped members is checked', () => {
  const text = `{${members.replace('k1500', 'k1400')}}`;
  expect(() => cursor(text).skipSameMembers(cursor(text))).toThrow(NeedsFullDecode);
});
