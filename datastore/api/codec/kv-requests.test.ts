import { expect, test } from '@jest/globals';
import { Code, EtcdError } from '../../base/errors.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { comparable, encoded, endOf, latin1, list, testMany } from '../testing/messages.ts';
import type { ApiRandom } from '../testing/random.ts';
import { decodeRequest } from '../services/rpc.ts';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn } from './kv-requests.ts';

const decodeWatchRequest = (bytes: Buffer) => decodeRequest(pb.WatchRequest, 'Watch request', bytes);

const range = (r: ApiRandom) =>
  pb.RangeRequest.fromPartial({
    key: r.buffer(20),
    range_end: r.buffer(3),
    limit: BigInt(r.revision()),
    revision: BigInt(r.revision()),
    sort_order: r.below(3) as 0,
    sort_target: r.below(5) as 0,
    serializable: r.bool(),
    keys_only: r.bool(),
    count_only: r.bool(),
    min_mod_revision: BigInt(r.revision()),
    max_mod_revision: BigInt(r.revision()),
    min_create_revision: BigInt(r.revision()),
    max_create_revision: BigInt(r.revision()),
  });
const expectedRange = (m: pb.RangeRequest) => ({
  range: { start: latin1(m.key), end: endOf(m.range_end) },
  limit: Number(m.limit),
  revision: Number(m.revision),
  sortOrder: m.sort_order,
  sortTarget: m.sort_target,
  serializable: m.serializable,
  keysOnly: m.keys_only,
  countOnly: m.count_only,
  minModRevision: Number(m.min_mod_revision),
  maxModRevision: Number(m.max_mod_revision),
  minCreateRevision: Number(m.min_create_revision),
  maxCreateRevision: Number(m.max_create_revision),
});
const put = (r: ApiRandom) =>
  pb.PutRequest.fromPartial({
    key: r.buffer(20),
    value: r.buffer(300),
    lease: r.lease(),
    prev_kv: r.bool(),
    ignore_value: r.bool(),
    ignore_lease: r.bool(),
  });
const expectedPut = (m: pb.PutRequest) => ({
  key: latin1(m.key),
  value: m.value,
  lease: m.lease,
  prevKv: m.prev_kv,
  ignoreValue: m.ignore_value,
  ignoreLease: m.ignore_lease,
});
const del = (r: ApiRandom) =>
  pb.DeleteRangeRequest.fromPartial({ key: r.buffer(20), range_end: r.buffer(3), prev_kv: r.bool() });
const expectedDel = (m: pb.DeleteRangeRequest) => ({
  range: { start: latin1(m.key), end: endOf(m.range_end) },
  prevKv: m.prev_kv,
});

testMany('RangeRequest', (r) => {
  const m = range(r);
  expect(decodeRange(encoded(pb.RangeRequest, m))).toEqual(expectedRange(m));
});

testMany('PutRequest', (r) => {
  const m = put(r);
  expect(comparable(decodePut(encoded(pb.PutRequest, m)))).toEqual(comparable(expectedPut(m)));
});

testMany('DeleteRangeRequest', (r) => {
  const m = del(r);
  expect(decodeDeleteRange(encoded(pb.DeleteRangeRequest, m))).toEqual(expectedDel(m));
});

