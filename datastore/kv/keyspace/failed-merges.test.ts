/** A defect in decoding or merging must not keep a replica from applying the writes of its peers. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { checks } from '../../merge/checks/checks.ts';
import { ValueBudget } from '../../merge/codec/value-budget.ts';
import type { Write } from '../../replication/types.ts';
import { configMap, MAP, put, SalvageCluster } from '../../testing/salvage-cluster.ts';

afterEach(() => void jest.restoreAllMocks());

function fail(): never {
  throw new TypeError('a defect');
}
const defects = {
  merging: () => jest.spyOn(checks, 'one-controller').mockImplementation(fail),
  decoding: () => jest.spyOn(ValueBudget.prototype, 'spend').mockImplementation(fail),
};

/** r0 has changed the key `a`. r1 has written later, without knowing that. */
async function withConcurrent(later: Write): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, configMap({ a: '0', b: '0' }));
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(0, configMap({ a: '1', b: '0' }));
  await cluster.raiseStamps(1, 4);
  await cluster.write(1, later, put('other', 'arrives'));
  return cluster;
}

test.each([
  ['merging', 'u'],
  ['decoding', 'u'],
  ['decoding', 'another uid'],
] as const)('if %s throws, the later write wins everywhere (%s)', async (defect, uid) => {
  const later = configMap({ a: '0', b: '1' }, uid);
  const cluster = await withConcurrent(later);
  defects[defect]();
  await cluster.exchange(6, 0, 1, 2);
  expect(cluster.failures).toEqual([]);
  expect(cluster.get(MAP)).toBe(Buffer.from(later.value!).toString());
  expect(cluster.get('other')).toBe('arrives');
  for (const { conflicts, keyspace } of cluster.stores) {
    expect(conflicts.entries).toMatchObject([{ key: MAP, rule: 'failed' }]);
    expect(keyspace.siblings!.size).toBe(0);
  }
});

test('if merging throws at only one replica, the merge record makes the values equal', async () => {
  const cluster = await withConcurrent(configMap({ a: '0', b: '1' }));
  const defect = defects.merging();
  await cluster.pull(cluster.stores[0]!, cluster.stores[1]!);
  defect.mockRestore();
  await cluster.exchange(6, 0, 1, 2);
  expect(cluster.failures).toEqual([]);
  expect(cluster.data()).toEqual({ a: '1', b: '1' });
});
