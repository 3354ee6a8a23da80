import grpc from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { Code } from '../../base/errors.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { Harness, type ClientMethod, call, deserialize, serialize, until } from '../testing/harness.ts';
import { getRequest, put, putRequest, range, txn } from '../testing/kv-client.ts';
import { unobserved } from './types.ts';

const raw: ClientMethod<Buffer, Buffer> = {
  path: put.path,
  request: { encode: (m) => ({ finish: () => m }), decode: (b) => Buffer.from(b) },
  response: { encode: (m) => ({ finish: () => m }), decode: (b) => Buffer.from(b) },
};

let h: Harness;
afterEach(() => h.close());

test('put and range', async () => {
  h = await Harness.start();
  const client = h.client();
  expect((await call(client, put, putRequest('a', 'b'))).header).toMatchObject({
    cluster_id: 0xcdf818194e3a8c32n,
    member_id: 7n,
    revision: 2n,
    raft_term: 2n,
  });
  const { kvs, count } = await call(client, range, getRequest('a'));
  expect(count).toBe(1n);
  expect(kvs[0]).toMatchObject({ key: Buffer.from('a'), value: Buffer.from('b'), create_revision: 2n });
});

test('keys may have any bytes', async () => {
  h = await Harness.start();
  const client = h.client();
  const key = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
  await call(client, put, pb.PutRequest.fromPartial({ key, value: key }));
  const { kvs } = await call(client, range, pb.RangeRequest.fromPartial({ key }));
  expect(kvs[0]).toMatchObject({ key, value: key });
});

test('errors keep their code and text', async () => {
  h = await Harness.start();
  const client = h.client();
  await expect(
    call(client, range, pb.RangeRequest.fromPartial({ key: Buffer.from('a'), revision: 2n ** 63n - 1n })),
  ).rejects.toMatchObject({
    code: Code.OUT_OF_RANGE,
    details: 'etcdserver: mvcc: required revision is a future revision',
  });
  await expect(
    call(client, put, pb.PutRequest.fromPartial({ key: Buffer.from('a'), lease: 5n })),
  ).rejects.toMatchObject({ code: Code.NOT_FOUND });
});

test('unexpected errors are UNKNOWN, and logged', async () => {
  h = await Harness.start();
  h.backend.gate = () => Promise.reject(new TypeError('oops ü'));
  await expect(call(h.client(), put, putRequest('a', 'b'))).rejects.toMatchObject({
    code: Code.UNKNOWN,
    details: 'oops ü',
  });
  expect(h.errors).toEqual(['call failed unexpectedly']);
});

test('malformed requests, unknown fields and unknown methods', async () => {
  h = await Harness.start();
  const client = h.client();
  await expect(call(client, raw, Buffer.from([0x0a, 200, 1]))).rejects.toMatchObject({
    code: Code.INTERNAL,
    details: expect.stringContaining('grpc: error unmarshalling request'),
  });
  await expect(call(client, raw, Buffer.from([0xf8, 6, 1]))).rejects.toMatchObject({
    code: Code.INVALID_ARGUMENT,
    details: expect.stringContaining('field 111'),
  });
  const at = (path: string) => call(client, { ...raw, path }, Buffer.alloc(0));
  await expect(at('/etcdserverpb.KV/Nope')).rejects.toMatchObject({
    code: Code.UNIMPLEMENTED,
    details: 'unknown method Nope for service etcdserverpb.KV',
  });
  await expect(at('/nope.Nope/Nope')).rejects.toMatchObject({
    code: Code.UNIMPLEMENTED,
    details: 'unknown service nope.Nope',
  });
  await expect(at('/etcdserverpb.Cluster/MemberRemove')).rejects.toMatchObject({ code: Code.NOT_FOUND });
  await expect(
    call(client, { ...raw, path: '/etcdserverpb.Lease/LeaseGrant' }, Buffer.from([0xf8, 6, 1])),
  ).rejects.toMatchObject({ code: Code.INVALID_ARGUMENT, details: expect.stringContaining('field 111') });
  await expect(
    call(client, { ...raw, path: '/etcdserverpb.Lease/LeaseGrant' }, Buffer.from([0x08])),
  ).rejects.toMatchObject({ code: Code.INTERNAL });
});

