/** Lists of row numbers in a checkpoint: four bytes for each. */
import type { Reader, Writer } from '../../base/bytes.ts';

export function writeRows(w: Writer, rows: Iterable<number> & { readonly length: number }): Writer {
  w.varuint(rows.length);
  for (const row of rows) w.u32(row);
  return w;
}

export function readRows(r: Reader): number[] {
  const rows = new Array<number>(r.count(4));
  for (let i = 0; i < rows.length; i++) rows[i] = r.u32();
  return rows;
}
