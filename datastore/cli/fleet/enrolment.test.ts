import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Testbed, until } from './testing.ts';

const bed = new Testbed();
let [hub, gateway, token, other] = [];
const newToken = async (...flags) => (await hub.fleet('token', ...flags)).split('\n')[0];
const secret = (namespace) => ({
  kind: 'Secret',
  apiVersion: 'v1',
  metadata: { name: 's', namespace, uid: namespace },
});

beforeAll(async () => {
  [[hub], [other]] = await Promise.all([bed.stores(1), bed.stores(1)]);
  gateway = await bed.gateway([hub.url]);
  token = await newToken('--label=tier=store');
  await hub.set('secrets/fleet--shop/s', secret('fleet--shop'));
});
afterAll(() => bed.stop());

test('one token enrols several sites, and each sends and gets nothing until it is approved', async () => {
  const file = join(bed.directory, 'token');
  writeFileSync(file, token);
  const flags = [`--fleet-hub=${gateway.url}`, `--fleet-token-file=${file}`, '--fleet-site=paris'];
  const [[berlin], [paris]] = await Promise.all([bed.stores(1), bed.stores(1, ...flags)]);
  await paris.set('secrets/own/s', secret('own'));
  const [, approval] = /edgestore fleet (approve .*)/.exec(
    await berlin.fleet('join', gateway.url, `--token=${token}`, '--site=berlin'),
  );
  for (const site of [berlin, paris])
    await until('it is turned away', async () =>
      /it waits for "edgestore fleet approve/.test(await site.fleet('status')),
    );
  expect(await hub.fleet('approve')).toMatch(/^berlin +[0-9a-f]{20} .*\nparis /m);

  await expect(hub.fleet(...approval.replace('berlin', 'paris').split(' '))).rejects.toThrow(
    'paris has enrolled with another key',
  );
  await hub.fleet(...approval.split(' '));
  await until('berlin has the Secret', () => berlin.get('secrets/shop/s'));
  expect((await hub.get('edgestore.dev/edgesites/berlin')).metadata.labels).toEqual({ tier: 'store' });
  expect([await paris.get('secrets/shop/s'), await hub.get('secrets/paris--own/s')]).toEqual([null, null]);
  await hub.fleet('approve', 'paris');
  await until('paris has sent its own', () => hub.get('secrets/paris--own/s'));
  expect(await hub.fleet('approve')).toBe('No site waits for approval.');
});

test('the token needs a free name, and can expire or be revoked', async () => {
  const enrol = (text, ...flags) => other.fleet('join', gateway.url, `--token=${text}`, ...flags);
  const expired = await newToken('--ttl=1ms');
  await hub.fleet('add', 'rome');
  await expect(enrol(token)).rejects.toThrow('--site: an enrolment token needs the name of this site');
  await expect(enrol(token, '--site=a--b')).rejects.toThrow('must not contain "--"');
  await expect(enrol(token, '--site=rome')).rejects.toThrow('the hub has a site rome already');
  await expect(hub.fleet('approve', 'rome')).rejects.toThrow('rome does not wait for approval');
  await expect(enrol(expired, '--site=oslo')).rejects.toThrow('the token has expired');
  await hub.fleet('token', '--revoke');
  await expect(enrol(token, '--site=oslo')).rejects.toThrow('the token is wrong');
});
