/**
 * kube-apiserver in the two usual layouts of etcd: one with three `--etcd-servers`, and kubeadm's, where each
 * has the member of its own node. The client changes between the apiservers, as behind a load balancer.
 *
 *   node e2e/group/apiservers.ts [--store group|etcd|ungrouped] [--layout endpoints|stacked]
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { ControlPlane } from '../kubernetes/control-plane.ts';
import { KubeError, type KubeApi, type KubeList, type KubeObject } from '../kubernetes/kube-api.ts';
import { check, step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { storeOption, Trio } from './trio.ts';

const MAPS = '/api/v1/namespaces/kube-system/configmaps';
const ROUNDS = 30;
const WRITERS = [0, 1, 2, 3];

const { values } = parseArgs({
  options: { ...storeOption, layout: { type: 'string', default: 'endpoints' } },
});
assert.match(values.layout, /^(endpoints|stacked)$/, '--layout must be endpoints or stacked');
await using dir = TempDir.create('group-apiservers');
await using trio = await Trio.start(values.store, dir);
await using running = new AsyncDisposableStack();
const { endpoints } = trio.cluster;
const planes: ControlPlane[] = [];
for (const etcd of values.layout === 'stacked' ? endpoints.slice(1) : [endpoints.join()]) {
  const plane = await ControlPlane.create({ dir, name: `api-${planes.length}`, etcd, apiserverOnly: true });
  planes.push(running.use(plane));
  await plane.start();
}

const api = (turn: number): KubeApi => planes[turn % planes.length]!.api;
const namesOf = ({ items }: KubeList): string[] => items.map(({ metadata }) => metadata.name);
const countOf = (map: unknown): number => Number((map as { data: { count: string } }).data.count);

/** @returns false after a conflict. Any other error fails the step */
const wins = (request: Promise<unknown>): Promise<boolean> =>
  request.then(
    () => true,
    (error: unknown) => (error instanceof KubeError && error.status === 409 ? false : Promise.reject(error)),
  );

const create = (turn: number, name: string, labels = {}): Promise<unknown> =>
  api(turn).create(MAPS, { metadata: { name, labels }, data: { count: '0' } });

async function increment(name: string, reader: KubeApi, writer: KubeApi): Promise<boolean> {
  const map = (await reader.get(`${MAPS}/${name}`)) as KubeObject;
  const { resourceVersion } = map.metadata;
  return wins(
    writer.patch(`${MAPS}/${name}`, {
      metadata: { resourceVersion },
      data: { count: String(countOf(map) + 1) },
    }),
  );
}

await step('the only writer of an object meets no conflict', async () => {
  await create(0, 'single');
  for (let turn = 0; turn < ROUNDS; turn++)
    assert.ok(await increment('single', api(turn), api(turn + 1)), `update ${turn} has met a conflict`);
});

await step('of four writers of one object, none loses an update', async () => {
  await create(0, 'counter');
  let won = 0;
  await Promise.all(
    WRITERS.map(async (writer) => {
      for (let turn = 0; turn < ROUNDS; turn++)
        if (await increment('counter', api(writer), api(writer))) won++;
    }),
  );
  assert.ok(won >= ROUNDS, `only ${won} updates have succeeded`);
  assert.equal(countOf(await api(0).get(`${MAPS}/counter`)), won);
});

await step('of two creations of one name, one succeeds', async () => {
  for (let turn = 0; turn < ROUNDS; turn++) {
    const outcomes = await Promise.all([0, 1].map((at) => wins(create(at, `once-${turn}`))));
    assert.deepEqual(outcomes.sort(), [false, true]);
  }
});

await step('a list and the watch that follows it show each object once', async () => {
  const path = `${MAPS}?labelSelector=watched`;
  const created: string[] = [];
  const add = (at: number, name: string): Promise<unknown> =>
    create(at, name, { watched: '' }).then(() => created.push(name));
  const lists: KubeList[] = [];
  for (let turn = 0; turn < ROUNDS; turn++) {
    const creations = WRITERS.map((writer) => add(writer, `watched-${turn}-${writer}`));
    await Promise.race(creations);
    // Informers begin with resourceVersion=0, which the apiserver answers from its cache.
    lists.push(await api(turn).list(turn % 4 < 2 ? path : `${path}&resourceVersion=0`));
    await Promise.all(creations);
  }
  await add(0, 'last');
  for (const [turn, list] of lists.entries()) {
    const seen = namesOf(list);
    const from = `${path}&watch=1&resourceVersion=${list.metadata.resourceVersion}`;
    for await (const { type, object } of api(turn + 1).watch(from, AbortSignal.timeout(30_000))) {
      assert.equal(type, 'ADDED', object.message);
      seen.push(object.metadata.name);
      if (object.metadata.name === 'last') break;
    }
    assert.deepEqual(seen.sort(), created.sort());
  }
});

await step('the pages of a list make up the whole list', async () => {
  const names: string[] = [];
  for (let turn = 0, next = ''; turn === 0 || next !== ''; turn++) {
    const page = await api(turn).list(`${MAPS}?limit=10&continue=${next}`);
    names.push(...namesOf(page));
    next = page.metadata.continue ?? '';
  }
  assert.deepEqual(names, namesOf(await api(0).list(MAPS)));
});

await check('no apiserver has ended, or had a revision refused', () =>
  planes.flatMap((plane) => [
    ...plane.ended(),
    ...(plane.programs[0]!.log().match(/^.*has been compacted.*$/gm) ?? []),
  ]),
);
