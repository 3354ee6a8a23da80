/** Input beyond each limit, by the first column of the table in docs/limits.md. */
import { once } from 'node:events';
import { frameOf } from '../../../datastore/api/codec/grpc-frame.ts';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { FrameType, preface } from '../../../datastore/api/http2/constants.ts';
import { uint32 } from '../../../datastore/api/http2/frame-payloads.ts';
import { frameBytes } from '../../../datastore/api/testing/frames.ts';
import type { limits } from '../../../datastore/base/limits.ts';
import type { Cluster } from '../../support/member.ts';
import { freePort } from '../../support/ports.ts';
import { until } from '../../support/until.ts';
import { dataFrames } from '../attacks/raw-connection.ts';
import { type Client, onStreams, open, request } from './client.ts';

export interface Setup {
  /** `ulimit -n` */
  readonly openFiles?: number;
  readonly flags?: readonly string[];
  readonly members?: number;
  readonly lowered?: Partial<Record<keyof typeof limits, number>>;
}

export interface LimitCase {
  /** Cases with the same object share their replica. Absent: one with the defaults. */
  readonly setup?: Setup;
  /** Goes up to the limit. Nothing may be refused yet. */
  readonly prepare?: (client: Client, cluster: Cluster) => Promise<unknown>;
  readonly exceed: (client: Client) => unknown;
}

const LOWERED: Setup = {
  flags: ['--max-concurrent-streams=100', '--bcrypt-cost=4'],
  lowered: {
    response_bytes: 3_000_000,
    unread_ms: 2_000,
    stream_watchers: 1_000,
    http2_start_ms: 2_000,
    leases_max: 20,
    users_max: 20,
    keys_max: 10,
    value_sort_keys: 3,
  },
};
const SMALL: Setup = { flags: ['--memory-profile=small', '--quota-backend-bytes=200000000'] };

const TLS_PORT = await freePort();
const TINY: Setup = {
  flags: [
    '--quota-backend-bytes=2500000',
    '--auto-tls',
    `--listen-metrics-urls=https://127.0.0.1:${TLS_PORT}`,
  ],
  lowered: { client_connections: 50, client_handshakes: 20, slots: 1 },
};

const text = (length: number, letter = 'x'): string => btoa(letter.repeat(length));
const times = <T>(count: number, item: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => item(i));
const under = (prefix: string) => ({ key: btoa(`${prefix}/`), range_end: btoa(`${prefix}0`) });
const rangeOf = (prefix: string): Uint8Array =>
  pb.RangeRequest.encode(
    pb.RangeRequest.fromPartial({ key: Buffer.from(`${prefix}/`), range_end: Buffer.from(`${prefix}0`) }),
  ).finish();
const WATCH = frameOf(Buffer.from('0a030a0177', 'hex'));
const TLS_BEGINNING = Buffer.of(0x16, 3, 1);
const EMPTY = Buffer.alloc(0);

async function each(count: number, work: (i: number) => Promise<unknown>): Promise<void> {
  for (let i = 0; i < count; i++) await work(i);
}

/** Writes values of 1 MB. */
const fill = (client: Client, prefix: string, count: number): Promise<void> =>
  each(count, (i) => client.must('kv/put', { key: btoa(`${prefix}/${i}`), value: text(1_000_000) }));

const permit = (key: string) => ({ name: 'role', perm: { key } });

