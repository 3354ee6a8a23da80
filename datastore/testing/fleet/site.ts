/** A site of up to three replicas, each with a link. It can be split, lose a replica, and be restored. */
import { ApiserverObjects } from '../../fleet/apiserver/objects.ts';
import type { SendRequest } from '../../fleet/apiserver/requests.ts';
import { SiteApiserver } from '../../fleet/apiserver/site-apiserver.ts';
import { Ledger } from '../../fleet/carrier/ledger.ts';
import { Link } from '../../fleet/carrier/link.ts';
import { FLEET_PREFIX, type KvWrite } from '../../fleet/kv.ts';
import { silent } from '../../host/log.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { SimApiserver, SYSTEM_NAMESPACE } from './apiserver.ts';
import { Process, type Weather } from './faults.ts';
import type { History, Place } from './history.ts';
import type { SimHub } from './hub.ts';
import { PREFIX } from './objects.ts';
import { lacksWritesOf, openSimStore, pull, type SimStore } from './stores.ts';

export interface Replica extends SimStore {
  readonly name: string;
  readonly place: Place;
  process?: Process;
  link?: Link;
}

export class SimSite {
  readonly name: string;
  replicas: Replica[] = [];
  /** It exchanges nothing with the others, but may reach the hub. */
  splitOff: Replica | null = null;
  isOffline = false;
  /** Whether each replica has an apiserver, through which its link writes. */
  hasApiservers = false;
  readonly #size: number;
  readonly #weather: Weather;
  readonly #history: History;
  readonly #hub: SimHub;
  #lives = 0;
  #uids = 0;

  constructor(name: string, size: number, weather: Weather, history: History, hub: SimHub) {
    this.name = name;
    this.#size = size;
    this.#weather = weather;
    this.#history = history;
    this.#hub = hub;
  }

  /** @param keepsNames as machines do that are reset to a snapshot */
  async start(backup: readonly KvWrite[] = [], keepsNames = false): Promise<void> {
    const { world } = this.#weather;
    for (const replica of this.replicas) await this.lose(replica);
    if (!keepsNames) this.#lives++;
    for (let slot = 0; slot < this.#size; slot++) {
      const name = `${'ABC'[slot]}${this.#lives}`;
      const disk = new MemoryDisk({ random: world.random });
      const store = await openSimStore(world, disk, [slot, this.#size], (one) =>
        this.#history.lostInSite(one),
      );
      if (slot === 0)
        for (const write of [SYSTEM_NAMESPACE, ...backup]) await store.kv.txn({ writes: [write] });
      else await pull(store, this.replicas[0]!);
      const place = await this.#history.observe(`${this.name}/${name}`, this.name, store.kv);
      this.replicas.push({ ...store, name, place });
    }
    for (const replica of this.replicas) this.restartLink(replica);
  }

  async backup(): Promise<KvWrite[]> {
    const { entries } = await this.#weather.world.random.pick(this.replicas).kv.list('/', 'values');
    return entries.map(({ key, value }) => ({ key, value }));
  }

  restartLink(replica: Replica): void {
    if (this.hasApiservers) this.#history.interrupted(replica.place);
    const { random, trace } = this.#weather.world;
    replica.process?.crash();
    const process = (replica.process = new Process(this.#weather));
    const kv = process.kv(replica.kv, false, ({ writes = [] }) => {
      const keys = writes.map(
        ({ key, value }) => (value === null ? '-' : '+') + key.replace(FLEET_PREFIX, ''),
      );
      trace(`${replica.place.name} writes ${keys.join(' ')}`);
      if (process.isAlive && this.#weather.strikes(0.02)) this.restartLink(replica);
    });
    const site = { kv, prefix: PREFIX, replica: replica.name, clock: process.clock, random, log: silent };
    const objects = new ApiserverObjects(
      new SiteApiserver(site, this.#apiserverOf(replica, process)),
      'kept',
    );
    replica.link = new Link(this.hasApiservers ? { ...site, objects } : site, () =>
      this.isOffline ? Promise.reject(new Error('offline')) : this.#hub.dial(this.name, process),
    );
    // A peer may get the link meanwhile.
    process.clock.after(this.#weather.isCalm ? 0 : random.float() ** 2 * 40_000, () => replica.link!.run());
  }

  /** It refuses now and then. After a write its answer may be lost, or the carrier may crash. */
  #apiserverOf(replica: Replica, process: Process): SendRequest {
    const weather = this.#weather;
    const kv = process.kv(replica.kv, false, () => {
      weather.world.trace(`the apiserver of ${replica.place.name} writes`);
      if (process.isAlive && weather.strikes(0.15)) this.restartLink(replica);
    });
    const apiserver = new SimApiserver(kv, () => `${this.name}-${++this.#uids}`);
    apiserver.admit = () => (weather.strikes(0.05) ? 'a webhook is not ready' : undefined);
    return async (request) => {
      const answer = await apiserver.send(request);
      if (!weather.strikes(0.03)) return answer;
      this.#history.interrupted(replica.place);
      throw new Error('the answer is lost');
    };
  }

  /** Its disk never returns. What it has logged was not lost silently. */
  async lose(replica: Replica): Promise<void> {
    replica.process?.crash();
    replica.place.isWiped = true;
    this.replicas = this.replicas.filter((other) => other !== replica);
    const ledger = new Ledger(replica.kv);
    for (let next = await ledger.unreported(); next !== null; next = await ledger.unreported()) {
      for (const loss of next.losses) this.#history.lostInRound(loss);
      await replica.kv.txn({ writes: [{ key: next.key, value: null }] });
    }
  }

  async gossip(to: Replica, from: Replica): Promise<void> {
    if (to !== this.splitOff && from !== this.splitOff && lacksWritesOf(to, from)) await pull(to, from);
  }

  async gossipAll(): Promise<void> {
    for (const to of this.replicas) for (const from of this.replicas) await this.gossip(to, from);
  }
}
