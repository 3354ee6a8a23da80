/**
 * Simulates the admin API of all replicas at one address. The Host header says which replica is meant. There
 * is no data except the keys of the operator. Tests with real replicas run on a real cluster, which has no
 * room for 600 of them.
 */
import { createServer, type Server } from 'node:http';

interface SimulatedReplica {
  readonly name: string;
  readonly slot: number;
  readonly log: string;
  drain: 'serving' | 'drained';
}

interface SimulatedCluster {
  number: number;
  readonly members: Map<string, SimulatedReplica>;
  readonly left: Set<string>;
}

export class SimulatedReplicas implements AsyncDisposable {
  readonly address: string;
  readonly #server: Server;
  readonly #clusters = new Map<string, SimulatedCluster>();
  /** Keys and values in base64, by cluster. */
  readonly #keys = new Map<string, Map<string, string>>();
  #requests = 0;

  private constructor(address: string, server: Server) {
    this.address = address;
    this.#server = server;
  }

  /** @param address a separate loopback address, because the port is fixed */
  static async start(address: string): Promise<SimulatedReplicas> {
    const server = createServer();
    const replicas = new SimulatedReplicas(address, server);
    server.on('request', (request, response) => {
      const [pod = '', headless = '', namespace = ''] = (request.headers.host ?? '').split('.');
      const path = (request.url ?? '').split('?')[0] ?? '';
      let body = '';
      request.setEncoding('utf8').on('data', (chunk: string) => (body += chunk));
      request.on('end', () => {
        const answer = path.startsWith('/v3/kv/')
          ? replicas.#keyValue(`${namespace}/${headless}`, path, body)
          : replicas.#answer(`${namespace}/${headless}`, pod, `${request.method} ${path}`);
        response
          .writeHead(answer === null ? 409 : 200, { 'content-type': 'application/json' })
          .end(JSON.stringify(answer ?? { error: 'not now' }));
      });
    });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(2379, address, resolve);
    });
    return replicas;
  }

  get requests(): number {
    return this.#requests;
  }

  /** The test of replication by the operator: all replicas of a cluster have the same keys. */
  #keyValue(cluster: string, path: string, body: string): object {
    const { key, value } = JSON.parse(body) as { key: string; value?: string };
    const keys = this.#keys.get(cluster) ?? new Map<string, string>();
    this.#keys.set(cluster, keys);
    if (path === '/v3/kv/put') keys.set(key, value ?? '');
    return path === '/v3/kv/put' ? {} : { kvs: [...keys].map((pair) => ({ key: pair[0], value: pair[1] })) };
  }

  #answer(key: string, pod: string, request: string): object | null {
    this.#requests++;
    const cluster = this.#clusters.get(key) ?? {
      number: 1,
      members: new Map<string, SimulatedReplica>(),
      left: new Set<string>(),
    };
    this.#clusters.set(key, cluster);
    const slot = Number(/-(\d+)$/.exec(pod)?.[1] ?? 0);
    // The process of a removed replica has ended. Its pod does not return in these tests.
    if (cluster.left.has(pod)) return null;
    let replica = cluster.members.get(pod);
    if (replica === undefined) {
      replica = { name: pod, slot, log: `${slot}.${cluster.number}`, drain: 'serving' };
      cluster.members.set(pod, replica);
      cluster.number++;
    }
    if (request === 'POST /admin/drain') replica.drain = 'drained';
    if (request === 'POST /admin/undrain') replica.drain = 'serving';
    if (request === 'POST /admin/leave') {
      if (replica.drain !== 'drained') return null;
      cluster.members.delete(pod);
      cluster.left.add(pod);
      cluster.number++;
    }
    if (request === 'POST /admin/flush') return { flushed: true };
    const members = [...cluster.members.values()];
    return {
      name: pod,
      slot,
      memberId: `${slot + 1}`,
      log: replica.log,
      clusterId: Buffer.from(key).toString('hex').slice(0, 16),
      version: 'simulated',
      revision: 512,
      serving: replica.drain === 'serving',
      why: null,
      drain: { state: replica.drain, lacking: [] },
      configuration: {
        number: cluster.number,
        members: members.map((m) => ({
          id: `${m.slot + 1}`,
          name: m.name,
          slot: m.slot,
          log: m.log,
          standing: 'voting',
        })),
      },
      peers: members
        .filter((m) => m.name !== pod)
        .map((m) => ({ name: m.name, connected: true, lagSeconds: 0 })),
      alarms: [],
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
