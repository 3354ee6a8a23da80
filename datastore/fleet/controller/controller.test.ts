import { expect, test } from '@jest/globals';
import { decode } from '../../merge/codec/codec.ts';
import { verdictOf } from '../objects/health.ts';
import { decodeSiteMessage, decodeHubMessage, encodeMessage } from '../protocol/messages.ts';
import { CONTROLLER_KEY } from './controller.ts';
import { shared, SHOP, TestShop, WEB } from './testing.ts';

const WAVES = { 'edgestore.dev/waves': 'city=berlin; city=paris; *' };
const JOB = 'jobs/shop/hook';
const rolloutOf = ({ view }) => view.overview().rollouts[0];

/** What `kubectl rollout status` would make of the shared object, and its summary. */
async function shown({ fleet }, path = WEB) {
  const object = await fleet.get('hub', path);
  const { health } = verdictOf(decode(Buffer.from(JSON.stringify(object))));
  return `${health}: ${object.metadata.annotations['edgestore.dev/status']}`;
}

test('a site that is away or has scaled its copy does not keep the shared object from being ready', async () => {
  const shop = await TestShop.start();
  await shop.deploy('v1');
  await shop.fleet.disconnect('rome');
  await shop.fleet.edit('berlin', WEB, ({ spec }) => (spec.replicas = 1));
  await shop.deploy('v2');
  expect(await shown(shop)).toBe('ready: 1 ready, 1 changed, 1 away');
  await shop.deploy('bad');
  expect(await shown(shop)).toBe('progressing: 1 failing, 1 changed, 1 away');
});

test('a change that no site has got is not ready', async () => {
  const shop = await TestShop.start();
  await shop.deploy('v1');
  for (const site of shop.sites) await shop.fleet.disconnect(site);
  await shop.deploy('v2');
  expect([await shown(shop), rolloutOf(shop).phase]).toEqual(['progressing: 3 away', 'progressing']);
});

test('a write of status makes no site pull, and at rest nothing is written', async () => {
  const shop = await TestShop.start();
  const { fleet, hub } = shop;
  await shop.deploy('v1');
  const { bytes } = fleet;
  await fleet.disconnect('rome');
  await shop.settle();
  expect(await shown(shop)).toBe('ready: 2 ready, 1 away');
  const { revision } = await fleet.wait(hub.kv.txn({}));
  await fleet.run(130_000);
  expect([fleet.bytes, (await fleet.wait(hub.kv.txn({}))).revision]).toEqual([bytes, revision]);
});

test.each([
  ['Complete', 'ready: 3 ready'],
  ['Failed', 'failing: 2 ready, 1 failing'],
])('a Job that sites remove when it ends runs once; the last ends as %s', async (last, expected) => {
  const shop = await TestShop.start();
  await shop.apply(JOB, shared('batch/v1 Job', 'shop/hook', { spec: {} }));
  for (const [site, type] of [
    ['berlin', 'Complete'],
    ['paris', 'Complete'],
    ['rome', last],
  ]) {
    expect(await shown(shop, JOB)).toMatch(/^progressing/);
    await shop.fleet.edit(site, JOB, (job) => (job.status = { conditions: [{ type, status: 'True' }] }));
    await shop.fleet.set(site, JOB, null);
    await shop.settle();
  }
  expect([await shown(shop, JOB), await shop.holders(JOB)]).toEqual([expected, []]);
});

test("a status that the hub's apiserver could not read does not reach the shared object", async () => {
  const shop = await TestShop.start();
  await shop.deploy('v1');
  await shop.fleet.edit('berlin', WEB, ({ status }) => (status.availableReplicas = 'many'));
  await shop.settle();
  expect(JSON.stringify(await shop.fleet.get('hub', WEB))).not.toContain('many');
  expect(await shown(shop)).toBe('progressing: 2 ready, 1 progressing');
});

test('a bad image stops at the canary with its ConfigMap, and its correction goes through', async () => {
  const shop = await TestShop.start(WAVES);
  await shop.fleet.disconnect('rome');
  await shop.deploy('v1');
  await shop.fleet.set('hub', 'configmaps/shop/a', shared('v1 ConfigMap', 'shop/a'));
  await shop.deploy('bad');
  await shop.connect('rome');
  expect([await shop.images(), await shop.holders('configmaps/shop/a')]).toEqual(['bad v1 v1', ['berlin']]);
  expect(await shown(shop)).toBe('progressing: 1 failing, 2 waiting');
  await shop.fleet.disconnect('berlin');
  await shop.apply(
    SHOP,
    shared('v1 Namespace', 'shop', {}, { 'edgestore.dev/waves': 'city=berlin; city=rome' }),
  );
  expect([await shop.images(), rolloutOf(shop).reason]).toEqual(['bad v1 v1', '1 site is failing']);
  await shop.connect('berlin');
  await shop.deploy('v2');
  await shop.settle();
  expect([await shop.images(), await shown(shop)]).toEqual(['v2 v2 v2', 'ready: 3 ready']);
  expect(shop.view.state.objects.get(WEB).versions).toHaveLength(2);
});

