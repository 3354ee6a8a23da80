/** Many small requests that arrive on 100 connections at the same moment. The clients are in this process. */
import { once } from 'node:events';
import net from 'node:net';
import { frameOf } from '../../api/codec/grpc-frame.ts';
import * as pb from '../../api/generated/etcdserverpb/rpc.ts';
import { unobserved } from '../../api/grpc/types.ts';
import { ApiServer } from '../../api/server.ts';
import { callBytes, openingBytes } from '../../api/testing/frames.ts';
import { until } from '../../api/testing/harness.ts';
import { testOptions } from '../../api/testing/options.ts';
import { parseAddresses } from '../../config/urls.ts';
import { silent } from '../../host/log.ts';
import type { Case } from './cases.ts';

const CONNECTIONS = 100;

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const key = Buffer.from('w');

const streams = (count: number, path: string, body: Buffer, ends = false): Buffer =>
  Buffer.concat(times(count, (i) => callBytes(2 * i + 1, `/etcdserverpb.${path}`, body, ends)));
const repeated = (count: number, message: Uint8Array): Buffer =>
  Buffer.concat(times(count, () => frameOf(message)));
const post = (path: string, body: string): Buffer =>
  Buffer.from(
    `POST /v3/${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );

/** @param input what each connection sends: `requests` requests */
const burst = (name: string, protocol: 'gRPC' | 'JSON', requests: number, input: () => Buffer): Case => ({
  name: `bursts on ${CONNECTIONS} connections, ${protocol}: ${name}`,
  async run(lab, measure) {
    await lab.store.leases.grant(7n, 3_600);
    let received = 0;
    const observer = { ...unobserved, received: () => void received++ };
    const server = new ApiServer({ ...testOptions(lab.backend, silent), observer });
    const client = parseAddresses('http://127.0.0.1:0');
    const [port] = await server.open({ client, http: [], metrics: [], certificates: null });
    const sockets = times(CONNECTIONS, () => net.connect(port!, '127.0.0.1').resume());
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    if (protocol === 'gRPC') for (const socket of sockets) socket.write(openingBytes());
    else for (const socket of sockets) socket.write('GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await until(() => sockets.every(({ bytesRead }) => bytesRead > 0));
    const bytes = input();
    await measure(async () => {
      for (const socket of sockets) socket.write(bytes);
      await until(() => received === CONNECTIONS * requests);
    }, 'the requests');
    await measure(async () => {
      for (const socket of sockets) socket.destroy();
      await until(() => server.stats.calls + lab.store.watch.stats.streams === 0);
    }, 'all connections close');
    await server.stop();
  },
});

const watch = pb.WatchRequest.encode(
  pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value: { key } } }),
).finish();
const put = pb.PutRequest.encode(pb.PutRequest.fromPartial({ key, value: key })).finish();
const range = pb.RangeRequest.encode(pb.RangeRequest.fromPartial({ key })).finish();
const renewal = pb.LeaseKeepAliveRequest.encode({ ID: 7n }).finish();

export const bursts: readonly Case[] = [
  burst('1,000 watchers each', 'gRPC', 1_000, () => streams(1, 'Watch/Watch', repeated(1_000, watch))),
  burst('300 watch streams each', 'gRPC', 300, () => streams(300, 'Watch/Watch', frameOf(watch))),
  burst('300 puts each', 'gRPC', 300, () => streams(300, 'KV/Put', frameOf(put), true)),
  burst('300 ranges each', 'gRPC', 300, () => streams(300, 'KV/Range', frameOf(range), true)),
  burst('1,000 renewals of a lease each', 'gRPC', 1_000, () =>
    streams(1, 'Lease/LeaseKeepAlive', repeated(1_000, renewal)),
  ),
  burst('300 watchers each', 'JSON', 300, () =>
    post('watch', '{"create_request":{"key":"dw=="}}'.repeat(300)),
  ),
  burst('a range each', 'JSON', 1, () => post('kv/range', '{"key":"dw=="}')),
  burst('a range in 2,000 chunks each', 'JSON', 1, () => {
    const head = 'POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n';
    return Buffer.from(`${head}${'1\r\n \r\n'.repeat(2_000)}2\r\n{}\r\n0\r\n\r\n`);
  }),
  burst('30 pipelined ranges each', 'JSON', 30, () =>
    Buffer.concat(times(30, () => post('kv/range', '{"key":"dw=="}'))),
  ),
];
