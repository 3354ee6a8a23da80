import { expect, test } from '@jest/globals';
import { shared, SHOP, SITES, TestShop, WEB } from '../../fleet/controller/testing.ts';
import { printDifferences, resetCopies, withdrawCopies } from './copies.ts';
import { parseFleetArguments } from './flags.ts';
import { followRollout, undoRollout } from './rollout.ts';

const ALL = ['berlin', 'paris', 'rome'];
const SALES = 'example.com/databases/shop/sales';
const MAP = 'configmaps/shop/a';
const sales = (sites) => shared('example.com/v1 Database', 'shop/sales', {}, { [SITES]: sites });

/** Runs a command in simulated time. @returns its exit code and its output */
async function run({ fleet, hub, view }, command, ...args) {
  const until = async (isDone) => {
    for (let i = 0; i < 60; i++) {
      if (await isDone()) return true;
      await new Promise((resolve) => hub.clock.after(250, resolve));
    }
    return false;
  };
  const [{ values, positionals: words }, lines] = [parseFleetArguments(args), []];
  const code = await fleet.wait(
    command({ hub, view, until }, { values, words, print: (line) => lines.push(line) }),
  );
  return [code, lines.join('\n')];
}

async function withDatabases() {
  const shop = await TestShop.start();
  const spec = {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Database', plural: 'databases' },
    versions: [{ name: 'v1' }],
  };
  const name = 'databases.example.com';
  await shop.apply(
    `apiextensions.k8s.io/customresourcedefinitions/${name}`,
    shared('apiextensions.k8s.io/v1 CustomResourceDefinition', name, { spec }),
  );
  await shop.deploy('v1');
  return shop;
}

test('a bad image stops at the canary and is undone, while a site that is away keeps its fix', async () => {
  const shop = await TestShop.start({ 'edgestore.dev/waves': 'city=berlin' });
  await shop.deploy('v1');
  await expect(run(shop, undoRollout, 'shop')).rejects.toThrow('no earlier rollout of shop');
  await shop.fleet.disconnect('rome');
  await shop.fleet.edit('rome', WEB, ({ spec }) => (spec.template.spec.containers[0].image = 'fix'));
  await shop.deploy('bad');
  const [code, text] = await run(shop, followRollout, 'shop');
  expect(code).toBe(1);
  expect(text).toContain('berlin  failing  deployments/shop/web  pod web-1: ImagePullBackOff\n\nAway: rome');
  expect(await run(shop, undoRollout, 'shop', '--dry-run')).toEqual([0, `${WEB} restored (dry run)`]);
  expect(await shop.images()).toBe('bad v1 fix');
  await run(shop, undoRollout, 'shop');
  await shop.connect('rome');
  await shop.settle();
  expect(await shop.images()).toBe('v1 v1 fix');
  expect(await run(shop, followRollout, 'shop')).toEqual([
    0,
    expect.stringContaining('rome  changed  deployments/shop/web'),
  ]);
});

test('an undo brings back what was deleted, runs no Job again, and deletes no database', async () => {
  const shop = await withDatabases();
  await shop.fleet.set('hub', 'jobs/shop/a', shared('batch/v1 Job', 'shop/a', { spec: { suspend: true } }));
  await shop.apply(MAP, shared('v1 ConfigMap', 'shop/a'));
  for (const path of [MAP, 'jobs/shop/a']) await shop.fleet.set('hub', path, null);
  await shop.fleet.set('hub', SALES, sales(''));
  await shop.fleet.set('hub', 'secrets/shop/a', shared('v1 Secret', 'shop/a', { data: { key: 'aHVi' } }));
  await shop.deploy('v2');
  await run(shop, undoRollout, 'shop');
  await shop.settle();
  expect(await shop.images()).toBe('v1 v1 v1');
  for (const [path, sites] of [
    [MAP, ALL],
    [SALES, ALL],
    ['jobs/shop/a', []],
    ['secrets/shop/a', []],
  ])
    expect([path, await shop.holders(path)]).toEqual([path, sites]);
});