test('a change waits for a canary to try it, but not for a later wave that is away', async () => {
  const shop = await TestShop.start(WAVES);
  for (const site of ['berlin', 'paris']) await shop.fleet.disconnect(site);
  await shop.deploy('v1');
  expect([await shop.images(), rolloutOf(shop).reason]).toEqual([
    '- - -',
    expect.stringContaining('no site has tried'),
  ]);
  await shop.connect('berlin');
  await shop.settle();
  expect(await shop.images()).toBe('v1 - v1');
});

test.each([
  ['city=berlni', 'no site matches the first wave, "city=berlni"'],
  ['city: berlin', 'edgestore.dev/waves: "city: berlin" is not a label selector'],
])('the mistyped waves "%s" release nothing', async (waves, reason) => {
  const shop = await TestShop.start({ 'edgestore.dev/waves': waves });
  await shop.deploy('v1');
  expect([await shop.images(), rolloutOf(shop).reason]).toEqual(['- - -', reason]);
});

test.each([
  ['49%', '-'],
  ['50%', 'v1'],
  ['1', 'v1'],
])(
  'with max-failing %s and one of two canaries failing, the rest get %s after the wait',
  async (max, image) => {
    const shop = await TestShop.start({
      'edgestore.dev/waves': 'city!=rome',
      'edgestore.dev/max-failing': max,
      'edgestore.dev/wave-wait': '1m',
      'edgestore.dev/templates': 'true',
    });
    for (const city of ['paris', 'rome']) await shop.describe(city, { city, image: 'v1' });
    await shop.deploy('${site.labels.image}');
    expect(await shop.images()).toBe('- v1 -');
    await shop.fleet.run(60_000);
    expect(await shop.images()).toBe(`- v1 ${image}`);
  },
);

test('a canary of a version that sends no reports stops a bad image too', async () => {
  const shop = await TestShop.start(WAVES);
  const connect = shop.fleet.connect.bind(shop.fleet);
  const plain = (message) => encodeMessage({ ...message, features: [] });
  shop.fleet.connect = (name) => {
    const { send, listen, close } = connect(name);
    return {
      close,
      send: (bytes) => send(plain(decodeSiteMessage(bytes))),
      listen: (onMessage, onClose) => listen((bytes) => onMessage(plain(decodeHubMessage(bytes))), onClose),
    };
  };
  await shop.connect('berlin');
  await shop.deploy('v1');
  await shop.fleet.edit(
    'berlin',
    WEB,
    ({ spec, metadata }) => ([spec.replicas, metadata.generation] = [5, 9]),
  );
  await shop.settle();
  expect(await shown(shop)).toBe('ready: 2 ready, 1 changed');
  await shop.deploy('bad');
  expect([await shop.images(), await shown(shop)]).toEqual([
    'bad v1 v1',
    'progressing: 1 failing, 2 waiting',
  ]);
});

test('a second controller waits until the key of the first has gone', async () => {
  const shop = await TestShop.start();
  const second = await shop.startController();
  await shop.settle();
  expect([...second.workers.keys()]).toEqual([]);
  await shop.fleet.wait(shop.hub.kv.txn({ writes: [{ key: CONTROLLER_KEY, value: null }] }));
  await shop.settle();
  expect([...second.workers.keys()]).toEqual(['shop']);
});

test('aggregated roles are filled through all levels, and lose the rules of a role that is deleted', async () => {
  const shop = await TestShop.start();
  const role = (name, into, body) =>
    shop.fleet.set('hub', `clusterroles/${name}`, {
      kind: 'ClusterRole',
      apiVersion: 'rbac.authorization.k8s.io/v1',
      metadata: { name, labels: { into } },
      ...(body ?? { aggregationRule: { clusterRoleSelectors: [{ matchLabels: { into: name } }] } }),
    });
  const verbs = async () =>
    (await shop.fleet.get('hub', 'clusterroles/admin')).rules.flatMap((rule) => rule.verbs);
  await role('admin', 'none');
  await role('view', 'admin');
  for (const [verb, into] of [
    ['get', 'view'],
    ['bind', 'admin'],
    ['other', 'none'],
  ])
    await role(verb, into, { rules: [{ verbs: [verb] }] });
  await shop.settle();
  expect(await verbs()).toEqual(['bind', 'get']);
  await shop.apply('clusterroles/get', null);
  expect(await verbs()).toEqual(['bind']);
});

test('a site that comes and goes does not have a large object written each time', async () => {
  const shop = await TestShop.start();
  const [{ fleet, hub }, path] = [shop, 'configmaps/shop/large'];
  await shop.apply(path, shared('v1 ConfigMap', 'shop/large', { data: { a: 'x'.repeat(400_000) } }));
  let writes = 0;
  hub.kv.watch(hub.prefix + path, (await fleet.wait(hub.kv.txn({}))).revision, () => writes++);
  for (let i = 0; i < 4; i++) {
    await shop.connect('rome');
    await fleet.disconnect('rome');
    await fleet.run(2_000);
  }
  await fleet.run(60_000);
  expect([writes, await shown(shop, path)]).toEqual([1, 'ready: 2 ready, 1 away']);
});