/** @param elsewhere the suite that exceeds a limit which one replica cannot reach in seconds */
export const cases: Readonly<Record<string, LimitCase | { readonly elsewhere: string }>> = {
  'write request': { exceed: (c) => c.json('kv/put', { key: text(1), value: text(1_572_864) }) },
  'key in a put': { exceed: (c) => c.json('kv/put', { key: text(16_001) }) },
  'operations in a transaction': {
    exceed: (c) => c.json('kv/txn', { success: times(129, () => ({ request_range: under('a') })) }),
  },
  '… with nested ones, counted at each level': {
    exceed(c) {
      const inner = { request: { $case: 'request_txn', value: { compare: times(64, () => ({})) } } } as const;
      const txn = pb.TxnRequest.fromPartial({
        success: times(64, () => inner),
        failure: times(64, () => inner),
      });
      c.http2(request(1, 'KV/Txn', pb.TxnRequest.encode(txn).finish()));
    },
  },
  'keys that a transaction reads': {
    prepare: (c) =>
      each(32, (i) =>
        c.must('kv/txn', { success: times(128, (j) => ({ request_put: { key: btoa(`many/${i}/${j}`) } })) }),
      ),
    exceed: (c) => c.json('kv/txn', { compare: times(128, () => ({ ...under('many'), version: 1 })) }),
  },
  'response to a transaction': {
    prepare: (c) => fill(c, 'large', 1),
    exceed: (c) => c.json('kv/txn', { success: times(9, () => ({ request_range: under('large') })) }),
  },
  'any other response': {
    setup: LOWERED,
    prepare: (c) => fill(c, 'large', 4),
    exceed: (c) => c.json('kv/range', under('large')),
  },
  'range sorted by value': {
    setup: LOWERED,
    prepare: (c) => fill(c, 'large', 4),
    exceed: (c) =>
      c.json('kv/range', { ...under('large'), sort_target: 'VALUE', sort_order: 'ASCEND', limit: 1 }),
  },
  'protobuf fields in a request': {
    exceed: (c) => c.http2(request(1, 'KV/Put', Buffer.alloc(2 * 131_073, '1200', 'hex'))),
  },
  'values in a JSON request': { exceed: (c) => c.json('kv/range', { unknown: times(20_001, () => 0) }) },
  'keys, values, history, and 1 KiB for each lease': {
    setup: TINY,
    prepare: (c) => fill(c, 'large', 2),
    exceed: (c) => c.json('kv/put', { key: text(1), value: text(1_000_000) }),
  },
  'keys, with deleted ones that are not compacted': {
    setup: LOWERED,
    exceed: (c) => each(11, (i) => c.json('kv/put', { key: btoa(`further/${i}`) })),
  },
  'deletions kept for an absent member': { elsewhere: 'robustness/kept-deletions' },
  'requests, watchers and unsent responses': {
    setup: SMALL,
    prepare: (c) => fill(c, 'one', 1),
    exceed: (c) =>
      c.http2(
        onStreams(1_000, (stream) => request(stream, 'KV/Range', rangeOf('one'))),
        0,
      ),
  },
  'time without reading a response': {
    setup: LOWERED,
    exceed: (c) => c.http2(request(1, 'KV/Range', rangeOf('a')), 0),
  },
  'watchers on a stream': {
    setup: LOWERED,
    exceed: (c) =>
      c.http2(
        Buffer.concat([
          open(1, 'Watch/Watch'),
          ...dataFrames(1, Buffer.concat(times(1_001, () => WATCH)), false),
        ]),
      ),
  },
  'events of one revision for a watcher': {
    setup: SMALL,
    async prepare(c) {
      await fill(c, 'gone', 68);
      const value = { key: Buffer.from('gone/'), range_end: Buffer.from('gone0'), prev_kv: true };
      const create = pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value } });
      c.http2(request(1, 'Watch/Watch', pb.WatchRequest.encode(create).finish()));
      await until('the watch is created', 30, () => c.received.includes('application/grpc'), 20);
    },
    exceed: (c) => c.must('kv/deleterange', under('gone')),
  },
  'streams on a connection': {
    setup: LOWERED,
    exceed: (c) => c.http2(onStreams(101, (stream) => open(stream, 'KV/Put'))),
  },
  'connections at a port': {
    setup: TINY,
    exceed: (c) => times(51, () => c.tcp('')),
  },
  'open files with which a client may still connect': {
    setup: { openFiles: 256 },
    exceed: (c) => times(200, () => c.tcp('')),
  },
  'unanswered HTTP/1.1 requests on a connection': {
    exceed: (c) => c.tcp('POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n'.repeat(1_025)),
  },
  'time to begin HTTP/2; to send HTTP/1.1 headers or a JSON request': {
    setup: LOWERED,
    exceed: (c) => c.tcp(preface),
  },
  'resets, and empty frames, of HTTP/2': {
    exceed: (c) =>
      c.http2(
        onStreams(30_000, (stream) =>
          Buffer.concat([open(stream, 'KV/Put'), frameBytes(FrameType.RST_STREAM, 0, stream, uint32(8))]),
        ),
      ),
  },
  'SETTINGS frames': {
    exceed: (c) => c.http2(onStreams(1_500, () => frameBytes(FrameType.SETTINGS, 0, 0, EMPTY))),
  },
  'HTTP/2 headers of a request': {
    exceed: (c) =>
      c.http2(
        onStreams(5, (n) =>
          frameBytes(n === 1 ? FrameType.HEADERS : FrameType.CONTINUATION, 0, 1, Buffer.alloc(16_000)),
        ),
      ),
  },
  'unread HTTP/2 headers and acknowledgements': {
    async exceed(c) {
      // The error repeats the name of the method.
      const socket = c.http2(EMPTY).pause();
      await new Promise((resolve) =>
        socket.write(
          onStreams(3_000, (stream) => open(stream, 'x'.repeat(15_000))),
          resolve,
        ),
      );
      socket.resume();
    },
  },
  'pings without reason': {
    exceed: (c) => c.http2(onStreams(4, () => frameBytes(FrameType.PING, 0, 0, Buffer.alloc(8)))),
  },
  'TLS handshakes': {
    setup: TINY,
    prepare: (c) => each(20, () => once(c.tcp(TLS_BEGINNING, TLS_PORT), 'connect')),
    exceed: (c) => c.tcp(TLS_BEGINNING, TLS_PORT),
  },
  leases: {
    setup: LOWERED,
    prepare: (c) => each(20, () => c.must('lease/grant', { TTL: 600 })),
    exceed: (c) => c.json('lease/grant', { TTL: 600 }),
  },
  'TTL of a lease': { exceed: (c) => c.json('lease/grant', { TTL: 9_000_000_001 }) },
  'wait for other disks': {
    setup: { members: 2, flags: ['--write-acks=2'] },
    prepare: (_c, cluster) => cluster.members[1]!.kill(),
    exceed: (c) => c.json('kv/put', { key: text(1) }),
  },
  'backups at a time': {
    exceed: (c) =>
      c.http2(
        onStreams(5, (stream) => request(stream, 'Maintenance/Snapshot', EMPTY)),
        0,
      ),
  },
  'waiting logins': {
    setup: { flags: ['--bcrypt-cost=10'] },
    async prepare(c) {
      await c.must('auth/user/add', { name: 'root', password: 'right' });
      await c.must('auth/user/grant', { user: 'root', role: 'root' });
      await c.must('auth/enable');
    },
    exceed(c) {
      const login = pb.AuthenticateRequest.encode({ name: 'root', password: 'wrong' }).finish();
      c.http2(onStreams(1_200, (stream) => request(stream, 'Auth/Authenticate', login)));
    },
  },
  'users; roles': {
    setup: LOWERED,
    prepare: (c) => each(20, (i) => c.must('auth/user/add', { name: `user${i}`, password: 'p' })),
    exceed: (c) => c.json('auth/user/add', { name: 'another', password: 'p' }),
  },
  'name of a user or role': { exceed: (c) => c.json('auth/role/add', { name: 'r'.repeat(257) }) },
  'key or range end of a permission': {
    prepare: (c) => c.must('auth/role/add', { name: 'role' }),
    exceed: (c) => c.json('auth/role/grant', permit(text(1_025))),
  },
  permissions: {
    setup: LOWERED,
    async prepare(c) {
      await c.must('auth/role/add', { name: 'role' });
      await each(128, (i) => c.must('auth/role/grant', permit(btoa(String(i).padEnd(1_024)))));
    },
    exceed: (c) => c.json('auth/role/grant', permit(text(1))),
  },
  'peer URLs of a member': {
    exceed: (c) => c.json('cluster/member/add', { peerURLs: [`unix://${'x'.repeat(2_048)}`] }),
  },
  members: {
    setup: TINY,
    exceed: (c) => c.json('cluster/member/add', { peerURLs: ['unix://never-started'] }),
  },
};
