/**
 * Where an overloaded replica refuses its clients. One counter has the memory of all calls: their requests,
 * their watchers, and the responses that are not sent yet.
 *
 * 1. Above the limit, a connection that holds more than `connection_bytes` gets RESOURCE_EXHAUSTED for new
 *    calls, and its streams wait until it has read. Others are served, such as kube-apiserver's health check.
 * 2. A long response counts in full from its beginning. One at a time may be too long for what is left.
 * 3. Above twice the limit, the connection that holds the most is closed. If that frees too little, because
 *    requests wait for the disk, all calls are refused.
 * 4. A connection that reads nothing for `unread_ms`, although responses wait for it, is closed.
 */
import type { Duplex } from 'node:stream';
import { errClientMemory } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock, Timer } from '../host/host.ts';
import type { Logger } from '../host/log.ts';

/** If they were refused, replicas would be restarted, and leases and locks lost or never released. */
export const isNeverRefused = ({
  service,
  name,
}: {
  readonly service: string;
  readonly name: string;
}): boolean =>
  service === 'grpc.health.v1.Health' || name === 'LeaseKeepAlive' || name === 'Unlock' || name === 'Resign';

/** What an open call takes, */
export const CALL_BYTES = 2_048;

/** … and the same with its headers. */
export function callBytes(headers: Readonly<Record<string, string | string[] | undefined>>): number {
  let bytes = CALL_BYTES;
  for (const name in headers) bytes += 32 + name.length + (headers[name]?.length ?? 0);
  return bytes;
}

/** To close a connection that holds less would not help. */
const WORTH_CLOSING_BYTES = 65_536;

export class Overload {
  readonly limitBytes: number;
  readonly clock: Clock;
  usedBytes = 0;
  /** The long response that did not fit, which is not in `usedBytes`; 0: there is none. */
  oversizedBytes = 0;
  readonly #log: Logger;
  readonly #connections = new Map<Duplex, ClientMemory>();
  #hasWarned = false;

  constructor(limitBytes: number, clock: Clock, log: Logger) {
    this.limitBytes = limitBytes;
    this.clock = clock;
    this.#log = log;
  }

  /** The memory of the connection on an open socket. */
  of(socket: Duplex): ClientMemory {
    const known = this.#connections.get(socket);
    if (known !== undefined) return known;
    const memory = new ClientMemory(this, socket);
    this.#connections.set(socket, memory);
    socket.once('close', () => {
      this.#connections.delete(socket);
      memory.release();
    });
    return memory;
  }

  count(bytes: number): void {
    const { limitBytes } = this;
    const usedBytes = (this.usedBytes += bytes);
    if (usedBytes < limitBytes / 2) this.#hasWarned = false;
    if (bytes <= 0 || usedBytes <= limitBytes) return;
    if (!this.#hasWarned)
      this.#log.warn('memory for client requests is used up, refusing large requests', {
        usedBytes,
        limitBytes,
      });
    this.#hasWarned = true;
    if (usedBytes <= 2 * limitBytes) return;
    let largest: ClientMemory | undefined;
    for (const memory of this.#connections.values())
      if (memory.bytes > (largest?.bytes ?? WORTH_CLOSING_BYTES)) largest = memory;
    if (largest !== undefined) this.disconnect(largest, 'holds the most memory');
  }

  disconnect(memory: ClientMemory, reason: string): void {
    const { bytes, socket } = memory;
    const { remoteAddress: remote } = socket as { remoteAddress?: string };
    this.#log.warn('closing the connection of a client', { remote, reason, bytes });
    memory.release();
    socket.destroy();
  }
}

/** The memory that one connection holds. Whoever adds bytes gives them back, as a negative number. */
export class ClientMemory {
  readonly socket: Duplex;
  /** What closing the connection would free. */
  bytes = 0;
  isClosed = false;
  readonly #overload: Overload;
  #waitingBytes = 0;
  #unsentBytes = 0;
  #progressMs = 0;
  #timer: Timer | null = null;

  constructor(overload: Overload, socket: Duplex) {
    this.#overload = overload;
    this.socket = socket;
  }

  /** Whether the connection may not take more (rules 1 and 3). */
  get isRefused(): boolean {
    const { usedBytes, limitBytes } = this.#overload;
    if (usedBytes <= limitBytes) return false;
    return this.bytes + this.#waitingBytes > limits.connection_bytes || usedBytes > 2 * limitBytes;
  }

  admit(): void {
    if (this.isRefused) throw errClientMemory();
  }

  /** Whether its streams must wait (rule 1). One event for thousands of streams could take gigabytes. */
  get isCongested(): boolean {
    const { usedBytes, limitBytes } = this.#overload;
    return usedBytes > limitBytes && this.#unsentBytes > limits.connection_bytes;
  }

  /**
   * Counts a long response (rule 2) in full, although its values are read a part at a time.
   * @returns a function to call when it is sent @throws errClientMemory
   */
  reserve(bytes: number, mayRefuse: boolean): () => void {
    const overload = this.#overload;
    if (overload.usedBytes + bytes > overload.limitBytes) {
      if (overload.oversizedBytes === 0) {
        overload.oversizedBytes = bytes;
        return () => void (overload.oversizedBytes = 0);
      }
      if (mayRefuse) throw errClientMemory();
    }
    this.add(bytes);
    return () => this.add(-bytes);
  }

  add(bytes: number): void {
    if (this.isClosed) return;
    this.bytes += bytes;
    this.#overload.count(bytes);
  }

  /** For a request that is being carried out. That goes on, and counts, even if the client has left. */
  addWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#overload.count(bytes);
  }

  /** For a response that waits for the client. 0 or less says that the client has read something. */
  addUnsent(bytes: number): void {
    if (this.isClosed) return;
    if (bytes <= 0 || this.#unsentBytes === 0) this.#progressMs = this.#overload.clock.monotonicMs();
    this.#unsentBytes += bytes;
    if (this.#timer === null) this.#closeIfStalled();
    this.add(bytes);
  }

  /** Rule 4. */
  #closeIfStalled(): void {
    const { clock } = this.#overload;
    const leftMs = this.#progressMs + limits.unread_ms - clock.monotonicMs();
    if (this.#unsentBytes === 0) this.#timer = null;
    else if (leftMs > 0) this.#timer = clock.after(leftMs, () => this.#closeIfStalled());
    else this.#overload.disconnect(this, 'does not read its responses');
  }

  /** The connection is closed. */
  release(): void {
    this.add(-this.bytes);
    this.isClosed = true;
    this.#unsentBytes = 0;
    this.#timer?.cancel();
  }
}
