/** A `Channel` over a WebSocket, at either end. It notices if the other end has gone. */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { printable } from '../../base/printable.ts';
import type { Clock, Timer } from '../../host/host.ts';
import type { Channel } from '../protocol/messages.ts';
import { linkLimits } from './limits.ts';

const NORMAL_CLOSURE = 1_000;
const REASON_BYTES = 123;

/** A WebSocket's reason is short, and must not end within a character. */
const closeReason = (reason: string): string =>
  Buffer.from(reason)
    .toString('utf8', 0, REASON_BYTES)
    .replace(/\ufffd+$/, '');

export class SocketChannel implements Channel {
  /** When the other end has last sent something, to within a step; by the wall clock. */
  heardAtMs: number;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #stepMs: number;
  readonly #onClose: ((reason: string) => void)[] = [];
  #endedBecause: string | null = null;
  #step: Timer | null = null;
  #probe: Timer | null = null;

  /** @param silentSteps after so many steps without a byte from the other end, it is pinged */
  constructor(
    webSocket: WebSocket,
    socket: Socket,
    clock: Clock,
    silentSteps: number,
    stepMs: number = linkLimits.silence_step_ms,
  ) {
    this.#stepMs = stepMs;
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#clock = clock;
    this.heardAtMs = clock.wallMs();
    webSocket.on('error', (error: Error & { code?: string }) => {
      const isLarge = error.code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH';
      this.close(isLarge ? 'the message is too large' : error.message);
    });
    webSocket.on('close', (code, reason) => {
      if (code === NORMAL_CLOSURE) this.heardAtMs = clock.wallMs();
      const unnamed = code === 1_009 ? 'the message is too large' : 'the connection has broken';
      this.#end(printable(reason.toString()) || unnamed);
    });
    // Each is answered, also if the other end does not read.
    webSocket.on('ping', () => this.#checkUnsent());
    this.#countSilence(silentSteps, socket.bytesRead, 0);
  }

  get receivedBytes(): number {
    return this.#socket.bytesRead;
  }

  listen(onMessage: (message: Uint8Array) => void, onClose: (reason: string) => void): void {
    this.#webSocket.on('message', (data: Buffer) => {
      this.heardAtMs = this.#clock.wallMs();
      if (this.#endedBecause === null) onMessage(data);
    });
    this.#webSocket.resume();
    this.onClose(onClose);
  }

  /** `listener` is called once, in a later turn than `close`. */
  onClose(listener: (reason: string) => void): void {
    const reason = this.#endedBecause;
    if (reason === null) this.#onClose.push(listener);
    else this.#clock.soon(() => listener(reason));
  }

  send(message: Uint8Array): void {
    if (this.#endedBecause !== null) return;
    this.#webSocket.send(message);
    this.#checkUnsent();
  }

  close(reason: string): void {
    if (this.#endedBecause !== null) return;
    this.#end(reason);
    this.#webSocket.resume();
    this.#webSocket.close(NORMAL_CLOSURE, closeReason(reason));
    this.#clock.after(linkLimits.close_ms, () => this.#webSocket.terminate());
  }

  /** Pings, and closes unless something arrives in time. On a slow link the pong may be behind a message. */
  probe(withinMs: number): void {
    if (this.#endedBecause !== null) return;
    const { bytesRead } = this.#socket;
    this.#webSocket.ping();
    this.#probe?.cancel();
    this.#probe = this.#clock.after(withinMs, () => {
      if (this.#socket.bytesRead === bytesRead) this.close('the other end does not answer');
    });
  }

  #countSilence(stepsMax: number, bytesRead: number, steps: number): void {
    const { bytesWritten } = this.#socket;
    this.#step = this.#clock.after(this.#stepMs, () => {
      // On a slow link the sender's ping waits behind its long message, so it gets a sign of life unasked.
      const isReceiving = this.#socket.bytesRead - bytesRead > linkLimits.receiving_bytes;
      if (isReceiving && this.#socket.bytesWritten === bytesWritten) this.#webSocket.pong();
      const silent = this.#socket.bytesRead === bytesRead ? steps + 1 : 0;
      if (silent === 0) this.heardAtMs = this.#clock.wallMs();
      if (silent === stepsMax) this.probe(linkLimits.pong_ms);
      this.#countSilence(stepsMax, this.#socket.bytesRead, silent);
    });
  }

  #checkUnsent(): void {
    if (this.#webSocket.bufferedAmount <= linkLimits.unsent_bytes) return;
    this.#end('the other end does not read');
    this.#webSocket.terminate();
  }

  #end(reason: string): void {
    if (this.#endedBecause !== null) return;
    this.#endedBecause = reason;
    this.#step?.cancel();
    this.#probe?.cancel();
    for (const listener of this.#onClose.splice(0)) this.#clock.soon(() => listener(reason));
  }
}
