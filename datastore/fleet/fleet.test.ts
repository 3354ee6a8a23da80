import { expect, test } from '@jest/globals';
import { readLosses } from './gateway/hub-keys.ts';
import { TestFleet } from './testing.ts';

const WEB = 'deployments/shop/web';
const AT_HUB = 'deployments/berlin--shop/web';
const SHARED = 'deployments/fleet--shop/web';

const deployment = (namespace = 'shop', metadata = {}) => ({
  kind: 'Deployment',
  apiVersion: 'apps/v1',
  metadata: { name: 'web', namespace, uid: `uid-${namespace}`, generation: 1, ...metadata },
  spec: { replicas: 2, template: { spec: { containers: [{ name: 'web', image: 'web:1' }] } } },
  status: {},
});
const image = (to) => (object) => (object.spec.template.spec.containers[0].image = to);
const scale = (to) => (object) => (object.spec.replicas = to);
const summary = (object) => object && [object.spec.replicas, object.spec.template.spec.containers[0].image];
const lossesOf = async (fleet) =>
  (await fleet.wait(readLosses(fleet.kv('hub'), 'berlin'))).map(({ at, why, fields }) => [
    at,
    why,
    ...fields,
  ]);

async function linked(...sites) {
  const fleet = await TestFleet.start('berlin', ...sites);
  await fleet.set('berlin', WEB, deployment());
  await fleet.run();
  return fleet;
}

test('an object shows at the hub under the name of its site, and edits there come down', async () => {
  const fleet = await linked();
  expect((await fleet.get('hub', AT_HUB)).metadata).toMatchObject({
    namespace: 'berlin--shop',
    labels: { 'edgestore.dev/site': 'berlin' },
  });
  await fleet.edit('hub', AT_HUB, scale(5));
  await fleet.run(100);
  expect(await fleet.get('berlin', WEB)).toEqual({
    ...deployment('shop', { generation: 2 }),
    spec: { ...deployment().spec, replicas: 5 },
  });
  await fleet.set('hub', AT_HUB, null);
  await fleet.run();
  expect(await fleet.get('berlin', WEB)).toBeNull();
  expect(await lossesOf(fleet)).toEqual([]);
});

test('edits of both ends during a cut hold; in a conflict the hub wins, and the loss is listed', async () => {
  const fleet = await linked();
  await fleet.disconnect('berlin');
  await fleet.edit('berlin', WEB, scale(7));
  await fleet.edit('hub', AT_HUB, image('web:2'));
  await fleet.reconnect('berlin');
  for (const [at, path] of [
    ['berlin', WEB],
    ['hub', AT_HUB],
  ])
    expect(summary(await fleet.get(at, path))).toEqual([7, 'web:2']);
  await fleet.disconnect('berlin');
  await fleet.edit('berlin', WEB, scale(9));
  await fleet.edit('hub', AT_HUB, scale(1));
  await fleet.reconnect('berlin');
  expect(summary(await fleet.get('berlin', WEB))).toEqual([1, 'web:2']);
  expect(await lossesOf(fleet)).toEqual([['site', 'changed at both ends', 'spec/replicas']]);
});

test('a shared object goes to selected sites; a fix holds until the hub changes that field', async () => {
  const fleet = await TestFleet.start('berlin', 'paris');
  fleet.labels.set('berlin', new Map([['tier', 'store']]));
  await fleet.disconnect('berlin');
  await fleet.reconnect('berlin');
  await fleet.set(
    'hub',
    SHARED,
    deployment('fleet--shop', { annotations: { 'edgestore.dev/sites': 'tier=store' } }),
  );
  await fleet.run();
  expect(await fleet.get('paris', WEB)).toBeNull();
  expect((await fleet.get('hub', AT_HUB)).metadata.uid).toMatch(/^[0-9a-f-]{36}$/);
  await fleet.edit('berlin', WEB, image('hotfix'));
  await fleet.edit('hub', SHARED, scale(3));
  await fleet.run();
  expect(summary(await fleet.get('hub', AT_HUB))).toEqual([3, 'hotfix']);
  await fleet.edit('hub', SHARED, image('web:2'));
  await fleet.run();
  expect(summary(await fleet.get('berlin', WEB))).toEqual([3, 'web:2']);
  await fleet.edit(
    'hub',
    SHARED,
    (object) => (object.metadata.annotations['edgestore.dev/sites'] = 'tier!=store'),
  );
  await fleet.run();
  expect([summary(await fleet.get('hub', AT_HUB)), summary(await fleet.get('paris', WEB))]).toEqual([
    null,
    [3, 'web:2'],
  ]);
});

test('a refused object is named, and the others cross', async () => {
  const fleet = await linked();
  await fleet.set('berlin', 'deployments/shop/bad', {
    ...deployment('shop', { name: 'bad' }),
    spec: { replicas: 'x' },
  });
  await fleet.edit('berlin', WEB, scale(4));
  await fleet.run();
  expect(summary(await fleet.get('hub', AT_HUB))).toEqual([4, 'web:1']);
  expect(fleet.gateway.linked.get('berlin').status.refused).toEqual([
    { key: 'own/deployments/shop/bad', reason: 'spec.replicas is not a valid int32' },
  ]);
});

test('nothing crosses at rest, or for a heartbeat; other changes of status do', async () => {
  const fleet = await linked();
  const condition = (status, lastHeartbeatTime) => ({
    kind: 'Node',
    apiVersion: 'v1',
    metadata: { name: 'n1', uid: 'n1' },
    status: { conditions: [{ type: 'Ready', status, lastHeartbeatTime }] },
  });
  await fleet.set('berlin', 'minions/n1', condition('True', '2030-01-01T00:00:00Z'));
  await fleet.run();
  const { bytes } = fleet;
  await fleet.set('berlin', 'minions/n1', condition('True', '2030-01-01T00:05:00Z'));
  await fleet.run(120_000);
  expect(fleet.bytes).toBe(bytes);
  await fleet.set('berlin', 'minions/n1', condition('False', '2030-01-01T00:06:00Z'));
  await fleet.run();
  expect((await fleet.get('hub', 'minions/berlin--n1')).status.conditions[0].status).toBe('False');
});
