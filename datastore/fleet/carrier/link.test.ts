import { expect, test } from '@jest/globals';
import { orderTakeover, readLosses } from '../gateway/hub-keys.ts';
import { forgetting } from '../hub/sites.ts';
import { FLEET_PREFIX } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import { TestFleet } from '../testing.ts';

const [MAP, AT_HUB, SHARED] = ['shop', 'berlin--shop', 'fleet--shop'].map((space) => `configmaps/${space}/m`);
const map = (namespace, data, metadata = {}) => ({
  kind: 'ConfigMap',
  apiVersion: 'v1',
  metadata: { name: 'm', namespace, uid: namespace, ...metadata },
  data,
});

/** With a second store, which can take Berlin's place. */
async function linked() {
  const fleet = await TestFleet.start('berlin', 'spare');
  fleet.links.get('spare').stop();
  await fleet.set('berlin', MAP, map('shop', { a: '1' }));
  await fleet.run(1_000);
  const kv = fleet.kv.bind(fleet);
  const carry = async (replica, store) => {
    fleet.links.get('berlin').stop();
    await fleet.run(100);
    fleet.kv = (at) => (at === 'berlin' ? store : kv(at));
    fleet.startLink('berlin', replica);
    await fleet.run(1_000);
  };
  const copy = async (from, to) => {
    const { entries } = await fleet.wait(kv(from).list('/', 'values'));
    await fleet.wait(kv(to).txn({ writes: entries }));
  };
  const takeOver = () => fleet.wait(orderTakeover(kv('hub'), 'berlin'));
  return { fleet, kv, carry, copy, takeOver };
}

const refusing = (kv, start) => ({
  ...kv,
  txn: (txn) =>
    txn.writes?.some(({ key }) => key.startsWith(start)) ? Promise.reject(new Error('no')) : kv.txn(txn),
});

test('a replica that returns with an open round sees what its successor has pushed', async () => {
  const { fleet, kv, carry, copy, takeOver } = await linked();
  await copy('berlin', 'spare');
  await carry('A', refusing(kv('berlin'), `${FLEET_PREFIX}done/`));
  await fleet.edit('berlin', MAP, ({ data }) => (data.a = '2'));
  await fleet.run(200);
  await takeOver();
  await carry('B', kv('spare'));
  await fleet.edit('spare', MAP, ({ data }) => (data.b = '1'));
  await fleet.run(200);
  await takeOver();
  await carry('A', kv('berlin'));
  expect((await fleet.get('berlin', MAP)).data).toEqual({ a: '2', b: '1' });
});

test('a replaced site waits an hour in which it reaches the hub, and then gets its objects', async () => {
  const { fleet, kv, carry } = await linked();
  await carry('B', kv('spare'));
  await fleet.disconnect('berlin');
  await fleet.run(fleetLimits.takeover_ms);
  await fleet.reconnect('berlin');
  expect(fleet.links.get('berlin').state.state).toBe('waiting');
  await fleet.run(fleetLimits.takeover_ms);
  expect(await fleet.get('spare', MAP)).toEqual(map('shop', { a: '1' }));
});

test('a key is pulled again when its base is deleted by another replica', async () => {
  const { fleet, kv } = await linked();
  const [base] = (await fleet.wait(kv('berlin').list(`${FLEET_PREFIX}base/`, 'keys'))).entries;
  // So arrives a round that a restored hub has forgotten.
  await fleet.wait(
    kv('berlin').txn({ writes: [base.key, `/registry/${MAP}`].map((key) => ({ key, value: null })) }),
  );
  await fleet.run(1_000);
  expect(await fleet.get('berlin', MAP)).toEqual(map('shop', { a: '1' }));
});

test("an object that the site's store does not take is named, and the others cross", async () => {
  const { fleet, kv, carry } = await linked();
  await fleet.disconnect('berlin');
  await fleet.edit('hub', AT_HUB, ({ data }) => (data.a = '2'));
  await fleet.set('hub', 'configmaps/berlin--shop/n', map('berlin--shop', {}, { name: 'n' }));
  fleet.cut.clear();
  await carry('A', refusing(kv('berlin'), `/registry/${MAP}`));
  expect(await fleet.get('berlin', 'configmaps/shop/n')).not.toBeNull();
  expect(fleet.gateway.linked.get('berlin').status.refused).toEqual([
    { key: `own/${MAP}`, reason: "the site's store: no" },
  ]);
});

test('a shared object that returns while its copy is still terminating gets a new copy', async () => {
  const { fleet } = await linked();
  await fleet.edit('berlin', MAP, ({ metadata }) => (metadata.finalizers = ['example.com/a']));
  for (const object of [map('fleet--shop', { a: '2' }), null, map('fleet--shop', { a: '3' })]) {
    await fleet.set('hub', SHARED, object);
    await fleet.run(500);
  }
  await fleet.set('berlin', MAP, null);
  await fleet.run(500);
  expect((await fleet.get('hub', AT_HUB)).data).toEqual({ a: '3' });
});

