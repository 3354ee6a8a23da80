/** Serves the clients of a replica: gRPC, the JSON gateway, version, health and metrics. */
import type { Duplex } from 'node:stream';
import type { Address } from '../config/urls.ts';
import { errClientMemory, errLockMemory, errStopped } from '../base/errors.ts';
import type { EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import { TimeSlices } from '../host/time-slices.ts';
import type { Backend } from './backend.ts';
import { type Versions, serviceContext } from './context.ts';
import { gateway, jsonBytesMax } from './gateway/gateway.ts';
import { type ClientMemory, MemoryBudget } from './memory-budget.ts';
import { healthHandler, probeHandlers } from './http/health.ts';
import { router } from './http/router.ts';
import { type WebAccess, unrestricted } from './http/web-access.ts';
import { type WebSocketDoor, webSocketDoor } from './http/websocket.ts';
import { type HttpHandler, asRequest, asResponse, sendJson } from './http/types.ts';
import { allMethods, alwaysServed } from './services/all.ts';
import { ApiListener, type ListenerProtocols } from './grpc/listener.ts';
import type { ConnectionShedder } from './grpc/connection-shedder.ts';
import { GrpcServer, waitsForTurn } from './grpc/server.ts';
import type { CertificateReloader } from './grpc/certificate-reloader.ts';
import { type CallObserver, type Method, unobserved } from './grpc/types.ts';
import { TurnBudget } from './turn-budget.ts';
import { WaitingRequests } from './waiting-requests.ts';

export interface ApiOptions {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly log: Logger;
  readonly versions: Versions;
  /** Observes every call, for metrics. */
  readonly observer?: CallObserver;
  /** Serves GET /metrics; absent: 404. */
  readonly metrics?: HttpHandler;
  /**
   * Handlers of admin requests on the client URLs, by method and path. Available even while the replica does
   * not serve.
   */
  readonly clientAdmin?: ReadonlyMap<string, HttpHandler>;
  /** The same for the admin URLs. */
  readonly admin?: ReadonlyMap<string, HttpHandler>;
  /** Absent: web pages of all origins may use the HTTP API. */
  readonly webAccess?: WebAccess;
  /** etcd: --enable-grpc-gateway. */
  readonly gateway: boolean;
  readonly requestBytesMax: number;
  /** Memory for the requests and responses in progress; absent: `limits.client_memory_bytes`. */
  readonly memoryBytes?: number;
  /** Time for the input of clients; absent: a budget on `clock`. */
  readonly turns?: TurnBudget;
  readonly concurrentStreamsMax: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** etcd: --grpc-keepalive-min-time; absent: 5 s, its default. */
  readonly keepaliveMinMs?: number;
  /** Age at which an HTTP/2 connection is closed, plus or minus a tenth; absent or 0: never. */
  readonly connectionAgeMs?: number;
  /** How long calls may continue on a connection that is too old. */
  readonly connectionAgeGraceMs?: number;
  /** Learns of each HTTP/2 connection, and may close it. */
  readonly shedder?: ConnectionShedder;
  /**
   * How long a client may take to begin HTTP/2, or to send the headers of an HTTP/1.1 request; absent: 2 and
   * 5 minutes.
   */
  readonly startMs?: number;
  /** Uniform in [0, 1): varies the age at which connections are closed. */
  readonly random?: () => number;
  /** Removes a stale socket file. Resolves even if there is none. */
  readonly removeFile: (path: string) => Promise<void>;
}

const keepaliveMinDefaultMs = 5_000;
const connectionAgeGraceDefaultMs = 30_000;

export interface ListenAddresses {
  /** etcd: --listen-client-urls. */
  readonly client: readonly Address[];
  /** etcd: --listen-client-http-urls. If there are any, the client URLs serve gRPC only. */
  readonly http: readonly Address[];
  /** etcd: --listen-metrics-urls. They serve only /metrics and health. */
  readonly metrics: readonly Address[];
  /** They serve only the admin API and health. */
  readonly admin?: readonly Address[];
  /** Required for https and unixs URLs. */
  readonly certificates: CertificateReloader | null;
}

/** As in etcd, a flag may list a port twice, so that clients can change to TLS one after another. */
const differOnlyInTls = (a: Address, b: Address): boolean =>
  a.tls !== b.tls && a.port !== 0 && a.port === b.port && a.host === b.host && a.path === b.path;

/**
 * Calls that wait for their turn have a budget of their own, this part of the other one. In that of the other
 * waiting requests they could get all writes refused, even the Unlock that they wait for.
 */
const LOCK_BUDGET = 0.25;

export class ApiServer {
  readonly #options: ApiOptions;
  readonly #memory: MemoryBudget;
  readonly #waiting: WaitingRequests;
  readonly #waitingLocks: WaitingRequests;
  readonly #turns: TurnBudget;
  readonly #grpc: GrpcServer;
  readonly #http: ReturnType<typeof router>;
  readonly #webSockets: WebSocketDoor | undefined;
  readonly #metricsHttp: ReturnType<typeof router>;
  readonly #adminHttp: ReturnType<typeof router>;
  readonly #listeners: ApiListener[] = [];
  /** null: clients can do without TLS. */
  #neededCertificates: CertificateReloader | null = null;
  /** Those that serve the gateway. */
  readonly #clientListeners: ApiListener[] = [];

  constructor(options: ApiOptions) {
    this.#options = options;
    const { backend, clock, log, versions, requestBytesMax, observer = unobserved } = options;
    const slices = new TimeSlices(clock);
    const turns = options.turns ?? new TurnBudget(clock);
    this.#turns = turns;
    const memory = new MemoryBudget(options.memoryBytes ?? limits.client_memory_bytes, log, clock);
    this.#memory = memory;
    const context = serviceContext(backend, versions, requestBytesMax, slices, memory);
    const { messageBytesMax, txnOps } = context;
    this.#waiting = new WaitingRequests(memory.limitBytes);
    this.#waitingLocks = new WaitingRequests(LOCK_BUDGET * memory.limitBytes, errLockMemory);
    const methods = allMethods(context).map((method) => {
      if (alwaysServed.has(method.service)) return method;
      return (waitsForTurn(method) ? this.#waitingLocks : this.#waiting).limit(method);
    });
    const get = new Map<string, HttpHandler>([
      ['/health', healthHandler(context)],
      ...probeHandlers(context, () => this.#tlsProblem()),
    ]);
    this.#adminHttp = router({ get: new Map(get), admin: options.admin ?? new Map(), gateway: null }, log);
    if (options.metrics !== undefined) get.set('/metrics', options.metrics);
    this.#metricsHttp = router({ get: new Map(get), gateway: null }, log);
    get.set('/version', (_request, response) =>
      sendJson(response, 200, {
        etcdserver: versions.etcd,
        etcdcluster: versions.cluster,
        storage: versions.cluster,
        edgestore: versions.edgestore,
      }),
    );
    // etcd has the variables of the Go runtime and of Raft here. None of them exists in EdgeStore.
    get.set('/debug/vars', (_request, response) => sendJson(response, 200, {}));
    const refusal = ({ service }: Method, client: ClientMemory) =>
      alwaysServed.has(service)
        ? null
        : (backend.serving.refusal() ?? (client.exhausted ? errClientMemory() : null));
    const json = options.gateway
      ? gateway({ methods, clock, log, observer, refusal, messageBytesMax, txnOps, slices, turns, memory })
      : null;
    this.#http = router(
      { get, gateway: json, ...(options.clientAdmin === undefined ? {} : { admin: options.clientAdmin }) },
      log,
      options.webAccess,
    );
    if (options.gateway)
      this.#webSockets = webSocketDoor({
        handle: this.#http,
        access: options.webAccess ?? unrestricted,
        messageBytesMax: jsonBytesMax(messageBytesMax),
      });
    this.#grpc = new GrpcServer({
      clock,
      log,
      methods,
      observer,
      messageBytesMax,
      slices,
      turns,
      memory,
      concurrentStreamsMax: options.concurrentStreamsMax,
      keepaliveIntervalMs: options.keepaliveIntervalMs,
      keepaliveTimeoutMs: options.keepaliveTimeoutMs,
      keepaliveMinMs: options.keepaliveMinMs ?? keepaliveMinDefaultMs,
      ...(options.startMs === undefined ? {} : { connectionStartMs: options.startMs }),
      connectionAgeMs: options.connectionAgeMs ?? 0,
      connectionAgeGraceMs: options.connectionAgeGraceMs ?? connectionAgeGraceDefaultMs,
      shedder: options.shedder,
      random: options.random ?? (() => 0.5),
      onRequest: (request, response) => this.#http(request, response),
      refusal,
    });
  }

  #tlsProblem(): string | null {
    const problem = this.#neededCertificates?.problems().find(({ rejectsAll }) => rejectsAll);
    return problem === undefined ? null : `${problem.file}: ${problem.reason}`;
  }

  /** Open connections and calls. */
  get stats(): { connections: number; calls: number } {
    return this.#grpc.stats;
  }

  /** Memory that incomplete requests, waiting requests and unread responses take. */
  get memoryBytes(): number {
    return this.#memory.usedBytes + this.#waiting.usedBytes + this.#waitingLocks.usedBytes;
  }

  /**
   * Listens on every address. Returns the ports in the order client, http, metrics, admin. If one address
   * fails, rejects and listens on none.
   */
  async open({ client, http, metrics, admin = [], certificates }: ListenAddresses): Promise<number[]> {
    if (client.every(({ tls }) => tls)) this.#neededCertificates = certificates;
    const add = (
      address: Address,
      alsoPlaintext: boolean,
      protocols: ListenerProtocols,
      handler: ReturnType<typeof router>,
    ) => {
      const { clock, log, removeFile } = this.#options;
      const listener = new ApiListener({
        address,
        alsoPlaintext,
        protocols,
        clock,
        log,
        turns: this.#turns,
        memory: this.#memory,
        removeFile,
        ...(this.#options.startMs === undefined ? {} : { headersMs: this.#options.startMs }),
        tls: certificates,
        webSockets: handler === this.#http ? this.#webSockets : undefined,
        onHttp2: (socket) => this.#grpc.attach(socket),
        onRequest: (request, response) => handler(asRequest(request), asResponse(response)),
      });
      this.#listeners.push(listener);
      if (handler === this.#http) this.#clientListeners.push(listener);
      return listener.open();
    };
    try {
      const ports: number[] = [];
      for (const [addresses, protocols, handler] of [
        [client, http.length > 0 ? 'grpc' : 'grpc+http', this.#http],
        [http, 'http', this.#http],
        [metrics, 'http', this.#metricsHttp],
        [admin, 'http', this.#adminHttp],
      ] as const)
        for (const address of addresses) {
          const isShared = addresses.some((other) => differOnlyInTls(address, other));
          ports.push(
            isShared && !address.tls ? address.port : await add(address, isShared, protocols, handler),
          );
        }
      return ports;
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Serves HTTP/2 on a connection that none of the listeners has accepted, such as one in memory. */
  attach(socket: Duplex): void {
    this.#grpc.attach(socket);
  }

  /** Ends every call with `error` and closes the connections of all clients. New ones are accepted. */
  async closeAll(error: EtcdError): Promise<void> {
    await Promise.all([this.#grpc.closeAll(error), this.#closeHttp1Clients()]);
  }

  /**
   * Accepts no new connections or calls, ends streams with UNAVAILABLE, and gives unary calls up to `graceMs`
   * to finish.
   */
  async drain(graceMs: number): Promise<void> {
    for (const listener of this.#listeners) listener.stopAccepting();
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + graceMs;
    await this.#grpc.drain(graceMs, errStopped());
    // Calls of the gateway.
    while (!this.#waiting.isEmpty && clock.monotonicMs() < endMs)
      await new Promise<void>((resolve) => clock.after(limits.drain_look_ms, resolve));
    await this.#closeHttp1Clients();
  }

  async #closeHttp1Clients(): Promise<void> {
    await Promise.all(this.#clientListeners.map((listener) => listener.closeHttp1Clients()));
    // A Lock call that has ended deletes its key. That must precede the flush that may follow.
    await new Promise<void>((resolve) => this.#options.clock.soon(resolve));
  }

  /** Closes all listeners and connections at once. */
  async stop(): Promise<void> {
    this.#grpc.destroy();
    await Promise.all(this.#listeners.map((listener) => listener.close()));
    this.#listeners.length = this.#clientListeners.length = 0;
  }
}
