/**
 * A network in memory, driven by the test's clock and seed.
 *
 * A link gives what a WebSocket over TCP gives: whole messages, in order, each at most once. So loss is
 * modelled as a link that breaks and takes the messages under way with it. A direction that is cut holds
 * messages back, since TCP sends them again, until it heals or the link is closed. Messages on different
 * links overtake each other by random delays.
 */
import type { Clock, Link, Network } from '../host/host.ts';
import type { SimRandom } from './sim-random.ts';

/** How one direction between two machines behaves. */
export interface NetworkPath {
  /** Minimum one-way delay. */
  delayMs: number;
  /** Up to this much more, drawn for each message. */
  jitterMs: number;
  /** Sending speed. Infinity: no limit. */
  bytesPerMs: number;
  /** True: nothing gets through, and dialling times out. */
  cut: boolean;
}

const CLOSED_ABNORMALLY = 1006;
/** The longest reason that a close frame carries. */
const REASON_BYTES = 123;
/** How long a dial takes to fail if a direction is cut. */
const DIAL_TIMEOUT_MS = 3_000;
/** A longer message arrives bit by bit if the speed is limited. */
const PACKET_BYTES = 1_500;

export interface MemoryNetOptions {
  readonly clock: Clock;
  readonly random: SimRandom;
  readonly defaults?: Partial<NetworkPath>;
}

export class MemoryNet {
  readonly clock: Clock;
  readonly random: SimRandom;
  readonly #defaults: NetworkPath;
  readonly #paths = new Map<string, NetworkPath>();
  readonly #listeners = new Map<string, MemoryListener>();
  readonly #links = new Set<MemoryLink>();
  /** Pairs of machines that never have a link, whatever is cut and healed. */
  readonly #missing = new Set<string>();
  /** `messages` and `bytes` count what has arrived. */
  readonly stats = { messages: 0, bytes: 0, dials: 0, breaks: 0 };

  constructor(options: MemoryNetOptions) {
    this.clock = options.clock;
    this.random = options.random;
    this.#defaults = { delayMs: 1, jitterMs: 0.5, bytesPerMs: Infinity, cut: false, ...options.defaults };
  }

