import { expect, test } from '@jest/globals';
import { shared, SHOP, SITES, TestShop } from '../controller/testing.ts';
import { holdOf } from './hold.ts';
import { SHARE_POLICY } from './publisher.ts';

const ALL = ['berlin', 'paris', 'rome'];
const BANK = 'secrets/shop/bank';
const bank = (annotations) => shared('v1 Secret', 'shop/bank', { data: { key: btoa('k') } }, annotations);
const problemsOf = ({ view }) =>
  view.overview().rollouts.flatMap(({ objects }) => objects.flatMap(({ problem }) => problem || []));

async function restartGateway(shop, meanwhile = async () => {}) {
  shop.fleet.gateway.stop('restart');
  await meanwhile();
  await shop.fleet.startGateway();
  for (const site of ALL) await shop.connect(site);
}

test("a namespace's selector limits its objects and the rest of its chart; Helm's records stay", async () => {
  const shop = await TestShop.start({ [SITES]: 'city=paris' });
  const ofChart = { 'meta.helm.sh/release-namespace': 'shop' };
  const cases = [
    [BANK, bank(), ['paris']],
    ['secrets/shop/both', shared('v1 Secret', 'shop/both', {}, { [SITES]: 'city=rome' }), []],
    ['secrets/shop/own', shared('v1 Secret', 'shop/own', {}, { [SITES]: undefined }), []],
    ['secrets/shop/sh.helm.release.v1.a.v1', shared('v1 Secret', 'shop/sh.helm.release.v1.a.v1'), []],
    ['clusterroles/a', shared('rbac.authorization.k8s.io/v1 ClusterRole', 'a', {}, ofChart), ['paris']],
    ['configmaps/kube-system/a', shared('v1 ConfigMap', 'kube-system/a', {}, ofChart), ['paris']],
    ['configmaps/kube-system/b', shared('v1 ConfigMap', 'kube-system/b'), ALL],
  ];
  for (const [path, object] of cases) await shop.fleet.set('hub', path, object);
  await shop.settle();
  for (const [path, , sites] of cases) expect([path, await shop.holders(path)]).toEqual([path, sites]);
  await shop.apply(SHOP, null);
  expect([await shop.holders(BANK), await shop.holders('clusterroles/a')]).toEqual([[], []]);
});

test('a malformed selector neither spreads nor withdraws an object', async () => {
  const shop = await TestShop.start({ [SITES]: 'city=paris' });
  await shop.apply(BANK, bank());
  await shop.apply(SHOP, shared('v1 Namespace', 'shop', {}, { [SITES]: 'city: paris' }));
  expect(await shop.holders(BANK)).toEqual(['paris']);
  expect(problemsOf(shop)).toEqual([`at the hub its annotation ${SITES} is not a label selector`]);
});

test('a Secret does not spread while the correction of its selector waits for a wave', async () => {
  const shop = await TestShop.start({ 'edgestore.dev/waves': 'city=berlin' });
  await shop.fleet.disconnect('rome');
  await shop.apply(BANK, bank());
  await shop.deploy('bad');
  await shop.apply(BANK, bank({ [SITES]: 'city!=rome' }));
  await shop.connect('rome');
  expect(await shop.holders(BANK)).toEqual(['berlin', 'paris']);
});

test('an annotation from before the right to share was checked shares nothing', async () => {
  const shop = await TestShop.start();
  await restartGateway(shop, async () => {
    await shop.fleet.set('hub', BANK, bank());
    await shop.fleet.set('hub', `validatingadmissionpolicybindings/${SHARE_POLICY}`, {});
  });
  expect(await shop.holders(BANK)).toEqual([]);
  expect(problemsOf(shop)).toEqual([expect.stringContaining('before the hub checked the right to share')]);
  await shop.apply(BANK, bank());
  expect(await shop.holders(BANK)).toEqual(ALL);
});

test('a gateway catches up with what was changed and deleted while none ran', async () => {
  const shop = await TestShop.start();
  await shop.apply(BANK, bank());
  await restartGateway(shop, async () => {
    await shop.fleet.set('hub', BANK, null);
    await shop.deploy('v1');
  });
  expect([await shop.holders(BANK), await shop.images()]).toEqual([[], 'v1 v1 v1']);
});

test('an application moves from fleet--shop to shop without losing its copies', async () => {
  const shop = await TestShop.start();
  await shop.apply('secrets/fleet--shop/bank', shared('v1 Secret', 'fleet--shop/bank'));
  const { uid } = (await shop.fleet.get('rome', BANK)).metadata;
  await shop.apply(BANK, bank());
  await shop.apply('secrets/fleet--shop/bank', null);
  expect(await shop.fleet.get('rome', BANK)).toMatchObject({ metadata: { uid }, data: { key: btoa('k') } });
});

