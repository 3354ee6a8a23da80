/**
 * Rows of a fixed width in pages outside V8's heap, which its collector never visits. A row is named by its
 * number; 0 means none, and its columns are all 0.
 */
import { Buffer } from 'node:buffer';
import { Writer, type Reader } from '../../base/bytes.ts';

const PAGE_BYTES = 32_768;

class Page {
  readonly bytes: Buffer;
  readonly view: DataView;
  /** Rows in use. */
  used = 0;
  /** Rows from this one on have never been used. */
  end = 0;
  /** The first free row below `end`, plus 1; 0: none. The first four bytes of a free row name the next. */
  free = 0;
  /** A checkpoint has not saved the page yet, so it is copied before it changes. */
  isShared = false;

  constructor(length: number) {
    const buffer = new ArrayBuffer(length);
    this.bytes = Buffer.from(buffer);
    this.view = new DataView(buffer);
  }

  copy(): Page {
    const copy = new Page(this.bytes.length);
    copy.bytes.set(this.bytes);
    [copy.used, copy.end, copy.free] = [this.used, this.end, this.free];
    return copy;
  }
}

/** A part of a checkpoint. It has the state of its capture, however late it is called. */
export type Chunk = () => Uint8Array;

export class Table {
  readonly #width: number;
  readonly #shift: number;
  readonly #mask: number;
  readonly #pages: (Page | undefined)[] = [];
  /** All pages before this one are full. */
  #open = 0;
  #size = 0;

  /** @param width of a row in bytes, at least 4 */
  constructor(width: number) {
    this.#width = width;
    this.#shift = Math.floor(Math.log2(PAGE_BYTES / width));
    this.#mask = 2 ** this.#shift - 1;
  }

  /** The number of rows in use. */
  get size(): number {
    return this.#size;
  }

  /** About what the rows take in memory, and in a checkpoint. */
  get bytes(): number {
    return this.#pages.reduce((sum, page) => sum + (page?.end ?? 0) * this.#width, 0);
  }

  /** Above the numbers of all rows. */
  get end(): number {
    return this.#pages.length << this.#shift;
  }

  /** Whether the row's columns can be read. Those of a free row are 0, except in its first four bytes. */
  has(row: number): boolean {
    return this.#pages[row >>> this.#shift] !== undefined;
  }

  /** A new row, filled with zeros. It is in the first page with room, so that the last pages become empty. */
  add(): number {
    while ((this.#pages[this.#open]?.used ?? 0) > this.#mask) this.#open++;
    const first = this.#open << this.#shift;
    this.#pages[this.#open] ??= this.#newPage(first);
    const page = this.#pageToWrite(first);
    page.used++;
    this.#size++;
    if (page.free === 0) return first + page.end++;
    const row = first + page.free - 1;
    page.free = page.view.getUint32(this.offsetOf(row), true);
    page.view.setUint32(this.offsetOf(row), 0);
    return row;
  }

  remove(row: number): void {
    const page = this.#pageToWrite(row);
    const at = this.offsetOf(row);
    page.bytes.fill(0, at, at + this.#width);
    page.view.setUint32(at, page.free, true);
    page.free = (row & this.#mask) + 1;
    page.used--;
    this.#size--;
    const number = row >>> this.#shift;
    // The page that gets the next row is kept, or a row that comes and goes would allocate a page each time.
    if (page.used === 0 && number > this.#open) this.#pages[number] = undefined;
    if (number >= this.#open) return;
    // Of the pages that were kept for that, only the next one stays.
    for (let kept = Math.max(this.#open, number + 2); kept <= this.#open + 1; kept++)
      if (this.#pages[kept]?.used === 0) this.#pages[kept] = undefined;
    this.#open = number;
  }

  offsetOf(row: number): number {
    return (row & this.#mask) * this.#width;
  }

  view(row: number): DataView {
    return this.#pages[row >>> this.#shift]!.view;
  }

  viewToWrite(row: number): DataView {
    return this.#pageToWrite(row).view;
  }

  buffer(row: number): Buffer {
    return this.#pages[row >>> this.#shift]!.bytes;
  }

  bufferToWrite(row: number): Buffer {
    return this.#pageToWrite(row).bytes;
  }

  /** One chunk for each page. @param head the first bytes of each */
  capture(head: readonly number[]): Chunk[] {
    return this.#pages.flatMap((page, number) => {
      if (page === undefined) return [];
      page.isShared = true;
      return () => {
        const rows = page.bytes.subarray(0, page.end * this.#width);
        const w = new Writer(rows.length + 32).raw(Uint8Array.from(head));
        w.varuint(number).varuint(page.used).varuint(page.free).raw(rows);
        page.isShared = false;
        return w.view();
      };
    });
  }

  load(r: Reader): void {
    const number = r.varuint();
    const page = (this.#pages[number] = this.#newPage(number << this.#shift));
    this.#size -= page.used;
    this.#size += page.used = r.varuint();
    page.free = r.varuint();
    page.end = r.left / this.#width;
    page.bytes.set(r.raw(r.left));
  }

  #newPage(first: number): Page {
    const page = new Page(this.#width << this.#shift);
    if (first === 0) page.used = page.end = 1;
    return page;
  }

  #pageToWrite(row: number): Page {
    const page = this.#pages[row >>> this.#shift]!;
    return page.isShared ? (this.#pages[row >>> this.#shift] = page.copy()) : page;
  }
}
