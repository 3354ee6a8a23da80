/**
 * Counts the memory that clients hold: incomplete requests, watchers, and responses that they have not read.
 *
 * All clients share one budget. When it is used up, only the clients that hold more than their share are
 * refused or wait. The others go on, and take the total beyond the budget; at twice the budget, the clients
 * that hold the most are disconnected. No rule depends on time, so a slow link is no disadvantage, and
 * connecting again is no advantage.
 */
import { errClientMemory } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';

/** In multiples of the budget: the share of one host, which its connections divide equally; */
export const HOST_SHARE = 0.25;
/** … the total above which clients that exceed their share are refused all requests, */
const EXHAUSTED = 1.5;
/** … and the total above which clients are disconnected, until it is down to `EXHAUSTED`. */
const CEILING = 2;

/** The clients at one address. Opening more connections must not give a client more memory. */
interface ClientHost {
  readonly name: string;
  readonly clients: Set<ClientMemory>;
  bytes: number;
}

export class MemoryBudget {
  readonly limitBytes: number;
  readonly #log: Pick<Logger, 'warn'>;
  readonly #clock: Pick<Clock, 'soon'>;
  readonly #hosts = new Map<string, ClientHost>();
  /** Callbacks that wait until their client is no longer congested, by call. */
  readonly #waiting = new Map<ClientMemory, Map<object, (() => void)[]>>();
  #usedBytes = 0;
  #reported = false;
  #willDisconnect = false;

  constructor(limitBytes: number, log: Pick<Logger, 'warn'>, clock: Pick<Clock, 'soon'>) {
    this.#clock = clock;
    this.limitBytes = limitBytes;
    this.#log = log;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** The largest response that is encoded at once. */
  get responseBytesAtOnce(): number {
    return this.#usedBytes < this.limitBytes / 4
      ? limits.response_bytes_at_once
      : limits.response_bytes_when_short;
  }

  /**
   * Begins to count for a connection, or for a call of the JSON gateway.
   * @param hostName the same for all connections from one host
   */
  open(hostName: string, disconnect: () => void): ClientMemory {
    const host = this.#hosts.get(hostName) ?? { name: hostName, clients: new Set(), bytes: 0 };
    this.#hosts.set(hostName, host);
    const client = new ClientMemory(this, host, disconnect);
    host.clients.add(client);
    return client;
  }

  // ---- for ClientMemory

  count(client: ClientMemory, bytes: number): void {
    client.host.bytes += bytes;
    this.#usedBytes += bytes;
    if (bytes < 0) this.#freed(client);
    else if (this.#usedBytes > this.limitBytes) this.#exceeded();
  }

  wait(client: ClientMemory, call: object, fn: () => void): void {
    if (!client.congested) return this.#clock.soon(fn);
    const calls = this.#waiting.get(client) ?? new Map<object, (() => void)[]>();
    this.#waiting.set(client, calls);
    if (calls.get(call)?.push(fn) === undefined) calls.set(call, [fn]);
  }

  stopWaiting(client: ClientMemory, call: object): void {
    const calls = this.#waiting.get(client);
    if (calls === undefined) return;
    for (const fn of calls.get(call) ?? []) this.#clock.soon(fn);
    calls.delete(call);
  }

  forget(client: ClientMemory): void {
    const { name, clients } = client.host;
    clients.delete(client);
    if (clients.size === 0) this.#hosts.delete(name);
    this.#wake(client);
  }

  // ---- inside

  #freed(client: ClientMemory): void {
    if (this.#usedBytes < this.limitBytes / 2) this.#reported = false;
    if (this.#waiting.size === 0) return;
    if (this.#usedBytes <= this.limitBytes) for (const each of this.#waiting.keys()) this.#wake(each);
    else if (!client.congested) this.#wake(client);
  }

  #wake(client: ClientMemory): void {
    for (const call of this.#waiting.get(client)?.keys() ?? []) this.stopWaiting(client, call);
    this.#waiting.delete(client);
  }

  #exceeded(): void {
    if (!this.#reported)
      this.#log.warn('memory for client requests is used up, refusing large requests', {
        usedBytes: this.#usedBytes,
        limitBytes: this.limitBytes,
      });
    this.#reported = true;
    if (this.#usedBytes <= CEILING * this.limitBytes || this.#willDisconnect) return;
    this.#willDisconnect = true;
    // Not at once: the caller may be in the middle of a frame of one of these connections.
    this.#clock.soon(() => {
      this.#willDisconnect = false;
      if (this.#usedBytes > CEILING * this.limitBytes) this.#disconnectLargest();
    });
  }

  /** By host first: a client with many small connections must not push out one with a single large one. */
  #disconnectLargest(): void {
    const order = [...this.#hosts.values()]
      .sort((a, b) => b.bytes - a.bytes)
      .flatMap(({ clients }) => [...clients].sort((a, b) => b.bytes - a.bytes));
    const usedBytes = this.#usedBytes;
    let clients = 0;
    const largest = [...order.filter((c) => c.exceedsShare), ...order.filter((c) => !c.exceedsShare)];
    for (const client of largest) {
      if (this.#usedBytes <= EXHAUSTED * this.limitBytes) break;
      if (client.bytes === 0) continue;
      clients++;
      client.end();
      client.disconnect();
    }
    this.#log.warn('memory for client requests is exceeded, disconnecting the clients that hold the most', {
      clients,
      host: largest[0]!.host.name,
      usedBytes,
    });
  }
}

/** The memory that one client holds. */
export class ClientMemory {
  readonly host: ClientHost;
  readonly disconnect: () => void;
  readonly #budget: MemoryBudget;
  #bytes = 0;
  #unreadBytes = 0;
  #ended = false;