test('a kind that becomes local leaves the hub, stays at the sites, and is listed if it is shared', async () => {
  const shop = await TestShop.start();
  await shop.apply(BANK, bank());
  expect(await shop.fleet.get('hub', 'secrets/rome--shop/bank')).not.toBeNull();
  shop.fleet.localResources = ['secrets'];
  await restartGateway(shop);
  expect(await shop.fleet.get('hub', 'secrets/rome--shop/bank')).toBeNull();
  expect(await shop.holders(BANK)).toEqual(ALL);
  expect(problemsOf(shop)).toEqual(['objects of this kind are not delivered to sites']);
});

test("a site's name and labels stand in strings as text; a missing label is refused by name", async () => {
  const shop = await TestShop.start();
  const [path, data] = [
    'configmaps/shop/a',
    { till: '${site.labels.till}', text: '${site.name} $${site.name} ${HOME}' },
  ];
  const dataOfCopies = async () => (await shop.copies(path)).map((copy) => copy.data);
  await shop.describe('berlin', { till: '007' });
  await shop.apply(path, shared('v1 ConfigMap', 'shop/a', { data }));
  expect(await dataOfCopies()).toEqual([data, data, data]);
  await shop.apply(SHOP, shared('v1 Namespace', 'shop', {}, { 'edgestore.dev/templates': 'true' }));
  expect(await dataOfCopies()).toEqual([{ till: '007', text: 'berlin ${site.name} ${HOME}' }, data, data]);
  expect(shop.view.overview().rollouts[0].sites[1].copies).toEqual([
    {
      object: path,
      state: 'failing',
      message: 'the site has no label till, which ${site.labels.till} needs',
    },
  ]);
  await shop.describe('berlin', { till: 'true' });
  await shop.describe('paris', { till: '1e3' });
  expect((await dataOfCopies()).map(({ till }) => till)).toEqual(['true', '1e3', data.till]);
});

test('a paused site gets no change and no deletion, also after it connects again', async () => {
  const shop = await TestShop.start();
  await shop.apply(BANK, bank());
  await shop.deploy('v1');
  await shop.describe('rome', {}, { paused: true });
  await shop.apply(BANK, null);
  await shop.deploy('v2');
  await shop.connect('rome');
  expect([await shop.images(), await shop.holders(BANK)]).toEqual(['v2 v2 v1', ['rome']]);
  expect(shop.view.overview().rollouts[0]).toMatchObject({ phase: 'complete', summary: '2 ready, 1 held' });
  expect(shop.fleet.gateway.linked.get('rome').status.refused).toEqual([]);
  await shop.fleet.edit('hub', 'edgestore.dev/edgesites/rome', (site) => (site.spec = {}));
  await shop.settle();
  expect([await shop.images(), await shop.holders(BANK)]).toEqual(['v2 v2 v2', []]);
});

test.each([
  ['2030-07-06T19:59Z', false],
  ['2030-07-06T20:00Z', true],
  ['2030-07-07T01:59Z', true],
  ['2030-07-07T02:00Z', false],
  ['2030-07-06T01:00Z', false],
  ['2030-07-07T20:00Z', false],
  ['2030-01-05T20:30Z', false],
  ['2030-01-05T21:00Z', true],
])('a window on Saturday night in Berlin: at %s it is open: %s', (time, isOpen) => {
  const maintenanceWindow = { start: '22:00', end: '04:00', days: ['Sat'], timeZone: 'Europe/Berlin' };
  expect(holdOf({ maintenanceWindow }, Date.parse(time)) === '').toBe(isOpen);
});

test('a window in an unknown time zone stays closed, and says why', () => {
  const maintenanceWindow = { start: '00:00', end: '00:00', timeZone: 'Europe/Berln' };
  expect(holdOf({ maintenanceWindow }, 0)).toContain('Europe/Berln');
});

test('a pod names its node as the hub does, also one that an earlier gateway has written', async () => {
  const shop = await TestShop.start();
  const [atSite, atHub] = ['pods/shop/a', 'pods/rome--shop/a'];
  const nodes = async () => [
    (await shop.fleet.get('hub', atHub)).spec.nodeName,
    (await shop.fleet.get('rome', atSite)).spec.nodeName,
  ];
  await shop.fleet.set('rome', atSite, shared('v1 Pod', 'shop/a', { spec: { nodeName: 'n1' } }));
  await shop.settle();
  expect(await nodes()).toEqual(['rome--n1', 'n1']);
  await restartGateway(shop, () => shop.fleet.edit('hub', atHub, ({ spec }) => (spec.nodeName = 'n1')));
  expect(await nodes()).toEqual(['rome--n1', 'n1']);
});
