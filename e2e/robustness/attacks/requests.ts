/** Requests that are large, or have a large response or effect. */
import { limits } from '../../../datastore/base/limits.ts';
import { counterLimit } from '../../../datastore/replication/commit/counter-limit.ts';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { RawConnection } from './raw-connection.ts';
import { pause, PREFIX, PREFIX_END, storm, timeIsLeft, type Attack, type Target } from './target.ts';

const everything = pb.RangeRequest.encode(
  pb.RangeRequest.fromPartial({ key: Buffer.from(PREFIX), range_end: Buffer.from(PREFIX_END) }),
).finish();
const MEGABYTE = 'v'.repeat(1_000_000);

/** Writes values of 1 MB. */
async function fill({ rpc }: Target, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await rpc.put(`${PREFIX}large/${i}`, MEGABYTE).catch(() => {});
}

export const largeRanges: Attack = async (target) => {
  await fill(target, 40);
  let rounds = 0;
  let bytes = 0;
  for (; timeIsLeft(target) || rounds === 0; rounds++) {
    // Clients that ask for everything a hundred times, and read nothing.
    const unread = await Promise.all([0, 1, 2].map(() => RawConnection.http2(target.client, 0)));
    for (const connection of unread)
      for (let stream = 1; stream < 200; stream += 2)
        await connection.request(stream, 'KV/Range', everything);
    // … one that reads everything, and one that reads it as JSON.
    const read = await RawConnection.http2(target.client, 0x7fffffff);
    await read.request(1, 'KV/Range', everything);
    const body = JSON.stringify({ key: btoa(PREFIX), range_end: btoa(PREFIX_END) });
    const json = await fetch(`${target.client}/v3/kv/range`, { method: 'POST', body }).catch(() => null);
    bytes += (await json?.arrayBuffer().catch(() => null))?.byteLength ?? 0;
    await pause(target, 1_000);
    bytes += read.receivedBytes;
    for (const connection of [...unread, read]) connection.close();
  }
  return `${rounds} rounds of 302 ranges of 40 MB, ${(bytes / 1e6).toFixed(0)} MB read`;
};

export const largeTransactions: Attack = async (target) => {
  await fill(target, 1);
  const range = { key: Buffer.from(`${PREFIX}large/0`) };
  const reads = Array.from({ length: 20 }, () => ({
    request: { $case: 'request_range' as const, value: range },
  }));
  const inner = { request: { $case: 'request_txn' as const, value: { success: reads } } };
  // A small request with a response of 400 MB.
  const amplified = pb.TxnRequest.encode(
    pb.TxnRequest.fromPartial({ success: Array.from({ length: 20 }, () => inner) }),
  ).finish();
  const puts = Array.from({ length: 128 }, (_, i) => ({
    key: `${PREFIX}txn/${i}`,
    value: 'v'.repeat(11_000),
  }));
  const connection = await RawConnection.http2(target.client, 0x7fffffff);
  let stream = -1;
  const result = await storm(target, 4, async (number) => {
    if (number % 4 === 0) await connection.request((stream += 2), 'KV/Txn', amplified);
    else await target.rpc.txn(null, puts);
  });
  connection.close();
  return `transactions of 1.4 MB, and with responses of 400 MB: ${result}`;
};

export const largeDeletions: Attack = async (target) => {
  const { rpc } = target;
  let keys = 0;
  let deletions = 0;
  while (timeIsLeft(target) || deletions === 0) {
    await storm(
      { ...target, endMs: Date.now() + (target.endMs - Date.now()) / 2 + 500 },
      8,
      async (number) => {
        const name = (i: number): string => `${PREFIX}many/${number}/${i}`;
        await rpc.txn(
          null,
          Array.from({ length: 128 }, (_, i) => ({ key: name(i), value: 'v' })),
        );
        keys += 128;
      },
      800,
    );
    await deleteAll(target);
    deletions++;
  }
  return `${keys} keys in ${deletions} deletions`;
};

/** Deletes the keys of all attacks with one request. */
export async function deleteAll({ client }: Pick<Target, 'client'>): Promise<void> {
  const body = JSON.stringify({ key: btoa(PREFIX), range_end: btoa(PREFIX_END) });
  const response = await fetch(`${client}/v3/kv/deleterange`, { method: 'POST', body });
  if (!response.ok) throw new Error(`the keys cannot be deleted: ${await response.text()}`);
  await response.arrayBuffer();
}

export const largestPuts: Attack = async (target) => {
  const allowed = 'v'.repeat(1_500_000);
  const result = await storm(target, 6, (number) =>
    target.rpc.put(`${PREFIX}largest/${number % 5}`, number % 10 === 9 ? allowed.repeat(5) : allowed),
  );
  return `puts of 1.5 MB, each tenth of 7.5 MB: ${result}`;
};

/** Reads at revisions that no replica has issued. They must not use up the revisions. */
export const futureRevisions: Attack = async (target) => {
  const { rpc } = target;
  let known = 0;
  const result = await storm(target, 4, async (number) => {
    known = Math.max(known, Number((await rpc.range('a', '')).header?.revision));
    await rpc.range('a', '', Math.min(known + 2 ** (20 + (number % 30)) * 512, Number.MAX_SAFE_INTEGER));
  });
  // Clients can raise the counter to the speed limit of four days from now (protocol rule 18).
  const counter = known / (limits.slots * 2);
  if (counter > counterLimit(Date.now() + 5 * 86_400_000))
    throw new Error(`reads have raised the counter to ${counter}, above the speed limit`);
  return `reads at future revisions: ${result}`;
};

export const compactions: Attack = async (target) => {
  const { client, rpc } = target;
  const post = (path: string): Promise<unknown> =>
    fetch(`${client}/v3/maintenance/${path}`, { method: 'POST', body: '{}' }).then((r) => r.arrayBuffer());
  const result = await storm(target, 10, async (number) => {
    const { header } = await rpc.put(`${PREFIX}compacted/${number % 100}`, String(number));
    if (number % 50 === 0) await post('defragment');
    else if (number % 20 === 0) await post('hashkv');
    else await rpc.compact(Number(header?.revision));
  });
  return `puts, each with a compaction or a defragmentation: ${result}`;
};

const varint = (value: number): number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
const field = (number: number, content: Uint8Array | string): Buffer => {
  const bytes = Buffer.from(content as string);
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(bytes.length)]), bytes]);
};

/** A ConfigMap with 30,000 keys as kube-apiserver stores it, written again and again with other values. */
export const largeObjects: Attack = async (target) => {
  const configMap = (value: string): Buffer => {
    const data = Array.from({ length: 30_000 }, (_, i) => i.toString(16))
      .sort()
      .map((key) => field(2, Buffer.concat([field(1, key), field(2, value)])));
    const uid = '11111111-1111-1111-1111-111111111111';
    const metadata = Buffer.concat([field(1, 'large'), field(3, 'attack'), field(5, uid)]);
    const object = field(2, Buffer.concat([field(1, metadata), ...data]));
    const type = field(1, Buffer.concat([field(1, 'v1'), field(2, 'ConfigMap')]));
    return Buffer.concat([Buffer.from('k8s\0'), type, object, field(3, ''), field(4, '')]);
  };
  const key = '/registry/configmaps/attack/large';
  const values = ['a', 'b', 'c'].map(configMap);
  const result = await storm(target, 2, (number) =>
    target.rpc.txn(null, [{ key, value: values[number % 3]! }]),
  );
  await target.rpc.delete(key);
  return `updates of a ConfigMap with 30,000 keys: ${result}`;
};
