/** What a gateway lets a site do with its witness. e2e/group/witness/ has the contract of the key. */
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { keyAt, witnessLimits } from '../../base/witness-store.ts';
import { witnessPrefix } from '../../fleet/gateway/hub-keys.ts';
import { read } from '../../fleet/kv.ts';
import { HubWitness } from '../../fleet/link/hub-witness.ts';
import { CREDENTIALS_KEY } from '../../fleet/link/keys.ts';
import { ask } from '../../fleet/transport/dial.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { expectReading, write } from '../../testing/witness-key.contract.ts';
import { RemoteWitnessStore } from '../witness/remote-store.ts';
import { Testbed, until } from './testing.ts';

const bed = new Testbed();
let hub, url;
beforeAll(async () => {
  [hub] = await bed.stores(1);
  ({ url } = await bed.gateway([hub.url]));
});
afterAll(() => bed.stop());

/** @returns the keys of a new site, by group */
async function joined(name, through = '') {
  const [site] = await bed.stores(1);
  await site.fleet('join', url, `--token=${await hub.fleet('add', name)}`);
  const { value } = await read(site.kv, CREDENTIALS_KEY);
  const store = new HubWitness(() => value, through, nodeClock);
  await until('the gateway knows the site', () => store.read('main').catch(() => null));
  return (group = 'main') => keyAt(store, group, {});
}

const keysOf = async (site) => (await hub.kv.list(witnessPrefix(site), 'keys')).entries;

test('each site has its own keys, and loses them when it is removed', async () => {
  const [berlin, paris] = [await joined('berlin'), await joined('paris')];
  await write(berlin(), 'of berlin');
  await expectReading(paris(), null, true);
  await write(paris(), 'of paris');
  await expect(paris('../berlin/main').read()).rejects.toThrow('the name of the group is not valid');
  await hub.fleet('remove', 'paris');
  await until('the site is refused', () =>
    paris()
      .read()
      .then(
        () => false,
        ({ message }) => /was removed/.test(message),
      ),
  );
  expect(await keysOf('paris')).toEqual([]);
  await expectReading(berlin(), 'of berlin', true);
});

test('a site that has not joined has no witness', async () => {
  await expect(ask({ url }, nodeClock, '/witness', '{"group":"main","swap":null}')).rejects.toThrow(
    'needs a certificate',
  );
  await expect(new HubWitness(() => undefined, url, nodeClock).read('main')).rejects.toThrow(
    'is in no fleet',
  );
});

test('the size and the number of the keys of a site are limited', async () => {
  const site = await joined('large');
  await write(site(), '"'.repeat(witnessLimits.value_characters / 2));
  await expect(write(site(), 'x'.repeat(witnessLimits.value_characters + 1))).rejects.toThrow('at most 512');
  await Promise.allSettled(Array.from({ length: 12 }, (_, i) => write(site(`g${i}`), 'both')));
  expect(await keysOf('large')).toHaveLength(witnessLimits.site_keys);
  await expect(write(site('more'), 'both')).rejects.toThrow('at most 8 groups');
  await write(site(), 'still');
  await expectReading(site(), 'still', true);
});

test('a site that calls too often is refused, and others are not', async () => {
  const clock = Object.create(nodeClock, { monotonicMs: { value: () => 0 } });
  const gateway = await bed.gateway([hub.url], clock);
  const [busy, calm] = [await joined('busy', gateway.url), await joined('calm', gateway.url)];
  for (let calls = 1; calls < 100; calls++) await busy().read();
  await expect(busy().read()).rejects.toThrow('at most 10 times a second');
  await expectReading(calm(), null, true);
});

test('calls share a connection, which is replaced when it falls silent', async () => {
  const proxy = await bed.proxy(url);
  const site = await joined('far', proxy.url);
  const before = proxy.connections();
  for (let round = 0; round < 20; round++) await write(site(), `round ${round}`);
  expect(proxy.connections()).toBe(before);
  proxy.freeze();
  await expectReading(site(), 'round 19', true);
  expect(proxy.connections()).toBe(before + 1);
});

test('a store is not its own witness', async () => {
  const { client } = hub.kv;
  const { header } = await client.range({ key: Buffer.from('key') });
  const store = new RemoteWitnessStore([client.endpoint], {}, header.cluster_id);
  await expect(store.read('key')).rejects.toThrow("the group's own store");
  store.close();
});
