/**
 * Spreads the clients of the Service NAME-client over the replicas after these have changed. The Service
 * sends a client that reconnects to a random replica, so it takes several rounds of counting and closing.
 */
import type { Clock } from '../../datastore/host/host.ts';
import type { Logger } from '../../datastore/host/log.ts';
import { clientServiceName, primaryServiceName } from '../desired/names.ts';
import {
  BALANCE_QUIET_ROUNDS,
  BALANCE_RETRY_MS,
  BALANCE_ROUNDS_MAX,
  BALANCE_ROUND_MS,
  balanceClosesMax,
} from '../limits.ts';
import type { ReplicaAddress, ReplicaApi } from '../replica/replica-api.ts';
import { isGroup, type EdgeStore } from '../resource/edgestore.ts';
import type { EventNote, EventRecorder } from '../runtime/events.ts';
import type { KubeObject } from '../runtime/objects.ts';
import {
  balancedAddresses,
  planReadShedding,
  planShedding,
  spreadsClients,
  sumOf,
} from '../scale/balance.ts';
import { isReady } from '../status/pod.ts';
import type { Informers } from './informers.ts';
import type { ReplicaPoller } from './replica-poller.ts';

export interface ConnectionBalancerOptions {
  readonly informers: Pick<Informers, 'of' | 'byOrdinal'>;
  readonly replicas: Pick<ReplicaApi, 'connections' | 'shed' | 'shedReads'>;
  readonly poller: Pick<ReplicaPoller, 'address'>;
  readonly events: Pick<EventRecorder, 'record'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly clusterDomain: string;
}

interface Balancing {
  readonly key: string;
  readonly store: EdgeStore;
  readonly pods: readonly KubeObject[];
  readonly addresses: readonly string[];
}

const subjectOf = ({ pods, addresses }: Balancing): string =>
  [...pods.map(({ metadata }) => metadata.uid).sort(), ...addresses].join();

export class ConnectionBalancer {
  readonly #options: ConnectionBalancerOptions;
  /** By key of the EdgeStore. A balancing that is no longer in here stops. */
  readonly #latest = new Map<string, Balancing>();

  constructor(options: ConnectionBalancerOptions) {
    this.#options = options;
  }

  /**
   * Starts to balance in the background if other replicas are ready than at the last call.
   * @param isDisrupted whether replicas are being removed or updated, which moves their clients again
   */
  check(key: string, store: EdgeStore, isDisrupted: boolean): void {
    const { informers, clusterDomain } = this.#options;
    if (isDisrupted || store.spec.paused || !spreadsClients(store)) return this.forget(key);
    const { name } = store.metadata;
    const addresses = [clientServiceName(name), ...(isGroup(store) ? [primaryServiceName(name)] : [])]
      .flatMap((service) => informers.of('service', key).get(service) ?? [])
      .flatMap((service) => balancedAddresses(store, service, clusterDomain));
    const pods = [...informers.byOrdinal('pod', key).values()].filter(isReady);
    if (addresses.length === 0 || pods.length < 2) return this.forget(key);
    const balancing = { key, store, pods, addresses };
    const latest = this.#latest.get(key);
    if (latest !== undefined && subjectOf(latest) === subjectOf(balancing)) return;
    this.#latest.set(key, balancing);
    void this.#run(balancing);
  }

  forget(key: string): void {
    this.#latest.delete(key);
  }

  async #run(balancing: Balancing): Promise<void> {
    for (const delayMs of [0, ...BALANCE_RETRY_MS]) {
      await this.#sleep(delayMs);
      try {
        await this.#spreadConnections(balancing);
        if (isGroup(balancing.store)) await this.#spreadReads(balancing);
        return;
      } catch (error) {
        if (this.#isOutdated(balancing)) return;
        this.#options.log.warn('failed to balance client connections', { key: balancing.key, error });
      }
    }
  }

  /** @throws Error if a replica does not answer, or if the clients do not spread */
  async #spreadConnections(balancing: Balancing): Promise<void> {
    const { replicas, events } = this.#options;
    const { store, addresses } = balancing;
    const record = (type: EventNote['type'], reason: string, note: string): void =>
      events.record(store as unknown as KubeObject, { type, reason, action: 'Balance', note });
    let closed = 0;
    for (let round = 0; ; round++) {
      // Before the first round, this lets the Service learn of a new replica.
      await this.#sleep(BALANCE_ROUND_MS);
      if (this.#isOutdated(balancing)) return;
      const targets = await this.#targets(balancing);
      const reports = await Promise.all(targets.map((target) => replicas.connections(target, addresses)));
      const counts = reports.map(({ connections }) => connections);
      if (this.#isOutdated(balancing)) return;
      const surplus = planShedding(counts);
      const note =
        `${counts.length} replicas have ${Math.min(...counts)} to ${Math.max(...counts)} client ` +
        `connections each, after ${closed} reconnects`;
      if (surplus === null) {
        if (closed > 0) record('Normal', 'ConnectionsBalanced', note);
        return;
      }
      if (round >= BALANCE_ROUNDS_MAX || closed >= balanceClosesMax(sumOf(counts))) {
        record('Warning', 'ConnectionsUnbalanced', note);
        throw new Error(note);
      }
      const shed = surplus.map(async (count, i) =>
        count === 0 ? 0 : replicas.shed(targets[i]!, addresses, count),
      );
      const closedNow = sumOf(await Promise.all(shed));
      // The remaining surplus has open watches.
      if (closedNow === 0) {
        if (closed > 0) record('Normal', 'ConnectionsBalanced', `${note}; those with a watch stay`);
        return;
      }
      closed += closedNow;
    }
  }

  /** @throws Error if a replica does not answer */
  async #spreadReads(balancing: Balancing): Promise<void> {
    const { replicas } = this.#options;
    const { addresses } = balancing;
    // Rates over a few seconds vary, so one round without a move does not show that the reads are spread.
    for (let round = 0, quiet = 0; round < BALANCE_ROUNDS_MAX && quiet < BALANCE_QUIET_ROUNDS; round++) {
      // Clients reconnect in the first half, and show their rate in the second.
      await this.#sleep(2 * BALANCE_ROUND_MS);
      if (this.#isOutdated(balancing)) return;
      const targets = await this.#targets(balancing);
      const reports = await Promise.all(targets.map((target) => replicas.connections(target, addresses)));
      if (this.#isOutdated(balancing)) return;
      const plan = planReadShedding(reports.map(({ readsPerSecond = 0 }) => readsPerSecond));
      const closed =
        plan === null ? 0 : await replicas.shedReads(targets[plan.replica]!, addresses, plan.reads);
      quiet = closed === 0 ? quiet + 1 : 0;
    }
  }

  #targets({ key, store, pods }: Balancing): Promise<ReplicaAddress[]> {
    const { poller, informers } = this.#options;
    return Promise.all(
      pods.map(async (pod) => {
        const target = await poller.address(store, pod, informers.of('secret', key));
        if (target === null) throw new Error(`${pod.metadata.name} has no address or no certificate`);
        return target;
      }),
    );
  }

  #isOutdated(balancing: Balancing): boolean {
    return this.#latest.get(balancing.key) !== balancing;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#options.clock.after(ms, resolve));
  }
}
