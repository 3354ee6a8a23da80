/** The JSON gateway: POST /v3/… calls the same methods as gRPC (etcd: grpc-gateway in embed/serve.go). */
import { Code, EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { CallEnvironment } from '../call.ts';
import { methodDescriptor } from '../descriptors.ts';
import { unnamedClientOf } from '../grpc/client-info.ts';
import { cancelledStatus, parseTimeoutMs } from '../grpc/status.ts';
import type { Method } from '../grpc/types.ts';
import { type HttpHandler, type HttpRequest, type HttpResponse, sendJson } from '../http/types.ts';
import { GatewayCall } from './call.ts';
import { JsonReader } from './json-request.ts';
import { routes } from './routes.ts';

/** @param txnOps --max-txn-ops */
export function gateway(env: CallEnvironment, txnOps?: number): HttpHandler {
  const methods = new Map(env.methods.map((method) => [`${method.service}/${method.name}`, method]));
  return (request, response, url) => {
    const method = methods.get(routes.get(url.pathname) ?? '');
    if (method === undefined) sendJson(response, 404, { code: Code.NOT_FOUND, message: 'Not Found' });
    else if (request.method !== 'POST')
      sendJson(response, 501, { code: Code.UNIMPLEMENTED, message: 'Method Not Allowed' });
    else serve(method, request, response);
  };

  function serve(method: Method, request: HttpRequest, response: HttpResponse): void {
    const { input, output } = methodDescriptor(`${method.service}/${method.name}`);
    const isStream = method.type === 'bidi_stream';
    const reader = new JsonReader(input, isStream, { messageBytesMax: env.messageBytesMax, txnOps });
    // As in etcd, a certificate does not authenticate here: browsers add it to the requests of any page.
    const client = unnamedClientOf(request.socket);
    const head = { method, metadata: metadataOf(request), client, memory: env.overload.of(request.socket) };
    const call = new GatewayCall(env, head, { request, response, reader, schema: output });
    request.on('data', (chunk) => call.data(chunk));
    request.on('end', () => call.halfClosed());
    request.on('error', () => {});
    response.once('close', () => call.closed());
    // As in etcd. The client may be gone, and must not keep a watch or wait for a lock.
    response.once('clientEnded', () => call.end(new EtcdError(Code.CANCELLED, cancelledStatus.message)));

    const timeout = request.headers['grpc-timeout'];
    const timeoutMs = typeof timeout === 'string' ? parseTimeoutMs(timeout) : null;
    if (timeout !== undefined && timeoutMs === null)
      return call.end(new EtcdError(Code.INVALID_ARGUMENT, `invalid grpc-timeout: ${String(timeout)}`));
    call.start(timeoutMs);
    if (isStream) return;
    const timer = env.clock.after(limits.http_request_ms, () => {
      if (call.hasRequest) return;
      if (request.headers[':path'] === undefined) response.setHeader('connection', 'close');
      call.end(new EtcdError(Code.DEADLINE_EXCEEDED, 'the request was not complete within 5 minutes'));
    });
    call.onEnded(() => timer.cancel());
  }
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