const results = ['equal', 'greater', 'less', 'notEqual'];
const targets = ['version', 'create', 'mod', 'value', 'lease'];
const unions = ['version', 'create_revision', 'mod_revision', 'value', 'lease'] as const;
const compare = (r: ApiRandom) => {
  const target = r.below(5);
  const union = r.bool() ? target : r.below(5);
  const $case = unions[union]!;
  const value =
    $case === 'value'
      ? { $case, value: r.buffer(20) }
      : $case === 'lease'
        ? { $case, value: r.lease() }
        : { $case, value: BigInt(r.revision()) };
  return {
    m: pb.Compare.fromPartial({
      result: r.below(4) as 0,
      target: target as 0,
      key: r.buffer(10),
      range_end: r.buffer(2),
      target_union: value,
    }),
    value,
    fits: union === target,
  };
};
const op = (r: ApiRandom, depth: number): { m: pb.RequestOp; expected: unknown } => {
  const kind = r.below(depth > 0 ? 4 : 3);
  if (kind === 0) {
    const value = range(r);
    return {
      m: pb.RequestOp.fromPartial({ request: { $case: 'request_range', value } }),
      expected: { type: 'range', request: expectedRange(value) },
    };
  }
  if (kind === 1) {
    const value = put(r);
    return {
      m: pb.RequestOp.fromPartial({ request: { $case: 'request_put', value } }),
      expected: { type: 'put', request: expectedPut(value) },
    };
  }
  if (kind === 2) {
    const value = del(r);
    return {
      m: pb.RequestOp.fromPartial({ request: { $case: 'request_delete_range', value } }),
      expected: { type: 'delete', request: expectedDel(value) },
    };
  }
  const value = txn(r, depth - 1);
  return {
    m: pb.RequestOp.fromPartial({ request: { $case: 'request_txn', value: value.m } }),
    expected: { type: 'txn', request: value.expected },
  };
};
const txn = (r: ApiRandom, depth: number): { m: pb.TxnRequest; expected: unknown } => {
  const compares = list(r, 3, () => compare(r));
  const success = list(r, 3, () => op(r, depth));
  const failure = list(r, 3, () => op(r, depth));
  return {
    m: pb.TxnRequest.fromPartial({
      compare: compares.map(({ m }) => m),
      success: success.map(({ m }) => m),
      failure: failure.map(({ m }) => m),
    }),
    expected: {
      compare: compares.map(({ m, value, fits }) => ({
        range: { start: latin1(m.key), end: endOf(m.range_end) },
        result: results[m.result],
        target: targets[m.target],
        number: fits && m.target < 3 ? Number(value.value) : 0,
        lease: fits && m.target === 4 ? value.value : 0n,
        value: fits && m.target === 3 ? value.value : Buffer.alloc(0),
      })),
      success: success.map(({ expected }) => expected),
      failure: failure.map(({ expected }) => expected),
    },
  };
};
testMany('TxnRequest', (r) => {
  const { m, expected } = txn(r, 2);
  expect(comparable(decodeTxn(encoded(pb.TxnRequest, m)))).toEqual(comparable(expected));
});

test('revisions outside the safe integers are clamped', () => {
  const at = (revision: bigint) =>
    decodeRange(encoded(pb.RangeRequest, pb.RangeRequest.fromPartial({ key: Buffer.from('a'), revision })))
      .revision;
  expect(at(2n ** 63n - 1n)).toBe(Number.MAX_SAFE_INTEGER);
  expect(at(2n ** 53n)).toBe(Number.MAX_SAFE_INTEGER);
  expect(at(-5n)).toBe(-5);
  expect(at(-(2n ** 63n))).toBe(-Number.MAX_SAFE_INTEGER);
});

test('unknown fields are errors with their number', () => {
  const unknown = Buffer.from([0x0a, 1, 0x61, 0xf8, 0x06, 1]); // key, then field 111
  for (const decode of [decodeRange, decodePut, decodeDeleteRange]) {
    expect(() => decode(unknown)).toThrow(/field 111 of \w+ is not supported/);
  }
  expect(() => decodeTxn(Buffer.from([0xf8, 0x06, 1]))).toThrow(/field 111 of TxnRequest/);
});

testMany('damaged requests decode or fail with an EtcdError', (r) => {
  const bytes = encoded(pb.TxnRequest, txn(r, 2).m);
  if (bytes.length > 0) bytes[r.below(bytes.length)]! ^= 1 << r.below(8);
  const truncated = bytes.subarray(0, r.below(bytes.length + 1));
  for (const decode of [decodeTxn, decodePut, decodeRange, decodeWatchRequest]) {
    try {
      decode(truncated);
    } catch (error) {
      expect(error).toBeInstanceOf(EtcdError);
      expect([Code.INTERNAL, Code.INVALID_ARGUMENT]).toContain((error as EtcdError).code);
    }
  }
});

test('too deep nesting is malformed', () => {
  let bytes = Buffer.alloc(0);
  for (let i = 0; i < 300; i++) {
    for (const tag of [0x22, 0x12]) {
      const length = Buffer.from(
        pb.DefragmentRequest.encode(pb.DefragmentRequest.fromPartial({})).uint32(bytes.length).finish(),
      );
      bytes = Buffer.concat([Buffer.from([tag]), length, bytes]);
    }
  }
  expect(() => decodeTxn(bytes)).toThrow(/invalid wire-format/);
});
