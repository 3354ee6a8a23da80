/**
 * Replicas that gossip over a network in memory, in virtual time: toy replicas, or real ones with a
 * last-writer-wins map as their keyspace.
 */
import { Gossip } from '../replication/gossip/gossip.ts';
import type { GossipOptions } from '../replication/gossip/options.ts';
import type { MemberState } from '../replication/gossip/member-state.ts';
import type { GossipAlarm, PeerAddress, PeerStats, ReplicaPort } from '../replication/gossip/types.ts';
import { silent, type Logger } from '../host/log.ts';
import { logId, type LogId } from '../replication/types.ts';
import { MemoryNet, type NetworkPath } from './memory-net.ts';
import type { Clock } from '../host/host.ts';
import { SimClock, type MachineClock } from './sim-clock.ts';
import { SimRandom } from './sim-random.ts';

/** A replica under test. */
export interface TestReplica {
  readonly port: ReplicaPort;
  put(key: string, value: string): void;
  remove(key: string): void;
  state(): Record<string, string>;
  /** What the next process finds on the disk if this one dies now. */
  disk(): unknown;
}

/** Makes a replica. `disk`: what an earlier one has left, or null. */
export type MakeTestReplica<S extends TestReplica> = (
  log: LogId,
  clock: Clock,
  random: SimRandom,
  disk: unknown,
) => S;

export interface GossipNode<S extends TestReplica> {
  readonly name: string;
  readonly clock: MachineClock;
  readonly replica: S;
  readonly gossip: Gossip;
  readonly alarms: GossipAlarm[];
}

export interface NodeOptions {
  readonly slot?: number;
  readonly incarnation?: number;
  readonly state?: MemberState;
  readonly clusterId?: string;
  /** The disk of an earlier process. */
  readonly disk?: unknown;
  /**
   * The machine; by default the one with the node's name. Another one for two processes that claim one name.
   */
  readonly machine?: string;
  readonly peers?: readonly PeerAddress[];
  readonly wallSkewMs?: number;
  readonly log?: Logger;
  readonly gossip?: Partial<GossipOptions>;
}

export const urlOf = (machine: string): string => `http://${machine}:2380`;

export class GossipCluster<S extends TestReplica> {
  readonly seed: number;
  readonly random: SimRandom;
  readonly clock = new SimClock();
  readonly net: MemoryNet;
  readonly names: readonly string[];
  /** The running nodes, by machine. */
  readonly nodes = new Map<string, GossipNode<S>>();
  readonly #make: MakeTestReplica<S>;
  #starts = 0;

  constructor(make: MakeTestReplica<S>, seed: number, members: number, defaults: Partial<NetworkPath> = {}) {
    this.#make = make;
    this.seed = seed;
    this.random = new SimRandom(seed);
    this.net = new MemoryNet({ clock: this.clock, random: this.random.fork('net'), defaults });
    this.names = Array.from({ length: members }, (_, i) => `m${i}`);
  }

  get addresses(): PeerAddress[] {
    return this.names.map((name) => ({ name, urls: [urlOf(name)] }));
  }

  async start(name: string, options: NodeOptions = {}): Promise<GossipNode<S>> {
    const machine = options.machine ?? name;
    const index = this.names.indexOf(name);
    const slot = options.slot ?? index;
    const clock = this.clock.machine(options.wallSkewMs);
    const random = this.random.fork(`${name} ${this.#starts++}`);
    const replica = this.#make(
      logId(slot, options.incarnation ?? 1_000 + index),
      clock,
      random.fork('replica'),
      options.disk ?? null,
    );
    const alarms: GossipAlarm[] = [];
    const gossip = new Gossip({
      clock,
      random,
      net: this.net.machine(machine),
      log: options.log ?? silent,
      replica: replica.port,
      self: { clusterId: options.clusterId ?? 'cluster', memberId: BigInt(100 + slot), name, slot },
      listen: [urlOf(machine)],
      peers: options.peers ?? this.addresses,
      state: options.state ?? 'ready',
      alarm: (alarm) => alarms.push(alarm),
      ...options.gossip,
    });
    const node: GossipNode<S> = { name, clock, replica, gossip, alarms };
    this.nodes.set(machine, node);
    await gossip.run();
    return node;
  }

  async startAll(options: NodeOptions = {}): Promise<GossipNode<S>[]> {
    return Promise.all(this.names.map((name) => this.start(name, options)));
  }

  /** Kills the process. The caller may give its disk to the next one. */
  crash(machine: string, how: 'reset' | 'silent' = 'reset'): GossipNode<S> {
    const node = this.nodes.get(machine)!;
    node.clock.halt();
    this.net.crash(machine, how);
    this.nodes.delete(machine);
    return node;
  }

  async stop(): Promise<void> {
    await this.clock.wait(Promise.all([...this.nodes.values()].map((node) => node.gossip.stop())), 10_000);
  }

  /** Whether all running nodes have equal vectors and equal states. */
  get converged(): boolean {
    const [first, ...others] = [...this.nodes.values()].map((node) => node.replica);
    if (first === undefined) return true;
    const vector = first.port.vector();
    if (!others.every((other) => Buffer.compare(other.port.vector(), vector) === 0)) return false;
    const state = JSON.stringify(first.state());
    return others.every((other) => JSON.stringify(other.state()) === state);
  }

  /** Waits until the nodes have converged. @returns the virtual milliseconds that it took */
  async converge(withinMs = 60_000): Promise<number> {
    try {
      return await this.clock.until(() => this.converged, withinMs);
    } catch {
      const views = [...this.nodes.values()].map(
        (node) => `${node.name} ${Buffer.from(node.replica.port.vector()).toString('hex')}`,
      );
      throw new Error(
        `seed ${this.seed}: not converged within ${withinMs} ms of virtual time: ${views.join(' ; ')}`,
      );
    }
  }

  /** The figures that a node has of a peer. */
  stats(node: string, peer: string): PeerStats {
    const found = this.nodes
      .get(node)
      ?.gossip.stats()
      .find((s) => s.name === peer);
    if (found === undefined) throw new Error(`${node} has no peer ${peer}`);
    return found;
  }
}
