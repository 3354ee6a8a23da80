import { expect, test } from '@jest/globals';
import { SimApiserver, SYSTEM_NAMESPACE } from '../../testing/fleet/apiserver.ts';
import { readLosses } from '../gateway/hub-keys.ts';
import { TestFleet } from '../testing.ts';
import { jsonBody, jsonIn } from './requests.ts';

const [MAP, OWN, SHARED] = ['shop', 'berlin--shop', 'fleet--shop'].map((space) => `configmaps/${space}/m`);
const object = (kind, namespace, data, name = 'm') => ({
  kind,
  apiVersion: 'v1',
  metadata: { name, namespace, uid: `${namespace}-${name}` },
  data,
});
const SECRETS = '/api/v1/namespaces/shop/secrets';
const [FIRST, SECOND, FIX] = ['first password', 'second password', 'local password'].map(btoa);

async function started(encrypted = 'kept') {
  const fleet = await TestFleet.start('berlin');
  const kv = fleet.kv('berlin');
  const { revision } = await fleet.wait(kv.txn({ writes: [SYSTEM_NAMESPACE] }));
  let uids = 0;
  const api = new SimApiserver(kv, () => `site${++uids}`);
  const site = {
    fleet,
    api,
    /** All values that the site's store has ever had. */
    written: [],
    crashesAfterWrite: false,
    request: async (method, url, body) =>
      jsonIn((await fleet.wait(api.send({ method, url, body: body && jsonBody(body) }))).body),
    refused: () => fleet.gateway.linked.get('berlin').status.refused,
    losses: () => fleet.wait(readLosses(fleet.kv('hub'), 'berlin')),
    async restart() {
      site.crashesAfterWrite = false;
      fleet.startLink('berlin');
      await fleet.run(2_000);
    },
    async atHub(path, value) {
      await fleet.set('hub', path, value);
      await fleet.run(2_000);
    },
  };
  kv.watch('/', revision, ({ entry }) => entry && site.written.push(Buffer.from(entry.value).toString()));
  const send = async (request) => {
    const answer = await api.send(request);
    return site.crashesAfterWrite && request.method !== 'GET' && request.url.includes('/shop/')
      ? new Promise(() => {})
      : answer;
  };
  fleet.apiservers.set('berlin', { send, encrypted });
  await site.restart();
  return site;
}

test("a refusal is listed in the apiserver's words, holds up nothing, and is tried again", async () => {
  const { fleet, api, atHub, refused } = await started();
  api.admit = ({ metadata }) => (metadata.name === 'm' ? 'the webhook says no' : undefined);
  await fleet.set('hub', SHARED, object('ConfigMap', 'fleet--shop', { a: '1' }));
  await atHub('configmaps/fleet--shop/n', object('ConfigMap', 'fleet--shop', { a: '2' }, 'n'));
  expect((await fleet.get('berlin', 'configmaps/shop/n')).data).toEqual({ a: '2' });
  expect(refused()).toEqual([{ key: `shared/${MAP}`, reason: 'the webhook says no' }]);
  api.admit = () => undefined;
  await fleet.run();
  expect([(await fleet.get('berlin', MAP)).data, refused()]).toEqual([{ a: '1' }, []]);
});

test.each([
  ['an edit at the site holds', 'berlin', MAP, 'fix'],
  ['an undo at the hub arrives', 'hub', SHARED, '1'],
])('after a crash between the write and its base, %s', async (_, at, path, value) => {
  const site = await started();
  await site.atHub(SHARED, object('ConfigMap', 'fleet--shop', { a: '1' }));
  site.crashesAfterWrite = true;
  await site.atHub(SHARED, object('ConfigMap', 'fleet--shop', { a: '2' }));
  expect((await site.fleet.get('berlin', MAP)).data.a).toBe('2');
  await site.fleet.edit(at, path, ({ data }) => (data.a = value));
  await site.restart();
  expect([(await site.fleet.get('hub', OWN)).data.a, await site.losses()]).toEqual([value, []]);
});

test('after such a crash a deletion at the site holds, and what the write has replaced is listed', async () => {
  const site = await started();
  await site.atHub(OWN, object('ConfigMap', 'berlin--shop', { a: '1' }));
  await site.fleet.disconnect('berlin');
  await site.fleet.edit('berlin', MAP, ({ data }) => (data.a = 'fix'));
  await site.fleet.edit('hub', OWN, ({ data }) => (data.a = '2'));
  site.crashesAfterWrite = true;
  await site.fleet.reconnect('berlin');
  await site.fleet.set('berlin', MAP, null);
  await site.restart();
  expect([await site.fleet.get('berlin', MAP), await site.fleet.get('hub', OWN)]).toEqual([null, null]);
  expect((await site.losses())[0]).toMatchObject({ at: 'site', fields: ['data/a'] });
});

