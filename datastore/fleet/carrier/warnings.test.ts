import { expect, test } from '@jest/globals';
import { fleetLimits } from '../limits.ts';
import { TestFleet } from '../testing.ts';

const warn = (fleet, namespace, name, more = {}) =>
  fleet.set('berlin', `events/${namespace}/${name}`, {
    ...{ kind: 'Event', apiVersion: 'v1', metadata: { name, namespace, uid: name }, type: 'Warning' },
    involvedObject: { kind: 'Pod', namespace, name: 'web', uid: 'pod' },
    ...more,
  });
const atHub = async (fleet) =>
  (await fleet.wait(fleet.kv('hub').list('/registry/events/', 'values'))).entries.map(({ value }) =>
    JSON.parse(Buffer.from(value).toString()),
  );

test("warnings show at the hub under the site's names, repeat without traffic, and expire", async () => {
  const fleet = await TestFleet.start('berlin');
  await warn(fleet, 'shop', 'pod');
  await warn(fleet, 'default', 'node', { involvedObject: { kind: 'Node', name: 'n1', uid: 'n1' } });
  await warn(fleet, 'shop', 'normal', { type: 'Normal' });
  await warn(fleet, 'shop', 'malformed', { count: 'many' });
  await warn(fleet, 'kube-system', 'local');
  await fleet.run(6_000);
  expect((await atHub(fleet)).map(({ involvedObject }) => involvedObject)).toEqual([
    { kind: 'Node', namespace: '', name: 'berlin--n1', uid: 'berlin--n1' },
    { kind: 'Pod', namespace: 'berlin--shop', name: 'web', uid: 'pod' },
  ]);
  const { bytes } = fleet;
  await warn(fleet, 'shop', 'pod', { count: 2 });
  await fleet.run(6_000);
  expect(fleet.bytes).toBe(bytes);
  await fleet.set('berlin', 'events/shop/pod', null);
  await fleet.run(6_000);
  expect(await atHub(fleet)).toHaveLength(1);
  await fleet.disconnect('berlin');
  await fleet.set('berlin', 'events/default/node', null);
  await fleet.reconnect('berlin');
  expect(await atHub(fleet)).toEqual([]);
});

test('the hub keeps the latest warnings of a site', async () => {
  const fleet = await TestFleet.start('berlin');
  const names = Array.from({ length: fleetLimits.warnings + 10 }, (_, i) => `w${100 + i}`);
  for (const some of [names.slice(0, 30), names.slice(30)]) {
    for (const name of some) await warn(fleet, 'shop', name);
    await fleet.run(6_000);
  }
  expect((await atHub(fleet)).map(({ metadata }) => metadata.name)).toEqual(names.slice(10));
});
