import { afterEach, expect, test } from '@jest/globals';
import { errClientMemory } from '../../base/errors.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { Harness, call, until } from '../testing/harness.ts';
import { openWatch, put, putRequest } from '../testing/kv-client.ts';

let h: Harness;
afterEach(() => h.close());

test('create, events, progress, cancel', async () => {
  h = await Harness.start();
  const client = h.client();
  const { stream, got, create } = openWatch(client);
  create({ key: Buffer.from('a'), range_end: Buffer.from('b') });
  await until(() => got.length === 1);
  expect(got[0]).toMatchObject({ created: true, watch_id: 0n });
  await call(client, put, putRequest('a1', 'x'));
  await until(() => got.length === 2);
  expect(got[1]!.events[0]).toMatchObject({ type: 0, kv: { key: Buffer.from('a1'), mod_revision: 2n } });
  create({ key: Buffer.from('a'), start_revision: -1n });
  await until(() => got.length === 3);
  expect(got[2]).toMatchObject({
    created: true,
    canceled: true,
    watch_id: -1n,
    cancel_reason: 'etcdserver: mvcc: required revision has been compacted',
  });
  stream.write(pb.WatchRequest.fromPartial({ request_union: { $case: 'progress_request', value: {} } }));
  stream.write(
    pb.WatchRequest.fromPartial({ request_union: { $case: 'cancel_request', value: { watch_id: 0n } } }),
  );
  await until(() => got.length === 5);
  expect(got.slice(3)).toMatchObject([
    { watch_id: -1n, events: [] },
    { canceled: true, watch_id: 0n },
  ]);
  stream.cancel();
  await until(() => h.backend.streams.size === 0);
});

test('watches continue after the client has sent its last request', async () => {
  h = await Harness.start();
  const client = h.client();
  const { stream, got, create } = openWatch(client);
  create({ key: Buffer.from('a') });
  stream.end();
  await until(() => got.length === 1);
  await call(client, put, putRequest('a', 'x'));
  await until(() => got.length === 2);
  stream.cancel();
});

test('bufferedBytes counts what a slow client has not read, and onDrain tells when it has', async () => {
  h = await Harness.start();
  const client = h.client({ 'grpc.max_receive_message_length': -1 });
  const { stream, got, create } = openWatch(client);
  create({ key: Buffer.from('a') });
  await until(() => got.length === 1);
  const output = [...h.backend.streams][0]!;
  let idle = false;
  output.onDrain(() => (idle = true));
  await until(() => idle);
  expect(output.bufferedBytes).toBe(0);
  stream.pause();
  const value = Buffer.alloc(1_000_000);
  for (let i = 0; i < 30; i++) await call(client, put, putRequest('a', value));
  await until(() => output.bufferedBytes > 1_000_000);
  let drained = false;
  output.onDrain(() => (drained = true));
  await call(client, put, putRequest('other', 'x'));
  expect(drained).toBe(false);
  stream.resume();
  await until(() => drained && got.flatMap(({ events }) => events).length === 30);
  expect(output.bufferedBytes).toBe(0);
  stream.cancel();
});

test('watchers count as memory; beyond its limit new ones are refused, and the others go on', async () => {
  h = await Harness.start({ memoryBytes: 1_500_000 });
  const { stream, got, create, ended } = openWatch(h.client());
  for (let i = 0; i < 100; i++) create({ key: Buffer.from('a') });
  await until(() => got.length === 100);
  const used = h.server.memoryBytes;
  expect(used).toBeGreaterThan(10_000);
  const cancel = { $case: 'cancel_request', value: { watch_id: 7n } } as const;
  stream.write(pb.WatchRequest.fromPartial({ request_union: cancel }));
  await until(() => got.length === 101);
  await until(() => h.server.memoryBytes < used);
  for (let i = 0; i < 500; i++) create({ key: Buffer.alloc(4_000) });
  await until(() => got.length === 601 || ended() !== null);
  expect(ended()).toBeNull();
  expect(got.at(-1)).toMatchObject({
    created: true,
    canceled: true,
    cancel_reason: errClientMemory().message,
  });
  expect(h.server.memoryBytes).toBeLessThan(1_600_000);
  await call(h.client({ 'grpc.use_local_subchannel_pool': 1 }), put, putRequest('a', 'x'));
  await until(() => got.filter(({ events }) => events.length > 0).length === 99);
  stream.cancel();
  await until(() => h.server.memoryBytes === 0);
});
