import { afterEach, expect, test } from '@jest/globals';
import { Code } from '../../base/errors.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { Harness, deserialize, serialize } from '../testing/harness.ts';
import { putRequest } from './internal-requests.ts';

let h: Harness;
afterEach(() => h.close());

/** Calls RangeStream, by default for all keys that begin with k, and returns its chunks. */
function streamed(harness: Harness, request: pb.DeepPartial<pb.RangeRequest>): Promise<pb.RangeResponse[]> {
  return new Promise((resolve, reject) => {
    const stream = harness
      .client()
      .makeServerStreamRequest(
        '/etcdserverpb.KV/RangeStream',
        serialize(pb.RangeRequest),
        deserialize(pb.RangeStreamResponse),
        pb.RangeRequest.fromPartial({ key: Buffer.from('k'), range_end: Buffer.from('l'), ...request }),
      );
    const got: pb.RangeResponse[] = [];
    stream.on('data', (m: pb.RangeStreamResponse) => got.push(m.range_response!));
    stream.on('error', reject);
    stream.on('end', () => resolve(got));
  });
}

test('a sort target without an order sorts the whole range', async () => {
  h = await Harness.start();
  for (let i = 0; i < 30; i++)
    await h.backend.kv.put(putRequest(`k${String(i).padStart(2, '0')}`, Buffer.from(String(99 - i)), 0n));
  const chunks = await streamed(h, { sort_target: 4 });
  expect(chunks.length).toBeGreaterThan(1);
  expect(chunks.flatMap(({ kvs }) => kvs.map(({ value }) => Number(value)))).toEqual(
    Array.from({ length: 30 }, (_, i) => 70 + i),
  );
  expect(chunks.at(-1)).toMatchObject({ count: 30n, more: false, header: { revision: 31n } });
  expect(chunks.slice(0, -1).every(({ header, count }) => header === undefined && count === 0n)).toBe(true);
  expect((await streamed(h, { sort_target: 4, limit: 3n })).at(-1)).toMatchObject({
    count: 30n,
    more: true,
  });
  expect(await streamed(h, { sort_target: 4, count_only: true })).toMatchObject([{ count: 30n, kvs: [] }]);
  expect(
    await streamed(h, { key: Buffer.from('x'), range_end: Buffer.from('y'), sort_target: 4 }),
  ).toMatchObject([{ count: 0n, kvs: [] }]);
});

test('the chunks add up to the range', async () => {
  h = await Harness.start();
  for (let i = 0; i < 100; i++)
    await h.backend.kv.put(putRequest(`k${String(i).padStart(3, '0')}`, Buffer.alloc(10), 0n));
  const read = (request: pb.DeepPartial<pb.RangeRequest>) => streamed(h, request);
  const chunks = await read({});
  expect(chunks.length).toBeGreaterThan(2);
  expect(chunks.flatMap(({ kvs }) => kvs)).toHaveLength(100);
  expect(chunks.at(-1)).toMatchObject({ count: 100n, more: false, header: { revision: 101n } });
  expect(chunks.slice(0, -1).every(({ header, count }) => header === undefined && count === 0n)).toBe(true);
  const limited = await read({ limit: 25n });
  expect(limited.flatMap(({ kvs }) => kvs)).toHaveLength(25);
  expect(limited.at(-1)).toMatchObject({ count: 100n, more: true });
  expect(await read({ count_only: true })).toMatchObject([{ count: 100n, kvs: [] }]);
  await expect(read({ sort_order: 2 })).rejects.toMatchObject({ code: Code.UNIMPLEMENTED });
  await expect(read({ sort_order: 1, sort_target: 3 })).rejects.toMatchObject({ code: Code.UNIMPLEMENTED });
  await expect(read({ min_mod_revision: 3n })).rejects.toMatchObject({ code: Code.UNIMPLEMENTED });
  await expect(read({ key: Buffer.alloc(0) })).rejects.toMatchObject({ code: Code.INVALID_ARGUMENT });
});

test('large values after many small ones do not make one huge chunk', async () => {
  h = await Harness.start();
  const large = Buffer.alloc(1_000_000);
  for (let i = 10; i < 30; i++)
    await h.backend.kv.put(putRequest(`k${i}`, i < 20 ? Buffer.alloc(1) : large, 0n));
  expect((await streamed(h, {})).map(({ kvs }) => kvs.length)).toEqual([10, 4, 4, 2]);
});
