/** Many small requests must not hold memory in proportion to the store without being counted. */
import { expect, jest, test } from '@jest/globals';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { memoryAuth } from '../../auth/testing/memory-auth.ts';
import { limits } from '../../base/limits.ts';
import { silent } from '../../host/log.ts';
import { TimeSlices } from '../../host/time-slices.ts';
import { ServingState } from '../../lifecycle/serving.ts';
import { FakeCall, Lab } from '../../testing/turns/lab.ts';
import { twoStores } from '../../testing/two-stores.ts';
import { LinearizableKv } from '../../txn/linearizable-kv.ts';
import { serviceContext } from '../context.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { LeaderRequest } from '../generated/v3electionpb/v3election.ts';
import { MemoryBudget } from '../memory-budget.ts';
import { allMethods } from './all.ts';
import { putRequest } from './internal-requests.ts';

const KEYS = 10_000;
const BUDGET_BYTES = 1_000_000;
const CALLS = 40;
const ALL = { key: Buffer.from('k/'), range_end: Buffer.from('k0') };
const ONE = { key: Buffer.from('large/1') };
const get = (range: typeof ONE) => ({ request: { $case: 'request_range' as const, value: range } });
const txn = (request: Parameters<typeof pb.TxnRequest.fromPartial>[0]) =>
  pb.TxnRequest.encode(pb.TxnRequest.fromPartial(request)).finish();
const range = (request: Partial<pb.RangeRequest>) =>
  pb.RangeRequest.encode(pb.RangeRequest.fromPartial(request)).finish();

