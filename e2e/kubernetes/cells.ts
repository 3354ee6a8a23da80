/**
 * Cells: replicas of one store, each with its own control plane, and links between the replicas that can be
 * cut. The nodes and controllers of a cell use the apiserver of that cell.
 */
import { edgestoreCluster } from '../support/edgestore.ts';
import { fetch } from '../support/fetch.ts';
import type { Cluster, EtcdLike } from '../support/member.ts';
import { ownsPort } from '../support/socket-owner.ts';
import type { TempDir } from '../support/temp.ts';
import { secondsUntil } from '../support/until.ts';
import { ControlPlane, type ControlPlaneOptions } from './control-plane.ts';
import type { KubeApi } from './kube-api.ts';

export interface Cell {
  readonly name: string;
  /** The first of `replicas`. */
  readonly store: EtcdLike;
  readonly replicas: readonly EtcdLike[];
  readonly plane: ControlPlane;
  readonly api: KubeApi;
}

export interface CellsOptions {
  readonly dir: TempDir;
  /** `a` and `b` by default. */
  readonly names?: readonly string[];
  /** Additional flags for the replicas. */
  readonly storeFlags?: readonly string[];
  /** Above 1, each cell has a group of so many replicas. */
  readonly groupSize?: number;
  readonly peerTls?: boolean;
  /** One way; 0 by default. */
  readonly peerDelayMs?: number;
  /** The options of each cell's control plane. */
  readonly plane: (cell: string) => Partial<ControlPlaneOptions>;
}

export class Cells implements AsyncDisposable {
  readonly cells: readonly Cell[];
  private readonly store: Cluster;

  private constructor(store: Cluster, cells: readonly Cell[]) {
    this.store = store;
    this.cells = cells;
  }

  static async start(options: CellsOptions): Promise<Cells> {
    const {
      dir,
      names = ['a', 'b'],
      storeFlags = [],
      peerTls = false,
      peerDelayMs = 0,
      groupSize = 1,
    } = options;
    const store = await edgestoreCluster({
      dir,
      members: names.length * groupSize,
      memberFlags: (i) => (groupSize > 1 ? [`--group=${names[Math.floor(i / groupSize)]}`] : []),
      peerDelayMs,
      peerTls,
      flags: storeFlags,
    });
    await store.start();
    const cells: Cell[] = [];
    for (const [i, name] of names.entries()) {
      const replicas = store.members.slice(i * groupSize, (i + 1) * groupSize);
      const { apiserverFlags = [], ...more } = options.plane(name);
      const plane = await ControlPlane.create({
        dir,
        name,
        etcd: replicas.map(({ endpoint }) => endpoint).join(),
        ...more,
        apiserverFlags: [`--advertise-address=192.0.2.${i + 1}`, ...apiserverFlags],
      });
      cells.push({ name, store: replicas[0]!, replicas, plane, api: plane.api });
    }
    const found = new Cells(store, cells);
    try {
      await Promise.all(cells.map((cell) => cell.plane.start()));
    } catch (error) {
      await found[Symbol.asyncDispose]();
      throw error;
    }
    return found;
  }

  get a(): Cell {
    return this.cells[0]!;
  }

  get b(): Cell {
    return this.cells[1]!;
  }

  /** A view in which these two cells are `a` and `b`. It need not be disposed. */
  withSides(...names: [string, string]): Cells {
    return new Cells(
      this.store,
      names.map((name) => this.cells.find((cell) => cell.name === name)!),
    );
  }

  /** The ports that the links between the replicas connect to. */
  get peerPorts(): number[] {
    return this.store.peerProxies.map(({ port }) => port);
  }

  cut(): void {
    for (const proxy of this.store.peerProxies) proxy.cut();
  }

  /** Cuts one cell off, and connects all others. */
  isolate(name: string): void {
    const { replicas } = this.cells.find((cell) => cell.name === name)!;
    for (const [i, proxy] of this.store.peerProxies.entries()) {
      const isInside = replicas.includes(this.store.members[i]!);
      // A connection whose owner is not found must not cross.
      const sameSide = this.store.members.filter((one) => replicas.includes(one) === isInside);
      proxy.cut((client) => !sameSide.some(({ pid }) => ownsPort(pid, client.remotePort)));
    }
  }

  heal(): void {
    for (const proxy of this.store.peerProxies) proxy.heal();
  }

  /**
   * Waits until all replicas have the same keys and values below `prefix`. Returns the seconds that it took.
   */
  converged(prefix: string, timeoutSeconds: number): Promise<number> {
    return secondsUntil(`all replicas have the same values below ${prefix}`, timeoutSeconds, async () => {
      const all = await Promise.all(this.cells.map((cell) => stored(cell.store.endpoint, prefix)));
      return new Set(all.map((values) => JSON.stringify([...values]))).size === 1;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.cells.map((cell) => cell.plane.stop()));
    await this.store.stop();
  }
}

/** All keys below a prefix, with their values in base64. */
export async function stored(endpoint: string, prefix: string): Promise<Map<string, string>> {
  const bytes = Buffer.from(prefix);
  const end = Buffer.from(bytes);
  end[end.length - 1]!++;
  const response = await fetch(`${endpoint}/v3/kv/range`, {
    method: 'POST',
    body: JSON.stringify({ key: bytes.toString('base64'), range_end: end.toString('base64') }),
  });
  const { kvs = [] } = (await response.json()) as { kvs?: { key: string; value?: string }[] };
  return new Map(kvs.map(({ key, value = '' }) => [Buffer.from(key, 'base64').toString(), value]));
}
