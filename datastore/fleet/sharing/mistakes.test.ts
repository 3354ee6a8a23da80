/** Mistakes at the hub, and their corrections, that must cost the sites nothing. */
import { expect, test } from '@jest/globals';
import { shared, SHOP, SITES, TestShop } from '../controller/testing.ts';
import type { Json } from '../testing.ts';

const ALL = ['berlin', 'paris', 'rome'];
const DB = 'statefulsets/shop/db';
const ROLE = 'clusterroles/till';

/** Kubernetes deletes its claims with it. */
function database(namespace: string, uid = 'first'): Json {
  const object = shared('apps/v1 StatefulSet', `${namespace}/db`, {
    spec: {
      selector: { matchLabels: { app: uid } },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' },
    },
  });
  return { ...object, metadata: { ...(object['metadata'] as Json), uid } };
}

const roleOf = (application: string): Json =>
  shared('rbac.authorization.k8s.io/v1 ClusterRole', 'till', {}, { 'edgestore.dev/part-of': application });

const problemsOf = ({ view }: TestShop): string[] =>
  view.overview().rollouts.flatMap(({ objects }) => objects.flatMap(({ problem }) => problem || []));

test('a canary that falls into a later wave keeps its data, also if the name was once deleted', async () => {
  const shop = await TestShop.start({ 'edgestore.dev/waves': 'city=berlin' });
  await shop.apply(DB, database('shop'));
  await shop.apply(DB, null);
  await shop.apply(DB, database('shop', 'second'));
  await shop.describe('berlin', { city: 'berlni' });
  expect(await shop.holders(DB)).toEqual(['berlin']);
});

test('the earlier deletion of a namesake does not let a deleted namespace take data', async () => {
  const shop = await TestShop.start();
  const old = 'namespaces/fleet--shop';
  await shop.apply(old, shared('v1 Namespace', 'fleet--shop'));
  await shop.apply('statefulsets/fleet--shop/db', database('fleet--shop'));
  await shop.apply(DB, database('shop'));
  await shop.apply(DB, null);
  await shop.fleet.edit('hub', old, ({ metadata }) => (metadata.deletionTimestamp = '2030-01-01T00:00:00Z'));
  await shop.settle();
  expect(await shop.holders(DB)).toEqual(ALL);
});

test('a site that has missed --cascade=orphan does not delete the claims of the StatefulSet it replaces', async () => {
  const shop = await TestShop.start();
  const { fleet } = shop;
  await shop.apply(DB, database('shop'));
  await fleet.disconnect('rome');
  await fleet.edit('hub', DB, ({ metadata }) =>
    Object.assign(metadata, { deletionTimestamp: '2030-01-01T00:00:00Z', finalizers: ['orphan'] }),
  );
  await shop.settle();
  await shop.apply(DB, database('shop', 'second'));
  await shop.connect('rome');
  expect(await shop.copies(DB)).toMatchObject(ALL.map(() => ({ metadata: { finalizers: ['orphan'] } })));
  // The garbage collector has released the claims.
  await fleet.set('rome', DB, null);
  await shop.settle();
  expect(await fleet.get('rome', DB)).toMatchObject({
    spec: { selector: { matchLabels: { app: 'second' } } },
  });
});

test('a mistyped part-of neither withdraws nor spreads an object, and nor does its correction', async () => {
  const shop = await TestShop.start({ [SITES]: 'city!=rome', 'edgestore.dev/waves': 'city=berlin' });
  await shop.apply(ROLE, roleOf('shop'));
  await shop.deploy('bad');
  await shop.apply(ROLE, roleOf('shpo'));
  expect(await shop.holders(ROLE)).toEqual(['berlin', 'paris']);
  expect(problemsOf(shop)).toEqual(['edgestore.dev/part-of names no shared namespace']);
  await shop.apply(ROLE, roleOf('shop'));
  expect([await shop.holders(ROLE), problemsOf(shop)]).toEqual([['berlin', 'paris'], []]);
});

test('an object that comes before its namespace in the manifests is delivered with it', async () => {
  const shop = await TestShop.start();
  await shop.apply(ROLE, roleOf('pay'));
  await shop.apply('namespaces/pay', shared('v1 Namespace', 'pay', {}, { [SITES]: 'city=paris' }));
  expect([await shop.holders(ROLE), problemsOf(shop)]).toEqual([['paris'], []]);
});

test('an object that joins an application stays at the sites of its later waves', async () => {
  const shop = await TestShop.start({ 'edgestore.dev/waves': 'city=berlin' });
  await shop.deploy('bad');
  await shop.apply(ROLE, shared('rbac.authorization.k8s.io/v1 ClusterRole', 'till'));
  await shop.apply(ROLE, roleOf('shop'));
  expect(await shop.holders(ROLE)).toEqual(ALL);
});

test('a rollout is not complete if its namespace was created again without being shared', async () => {
  const shop = await TestShop.start();
  await shop.apply(SHOP, null);
  await shop.apply(SHOP, shared('v1 Namespace', 'shop', {}, { [SITES]: undefined }));
  await shop.deploy('v1');
  expect([await shop.images(), shop.view.overview().rollouts[0].phase]).toEqual(['- - -', 'stopped']);
  expect(problemsOf(shop)).toEqual(['the namespace shop is deleted, or no longer shared']);
});

test('what a deleted namespace has left behind does not spread with the next one of its name', async () => {
  const shop = await TestShop.start({ [SITES]: 'city=paris' });
  await shop.apply(ROLE, roleOf('shop'));
  await shop.apply(SHOP, null);
  await shop.apply(SHOP, shared('v1 Namespace', 'shop'));
  expect(await shop.holders(ROLE)).toEqual(['paris']);
  expect(problemsOf(shop)).toEqual([expect.stringContaining('only to the sites of that one (city=paris)')]);
  await shop.apply(ROLE, null);
  await shop.apply(ROLE, roleOf('shop'));
  expect([await shop.holders(ROLE), problemsOf(shop)]).toEqual([ALL, []]);
});

test('a mistyped label takes the Secrets of the hub from a site, but not one that the site has filled', async () => {
  const shop = await TestShop.start({ [SITES]: 'city=paris' });
  await shop.apply('secrets/shop/password', shared('v1 Secret', 'shop/password', { data: { key: 'aHVi' } }));
  await shop.apply('secrets/shop/ca', shared('v1 Secret', 'shop/ca', { data: { key: '' } }));
  await shop.fleet.edit('paris', 'secrets/shop/ca', (secret) => (secret.data = { key: 'c2l0ZQ==' }));
  await shop.describe('paris', { city: 'pairs' });
  expect(await shop.holders('secrets/shop/password')).toEqual([]);
  expect(await shop.fleet.get('paris', 'secrets/shop/ca')).toMatchObject({ data: { key: 'c2l0ZQ==' } });
});
