/** The types of columns. Each has a class of its own, so that V8 can inline every access. */
import type { Table } from './table.ts';

class Column {
  protected readonly table: Table;
  protected readonly at: number;

  /** @param at the offset in a row */
  constructor(table: Table, at: number) {
    this.table = table;
    this.at = at;
  }
}

export class ByteColumn extends Column {
  get(row: number): number {
    return this.table.view(row).getUint8(this.table.offsetOf(row) + this.at);
  }

  set(row: number, value: number): void {
    this.table.viewToWrite(row).setUint8(this.table.offsetOf(row) + this.at, value);
  }
}

/** Four bytes, signed. */
export class IntColumn extends Column {
  get(row: number): number {
    return this.table.view(row).getInt32(this.table.offsetOf(row) + this.at, true);
  }

  set(row: number, value: number): void {
    this.table.viewToWrite(row).setInt32(this.table.offsetOf(row) + this.at, value, true);
  }

  /** @returns the new value */
  add(row: number, change: number): number {
    const value = this.get(row) + change;
    this.set(row, value);
    return value;
  }
}

/** Eight bytes, for integers up to 2^53. */
export class DoubleColumn extends Column {
  get(row: number): number {
    return this.table.view(row).getFloat64(this.table.offsetOf(row) + this.at, true);
  }

  set(row: number, value: number): void {
    this.table.viewToWrite(row).setFloat64(this.table.offsetOf(row) + this.at, value, true);
  }
}

/** Eight bytes, signed. */
export class BigIntColumn extends Column {
  get(row: number): bigint {
    return this.table.view(row).getBigInt64(this.table.offsetOf(row) + this.at, true);
  }

  set(row: number, value: bigint): void {
    this.table.viewToWrite(row).setBigInt64(this.table.offsetOf(row) + this.at, value, true);
  }
}
