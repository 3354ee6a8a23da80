/** A simulated cluster without random clients and faults, for tests that spell out one schedule. */
import type { Store } from '../../../store/store.ts';
import { check } from '../checks/violation.ts';
import { putRequest } from '../clients/requests.ts';
import { SimCluster } from '../cluster/cluster.ts';
import type { SimNode } from '../cluster/node.ts';
import { defaultOptions, type SimOptions } from '../cluster/options.ts';
import { noBug, type PlantedBug } from '../cluster/planted-bug.ts';
import { Counters } from '../counters.ts';

const WAIT_MS = 60_000;

export interface ScriptOptions extends Partial<SimOptions> {
  readonly seed?: number;
  readonly replicas?: number;
  readonly bug?: PlantedBug;
  /** Indexes of founding members that the test starts itself. The first configuration waits for them. */
  readonly late?: readonly number[];
}

export const storeOf = (node: SimNode | undefined): Store => node!.process!.store!;

export class ScriptedCluster extends SimCluster {
  /** Resolves when all replicas serve, and have agreed on their first configuration. */
  static async start({
    seed = 1,
    replicas = 3,
    bug = noBug,
    late = [],
    ...options
  }: ScriptOptions = {}): Promise<ScriptedCluster> {
    const cluster = new ScriptedCluster({ seed, counters: new Counters(), bug, print: null }, replicas);
    Object.assign(cluster.options, defaultOptions, options);
    const founders = cluster.nodes.filter((_, index) => !late.includes(index));
    for (const node of founders) node.start();
    const isFounded = ({ membership }: Store): boolean => membership.number > 0 || late.length > 0;
    await cluster.everywhere('has no configuration', isFounded, founders);
    return cluster;
  }

  node(index: number): SimNode {
    return this.nodes[index]!;
  }

  store(index: number): Store {
    return storeOf(this.node(index));
  }

  /** Lets time pass until a request is answered. */
  async answer<T>(request: T | Promise<T>): Promise<T> {
    const response = Promise.resolve(request);
    let answered = false;
    void Promise.allSettled([response]).then(() => (answered = true));
    await this.waitUntil(
      () => answered,
      WAIT_MS,
      () => 'a request has not been answered',
    );
    return response;
  }

  /** @param value null deletes the key. @returns the revision */
  async write(index: number, key: string, value: string | null, lease = 0n): Promise<number> {
    const { kv } = this.node(index).process!.endpoint;
    const request =
      value === null
        ? kv.deleteRange({ range: { start: key }, prevKv: false })
        : kv.put(putRequest(key, Buffer.from(value), lease));
    return (await this.answer<{ revision: number }>(request)).revision;
  }

  /** Waits until all replicas serve and fulfil a condition. */
  everywhere(problem: string, holds: (store: Store) => boolean, nodes = this.nodes): Promise<void> {
    const failing = () => nodes.find((node) => !node.serving || !holds(storeOf(node)));
    return this.waitUntil(
      () => failing() === undefined,
      WAIT_MS,
      () => `${failing()!.name} ${failing()!.serving ? problem : 'does not serve clients'}`,
    );
  }

  /** Waits until every replica has all that the others have written so far. */
  async synchronize(): Promise<void> {
    await this.everywhere('', () => true);
    const markers = this.nodes.map(({ name }) => `marker ${name} ${this.clock.monotonicMs()}`);
    for (const [index, marker] of markers.entries()) await this.write(index, marker, '');
    await this.everywhere('lacks writes of others', ({ keyspace }) =>
      markers.every((key) => keyspace.get(key) !== null),
    );
  }

  /** @param part a part of the value; null if the key must not exist */
  expectEverywhere(key: string, part: string | null): void {
    for (const node of this.nodes) {
      const version = storeOf(node).keyspace.get(key);
      const value = version === null ? null : Buffer.from(version.value).toString();
      check(
        part === null ? value === null : value?.includes(part) === true,
        () => `${node.name} shows ${key} = ${value}; expected: ${part}`,
      );
    }
  }
}
