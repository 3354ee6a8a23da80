/** The updates of a sync batch are decided before writers wait, with the same results as afterwards. */
import { expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { slotOf, Space } from '../replication/types.ts';
import { A, B, Sites, type Json } from './testing.ts';

const POD = 'pods/shop/web';
const KEY = `/registry/${POD}`;

const pod = (ready: string, labels: Json = {}): Json => ({
  kind: 'Pod',
  apiVersion: 'v1',
  metadata: { name: 'web', namespace: 'shop', uid: 'web', labels: { app: 'web', ...labels } },
  spec: { nodeName: 'b1' },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: ready }] },
});

/** The pod runs at B. Each site writes these versions during a partition. */
async function partitioned(atA: readonly Json[], atB: readonly Json[] = []): Promise<Sites> {
  const sites = await Sites.start();
  await sites.renew(B, 'b1');
  await sites.set(B, POD, pod('True'));
  await sites.heal();
  await sites.cut();
  await sites.renew(B, 'b1');
  for (const version of atA) await sites.set(A, POD, version);
  for (const version of atB) await sites.set(B, POD, version);
  return sites;
}

/** B takes A's writes, and replays them. @returns how often it decided about one while writers waited */
async function reconnect(sites: Sites): Promise<number> {
  const { sink } = sites.stores[B]!.keyspace;
  const amend = (sink.amend = jest.fn(sink.amend!));
  sites.connect();
  await sites.pull(sites.stores[B]!, sites.stores[A]!);
  expect(sink.storage.recount()).toEqual([]);
  const history = sites.history(B, POD);
  await sites.restart(B);
  expect(sites.history(B, POD)).toEqual(history);
  expect(sites.failures).toEqual([]);
  return amend.mock.calls.filter(([key, { log }]) => key === KEY && slotOf(log) === A).length;
}

test.each([
  ['an edit', [pod('True', { a: '1' })], [], { a: '1' }],
  ['edits at both sites', [pod('True', { a: '1' })], [pod('True', { b: '1' })], { a: '1', b: '1' }],
  ['the same edit at both sites', [pod('True', { a: '1' })], [pod('True', { a: '1' })], { a: '1' }],
  ['a wrong status', [pod('False')], [], {}],
  [
    'a wrong status and edits',
    [pod('False'), pod('False', { a: '1' })],
    [pod('True', { b: '1' })],
    { a: '1', b: '1' },
  ],
])('writers do not wait for the decision about %s', async (_name, atA, atB, labels) => {
  const sites = await partitioned(atA, atB);
  expect(await reconnect(sites)).toBe(0);
  expect(sites.object(B, POD)).toEqual(pod('True', labels));
  await sites.heal();
  expect(sites.object(A, POD)).toEqual(pod('True', labels));
});

test('an early amendment is dropped, also at a replay, if the node turns out to be dead', async () => {
  const sites = await partitioned([pod('False', { a: '1' })]);
  await sites.clock.run(60_000);
  expect(await reconnect(sites)).toBe(1);
  expect(sites.object(B, POD)).toEqual(pod('False', { a: '1' }));
});

test('the write of a client after the early decision is kept', async () => {
  const sites = await partitioned([pod('False', { a: '1' })], [pod('True', { b: '1' })]);
  const { keyspace, replica } = sites.stores[B]!;
  const early = keyspace.sink.earlyMerges!;
  const prepare = early.prepare.bind(early);
  early.prepare = function* (arriving) {
    const merges = yield* prepare(arriving);
    const value = Buffer.from(`${JSON.stringify(pod('True', { b: '2' }))}\n`);
    replica.commit([{ space: Space.client, key: KEY, value, lease: 0n }]);
    return merges;
  };
  expect(await reconnect(sites)).toBe(1);
  expect(sites.object(B, POD)).toEqual(pod('True', { a: '1', b: '2' }));
});

test('updates beyond the limit are decided while writers wait', async () => {
  const sites = await partitioned([pod('False', { a: '1' })]);
  const limit = jest.replaceProperty(limits as { early_outcomes: number }, 'early_outcomes', 0);
  expect(await reconnect(sites).finally(() => limit.restore())).toBe(1);
  expect(sites.object(B, POD)).toEqual(pod('True', { a: '1' }));
});
