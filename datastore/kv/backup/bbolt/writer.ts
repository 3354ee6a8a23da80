/**
 * Writes a bbolt database from sorted entries, as a stream from its first byte to its last.
 *
 * The first pages say how many pages there are and where the root is. So the entries are read twice: first
 * only their lengths, which decide about the layout, then their contents. Memory use does not depend on the
 * size of the database: at any time there is one unfinished page for each level of the tree.
 */
import { Buffer } from 'node:buffer';
import {
  BUCKET_VALUE_BYTES,
  ELEMENT_BYTES,
  IS_BUCKET,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  PageKind,
  writeMetaPage,
  writePageHeader,
  writeUint64,
} from './format.ts';

export interface BucketEntry {
  readonly key: Uint8Array;
  readonly valueBytes: number;
  /** Writes the value, `valueBytes` long, at an offset. Called at most once. */
  writeValue(into: Buffer, at: number): void;
}

export interface BucketContents {
  readonly name: string;
  /**
   * The entries in ascending order of their keys. Called twice, and must return the same keys and lengths
   * each time. `undefined` only ends a step.
   */
  entries(): Iterable<BucketEntry | undefined>;
}

/** A database whose layout is known. */
export interface PlannedDatabase {
  readonly sizeBytes: number;
  /** The contents in order. `undefined` only ends a step (see `TimeSlices`). */
  chunks(): Generator<Buffer | undefined, void>;
}

/** The largest chunk. */
export const CHUNK_BYTES = 131_072;
/** Work between two steps, in entries and in bytes. */
const ENTRIES_PER_STEP = 256;
const BYTES_PER_STEP = 262_144;
/** The pages before those of the buckets: two meta pages, and the list of free pages, which is empty. */
const FIRST_PAGES = 3;
const FREELIST_PAGE = 2;

/** Works out the layout. @param buckets in any order */
export function* planDatabase(
  buckets: readonly BucketContents[],
): Generator<undefined, PlannedDatabase, undefined> {
  const sorted = [...buckets].sort((a, b) => Buffer.compare(Buffer.from(a.name), Buffer.from(b.name)));
  const measured = new MeasuredPages();
  const root = yield* writeBuckets(sorted, measured);
  const meta = { pageBytes: PAGE_BYTES, root, freelist: FREELIST_PAGE, pages: measured.next };
  return {
    sizeBytes: measured.next * PAGE_BYTES,
    *chunks() {
      const pages = new WrittenPages();
      for (const id of [0, 1]) pages.add(1, (into) => writeMetaPage(into, id, { ...meta, transaction: id }));
      pages.add(1, (into, id) => writePageHeader(into, id, PageKind.freelist, 0, 0));
      const steps = writeBuckets(sorted, pages);
      while (steps.next().done !== true) {
        yield* pages.takeFull();
        yield undefined;
      }
      yield* pages.takeAll();
    },
  };
}

/** Writes all buckets, then the root bucket. @returns its root page */
function* writeBuckets(buckets: readonly BucketContents[], pages: PageOutput): Generator<undefined, number> {
  const root = new TreeWriter(pages, IS_BUCKET);
  for (const bucket of buckets) {
    const tree = new TreeWriter(pages, 0);
    let count = 0;
    let bytes = 0;
    for (const entry of bucket.entries()) {
      if (entry !== undefined) {
        tree.add(entry);
        count++;
        bytes += entry.valueBytes;
        if (count < ENTRIES_PER_STEP && bytes < BYTES_PER_STEP) continue;
      }
      yield;
      count = bytes = 0;
    }
    const page = tree.finish();
    root.add({
      key: Buffer.from(bucket.name),
      valueBytes: BUCKET_VALUE_BYTES,
      writeValue: (into, at) => writeUint64(into, page, at),
    });
  }
  return root.finish();
}

interface PageOutput {
  /**
   * Adds a page that takes the space of `count` pages. @returns its id
   * @param fill writes its contents over zeros
   */
  add(count: number, fill: (into: Buffer, id: number) => void): number;
}

/** Only counts pages. */
class MeasuredPages implements PageOutput {
  next = FIRST_PAGES;

  add(count: number): number {
    this.next += count;
    return this.next - count;
  }
}

/** Collects pages in chunks. */
class WrittenPages implements PageOutput {
  #next = 0;
  readonly #full: Buffer[] = [];
  #chunk = Buffer.alloc(CHUNK_BYTES);
  #used = 0;