async function collectGarbage(): Promise<void> {
  // What a WeakRef was made for is kept until the end of the turn.
  await new Promise((resolve) => setImmediate(resolve));
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

/** A store, and one client whose calls all wait for the same read barrier. */
async function start(keys: number) {
  const { a, wait, simulated } = await twoStores();
  const lab = new Lab(a);
  await wait(Promise.all([lab.fill('k/', keys, 0n, 1), lab.put('large/1', Buffer.alloc(200_000))]));
  const budget = new MemoryBudget(BUDGET_BYTES, silent, simulated);
  const kv = new LinearizableKv(a.kv, {
    barrier: () => Promise.resolve(),
    leaseExists: () => true,
    orderedWrites: true,
  });
  const backend = { ...a, kv, auth: memoryAuth().auth, serving: new ServingState(null) };
  const versions = { etcd: '3.7.3', cluster: '3.7.0', edgestore: '0' };
  const slices = new TimeSlices(simulated);
  const methods = allMethods(serviceContext(backend, versions, limits.request_bytes, slices, budget));
  const memory = budget.open('client', () => {});
  const open = (name: string) =>
    Object.assign(new FakeCall(methods.find((m) => m.name === name)!), { memory });

  /** @returns 'ok', or the error */
  async function send(call: FakeCall, request: Uint8Array): Promise<string> {
    if (call.method.type !== 'unary') throw new Error('not a unary method');
    try {
      await call.method.handle(Buffer.from(request), call);
      return 'ok';
    } catch (error) {
      return (error as Error).message;
    }
  }
  return { store: a, wait, simulated, memory, slices, open, send };
}

test.each([
  ['Range', 'all keys', range(ALL)],
  ['Range', 'the last of all keys', range({ ...ALL, limit: 1n, sort_order: 2 })],
  ['Txn', 'all keys', txn({ success: [get(ALL)] })],
  ['Txn', 'a compare of all keys', txn({ compare: [{ ...ALL, result: 1 }] })],
  ['Leader', 'all keys', LeaderRequest.encode({ name: Buffer.from('k') }).finish()],
])('of many calls of %s for %s, those beyond the budget are refused', async (name, _, request) => {
  const { wait, memory, open, send } = await start(KEYS);
  const calls = Array.from({ length: CALLS }, () => open(name));
  const outcomes = await wait(
    Promise.all(calls.map((call) => send(call, request).finally(() => call.end()))),
  );
  expect(new Set(outcomes)).toEqual(new Set(['ok', expect.stringContaining('memory')]));
  expect(memory.bytes).toBe(0);
});

test('a sort ends when its client has left', async () => {
  const { wait, open, send } = await start(limits.range_keys_at_once - 1);
  const call = open('Range');
  const outcome = send(call, range({ ...ALL, serializable: true, sort_order: 2, sort_target: 4 }));
  call.end();
  expect(await wait(outcome)).not.toBe('ok');
});

test('a read of many keys ends when its client has left', async () => {
  const { wait, open, send } = await start(KEYS);
  const call = open('Range');
  const outcome = send(call, range({ ...ALL, limit: 1n, sort_order: 2 }));
  call.end();
  expect(await wait(outcome)).not.toBe('ok');
});

test.each([
  ['Range', range(ONE)],
  ['Leader', LeaderRequest.encode({ name: Buffer.from('large') }).finish()],
  ['Txn', txn({ success: [get(ONE)] })],
  ['Txn', txn({ success: Array.from({ length: 8 }, () => get(ONE)) })],
])('responses to %s that become ready together are not all encoded in one turn', async (name, request) => {
  const { wait, simulated, open, send } = await start(0);
  let [inTurn, most] = [0, 0];
  const count = (): void => {
    if (inTurn === 0) simulated.soon(() => (inTurn = 0));
    most = Math.max(most, ++inTurn);
  };
  await wait(Promise.all(Array.from({ length: CALLS }, () => send(open(name), request).then(count))));
  expect(most).toBeLessThan(CALLS / 4);
});

test.each([2_000, 20_000])('the keys of watchers count until they are canceled: %i bytes', async (bytes) => {
  const { memory, open } = await start(0);
  const call = open('Watch');
  if (call.method.type !== 'bidi_stream') throw new Error('not a stream');
  const receiver = call.method.handle(call);
  const send = (request: Parameters<typeof pb.WatchRequest.fromPartial>[0]): void =>
    receiver.message(Buffer.from(pb.WatchRequest.encode(pb.WatchRequest.fromPartial(request)).finish()));
  const value = { key: Buffer.alloc(bytes, 'a'), range_end: Buffer.alloc(bytes, 'b') };
  for (let i = 0; i < 2; i++) send({ request_union: { $case: 'create_request', value } });
  const both = memory.bytes;
  expect(both).toBeGreaterThan(4 * bytes);
  send({ request_union: { $case: 'cancel_request', value: { watch_id: 1n } } });
  expect(memory.bytes).toBe(both / 2);
  call.end();
  expect(memory.bytes).toBe(0);
});

test('a client without memory may create watchers with short keys only', async () => {
  const { memory, open } = await start(0);
  const call = open('Watch');
  if (call.method.type !== 'bidi_stream') throw new Error('not a stream');
  const receiver = call.method.handle(call);
  const create = (bytes: number) => (): void => {
    const value = { key: Buffer.alloc(bytes, 'a') };
    const request = pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value } });
    receiver.message(Buffer.from(pb.WatchRequest.encode(request).finish()));
  };
  memory.add(BUDGET_BYTES + 1);
  expect(create(4_096)).not.toThrow();
  expect(create(4_097)).toThrow('memory');
});

test('the keys of a response that waits to be encoded count', async () => {
  const { wait, memory, open, send } = await start(1_000);
  memory.add(BUDGET_BYTES + 1);
  expect(await wait(send(open('Range'), range(ALL)))).toBe('ok');
  expect(memory.bytes).toBeGreaterThan(BUDGET_BYTES + 8_000);
});

test('a stored value is written again by one request at a time', async () => {
  const { store, wait, open, send } = await start(0);
  const again = pb.PutRequest.fromPartial({ ...ONE, ignore_value: true });
  const inTxn = txn({ success: [{ request: { $case: 'request_put', value: again } }] });
  let [pending, most] = [0, 0];
  store.keyspace.sink.beforeRecord(() => (most = Math.max(most, ++pending)));
  store.keyspace.onVisible(() => (pending = 0));
  const puts = [1, 2, 3].flatMap(() => [
    send(open('Put'), pb.PutRequest.encode(again).finish()),
    send(open('Txn'), inTxn),
  ]);
  expect(new Set(await wait(Promise.all(puts)))).toEqual(new Set(['ok']));
  expect(most).toBe(1);
});

