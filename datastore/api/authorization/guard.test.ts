/** Checks of permissions must not pile up, however many calls ask for them. */
import { expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { TimeSlices } from '../../host/time-slices.ts';
import { FakeCall } from '../../testing/turns/lab.ts';
import { LinearizableKv } from '../../txn/linearizable-kv.ts';
import { serviceContext } from '../context.ts';
import { LeaderRequest } from '../generated/v3electionpb/v3election.ts';
import { LockRequest } from '../generated/v3lockpb/v3lock.ts';
import type { Method } from '../grpc/types.ts';
import { MemoryBudget } from '../memory-budget.ts';
import { electionService } from '../services/election.ts';
import { putRequest } from '../services/internal-requests.ts';
import { FakeBackend } from '../testing/backend.ts';
import { until } from '../testing/harness.ts';
import { checkCaller, guardMethods } from './guard.ts';

const LEASE = 5n;
const waitsForEver: Method = {
  service: 'v3lockpb.Lock',
  name: 'Lock',
  type: 'unary',
  handle: () => new Promise(() => {}),
};

/** A user who may write all keys of a lease. `visited.keys` counts how often one is checked. */
async function start(keyCount: number) {
  const backend = new FakeBackend();
  const change = backend.auth.administration;
  await change.addUser('alice', 'pw');
  await change.addRole('a');
  await change.grantPermission('a', { type: 'READWRITE', key: 'a/', end: 'a0' });
  await change.grantRole('alice', 'a');
  await change.addUser('root', null);
  await change.grantRole('root', 'root');
  await change.enable();
  const metadata = { token: await backend.auth.authenticate('alice', 'pw') };
  const [size, visited] = [{ keys: keyCount }, { keys: 0 }];
  const keys = Object.assign(new Set<string>(), {
    *[Symbol.iterator]() {
      for (let i = 0; i < size.keys; i++, visited.keys++) yield `a/${i}`;
    },
  });
  backend.leaseTable.set(LEASE, { ttl: 60, keys });
  const versions = { etcd: '3.7.3', cluster: '3.7.0', edgestore: '0' };
  const memory = new MemoryBudget(limits.client_memory_bytes, silent, nodeClock);
  const context = serviceContext(backend, versions, limits.request_bytes, new TimeSlices(nodeClock), memory);
  return {
    context,
    change,
    size,
    visited,
    open: () => Object.assign(new FakeCall(waitsForEver), { metadata }),
  };
}

test('the keys of a large lease are not checked for calls that have ended', async () => {
  const { context, visited, open } = await start(20_000);
  const call = open();
  const checks = Array.from({ length: 10 }, async () =>
    checkCaller(context, call, (caller) => caller.writesLease(LEASE)),
  );
  call.end();
  await Promise.allSettled(checks);
  expect(visited.keys).toBeLessThan(20_000);
});

test('waiting locks are checked again in later turns after a change of users', async () => {
  const { context, change, visited, open } = await start(1);
  const [lock] = guardMethods([waitsForEver], context);
  const request = Buffer.from(LockRequest.encode({ name: Buffer.from('a/lock'), lease: LEASE }).finish());
  for (let i = 0; i < 10; i++) if (lock?.type === 'unary') void lock.handle(request, open());
  visited.keys = 0;
  const inSameTurn = new Promise((resolve) => context.auth.onChange(() => resolve(visited.keys)));
  await change.addRole('other');
  expect(await inSameTurn).toBe(0);
  await until(() => visited.keys >= 10);
});

test('checks that have become short while they waited still run in time slices', async () => {
  const { context, size, open } = await start(2_000);
  const run = jest.spyOn(context.slices, 'run');
  const checks = Array.from({ length: 5 }, async () =>
    checkCaller(context, open(), (caller) => caller.writesLease(LEASE)),
  );
  size.keys = 1_000;
  await Promise.all(checks);
  expect(run).toHaveBeenCalledTimes(5);
});

test.each(['Leader', 'Observe'])('%s sends no value once the permission is revoked', async (name) => {
  const { context, change, open } = await start(1);
  await context.kv.put(putRequest('a/e/1', Buffer.of(1), 0n));
  const kv = new LinearizableKv(context.kv, {
    barrier: async () => void (await change.revokeRole('alice', 'a')),
    leaseExists: () => true,
    orderedWrites: false,
  });
  // Without the guard, whose own check may come many turns later.
  const method = electionService({ ...context, kv }).find((each) => each.name === name)!;
  const call = Object.assign(open(), { method });
  const request = Buffer.from(LeaderRequest.encode({ name: Buffer.from('a/e') }).finish());
  if (method.type === 'unary')
    await expect(method.handle(request, call)).rejects.toThrow('permission denied');
  else if (method.type === 'server_stream') {
    method.handle(request, call);
    await until(() => call.ended || call.frames > 0);
  }
  expect(call.frames).toBe(0);
});
