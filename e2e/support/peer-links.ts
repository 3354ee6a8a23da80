/**
 * A separate link between any two members, which can be cut, delayed and slowed down in each direction. There
 * is a proxy for every ordered pair. All members have the same URLs, but each member resolves the host names
 * in them differently, with its own DNS server or hosts file.
 */
import { TcpProxy, openDirection, type Direction } from './proxy.ts';

/**
 * The loopback address at which member `from` reaches member `to`. Each pair has its own address, so that all
 * proxies in front of one member can use the same port.
 */
const addressOf = (from: number, to: number): string => `127.${10 + from}.0.${to + 1}`;

export const hostOf = (member: number): string => `n${member}.test`;

/**
 * The peer URL of a member.
 * @param ports by member
 */
export const urlOf = (ports: readonly number[], member: number): string =>
  `http://${hostOf(member)}:${ports[member]}`;

/** The addresses of all host names as one member resolves them. */
export const hostsOf = (count: number, member: number): ReadonlyMap<string, string> =>
  new Map(
    Array.from({ length: count }, (_, to) => [
      hostOf(to),
      to === member ? '127.0.0.1' : addressOf(member, to),
    ]),
  );

export class PeerLinks implements AsyncDisposable {
  /** The ports in the URLs, by member. */
  readonly ports: readonly number[];
  readonly #proxies: (TcpProxy | null)[][];
  /** By sending and receiving member. */
  readonly #ways: Direction[][];

  private constructor(ports: readonly number[], proxies: (TcpProxy | null)[][], ways: Direction[][]) {
    this.ports = ports;
    this.#proxies = proxies;
    this.#ways = ways;
  }

  /**
   * @param targets the ports at which the members listen on 127.0.0.1
   * @param ports the ports in the URLs, free on all loopback addresses
   */
  static async start(targets: readonly number[], ports: readonly number[], delayMs = 0): Promise<PeerLinks> {
    const ways = targets.map(() => targets.map(() => openDirection(delayMs)));
    const proxies = await Promise.all(
      targets.map((_, from) =>
        Promise.all(
          targets.map((target, to) =>
            from === to
              ? Promise.resolve(null)
              : TcpProxy.start(target, {
                  host: addressOf(from, to),
                  port: ports[to]!,
                  forth: ways[from]![to]!,
                  back: ways[to]![from]!,
                }),
          ),
        ),
      ),
    );
    return new PeerLinks(ports, proxies, ways);
  }

  get count(): number {
    return this.ports.length;
  }

  /** The peer URL of a member. */
  url(member: number): string {
    return urlOf(this.ports, member);
  }

  /** The addresses of all host names as one member resolves them. */
  hosts(member: number): ReadonlyMap<string, string> {
    return hostsOf(this.count, member);
  }

  direction(from: number, to: number): Direction {
    return this.#ways[from]![to]!;
  }

  shape(from: number, to: number, change: Partial<Direction>): void {
    Object.assign(this.direction(from, to), change);
  }

  /** Cuts the link. If `silently`, connections stay open and only data stop. Otherwise connections break. */
  cut(a: number, b: number, silently: boolean): void {
    if (!silently) for (const proxy of this.#between(a, b)) proxy.cut();
    this.shape(a, b, { held: true });
    this.shape(b, a, { held: true });
  }

  /** Breaks the connections between two members. New ones are possible at once. */
  reset(a: number, b: number): void {
    for (const proxy of this.#between(a, b)) proxy.reset();
  }

  heal(a: number, b: number): void {
    for (const proxy of this.#between(a, b)) proxy.heal();
    this.shape(a, b, { held: false, bytesPerSecond: Infinity });
    this.shape(b, a, { held: false, bytesPerSecond: Infinity });
  }

  /** Cuts all links of a member. */
  isolate(member: number, silently: boolean): void {
    for (let other = 0; other < this.count; other++) if (other !== member) this.cut(member, other, silently);
  }

  /** Heals all links. Delays remain. */
  healAll(): void {
    for (let a = 0; a < this.count; a++) for (let b = a + 1; b < this.count; b++) this.heal(a, b);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const proxy of this.#proxies.flat()) await proxy?.stop();
  }

  #between(a: number, b: number): TcpProxy[] {
    return [this.#proxies[a]?.[b], this.#proxies[b]?.[a]].filter(
      (proxy) => proxy !== null && proxy !== undefined,
    );
  }
}
