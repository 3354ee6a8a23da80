/**
 * A TCP proxy that delays data, limits their rate, pauses one direction or cuts the link. A wide-area link
 * between two members is such a proxy in front of a peer address, because netem is not available everywhere.
 */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { LOOPBACK } from './ports.ts';

/** A link buffers at most this much in each direction. On a real link, bandwidth times delay is the limit. */
const BUFFER_MAX_BYTES = 64 * 1024 * 1024;
/** How often a paused direction checks whether it may continue. */
const LOOK_MS = 20;
/** A slow link divides larger chunks into pieces of this size. */
const PIECE_BYTES = 16_384;

/** How one direction behaves. It can be changed at any time. */
export interface Direction {
  /** The delay of each chunk. */
  delayMs: number;
  /** Whether the direction is paused. Connections stay open, and data arrive when the pause ends. */
  held: boolean;
  /** Infinity for no limit. */
  bytesPerSecond: number;
}

export const openDirection = (delayMs = 0): Direction => ({ delayMs, held: false, bytesPerSecond: Infinity });

interface Parcel {
  readonly dueMs: number;
  /** null at the end of the stream. */
  readonly chunk: Buffer | null;
}

/** Forwards data in order. */
class Pipe {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #way: Direction;
  readonly #queue: Parcel[] = [];
  #queuedBytes = 0;
  #freeMs = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(from: Socket, to: Socket, way: Direction) {
    this.#from = from;
    this.#to = to;
    this.#way = way;
    from.on('data', (chunk: Buffer) => {
      this.#queuedBytes += chunk.length;
      if (this.#queuedBytes > BUFFER_MAX_BYTES) from.pause();
      const piece = way.bytesPerSecond === Infinity ? chunk.length : PIECE_BYTES;
      for (let at = 0; at < chunk.length; at += piece) this.#enqueue(chunk.subarray(at, at + piece));
    });
    const end = (): void => this.#enqueue(null);
    from.once('end', end);
    from.on('error', () => to.destroy());
    from.once('close', end);
    to.once('close', () => {
      if (this.#timer !== null) clearTimeout(this.#timer);
    });
  }

  #enqueue(chunk: Buffer | null): void {
    // Chunks leave in the order of the queue, so a later one cannot overtake an earlier one if the delay is
    // reduced.
    this.#queue.push({ dueMs: performance.now() + this.#way.delayMs, chunk });
    if (this.#timer === null) this.#pump();
  }

  #pump(): void {
    this.#timer = null;
    for (let head = this.#queue[0]; head !== undefined; head = this.#queue[0]) {
      const waitMs = this.#way.held ? LOOK_MS : Math.max(head.dueMs, this.#freeMs) - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.#pump(), waitMs);
        return;
      }
      this.#queue.shift();
      this.#deliver(head.chunk);
    }
  }

  #deliver(chunk: Buffer | null): void {
    if (chunk === null) {
      if (!this.#to.destroyed) this.#to.end();
      return;
    }
    this.#queuedBytes -= chunk.length;
    this.#freeMs =
      Math.max(this.#freeMs, performance.now()) + (chunk.length / this.#way.bytesPerSecond) * 1_000;
    if (this.#from.isPaused() && this.#queuedBytes <= BUFFER_MAX_BYTES) this.#from.resume();
    if (!this.#to.destroyed) this.#to.write(chunk);
  }
}

/** A listening port that forwards to another port. */
export class TcpProxy {
  /** From the client to the target. `back` is the other direction. */
  readonly forth: Direction;
  readonly back: Direction;
  private readonly targetPort: number;
  private readonly server: Server;
  private readonly sockets = new Set<Socket>();
  private isCut: (client: Socket) => boolean = () => false;

  private constructor(targetPort: number, forth: Direction, back: Direction) {
    this.targetPort = targetPort;
    this.forth = forth;
    this.back = back;
    this.server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => this.accept(client));
  }

  /**
   * Listens on `port` of `host` and forwards to `targetPort` on the loopback interface. Without `port`, any
   * free one is used.
   */
  static async start(
    targetPort: number,
    options: {
      readonly delayMs?: number;
      readonly port?: number;
      readonly host?: string;
      readonly forth?: Direction;
      readonly back?: Direction;
    } = {},
  ): Promise<TcpProxy> {
    const proxy = new TcpProxy(
      targetPort,
      options.forth ?? openDirection(options.delayMs),
      options.back ?? openDirection(options.delayMs),
    );
    await new Promise<void>((resolve, reject) => {
      proxy.server.once('error', reject);
      proxy.server.listen(options.port ?? 0, options.host ?? LOOPBACK, resolve);
    });
    return proxy;
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  /** Breaks all connections, or those of some clients, and refuses new ones until `heal`. */
  cut(which: (client: Socket) => boolean = () => true): void {
    this.isCut = which;
    for (const socket of this.sockets) if (which(socket)) socket.destroy();
  }

  /** Breaks all connections. */
  reset(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  /** Lets connections through again. */
  heal(): void {
    this.isCut = () => false;
  }

  /** Breaks all connections and stops listening. */
  async stop(): Promise<void> {
    this.cut();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private accept(client: Socket): void {
    this.keep(client);
    if (this.isCut(client)) {
      client.destroy();
      return;
    }
    const target = connect({ port: this.targetPort, host: LOOPBACK, noDelay: true, allowHalfOpen: true });
    this.keep(target);
    new Pipe(client, target, this.forth);
    new Pipe(target, client, this.back);
  }

  private keep(socket: Socket): void {
    this.sockets.add(socket);
    socket.on('error', () => undefined); // the event 'close' follows
    socket.on('close', () => this.sockets.delete(socket));
  }
}
