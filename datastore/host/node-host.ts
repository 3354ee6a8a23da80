import type { Host } from './host.ts';
import { nodeClock } from './node-clock.ts';
import { nodeDisk } from './node-disk.ts';
import { nodeNetwork, type NodeNetwork, type NodeNetworkOptions } from './node-net.ts';
import { nodeRandom } from './node-random.ts';
import { nodeResolver } from './node-resolver.ts';
import { Plug } from './plug.ts';

export interface NodeHost extends Host {
  readonly net: NodeNetwork;
}

export interface HostOptions extends Omit<NodeNetworkOptions, 'clock' | 'names'> {
  /** DNS servers (IP or IP:port) to use instead of the system's. */
  readonly dnsServers?: readonly string[];
}

/** One for the process, which creates a new host when its replica starts again. */
let plug: Plug | undefined;

/** From now on, the parent process can disconnect the hosts that are created from their peers. */
export function givePlugToParent(): void {
  plug ??= new Plug(process);
}

/** Creates the host of a real process. `main.ts` passes it to everything below. */
export function createHost({ dnsServers = [], ...options }: HostOptions = {}): NodeHost {
  const names = nodeResolver(nodeClock, dnsServers);
  const net = nodeNetwork({ ...options, clock: nodeClock, names });
  return {
    clock: nodeClock,
    random: nodeRandom,
    disk: nodeDisk,
    names,
    net: plug?.around(net) ?? net,
  };
}
