/** Messages that are encoded in steps have the same bytes as those encoded at once. */
import { expect, test } from '@jest/globals';
import { runAtOnce } from '../../host/time-slices.ts';
import type { TxnResult } from '../../txn/types.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { header, keyValue, list, messageOf, pbHeader, random, testMany } from '../testing/messages.ts';
import { type GrpcFrame, type LargeFrame, frameOf, framePrefixBytes } from './grpc-frame.ts';
import { encodeTxn } from './kv-responses.ts';
import { encodeLargeList, keyItems, leaseItems } from './large-lists.ts';
import { encodeLargeTxn, isLargeTxn } from './large-txn.ts';
import { encodeEventsInSteps, encodeWatchMessage } from './watch.ts';

function bytesOf(frame: LargeFrame): Buffer {
  const bytes = Buffer.concat([...frame.fields()].flat());
  expect(frame.length).toBe(bytes.length + framePrefixBytes);
  return bytes;
}

function largeTxn(keys: number): TxnResult {
  const r = random('large txn');
  const kvs = Array.from({ length: keys }, () => keyValue(r));
  const range = { type: 'range', revision: 7, kvs, more: true, count: keys, keysOnly: false } as const;
  const deletion = { type: 'delete', revision: 8, deleted: keys, prevKvs: kvs } as const;
  const put = { type: 'put', revision: 9, prevKv: kvs[0]! } as const;
  const inner = { type: 'txn', revision: 0, succeeded: false, responses: [put, range] } as const;
  return { type: 'txn', revision: 10, succeeded: true, responses: [range, inner, deletion, put] };
}

test('TxnResponse', () => {
  const result = largeTxn(2_000);
  expect([isLargeTxn(result), isLargeTxn(largeTxn(10))]).toEqual([true, false]);
  const steps = encodeLargeTxn(header, result);
  let count = 0;
  let next = steps.next();
  for (; next.done !== true; next = steps.next()) count++;
  expect(count).toBeGreaterThan(5);
  expect(bytesOf(next.value).equals(messageOf(encodeTxn(header, result)))).toBe(true);
});

testMany('LeaseLeasesResponse', (r) => {
  const ids = list(r, 50, () => r.lease());
  const empty = pb.LeaseLeasesResponse.fromPartial({ header: pbHeader(5) });
  const before = frameOf(pb.LeaseLeasesResponse.encode(empty).finish());
  const frame = runAtOnce(encodeLargeList(before, ids, leaseItems));
  expect(pb.LeaseLeasesResponse.decode(bytesOf(frame)).leases.map(({ ID }) => ID)).toEqual(ids);
});

test('a part of a long list has few items, also if they are short', () => {
  const ids = Array.from({ length: 3_000 }, (_, i) => 2n ** 62n + BigInt(i));
  const frame = runAtOnce(encodeLargeList(frameOf(new Uint8Array()), ids, leaseItems));
  const parts = [...frame.fields()].map((part) => pb.LeaseLeasesResponse.decode(Buffer.concat(part)).leases);
  expect(parts.flat().map(({ ID }) => ID)).toEqual(ids);
  expect(Math.max(...parts.map((part) => part.length))).toBeLessThanOrEqual(512);
});

testMany('LeaseTimeToLiveResponse', (r) => {
  const keys = list(r, 50, () => r.buffer(300));
  const message = pb.LeaseTimeToLiveResponse.fromPartial({ header: pbHeader(5), ID: 7n, TTL: 3n });
  const before = frameOf(pb.LeaseTimeToLiveResponse.encode(message).finish());
  const frame = runAtOnce(
    encodeLargeList(
      before,
      keys.map((key) => key.toString('latin1')),
      keyItems,
    ),
  );
  const decoded = pb.LeaseTimeToLiveResponse.decode(bytesOf(frame));
  expect(decoded.keys.map((key) => Buffer.from(key))).toEqual(keys);
  expect(decoded.TTL).toBe(3n);
});

test.each([false, true])('WatchResponse (fragments: %s)', (fragment) => {
  const r = random('events');
  const changes = Array.from({ length: 3_000 }, () => ({
    type: 'put' as const,
    kv: keyValue(r),
    prev: null,
    revision: 9,
  }));
  const message = {
    type: 'events',
    watchId: 3n,
    revision: 9,
    changes,
    bytes: 0,
    prevKv: false,
    fragment,
  } as const;
  const expected: GrpcFrame[] = [];
  encodeWatchMessage(header, message, 50_000, (frame) => expected.push(frame));
  const frames = [...encodeEventsInSteps(header, message, 50_000)];
  expect(frames.length).toBeGreaterThan(10);
  expect(frames.filter((frame) => frame !== undefined)).toEqual(expected);
  expect(expected.length > 1).toBe(fragment);
});
