import type { Socket } from 'node:net';
import type { Clock, Timer } from './host.ts';
import { rawSocketOf } from './inspection/node-internals.ts';

interface UnprovenSocket {
  readonly socket: Socket;
  readonly address: string;
  readonly timer: Timer;
}

/** Identifies a host, which may have all addresses of an IPv6 /64. */
export function hostOf(address: string): string {
  if (!address.includes(':') || address.startsWith('::ffff:')) return address;
  const [head = [], tail] = address.split('::').map((part) => (part === '' ? [] : part.split(':')));
  const zeros = tail === undefined ? 0 : 8 - head.length - tail.length;
  return [...head, ...Array<string>(Math.max(0, zeros)).fill('0'), ...(tail ?? [])].slice(0, 4).join(':');
}

type Key = string | Socket;

const addressesOf = ({ localAddress, remoteAddress, remotePort }: Socket): string =>
  `${localAddress} ${remoteAddress} ${remotePort}`;

/**
 * The connections to a port whose other side may be a stranger. Their time and their number are limited.
 * If there are too many, the oldest connection from the address that has the most of them is closed, so that
 * a single host cannot keep the others out.
 */
export class UnprovenSockets {
  readonly #clock: Clock;
  readonly #timeMs: number;
  readonly #countMax: number;
  readonly #entries = new Map<Key, UnprovenSocket>();
  readonly #keyOf: (socket: Socket) => Key;

  /** @param isSocketFile its connections have no addresses, and count as one host */
  constructor(clock: Clock, timeMs: number, countMax: number, isSocketFile = false) {
    this.#keyOf = isSocketFile ? rawSocketOf : addressesOf;
    this.#clock = clock;
    this.#timeMs = timeMs;
    this.#countMax = countMax;
  }

  add(socket: Socket): void {
    const key = this.#keyOf(socket);
    // A connection that is not being read stays open after a reset. It has lost its address, or another one
    // can take it.
    this.#close(key);
    const entry: UnprovenSocket = {
      socket,
      address: hostOf(socket.remoteAddress ?? ''),
      timer: this.#clock.after(this.#timeMs, () => socket.destroy()),
    };
    this.#entries.set(key, entry);
    socket.once('close', () => this.#remove(key, entry));
    if (this.#entries.size > this.#countMax) this.#closeOne();
  }

  /** The other side is known now. @param socket the connection, or the TLS socket on top of it */
  release(socket: Socket): void {
    const key = this.#keyOf(socket);
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#remove(key, entry);
  }

  closeAll(): void {
    for (const { socket } of this.#entries.values()) socket.destroy();
  }

  #remove(key: Key, entry: UnprovenSocket): void {
    entry.timer.cancel();
    if (this.#entries.get(key) === entry) this.#entries.delete(key);
  }

  #close(key: Key): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#remove(key, entry);
    entry.socket.destroy();
  }

  #closeOne(): void {
    const counts = new Map<string, number>();
    for (const { address } of this.#entries.values()) counts.set(address, (counts.get(address) ?? 0) + 1);
    const most = Math.max(...counts.values());
    for (const [key, entry] of this.#entries) {
      if (counts.get(entry.address) === most) return this.#close(key);
    }
  }
}
