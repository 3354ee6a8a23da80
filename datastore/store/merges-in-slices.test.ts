/** The large objects of one transaction are not all compared and merged in the same turn. */
import { expect, jest, test } from '@jest/globals';
import type { ConflictListener } from '../kv/keyspace/conflict.ts';
import { decodeFrame, type Frame } from '../replication/log/frame.ts';
import { Space } from '../replication/types.ts';
import { twoStores } from '../testing/two-stores.ts';
import type { Store } from './store.ts';

const updates = (prefix: string, count: number, spec: object, uid = '1') =>
  Array.from({ length: count }, (_, i) => {
    const object = { apiVersion: 'a.example/v1', kind: 'Foo', metadata: { name: `${i}`, uid }, spec };
    const value = Buffer.from(`${JSON.stringify(object)}\n`);
    return { space: Space.client, key: `${prefix}${i}`, value, lease: 0n };
  });
const prefix = '/registry/foos/';
const text = 'x'.repeat(40_000);

/** A transaction that compares many keys before it updates two large objects. */
function slowUpdate({ kv }: Store, client: number): Promise<unknown> {
  const range = { start: '/many/', end: '/many0' };
  return kv.txn({
    compare: [{ range, target: 'version', result: 'equal', number: 1, lease: 0n, value: Buffer.alloc(0) }],
    success: updates(prefix, 2, { text, client }).map(({ key, value }) => ({
      type: 'put',
      request: { ...put({}), key, value },
    })),
    failure: [],
  });
}

async function slowStores(onConflict?: ConflictListener) {
  const { a, b, wait, pull, simulated, work } = await twoStores(onConflict);
  const slowDown = (store: Store, method: 'metadataForWrite' | 'resolve'): void => {
    const { merger } = store.keyspace.siblings!;
    const original = merger[method].bind(merger) as (...args: unknown[]) => never;
    jest.spyOn(merger, method).mockImplementation((...args: unknown[]) => {
      work.ms += 10;
      work.inTurnMax = Math.max(work.inTurnMax, ++work.inTurn);
      return original(...args);
    });
  };
  /** Three clients update large objects without a pause. @returns what `look` sees while they still do */
  const duringUpdates = async <T>(store: Store, ms: number, look: () => T): Promise<T> => {
    await wait(
      store.replica.commit([...updates(prefix, 2, { text }), ...updates('/many/', 4_200, {})]).durable,
    );
    // Every step takes a whole slice: of the evaluation, and of the commit.
    const { keys } = store.keyspace.state;
    const walk = keys.walk.bind(keys);
    jest.spyOn(keys, 'walk').mockImplementation((...args) => ((work.ms += 10), walk(...args)));
    slowDown(store, 'metadataForWrite');
    work.turnMs = 50;
    let isOver = false;
    const clients = [1, 2, 3].map(async (client) => {
      while (!isOver) await slowUpdate(store, client);
    });
    await simulated.run(ms);
    const seen = look();
    isOver = true;
    await wait(Promise.all(clients));
    return seen;
  };
  return { a, b, wait, pull, slowDown, duringUpdates, work };
}

test.each(['author', 'peer'])(
  'large objects of one transaction take a turn each at its %s',
  async (where) => {
    const { a, b, wait, pull, slowDown, work } = await slowStores();
    await wait(a.replica.commit(updates(prefix, 4, { text })).durable);
    await pull(b, a);
    await wait(b.replica.commit(updates(prefix, 4, { text, b: 1 })).durable);
    if (where === 'author') slowDown(a, 'metadataForWrite');
    else slowDown(b, 'resolve');
    // The old values count, too: the request itself is small.
    const { revision, durable } = a.replica.commit(updates(prefix, 4, { a: 1 }));
    await wait(durable);
    await pull(b, a);
    expect(work).toMatchObject({ ms: 40, inTurnMax: 1 });
    for (let i = 0; i < 4; i++) {
      expect(a.keyspace.get(`${prefix}${i}`)!.modRevision).toBe(revision);
      expect(JSON.parse(Buffer.from(b.keyspace.get(`${prefix}${i}`)!.value).toString())).toMatchObject({
        spec: { a: 1, b: 1 },
      });
    }
  },
);

