/** Reads a bbolt database that nothing writes to. */
import { Buffer } from 'node:buffer';
import { MalformedError } from '../../../base/bytes.ts';
import type { DiskFile } from '../../../host/host.ts';
import {
  BUCKET_VALUE_BYTES,
  ELEMENT_BYTES,
  IS_BUCKET,
  META_BYTES,
  PAGE_HEADER_BYTES,
  PageKind,
  readMetaPage,
  readUint64,
  type Meta,
} from './format.ts';

export interface StoredEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** No real tree is as deep: pages have many elements. */
const DEPTH_MAX = 32;
/** Page sizes of operating systems. If the first meta page is damaged, the second is at one of these. */
const PAGE_SIZES = Array.from({ length: 15 }, (_, i) => 1_024 << i);
/**
 * The file is read in blocks, of which the last few are kept: neighbouring pages are often used together.
 * They are small, because in an old database the next page may be anywhere.
 */
const BLOCK_BYTES = 131_072;
const BLOCKS_MAX = 64;

export class DatabaseReader {
  readonly #file: Pick<DiskFile, 'read'>;
  readonly #meta: Meta;
  readonly #blocks = new Map<number, Buffer>();
  /** The value of each bucket: where it is. */
  readonly #buckets = new Map<string, Buffer>();

  private constructor(file: Pick<DiskFile, 'read'>, meta: Meta) {
    this.#file = file;
    this.#meta = meta;
  }

  /**
   * @param fileBytes the size of the database, without anything that follows it in the file
   * @throws MalformedError
   */
  static async open(file: Pick<DiskFile, 'read'>, fileBytes: number): Promise<DatabaseReader> {
    const metaAt = async (at: number): Promise<Meta | null> =>
      readMetaPage(toBuffer(await file.read(at, META_BYTES)));
    let meta = await metaAt(0);
    // The second one is on the second page. Anywhere else, it may be a value that a client has chosen.
    for (const pageBytes of meta === null ? PAGE_SIZES : [meta.pageBytes]) {
      const second = await metaAt(pageBytes);
      if (second?.pageBytes !== pageBytes) continue;
      if (meta === null || second.transaction > meta.transaction) meta = second;
      break;
    }
    if (meta === null || !PAGE_SIZES.includes(meta.pageBytes)) throw new MalformedError('no bbolt database');
    if (meta.pages * meta.pageBytes > fileBytes)
      throw new MalformedError(
        `the database has ${meta.pages * meta.pageBytes} bytes, but the file only ${fileBytes}: ` +
          'it is truncated',
      );
    const reader = new DatabaseReader(file, meta);
    for await (const entries of reader.#leaves(meta.root, IS_BUCKET))
      for (const { key, value } of entries) {
        if (value.length < BUCKET_VALUE_BYTES) throw new MalformedError(`bucket ${key.toString()}`);
        reader.#buckets.set(key.toString(), Buffer.from(value));
      }
    return reader;
  }

  /**
   * The entries of a bucket in ascending order, one leaf page at a time; none if there is no such bucket.
   * They are views: copy what you keep.
   * @throws MalformedError
   */
  async *entries(bucket: string): AsyncGenerator<readonly StoredEntry[], void> {
    const value = this.#buckets.get(bucket);
    if (value === undefined) return;
    const root = readUint64(value, 0);
    if (root !== 0) yield* this.#leaves(root, 0);
    else yield leafEntries(value.subarray(BUCKET_VALUE_BYTES), 0);
  }

  /** The value of one key; null if there is none. For small buckets: it reads all entries. */
  async get(bucket: string, key: string): Promise<Buffer | null> {
    for await (const entries of this.entries(bucket))
      for (const entry of entries) if (entry.key.toString() === key) return Buffer.from(entry.value);
    return null;
  }

  async *#leaves(root: number, flags: number): AsyncGenerator<readonly StoredEntry[], void> {
    let last: Buffer | null = null;
    let visited = 0;
    const ways = [[root]];
    while (ways.length > 0) {
      const id = ways.at(-1)!.shift();
      if (id === undefined) {
        ways.pop();
        continue;
      }
      // In a damaged tree, many branches may lead to the same pages.
      if (++visited > this.#meta.pages) throw new MalformedError('the tree has more pages than the file');
      const page = await this.#page(id);
      const kind = page.readUInt16LE(8);
      if (kind === PageKind.branch) {
        if (ways.length === DEPTH_MAX) throw new MalformedError('the tree is too deep');
        ways.push(branchPages(page));
        continue;
      }
      if (kind !== PageKind.leaf) throw new MalformedError(`page ${id} is of kind ${kind}`);
      const entries = leafEntries(page, flags);
      if (entries.length === 0) continue;
      // This also ends the walk through a damaged tree with a cycle.
      if (last !== null && Buffer.compare(last, entries[0]!.key) >= 0)
        throw new MalformedError(`page ${id} is out of order`);
      last = Buffer.from(entries.at(-1)!.key);
      yield entries;
    }
  }

  /** A page with its overflow. */
  async #page(id: number): Promise<Buffer> {
    const { pages, pageBytes } = this.#meta;
    if (id < 2 || id >= pages) throw new MalformedError(`page ${id} of ${pages}`);
    const head = await this.#bytes(id * pageBytes, pageBytes);
    const overflow = head.readUInt32LE(12);
    if (readUint64(head, 0) !== id || id + overflow >= pages)
      throw new MalformedError(`header of page ${id}`);
    return overflow === 0 ? head : this.#bytes(id * pageBytes, (overflow + 1) * pageBytes);
  }

  async #bytes(position: number, length: number): Promise<Buffer> {
    const number = Math.floor(position / BLOCK_BYTES);
    const at = position - number * BLOCK_BYTES;
    if (at + length > BLOCK_BYTES) return toBuffer(await this.#file.read(position, length));
    let block = this.#blocks.get(number);
    this.#blocks.delete(number);
    block ??= toBuffer(await this.#file.read(number * BLOCK_BYTES, BLOCK_BYTES));
    this.#blocks.set(number, block);
    if (this.#blocks.size > BLOCKS_MAX) this.#blocks.delete(this.#blocks.keys().next().value!);
    return block.subarray(at, at + length);
  }
}

const toBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function branchPages(page: Buffer): number[] {
  const count = elementCount(page);
  return Array.from({ length: count }, (_, i) => readUint64(page, PAGE_HEADER_BYTES + i * ELEMENT_BYTES + 8));
}

function leafEntries(page: Buffer, flags: number): StoredEntry[] {
  const count = elementCount(page);
  const entries = new Array<StoredEntry>(count);
  for (let i = 0; i < count; i++) {
    const element = PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
    const start = element + page.readUInt32LE(element + 4);
    const middle = start + page.readUInt32LE(element + 8);
    const end = middle + page.readUInt32LE(element + 12);
    if (end > page.length || page.readUInt32LE(element) !== flags)
      throw new MalformedError(`element ${i} of a leaf page`);
    entries[i] = { key: page.subarray(start, middle), value: page.subarray(middle, end) };
  }
  return entries;
}

function elementCount(page: Buffer): number {
  const count = page.length < PAGE_HEADER_BYTES ? 0 : page.readUInt16LE(10);
  if (PAGE_HEADER_BYTES + count * ELEMENT_BYTES > page.length)
    throw new MalformedError(`${count} elements in a page of ${page.length} bytes`);
  return count;
}
