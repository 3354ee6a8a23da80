/** The requests of clients: gRPC, and JSON over HTTP. They are carried out by a real store. */
import { EventEmitter } from 'node:events';
import { gzipSync } from 'node:zlib';
import type { DescMessage } from '@bufbuild/protobuf';
import type { CallEnvironment } from '../../../api/call.ts';
import { serviceContext } from '../../../api/context.ts';
import { frameOf } from '../../../api/codec/grpc-frame.ts';
import { methodDescriptor } from '../../../api/descriptors.ts';
import { gateway } from '../../../api/gateway/gateway.ts';
import { routes } from '../../../api/gateway/routes.ts';
import { GrpcServer } from '../../../api/grpc/server.ts';
import { unobserved } from '../../../api/grpc/types.ts';
import { Flag, FrameType, preface } from '../../../api/http2/constants.ts';
import { uint32 } from '../../../api/http2/frame-payloads.ts';
import { encodeHeaders } from '../../../api/http2/hpack.ts';
import type { HttpRequest, HttpResponse } from '../../../api/http/types.ts';
import { Overload } from '../../../api/overload.ts';
import { allMethods } from '../../../api/services/all.ts';
import { frameBytes, setting } from '../../../api/testing/frames.ts';
import { memoryAuth } from '../../../kv/auth/testing/memory-auth.ts';
import { limits } from '../../../base/limits.ts';
import { silent } from '../../../host/log.ts';
import { nodeClock } from '../../../host/node-clock.ts';
import { ServingState } from '../../../server/lifecycle/serving.ts';
import { MemoryDisk } from '../../memory-disk.ts';
import type { SimRandom } from '../../sim-random.ts';
import { ErrorLog } from '../error-log.ts';
import { randomJson, randomProtobuf } from '../messages.ts';
import { chunks, mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';
import { openFuzzStore } from '../store.ts';
import { FuzzSocket } from './http2.ts';

/** Most requests use these services. */
const frequent = /^etcdserverpb\.(KV|Watch|Lease)/;
/**
 * Not called: the first two write the whole store, and reflection has types that messages.ts does not make.
 */
const excluded = /Defragment|Snapshot|ServerReflection/;

interface Api {
  readonly env: CallEnvironment;
  readonly log: ErrorLog;
  /** @throws if requests that have ended still take memory */
  close(): Promise<void>;
}

async function openApi(random: SimRandom): Promise<Api> {
  const log = new ErrorLog();
  const host = { clock: nodeClock, random, disk: new MemoryDisk({ random }) };
  const store = await openFuzzStore(host, 0, 1, (error) => log.error('fatal', { error }));
  await store.becomeReady(false);
  const memory = new Overload(limits.client_memory_bytes, nodeClock, silent);
  const context = serviceContext(
    { ...store, auth: memoryAuth().auth, serving: new ServingState(null) },
    { etcd: '3.7.3', cluster: '3.7.0', edgestore: '0' },
    limits.request_bytes,
  );
  const env: CallEnvironment = {
    clock: nodeClock,
    log,
    observer: unobserved,
    overload: memory,
    methods: allMethods(context),
    messageBytesMax: context.messageBytesMax,
    refusal: () => null,
    pending: new Set(),
  };
  return {
    env,
    log,
    async close() {
      for (let turn = 0; turn < 100 && memory.usedBytes !== 0; turn++) await nextTurn();
      await store.stop();
      log.check();
      if (memory.usedBytes !== 0) throw new Error(`${memory.usedBytes} bytes are still counted`);
    },
  };
}

const nextTurn = (): Promise<void> => new Promise((resolve) => nodeClock.soon(resolve));

const grpcHeaders = (path: string, more: readonly [string, string][] = []): Buffer =>
  encodeHeaders([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', path],
    ['content-type', 'application/grpc'],
    ...more,
  ]);

/** The body of a call: one message or more, some of them damaged. */
function grpcBody(random: SimRandom, schema: DescMessage, gzip: boolean): Buffer {
  const frames = Array.from({ length: random.chance(0.8) ? 1 : random.below(6) }, () => {
    const valid = randomProtobuf(random, schema);
    const message = random.chance(0.6) ? valid : mutate(random, valid, [valid]);
    if (!gzip || random.chance(0.3)) return frameOf(message);
    const frame = frameOf(gzipSync(message));
    frame[0] = 1;
    return frame;
  });
  const body = Buffer.concat(frames);
  return random.chance(0.9) ? body : mutate(random, body, [body]);
}

const WINDOW_BYTES = 0x7fffffff - 65_535;
const PAYLOAD_BYTES_MAX = 16_384;

export const grpc: Parser = {
  name: 'grpc',
  description: 'gRPC frames and the messages of all services, carried out by a store',
  async open(state) {
    const { env, log, close } = await openApi(state);
    const methods = env.methods
      .filter(({ name }) => !excluded.test(name))
      .map(({ service, name }) => {
        const path = `/${service}/${name}`;
        const gzipped = grpcHeaders(path, [['grpc-encoding', 'gzip']]);
        const schema = methodDescriptor(`${service}/${name}`).input;
        return { service, schema, path, headers: grpcHeaders(path), gzipped };
      });
    const common = methods.filter(({ service }) => frequent.test(service));
    const settings = { concurrentStreamsMax: 10_000, keepaliveIntervalMs: 0, keepaliveTimeoutMs: 0 };
    const server = new GrpcServer(
      env,
      { ...settings, clock: nodeClock, framesPerTurn: Infinity },
      (_request, response) => void response.end(),
    );
    const socket = new FuzzSocket();
    server.attach(socket.asDuplex);
    const send = (type: number, flags: number, stream: number, payload: Buffer): void =>
      void socket.emit('data', frameBytes(type, flags, stream, payload));
    socket.emit('data', preface);
    send(FrameType.SETTINGS, 0, 0, setting(4, 0x7fffffff));
    send(FrameType.WINDOW_UPDATE, 0, 0, uint32(WINDOW_BYTES));
    let stream = -1;
    const notReset = new Set<number>();
    return {
      async feed(random) {
        stream += 2;
        notReset.add(stream);
        const { schema, path, headers, gzipped } = random.pick(random.chance(0.8) ? common : methods);
        const gzip = random.chance(0.05);
        const timeout = random.pick(['1m', '0n', '99999999H', '-1S', 'x']);
        const block = random.chance(0.02) ? grpcHeaders(path, [['grpc-timeout', timeout]]) : headers;
        send(FrameType.HEADERS, Flag.END_HEADERS, stream, gzip ? gzipped : block);
        for (const chunk of chunks(random, grpcBody(random, schema, gzip)))
          for (let at = 0; at < chunk.length; at += PAYLOAD_BYTES_MAX)
            send(FrameType.DATA, 0, stream, chunk.subarray(at, at + PAYLOAD_BYTES_MAX));
        const ends = random.chance(0.8);
        if (ends) send(FrameType.DATA, Flag.END_STREAM, stream, Buffer.alloc(0));
        await nextTurn();
        const late = stream - 2 * random.below(20);
        if (late > 0) send(FrameType.RST_STREAM, 0, late, uint32(8));
        notReset.delete(late);
        log.check();
        if (server.stats.connections === 0) throw new Error('the connection was closed');
        return ends ? 'complete' : 'incomplete';
      },
      async close() {
        // The end of the connection would free its memory, even if a call had failed to.
        for (const open of notReset) send(FrameType.RST_STREAM, 0, open, uint32(8));
        await close().finally(() => socket.emit('close'));
      },
    };
  },
};

/** The client's side of an HTTP response: it takes everything, or nothing for a while. */
class FuzzResponse extends EventEmitter implements HttpResponse {
  statusCode = 200;
  ended = 0;
  setHeader(): void {}
  write(chunk: string | Uint8Array): boolean {
    if (chunk.length % 8 !== 0) return true;
    nodeClock.soon(() => this.emit('drain'));
    return false;
  }
  end(): void {
    this.ended++;
    nodeClock.soon(() => this.emit('close'));
  }
}

const socket = new EventEmitter();

class FuzzRequest extends EventEmitter {
  readonly method = 'POST';
  readonly headers = {};
  readonly socket = socket;
  pause(): void {}
  resume(): void {}
}

export const json: Parser = {
  name: 'gateway',
  description: 'requests in JSON, carried out by a store',
  async open(state) {
    const { env, log, close } = await openApi(state);
    const handler = gateway(env);
    const paths = [...routes]
      .filter(([, name]) => !excluded.test(name))
      .map(([path, name]) => ({
        name,
        schema: methodDescriptor(name).input,
        url: new URL(path, 'http://x'),
      }));
    const common = paths.filter(({ name }) => frequent.test(name));
    const responses: FuzzResponse[] = [];
    return {
      async feed(random) {
        const { schema, url } = random.pick(random.chance(0.8) ? common : paths);
        const texts = Array.from({ length: random.chance(0.9) ? 1 : random.below(5) }, () =>
          random.chance(0.01) ? nested(random) : randomJson(random, schema),
        );
        const valid = Buffer.from(texts.join(random.pick(['', '\n', ' '])));
        const body = random.chance(0.5) ? valid : mutate(random, valid, [valid]);
        const request = new FuzzRequest();
        const response = new FuzzResponse();
        responses.push(response);
        handler(request as unknown as HttpRequest, response, url);
        for (const chunk of chunks(random, body)) request.emit('data', chunk);
        const ends = random.chance(0.9);
        if (ends) request.emit('end');
        await nextTurn();
        // The client goes away, at the latest while 20 others are waiting.
        if (!ends || responses.length > 20) responses.shift()!.emit('close');
        log.check();
        if (response.ended > 1) throw new Error('a response was ended twice');
        return ends ? 'complete' : 'incomplete';
      },
      async close() {
        for (const response of responses) response.emit('close');
        await close();
      },
    };
  },
};

/** JSON that is nested more deeply than any request. */
function nested(random: SimRandom): string {
  const depth = random.below(20_000);
  const [open, end] = random.pick([
    ['[', ']'],
    ['{"a":', '}'],
    ['{"success":[{"request_txn":', '}]}'],
  ] as const);
  return open.repeat(depth) + (random.chance(0.5) ? '1' + end.repeat(depth) : '');
}