test.each([
  ['deletes', updates(prefix, 4, {}).map((write) => ({ ...write, value: null }))],
  ['creates', updates(`${prefix}new`, 4, {}, '2')],
  ['updates while they are small', updates(prefix, 4, { a: 1 })],
  ['updates, one only,', updates(prefix, 1, { a: 1, text })],
])('objects that one record %s are merged with large ones', async (_, writes) => {
  const { a, b, wait, pull } = await slowStores();
  await wait(a.replica.commit(updates(prefix, 4, {})).durable);
  await pull(b, a);
  await wait(
    b.replica.commit(writes.map(({ key }) => ({ ...updates(prefix, 1, { text })[0]!, key }))).durable,
  );
  const frames: Frame[] = [];
  a.replica.outbox.onFrame(({ bytes }) => frames.push(decodeFrame(bytes)));
  expect(a.replica.writer.isLarge(writes)).toBe(false);
  await wait(a.replica.commit(writes).durable);
  expect(frames.map((frame) => b.replica.sync.applyFrame(frame))).toEqual(['applied']);
  await pull(a, b);
  for (const { key } of writes) expect(b.keyspace.get(key)?.value).toEqual(a.keyspace.get(key)?.value);
});

test('the deletions of large objects take a turn each at a peer that has changed them', async () => {
  const { a, b, wait, pull, slowDown, work } = await slowStores();
  const [large, small] = [updates(prefix, 4, { text }), updates(`${prefix}small`, 1_000, {})];
  await wait(a.replica.commit([...large, ...small]).durable);
  await pull(b, a);
  await wait(b.replica.commit(updates(prefix, 4, { text, b: 1 })).durable);
  const deletions = (writes: typeof large) => writes.map((write) => ({ ...write, value: null }));
  expect(a.replica.writer.isLarge(deletions(small))).toBe(false);
  await wait(a.replica.commit(deletions(large)).durable);
  slowDown(b, 'resolve');
  await pull(b, a);
  expect(work).toMatchObject({ ms: 40, inTurnMax: 1 });
});

test('new objects, values that do not merge, and a single large object stay in one record', async () => {
  const { a, wait } = await slowStores();
  const [objects, others] = [updates('/registry/foos/', 4, { text }), updates('/other/', 4, { text })];
  expect(a.replica.writer.isLarge(objects)).toBe(false);
  await wait(a.replica.commit([...objects, ...others]).durable);
  expect(a.replica.writer.isLarge([others[0]!, objects[0]!, ...others.slice(1)])).toBe(false);
});

