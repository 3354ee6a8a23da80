/** Requests that wait stay in memory, whether their clients are still there or not. */
import { request as httpRequest } from 'node:http';
import { afterEach, describe, expect, test } from '@jest/globals';
import { Code, errClientMemory } from '../base/errors.ts';
import { PutRequest, PutResponse } from './generated/etcdserverpb/rpc.ts';
import { HealthCheckRequest, HealthCheckResponse } from './generated/grpc/health/v1/health.ts';
import { CampaignRequest, CampaignResponse } from './generated/v3electionpb/v3election.ts';
import { LockRequest, LockResponse, UnlockRequest, UnlockResponse } from './generated/v3lockpb/v3lock.ts';
import { Harness, call, until } from './testing/harness.ts';

const put = { path: '/etcdserverpb.KV/Put', request: PutRequest, response: PutResponse };

describe('while the disk stalls', () => {
  const key = Buffer.from('k');
  const value = Buffer.alloc(15_000);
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
      for (let sent = 2; sent <= 16; sent++) {
        const close = senders[protocol](() => refused++);
        await until(() => waiting + refused === sent);
        close();
      }
      expect(refused).toBeGreaterThan(0);
      expect(waiting * value.length).toBeLessThan(2 * 100_000 + value.length);
      expect(h.server.memoryBytes).toBeGreaterThan(waiting * value.length);

      await call(patient, health, HealthCheckRequest.create());
      disk.resolve();
      await written;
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

  test('only their connection is refused, and never its Unlock', async () => {
    h = await Harness.start({ memoryBytes: 1_200_000 });
    const [holder, greedy] = [h.client(), h.client({ 'grpc.use_local_subchannel_pool': 1 })];
    for (const id of [1n, 2n]) await h.backend.leases.grant(id, 60);
    const { key } = await call(holder, lock, LockRequest.create({ name, lease: 1n }));
    const refusals: unknown[] = [];
    const calls: Promise<unknown>[] = [];
    const refused = (error: unknown) => refusals.push(error);
    while (calls.length < 400) {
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
    await expect(call(greedy, put, PutRequest.create({ key: name }))).rejects.toThrow('used up');
    await call(greedy, unlock, UnlockRequest.create({ key }));
    await Promise.all(calls);
    expect(refusals[0]).toMatchObject({ code: Code.RESOURCE_EXHAUSTED, details: errClientMemory().message });
    await until(() => h.server.memoryBytes === 0);
    await call(greedy, lock, LockRequest.create({ name, lease: 2n }));
  });
});
