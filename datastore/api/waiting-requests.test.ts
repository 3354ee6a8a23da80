/** Requests that wait stay in memory, whether their clients are still there or not. */
import { request as httpRequest } from 'node:http';
import { afterEach, describe, expect, test } from '@jest/globals';
import { Code, errClientMemory, errLockMemory } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import { PutRequest, PutResponse, RangeRequest, RangeResponse } from './generated/etcdserverpb/rpc.ts';
import { HealthCheckRequest, HealthCheckResponse } from './generated/grpc/health/v1/health.ts';
import { CampaignRequest, CampaignResponse } from './generated/v3electionpb/v3election.ts';
import { LockRequest, LockResponse, UnlockRequest, UnlockResponse } from './generated/v3lockpb/v3lock.ts';
import type { Method, RpcCall } from './grpc/types.ts';
import { Harness, call, until } from './testing/harness.ts';
import { WaitingRequests } from './waiting-requests.ts';

const put = { path: '/etcdserverpb.KV/Put', request: PutRequest, response: PutResponse };

describe('while the disk stalls', () => {
  const key = Buffer.from('k');
  const value = Buffer.alloc(30_000);
  const range = { path: '/etcdserverpb.KV/Range', request: RangeRequest, response: RangeResponse };
  const health = {
    path: '/grpc.health.v1.Health/Check',
    request: HealthCheckRequest,
    response: HealthCheckResponse,
  };
  let h: Harness;
  afterEach(() => h.close());

  /** Each sends a put on a connection of its own. @returns a function that closes the connection */
  const senders = {
    gRPC(onRefused: () => void) {
      const client = h.client({ 'grpc.use_local_subchannel_pool': 1 });
      const encode = (): Buffer => Buffer.from(PutRequest.encode(PutRequest.create({ key, value })).finish());
      const sent = client.makeUnaryRequest(put.path, encode, String, null, (error) => {
        if (Number(error?.code) === Number(Code.RESOURCE_EXHAUSTED)) onRefused();
      });
      return () => {
        sent.cancel();
        client.close();
      };
    },
    JSON(onRefused: () => void) {
      const sent = httpRequest(`http://127.0.0.1:${h.port}/v3/kv/put`, { method: 'POST', agent: false });
      sent.on('response', ({ statusCode }) => statusCode === 429 && onRefused()).on('error', () => {});
      sent.end(JSON.stringify({ key: 'aw==', value: value.toString('base64') }));
      return () => void sent.destroy();
    },
  };

  test.each(['gRPC', 'JSON'] as const)(
    'clients that leave cannot pile up requests (%s)',
    async (protocol) => {
      h = await Harness.start({ memoryBytes: 100_000 });
      const disk = Promise.withResolvers<void>();
      let [waiting, refused] = [0, 0];
      h.backend.gate = () => (waiting++, disk.promise);
      const patient = h.client();
      const written = call(patient, put, PutRequest.create({ key, value }));
      written.catch(() => {});
      await until(() => waiting === 1);
      for (let sent = 2; sent <= 8; sent++) {
        const close = senders[protocol](() => refused++);
        await until(() => waiting + refused === sent);
        close();
      }
      expect([waiting, refused]).toEqual([4, 4]);
      expect(h.server.memoryBytes).toBeGreaterThan(4 * value.length);

      await call(patient, health, HealthCheckRequest.create());
      await call(patient, range, RangeRequest.create({ key }));
      const small = call(patient, put, PutRequest.create({ key }));
      await until(() => waiting === 5);
      disk.resolve();
      await Promise.all([written, small]);
      await until(() => h.server.memoryBytes === 0);
      await call(patient, put, PutRequest.create({ key, value }));
    },
  );
});

