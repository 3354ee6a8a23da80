import { afterEach, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { FakeCall } from '../../testing/fake-call.ts';
import { LinearizableKv } from '../../kv/txn/linearizable-kv.ts';
import { serviceContext } from '../context.ts';
import { LeaderRequest } from '../generated/v3electionpb/v3election.ts';
import { electionService } from '../services/election.ts';
import { putRequest } from '../services/internal-requests.ts';
import { TestBackend } from '../testing/backend.ts';
import { until } from '../testing/harness.ts';

const stops: (() => Promise<void>)[] = [];
afterEach(() => stops.pop()?.());

/** A user who may use the keys under `a/`. */
async function start() {
  const backend = await TestBackend.open();
  stops.push(() => backend.store.stop());
  const change = backend.auth.administration;
  await change.addUser('alice', 'pw');
  await change.addRole('a');
  await change.grantPermission('a', { type: 'READWRITE', key: 'a/', end: 'a0' });
  await change.grantRole('alice', 'a');
  await change.addUser('root', null);
  await change.grantRole('root', 'root');
  await change.enable();
  const metadata = { token: await backend.auth.authenticate('alice', 'pw') };
  const versions = { etcd: '3.7.3', cluster: '3.7.0', edgestore: '0' };
  const context = serviceContext(backend, versions, limits.request_bytes);
  return { context, change, metadata };
}

test.each(['Leader', 'Observe'])('%s sends no value once the permission is revoked', async (name) => {
  const { context, change, metadata } = await start();
  await context.kv.put(putRequest('a/e/1', Buffer.of(1), 0n));
  const kv = new LinearizableKv(context.kv, {
    barrier: async () => void (await change.revokeRole('alice', 'a')),
    leaseExists: () => true,
    orderedWrites: false,
  });
  // Without the guard, whose own check may come later.
  const method = electionService({ ...context, kv }).find((each) => each.name === name)!;
  const call = Object.assign(new FakeCall(method), { metadata });
  const request = Buffer.from(LeaderRequest.encode({ name: Buffer.from('a/e') }).finish());
  if (method.type === 'unary')
    await expect(method.handle(request, call)).rejects.toThrow('permission denied');
  else if (method.type === 'server_stream') {
    void method.handle(request, call);
    await until(() => call.ended || call.frames > 0);
  }
  expect(call.frames).toBe(0);
});
