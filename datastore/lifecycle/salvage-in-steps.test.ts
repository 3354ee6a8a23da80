/** The salvage of large objects does not block the replica. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { removing } from '../membership/configuration.ts';
import { Merger } from '../merge/merger.ts';
import { configMap, SalvageCluster } from '../testing/salvage-cluster.ts';
import { LONG_TEXT as text, slowDownDecoding } from '../testing/slow-decoding.ts';

afterEach(() => void jest.restoreAllMocks());

test.each([
  ['when they meet', false],
  ['in the snapshot of the directory', true],
])('large siblings %s are merged in steps', async (_, inSnapshot) => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, configMap({ text }));
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(0, configMap({ text, a: '1' }));
  await cluster.write(inSnapshot ? 1 : 2, configMap({ text, b: '1' }));
  if (inSnapshot) {
    for (const from of [0, 1]) await cluster.pull(cluster.stores[2]!, cluster.stores[from]!);
    await cluster.wait(cluster.stores[2]!.maintenance.defragment());
  }
  await cluster.evict();
  await cluster.joinAgain();
  const decoded = slowDownDecoding(cluster.clock);
  await cluster.salvage();
  expect(decoded.inTurnMax).toBe(1);
  await cluster.serve();
  expect(cluster.data()).toEqual({ text, a: '1', b: '1' });
});

/** Only r2 holds a large object, and its log has been retired. */
async function withRetiredLog(): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(2, configMap({ text, more: text }));
  await cluster.evict();
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(8, 0, 1);
  expect(cluster.stores[0]!.replica.logs.retired.size).toBe(1);
  return cluster;
}

test('the metadata of a large object that is created again is computed in steps', async () => {
  const cluster = await withRetiredLog();
  const atOnce = jest.spyOn(Merger.prototype, 'metadataForWrite');
  await cluster.returnWithOldDisk();
  expect(atOnce.mock.calls.length).toBe(0);
  expect(cluster.data()).toEqual({ text, more: text });
});

test('an error while the metadata of a salvaged object is computed does not end the replica', async () => {
  const cluster = await withRetiredLog();
  const inSteps = jest.spyOn(Merger.prototype, 'metadataForWriteInSteps').mockImplementation(() => {
    throw new RangeError('Array buffer allocation failed');
  });
  await cluster.returnWithOldDisk();
  expect(inSteps).toHaveBeenCalled();
  expect([cluster.failures, cluster.data()]).toEqual([[], { text, more: text }]);
});
