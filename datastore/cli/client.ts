/** Requests to a replica: gRPC calls, and HTTP pages of its client port. */
import { request as httpRequest, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import {
  Client,
  credentials,
  InterceptingCall,
  Metadata,
  status,
  type ChannelCredentials,
  type ClientOptions,
} from '@grpc/grpc-js';
import { errAuthNotEnabled } from '../base/errors.ts';
import { printable } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import {
  AuthenticateRequest,
  AuthenticateResponse,
  StatusRequest,
  StatusResponse,
} from '../api/generated/etcdserverpb/rpc.ts';
import type { MessageCodec } from '../api/services/rpc.ts';
import { connectInspected } from '../host/inspection/inspected-tls.ts';
import { proxyFromEnvironment } from '../host/proxy.ts';
import { connectThrough, proxyAddress } from '../host/proxy-tunnel.ts';
import { GrpcCredentials, type TlsCredentials, tlsOptions } from './tls.ts';

export interface ClientCredentials extends TlsCredentials {
  /** Absent: the client has no user, or names it with its certificate. */
  readonly user?: { readonly name: string; readonly password: string };
}

export interface Endpoint {
  /** host:port, or unix:PATH for gRPC */
  readonly address: string;
  readonly tls: boolean;
}

/** Parses `host:port`, `http://host:port` or `https://host:port`. @throws ConfigError */
export function parseEndpoint(text: string, tlsByDefault: boolean): Endpoint {
  const match = /^(?:(https?):\/\/)?([^/\s]+:\d+)\/?$/.exec(text.trim());
  if (match === null) throw new ConfigError(`"${text}" is not an endpoint: use host:port or a URL`);
  return { address: match[2] ?? '', tls: match[1] === undefined ? tlsByDefault : match[1] === 'https' };
}

/** After this time a client asks for a new token, in case the old one is not valid any more. */
const TOKEN_MS = 60_000;
/** A call is not started this close to its deadline, because gRPC's timer may end a little early. */
const DEADLINE_MARGIN_MS = 5;

/** A server that has lost its power or its network does not end its connections. */
const keepalive: ClientOptions = { 'grpc.keepalive_time_ms': 30_000, 'grpc.keepalive_timeout_ms': 20_000 };

/** As for etcdctl, HTTPS_PROXY also applies to an endpoint without TLS. */
function proxyFor({ address }: Endpoint): string | undefined {
  if (/^unix:(?!\d+$)/.test(address)) return undefined;
  const url = URL.parse(`https://${address}`);
  return url === null ? undefined : proxyFromEnvironment(url, process.env);
}

/**
 * Creates a gRPC client. It authenticates with the first call, if there is a user.
 * @param onSocket called with each TCP connection
 */
export function openClient(
  endpoint: Endpoint,
  files: ClientCredentials,
  moreOptions: ClientOptions = {},
  onSocket?: (socket: Socket) => void,
): Client {
  const proxy = proxyFor(endpoint);
  const address = proxy === undefined ? endpoint.address : proxyAddress(proxy);
  const options = {
    ...keepalive,
    'grpc.enable_http_proxy': 0,
    ...(proxy === undefined ? {} : { 'grpc.default_authority': endpoint.address }),
    ...moreOptions,
  };
  const { user, ...withoutUser } = files;
  const channel = channelCredentials(endpoint, files, proxy, onSocket);
  if (user === undefined) return new Client(address, channel, options);
  let token: Promise<string> | null = null;
  let endMs = 0;
  /** @returns a token; empty: authentication is not enabled */
  const authenticate = async (timeoutMs: number): Promise<string> => {
    const path = '/etcdserverpb.Auth/Authenticate';
    const request = AuthenticateRequest.fromPartial(user);
    const codecs = [AuthenticateRequest, AuthenticateResponse] as const;
    try {
      return (await callMethod(endpoint, withoutUser, path, ...codecs, request, timeoutMs)).token;
    } catch (error) {
      if ((error as Error).message === errAuthNotEnabled().message) return '';
      throw error;
    }
  };
  return new Client(address, channel, {
    ...options,
    interceptors: [
      (callOptions, nextCall) =>
        new InterceptingCall(nextCall(callOptions), {
          start(metadata, listener, next) {
            // gRPC loses the end of a call whose deadline passes before it starts, so that is reported here.
            const leftMs = (): number => Number(callOptions.deadline ?? Infinity) - Date.now();
            const fail = (code: status, details: string): void =>
              listener.onReceiveStatus({ code, details, metadata: new Metadata() });
            if (token === null || Date.now() > endMs) {
              token = authenticate(Math.min(TOKEN_MS, leftMs()));
              endMs = Date.now() + TOKEN_MS;
            }
            token.then(
              (value) => {
                if (leftMs() < DEADLINE_MARGIN_MS) return fail(status.DEADLINE_EXCEEDED, 'Deadline exceeded');
                if (value !== '') metadata.set('token', value);
                next(metadata, listener);
              },
              (error: Error) => {
                token = null;
                fail(status.UNAUTHENTICATED, error.message);
              },
            );
          },
        }),
    ],
  });
}

function channelCredentials(
  endpoint: Endpoint,
  files: ClientCredentials,
  proxy: string | undefined,
  onSocket?: (socket: Socket) => void,
): ChannelCredentials {
  const tls = endpoint.tls ? tlsOptions(endpoint.address, files) : null;
  if (proxy !== undefined || onSocket !== undefined)
    return new GrpcCredentials(tls, async (socket) => {
      onSocket?.(socket);
      return proxy === undefined ? socket : connectThrough(proxy, endpoint.address, { socket });
    });
  return tls === null ? credentials.createInsecure() : new GrpcCredentials(tls);
}

/** Maintenance.Status. Rejects with gRPC's error text. */
export function fetchStatus(
  endpoint: Endpoint,
  files: ClientCredentials,
  timeoutMs: number,
): Promise<StatusResponse> {
  return callMethod(
    endpoint,
    files,
    '/etcdserverpb.Maintenance/Status',
    StatusRequest,
    StatusResponse,
    StatusRequest.create(),
    timeoutMs,
  );
}

/** Calls a unary method. Rejects with gRPC's error text. */
export async function callMethod<Request, Response>(
  endpoint: Endpoint,
  files: ClientCredentials,
  path: string,
  requestCodec: MessageCodec<Request>,
  responseCodec: MessageCodec<Response>,
  request: Request,
  timeoutMs: number,
): Promise<Response> {
  const client = openClient(endpoint, files);
  try {
    return await new Promise<Response>((resolve, reject) => {
      client.makeUnaryRequest(
        path,
        (value: Request) => Buffer.from(requestCodec.encode(value).finish()),
        (bytes: Buffer) => responseCodec.decode(bytes),
        request,
        { deadline: Date.now() + timeoutMs },
        (error, response) => {
          if (error !== null) reject(error);
          else if (response === undefined) reject(new Error('no response'));
          else resolve(response);
        },
      );
    });
  } catch (error) {
    throw new Error(await failureText(error, endpoint, files), { cause: error });
  } finally {
    client.close();
  }
}

/** Calls a method that returns a stream. @throws ConfigError with gRPC's error text */
export async function* streamMethod<Request, Response>(
  endpoint: Endpoint,
  files: ClientCredentials,
  path: string,
  requestCodec: MessageCodec<Request>,
  responseCodec: MessageCodec<Response>,
  request: Request,
): AsyncGenerator<Response, void> {
  const client = openClient(endpoint, files, { 'grpc.max_receive_message_length': -1 });
  try {
    const call = client.makeServerStreamRequest(
      path,
      (value: Request) => Buffer.from(requestCodec.encode(value).finish()),
      (bytes: Buffer) => responseCodec.decode(bytes),
      request,
    );
    try {
      yield* call as AsyncIterable<Response>;
    } finally {
      call.cancel();
    }
  } catch (error) {
    throw new ConfigError(`${endpoint.address}: ${await failureText(error, endpoint, files)}`);
  } finally {
    client.close();
  }
}

const READYZ_MS = 2_000;

/** gRPC's error text. A member of a group that cannot serve closes gRPC connections, and says why by HTTP. */
async function failureText(error: unknown, endpoint: Endpoint, files: ClientCredentials): Promise<string> {
  const { code, details, message } = error as { code?: status; details?: string; message: string };
  const text = details || message;
  if (code !== status.UNAVAILABLE || text.startsWith('etcdserver:')) return text;
  const page = await fetchPage(endpoint, files, '/readyz', READYZ_MS).catch(() => null);
  const reasons = new Set(page?.body.match(/(?<=^\[-\]\w+ failed: ).*/gm));
  return reasons.size === 0 ? text : `the replica does not serve: ${printable([...reasons].join('; '))}`;
}

export interface Page {
  readonly status: number;
  readonly body: string;
}

/** Fetches a page of the client port, such as /readyz. */
export async function fetchPage(...request: Parameters<typeof openPage>): Promise<Page> {
  const response = await openPage(...request);
  return { status: response.statusCode ?? 0, body: await readText(response) };
}

/** Resolves when the headers of the response have arrived. */
export async function openPage(
  endpoint: Endpoint,
  files: ClientCredentials,
  path: string,
  timeoutMs: number,
  method: 'GET' | 'POST' | 'PATCH' | 'DELETE' = 'GET',
  headers: Readonly<Record<string, string>> = {},
  body?: string,
): Promise<IncomingMessage> {
  const tls = endpoint.tls ? tlsOptions(endpoint.address, files) : null;
  const socket = await tunnelTo(endpoint, timeoutMs);
  return new Promise((resolve, reject) => {
    const port = Number(endpoint.address.split(':').at(-1));
    const createConnection = (): Socket =>
      (tls === null ? socket! : connectInspected({ ...tls, port, socket })).setTimeout(timeoutMs);
    const isOrdinary = tls === null && socket === undefined;
    const options = { method, headers, timeout: timeoutMs, ...(isOrdinary ? {} : { createConnection }) };
    const request = httpRequest(`http://${endpoint.address}${path}`, options, resolve);
    request.on('timeout', () => request.destroy(new Error(`no response within ${timeoutMs} ms`)));
    request.on('error', reject);
    request.end(body);
  });
}

/** @returns undefined if the endpoint is reached without a proxy */
async function tunnelTo(endpoint: Endpoint, timeoutMs: number): Promise<Socket | undefined> {
  const proxy = proxyFor(endpoint);
  return proxy === undefined ? undefined : connectThrough(proxy, endpoint.address, { timeoutMs });
}
