/** What happens to real processes in operation: new addresses, a full quota, too many clients, monitoring. */
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Etcd3 } from 'etcd3';
import { get, metrics, post, put, ReplicaProcesses } from '../testing/replica-processes.ts';
import { freePort, initialCluster, type ReplicaUrls, replicaUrls } from '../testing/replica-urls.ts';

jest.setTimeout(180_000);

let replicas: ReplicaProcesses;
beforeEach(() => void (replicas = new ReplicaProcesses()));
afterEach(() => replicas.close());

type Pair = readonly [ReplicaUrls, ReplicaUrls];
const newPair = async (): Promise<Pair> => [await replicaUrls('a'), await replicaUrls('b')];

let writes = 0;
async function untilLinked([a, b]: Pair): Promise<void> {
  const value = String(++writes);
  await put(a, 'linked', value);
  await replicas.until(async () => (await get(b, 'linked')) === value);
}

/** In the form of --initial-cluster. */
async function recordedAt(at: ReplicaUrls): Promise<string> {
  const { members = [] } = await post(at, 'cluster/member/list');
  return members
    .map(({ name, peerURLs }) => `${name}=${peerURLs.join()}`)
    .sort()
    .join();
}

async function valueOf(at: ReplicaUrls, series: string): Promise<number> {
  const line = (await metrics(at)).split('\n').find((each) => each.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}

describe.each<[string, string[]]>([
  ['independent replicas', []],
  ['the members of a group', ['--group=g']],
])('%s', (_kind, flags) => {
  test('find each other at new, swapped and former addresses, and record them', async () => {
    const [first, [a, b]] = [await newPair(), await newPair()];
    const swapped: Pair = [
      { ...a, peer: b.peer },
      { ...b, peer: a.peer },
    ];
    for (const pair of [first, [a, b] as const, swapped, first]) {
      await replicas.startAll(pair, flags);
      await untilLinked(pair);
      for (const at of pair) {
        await replicas.until(async () => (await recordedAt(at)) === initialCluster(pair));
        expect(await metrics(at)).not.toMatch(/duplicateIdentity|slotClash/);
      }
      await replicas.killAll('SIGTERM');
    }
  });

  test("all take writes again after etcd's remedy for a full quota", async () => {
    const [a, b] = await newPair();
    await replicas.startAll([a, b], [...flags, '--quota-backend-bytes=1000000']);
    const value = 'x'.repeat(150_000);
    while ((await put(a, 'k', value)).code === undefined);
    expect(await get(b, 'k')).toBe(value);
    expect((await put(b, 'k', value)).message).toContain('database space exceeded');

    const { revision } = (await post(a, 'kv/range', { key: btoa('k') })).header;
    await post(a, 'kv/compaction', { revision, physical: true });
    for (const at of [a, b]) await post(at, 'maintenance/defragment');
    await replicas.until(async () => (await valueOf(b, 'etcd_mvcc_db_total_size_in_use_in_bytes')) < 200_000);
    for (const alarm of (await post(a, 'maintenance/alarm')).alarms!)
      await post(a, 'maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
    for (const at of [a, b]) await replicas.until(async () => (await put(at, 'k', value)).code === undefined);
  });

  test(`${flags.length === 0 ? 'cancel' : 'resume'} watches after all have lost power`, async () => {
    const [a, b] = await newPair();
    await replicas.startAll([a, b], flags);
    await untilLinked([a, b]);
    const { revision } = (await put(a, 'k', 'before')).header;
    await replicas.killAll();
    await replicas.start(a, [a, b], flags);
    await put(a, 'k', 'after');
    const body = JSON.stringify({ create_request: { key: btoa('k'), start_revision: Number(revision) + 1 } });
    let text = '';
    for await (const chunk of (await fetch(`${a.client}/v3/watch`, { method: 'POST', body })).body!) {
      text += Buffer.from(chunk).toString();
      if (/(events|compact_revision).*\n/.test(text)) break;
    }
    expect(text).toContain(flags.length === 0 ? 'compact_revision' : btoa('after'));
  });

  test("export what etcd's mixin reads, before the first failure and after it", async () => {
    const [a, b] = await newPair();
    await replicas.startAll([a, b], flags);
    const labels = 'grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"';
    for (const code of ['OK', 'Unavailable'])
      expect(await valueOf(a, `grpc_server_handled_total{grpc_code="${code}",${labels}}`)).toBe(0);
    await get(a, 'k');
    expect(await valueOf(a, 'etcd_mvcc_range_total')).toBe(1);
    await replicas.until(
      async () => (await valueOf(a, 'etcd_network_peer_round_trip_time_seconds_sum{To="b"}')) > 0,
    );
    const leaders = await Promise.all([a, b].map((at) => valueOf(at, 'etcd_server_is_leader')));
    expect(leaders.sort()).toEqual(flags.length === 0 ? [1, 1] : [0, 1]);
    const failures = () => valueOf(a, 'etcd_network_peer_sent_failures_total{To="b"}');
    const before = await failures();
    await replicas.kill(b);
    await replicas.until(async () => (await failures()) > before);
  });
});

test('flags that have not changed do not undo "member update"', async () => {
  for (const at of [await replicaUrls('a'), await replicaUrls('a')]) {
    await replicas.startAll([at]);
    await replicas.until(async () => (await recordedAt(at)) === initialCluster([at]));
    const ID = (await post(at, 'cluster/member/list')).header.member_id;
    const url = `http://127.0.0.1:${await freePort()}`;
    await post(at, 'cluster/member/update', { ID, peerURLs: [url] });
    await replicas.killAll('SIGTERM');
    replicas.log = '';
    await replicas.startAll([at]);
    expect(await recordedAt(at)).toBe(`a=${url}`);
    await replicas.killAll('SIGTERM');
    expect(replicas.log).not.toContain('new peer URLs');
  }
});

test('with more connections than open files, the first clients, the files and the probes still work', async () => {
  const at = await replicaUrls('a');
  const probes = `http://127.0.0.1:${await freePort()}`;
  replicas.runtime = ['sh', '-c', 'ulimit -n 128 && exec "$@"', '-', process.execPath];
  await replicas.startAll([at], [`--listen-metrics-urls=${probes}`]);
  const client = new Etcd3({ hosts: at.client });
  await client.put('k').value('before');
  const connectMany = (url: string) =>
    Array.from({ length: 150 }, () =>
      connect(Number(new URL(url).port), '127.0.0.1')
        .on('error', () => {})
        .resume(),
    );
  const sockets = connectMany(at.client);
  try {
    await once(sockets.at(-1)!, 'close');
    expect((await fetch(`${probes}/readyz`)).status).toBe(200);
    sockets.push(...connectMany(at.peer));
    await once(sockets.at(-1)!, 'close');
    await client.put('k').value('meanwhile');
    await client.maintenance.defragment();
    expect(replicas.log.match(/too many connections/g)).toHaveLength(1);
  } finally {
    client.close();
    for (const socket of sockets) socket.destroy();
  }
  await replicas.until(async () => (await get(at, 'k')) === 'meanwhile');
});
