import { expect, test } from '@jest/globals';
import { silent } from '../host/log.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import type { RpcCall } from './grpc/types.ts';
import { MemoryBudget } from './memory-budget.ts';
import { SerialJobs } from './serial-jobs.ts';

test('a job waits for those of its host, even of closed connections, and for no others', async () => {
  const budget = new MemoryBudget(1_000, silent, new ManualClock());
  const callOf = (host: string) => ({ ended: false, memory: budget.open(host, () => {}) }) as RpcCall;
  const jobs = new SerialJobs();
  const first = Promise.withResolvers<void>();
  const order: string[] = [];
  const closed = callOf('a');
  void jobs.run(closed, () => first.promise);
  closed.memory.end();
  const same = jobs.run(callOf('a'), async () => order.push('same host'));
  await jobs.run(callOf('b'), async () => order.push('other host'));
  first.resolve();
  await same;
  expect(order).toEqual(['other host', 'same host']);
});
