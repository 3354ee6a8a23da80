import { afterEach, expect, test } from '@jest/globals';
import { Code } from '../../base/errors.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { CompactionRequest, CompactionResponse } from '../generated/etcdserverpb/rpc.ts';
import { Harness, call, until } from '../testing/harness.ts';
import { openWatch, put, putRequest } from '../testing/kv-client.ts';
import { ConnectionShedder, SHED_CONNECTIONS_MAX, SHED_SPREAD_MS } from './connection-shedder.ts';

const SERVICE = 'shop-client:2379';
const request = putRequest('a', 'b');
let h: Harness | undefined;
afterEach(async () => {
  await h?.close();
  h = undefined;
});

async function serve(isGroup = false) {
  const shedder = new ConnectionShedder(nodeClock, () => 0);
  const harness = (h = await Harness.start({ shedder, sharesHistory: () => isGroup }));
  const dial = (address: string) => harness.client({ 'grpc.default_authority': address });
  return { shedder, harness, dial };
}

test('a limited number of connections is closed, at different moments', async () => {
  const [clock, random] = [new SimClock(), new SimRandom(1)];
  const shedder = new ConnectionShedder(clock, () => random.float());
  const retired = new Set<number>();
  for (let i = 0; i < 1_000; i++)
    shedder.add(
      'Shop-Client:2379',
      () => retired.add(i),
      () => false,
    );
  expect(shedder.shed([SERVICE], 900)).toBe(SHED_CONNECTIONS_MAX);
  expect(shedder.count([SERVICE])).toBe(1_000 - SHED_CONNECTIONS_MAX);
  await clock.run(SHED_SPREAD_MS / 2);
  expect(Math.abs(retired.size / SHED_CONNECTIONS_MAX - 0.5)).toBeLessThan(0.2);
  await clock.run(SHED_SPREAD_MS);
  expect(retired.size).toBe(SHED_CONNECTIONS_MAX);
});

test('only clients of the Service that have no watch are moved', async () => {
  const { shedder, harness, dial } = await serve();
  const { stream, create } = openWatch(dial(SERVICE));
  stream.on('error', () => {});
  create({ key: Buffer.from('a') });
  await until(() => harness.server.stats.calls === 1);
  await call(dial('shop-0:2379'), put, request);
  expect([shedder.count([SERVICE]), shedder.shed([SERVICE], 2)]).toEqual([1, 0]);
  stream.cancel();
  await until(() => harness.server.stats.calls === 0);
  expect(shedder.shed([SERVICE], 2)).toBe(1);
  await until(() => harness.server.stats.connections === 1);
});

test('a connection stays if it gets a watch after it was chosen', async () => {
  const clock = new SimClock();
  const shedder = new ConnectionShedder(clock, () => 0.5);
  let [hasWatch, isRetired] = [false, false];
  shedder.add(
    SERVICE,
    () => (isRetired = true),
    () => hasWatch,
  );
  expect(shedder.shed([SERVICE], 1)).toBe(1);
  hasWatch = true;
  await clock.run(SHED_SPREAD_MS);
  expect([isRetired, shedder.count([SERVICE])]).toEqual([false, 1]);
});

test('no request fails while connections are shed, and closed ones are forgotten', async () => {
  const { shedder, dial } = await serve();
  const client = dial(SERVICE);
  let closed = 0;
  const worker = async (): Promise<void> => {
    while (closed < 10) {
      await call(client, put, request);
      closed += shedder.shed([SERVICE], 1);
    }
  };
  await Promise.all([worker(), worker(), worker()]);
  while (shedder.count([SERVICE]) === 0) await call(client, put, request);
  client.close();
  await h?.server.stop();
  expect(shedder.count([SERVICE])).toBe(0);
});

test.each(['moved', 'drained'])(
  'in a group, watches that are %s can resume, also after a compaction',
  async (how) => {
    const { shedder, harness, dial } = await serve(true);
    const { got, create, ended } = openWatch(dial(SERVICE));
    for (const key of ['quiet', 'a']) create({ key: Buffer.from(key) });
    await until(() => got.length === 2);
    const writer = dial('shop-0:2379');
    await call(writer, put, request);
    const { revision } = (await call(writer, put, request)).header!;
    const compact = {
      path: '/etcdserverpb.KV/Compact',
      request: CompactionRequest,
      response: CompactionResponse,
    };
    await call(writer, compact, CompactionRequest.fromPartial({ revision }));
    if (how === 'moved') expect(shedder.shed([SERVICE], 1)).toBe(1);
    else await harness.server.drain();
    await until(() => ended() !== null);
    expect(ended()?.code).toBe(Code.UNAVAILABLE);
    const progress = got.filter(({ created, events }) => !created && events.length === 0);
    expect(progress.map(({ watch_id, header }) => [watch_id, header?.revision])).toEqual([[0n, revision]]);
  },
);

test('reads are moved with the busiest connections that fit, and idle ones stay', async () => {
  const clock = new SimClock();
  const shedder = new ConnectionShedder(clock, () => 0);
  const retired: number[] = [];
  for (const rate of [0, 1, 100, 150, 300, 900]) {
    const connection = shedder.add(
      SERVICE,
      () => retired.push(rate),
      () => false,
    );
    for (let i = 0; i < 2 * rate; i++) connection.countRead();
  }
  await clock.run(2_000);
  expect([shedder.measureReads([SERVICE]), shedder.shedReads([SERVICE], 420)]).toEqual([1_451, 2]);
  await clock.run(2_000);
  expect([retired, shedder.measureReads([SERVICE])]).toEqual([[300, 100], 0]);
});
