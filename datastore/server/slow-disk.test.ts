/** Readers of many values on a disk that takes 5 ms for each read, with nothing in any cache. */
import { expect, test } from '@jest/globals';
import { framePrefixBytes, type GrpcResponse } from '../api/codec/grpc-frame.ts';
import { rangeResponse, wholeResponse } from '../api/codec/long-responses.ts';
import { HeaderWriter } from '../api/codec/response-header.ts';
import { RangeResponse, TxnResponse, WatchCreateRequest } from '../api/generated/etcdserverpb/rpc.ts';
import { watchOf } from '../api/services/watch.ts';
import { defaultLayout } from '../replication/log/segment.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';
import { op, rangeRequest, txnRequest } from '../kv/txn/testing/requests.ts';
import { SortTarget } from '../kv/txn/types.ts';

const KEYS = 500;
const header = new HeaderWriter(1n, 1n, () => 1);
const keyOf = (n: number): string => `k${String(n).padStart(3, '0')}`;
const allKeys = Array.from({ length: KEYS }, (_, n) => keyOf(n));

async function slowStore(valueBytes = 20, readMs = 5, cacheBytes = 0) {
  const cluster = new SalvageCluster(1);
  const { clock } = cluster;
  const store = await cluster.open(0, { cacheBytes, logLayout: defaultLayout });
  await cluster.wait(store.becomeReady(false));
  const valueOf = (key: string): string => key.padEnd(valueBytes, '.');
  // Backwards, so that no read brings the next value with it.
  for (const key of allKeys.toReversed()) store.replica.commit([put(key, valueOf(key))]);
  await cluster.wait(store.replica.flushed());
  await cluster.wait(store.maintenance.defragment());
  const { disk } = cluster.host(0);
  const reads = { inPool: 0, inPoolMax: 0, blocking: 0, blocksMs: (_nth: number) => readMs };
  const open = disk.openReader.bind(disk);
  disk.openReader = (path) => {
    const reader = open(path);
    return {
      // No more than was asked for first: the window would hide the cost of scattered records.
      readSync: (into, at) => (
        clock.spend(reads.blocksMs(++reads.blocking)),
        reader.readSync(into.subarray(0, valueBytes + 64), at)
      ),
      async read(at, length) {
        reads.inPoolMax = Math.max(reads.inPoolMax, ++reads.inPool);
        await new Promise<void>((resolve) => clock.after(readMs, resolve));
        reads.inPool--;
        return reader.read(at, length);
      },
      close: () => reader.close(),
    };
  };
  /** Checks that timers are not kept waiting while `work` runs. */
  async function withoutBlocking<T>(work: () => T | Promise<T>): Promise<T> {
    let [lastMs, longestMs] = [clock.monotonicMs(), 0];
    const tick = (): void => {
      longestMs = Math.max(longestMs, clock.monotonicMs() - lastMs);
      lastMs = clock.monotonicMs();
      timer = clock.after(1, tick);
    };
    let timer = clock.after(1, tick);
    const result = await cluster.wait(Promise.resolve(work()));
    timer.cancel();
    expect(Math.max(longestMs, clock.monotonicMs() - lastMs)).toBeLessThan(30);
    expect(reads.inPoolMax).toBeLessThanOrEqual(2);
    return result;
  }
  return { store, clock, reads, withoutBlocking, values: allKeys.map(valueOf) };
}

async function bytesOf(response: GrpcResponse): Promise<Buffer> {
  if (Buffer.isBuffer(response)) return response.subarray(framePrefixBytes);
  const all = [response.head];
  for (const [index, part] of response.parts.entries()) {
    await response.readAhead(index);
    all.push(part());
  }
  return Buffer.concat(all).subarray(framePrefixBytes);
}

const valuesOf = ({ kvs }: RangeResponse): string[] => kvs.map(({ value }) => value.toString());

test.each([
  ['a list', 20, {}],
  ['a list in parts', 3_000, {}],
  ['a list sorted by value', 20, { sortTarget: SortTarget.VALUE }],
])('%s does not block, even with others at the same time', async (_, valueBytes, more) => {
  const { store, withoutBlocking, values } = await slowStore(valueBytes);
  const list = async (): Promise<Buffer> =>
    bytesOf(await rangeResponse(header, await store.kv.read(rangeRequest('k', 'l', more))));
  for (const bytes of await withoutBlocking(() => Promise.all([list(), list(), list()])))
    expect(valuesOf(RangeResponse.decode(bytes))).toEqual(values);
});

