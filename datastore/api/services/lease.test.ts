import { afterEach, expect, test } from '@jest/globals';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { call, deserialize, Harness, serialize, until } from '../testing/harness.ts';
import { putRequest } from './internal-requests.ts';

let h: Harness;
afterEach(() => h.close());

test('renewals that wait for other replicas count as memory, and are all answered', async () => {
  h = await Harness.start();
  const barrier = Promise.withResolvers<void>();
  h.backend.barrier = () => barrier.promise;
  const stream = h
    .client()
    .makeBidiStreamRequest(
      '/etcdserverpb.Lease/LeaseKeepAlive',
      serialize(pb.LeaseKeepAliveRequest),
      deserialize(pb.LeaseKeepAliveResponse),
    );
  let answered = 0;
  stream.on('data', () => answered++);
  for (let i = 0; i < 500; i++) stream.write(pb.LeaseKeepAliveRequest.fromPartial({ ID: 99n }));
  stream.end();
  await until(() => h.server.memoryBytes > 5_000);
  barrier.resolve();
  await until(() => answered === 500);
  await until(() => h.server.memoryBytes === 0);
});

const leaseLeases = {
  path: '/etcdserverpb.Lease/LeaseLeases',
  request: pb.LeaseLeasesRequest,
  response: pb.LeaseLeasesResponse,
};
const timeToLive = {
  path: '/etcdserverpb.Lease/LeaseTimeToLive',
  request: pb.LeaseTimeToLiveRequest,
  response: pb.LeaseTimeToLiveResponse,
};

test('the end of a lease is reported when it is durable', async () => {
  h = await Harness.start();
  const { kv } = h.backend;
  // Applied, but not durable when the lease is read.
  const write = async (): Promise<void> =>
    void kv.txn({
      compare: [],
      success: [{ type: 'put', request: putRequest('k', Buffer.of(1), 0n) }],
      failure: [],
    });
  h.backend.barrier = write;
  const client = h.client();
  expect(await call(client, timeToLive, { ID: 1n, keys: false })).toMatchObject({
    TTL: -1n,
    header: { revision: 2n },
  });
  expect(await call(client, leaseLeases, {})).toMatchObject({ leases: [], header: { revision: 3n } });
});
