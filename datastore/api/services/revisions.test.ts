/** Calls that become durable together with later writes still name their own revision. */
import { expect, test } from '@jest/globals';
import { memoryAuth } from '../../kv/auth/testing/memory-auth.ts';
import { putRequest } from '../../testing/simulation/clients/requests.ts';
import { FakeCall } from '../../testing/fake-call.ts';
import { twoStores } from '../../testing/two-stores.ts';
import { framePrefixBytes } from '../codec/grpc-frame.ts';
import { serviceContext } from '../context.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { allMethods } from './all.ts';

const requests = {
  LeaseGrant: pb.LeaseGrantRequest.encode({ ID: 8n, TTL: 60n }),
  LeaseRevoke: pb.LeaseRevokeRequest.encode({ ID: 7n }),
  LeaseTimeToLive: pb.LeaseTimeToLiveRequest.encode({ ID: 7n, keys: true }),
  LeaseLeases: pb.LeaseLeasesRequest.encode({}),
  Alarm: pb.AlarmRequest.encode({ action: pb.AlarmRequest_AlarmAction.GET, memberID: 0n, alarm: 0 }),
  RoleAdd: pb.AuthRoleAddRequest.encode({ name: 'reader' }),
};

test.each(Object.entries(requests))('%s between two puts of one group commit', async (name, request) => {
  const { a, wait } = await twoStores();
  const put = async (key: string, lease = 0n) =>
    (await a.kv.put(putRequest(key, Buffer.of(1), lease))).revision;
  const { auth } = memoryAuth({
    ports: { appliedRevision: () => a.keyspace.appliedRevision, commit: () => a.replica.flushed() },
  });
  const context = serviceContext(
    { ...a, auth, serving: { refusal: () => null, onChange: () => () => {} } },
    { etcd: '3.7.3', cluster: '3.7.0', edgestore: '0.0.0' },
    1_000,
  );
  const method = allMethods(context).find((each) => each.name === name)!;
  if (method.type !== 'unary') throw new Error(`${name} is a stream`);
  await wait(a.leases.grant(7n, 60));
  await wait(put('attached', 7n));

  // The disk works only during `wait`.
  const settle = () => new Promise(setImmediate);
  const first = put('first');
  await settle();
  const response = Promise.resolve(method.handle(Buffer.from(request.finish()), new FakeCall(method)));
  await settle();
  const deleted = a.keyspace.appliedRevision;
  const [before, frame, after] = await wait(Promise.all([first, response, put('last')]));

  const bytes = (frame as Buffer).subarray(framePrefixBytes);
  const revision = Number(pb.LeaseRevokeResponse.decode(bytes).header!.revision);
  expect(revision).toBe(name === 'LeaseRevoke' ? deleted : before);
  expect(revision).toBeLessThan(after);
});