test.each(['kept', 'sent'])(
  'encrypted objects merge by field, are never stored in clear text, and are %s',
  async (mode) => {
    const { fleet, atHub, request, written, losses } = await started(mode);
    const share = (data) => atHub('secrets/fleet--shop/m', object('Secret', 'fleet--shop', data));
    await share({ fixed: FIRST, rotated: FIRST, both: FIRST, removed: FIRST });
    const copy = await request('GET', `${SECRETS}/m`);
    await request('PUT', `${SECRETS}/m`, { ...copy, data: { ...copy.data, fixed: FIX, both: FIX } });
    await share({ fixed: FIRST, rotated: SECOND, both: SECOND });
    const merged = { fixed: FIX, rotated: SECOND, both: SECOND };
    expect((await request('GET', `${SECRETS}/m`)).data).toEqual(merged);
    expect((await fleet.get('hub', 'secrets/berlin--shop/m'))?.data).toEqual(
      mode === 'sent' ? merged : undefined,
    );
    expect(await losses()).toMatchObject([{ fields: ['data/both'], value: null }]);
    expect(written.filter((value) => [FIRST, SECOND, FIX].some((secret) => value.includes(secret)))).toEqual(
      [],
    );
    const { bytes } = fleet;
    await fleet.run(120_000);
    expect(fleet.bytes).toBe(bytes);
  },
);

test('the hub can create, rotate and delete a Secret of one site that keeps its own', async () => {
  const { atHub, request } = await started();
  for (const data of [{ a: FIRST }, { a: SECOND }, undefined]) {
    await atHub('secrets/berlin--shop/m', data ? object('Secret', 'berlin--shop', data) : null);
    expect((await request('GET', `${SECRETS}/m`)).data).toEqual(data);
  }
});

test('a base is sealed when the site begins to encrypt its object', async () => {
  const { fleet, atHub, request, restart } = await started();
  const through = fleet.apiservers.get('berlin');
  fleet.apiservers.clear();
  await restart();
  await atHub('secrets/fleet--shop/m', object('Secret', 'fleet--shop', { a: FIRST }));
  const clearKeys = async () =>
    (await fleet.wait(fleet.kv('berlin').list('/', 'values'))).entries.filter(({ value }) =>
      Buffer.from(value).includes(FIRST),
    );
  expect(await clearKeys()).toHaveLength(3);
  fleet.apiservers.set('berlin', through);
  await restart();
  await request('PUT', `${SECRETS}/m`, await request('GET', `${SECRETS}/m`));
  await fleet.run();
  expect(await clearKeys()).toEqual([]);
});

test('without an apiserver, a kind that the site encrypts is refused by name', async () => {
  const { fleet, atHub, request, restart, refused, written } = await started();
  await request('POST', '/api/v1/namespaces/kube-system/secrets', object('Secret', 'kube-system', {}));
  fleet.apiservers.clear();
  await restart();
  await atHub('secrets/fleet--shop/m', object('Secret', 'fleet--shop', { a: FIRST }));
  expect(refused()).toEqual([
    {
      key: 'shared/secrets/shop/m',
      reason: 'the site stores secrets encrypted, so its replicas need --fleet-kubeconfig',
    },
  ]);
  expect(written.join()).not.toContain(FIRST);
});

test('what the site had before it was shared outlasts each withdrawal', async () => {
  const { fleet, atHub } = await started();
  await fleet.set('berlin', MAP, object('ConfigMap', 'shop', { own: '1' }));
  const shared = object('ConfigMap', 'fleet--shop', { a: '1' });
  for (const value of [shared, null, shared, null]) await atHub(SHARED, value);
  expect((await fleet.get('berlin', MAP)).data).toEqual({ own: '1', a: '1' });
});

test('nothing is written to an apiserver that uses another store', async () => {
  const { fleet, atHub, restart, refused } = await started();
  await fleet.set('hub', 'namespaces/kube-system', object('Namespace', undefined, undefined, 'kube-system'));
  const other = new SimApiserver(fleet.kv('hub'), () => 'other');
  fleet.apiservers.set('berlin', { send: (request) => other.send(request), encrypted: 'kept' });
  await restart();
  await atHub(SHARED, object('ConfigMap', 'fleet--shop', { a: '1' }));
  expect(refused()[0].reason).toMatch(/uses another replica or store/);
  expect(await fleet.get('hub', MAP)).toBeNull();
});

test('a site whose apiserver has another prefix does not count as linked', async () => {
  const fleet = await TestFleet.start('berlin');
  await fleet.run(500);
  await fleet.wait(
    fleet.kv('berlin').txn({ writes: [{ ...SYSTEM_NAMESPACE, key: '/k8s/namespaces/kube-system' }] }),
  );
  await fleet.run();
  expect(fleet.links.get('berlin').state).toMatchObject({
    state: 'disconnected',
    reason: expect.stringContaining('--merge-prefix=/k8s/'),
  });
});

test('an object stays when a replica that lacked it has created it again under another uid', async () => {
  const { fleet } = await started();
  await fleet.set('berlin', MAP, object('ConfigMap', 'shop', { a: '1' }));
  await fleet.run(1_000);
  await fleet.edit('hub', OWN, ({ metadata }) =>
    Object.assign(metadata, { uid: 'again', annotations: { 'edgestore.dev/hub-uids': 'shop-m' } }),
  );
  await fleet.run(1_000);
  expect([(await fleet.get('berlin', MAP)).metadata.uid, (await fleet.get('hub', OWN)).metadata.uid]).toEqual(
    ['shop-m', 'shop-m'],
  );
});
