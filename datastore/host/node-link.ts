import type { Socket } from 'node:net';
import type { RawData, WebSocket } from 'ws';
import { limits } from '../base/limits.ts';
import { encryptedBytesRead } from './inspection/node-internals.ts';
import { afterAbout } from './timer-grid.ts';
import type { Clock, Link, PeerCertificate, Timer } from './host.ts';

export interface Keepalive {
  readonly clock: Clock;
  readonly pingMs: number;
  readonly deadMs: number;
}

export interface NodeLinkOptions {
  /** The connection below the WebSocket. */
  readonly socket: Socket;
  readonly remote: string;
  readonly path: string;
  readonly certificate: PeerCertificate | null;
  readonly keepalive: Keepalive;
  /** Called with the first `allow`. */
  readonly onAllowed?: () => void;
}

/**
 * Close codes (RFC 6455) that a link itself uses: 1003, the peer sent text; 1006, the connection broke, or
 * nothing arrived for too long.
 */
const CLOSE_TEXT = 1003;
const CLOSE_BROKEN = 1006;
/** The longest reason that a close frame carries. */
const REASON_BYTES = 123;

/** A Link over a WebSocket. */
export class NodeLink implements Link {
  readonly remote: string;
  readonly path: string;
  readonly certificate: PeerCertificate | null;
  readonly #socket: WebSocket;
  readonly #connection: Socket;
  /** How much the peer may still send. */
  #allowedBytes: number = limits.unproven_bytes;
  #onAllowed: (() => void) | undefined;
  readonly #keepalive: Keepalive;
  #heardMs: number;
  #partialMs = -Infinity;
  /** When the oldest ping since the last pong was sent; Infinity: there is none. */
  #pingedMs = Infinity;
  /** When a late pong last arrived, or a long handshake ended. */
  #slowMs = -Infinity;
  readonly #openedMs: number;
  /** `encryptedBytesRead` when it was last looked at. */
  #encryptedBytes: number;
  /** Whether the latest bytes from the connection have completed a message, a ping or a pong. */
  #isComplete = false;
  #timer: Timer | undefined;
  #early: Uint8Array[] | undefined = [];
  #onMessage: (message: Uint8Array) => void = () => {};
  #onClose: (code: number, reason: string) => void = () => {};
  #closed: { code: number; reason: string } | undefined;
  #lastError = '';