test('too large: etcd’s error above --max-request-bytes, gRPC’s error 512 KiB above', async () => {
  h = await Harness.start({ requestBytesMax: 10_000 });
  const client = h.client();
  await call(client, put, putRequest('a', Buffer.alloc(9_900)));
  await expect(call(client, put, putRequest('a', Buffer.alloc(10_000)))).rejects.toMatchObject({
    code: Code.INVALID_ARGUMENT,
    details: 'etcdserver: request is too large',
  });
  await expect(call(client, put, putRequest('a', Buffer.alloc(600_000)))).rejects.toMatchObject({
    code: Code.RESOURCE_EXHAUSTED,
    details: expect.stringMatching(/^grpc: received message larger than max \(\d+ vs. 534288\)$/),
  });
  const many = (op: pb.DeepPartial<pb.RequestOp>) =>
    pb.TxnRequest.fromPartial({ success: Array.from({ length: 20 }, () => op) });
  const key = Buffer.alloc(1_000, 'k');
  await expect(
    call(client, txn, many({ request: { $case: 'request_put', value: { key } } })),
  ).rejects.toMatchObject({ details: 'etcdserver: request is too large' });
  await call(client, txn, many({ request: { $case: 'request_range', value: { key } } }));
  expect(await call(client, put, putRequest('a', 'still fine'))).toBeDefined();
});

test('large requests and responses', async () => {
  h = await Harness.start();
  const client = h.client({ 'grpc.max_receive_message_length': -1 });
  const value = Buffer.alloc(1_500_000, 9);
  await Promise.all(['a', 'b', 'c', 'd'].map((key) => call(client, put, putRequest(key, value))));
  const { kvs } = await call(
    client,
    range,
    pb.RangeRequest.fromPartial({ key: Buffer.from('a'), range_end: Buffer.from('z') }),
  );
  expect(kvs.map((kv) => kv.value.equals(value))).toEqual([true, true, true, true]);
});

test('the client’s deadline', async () => {
  const HOUR_MS = 3_600_000;
  const clock = new ManualClock();
  clock.soon = (fn) => nodeClock.soon(fn);
  const handled: [string, number][] = [];
  h = await Harness.start({
    clock,
    observer: { ...unobserved, handled: ({ name }, code) => handled.push([name, code]) },
  });
  const disk = Promise.withResolvers<void>();
  h.backend.gate = () => disk.promise;
  const pending = call(h.client(), put, putRequest('a', 'b'), { deadline: Date.now() + HOUR_MS });
  await until(() => h.server.stats.calls === 1);
  clock.advance(HOUR_MS / 2);
  expect(handled).toEqual([]);
  clock.advance(HOUR_MS);
  await expect(pending).rejects.toMatchObject({ code: Code.DEADLINE_EXCEEDED });
  expect(handled).toEqual([['Put', Code.DEADLINE_EXCEEDED]]);
  disk.resolve();
  expect(h.server.stats.calls).toBe(0);
});

test('a cancelled call ends', async () => {
  h = await Harness.start();
  let release = () => {};
  h.backend.gate = () => new Promise((resolve) => (release = resolve));
  const client = h.client();
  const sent = client.makeUnaryRequest(
    put.path,
    serialize(pb.PutRequest),
    deserialize(pb.PutResponse),
    putRequest('a', 'b'),
    () => {},
  );
  await until(() => h.server.stats.calls === 1);
  sent.cancel();
  await until(() => h.server.stats.calls === 0);
  release();
  h.backend.gate = () => Promise.resolve();
  await call(client, put, putRequest('a', 'c'));
});

test('gzip requests', async () => {
  h = await Harness.start();
  await call(
    h.client({ 'grpc.default_compression_algorithm': grpc.compressionAlgorithms.gzip }),
    put,
    putRequest('zipped', Buffer.alloc(5_000, 1)),
  );
  expect(h.backend.data.get('zipped')?.value.length).toBe(5_000);
});

test('the observer sees every call', async () => {
  const seen: unknown[] = [];
  h = await Harness.start({
    observer: {
      started: ({ name, type }) => seen.push(['started', name, type]),
      handled: ({ service, name }, code, seconds) =>
        seen.push(['handled', service, name, code, seconds >= 0 && seconds < 60]),
      received: ({ name }, bytes) => seen.push(['received', name, bytes]),
      sent: ({ name }, bytes) => seen.push(['sent', name, bytes > 10]),
    },
  });
  await call(h.client(), put, putRequest('a', 'b'));
  await until(() => seen.length === 4);
  expect(seen).toEqual([
    ['started', 'Put', 'unary'],
    ['received', 'Put', 6],
    ['sent', 'Put', true],
    ['handled', 'etcdserverpb.KV', 'Put', Code.OK, true],
  ]);
});
