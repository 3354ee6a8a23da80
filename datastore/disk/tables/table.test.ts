import { expect, test } from '@jest/globals';
import { Reader } from '../../base/bytes.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { BigIntColumn, ByteColumn, DoubleColumn, IntColumn } from './columns.ts';
import { Table, type Chunk } from './table.ts';

/** 64 rows in a page. */
class WideRows extends Table {
  readonly int = new IntColumn(this, 0);
  readonly double = new DoubleColumn(this, 4);
  readonly big = new BigIntColumn(this, 12);
  readonly byte = new ByteColumn(this, 499);

  constructor() {
    super(500);
  }
}

const columnsOf = (table: WideRows, row: number): unknown[] =>
  [table.int, table.double, table.big, table.byte].map((column) => column.get(row));

/** Adds, changes and removes rows, of which `model` has the first column. */
function change(table: WideRows, model: Map<number, number>, random: SimRandom, addShare: number): void {
  for (let i = 0; i < 600; i++) {
    const isNew = model.size === 0 || random.chance(addShare);
    const row = isNew ? table.add() : random.pick([...model.keys()]);
    if (isNew && (row === 0 || model.has(row) || columnsOf(table, row).some(Boolean)))
      throw new Error(`row ${row} is not new`);
    if (isNew || random.chance(0.3)) {
      model.set(row, random.uint32() | 0);
      table.int.set(row, model.get(row)!);
      table.byte.set(row, 255);
    } else {
      table.remove(row);
      model.delete(row);
    }
  }
}

function expectRows(table: WideRows, model: ReadonlyMap<number, number>): void {
  expect([...model.keys()].map((row) => table.int.get(row))).toEqual([...model.values()]);
  expect(table.size).toBe(model.size);
}

function load(chunks: readonly Chunk[]): WideRows {
  const table = new WideRows();
  for (const chunk of chunks) table.load(new Reader(chunk()));
  return table;
}

test('columns keep their extreme values, and do not touch the next row', () => {
  const table = new WideRows();
  const [row, next] = [table.add(), table.add()];
  table.int.set(row, -(2 ** 31));
  table.double.set(row, Number.MAX_SAFE_INTEGER);
  table.big.set(row, -(2n ** 63n));
  table.byte.set(row, 255);
  expect(columnsOf(table, row)).toEqual([-(2 ** 31), Number.MAX_SAFE_INTEGER, -(2n ** 63n), 255]);
  for (const other of [0, next]) expect(columnsOf(table, other)).toEqual([0, 0, 0n, 0]);
});

test('free rows are used again before the table grows', () => {
  const table = new WideRows();
  const rows = Array.from({ length: 300 }, () => table.add());
  const free = rows.filter((row) => row % 3 === 0);
  for (const row of free) table.remove(row);
  expect(new Set(free.map(() => table.add()))).toEqual(new Set(free));
  expect(table.add()).toBe(301);
});

test.each(['ascending', 'descending'])('empty pages are given back when rows go in %s order', (order) => {
  const table = new WideRows();
  const rows = Array.from({ length: 1_000 }, () => table.add());
  for (const row of order === 'ascending' ? rows : rows.reverse()) table.remove(row);
  expect(table.size).toBe(0);
  expect(table.bytes).toBeLessThanOrEqual(2 * 64 * 500);
});

test.each([1, 2, 3])('a capture has the rows of its moment, however late it is taken (seed %d)', (seed) => {
  const random = new SimRandom(seed);
  const table = new WideRows();
  const model = new Map<number, number>();
  for (const addShare of [0.9, 0.1, 0.5, 0.2]) {
    // That of a checkpoint that has failed.
    table.capture([]);
    const chunks = table.capture([]);
    const captured = new Map(model);
    change(table, model, random, addShare);
    const loaded = load(chunks);
    expectRows(table, model);
    expectRows(loaded, captured);
    change(loaded, captured, random, 0.6);
    expectRows(loaded, captured);
  }
});