const put = (spec: object) => {
  const { key, value } = updates(prefix, 1, spec)[0]!;
  return { key, value, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
};
const specAt = (store: Store): unknown =>
  (JSON.parse(Buffer.from(store.keyspace.get(`${prefix}0`)!.value).toString()) as { spec: unknown }).spec;

test.each(['put', 'txn'])('each %s of a large object is merged', async (how) => {
  const { a, b, wait, pull } = await slowStores();
  await wait(a.kv.put(put({ text, x: 1 })));
  await pull(b, a);
  await wait(b.kv.put(put({ text, x: 1, z: 1 })));
  const write = (spec: object): Promise<{ revision: number }> =>
    how === 'put'
      ? a.kv.put(put(spec))
      : a.kv.txn({ compare: [], success: [{ type: 'put', request: put(spec) }], failure: [] });
  const [first, second] = await wait(Promise.all([write({ text, x: 2 }), write({ text, x: 2, y: 1 })]));
  expect(second.revision).toBeGreaterThan(first.revision);
  expect(a.keyspace.get(`${prefix}0`)).toMatchObject({ modRevision: second.revision, version: 3 });
  await pull(b, a);
  expect(specAt(b)).toEqual({ text, x: 2, y: 1, z: 1 });
});

test('a put replaces large siblings', async () => {
  const { a, b, wait, pull } = await slowStores();
  await wait(a.kv.put(put({ text, x: 1 })));
  await wait(b.kv.put(put({ text, x: 2 })));
  await pull(a, b);
  await wait(a.kv.put(put({ x: 3 })));
  await pull(b, a);
  expect(specAt(b)).toEqual({ x: 3 });
});

test('the conflicts of one record are listed once each', async () => {
  const listed: string[] = [];
  const { a, b, wait, pull } = await slowStores(({ key, path }) => {
    listed.push(`${key} ${path}`);
  });
  // Both sides create the same objects. The fields are on the first level, so that each is a conflict.
  const created = (value: number) =>
    updates(prefix, 10, {}).map((write) => {
      const fields = Array.from({ length: 200 }, (_, i) => `"field-${1_000 + i}":${value}`);
      return { ...write, value: Buffer.from(String(write.value).replace('"spec":{}', fields.join())) };
    });
  await wait(a.replica.commit(created(1)).durable);
  await wait(b.replica.commit(created(2)).durable);
  await pull(b, a);
  expect(listed).toHaveLength(2_000);
  expect(new Set(listed).size).toBe(listed.length);
});

test('garbage is collected under a stream of transactions in time slices', async () => {
  const { a, wait, duringUpdates } = await slowStores();
  await wait(a.kv.put(put({ text })));
  const { segments } = a.replica.logs.docs.get(a.replica.log)!;
  const stored = await duringUpdates(a, 15_000, () => [...segments.values()].flatMap((s) => s.records));
  expect(stored.length).toBeLessThan(a.keyspace.get(`${prefix}0`)!.version / 2);
});

test('a lease expires under a stream of transactions in time slices', async () => {
  const { a, wait, duringUpdates } = await slowStores();
  await wait(a.kv.put(put({ text })));
  const { id } = await wait(a.leases.grant(0n, 2));
  await wait(a.kv.put({ ...put({}), key: 'lock', lease: id }));
  expect(await duringUpdates(a, 5_000, () => a.keyspace.get('lock') !== null)).toBe(false);
});

test('a key without its lease is deleted under a stream of transactions in time slices', async () => {
  const { a, wait, duringUpdates } = await slowStores();
  await wait(a.kv.put(put({ text })));
  await wait(a.replica.commit([{ ...updates('orphan', 1, {})[0]!, lease: 7n }]).durable);
  expect(await duringUpdates(a, 13_000, () => a.keyspace.get('orphan0') !== null)).toBe(false);
});

test('a merge record is written under a stream of transactions in time slices', async () => {
  const { a, b, wait, pull, duringUpdates } = await slowStores();
  const logs = [a, b].map(({ self, replica }) => ({ slot: self.slot, log: replica.log }));
  for (const { replica } of [a, b]) replica.setMembers(logs);
  await wait(b.replica.commit(updates('/registry/bars/', 1, { b: 1 })).durable);
  await wait(a.kv.put(put({ text })));
  await wait(a.kv.put(put({ text, x: 1 })));
  await wait(a.replica.commit(updates('/registry/bars/', 1, { a: 1 })).durable);
  await pull(a, b);
  await pull(b, a);
  await pull(a, b);
  const { heads } = a.keyspace.siblings!.get('/registry/bars/0')!;
  expect(heads.map(({ record }) => a.replica.isKnownToAll(record))).toEqual([true, true]);
  expect(await duringUpdates(a, 3_000, () => a.keyspace.siblings!.size)).toBe(0);
});

test('a sync batch is applied under a stream of transactions in time slices', async () => {
  const { a, b, wait, duringUpdates } = await slowStores();
  await wait(b.replica.commit(updates('/of-b/', 3_000, {})).durable);
  const response = b.replica.sync.createResponse(a.replica.durable.vector);
  const pieces: Frame[] = [];
  for (let piece = await wait(response.next()); piece !== null; piece = await wait(response.next()))
    pieces.push(decodeFrame(piece));
  const isApplied = duringUpdates(a, 10_000, () => a.keyspace.get('/of-b/0') !== null);
  void a.replica.sync.applyResponse(pieces);
  expect(await isApplied).toBe(true);
});

test('a response to a peer ends under a stream of transactions in time slices', async () => {
  const { a, b, wait, duringUpdates } = await slowStores();
  await wait(a.replica.commit(updates(prefix, 4, { text })).durable);
  const response = a.replica.sync.createResponse(b.replica.durable.vector, text.length);
  let isComplete = false;
  const wasComplete = duringUpdates(a, 10_000, () => isComplete);
  void (async () => {
    while ((await response.next()) !== null);
    isComplete = true;
  })();
  expect(await wasComplete).toBe(true);
});

test.each(['slices', 'finishNow'])('writes cannot overtake an evaluation that ends by %s', async (end) => {
  const { a, wait, work } = await slowStores();
  await wait(a.replica.commit(updates('/many/', 4_200, {})).durable);
  const { id } = await wait(a.leases.grant(0n, 100));
  await wait(a.kv.put(put({ text })));
  work.readingMs = 5;
  const range = { start: `${prefix}0` };
  const many = { start: '/many/', end: '/many0' };
  const swap = (x: number) =>
    a.kv.txn({
      compare: [
        { range: many, target: 'version', result: 'equal', number: 1, lease: 0n, value: Buffer.alloc(0) },
        { range, target: 'value', result: 'equal', number: 0, lease: 0n, value: put({ text }).value },
      ],
      success: [{ type: 'put', request: { ...put({ text, x }), lease: id } }],
      failure: [],
    });
  const requests = Promise.all([swap(1), swap(2), a.leases.revoke(id)]);
  expect(a.replica.writeQueue.changing).not.toBeNull();
  if (end === 'finishNow') a.replica.revisionAdvancer.raiseFloor();
  const [first, second] = await wait(requests);
  expect([first.succeeded, second.succeeded]).toEqual([true, false]);
  expect(a.keyspace.get(range.start, first.revision)).toMatchObject({ modRevision: first.revision });
  expect(a.keyspace.get(range.start)).toBeNull();
});
