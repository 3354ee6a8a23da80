/**
 * Hosts in network namespaces on one bridge, whose cables can be cut. This process always reaches all of them.
 * It needs root, and a network namespace of its own (`isolate`).
 */
import { sh } from '../../hack/cluster/shell.ts';

const BRIDGE = 'hosts';
const NETWORK = '10.8.0';
/** Frames for this address reach no host, and the sender is not told. */
const NOBODY = '02:00:00:00:00:01';

const ip = (words: string): unknown => sh('ip', ...words.split(' '));

export class Hosts {
  readonly #numbers: readonly number[];

  constructor(count: number) {
    this.#numbers = Array.from({ length: count }, (_, host) => host);
    ip(`link add ${BRIDGE} up type bridge`);
    ip(`address add ${NETWORK}.254/24 dev ${BRIDGE}`);
    for (const host of this.#numbers) {
      ip(`netns add host${host}`);
      ip(`link add cable${host} up master ${BRIDGE} type veth peer name eth0 netns host${host}`);
      ip(`-netns host${host} address add ${this.address(host)}/24 dev eth0`);
      for (const device of ['lo', 'eth0']) ip(`-netns host${host} link set ${device} up`);
    }
  }

  address(host: number): string {
    return `${NETWORK}.${host + 1}`;
  }

  /** The arguments of `ip` that start a program on a host. */
  exec(host: number): string[] {
    return ['netns', 'exec', `host${host}`];
  }

  /** Drops all packets between a host and some others, by default all. */
  cut(host: number, others = this.#numbers.filter((other) => other !== host)): void {
    for (const other of others) {
      this.#drop(host, other);
      this.#drop(other, host);
    }
  }

  heal(): void {
    for (const host of this.#numbers) ip(`-netns host${host} neighbour flush dev eth0 nud permanent`);
  }

  #drop(from: number, to: number): void {
    ip(`-netns host${from} neighbour replace ${this.address(to)} lladdr ${NOBODY} dev eth0 nud permanent`);
  }
}
