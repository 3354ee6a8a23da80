/** Two sites with a link that a test can cut, and Kubernetes objects for them. */
import { Space } from '../replication/types.ts';
import type { Store } from '../store/store.ts';
import type { StoreOptions } from '../store/types.ts';
import { SalvageCluster } from '../testing/salvage-cluster.ts';

export type Json = Record<string, unknown>;

/** The error after which kube-apiserver's client sends a write again. */
export const WAITS = /^there is no connection available$/;

export const A = 0;
export const B = 1;

export class Sites extends SalvageCluster {
  /** The slots on the other side of a cut; empty: all are connected. */
  #apart: readonly number[] = [];

  static async start(size = 2): Promise<Sites> {
    const sites = new Sites(size);
    await sites.start();
    return sites;
  }

  override open(slot: number, options: Partial<StoreOptions> = {}): Promise<Store> {
    const awayMs = (other: number): number =>
      this.#apart.includes(slot) === this.#apart.includes(other) ? 0 : 60_000;
    return super.open(slot, { awayMs, ...options });
  }

  async cut(...apart: number[]): Promise<void> {
    this.#apart = apart.length === 0 ? [A] : apart;
    await this.clock.run(5_000);
  }

  /** The link is back, but nothing has crossed it yet. */
  connect(): void {
    this.#apart = [];
  }

  async heal(): Promise<void> {
    this.connect();
    await this.exchange(4, ...this.stores.keys());
  }

  async restart(slot: number): Promise<void> {
    await this.wait(this.stores[slot]!.stop());
    this.stores[slot] = await this.open(slot);
  }

  /** Writes as kube-apiserver would, which can be refused. @param object null deletes it */
  async set(slot: number, path: string, object: Json | null): Promise<void> {
    const key = `/registry/${path}`;
    if (object === null) return this.write(slot, { space: Space.client, key, value: null, lease: 0n });
    const value = Buffer.from(`${JSON.stringify(object)}\n`);
    const request = { key, value, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
    await this.wait(this.stores[slot]!.kv.put(request));
  }

  /** Unlike a deletion with `set`, this one can be refused. */
  async remove(slot: number, path: string): Promise<void> {
    const request = { range: { start: `/registry/${path}` }, prevKv: false };
    await this.wait(
      this.stores[slot]!.kv.txn({ compare: [], success: [{ type: 'delete', request }], failure: [] }),
    );
  }

  /** The kubelet of a node renews its Lease at a replica. */
  async renew(slot: number, node: string): Promise<void> {
    await this.clock.run(1);
    const renewTime = new Date(this.clock.wallMs()).toISOString().replace('Z', '000Z');
    return this.set(slot, `leases/kube-node-lease/${node}`, lease(node, { holderIdentity: node, renewTime }));
  }

  object(slot: number, path: string): Json | null {
    const value = this.stores[slot]!.keyspace.get(`/registry/${path}`)?.value;
    return value === undefined ? null : parse(value);
  }

  /** All that a watcher of the object has been shown at a replica; null for a deletion. */
  history(slot: number, path: string): (Json | null)[] {
    const { keyspace } = this.stores[slot]!;
    return [...keyspace.changes(Math.max(0, keyspace.compactedRevision))]
      .filter(({ kv }) => kv.key === `/registry/${path}`)
      .map(({ type, kv }) => (type === 'delete' ? null : parse(kv.value)));
  }
}

const parse = (value: Uint8Array): Json => JSON.parse(Buffer.from(value).toString()) as Json;

export const lease = (name: string, spec: Json): Json => ({
  kind: 'Lease',
  apiVersion: 'coordination.k8s.io/v1',
  metadata: { name, uid: `lease-${name}` },
  spec,
});
