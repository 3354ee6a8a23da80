/** A hub and sites on real stores in one process, with links that a test can cut. */
import { silent } from '../host/log.ts';
import { SalvageCluster } from '../testing/salvage-cluster.ts';
import { ApiserverObjects } from './apiserver/objects.ts';
import type { SendRequest } from './apiserver/requests.ts';
import { SiteApiserver } from './apiserver/site-apiserver.ts';
import { Link } from './carrier/link.ts';
import { Gateway } from './gateway/gateway.ts';
import { read, type Kv } from './kv.ts';
import { fleetLimits } from './limits.ts';
import type { Channel } from './protocol/messages.ts';
import { storeKv } from './store-kv.ts';

export type Json = Record<string, unknown>;

const PREFIX = '/registry/';

export class TestFleet {
  /** Its stores never exchange anything: the first is the hub, and each other one a site. */
  readonly #stores: SalvageCluster;
  readonly #names: readonly string[];
  readonly links = new Map<string, Link>();
  readonly labels = new Map<string, Map<string, string>>();
  readonly cut = new Set<string>();
  /** The sites that write through an apiserver, from their next `startLink` on. */
  readonly apiservers = new Map<string, { send: SendRequest; encrypted: 'sent' | 'kept' }>();
  holdOf = (_site: string): string => '';
  localResources: string[] = [];
  gateway!: Gateway;
  /** Bytes that have crossed any link. */
  bytes = 0;
  limits = { objects: 1_000, bytes: 1e8, roundsPerMinute: fleetLimits.site_rounds_a_minute as number };

  static async start(...sites: string[]): Promise<TestFleet> {
    const fleet = new TestFleet(['hub', ...sites]);
    await fleet.#stores.start();
    await fleet.startGateway();
    for (const site of sites) fleet.startLink(site);
    return fleet;
  }

  private constructor(names: readonly string[]) {
    this.#names = names;
    this.#stores = new SalvageCluster(names.length);
  }

  get clock(): SalvageCluster['clock'] {
    return this.#stores.clock;
  }

  kv(at: string): Kv {
    return storeKv(this.#stores.stores[this.#names.indexOf(at)]!);
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.#stores.wait(promise);
  }

  run(ms = 5_000): Promise<unknown> {
    return this.#stores.clock.run(ms);
  }

  async startGateway(): Promise<void> {
    const ignore = (): void => {};
    const options = {
      kv: this.kv('hub'),
      clock: this.#stores.clock,
      prefix: PREFIX,
      localResources: this.localResources,
      holdOf: (site: string) => this.holdOf(site),
      lease: 0n,
    };
    this.gateway = await this.wait(
      Gateway.start({ ...options, onChange: ignore, onPushed: ignore, onFailed: ignore }),
    );
  }

  startLink(name: string, replica = 'A'): void {
    const { clock, random } = this.#stores;
    const site = { kv: this.kv(name), prefix: PREFIX, replica, clock, random, log: silent };
    const through = this.apiservers.get(name);
    const objects = through && new ApiserverObjects(new SiteApiserver(site, through.send), through.encrypted);
    const link = new Link({ ...site, ...(objects && { objects }) }, () =>
      this.cut.has(name) ? Promise.reject(new Error('cut')) : Promise.resolve(this.connect(name)),
    );
    this.links.get(name)?.stop();
    this.links.set(name, link);
    link.run();
  }

  /** @returns the site's end of a new connection */
  connect(name: string): Channel {
    const { clock } = this.#stores;
    const ends: { onMessage(message: Uint8Array): void; onClose(reason: string): void }[] = [];
    let isClosed = false;
    const [atSite, atHub] = [0, 1].map((i): Channel => ({
      listen: (onMessage, onClose) => void (ends[i] = { onMessage, onClose }),
      send: (message) => {
        this.bytes += message.length;
        if (!isClosed) clock.after(10, () => ends[1 - i]!.onMessage(message));
      },
      close: (reason) => {
        if (!isClosed) clock.after(10, () => ends.forEach((end) => end.onClose(reason)));
        isClosed = true;
      },
    }));
    this.gateway.serve({ name, labels: this.labels.get(name) ?? new Map(), limits: this.limits }, atHub!);
    return atSite!;
  }

  async disconnect(site: string): Promise<void> {
    this.cut.add(site);
    this.gateway.disconnect(site, 'cut');
    await this.run(100);
  }

  async reconnect(site: string): Promise<void> {
    this.cut.delete(site);
    await this.run(fleetLimits.connect_max_ms + 5_000);
  }

  async set(at: string, path: string, object: Json | null): Promise<void> {
    const value = object && Buffer.from(`${JSON.stringify(object)}\n`);
    await this.wait(this.kv(at).txn({ writes: [{ key: PREFIX + path, value }] }));
  }

  async get(at: string, path: string): Promise<Json | null> {
    const entry = await this.wait(read(this.kv(at), PREFIX + path));
    return entry && (JSON.parse(Buffer.from(entry.value).toString()) as Json);
  }

  async edit(at: string, path: string, change: (object: Json) => unknown): Promise<void> {
    const object = (await this.get(at, path))!;
    change(object);
    await this.set(at, path, object);
  }
}
