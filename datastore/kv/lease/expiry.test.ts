import { expect, jest, test } from '@jest/globals';
import { FakeCluster } from './testing.ts';

test('a lease that has been renewed causes no search for catch-ups, which visits all peers', async () => {
  const cluster = new FakeCluster(1);
  const catchUpMs = jest.fn(() => 0);
  const { lessor } = Object.assign(cluster.at(0), { catchUpMs });
  for (const id of [1n, 2n]) await lessor.grant(id, 10);
  for (let i = 0; i < 10; i++) {
    await cluster.time.run(3_000);
    for (const id of [1n, 2n]) await lessor.keepAlive(id);
  }
  expect(catchUpMs).toHaveBeenCalledTimes(0);
  await cluster.time.run(11_000);
  expect(lessor.list()).toEqual([]);
});
