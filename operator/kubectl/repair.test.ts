import { expect, test } from '@jest/globals';
import type { EdgeStoreStatus } from '../resource/status.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { FakeApiserver, notFound } from '../runtime/testing.ts';
import { edgestore } from '../testing.ts';
import { repairReplica } from './repair.ts';

/** @param ready whether each replica is ready; null: its volume is being replaced */
function setUp(...ready: readonly (boolean | null)[]) {
  const api = new FakeApiserver();
  const replicaStatus = ready.map((_, slot) => ({ name: `shop-${slot}`, ready: true, volume: `v${slot}` }));
  const pods = ready.map((is, slot) => ({
    metadata: { name: `shop-${slot}` },
    status: { conditions: [{ type: 'Ready', status: is === false ? 'False' : 'True' }] },
  }));
  const claims = ready.map((is, slot) => ({
    metadata: { name: `data-shop-${slot}`, uid: is === null ? 'new' : `v${slot}` },
  }));
  const status = { replicaStatus };
  api.answer = ({ method, path }) => {
    if (path.endsWith('/edgestores/shop'))
      return edgestore({}, status as unknown as EdgeStoreStatus) as unknown as KubeObject;
    if (method === 'GET') return { metadata: { name: '' }, items: path.endsWith('/pods') ? pods : claims };
    if (path.endsWith('/pods/shop-1')) throw notFound();
    return { metadata: { name: '' } };
  };
  return {
    status,
    repair: (pod: string, force = false) => repairReplica(api, 'edge', pod, force),
    deleted: () => api.calls.filter(({ method }) => method === 'DELETE').map(({ path }) => path),
  };
}

test('deletes the claim and the pod, also if there is no pod', async () => {
  const { repair, deleted } = setUp(true, false);
  expect(await repair('shop-1')).toContain('copies its data from shop-0');
  expect(deleted()).toEqual([
    '/api/v1/namespaces/edge/persistentvolumeclaims/data-shop-1',
    '/api/v1/namespaces/edge/pods/shop-1',
  ]);
});

test('refuses to delete the last data, or a replica that is ready', async () => {
  await expect(setUp(false, false).repair('shop-1', true)).rejects.toThrow('would be lost');
  // The status does not show yet that the other volume has just been replaced.
  await expect(setUp(null, true).repair('shop-1', true)).rejects.toThrow('would be lost');
  const { repair, deleted } = setUp(true, true);
  await expect(repair('shop-1')).rejects.toThrow('shop-1 is ready');
  await expect(repair('shop')).rejects.toThrow('not the name of a replica');
  expect(deleted()).toEqual([]);
  await repair('shop-1', true);
  expect(deleted()).toHaveLength(2);
});

test('refuses to delete the only volume that the witness names', async () => {
  const { repair, status } = setUp(true, true);
  Object.assign(status, { voters: ['shop-0', 'shop-1'], witness: { inSync: ['shop-0'] } });
  await expect(repair('shop-0', true)).rejects.toThrow('the witness lets only shop-0 go on');
  expect(await repair('shop-1', true)).toContain('deleted shop-1');
});