  add(count: number, fill: (into: Buffer, id: number) => void): number {
    const id = this.#next;
    this.#next += count;
    const bytes = count * PAGE_BYTES;
    if (this.#used + bytes > this.#chunk.length) {
      this.#full.push(this.#chunk.subarray(0, this.#used));
      this.#chunk = Buffer.alloc(Math.max(CHUNK_BYTES, bytes));
      this.#used = 0;
    }
    fill(this.#chunk.subarray(this.#used, this.#used + bytes), id);
    this.#used += bytes;
    return id;
  }

  takeFull(): Buffer[] {
    const parts: Buffer[] = [];
    for (const chunk of this.#full.splice(0))
      for (let at = 0; at < chunk.length; at += CHUNK_BYTES) parts.push(chunk.subarray(at, at + CHUNK_BYTES));
    return parts;
  }

  takeAll(): Buffer[] {
    this.#full.push(this.#chunk.subarray(0, this.#used));
    return this.takeFull();
  }
}

interface Child {
  /** The first key of the page. */
  readonly key: Uint8Array;
  readonly page: number;
}

/** Builds the tree of one bucket from its leaves up. A page is written as soon as it is full. */
class TreeWriter {
  readonly #pages: PageOutput;
  readonly #leafFlags: number;
  #leaf: BucketEntry[] = [];
  #leafBytes = PAGE_HEADER_BYTES;
  /** The unfinished branch page of each level, the lowest first. */
  readonly #branches: { children: Child[]; bytes: number }[] = [];

  constructor(pages: PageOutput, leafFlags: number) {
    this.#pages = pages;
    this.#leafFlags = leafFlags;
  }

  add(entry: BucketEntry): void {
    const bytes = ELEMENT_BYTES + entry.key.length + entry.valueBytes;
    if (this.#leaf.length > 0 && this.#leafBytes + bytes > PAGE_BYTES)
      this.#addChild(0, this.#leaf[0]!.key, this.#writeLeaf());
    this.#leaf.push(entry);
    this.#leafBytes += bytes;
  }

  /** @returns the root page */
  finish(): number {
    let { key } = this.#leaf[0] ?? { key: Buffer.alloc(0) };
    let page = this.#writeLeaf();
    // Each level has at least one child already, so no branch page has a single one, except beside others.
    for (let level = 0; level < this.#branches.length; level++) {
      this.#addChild(level, key, page);
      ({ key } = this.#branches[level]!.children[0]!);
      page = this.#writeBranch(level);
    }
    return page;
  }

  #addChild(level: number, key: Uint8Array, page: number): void {
    const branch = (this.#branches[level] ??= { children: [], bytes: PAGE_HEADER_BYTES });
    const bytes = ELEMENT_BYTES + key.length;
    if (branch.children.length > 1 && branch.bytes + bytes > PAGE_BYTES)
      this.#addChild(level + 1, branch.children[0]!.key, this.#writeBranch(level));
    branch.children.push({ key, page });
    branch.bytes += bytes;
  }

  #writeLeaf(): number {
    const entries = this.#leaf;
    const count = Math.ceil(this.#leafBytes / PAGE_BYTES);
    this.#leaf = [];
    this.#leafBytes = PAGE_HEADER_BYTES;
    return this.#pages.add(count, (into, id) => {
      writePageHeader(into, id, PageKind.leaf, entries.length, count - 1);
      let element = PAGE_HEADER_BYTES;
      let at = element + entries.length * ELEMENT_BYTES;
      for (const entry of entries) {
        const { key, valueBytes } = entry;
        into.writeUInt32LE(this.#leafFlags, element);
        into.writeUInt32LE(at - element, element + 4);
        into.writeUInt32LE(key.length, element + 8);
        into.writeUInt32LE(valueBytes, element + 12);
        into.set(key, at);
        entry.writeValue(into, at + key.length);
        element += ELEMENT_BYTES;
        at += key.length + valueBytes;
      }
    });
  }

  #writeBranch(level: number): number {
    const branch = this.#branches[level]!;
    const { children } = branch;
    const count = Math.ceil(branch.bytes / PAGE_BYTES);
    branch.children = [];
    branch.bytes = PAGE_HEADER_BYTES;
    return this.#pages.add(count, (into, id) => {
      writePageHeader(into, id, PageKind.branch, children.length, count - 1);
      let element = PAGE_HEADER_BYTES;
      let at = element + children.length * ELEMENT_BYTES;
      for (const { key, page } of children) {
        into.writeUInt32LE(at - element, element);
        into.writeUInt32LE(key.length, element + 4);
        writeUint64(into, page, element + 8);
        into.set(key, at);
        element += ELEMENT_BYTES;
        at += key.length;
      }
    });
  }
}
