/**
 * Asks some clients of a load balancer to reconnect, so that they reach other replicas
 * (docs/decisions/0040-operator.md). Outside of a group, a connection with an open watch stays: another
 * replica would refuse the revision at which the watch continues.
 */
import type { Clock, Timer } from '../../host/host.ts';

/** The clients of one request are asked at random moments within this time, not all at once. */
export const SHED_SPREAD_MS = 500;
/** The most connections that one request closes. Each costs another replica a TLS handshake. */
export const SHED_CONNECTIONS_MAX = 200;

/** The rate of a connection's reads is averaged over at least this time. */
const RATE_WINDOW_MS = 250;

export interface ShedRegistration {
  countRead(): void;
  cancel(): void;
}

interface SheddableConnection {
  /** HOST:PORT that the client has dialed, in lower case. */
  readonly address: string;
  readonly retire: () => void;
  readonly mustStay: () => boolean;
  /** The reads since `sinceMs`, and their rate in the window before. */
  reads: number;
  sinceMs: number;
  readsPerSecond: number;
  timer?: Timer;
}

export class ConnectionShedder {
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #connections = new Set<SheddableConnection>();

  /** @param random uniform in [0, 1) */
  constructor(clock: Clock, random: () => number) {
    this.#clock = clock;
    this.#random = random;
  }

  /**
   * Registers a connection. Cancel the result when the connection is closed.
   * @param authority the header `:authority` of its first call
   * @param retire asks the client to reconnect
   */
  add(authority: string, retire: () => void, mustStay: () => boolean): ShedRegistration {
    const connection: SheddableConnection = {
      address: authority.toLowerCase(),
      retire,
      mustStay,
      reads: 0,
      sinceMs: this.#clock.monotonicMs(),
      readsPerSecond: 0,
    };
    this.#connections.add(connection);
    return {
      countRead: () => void connection.reads++,
      cancel: () => {
        connection.timer?.cancel();
        this.#connections.delete(connection);
      },
    };
  }

  /** The number of connections to one of `addresses` that are not being closed. */
  count(addresses: readonly string[]): number {
    return this.#dialed(addresses).length;
  }

  /** The rate of reads on these connections since the previous call. */
  measureReads(addresses: readonly string[]): number {
    const nowMs = this.#clock.monotonicMs();
    let total = 0;
    for (const connection of this.#dialed(addresses)) {
      if (nowMs - connection.sinceMs >= RATE_WINDOW_MS) {
        connection.readsPerSecond = (connection.reads * 1_000) / (nowMs - connection.sinceMs);
        connection.reads = 0;
        connection.sinceMs = nowMs;
      }
      total += connection.readsPerSecond;
    }
    return total;
  }

  /** Closes up to `count` of the connections to `addresses` that may move, and returns how many. */
  shed(addresses: readonly string[], count: number): number {
    const candidates = this.#dialed(addresses).filter(({ mustStay }) => !mustStay());
    const total = Math.min(count, candidates.length, SHED_CONNECTIONS_MAX);
    for (let i = 0; i < total; i++) {
      // At random, so that busy and idle clients move in the same proportion.
      this.#retireSoon(candidates.splice(Math.floor(this.#random() * candidates.length), 1)[0]!);
    }
    return total;
  }

  /** Closes the busiest connections whose measured rates add up to at most this one, and returns how many. */
  shedReads(addresses: readonly string[], readsPerSecond: number): number {
    // Nearly idle clients would be disturbed for nothing.
    const candidates = this.#dialed(addresses)
      .filter((each) => !each.mustStay() && each.readsPerSecond > readsPerSecond / SHED_CONNECTIONS_MAX)
      .sort((a, b) => b.readsPerSecond - a.readsPerSecond);
    let [left, closed] = [readsPerSecond, 0];
    for (const connection of candidates) {
      if (connection.readsPerSecond > left) continue;
      left -= connection.readsPerSecond;
      closed++;
      this.#retireSoon(connection);
    }
    return closed;
  }

  #retireSoon(connection: SheddableConnection): void {
    this.#connections.delete(connection);
    connection.timer = this.#clock.after(this.#random() * SHED_SPREAD_MS, () => {
      if (connection.mustStay()) this.#connections.add(connection);
      else connection.retire();
    });
  }

  #dialed(addresses: readonly string[]): SheddableConnection[] {
    const wanted = new Set(addresses.map((address) => address.toLowerCase()));
    return [...this.#connections].filter(({ address }) => wanted.has(address));
  }
}
