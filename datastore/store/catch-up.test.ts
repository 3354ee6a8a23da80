import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { ReplicaAdapter } from '../replication/gossip/replica-port.ts';
import { ResponsePieces } from '../replication/gossip/response-pieces.ts';
import { Spool } from '../replication/gossip/spool.ts';
import { defaultLayout } from '../replication/log/segment.ts';
import { Files } from '../disk/tables/files.ts';
import { configMap, MAP, put, SalvageCluster } from '../testing/salvage-cluster.ts';

const KEYS = 400;
const VALUE = 'v'.repeat(1_000);
const usual = { ...limits };
// With slices this short, other work has a turn after each step of a batch.
beforeEach(() => void Object.assign(limits, { slice_ms: 0, spool_bytes: 16_384 }));
afterEach(() => void Object.assign(limits, usual));

async function behind() {
  const cluster = new SalvageCluster(2);
  const open = cluster.open.bind(cluster);
  cluster.open = (slot) => open(slot, { logLayout: defaultLayout });
  limits.slice_ms = usual.slice_ms;
  await cluster.start();
  await cluster.write(0, ...Array.from({ length: KEYS }, (_, i) => put(`k${i}`, VALUE)));
  const [ahead, store] = cluster.stores;
  const source = ahead.replica.sync.createResponse(store.replica.durable.vector, 4_096);
  const pieces = [];
  for (let piece; (piece = await cluster.wait(source.next())) !== null;) pieces.push(piece);
  limits.slice_ms = 0;
  return { cluster, ahead, store, pieces, port: new ReplicaAdapter(store.replica) };
}

test('clients write while a batch goes into the documents, and none of it is reported', async () => {
  const { cluster, ahead, store, pieces, port } = await behind();
  const { log } = ahead.replica;
  const before = store.replica.durable.vector.get(log);
  const applied = port.receiveResponse(pieces, log);
  const isInDocument = () => store.replica.logs.docs.get(log).clock > before.clock;
  let acknowledged = 0;
  const write = async () => {
    for (let n = 0; store.keyspace.get('k0') === null; n++) {
      await store.replica.writeQueue.enqueue(() => store.replica.commit([put('own', `${n}`)]).durable);
      if (!isInDocument() || store.keyspace.get('k0') !== null) continue;
      acknowledged++;
      expect(store.replica.sync.report().held.get(log)).toEqual(before);
    }
  };
  await cluster.wait(Promise.all([applied, write()]));
  expect(acknowledged).toBeGreaterThan(10);

  const shown = () =>
    ['k0', `k${KEYS - 1}`, 'own'].map((key) => cluster.stores[1].keyspace.get(key).modRevision);
  const revisions = shown();
  await cluster.wait(store.stop());
  cluster.stores[1] = await cluster.open(1);
  expect(shown()).toEqual(revisions);
  expect(cluster.failures).toEqual([]);
});

test('a long response waits on the disk, and its records never stay in memory', async () => {
  const { cluster, ahead, store, pieces, port } = await behind();
  const { disk } = cluster.host(1);
  const response = new ResponsePieces(new Spool(disk, 'data', 1));
  let most = 0;
  for (const piece of pieces) {
    response.add(piece, port.clocksIn(piece, ahead.replica.log));
    await cluster.wait(response.backlog ?? Promise.resolve());
    most = Math.max(most, response.memoryBytes);
  }
  expect(response.bytes).toBeGreaterThan(KEYS * VALUE.length);
  expect(most).toBeLessThan(response.bytes / 3);
  expect((await disk.list('data')).filter((name) => name.includes('spool'))).toEqual([]);

  response.end();
  expect((await cluster.wait(port.receiveResponse(response.pieces, ahead.replica.log))).result).toBe(
    'applied',
  );
  response.discard();
  expect(Buffer.from(store.keyspace.get('k7').value).toString()).toBe(VALUE);
  expect(store.keyspace.state.storage.memoryBytes).toBeLessThan(VALUE.length);
});

test('without room on the disk, a response stays in memory', async () => {
  const { cluster, ahead, pieces, port } = await behind();
  const { disk } = cluster.host(1);
  disk.options.capacityBytes = disk.usedBytes + 4 * 1_048_576;
  const response = new ResponsePieces(new Spool(disk, 'data', 1));
  for (const piece of pieces) {
    response.add(piece, port.clocksIn(piece, ahead.replica.log));
    await cluster.wait(response.backlog ?? Promise.resolve());
  }
  expect(response.memoryBytes).toBe(response.bytes);
  expect((await cluster.wait(port.receiveResponse(response.pieces, ahead.replica.log))).result).toBe(
    'applied',
  );
});

test('while writers wait for a batch, it reads neither the old nor the new values of objects', async () => {
  limits.slice_ms = usual.slice_ms;
  const cluster = new SalvageCluster(2);
  await cluster.start();
  const [ahead, store] = cluster.stores;
  const reads = { before: 0, whileWaiting: 0 };
  const { read } = Files.prototype;
  using _ = jest.spyOn(Files.prototype, 'read').mockImplementation(function (...args) {
    reads[store.replica.writeQueue.closed === null ? 'before' : 'whileWaiting']++;
    return read.apply(this, args);
  });
  for (const round of ['created', 'updated']) {
    const objects = Array.from({ length: 40 }, (_, i) => ({ ...configMap({ round, VALUE }), key: MAP + i }));
    await cluster.write(0, ...objects);
    await cluster.pull(store, ahead);
    expect(Buffer.from(store.keyspace.get(`${MAP}39`).value).toString()).toContain(round);
  }
  expect(reads.before).toBeGreaterThan(0);
  expect(reads.whileWaiting).toBe(0);
});
