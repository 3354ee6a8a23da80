/** The section of docs/operations/sizing.md about several stores, under a real kube-apiserver. */
import assert from 'node:assert/strict';
import { startDivided, type StoreName } from '../kubernetes/divided-stores.ts';
import { Rpc } from '../robustness/shared/rpc.ts';
import { edgestoreLauncher } from '../support/edgestore.ts';
import { step } from '../support/steps.ts';
import { until } from '../support/until.ts';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const EVENTS = '/api/v1/namespaces/default/events';
const NEW_EVENTS = '/apis/events.k8s.io/v1/namespaces/default/events';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/default/leases';

await using stack = new AsyncDisposableStack();
const { plane, stores } = await startDivided(stack, edgestoreLauncher());
const { api } = plane;

/** The keys of a store that belong to this test. */
async function keysOf(store: StoreName): Promise<string[]> {
  const rpc = stack.adopt(new Rpc(stores.get(store)!.endpoint), (client) => client.close());
  const { kvs } = await rpc.range('/registry/', '/registry0');
  return kvs.map(({ key }) => Buffer.from(key).toString()).filter((key) => key.includes('/default/probe'));
}

await step('Leases, and the Events of both APIs, are only in their own stores', async () => {
  const pod = { kind: 'Pod', namespace: 'default', name: 'web' };
  await api.create(CONFIG_MAPS, { metadata: { name: 'probe' } });
  await api.create(LEASES, { metadata: { name: 'probe' } });
  await api.create(EVENTS, { metadata: { name: 'probe-core' }, involvedObject: pod });
  await api.create(NEW_EVENTS, {
    metadata: { name: 'probe-new' },
    regarding: pod,
    eventTime: '2030-01-01T00:00:00.000000Z',
    reportingController: 'example.com/test',
    reportingInstance: 'test',
    action: 'Pull',
    reason: 'Pulled',
    type: 'Normal',
  });
  assert.deepEqual(await keysOf('objects'), ['/registry/configmaps/default/probe']);
  assert.deepEqual(await keysOf('leases'), ['/registry/leases/default/probe']);
  assert.deepEqual(await keysOf('events'), [
    '/registry/events/default/probe-core',
    '/registry/events/default/probe-new',
  ]);
});

await step('a watch of Leases follows the revisions of their store', async () => {
  const { resourceVersion } = (await api.list(LEASES)).metadata;
  await api.patch(`${LEASES}/probe`, { spec: { holderIdentity: 'next' } });
  const path = `${LEASES}?watch=1&resourceVersion=${resourceVersion}`;
  const watch = api.watch(path, AbortSignal.timeout(60_000));
  const first = await watch.next();
  await watch.return(undefined);
  assert.deepEqual(first.done ? null : first.value.object['spec'], { holderIdentity: 'next' });
});

await step('other objects are written while the store of Events is down, and Events afterwards', async () => {
  const events = stores.get('events')!;
  await events.kill();
  await api.patch(`${CONFIG_MAPS}/probe`, { data: { written: 'meanwhile' } });
  await api.patch(`${LEASES}/probe`, { spec: { holderIdentity: 'meanwhile' } });

  await events.start();
  await until(
    'an Event is changed',
    120,
    async () => !!(await api.patch(`${EVENTS}/probe-core`, { count: 2 })),
  );
});