test("diff shows fixes and deleted copies but no Secret's value, and reset takes them back", async () => {
  const shop = await TestShop.start();
  await shop.apply(MAP, shared('v1 ConfigMap', 'shop/a'));
  await shop.apply('secrets/shop/a', shared('v1 Secret', 'shop/a', { data: { pin: btoa('1') } }));
  await shop.deploy('v1');
  await shop.fleet.set('rome', MAP, null);
  await shop.fleet.edit('rome', 'secrets/shop/a', ({ data }) => (data.pin = btoa('2')));
  await shop.fleet.edit('rome', WEB, ({ spec }) => (spec.template.spec.containers[0].image = 'fix'));
  await shop.settle();
  expect(await run(shop, printDifferences)).toEqual([
    1,
    `rome: configmaps/shop/a was deleted at the site
rome: deployments/shop/web
  spec.template.spec.containers[web].image
    - hub:  "v1"
    + site: "fix"
rome: secrets/shop/a
  data.pin`,
  ]);
  await expect(run(shop, resetCopies, 'rome', 'web')).rejects.toThrow('nothing is shared as web');
  expect(await run(shop, resetCopies, 'rome', MAP)).toEqual([0, `${MAP} reset`]);
  expect([await shop.holders(MAP), await shop.images()]).toEqual([ALL, 'v1 v1 fix']);
  await run(shop, resetCopies, 'rome', 'shop');
  expect([await shop.images(), (await run(shop, printDifferences))[0]]).toEqual(['v1 v1 v1', 0]);
});

const ending = ({ metadata }) => (metadata.deletionTimestamp = '2030-01-01T00:00:00Z');

test.each([
  ["a typo in the site's label", (shop) => shop.describe('rome', { city: 'roem' })],
  ['a typo in its selector', (shop) => shop.apply(SALES, sales('city=roem'))],
  ['the loss of its annotation', (shop) => shop.apply(SALES, sales(undefined))],
  [
    "a typo in its namespace's selector",
    (shop) => shop.apply(SHOP, shared('v1 Namespace', 'shop', {}, { [SITES]: 'a=b' })),
  ],
  ['the deletion of its namespace', (shop) => shop.fleet.edit('hub', SHOP, ending)],
])('after %s a database stays until a person withdraws it', async (_, mistake) => {
  const shop = await withDatabases();
  await shop.apply(SALES, sales('city=rome'));
  await mistake(shop);
  await shop.settle();
  await shop.connect('rome');
  expect(await shop.holders(SALES)).toEqual(['rome']);
  expect((await run(shop, followRollout))[1]).toMatch(/rome +kept +\S+sales .*fleet withdraw rome/);
  expect(await run(shop, withdrawCopies, 'rome')).toEqual([0, `${SALES} withdrawn`]);
  expect(await shop.holders(SALES)).toEqual([]);
});

test('a confirmation does not hold for the next mistake, and a deletion needs none', async () => {
  const shop = await withDatabases();
  for (const sites of ['', 'city!=rome']) await shop.apply(SALES, sales(sites));
  await run(shop, withdrawCopies, 'rome');
  for (const sites of ['', 'city!=rome']) await shop.apply(SALES, sales(sites));
  expect(await shop.holders(SALES)).toEqual(ALL);
  await shop.apply(SALES, null);
  expect(await shop.holders(SALES)).toEqual([]);
});

test('an object of any kind is kept where it owns a claim', async () => {
  const shop = await TestShop.start();
  await shop.apply(MAP, shared('v1 ConfigMap', 'shop/a'));
  const claim = shared('v1 PersistentVolumeClaim', 'shop/data');
  claim.metadata.ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: 'u' }];
  await shop.fleet.set('rome', 'persistentvolumeclaims/shop/data', claim);
  await shop.settle();
  await shop.apply(MAP, shared('v1 ConfigMap', 'shop/a', {}, { [SITES]: 'a=b' }));
  expect(await shop.holders(MAP)).toEqual(['rome']);
});