test('reads that are too quick for the thread pool end with the time slice', async () => {
  const { store, reads, withoutBlocking, values } = await slowStore(20, 0.5);
  const response = await withoutBlocking(() => rangeResponse(header, store.kv.range(rangeRequest('k', 'l'))));
  expect(valuesOf(RangeResponse.decode(await bytesOf(response)))).toEqual(values);
  expect(reads.inPoolMax).toBe(0);
});

test.each([
  [
    'a read that the scheduler has interrupted is no slow disk',
    (nth: number) => (nth === 200 ? 5 : 0),
    false,
  ],
  [
    'a disk is slow even if most values are in the page cache',
    (nth: number) => (nth > 200 && nth % 20 === 0 ? 5 : 0),
    true,
  ],
  ['one very long read is a slow disk', (nth: number) => (nth === 200 ? 20 : 0), true],
])('%s', async (_, blocksMs, usesPool) => {
  const { store, reads, withoutBlocking, values } = await slowStore(3_000);
  reads.blocksMs = blocksMs;
  const bytes = await withoutBlocking(async () =>
    bytesOf(await rangeResponse(header, store.kv.range(rangeRequest('k', 'l')))),
  );
  expect(valuesOf(RangeResponse.decode(bytes))).toEqual(values);
  expect(reads.inPoolMax > 0).toBe(usesPool);
});

test('a list from the page cache needs no promise', async () => {
  const { store } = await slowStore(20, 0);
  expect(rangeResponse(header, store.kv.range(rangeRequest('k', 'l')))).toBeInstanceOf(Buffer);
});

test('a list does not push what others read out of the cache', async () => {
  const { store, values } = await slowStore(1_000, 0, 65_536);
  const hot = store.keyspace.get(keyOf(KEYS / 2))!;
  expect(Buffer.from(hot.value).toString()).toBe(values[KEYS / 2]);
  const response = await rangeResponse(header, store.kv.range(rangeRequest('k', 'l')));
  expect(valuesOf(RangeResponse.decode(await bytesOf(response)))).toEqual(values);
  expect(hot.coldExtent).toBeNull();
});

test('a transaction that lists does not block', async () => {
  const { store, withoutBlocking, values } = await slowStore();
  const frame = await withoutBlocking(async () =>
    wholeResponse(header, await store.kv.txn(txnRequest([], [op.range('k', 'l')]))),
  );
  const { response } = TxnResponse.decode(await bytesOf(frame)).responses[0]!;
  expect(valuesOf(response!.value as RangeResponse)).toEqual(values);
});

test('neither the history of a watch nor the previous values of new events block', async () => {
  const { store, withoutBlocking, values } = await slowStore();
  const got: string[] = [];
  let onAll = (): void => {};
  const stream = store.watch.open({
    send(message) {
      if (message.type !== 'events') return;
      for (const { kv, prev } of message.changes) got.push(Buffer.from((prev ?? kv).value).toString());
      if (got.length === KEYS) onAll();
    },
    bufferedBytes: 0,
    onDrain() {},
    end() {},
  });
  const events = (cause: () => unknown): Promise<string[]> =>
    withoutBlocking(() => new Promise((resolve) => ((onAll = () => resolve(got.splice(0))), cause())));
  const start = BigInt(store.keyspace.get(keyOf(KEYS - 1))!.modRevision);
  const request = {
    key: Buffer.from('k'),
    range_end: Buffer.from('l'),
    start_revision: start,
    prev_kv: true,
  };
  expect(await events(() => stream.create(watchOf(WatchCreateRequest.fromPartial(request))))).toEqual(
    values.toReversed(),
  );
  expect(await events(() => store.replica.commit(allKeys.map((key) => put(key, null))))).toEqual(values);
});

test('a backup and a hash do not block', async () => {
  const { store, withoutBlocking, values } = await slowStore();
  const file = await withoutBlocking(async () => {
    await store.maintenance.hash();
    const backup = await store.maintenance.snapshot();
    return Buffer.concat(await Array.fromAsync(backup.chunks).finally(backup.release));
  });
  expect(values.filter((value) => !file.includes(value))).toEqual([]);
});

test('the pieces for a peer do not block', async () => {
  const { store, withoutBlocking, clock } = await slowStore();
  const response = store.replica.sync.createResponse(new Map());
  const pieces: Uint8Array[] = [];
  await withoutBlocking(async () => {
    for (let piece; (piece = await response.next()) !== null; pieces.push(piece))
      await new Promise<void>((resolve) => clock.after(1, resolve));
  });
  expect(allKeys.filter((key) => !Buffer.concat(pieces).includes(key))).toEqual([]);
});