describe('while calls wait for their turn', () => {
  const name = Buffer.from('m');
  const lock = { path: '/v3lockpb.Lock/Lock', request: LockRequest, response: LockResponse };
  const unlock = { path: '/v3lockpb.Lock/Unlock', request: UnlockRequest, response: UnlockResponse };
  const campaign = {
    path: '/v3electionpb.Election/Campaign',
    request: CampaignRequest,
    response: CampaignResponse,
  };
  let h: Harness;
  afterEach(() => h.close());

  test('locks and elections cannot take the memory that Unlock and writes need', async () => {
    // Enough for the open streams, which count against the first budget.
    h = await Harness.start({ memoryBytes: 6_000_000 });
    const [holder, greedy] = [h.client(), h.client({ 'grpc.use_local_subchannel_pool': 1 })];
    for (const id of [1n, 2n]) await h.backend.leases.grant(id, 60);
    const { key } = await call(holder, lock, LockRequest.create({ name, lease: 1n }));
    const refusals: unknown[] = [];
    const calls: Promise<unknown>[] = [];
    const refused = (error: unknown) => refusals.push(error);
    // More than may wait without counting. With one lease, it is the turn of all at the same time.
    while (calls.length < 3_000) {
      // A larger burst would exceed the memory for input.
      for (let i = 0; i < 25; i++)
        calls.push(
          call(greedy, lock, LockRequest.create({ name, lease: 2n })).catch(refused),
          call(greedy, campaign, CampaignRequest.create({ name, lease: 2n })).catch(refused),
        );
      await until(() => h.backend.streams.size + refusals.length === calls.length);
    }
    expect(h.server.memoryBytes).toBeGreaterThan(0);

    await call(holder, put, PutRequest.create({ key: name, value: Buffer.alloc(30_000) }));
    await call(holder, unlock, UnlockRequest.create({ key }));
    await Promise.all(calls);
    expect(refusals[0]).toMatchObject({ code: Code.RESOURCE_EXHAUSTED, details: errLockMemory().message });
    await until(() => h.server.memoryBytes === 0);
    await call(greedy, lock, LockRequest.create({ name, lease: 2n }));
  });
});

function stalledMethod(limitBytes: number) {
  const requests = new WaitingRequests(limitBytes);
  const disk = Promise.withResolvers<Buffer>();
  const kept: Buffer[] = [];
  const handle = (request: Buffer) => (kept.push(request), disk.promise);
  const method = requests.limit({ service: '', name: '', type: 'unary', handle });
  const { handle: limited } = method as Method & { type: 'unary' };
  /** @returns how many were accepted */
  const send = (host: string, count: number, request: Buffer, metadata = {}): number => {
    const call = { metadata, memory: { host: { name: host } } } as RpcCall;
    for (let i = 0; i < count; i++)
      try {
        void limited(request, call);
      } catch (error) {
        expect((error as Error).message).toBe(errClientMemory().message);
        return i;
      }
    return count;
  };
  return { requests, disk, kept, send };
}

test('a hundred of the largest requests and thousands of small ones may wait', () => {
  const { send } = stalledMethod(limits.client_memory_bytes);
  expect(send('a', 100, Buffer.alloc(limits.request_bytes))).toBe(100);
  expect(send('a', 5_000, Buffer.alloc(256))).toBe(5_000);
});

test('a greedy host leaves room for others, but many hosts cannot take memory without bound', () => {
  const { requests, send } = stalledMethod(1_000_000);
  expect(send('greedy', 1_000, Buffer.alloc(50_000))).toBeLessThan(21);
  expect(send('greedy', 5_000, Buffer.alloc(1))).toBeLessThan(5_000);
  expect(send('other', 1, Buffer.alloc(50_000))).toBe(1);
  for (let host = 0; host < 100; host++) send(`host ${host}`, 1, Buffer.alloc(50_000));
  expect(requests.usedBytes).toBeLessThan(2_000_000);
});

test('a request counts with its headers until it fails, and does not keep a whole chunk', async () => {
  const { requests, disk, kept, send } = stalledMethod(1_000_000);
  send('a', 1, Buffer.alloc(65_536).subarray(0, 5_000), { padding: 'h'.repeat(30_000) });
  expect(requests.usedBytes).toBeGreaterThan(35_000);
  expect(kept[0]!.buffer.byteLength).toBe(5_000);
  disk.reject(new Error('timed out'));
  await disk.promise.catch(() => {});
  expect(requests.usedBytes).toBe(0);
});
