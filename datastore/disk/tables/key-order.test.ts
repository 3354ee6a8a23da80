import { expect, test } from '@jest/globals';
import { Reader } from '../../base/bytes.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { KeyTable } from './key-table.ts';
import type { Key } from './types.ts';

/** Around the lengths at which a key moves to another table, or becomes a string. */
const PREFIXES = [0, 0, 13, 14, 30, 252, 254, 256, 900].map((length) =>
  '/registry'.padEnd(length, '/').slice(0, length),
);

const drawKey = (random: SimRandom): Key =>
  random.pick(PREFIXES) +
  Array.from({ length: random.below(7) }, () => random.pick([...'\0/ab\x80\xff'])).join('');

/** The model: whether each key that has a row exists. */
type Model = Map<Key, boolean>;

function setExists(table: KeyTable, model: Model, key: Key, exists: boolean): void {
  if (model.get(key) !== exists) table.order.setExists(key, table.find(key), exists);
  model.set(key, exists);
}

function add(table: KeyTable, model: Model, key: Key, exists: boolean): void {
  if (!model.has(key)) table.retain(key);
  model.set(key, model.get(key) ?? false);
  setExists(table, model, key, exists);
}

function remove(table: KeyTable, model: Model, key: Key): void {
  setExists(table, model, key, false);
  table.release(table.find(key));
  model.delete(key);
}

function expectModel(table: KeyTable, model: Model, random: SimRandom): void {
  const sorted = [...model.keys()].sort();
  expect(sorted.filter((key) => table.texts.get(table.find(key)) !== key)).toEqual([]);
  for (let i = 0; i < 12; i++) {
    const start = i === 0 ? '' : drawKey(random);
    const end = i % 4 === 0 ? undefined : drawKey(random);
    const expected = sorted.filter((key) => key >= start && (end === undefined || key < end));
    const walked: Key[] = [];
    table.order.walk(start, end, (row) => void walked.push(table.texts.get(row)));
    expect(walked.join()).toBe(expected.join());
    expect(table.order.count(start, end)).toBe(expected.filter((key) => model.get(key)).length);
    expect(table.find(start) !== 0).toBe(model.has(start));
  }
}

function reloaded(table: KeyTable): KeyTable {
  const loaded = new KeyTable();
  for (const chunk of table.capture([])) loaded.load(new Reader(chunk()));
  loaded.finishLoading();
  return loaded;
}

test.each([1, 2])('keys are found, walked and counted as in a sorted array (seed %d)', (seed) => {
  const random = new SimRandom(seed);
  let table = new KeyTable();
  const model: Model = new Map();
  for (let round = 0; round < 3; round++) {
    const keys = Array.from({ length: 3_000 }, () => drawKey(random));
    for (const key of round === 1 ? keys.sort() : keys) add(table, model, key, random.chance(0.7));
    expectModel(table, model, random);
    // Single keys, and whole leaves: the first ones, or some in the middle.
    const sorted = [...model.keys()].sort();
    const isGone = (i: number): boolean => (i >= round * 500 && i < round * 500 + 400) || random.chance(0.3);
    for (const key of sorted.filter((_, i) => isGone(i))) remove(table, model, key);
    if (round !== seed) table = reloaded(table);
    expectModel(table, model, random);
  }
  for (const key of [...model.keys()]) remove(table, model, key);
  expectModel(reloaded(table), model, random);
  expect(table.rows.size).toBe(0);
});

test('a walk ends when the visitor says so', () => {
  const table = new KeyTable();
  for (let i = 0; i < 300; i++) table.retain(`key ${i}`);
  let visits = 0;
  table.order.walk('', undefined, () => ++visits === 200);
  expect(visits).toBe(200);
});