test('a shared Pod that is created again during a cut runs again', async () => {
  const { fleet } = await linked();
  const pod = (uid) => ({
    kind: 'Pod',
    apiVersion: 'v1',
    metadata: { name: 'p', namespace: 'fleet--shop', uid },
  });
  await fleet.set('hub', 'pods/fleet--shop/p', pod('1'));
  await fleet.run(500);
  await fleet.disconnect('berlin');
  await fleet.edit('berlin', 'pods/shop/p', (copy) => (copy.status = { phase: 'Succeeded' }));
  await fleet.set('hub', 'pods/fleet--shop/p', pod('2'));
  await fleet.reconnect('berlin');
  expect(await fleet.get('berlin', 'pods/shop/p')).toEqual({
    ...pod(),
    metadata: expect.objectContaining({ namespace: 'shop' }),
  });
});

test('large objects and long lists of lost fields cross in several rounds', async () => {
  const { fleet, kv } = await linked();
  const names = Array.from({ length: 32 }, (_, i) => `m${i}`);
  const setAll = async (at, namespace, value) => {
    const data = Object.fromEntries(Array.from({ length: 16 }, (_, i) => [`${i}${'€'.repeat(400)}`, value]));
    for (const name of names)
      await fleet.set(at, `configmaps/${namespace}/${name}`, map(namespace, data, { name, uid: name }));
  };
  await setAll('berlin', 'shop', 'base');
  await fleet.run(1_000);
  await fleet.disconnect('berlin');
  await setAll('berlin', 'shop', 'site');
  await setAll('hub', 'berlin--shop', 'hub');
  await fleet.reconnect('berlin');
  expect(await fleet.wait(readLosses(kv('hub'), 'berlin'))).toHaveLength(names.length);
});

test('a site that misses the end of a definition at the hub, and its return, keeps its objects', async () => {
  const { fleet } = await linked();
  const path = 'apiextensions.k8s.io/customresourcedefinitions/things.example.com';
  const definition = {
    kind: 'CustomResourceDefinition',
    apiVersion: 'apiextensions.k8s.io/v1',
    metadata: { name: 'things.example.com', uid: 'd' },
    spec: { group: 'example.com', names: { plural: 'things', kind: 'Thing' }, versions: [{ name: 'v1' }] },
  };
  await fleet.set('hub', path, definition);
  await fleet.set('berlin', 'example.com/things/t', {
    kind: 'Thing',
    apiVersion: 'example.com/v1',
    metadata: { name: 't', uid: 't' },
  });
  await fleet.run();
  expect(await fleet.get('hub', 'example.com/things/berlin--t')).not.toBeNull();
  await fleet.disconnect('berlin');
  for (const ended of ['example.com/things/berlin--t', path]) await fleet.set('hub', ended, null);
  await fleet.set('hub', path, definition);
  await fleet.reconnect('berlin');
  expect(await fleet.get('hub', 'example.com/things/berlin--t')).not.toBeNull();
});

test('an object of a megabyte crosses both ways', async () => {
  const { fleet } = await linked();
  await fleet.edit('berlin', MAP, ({ data }) => (data.large = 'x'.repeat(1_000_000)));
  await fleet.run(500);
  await fleet.edit('hub', AT_HUB, ({ data }) => (data.a = String(data.large.length)));
  await fleet.run(500);
  expect((await fleet.get('berlin', MAP)).data.a).toBe('1000000');
});

test.each([
  ['a later version', 'ConfigMap', {}, '2'],
  ['a later object', 'ConfigMap', { uid: 'other', creationTimestamp: '2031-01-01T00:00:00Z' }, '2'],
  ['an earlier object', 'ConfigMap', { uid: 'other', creationTimestamp: '2029-01-01T00:00:00Z' }, '1'],
  ['a Pod that would run again', 'Pod', { uid: 'other', creationTimestamp: '2031-01-01T00:00:00Z' }, '1'],
])('a hub that has forgotten a site shares %s', async (_, kind, changes, expected) => {
  const fleet = await TestFleet.start('berlin');
  const [shared, copy] = ['fleet--shop', 'shop'].map((space) => `${kind.toLowerCase()}s/${space}/m`);
  const version = (v, more) => ({
    ...map('fleet--shop', undefined, { creationTimestamp: '2030-01-01T00:00:00Z', labels: { v }, ...more }),
    kind,
  });
  await fleet.set('hub', shared, version('1'));
  await fleet.run(1_000);
  const { uid } = (await fleet.get('berlin', copy)).metadata;
  await fleet.disconnect('berlin');
  await fleet.wait(fleet.kv('hub').txn({ writes: forgetting('berlin') }));
  await fleet.set('hub', shared, version('2', changes));
  await fleet.reconnect('berlin');
  expect((await fleet.get('berlin', copy)).metadata).toMatchObject({ uid, labels: { v: expected } });
});
