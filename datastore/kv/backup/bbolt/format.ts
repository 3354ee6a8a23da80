/**
 * The file format of bbolt, the embedded database in which etcd keeps its state (go.etcd.io/bbolt). Integers
 * are little-endian. A file is a sequence of pages; a page with much data continues into the `overflow` pages
 * that follow it. Every page begins with:
 *
 *      0  8  id: its position in the file, in pages
 *      8  2  kind
 *     10  2  number of elements
 *     12  4  overflow
 *
 * A bucket is a B+ tree of pages, with its keys in ascending order. A page has its elements first, 16 bytes
 * each, then the bytes of their keys and values. `position` counts from the beginning of the element:
 *
 *     leaf     u32 flags (1: the value is a bucket), u32 position, u32 key length, u32 value length
 *     branch   u32 position, u32 key length, u64 id of the page whose first key this is
 *
 * The value of a bucket is: u64 id of its root page, u64 sequence (not used by etcd). If the id is 0, the
 * root page follows in the value itself.
 *
 * Pages 0 and 1 are meta pages. The one with the higher transaction number and a correct checksum counts:
 *
 *     16  4  magic: 0xED0CDAED
 *     20  4  version: 2
 *     24  4  page size
 *     28  4  zero
 *     32 16  the root bucket, whose keys are the names of the other buckets
 *     48  8  id of the page that lists the free pages
 *     56  8  number of pages
 *     64  8  transaction number
 *     72  8  FNV-1a over the 56 bytes from the magic on
 */
import type { Buffer } from 'node:buffer';

/** The page size of the files that are written here. */
export const PAGE_BYTES = 4_096;
export const PAGE_HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_VALUE_BYTES = 16;
export const IS_BUCKET = 1;

export const PageKind = { branch: 1, leaf: 2, meta: 4, freelist: 16 } as const;
export type PageKind = (typeof PageKind)[keyof typeof PageKind];

const MAGIC = 0xed0c_daed;
const VERSION = 2;
const CHECKED_BYTES = 56;
/** The end of a meta page's contents. */
export const META_BYTES = PAGE_HEADER_BYTES + CHECKED_BYTES + 8;

export interface Meta {
  readonly pageBytes: number;
  /** The root page of the root bucket. */
  readonly root: number;
  readonly freelist: number;
  /** The number of pages in use, free ones included. */
  readonly pages: number;
  readonly transaction: number;
}

/** Writes an integer below 2^48. The two bytes after it must be zero already. */
export function writeUint64(into: Buffer, value: number, at: number): void {
  into.writeUIntLE(value, at, 6);
}

/** Reads an integer; one above 2^53, which only a damaged file has, is rounded. */
export function readUint64(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 4_294_967_296;
}

/** @param into zeros */
export function writePageHeader(
  into: Buffer,
  id: number,
  kind: PageKind,
  elements: number,
  overflow: number,
): void {
  writeUint64(into, id, 0);
  into.writeUInt16LE(kind, 8);
  into.writeUInt16LE(elements, 10);
  into.writeUInt32LE(overflow, 12);
}

/** Writes the meta page with this id, 0 or 1. @param into zeros */
export function writeMetaPage(into: Buffer, id: number, meta: Meta): void {
  writePageHeader(into, id, PageKind.meta, 0, 0);
  into.writeUInt32LE(MAGIC, 16);
  into.writeUInt32LE(VERSION, 20);
  into.writeUInt32LE(meta.pageBytes, 24);
  writeUint64(into, meta.root, 32);
  writeUint64(into, meta.freelist, 48);
  writeUint64(into, meta.pages, 56);
  writeUint64(into, meta.transaction, 64);
  into.writeBigUInt64LE(fnv1a(into.subarray(PAGE_HEADER_BYTES, PAGE_HEADER_BYTES + CHECKED_BYTES)), 72);
}

/** @returns null if this is no valid meta page */
export function readMetaPage(page: Buffer): Meta | null {
  if (page.length < META_BYTES) return null;
  const checked = page.subarray(PAGE_HEADER_BYTES, PAGE_HEADER_BYTES + CHECKED_BYTES);
  if (page.readUInt32LE(16) !== MAGIC || page.readUInt32LE(20) !== VERSION) return null;
  if (page.readBigUInt64LE(72) !== fnv1a(checked)) return null;
  return {
    pageBytes: page.readUInt32LE(24),
    root: readUint64(page, 32),
    freelist: readUint64(page, 48),
    pages: readUint64(page, 56),
    transaction: readUint64(page, 64),
  };
}

/** The 64-bit hash FNV-1a. */
function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  return hash;
}