test('Observe keeps nothing of earlier leaders', async () => {
  const { store, wait, simulated, open } = await start(0);
  const call = open('Observe');
  if (call.method.type !== 'server_stream') throw new Error('not a stream');
  const onEnded = jest.spyOn(call, 'onEnded');
  call.method.handle(Buffer.from(LeaderRequest.encode({ name: Buffer.from('e') }).finish()), call);
  for (let leader = 0; leader < 10; leader++) {
    await simulated.run(100);
    await wait(store.kv.put(putRequest(`e/${leader}`, Buffer.of(1), 0n)));
    await simulated.run(100);
    await wait(store.kv.deleteRange({ range: { start: `e/${leader}` }, prevKv: false }));
  }
  expect(call.frames).toBe(10);
  expect(onEnded.mock.calls.length).toBeLessThan(3);
});

test.each(['Lock', 'Campaign', 'Observe', 'Observe without room'])(
  'a waiting %s does not keep a compacted version in memory',
  async (name) => {
    const { store, wait, simulated, open, send } = await start(0);
    const call = open(name.split(' ')[0]!);
    if (name.endsWith('without room')) {
      call.stalled = true;
      call.bufferedBytes = limits.watch_buffer_bytes + 1;
    }
    // All these requests have the name in the same field.
    const request = Buffer.from(LeaderRequest.encode({ name: Buffer.from('large') }).finish());
    if (call.method.type === 'server_stream') call.method.handle(request, call);
    else void send(call, request);
    await simulated.run(100);
    expect(store.watch.stats.watchers).toBe(call.stalled ? 0 : 1);
    const version = new WeakRef(store.keyspace.get('large/1')!);
    const { revision } = await wait(store.kv.put(putRequest('large/1', Buffer.of(1), 0n)));
    await wait(store.kv.compact(revision, true));
    await collectGarbage();
    expect(version.deref() === undefined).toBe(true);
    call.read();
    await simulated.run(100);
    expect(call.frames > 0).toBe(name.startsWith('Observe'));
    call.end();
  },
);

test.each([
  ['Txn', txn({ success: Array.from({ length: 8 }, () => get(ONE)) })],
  ['Range', range(ONE)],
  ['Put', pb.PutRequest.encode(pb.PutRequest.fromPartial({ ...ONE, prev_kv: true })).finish()],
])(
  'a result of %s that waits to be encoded counts compacted values until its call ends',
  async (name, request) => {
    const { store, wait, simulated, memory, slices, open, send } = await start(0);
    const version = new WeakRef(store.keyspace.get('large/1')!);
    // Other responses of this host are encoded first, and take long.
    const stalled = jest.spyOn(slices, 'add').mockImplementation(() => {});
    if (name !== 'Txn') memory.add(BUDGET_BYTES + 1);
    const [first, call] = [open(name), open(name)];
    await wait(store.kv.put(putRequest('large/2', Buffer.alloc(200_000), 0n)));
    void send(first, Buffer.from(Buffer.from(request).toString('latin1').replaceAll('/1', '/2'), 'latin1'));
    void send(call, request);
    await simulated.run(100);
    const { revision } = await wait(store.kv.put(putRequest('large/1', Buffer.of(1), 0n)));
    await wait(store.kv.compact(revision, true));
    await simulated.run(100);
    const counted = memory.bytes;
    call.end();
    expect(Math.round((counted - memory.bytes) / 200_000)).toBe(1);
    await collectGarbage();
    expect(version.deref() === undefined).toBe(true);
    expect(stalled).toHaveBeenCalledTimes(1);
  },
);

test('a large result counts compacted values while its size is found, which ends with its call', async () => {
  const { store, wait, simulated, memory, slices, open, send } = await start(KEYS);
  const add = jest.spyOn(slices, 'add').mockImplementation(() => {});
  const call = open('Range');
  const outcome = send(call, range({ ...ALL, range_end: Buffer.from('m') }));
  await simulated.run(100);
  const before = memory.bytes;
  const { revision } = await wait(store.kv.put(putRequest('large/1', Buffer.of(1), 0n)));
  await wait(store.kv.compact(revision, true));
  await simulated.run(100);
  expect(memory.bytes - before).toBeGreaterThan(200_000);
  call.end();
  expect(add.mock.calls[0]![0]()).toBe(false);
  expect([await outcome, memory.bytes]).toEqual([expect.stringContaining('timed out'), 0]);
});
