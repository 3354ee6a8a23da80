/**
 * kube-apiserver stays ready, and can write, beside a client that floods its replica with writes, large
 * ranges, and responses and events that it does not read.
 *
 *   node e2e/robustness/flood/main.ts [--seconds 15]
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { limits } from '../../../datastore/base/limits.ts';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { HealthChecks } from '../attacks/health.ts';
import { RawConnection } from '../attacks/raw-connection.ts';
import { KubeWriter } from '../attacks/writers.ts';
import { Rpc } from '../shared/rpc.ts';
import { peakBytes } from '../shared/usage.ts';

const { values } = parseArgs({ options: { seconds: { type: 'string', default: '15' } } });
const MIB = 1_048_576;
const RESIDENT_BYTES_MAX = 1_536 * MIB;

await using dir = TempDir.create('flood');
await using store = await edgestoreCluster({ dir });
await store.start();
const { endpoint, pid } = store.members[0]!;
await using plane = await ControlPlane.create({ dir, name: 'a', etcd: endpoint, apiserverOnly: true });
await plane.start();

const rpc = new Rpc(endpoint);
for (let i = 0; i < 200; i++) {
  const puts = Array.from({ length: 128 }, (_, j) => ({ key: `/flood/${i}/${j}`, value: 'v'.repeat(1_000) }));
  await rpc.txn(null, puts);
}
rpc.close();

const keys = { key: Buffer.from('/flood/'), range_end: Buffer.from('/flood0') };
const range = (limit: bigint): Uint8Array =>
  pb.RangeRequest.encode(pb.RangeRequest.fromPartial({ ...keys, limit })).finish();
const put = (bytes: number): Uint8Array =>
  pb.PutRequest.encode(pb.PutRequest.fromPartial({ key: keys.key, value: Buffer.alloc(bytes) })).finish();
const watch = pb.WatchRequest.encode(
  pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value: keys } }),
).finish();

/** Each connection sends `burst` requests, and again after `everyMs`, whether they were answered or not. */
const floods = [
  { method: 'KV/Put', message: put(100), connections: 4, burst: 100, everyMs: 100, reads: true },
  { method: 'KV/Put', message: put(1_000_000), connections: 2, burst: 2, everyMs: 500, reads: true },
  { method: 'KV/Range', message: range(0n), connections: 4, burst: 4, everyMs: 500, reads: true },
  { method: 'KV/Range', message: range(0n), connections: 8, burst: 20, everyMs: 1_000, reads: false },
  { method: 'KV/Range', message: range(900n), connections: 32, burst: 20, everyMs: 1_000, reads: false },
  { method: 'Watch/Watch', message: watch, connections: 8, burst: 50, everyMs: 5_000, reads: false },
];

const endMs = Date.now() + Number(values.seconds) * 1_000;
const isOver = (): boolean => Date.now() > endMs;
const pause = (ms: number): Promise<void> => sleep(Math.max(0, Math.min(ms, endMs - Date.now())));

async function flood({ method, message, burst, everyMs, reads }: (typeof floods)[number]): Promise<void> {
  while (!isOver()) {
    const connection = await RawConnection.http2(endpoint, reads ? 0x7fffffff : 100);
    for (let stream = 1; !connection.closed && !isOver(); await pause(everyMs))
      for (let i = 0; i < burst; i++, stream += 2) await connection.request(stream, method, message);
    connection.close();
  }
}

let heldBytes = 0;
async function readHeldBytes(): Promise<boolean> {
  const metrics = await (await fetch(`${endpoint}/metrics`)).text();
  heldBytes = Math.max(heldBytes, Number(/^edgestore_client_memory_bytes (.*)$/m.exec(metrics)![1]));
  return true;
}

const health = new HealthChecks(
  new Map([
    ['kube-apiserver', async () => (await plane.api.text('/readyz')) === 'ok'],
    ['metrics', readHeldBytes],
  ]),
);
const writer = new KubeWriter(plane.api);
health.start();
await Promise.all([
  writer.run(isOver),
  ...floods.flatMap((each) => Array.from({ length: each.connections }, () => flood(each))),
]);
await health.stop();

await step('the flood uses up the memory for clients, and the replica stays within bounds', () => {
  assert.ok(heldBytes > limits.client_memory_bytes, `clients have held only ${heldBytes} bytes`);
  assert.ok(peakBytes(pid!) < RESIDENT_BYTES_MAX, `the replica has used ${peakBytes(pid!)} bytes`);
  return `clients held ${(heldBytes / MIB).toFixed()} MiB of ${(peakBytes(pid!) / MIB).toFixed()} MiB`;
});
await step('kube-apiserver stays ready', () => {
  assert.deepEqual([...health.failures, ...plane.ended()], []);
  return `${health.failedProbes} of ${health.count} probes failed; slowest in ms: ${health.takeSlowest()}`;
});
await step('all its writes succeed', async () => {
  assert.deepEqual([writer.failed, await writer.lost()], [0, []]);
  assert.ok(writer.acked > 0);
  return `${writer.acked} writes`;
});