  /** The network as seen by one machine. */
  machine(name: string): Network {
    return {
      dial: (url, address, onAnswer) =>
        this.#dial(name, address === undefined ? url : url.replace(new URL(url).hostname, address), onAnswer),
      listen: (url, onLink) => {
        if (this.#listeners.has(url)) return Promise.reject(new Error(`address in use: ${url}`));
        const listener: MemoryListener = { machine: name, onLink };
        this.#listeners.set(url, listener);
        return Promise.resolve({
          close: () => {
            if (this.#listeners.get(url) === listener) this.#listeners.delete(url);
            for (const link of [...this.#links]) if (link.listener === listener) link.abort();
            return Promise.resolve();
          },
        });
      },
    };
  }

  /**
   * The direction from one machine to another. Its fields may be changed; use `shape` if messages may be held
   * back by a cut.
   */
  path(from: string, to: string): NetworkPath {
    const key = `${from}>${to}`;
    let path = this.#paths.get(key);
    if (path === undefined) this.#paths.set(key, (path = { ...this.#defaults }));
    return path;
  }

  shape(from: string, to: string, change: Partial<NetworkPath>): void {
    Object.assign(this.path(from, to), change);
    for (const link of this.#links) if (link.from === from && link.to === to) link.pump();
  }

  /**
   * Cuts one direction. Links stay up and stall. What was sent arrives after `heal`, unless the link was
   * closed in the meantime.
   */
  cutOneWay(from: string, to: string): void {
    this.shape(from, to, { cut: true });
  }

  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  heal(a: string, b: string): void {
    this.shape(a, b, { cut: false });
    this.shape(b, a, { cut: false });
  }

  /** Makes a link between two machines impossible, whatever is cut and healed, or possible again. */
  setMissing(a: string, b: string, missing: boolean): void {
    for (const pair of [`${a}>${b}`, `${b}>${a}`]) {
      if (missing) this.#missing.add(pair);
      else this.#missing.delete(pair);
    }
    if (missing) this.breakLinks(a, b);
  }

  /** Whether nothing gets from one machine to another. */
  isCut(from: string, to: string): boolean {
    return this.path(from, to).cut || this.#missing.has(`${from}>${to}`);
  }

  /** Whether two machines have a link that delays nothing for long. */
  fast(a: string, b: string): boolean {
    return (
      this.linksBetween(a, b) > 0 &&
      !this.isCut(a, b) &&
      !this.isCut(b, a) &&
      this.path(a, b).bytesPerMs === Infinity &&
      this.path(b, a).bytesPerMs === Infinity
    );
  }

  /** Cuts all directions between different groups, and heals all within a group. */
  partition(...groups: readonly (readonly string[])[]): void {
    groups.forEach((group, i) => {
      for (const a of group) {
        groups.forEach((other, j) => {
          for (const b of other) {
            if (i !== j) this.cut(a, b);
            else if (a !== b) this.heal(a, b);
          }
        });
      }
    });
  }

  /**
   * Breaks all links between two machines: what is under way is lost, and both ends are told at once (a
   * reset).
   */
  breakLinks(a: string, b: string): void {
    for (const link of [...this.#links]) {
      if ((link.from === a && link.to === b) || (link.from === b && link.to === a)) {
        this.stats.breaks++;
        link.die(CLOSED_ABNORMALLY, 'reset');
      }
    }
  }

  /**
   * Takes a machine away. `reset`: the links of its peers break, as when a process dies. `silent`: its peers
   * are not told, as when power or network fails.
   */
  crash(name: string, how: 'reset' | 'silent' = 'reset'): void {
    for (const [url, entry] of this.#listeners) if (entry.machine === name) this.#listeners.delete(url);
    for (const link of [...this.#links]) {
      if (link.from === name) link.vanish();
      else if (link.to === name && how === 'reset') link.die(CLOSED_ABNORMALLY, 'reset');
    }
  }

  /** Delivers a message at once on the links from one machine to another, as if the first had sent it. */
  inject(from: string, to: string, message: Uint8Array): void {
    for (const link of [...this.#links]) if (link.from === to && link.to === from) link.onMessage(message);
  }

  /** How many links there are between two machines, as seen by `from`. */
  linksBetween(from: string, to: string): number {
    let n = 0;
    for (const link of this.#links) if (link.from === from && link.to === to) n++;
    return n;
  }

  forget(link: MemoryLink): void {
    this.#links.delete(link);
  }

  delayOf(path: NetworkPath): number {
    return path.delayMs + path.jitterMs * this.random.float();
  }

  #dial(from: string, dialled: string, onAnswer?: () => void): Promise<Link> {
    this.stats.dials++;
    const url = dialled.replace(/\/\?.*$/, '');
    const path = dialled.slice(url.length) || '/';
    return new Promise((resolve, reject) => {
      const to = this.#listeners.get(url)?.machine;
      if (to === undefined || this.isCut(from, to) || this.isCut(to, from)) {
        const wait = to === undefined ? this.#defaults.delayMs * 2 : DIAL_TIMEOUT_MS;
        this.clock.after(wait, () =>
          reject(new Error(to === undefined ? `connection refused: ${url}` : `connection timed out: ${url}`)),
        );
        return;
      }
      this.clock.after(this.delayOf(this.path(from, to)) + this.delayOf(this.path(to, from)), () => {
        const listener = this.#listeners.get(url);
        if (listener === undefined) return reject(new Error(`connection refused: ${url}`));
        const here = new MemoryLink(this, from, to, path);
        const there = new MemoryLink(this, to, from, path, listener);
        here.other = there;
        there.other = here;
        this.#links.add(here).add(there);

        onAnswer?.();
        listener.onLink(there);
        resolve(here);
      });
    });
  }
}

interface MemoryListener {
  readonly machine: string;
  readonly onLink: (link: Link) => void;
}

/** A message, or the close, on its way. */
interface QueuedMessage {
  readonly message: Uint8Array | null;
  readonly close: { code: number; reason: string } | null;
}

class MemoryLink implements Link {
  readonly from: string;
  readonly to: string;
  readonly path: string;
  readonly certificate = null;
  readonly proven = false;
  /** The listener that accepted this end; null: this end dialled. */
  readonly listener: MemoryListener | null;
  readonly #net: MemoryNet;
  other: MemoryLink | null = null;
  #onMessage: ((message: Uint8Array) => void) | null = null;
  #onClose: ((code: number, reason: string) => void) | null = null;
  /** What has arrived before there was a handler for it. */
  #early: Uint8Array[] = [];
  #closed: { code: number; reason: string } | null = null;
  bufferedBytes = 0;
  /** What has been sent but has not left this machine, in order. */
  readonly #queue: QueuedMessage[] = [];
  #pumping = false;
  /** When the last long message has left this end at a limited speed; Infinity while it is leaving. */
  #trickledMs = -Infinity;
  /** When the previous message arrives: the next one must not be earlier. */
  #lastArrival = 0;
  #open = true;
  #closing = false;

  constructor(
    net: MemoryNet,
    from: string,
    to: string,
    path: string,
    listener: MemoryListener | null = null,
  ) {
    this.#net = net;
    this.from = from;
    this.to = to;
    this.path = path;
    this.listener = listener;
  }

  get onMessage(): (message: Uint8Array) => void {
    return this.#onMessage ?? (() => {});
  }

  set onMessage(handler: (message: Uint8Array) => void) {
    this.#onMessage = handler;
    for (const message of this.#early.splice(0)) handler(message);
  }

  get onClose(): (code: number, reason: string) => void {
    return this.#onClose ?? (() => {});
  }

  set onClose(handler: (code: number, reason: string) => void) {
    this.#onClose = handler;
    if (this.#closed !== null) handler(this.#closed.code, this.#closed.reason);
  }

  get remote(): string {
    return this.to;
  }

  get partialMs(): number {
    const { other } = this;
    if (other === null || !other.#open || this.#net.isCut(this.to, this.from)) return -Infinity;
    return Math.min(other.#trickledMs, this.#net.clock.monotonicMs());
  }

  /** Nothing is limited in memory. */
  allow(): void {}

  send(message: Uint8Array): void {
    if (!this.#open || this.#closing) return;
    this.bufferedBytes += message.length;
    // A copy: a later change of the message by the sender must not reach the receiver.
    this.#enqueue({ message: message.slice(), close: null });
  }

  /**
   * Closes the link after everything that is queued. Nothing is received any more. This end is told once the
   * other end has received the close.
   */
  close(code: number, reason: string): void {
    if (!this.#open || this.#closing) return;
    this.#closing = true;
    const cut = Buffer.from(reason).subarray(0, REASON_BYTES).toString();
    this.#enqueue({ message: null, close: { code, reason: cut } });
  }

  /** Breaks the link. Both ends are told. */
  die(code: number, reason: string): void {
    for (const end of [this, this.other]) {
      if (end === null || !end.#open) continue;
      end.vanish();
      this.#net.clock.soon(() => end.#finish(code, reason));
    }
  }

  /** Ends this side without telling it, or the other side. */
  vanish(): void {
    this.#open = false;
    this.#queue.length = 0;
    this.bufferedBytes = 0;
    this.#net.forget(this);
  }

  /** Breaks the link from this side. If the way to the other side is cut, that side is not told. */
  abort(): void {
    if (!this.#open) return;
    if (!this.#net.isCut(this.from, this.to)) return this.die(CLOSED_ABNORMALLY, 'reset');
    this.vanish();
    this.#net.clock.soon(() => this.#finish(CLOSED_ABNORMALLY, 'reset'));
  }

  /** Sends what is queued, as speed and cuts allow. */
  pump(): void {
    if (this.#pumping) return;
    for (;;) {
      const queued = this.#queue[0];
      const path = this.#net.path(this.from, this.to);
      if (queued === undefined || !this.#open || this.#net.isCut(this.from, this.to)) return;
      const departIn = queued.message === null ? 0 : queued.message.length / path.bytesPerMs;
      if (departIn > 0) {
        this.#pumping = true;
        if (queued.message!.length > PACKET_BYTES) this.#trickledMs = Infinity;
        this.#net.clock.after(departIn, () => {
          this.#pumping = false;
          this.#trickledMs = Math.min(this.#trickledMs, this.#net.clock.monotonicMs());
          if (!this.#open) return;
          if (!this.#net.isCut(this.from, this.to)) this.#depart(queued);
          this.pump();
        });
        return;
      }
      this.#depart(queued);
    }
  }

  #depart(queued: QueuedMessage): void {
    this.#queue.shift();
    this.bufferedBytes -= queued.message?.length ?? 0;
    this.#carry(queued);
  }

  #enqueue(queued: QueuedMessage): void {
    this.#queue.push(queued);
    this.pump();
  }

  #carry(queued: QueuedMessage): void {
    const now = this.#net.clock.monotonicMs();
    const arrival = Math.max(this.#lastArrival, now + this.#net.delayOf(this.#net.path(this.from, this.to)));
    this.#lastArrival = arrival;
    this.#net.clock.after(arrival - now, () => this.#arrive(queued));
  }

  #arrive(queued: QueuedMessage): void {
    const other = this.other;
    if (other === null || !other.#open) return;
    if (queued.close !== null) {
      const { code, reason } = queued.close;
      other.vanish();
      this.vanish();
      this.#net.clock.after(this.#net.delayOf(this.#net.path(this.to, this.from)), () =>
        this.#finish(code, reason),
      );
      return other.#finish(code, reason);
    }
    if (other.#closing || !this.#open) return;
    const message = queued.message as Uint8Array;
    this.#net.stats.messages++;
    this.#net.stats.bytes += message.length;
    if (other.#onMessage === null) other.#early.push(message);
    else other.#onMessage(message);
  }

  #finish(code: number, reason: string): void {
    this.#closed = { code, reason };
    this.#onClose?.(code, reason);
  }
}
