import { expect, test } from '@jest/globals';
import type { DeleteRangeResult, PutResult, RangeResult, TxnResult } from '../../kv/txn/types.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import {
  header,
  keyValue,
  list,
  messageOf,
  pbHeader,
  pbKeyValue,
  random,
  testMany,
} from '../testing/messages.ts';
import type { ApiRandom } from '../testing/random.ts';
import { encodeRangeChunk, encodeResult } from './kv-responses.ts';

const rangeResult = (r: ApiRandom): RangeResult => ({
  type: 'range',
  revision: r.revision(),
  kvs: list(r, 5, () => keyValue(r)),
  more: r.bool(),
  count: r.revision(),
  keysOnly: r.bool(),
});
const putResult = (r: ApiRandom): PutResult => ({
  type: 'put',
  revision: r.revision(),
  prevKv: r.bool() ? keyValue(r) : null,
});
const deleteResult = (r: ApiRandom): DeleteRangeResult => ({
  type: 'delete',
  revision: r.revision(),
  deleted: r.revision(),
  prevKvs: list(r, 3, () => keyValue(r)),
});
const txnResult = (r: ApiRandom, depth: number): TxnResult => ({
  type: 'txn',
  revision: r.revision(),
  succeeded: r.bool(),
  responses: list(r, 4, () =>
    [rangeResult, putResult, deleteResult, (x: ApiRandom) => txnResult(x, depth - 1)][
      r.below(depth > 0 ? 4 : 3)
    ]!(r),
  ),
});
type Header = (revision: number) => object;
const nested: Header = (revision) => ({ revision: BigInt(revision) });
const pbRange = (x: RangeResult, h: Header) =>
  pb.RangeResponse.fromPartial({
    header: h(x.revision),
    kvs: x.kvs.map((kv) => pbKeyValue(kv, x.keysOnly)),
    more: x.more,
    count: BigInt(x.count),
  });
const pbPut = (x: PutResult, h: Header) =>
  pb.PutResponse.fromPartial({
    header: h(x.revision),
    ...(x.prevKv ? { prev_kv: pbKeyValue(x.prevKv) } : {}),
  });
const pbDelete = (x: DeleteRangeResult, h: Header) =>
  pb.DeleteRangeResponse.fromPartial({
    header: h(x.revision),
    deleted: BigInt(x.deleted),
    prev_kvs: x.prevKvs.map((kv) => pbKeyValue(kv)),
  });
const pbTxn = (x: TxnResult, h: Header): pb.TxnResponse =>
  pb.TxnResponse.fromPartial({
    header: h(x.revision),
    succeeded: x.succeeded,
    responses: x.responses.map((y) => ({
      response:
        y.type === 'range'
          ? { $case: 'response_range' as const, value: pbRange(y, nested) }
          : y.type === 'put'
            ? { $case: 'response_put' as const, value: pbPut(y, nested) }
            : y.type === 'delete'
              ? { $case: 'response_delete_range' as const, value: pbDelete(y, nested) }
              : { $case: 'response_txn' as const, value: pbTxn(y, nested) },
    })),
  });

// Canonical protobuf: the bytes are equal, not only the meaning.
testMany('RangeResponse', (r) => {
  const x = rangeResult(r);
  expect(messageOf(encodeResult(header, x))).toEqual(
    Buffer.from(pb.RangeResponse.encode(pbRange(x, pbHeader)).finish()),
  );
});
testMany('PutResponse', (r) => {
  const x = putResult(r);
  expect(messageOf(encodeResult(header, x))).toEqual(
    Buffer.from(pb.PutResponse.encode(pbPut(x, pbHeader)).finish()),
  );
});
testMany('DeleteRangeResponse', (r) => {
  const x = deleteResult(r);
  expect(messageOf(encodeResult(header, x))).toEqual(
    Buffer.from(pb.DeleteRangeResponse.encode(pbDelete(x, pbHeader)).finish()),
  );
});
testMany('TxnResponse', (r) => {
  const x = txnResult(r, 2);
  expect(messageOf(encodeResult(header, x))).toEqual(
    Buffer.from(pb.TxnResponse.encode(pbTxn(x, pbHeader)).finish()),
  );
});
testMany('RangeStreamResponse', (r) => {
  const result = rangeResult(r);
  const { kvs, keysOnly } = result;
  const last = r.bool() ? { revision: r.revision(), more: r.bool(), count: r.revision() } : null;
  const range_response = {
    kvs: kvs.map((kv) => pbKeyValue(kv, keysOnly)),
    ...(last === null ? {} : { header: pbHeader(last.revision), more: last.more, count: BigInt(last.count) }),
  };
  expect(messageOf(encodeRangeChunk(header, { ...result, ...last }, last !== null))).toEqual(
    Buffer.from(
      pb.RangeStreamResponse.encode(pb.RangeStreamResponse.fromPartial({ range_response })).finish(),
    ),
  );
});
test('a response larger than the writer’s buffer', () => {
  const value = Buffer.alloc(3_000_000, 7);
  const kv = { ...keyValue(random('large')), value };
  const x: RangeResult = {
    type: 'range',
    revision: 5,
    kvs: [kv, kv, kv],
    more: false,
    count: 3,
    keysOnly: false,
  };
  expect(
    messageOf(encodeResult(header, x)).equals(
      Buffer.from(pb.RangeResponse.encode(pbRange(x, pbHeader)).finish()),
    ),
  ).toBe(true);
  expect(messageOf(encodeResult(header, { type: 'put', revision: 1, prevKv: null })).length).toBeLessThan(40);
});
