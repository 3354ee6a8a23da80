import { expect, test } from '@jest/globals';
import { SimApiserver, SYSTEM_NAMESPACE } from '../../testing/fleet/apiserver.ts';
import { decodeSiteMessage } from '../protocol/messages.ts';
import { TestFleet } from '../testing.ts';

const metadata = { name: 'm', namespace: 'fleet--shop', uid: 'm' };
const MAP = 'configmaps/shop/m';

/** A site with an apiserver, and the last report that it has sent on each key. */
async function reporting() {
  const fleet = await TestFleet.start('berlin');
  await fleet.wait(fleet.kv('berlin').txn({ writes: [SYSTEM_NAMESPACE] }));
  const [api, reports, connect] = [
    new SimApiserver(fleet.kv('berlin'), () => 'copy'),
    new Map(),
    fleet.connect.bind(fleet),
  ];
  fleet.connect = (name) => {
    const channel = connect(name);
    const send = (bytes) => {
      for (const report of decodeSiteMessage(bytes).copies ?? []) reports.set(report.key, report);
      channel.send(bytes);
    };
    return { ...channel, send };
  };
  fleet.apiservers.set('berlin', { send: (request) => api.send(request), encrypted: 'kept' });
  fleet.startLink('berlin');
  const reportOn = (path) => fleet.run(2_000).then(() => reports.get(`shared/${path}`));
  return { fleet, api, reportOn };
}

test("what the site's admission changes is no drift, a fix of the same field is, and a reset ends it", async () => {
  const { fleet, api, reportOn } = await reporting();
  api.admit = ({ data }) => void (data.image === 'web' && (data.image = 'mirror/web'));
  await fleet.set('hub', 'configmaps/fleet--shop/m', {
    kind: 'ConfigMap',
    apiVersion: 'v1',
    metadata,
    data: { image: 'web' },
  });
  expect(await reportOn(MAP)).toMatchObject({ differs: [], health: 'ready' });
  await fleet.edit('hub', 'configmaps/fleet--shop/m', ({ data }) => (data.more = '1'));
  expect((await reportOn(MAP)).differs).toEqual([]);
  for (const [change, report] of [
    [
      () => fleet.edit('berlin', MAP, ({ data }) => Object.assign(data, { image: 'fix', own: '1' })),
      { differs: ['data.image', 'data.own'] },
    ],
    [() => fleet.set('berlin', MAP, null), { isDeleted: true }],
  ]) {
    await change();
    expect(await reportOn(MAP)).toMatchObject(report);
    fleet.gateway.linked.get('berlin').send({ type: 'reset', keys: [`shared/${MAP}`] });
    expect(await reportOn(MAP)).toMatchObject({ differs: [], isDeleted: false });
    expect((await fleet.get('berlin', MAP)).data).toEqual({ image: 'mirror/web', more: '1' });
  }
});

test('a Job that fails and is deleted at once counts as failed, and a new label does not run it again', async () => {
  const { fleet, reportOn } = await reporting();
  const JOB = 'jobs/shop/m';
  await fleet.set('hub', 'jobs/fleet--shop/m', { kind: 'Job', apiVersion: 'batch/v1', metadata, spec: {} });
  expect((await reportOn(JOB)).health).toBe('progressing');
  await fleet.edit(
    'berlin',
    JOB,
    (job) => (job.status = { conditions: [{ type: 'Failed', status: 'True' }] }),
  );
  await fleet.set('berlin', JOB, null);
  await fleet.edit('hub', 'jobs/fleet--shop/m', (job) => (job.metadata.labels = { a: 'b' }));
  expect(await reportOn(JOB)).toMatchObject({ isDeleted: true, health: 'failing' });
});