  constructor(
    socket: WebSocket,
    { socket: connection, remote, path, certificate, keepalive, onAllowed }: NodeLinkOptions,
  ) {
    this.#socket = socket;
    this.#connection = connection;
    this.#keepalive = keepalive;
    this.#onAllowed = onAllowed;
    this.remote = remote;
    this.path = path;
    this.certificate = certificate;
    // After the listener of ws: a message that lifts the limit has taken effect by then.
    connection.on('data', this.#count);
    connection.on('data', () => {
      if (!this.#isComplete) this.#partialMs = keepalive.clock.monotonicMs();
      this.#isComplete = false;
      this.#encryptedBytes = encryptedBytesRead(connection);
    });
    this.#encryptedBytes = encryptedBytesRead(connection);
    this.#heardMs = this.#openedMs = keepalive.clock.monotonicMs();
    socket.on('message', (data: RawData, isBinary: boolean) => this.#receive(data, isBinary));
    socket.on('ping', () => this.#heard());
    socket.on('pong', () => this.#receivePong());
    // ws closes the socket after an error, and emits `close`.
    socket.on('error', (error) => (this.#lastError = error.message));
    socket.on('close', (code, reason) => this.#finish(code, reason.toString() || this.#lastError));
    this.#watch();
  }

  get onMessage(): (message: Uint8Array) => void {
    return this.#onMessage;
  }

  set onMessage(handler: (message: Uint8Array) => void) {
    this.#onMessage = handler;
    const early = this.#early ?? [];
    this.#early = undefined;
    for (const message of early) handler(message);
  }

  get onClose(): (code: number, reason: string) => void {
    return this.#onClose;
  }

  set onClose(handler: (code: number, reason: string) => void) {
    this.#onClose = handler;
    if (this.#closed !== undefined) handler(this.#closed.code, this.#closed.reason);
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedAmount;
  }

  /** No event tells of the bytes of an incomplete TLS record, which has up to 16 KiB. */
  get partialMs(): number {
    const bytes = encryptedBytesRead(this.#connection);
    if (bytes > this.#encryptedBytes) this.#partialMs = this.#keepalive.clock.monotonicMs();
    this.#encryptedBytes = bytes;
    return this.#partialMs;
  }

  /** Silence alone does not make a link slow: only what has arrived counts. */
  get isSlow(): boolean {
    const heardMs = Math.max(this.#heardMs, this.partialMs);
    return (
      heardMs - this.#pingedMs >= limits.slow_link_ms || heardMs - this.#slowMs < limits.slow_link_memory_ms
    );
  }

  get proven(): boolean {
    return this.certificate !== null;
  }

  allow(bytes: number): void {
    this.#allowedBytes = bytes;
    if (bytes === Infinity) {
      this.#connection.off('data', this.#count);
      // A catch-up may fill the line before the first ping.
      const nowMs = this.#keepalive.clock.monotonicMs();
      if (nowMs - this.#openedMs >= limits.slow_link_ms) this.#slowMs = nowMs;
    }
    this.#onAllowed?.();
    this.#onAllowed = undefined;
  }

  setKeepalive(enabled: boolean): void {
    if (!enabled) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else if (this.#timer === undefined && this.#closed === undefined) {
      this.#heardMs = this.#keepalive.clock.monotonicMs();
      this.#watch();
    }
  }

  setPaused(paused: boolean): void {
    if (paused) this.#socket.pause();
    else this.#socket.resume();
  }

  send(message: Uint8Array): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    this.#socket.send(message, { binary: true, compress: false }, ignore);
  }

  cork(): void {
    this.#connection.cork();
    queueMicrotask(() => this.#connection.uncork());
  }

  close(code: number, reason: string): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    this.#socket.close(code, Buffer.from(reason).subarray(0, REASON_BYTES));
    // The peer's answer waits behind all that it has sent. That is of no use now, but can fill a slow line
    // for so long that no new link gets through. Only a reset makes the peer's kernel drop it.
    this.#timer?.cancel();
    this.#timer = this.#keepalive.clock.after(limits.stop_ms, () => this.#socket.terminate());
  }

  /** Counts bytes and not messages: ws would keep up to 16 MiB of an unfinished message. */
  readonly #count = (chunk: Buffer): void => {
    this.#allowedBytes -= chunk.length;
    if (this.#allowedBytes >= 0) return;
    this.#finish(CLOSE_BROKEN, 'peer sent too much before the handshake was over');
    this.#socket.terminate();
  };

  #heard(): void {
    this.#isComplete = true;
    this.#heardMs = this.#keepalive.clock.monotonicMs();
  }

  #receivePong(): void {
    this.#heard();
    if (this.#heardMs - this.#pingedMs >= limits.slow_link_ms) this.#slowMs = this.#heardMs;
    this.#pingedMs = Infinity;
  }

  #receive(data: RawData, isBinary: boolean): void {
    this.#heard();
    if (!isBinary) return this.close(CLOSE_TEXT, 'binary messages only');
    const message = data as Buffer;
    if (this.#early !== undefined) this.#early.push(message);
    else this.#onMessage(message);
  }

  /**
   * Pings the peer, and closes the link if nothing arrives any more: a host that loses power sends no FIN.
   */
  #watch(): void {
    const { clock, pingMs, deadMs } = this.#keepalive;
    this.#timer = afterAbout(clock, pingMs, () => {
      const silentMs = clock.monotonicMs() - Math.max(this.#heardMs, this.partialMs);
      if (silentMs >= (this.isSlow ? limits.silence_long_ms : deadMs)) {
        this.#finish(CLOSE_BROKEN, 'no sign of life from the peer');
        this.#socket.terminate();
        return;
      }
      if (this.#socket.readyState === this.#socket.OPEN) this.#socket.ping(undefined, undefined, ignore);
      this.#pingedMs = Math.min(this.#pingedMs, clock.monotonicMs());
      this.#watch();
    });
  }

  #finish(code: number, reason: string): void {
    if (this.#closed !== undefined) return;
    this.#closed = { code, reason };
    this.#timer?.cancel();
    this.#onClose(code, reason);
  }
}

/** A failed send needs no handling: `close` follows. */
function ignore(): void {}
