/** A hub with two gateways, which crash, and a store that can be restored. */
import { Gateway } from '../../fleet/gateway/gateway.ts';
import { linkKeyOf, readLosses } from '../../fleet/gateway/hub-keys.ts';
import type { Channel } from '../../fleet/protocol/messages.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { connect, Process, type Weather } from './faults.ts';
import type { History, Place } from './history.ts';
import { PREFIX } from './objects.ts';
import { openSimStore, type SimStore } from './stores.ts';

const LEASE_MS = 200;
const LIMITS = { objects: 100, bytes: 1e6, roundsPerMinute: 300 };

export class SimHub {
  store!: SimStore;
  place!: Place;
  rounds = 0;
  readonly #weather: Weather;
  readonly #history: History;
  readonly #sites: readonly string[];
  readonly #gateways: { process: Process; gateway?: Gateway }[] = [];

  constructor(weather: Weather, history: History, sites: readonly string[]) {
    this.#weather = weather;
    this.#history = history;
    this.#sites = sites;
  }

  /** @param backup its revisions are used again */
  async start(backup?: MemoryDisk): Promise<void> {
    const { world } = this.#weather;
    if (backup !== undefined) {
      await this.collectLosses();
      for (const { process } of this.#gateways) process.crash();
      this.place.isWiped = true;
    }
    this.store = await openSimStore(
      world,
      backup?.copy() ?? new MemoryDisk({ random: world.random }),
      [0, 1],
    );
    this.place = await this.#history.observe('hub', null, this.store.kv);
    // No gateway keeps their leases alive.
    await this.store.kv.txn({ writes: this.#sites.map((site) => ({ key: linkKeyOf(site), value: null })) });
    for (const i of [0, 1]) this.restartGateway(i);
  }

  restartGateway(i: number): void {
    const { kv } = this.store;
    const { clock, trace } = this.#weather.world;
    this.#gateways[i]?.process.crash();
    const process = new Process(this.#weather);
    const slot: { process: Process; gateway?: Gateway } = (this.#gateways[i] = { process });
    const expire = (key: string, revision: number): unknown =>
      clock.after(
        LEASE_MS,
        () => void kv.txn({ unchanged: [[key, revision]], writes: [{ key, value: null }] }),
      );
    const remote = process.kv(kv, true, ({ writes = [] }, revision) => {
      const { key, value } = writes[0]!;
      if (key.includes('/record/')) {
        this.rounds++;
        trace(`gateway ${i} opens a round of ${key.split('/').at(-1)} at ${revision}`);
        if (process.isAlive && this.#weather.strikes(0.02)) this.restartGateway(i);
      } else if (value === null || !key.startsWith(linkKeyOf(''))) return;
      else if (process.isAlive) process.atCrash(() => expire(key, revision));
      else expire(key, revision);
    });
    const ignore = (): void => {};
    const hooks = { onChange: ignore, onPushed: ignore, onFailed: ignore };
    Gateway.start({
      kv: remote,
      clock: process.clock,
      prefix: PREFIX,
      localResources: [],
      lease: 0n,
      ...hooks,
    }).then(
      (gateway) => (slot.gateway = gateway),
      () => this.restartGateway(i),
    );
  }

  dial(name: string, from: Process): Promise<Channel> {
    const { process, gateway } = this.#weather.world.random.pick(this.#gateways);
    if (gateway === undefined || !process.isAlive) return Promise.reject(new Error('no gateway'));
    const { ends } = connect(this.#weather, from, process);
    gateway.serve({ name, labels: new Map([['name', name]]), limits: LIMITS }, ends[1]);
    return Promise.resolve(ends[0]);
  }

  async collectLosses(): Promise<void> {
    for (const site of this.#sites)
      for (const loss of await readLosses(this.store.kv, site)) this.#history.lostInRound(loss);
  }
}