  constructor(budget: MemoryBudget, host: ClientHost, disconnect: () => void) {
    this.#budget = budget;
    this.host = host;
    this.disconnect = disconnect;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The part of `bytes` that is in responses which the client has not read. */
  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  get exceedsShare(): boolean {
    const shareBytes = HOST_SHARE * this.#budget.limitBytes;
    return this.host.bytes > shareBytes && this.#bytes * this.host.clients.size > shareBytes;
  }

  /** This client's large requests are refused. */
  get full(): boolean {
    return this.#budget.usedBytes > this.#budget.limitBytes && this.exceedsShare;
  }

  /** Like `full`, for all clients of its host together. A new connection holds nothing yet. */
  get hostFull(): boolean {
    const { usedBytes, limitBytes } = this.#budget;
    return usedBytes > limitBytes && this.host.bytes > HOST_SHARE * limitBytes;
  }

  /** All its requests are refused, except health checks. */
  get exhausted(): boolean {
    return this.#budget.usedBytes > EXHAUSTED * this.#budget.limitBytes && this.exceedsShare;
  }

  /** Its streams send nothing more, because one event for thousands of streams would take gigabytes. */
  get congested(): boolean {
    return this.#unreadBytes > 0 && this.full;
  }

  /** Calls `fn` in a later turn, after the congestion or the call has ended. */
  onRelief(call: object, fn: () => void): void {
    this.#budget.wait(this, call, fn);
  }

  /** The call has ended. A congestion can last for ever, and must not keep the call in memory. */
  stopWaiting(call: object): void {
    this.#budget.stopWaiting(this, call);
  }

  /** @param bytes negative: they are free again */
  add(bytes: number): void {
    if (this.#ended) return;
    this.#bytes += bytes;
    this.#budget.count(this, bytes);
  }

  /** @param bytes negative: they have been read */
  addUnread(bytes: number): void {
    if (this.#ended) return;
    this.#unreadBytes += bytes;
    this.add(bytes);
  }

  /** The client is gone. Nothing counts for it any more. */
  end(): void {
    if (this.#ended) return;
    this.#unreadBytes = 0;
    this.add(-this.#bytes);
    this.#ended = true;
    this.#budget.forget(this);
  }
}

/** Memory that a waiting message takes, even if it has only a few bytes, */
const WAITING_BYTES = 512;
/** … and how many may wait on each stream even if the memory budget is used up. */
const WAITING_ALWAYS = 128;

/** Counts the messages of a stream that wait until earlier ones have been handled. */
export class WaitingMessages {
  readonly #memory: ClientMemory;
  #count = 0;

  constructor(memory: ClientMemory) {
    this.#memory = memory;
  }

  /** Counts a message in any case, so it must be removed even then. @throws errClientMemory */
  add(): void {
    this.#count++;
    this.#memory.add(WAITING_BYTES);
    if (this.#count > WAITING_ALWAYS && this.#memory.full) throw errClientMemory();
  }

  remove(): void {
    this.#count--;
    this.#memory.add(-WAITING_BYTES);
  }
}
