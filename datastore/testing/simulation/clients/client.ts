/** A client of the KV, Lease and Maintenance services that sends random requests. */
import { EtcdError } from '../../../base/errors.ts';
import { Space } from '../../../replication/types.ts';
import { nameOf, type KnownWrite } from '../checks/registry.ts';
import { checkSize } from '../checks/sizes.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import type { SimNode } from '../cluster/node.ts';
import { LONG_MS } from '../cluster/simulation.ts';
import { grantLease, readLease, renewLease, revokeLease } from './leases.ts';
import { MERGED_KEYS } from './objects.ts';
import { compact, range, rangeAtForeignRevision, rangeAtInventedRevision, rangeAtRevision } from './reads.ts';
import { ClientSession, targetOf, type RequestTarget } from './session.ts';
import { deleteRange, put, putLocal, putObject, txn } from './writes.ts';

type Operation = (client: ClientSession, to: RequestTarget) => Promise<void> | void;

/** The operations with their shares in percent. */
const OPERATIONS: readonly (readonly [name: string, percent: number, operation: Operation])[] = [
  ['put', 18, put],
  ['put object', 12, putObject],
  ['delete range', 10, deleteRange],
  ['txn', 16, txn],
  ['range', 12, range],
  ['size', 2, ({ cluster }, { store, node }) => checkSize(store, node.history, cluster.counters)],
  ['range at revision', 8, rangeAtRevision],
  ['range at foreign revision', 2.5, rangeAtForeignRevision],
  ['range at invented revision', 0.5, rangeAtInventedRevision],
  ['compact', 1.5, compact],
  ['lease grant', 4.5, grantLease],
  ['lease keepalive', 7, renewLease],
  ['lease revoke', 2, revokeLease],
  ['put local', 0.7, putLocal],
  ['alarm disarm', 0.3, disarm],
  ['lease time to live', 0.7, readLease],
  ['hash', 0.8, async (_, { store }) => void (await store.maintenance.hash())],
  ['defragment', 1.5, (_, { store }) => store.maintenance.defragment()],
];

async function disarm({ cluster }: ClientSession, { store }: RequestTarget): Promise<void> {
  for (const alarm of store.maintenance.alarms()) {
    await store.maintenance.deactivate(alarm);
    cluster.counters.add('event alarm disarmed');
  }
}

export class Client {
  readonly #session: ClientSession;
  readonly #paceMs: number;
  /** The replica that takes its requests. Most of the time the client stays with it. */
  #node: SimNode;

  constructor(cluster: SimCluster, name: string) {
    this.#session = new ClientSession(cluster, name);
    this.#paceMs = (20 + this.#session.random.float() * 180) * (cluster.busyMs < LONG_MS ? 1 : 5);
    this.#node = this.#session.random.pick(cluster.nodes);
  }

  run(): void {
    const { cluster, random } = this.#session;
    cluster.onWrite((node, write) => this.#race(node, write));
    cluster.background(async () => {
      while (cluster.busy) {
        await cluster.sleep(random.chance(0.3) ? 0 : random.float() * 2 * this.#paceMs);
        if (random.chance(0.03) || (!this.#node.serving && random.chance(0.2)))
          this.#node = random.pick(cluster.reachable);
        if (this.#node.serving) this.#sendAny();
      }
    });
  }

  /**
   * Sometimes writes an object that another replica is writing at this moment. By chance alone, hardly any
   * write would fall into the few milliseconds in which a merge record is on its way.
   */
  #race(author: SimNode, { name, merged }: KnownWrite): void {
    const { cluster, random } = this.#session;
    const object = MERGED_KEYS.find(({ key }) => name === nameOf({ space: Space.client, key }));
    if (object === undefined || author === this.#node || !random.chance(merged ? 0.4 : 0.08)) return;
    cluster.clock.soon(() => {
      if (cluster.busy && this.#node.serving)
        this.#send('put object', (client, to) => putObject(client, to, object));
    });
  }

  #sendAny(): void {
    let draw = this.#session.random.float() * 100;
    const [name, , operation] = OPERATIONS.find(([, percent]) => (draw -= percent) < 0) ?? OPERATIONS.at(-1)!;
    this.#send(name, operation);
  }

  /** Sends a request without waiting for the response, so that requests overlap. */
  #send(name: string, operation: Operation): void {
    const session = this.#session;
    const { cluster } = session;
    const to = targetOf(this.#node);
    const { process } = to;
    const { counters } = cluster;
    counters.add(`op ${name}`);
    cluster.background(async () => {
      try {
        await operation(session, to);
      } catch (error) {
        if (process.dead || !process.serving) return counters.add('unanswered');
        if (error instanceof EtcdError)
          return counters.add(`refused ${error.message.replace('etcdserver: ', '')}`);
        if (name === 'defragment') return counters.add('refused snapshot');
        throw error;
      }
    });
  }
}
