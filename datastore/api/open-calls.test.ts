/** A call may stay open for ever, and keeps what its client has sent. */
import grpc from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { RangeRequest } from './generated/etcdserverpb/rpc.ts';
import { LeaderRequest, LeaderResponse } from './generated/v3electionpb/v3election.ts';
import { Harness, deserialize, serialize, until } from './testing/harness.ts';

let h: Harness;
afterEach(() => h.close());

test.each([
  ['request', 'n'.repeat(100_000), ''],
  ['headers', 'n', 'h'.repeat(30_000)],
])('an open call with a large %s counts as memory', async (_what, name, header) => {
  h = await Harness.start();
  const metadata = new grpc.Metadata();
  metadata.set('padding', header);
  const stream = h
    .client()
    .makeServerStreamRequest(
      '/v3electionpb.Election/Observe',
      serialize(LeaderRequest),
      deserialize(LeaderResponse),
      LeaderRequest.fromPartial({ name: Buffer.from(name) }),
      metadata,
    )
    .on('error', () => {});
  await until(() => h.backend.streams.size === 1);
  expect(h.server.memoryBytes).toBeGreaterThan(name.length + header.length);
  stream.cancel();
  await until(() => h.server.memoryBytes === 0);
});

test('a RangeStream that waits for other replicas counts as memory', async () => {
  h = await Harness.start();
  let waits = false;
  h.backend.kv.read = () => new Promise(() => (waits = true));
  const request = RangeRequest.create({ key: Buffer.alloc(100_000) });
  const stream = h
    .client()
    .makeServerStreamRequest('/etcdserverpb.KV/RangeStream', serialize(RangeRequest), String, request)
    .on('error', () => {});
  await until(() => waits);
  expect(h.server.memoryBytes).toBeGreaterThan(request.key.length);
  stream.cancel();
  await until(() => h.server.memoryBytes === 0);
});
