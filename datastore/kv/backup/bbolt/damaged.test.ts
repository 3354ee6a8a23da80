import { expect, test } from '@jest/globals';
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
import { DatabaseReader } from './reader.ts';

/** Opens a database whose root is page 2. */
function open(bytes: Buffer): Promise<DatabaseReader> {
  const pages = bytes.length / PAGE_BYTES;
  writeMetaPage(bytes, 0, { pageBytes: PAGE_BYTES, root: 2, freelist: 2, pages, transaction: 1 });
  const file = { read: async (at: number, length: number) => bytes.subarray(at, at + length) };
  return DatabaseReader.open(file, bytes.length);
}

test('a tree whose branches all lead to the same pages is refused at once', async () => {
  const [levels, children] = [12, 200];
  const pages = 2 + levels + 1;
  const bytes = Buffer.alloc(pages * PAGE_BYTES);
  for (let id = 2; id < pages; id++) {
    const page = bytes.subarray(id * PAGE_BYTES, (id + 1) * PAGE_BYTES);
    const isLeaf = id === pages - 1;
    writePageHeader(page, id, isLeaf ? PageKind.leaf : PageKind.branch, isLeaf ? 0 : children, 0);
    for (let i = 0; i < children && !isLeaf; i++)
      writeUint64(page, id + 1, PAGE_HEADER_BYTES + i * ELEMENT_BYTES + 8);
  }
  await expect(open(bytes)).rejects.toThrow('more pages than the file');
});

test('a bucket that is too short to say where it is is refused', async () => {
  const bytes = Buffer.alloc(3 * PAGE_BYTES);
  const page = bytes.subarray(2 * PAGE_BYTES);
  writePageHeader(page, 2, PageKind.leaf, 1, 0);
  const element = [IS_BUCKET, ELEMENT_BYTES, 3, BUCKET_VALUE_BYTES - 1];
  element.forEach((value, i) => page.writeUInt32LE(value, PAGE_HEADER_BYTES + i * 4));
  page.write('key', PAGE_HEADER_BYTES + ELEMENT_BYTES);
  await expect(open(bytes)).rejects.toThrow('bucket key');
});
