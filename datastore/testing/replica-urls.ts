/** URLs of replicas that a test starts as processes. */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

export interface ReplicaUrls {
  readonly name: string;
  readonly client: string;
  readonly peer: string;
}

/**
 * Below the ports that the system chooses by itself. It could give one of those to another socket before the
 * replica has started, or while it restarts.
 */
const FIRST_PORT = 12_000;
const PORTS = 18_000;
/** Test files that run at the same time begin at different ports. */
let taken = randomInt(PORTS);

/** A free port of the loopback interface, another one at each call. */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const port = FIRST_PORT + (taken++ % PORTS);
    const server = createServer();
    const isFree = await new Promise<boolean>((resolve) =>
      server.once('error', () => resolve(false)).listen(port, '127.0.0.1', () => resolve(true)),
    );
    if (!isFree) continue;
    await new Promise((resolve) => server.close(resolve));
    return port;
  }
  throw new Error('no free port on 127.0.0.1');
}

export const replicaUrls = async (name: string): Promise<ReplicaUrls> => ({
  name,
  client: `http://127.0.0.1:${await freePort()}`,
  peer: `http://127.0.0.1:${await freePort()}`,
});

/** The value of --initial-cluster. */
export const initialCluster = (members: readonly ReplicaUrls[]): string =>
  members.map((member) => `${member.name}=${member.peer}`).join(',');
