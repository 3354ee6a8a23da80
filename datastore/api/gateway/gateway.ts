/** The JSON gateway: POST /v3/… calls the same methods as gRPC (etcd: grpc-gateway in embed/serve.go). */
import type { DescMethod } from '@bufbuild/protobuf';
import { Code, errClientMemory, EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import type { TimeSlices } from '../../host/time-slices.ts';
import { descriptors } from '../descriptors.ts';
import type { ClientMemory, MemoryBudget } from '../memory-budget.ts';
import { hostOfClient, unnamedClientOf } from '../grpc/client-info.ts';
import { errMessageTooLarge } from '../grpc/deframer.ts';
import { cancelledStatus, deadlineExceededStatus, logUnexpected, parseTimeoutMs } from '../grpc/status.ts';
import type { CallObserver, Method, Receiver } from '../grpc/types.ts';
import { type HttpHandler, type HttpRequest, type HttpResponse, sendJson } from '../http/types.ts';
import { headerBytes, OPEN_CALL_BYTES } from '../open-calls.ts';
import type { TurnBudget } from '../turn-budget.ts';
import { GatewayCall } from './call.ts';
import { methodDescriptor } from './json-fields.ts';
import { requestBytes } from './json-request.ts';
import { JsonSplitter } from './json-splitter.ts';
import { routes } from './routes.ts';

export interface GatewayOptions {
  readonly methods: Iterable<Method>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly observer: CallObserver;
  /** Why calls of this method are refused at the moment; null if they are served. */
  readonly refusal: (method: Method, memory: ClientMemory) => EtcdError | null;
  /** Largest request in protobuf. */
  readonly messageBytesMax: number;
  /** --max-txn-ops. Absent: the default. */
  readonly txnOps?: number | undefined;
  /** Runs what takes long. */
  readonly slices: TimeSlices;
  readonly turns: TurnBudget;
  readonly memory: MemoryBudget;
}

/** The largest request in JSON: base64 adds a third, and strings may be escaped. */
export const jsonBytesMax = (messageBytesMax: number): number =>
  2 * Math.ceil((messageBytesMax * 4) / 3) + 65_536;

export function gateway(options: GatewayOptions): HttpHandler {
  // Parsing them takes longer than a request may block the others.
  descriptors();
  const methods = new Map([...options.methods].map((method) => [`${method.service}/${method.name}`, method]));
  return (request, response, url) => {
    const name = routes.get(url.pathname);
    const method = name === undefined ? undefined : methods.get(name);
    if (name === undefined || method === undefined)
      return sendJson(response, 404, { code: Code.NOT_FOUND, message: 'Not Found' });
    if (request.method !== 'POST')
      return sendJson(response, 501, { code: Code.UNIMPLEMENTED, message: 'Method Not Allowed' });
    serveCall(options, method, methodDescriptor(name), request, response);
  };
}

function serveCall(
  { clock, log, observer, refusal, messageBytesMax, txnOps, slices, turns, memory: budget }: GatewayOptions,
  method: Method,
  descriptor: DescMethod,
  request: HttpRequest,
  response: HttpResponse,
): void {
  const startMs = clock.monotonicMs();
  observer.started(method);
  // As in etcd, a certificate does not authenticate here: browsers add it to the requests of any page.
  const client = unnamedClientOf(request.socket);
  const memory = budget.open(hostOfClient(client), () => request.socket.destroy());
  const call = new GatewayCall({
    method,
    metadata: metadataOf(request),
    client,
    response,
    schema: descriptor.output,
    slices,
    memory,
    soon: (fn) => clock.soon(fn),
    onEnded: ({ code }) => observer.handled(method, code, (clock.monotonicMs() - startMs) / 1_000, client),
    onUnexpected: (error) => logUnexpected(log, method, error),
  });
  // HTTP/1.1 has no limit for the number of requests on a connection.
  memory.add(2 * OPEN_CALL_BYTES + headerBytes(call.metadata));
  const refused = refusal(method, memory);
  if (refused !== null) return call.end(refused);
  endAtDeadline(call, request, clock);
  if (call.ended) return;

  let messages = 0;
  /** Runs a step of the call unless it has ended; an error ends it. */
  const attempt = (step: () => void) => {
    if (call.ended) return;
    try {
      step();
    } catch (error) {
      if (messages === 0) call.refuse(error);
      else call.end(error);
    }
  };
  const receiver = method.type === 'bidi_stream' ? openStream(method, call) : singleRequest(method, call);
  const splitter = new JsonSplitter(
    jsonBytesMax(messageBytesMax),
    method.type === 'bidi_stream' ? Infinity : 1,
    txnOps,
  );
  let heldBytes = 0;
  const countHeldBytes = (bytes: number) => {
    memory.add(bytes - heldBytes);
    heldBytes = bytes;
  };
  call.onEnded(() => countHeldBytes(0));
  const receive = (json: string) => {
    const bytes = requestBytes(descriptor.input, json);
    if (bytes.length > messageBytesMax) throw errMessageTooLarge(bytes.length, messageBytesMax);
    messages++;
    if (request.isWebSocket === true) complete.cancel();
    observer.received(method, bytes.length);
    receiver.message(bytes);
  };
  const queue = turns.queueOf(request.socket);
  /** Parts of the body that have not been split yet, */
  const parts: Buffer[] = [];
  /** … and requests that wait: those from `next` on. */
  let waiting: string[] = [];
  let next = 0;
  let waitingBytes = 0;
  let isBusy = false;
  let endWaits = false;
  const countWaiting = (bytes: number) => {
    waitingBytes += bytes;
    countHeldBytes(splitter.heldBytes + waitingBytes);
  };
  const splitNext = () => {
    const part = parts.shift()!;
    const requests = splitter.push(part);
    for (const json of requests) waiting.push(json);
    countWaiting(requests.reduce((sum, json) => sum + waitingRequestBytes + json.length, -part.length));
    if (heldBytes > smallRequestBytes && memory.full) throw errClientMemory();
  };
  const receiveNext = () => {
    const json = waiting[next]!;
    waiting[next++] = '';
    if (next === waiting.length) [waiting, next] = [[], 0];
    countWaiting(-waitingRequestBytes - json.length);
    receive(json);
  };
  const step = (): boolean => {
    if (call.ended) parts.length = waiting.length = 0;
    else if (waiting.length === 0) attempt(splitNext);
    else if (call.bufferedBytes <= limits.watch_buffer_bytes) attempt(receiveNext);
    else {
      call.onDrain(() => queue.run(step));
      return false;
    }
    if (parts.length + waiting.length > 0) return true;
    isBusy = false;
    request.resume();
    if (endWaits) attempt(end);
    return false;
  };
  request.on('data', (chunk: Buffer) => {
    if (call.ended || chunk.length === 0) return;
    for (let at = 0; at < chunk.length; at += partBytes) parts.push(chunk.subarray(at, at + partBytes));
    countWaiting(chunk.length);
    // Only HTTP/2 delivers data after a pause, a frame in each step. It may have to wait for long, and must
    // not keep the whole chunk of the socket in memory.
    if (isBusy) attempt(splitNext);
    else {
      isBusy = true;
      queue.run(step);
    }
    if (isBusy) request.pause();
  });
  const end = () => {
    if (splitter.incomplete) throw new EtcdError(Code.INVALID_ARGUMENT, 'unexpected EOF');
    // An empty body is an empty request.
    if (messages === 0 && method.type !== 'bidi_stream') receive('');
    receiver.end();
  };
  request.on('end', () => {
    complete.cancel();
    // As in etcd. The client may be gone, and must not keep a watch or wait for a lock.
    response.once('clientEnded', () => call.end(new EtcdError(Code.CANCELLED, cancelledStatus.message)));
    if (isBusy) endWaits = true;
    else attempt(end);
  });
  request.on('error', () => {});
  const complete =
    method.type === 'bidi_stream'
      ? { cancel() {} }
      : clock.after(requestMs, () => {
          if (request.headers[':path'] === undefined && !call.ended)
            response.setHeader('connection', 'close');
          call.end(errRequestTimeout());
        });
  call.onEnded(() => complete.cancel());
}

/** How long a client may take to send a single request. */
const requestMs = 300_000;
const errRequestTimeout = () =>
  new EtcdError(Code.DEADLINE_EXCEEDED, 'the request was not complete within 5 minutes');
/** Requests up to this size are served even if the memory budget is used up. */
const smallRequestBytes = 65_536;
/** How much of a body is split in one step. */
const partBytes = 16_384;
/** Memory that a waiting request takes beside its text. */
const waitingRequestBytes = 32;

/** The header Grpc-Timeout limits how long a call may wait, as for a lock. */
function endAtDeadline(call: GatewayCall, { headers }: HttpRequest, clock: Clock): void {
  const timeout = headers['grpc-timeout'];
  if (typeof timeout !== 'string') return;
  const timeoutMs = parseTimeoutMs(timeout);
  if (timeoutMs === null)
    return call.refuse(new EtcdError(Code.INVALID_ARGUMENT, `invalid grpc-timeout: ${timeout}`));
  const { code, message } = deadlineExceededStatus;
  const timer = clock.after(timeoutMs, () => call.end(new EtcdError(code, message)));
  call.onEnded(() => timer.cancel());
}

function openStream(method: Method & { type: 'bidi_stream' }, call: GatewayCall): Receiver {
  try {
    return method.handle(call);
  } catch (error) {
    call.end(error);
    return { message() {}, end() {} };
  }
}

/** For methods that take one request. What follows it is ignored, as in grpc-gateway. */
function singleRequest(method: Exclude<Method, { type: 'bidi_stream' }>, call: GatewayCall): Receiver {
  return {
    message(bytes) {
      if (method.type === 'server_stream') return method.handle(bytes, call);
      const response = method.handle(bytes, call);
      if (!(response instanceof Promise)) call.respond(response);
      else
        response.then(
          (frame) => call.respond(frame),
          (error: unknown) => call.end(error),
        );
    },
    end() {},
  };
}

/** The HTTP headers that the gateway passes on as metadata: `Authorization` and `Grpc-Metadata-*`. */
function metadataOf(request: HttpRequest): Record<string, string> {
  const metadata: Record<string, string> = {};
  for (const [name, value] of Object.entries(request.headers)) {
    if (typeof value !== 'string') continue;
    if (name === 'authorization') metadata[name] = value;
    else if (name.startsWith('grpc-metadata-')) metadata[name.slice('grpc-metadata-'.length)] = value;
  }
  return metadata;
}
