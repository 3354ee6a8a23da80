/** Data that is compacted no longer counts toward the quota. A call that keeps it must count it. */
import { afterEach, expect, test } from '@jest/globals';
import http2 from 'node:http2';
import { nodeClock } from '../host/node-clock.ts';
import { Lab } from '../testing/turns/lab.ts';
import { twoStores } from '../testing/two-stores.ts';
import { frameOf } from './codec/grpc-frame.ts';
import * as pb from './generated/etcdserverpb/rpc.ts';
import { putRequest } from './services/internal-requests.ts';
import { Harness, until } from './testing/harness.ts';

const KEYS = 12;
const VALUE_BYTES = 100_000;
const ALL = { key: Buffer.from('k/'), range_end: Buffer.from('k0') };
const range = frameOf(pb.RangeRequest.encode(pb.RangeRequest.fromPartial(ALL)).finish());
const deletion = pb.DeleteRangeRequest.fromPartial({ ...ALL, prev_kv: true });
const json = JSON.stringify({ key: btoa('k/'), range_end: btoa('k0') });

let h: Harness;
let session: http2.ClientHttp2Session;
afterEach(async () => {
  session.destroy();
  await h.close();
});

async function start() {
  const { a, wait, simulated } = await twoStores();
  h = await Harness.start({ backend: new Lab(a).backend });
  session = http2.connect(`http://127.0.0.1:${h.port}`, { settings: { initialWindowSize: 0 } });
  /** Makes a call whose response is not read. */
  async function stall(path: string, body: Buffer | string) {
    const type = Buffer.isBuffer(body) ? 'application/grpc' : 'application/json';
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': type });
    let isAnswered = false;
    stream.on('response', () => (isAnswered = true)).on('error', () => {});
    stream.end(body);
    while (!isAnswered) {
      await simulated.run(10);
      await new Promise<void>((resolve) => nodeClock.soon(resolve));
    }
    return stream;
  }
  async function compact(): Promise<void> {
    const { revision } = await wait(a.kv.put(putRequest('other', Buffer.of(0), 0n)));
    await wait(a.kv.compact(revision, true));
    await simulated.run(10);
  }
  return { store: a, wait, stall, compact };
}

test.each([
  ['/etcdserverpb.KV/Range', range],
  ['/etcdserverpb.KV/RangeStream', range],
  ['/etcdserverpb.KV/DeleteRange', frameOf(pb.DeleteRangeRequest.encode(deletion).finish())],
  ['/v3/kv/range', json],
])('an unread response to %s counts the values that are compacted', async (path, body) => {
  const { store, wait, stall, compact } = await start();
  for (let i = 0; i < KEYS; i++)
    await wait(store.kv.put(putRequest(`k/${i}`, Buffer.alloc(VALUE_BYTES), 0n)));
  const stream = await stall(path, body);
  const before = h.server.memoryBytes;
  const countedValues = () => Math.round((h.server.memoryBytes - before) / VALUE_BYTES);
  if (!path.endsWith('DeleteRange')) {
    await wait(store.kv.put(putRequest('k/0', Buffer.of(0), 0n)));
    await compact();
    expect(countedValues()).toBe(1);
  }
  await wait(store.kv.deleteRange({ range: { start: 'k/', end: 'k0' }, prevKv: false }));
  await compact();
  expect(countedValues()).toBe(KEYS);
  stream.close(http2.constants.NGHTTP2_CANCEL);
  await until(() => h.server.memoryBytes === 0);
});

test('an unread list of the keys of a lease counts these keys', async () => {
  const { store, wait, stall } = await start();
  const { id } = await wait(store.leases.grant(0n, 1_000_000));
  for (let i = 0; i < 50; i++) await wait(store.kv.put(putRequest(`${i}`.padEnd(10_000), Buffer.of(0), id)));
  const request = pb.LeaseTimeToLiveRequest.encode({ ID: id, keys: true }).finish();
  await stall('/etcdserverpb.Lease/LeaseTimeToLive', frameOf(request));
  expect(h.server.memoryBytes).toBeGreaterThan(50 * 10_000);
});
