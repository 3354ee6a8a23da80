/**
 * Databases that are written here and read again. e2e/compatibility/snapshot has etcd read and write them.
 */
import { expect, test } from '@jest/globals';
import { MalformedError } from '../../../base/bytes.ts';
import { runAtOnce } from '../../../host/time-slices.ts';
import { SimRandom } from '../../../testing/sim-random.ts';
import { ELEMENT_BYTES, PAGE_BYTES, PAGE_HEADER_BYTES, writeMetaPage } from './format.ts';
import { DatabaseReader } from './reader.ts';
import { CHUNK_BYTES, planDatabase, type BucketContents } from './writer.ts';

type Contents = readonly (readonly [key: string, value: Buffer])[];

const bucket = (name: string, contents: Contents): BucketContents => ({
  name,
  entries: () =>
    contents.map(([key, value]) => ({
      key: Buffer.from(key),
      valueBytes: value.length,
      writeValue: (into, at) => void into.set(value, at),
    })),
});

function write(buckets: Readonly<Record<string, Contents>>): Buffer {
  const plan = runAtOnce(
    planDatabase(Object.entries(buckets).map(([name, contents]) => bucket(name, contents))),
  );
  const chunks = [...plan.chunks()].filter((chunk) => chunk !== undefined);
  expect(Math.max(...chunks.map((chunk) => chunk.length))).toBeLessThanOrEqual(CHUNK_BYTES);
  const bytes = Buffer.concat(chunks);
  expect(bytes.length).toBe(plan.sizeBytes);
  return bytes;
}

async function read(bytes: Buffer, name: string): Promise<[string, Buffer][]> {
  const file = {
    read: (at: number, length: number) => Promise.resolve(bytes.subarray(at, at + length)),
  };
  const reader = await DatabaseReader.open(file, bytes.length);
  const found: [string, Buffer][] = [];
  for await (const entries of reader.entries(name))
    for (const { key, value } of entries) found.push([key.toString(), value]);
  return found;
}

test('what is written can be read, whatever the number and size of the entries', async () => {
  const random = new SimRandom(1);
  const contents = (count: number, valueBytesMax: number): Contents =>
    Array.from({ length: count }, (_, i) => [
      String(i).padStart(17, '0'),
      Buffer.alloc(Math.floor(random.float() ** 4 * valueBytesMax), i),
    ]);
  const buckets = {
    z: contents(1, 10),
    empty: [],
    // A tree of three levels: 123 entries on a leaf, 123 pages on a branch.
    many: contents(16_000, 0),
    large: contents(30, 400_000),
    mixed: contents(500, 9_000),
  };
  const bytes = write(buckets);
  for (const [name, expected] of Object.entries(buckets)) {
    const found = await read(bytes, name);
    expect(found.length).toBe(expected.length);
    expect(found.every(([key, value], i) => key === expected[i]![0] && value.equals(expected[i]![1]))).toBe(
      true,
    );
  }
  expect(await read(bytes, 'missing')).toEqual([]);
});

test('a value that looks like a meta page is not taken for one', async () => {
  const value = Buffer.alloc(8 * PAGE_BYTES);
  const forged = { pageBytes: PAGE_BYTES, root: 1, freelist: 2, pages: 4, transaction: 9 };
  // The value begins on page 3, after the key.
  const at = PAGE_BYTES - PAGE_HEADER_BYTES - ELEMENT_BYTES - 1;
  writeMetaPage(value.subarray(at), 0, forged);
  const bytes = write({ key: [['k', value]] });
  expect(bytes.readUInt32LE(4 * PAGE_BYTES + PAGE_HEADER_BYTES)).toBe(0xed0c_daed);
  const [[, found] = []] = await read(bytes, 'key');
  expect(found?.equals(value)).toBe(true);
});

test('either meta page is enough', async () => {
  for (const damaged of [0, 1]) {
    const bytes = write({ key: [['k', Buffer.from('v')]] });
    bytes[damaged * PAGE_BYTES + PAGE_HEADER_BYTES]! ^= 1;
    expect(await read(bytes, 'key')).toEqual([['k', Buffer.from('v')]]);
  }
});

test('a damaged database gives an error or its contents, and always an end', async () => {
  const contents: Contents = Array.from({ length: 500 }, (_, i) => [
    String(i).padStart(9, '0'),
    Buffer.alloc(9),
  ]);
  const intact = write({ key: contents });
  await expect(read(intact.subarray(0, -1), 'key')).rejects.toThrow('it is truncated');
  await expect(read(Buffer.alloc(100_000, 7), 'key')).rejects.toThrow('no bbolt database');
  const random = new SimRandom(2);
  let errors = 0;
  for (let i = 0; i < 100; i++) {
    const bytes = Buffer.from(intact);
    // The headers and elements at the beginning of a page.
    const page = 3 + Math.floor(random.float() * (bytes.length / PAGE_BYTES - 3));
    bytes[page * PAGE_BYTES + Math.floor(random.float() * 60)] = random.uint32() & 255;
    await read(bytes, 'key').catch((error: unknown) => {
      expect(error).toBeInstanceOf(MalformedError);
      errors++;
    });
  }
  expect(errors).toBeGreaterThan(25);
});
