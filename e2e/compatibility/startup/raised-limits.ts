/** Raised limits hold on every path: gRPC, gateway, watch, peers, journal, catch-up, backup and restore. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import type { EtcdLike } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { edgestore, etcdctl } from '../snapshot/commands.ts';
import { Client, puts } from './client.ts';

/** In each of the three lists of a transaction: together more than the default bounds permit. */
const OPERATIONS = 6_000;
const KEY = Buffer.from('large');

const base64 = (bytes: Buffer): string => bytes.toString('base64');

async function post({ endpoint }: EtcdLike, path: string, request: object): Promise<Record<string, unknown>> {
  const body = JSON.stringify(request);
  const response = await fetch(`${endpoint}/v3/kv/${path}`, { method: 'POST', body });
  const text = await response.text();
  assert.ok(response.ok, `${path} through the gateway: ${text.slice(0, 200)}`);
  return JSON.parse(text) as Record<string, unknown>;
}

async function holds(member: EtcdLike, value: Buffer, how: string): Promise<void> {
  using client = new Client(member.endpoint);
  await until(
    `${member.name} has the value ${how}`,
    60,
    async () => (await client.get('large')).kvs[0]?.value.equals(value) === true,
  );
  assert.equal(
    (await client.get(`${OPERATIONS - 1}`)).count,
    1n,
    `${member.name} lacks the transaction ${how}`,
  );
}

/** The next event of the large key at `member`, with the previous value. */
async function watchedDuring(member: EtcdLike, write: () => Promise<unknown>): Promise<pb.WatchResponse> {
  const rpc = new Rpc(member.endpoint, { 'grpc-node.max_session_memory': Number.MAX_SAFE_INTEGER });
  const watch = rpc.watch().on('error', () => {});
  try {
    watch.write(
      pb.WatchRequest.fromPartial({
        request_union: { $case: 'create_request', value: { key: KEY, prev_kv: true } },
      }),
    );
    await once(watch, 'data');
    const [[response]] = await Promise.all([once(watch, 'data'), write()]);
    return response as pb.WatchResponse;
  } finally {
    watch.cancel();
    rpc.close();
  }
}

export async function checkRaisedLimits(requestMib: number): Promise<void> {
  await using dir = TempDir.create('startup');
  const requestBytes = requestMib * 2 ** 20;
  const [first, second] = [randomBytes(requestBytes - 1_000), randomBytes(requestBytes - 1_000)];
  // The other replicas have the default limits.
  const raised = [`--max-request-bytes=${requestBytes}`, `--max-txn-ops=${OPERATIONS}`];
  await using cluster = await edgestoreCluster({
    dir,
    members: 3,
    memberFlags: (i) => (i === 0 ? raised : []),
  });
  await cluster.start();
  const [writer, peer, late] = cluster.members as [EtcdLike, EtcdLike, EtcdLike];
  await late.stop();

  using client = new Client(writer.endpoint);
  const keys = Array.from({ length: OPERATIONS }, (_, i) => Buffer.from(`${i}`));
  const compare = keys.map((key) => ({ key, target_union: { $case: 'version', value: 0n } }));
  const written = await client.txn({ compare, success: puts(OPERATIONS), failure: puts(OPERATIONS) });
  assert.equal(written.responses.length, OPERATIONS, 'the transaction lacks responses');
  const jsonPuts = keys.map(base64).map((key) => ({ request_put: { key, value: key } }));
  const json = await post(writer, 'txn', {
    compare: keys.map(base64).map((key) => ({ key, target: 'VERSION', result: 'EQUAL', version: '1' })),
    success: jsonPuts,
    failure: jsonPuts,
  });
  assert.equal(json['succeeded'], true, 'the transaction through the gateway has failed');

  await client.put('large', first);
  const { events } = await watchedDuring(writer, () =>
    post(writer, 'put', { key: base64(KEY), value: base64(second) }),
  );
  assert.equal(events[0]?.kv?.value.equals(second), true, 'the event lacks the value');
  assert.equal(events[0]?.prev_kv?.value.equals(first), true, 'the event lacks the previous value');
  const { responses } = await client.txn({
    success: [{ request: { $case: 'request_range', value: { key: KEY } } }],
  });
  const read = responses[0]?.response?.value as pb.RangeResponse;
  assert.equal(read.kvs[0]?.value.equals(second), true, 'a transaction cannot read it');
  const { kvs } = (await post(writer, 'range', { key: base64(KEY) })) as { kvs: { value: string }[] };
  assert.equal(kvs[0]?.value, base64(second), 'the gateway cannot read it');

  await holds(peer, second, 'from its peer');
  await peer.stop();
  await writer.kill();
  await writer.start();
  await holds(writer, second, 'after a crash');
  await late.start();
  await holds(late, second, 'after catching up');
  await etcdctl(late.endpoint, `snapshot save ${dir.join('backup')}`);
  await cluster.stop();

  await using otherDir = TempDir.create('startup');
  await using restored = await edgestoreCluster({ dir: otherDir });
  await edgestore('snapshot', 'restore', dir.join('backup'), '--data-dir', restored.members[0]!.dataDir);
  await restored.start();
  await holds(restored.members[0]!, second, 'after a restore');
}
