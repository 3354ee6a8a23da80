/**
 * Asks some clients of a load balancer to reconnect, so that they reach other replicas
 * (docs/decisions/0040-operator.md). A connection with an open watch stays: another replica
 * would refuse the revision at which the watch continues.
 */
import type { Clock, Timer } from '../../host/host.ts';

/** The clients of one request are asked at random moments within this time, not all at once. */
export const SHED_SPREAD_MS = 500;
/** The most connections that one request closes. Each costs another replica a TLS handshake. */
export const SHED_CONNECTIONS_MAX = 200;

interface SheddableConnection {
  /** HOST:PORT that the client has dialed, in lower case. */
  readonly address: string;
  readonly retire: () => void;
  readonly hasWatch: () => boolean;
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
  add(authority: string, retire: () => void, hasWatch: () => boolean): { cancel(): void } {
    const connection: SheddableConnection = { address: authority.toLowerCase(), retire, hasWatch };
    this.#connections.add(connection);
    return {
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

  /** Closes up to `count` of the connections to `addresses` that have no watch, and returns how many. */
  shed(addresses: readonly string[], count: number): number {
    const candidates = this.#dialed(addresses).filter(({ hasWatch }) => !hasWatch());
    const total = Math.min(count, candidates.length, SHED_CONNECTIONS_MAX);
    for (let i = 0; i < total; i++) {
      // At random, so that busy and idle clients move in the same proportion.
      const chosen = candidates.splice(Math.floor(this.#random() * candidates.length), 1)[0]!;
      this.#connections.delete(chosen);
      chosen.timer = this.#clock.after(this.#random() * SHED_SPREAD_MS, () => {
        if (chosen.hasWatch()) this.#connections.add(chosen);
        else chosen.retire();
      });
    }
    return total;
  }

  #dialed(addresses: readonly string[]): SheddableConnection[] {
    const wanted = new Set(addresses.map((address) => address.toLowerCase()));
    return [...this.#connections].filter(({ address }) => wanted.has(address));
  }
}
