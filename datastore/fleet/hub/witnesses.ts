/** The hub as the witness of its sites' groups. The gateway chooses the key, so no site reaches another's. */
import type { Duplex } from 'node:stream';
import { MalformedError } from '../../base/bytes.ts';
import { witnessLimits, type WitnessStore } from '../../base/witness-store.ts';
import type { Clock } from '../../host/host.ts';
import { witnessPrefix, WITNESSES } from '../gateway/hub-keys.ts';
import type { Kv } from '../kv.ts';
import { fromJson } from '../protocol/shapes.ts';
import { witnessRequest, type WitnessRequest } from '../protocol/witness.ts';
import { Rejection } from '../transport/listener.ts';

interface SiteUse {
  /** The oldest first. */
  readonly connections: Set<Duplex>;
  /** When the calls so far would have been made at the permitted rate. */
  paidUntilMs: number;
  /** Swaps take turns, so that the count of keys holds. */
  lastSwap: Promise<unknown>;
}

export class Witnesses {
  readonly #kv: Kv;
  readonly #store: WitnessStore;
  readonly #clock: Clock;
  readonly #sites = new Map<string, SiteUse>();
  #isStopped = false;

  constructor(kv: Kv, store: WitnessStore, clock: Clock) {
    this.#kv = kv;
    this.#store = store;
    this.#clock = clock;
  }

  /** A reading notes a restore in the key. A site may be off until the signs of the restore have faded. */
  async readAll(onError: (key: string, error: unknown) => void): Promise<void> {
    for (const { key } of (await this.#kv.list(WITNESSES, 'keys')).entries) {
      if (this.#isStopped) return;
      await this.#store.read(key).catch((error: unknown) => onError(key, error));
    }
  }

  /** @param site has proven its identity @throws Rejection, and the errors of the store */
  async answer(site: string, connection: Duplex, body: string): Promise<string> {
    if (this.#isStopped) throw new Error('the gateway is stopping');
    const use = this.#count(site, connection);
    try {
      const { group, swap } = fromJson(witnessRequest, body, 'the request');
      if (!/^[\w.-]+$/.test(group)) throw new MalformedError('the name of the group is not valid');
      const key = witnessPrefix(site) + group;
      if (swap === null) return JSON.stringify(await this.#store.read(key));
      const swapped = use.lastSwap.then(() => (connection.destroyed ? null : this.#swap(site, key, swap)));
      use.lastSwap = swapped.catch(() => {});
      await swapped;
      return '';
    } catch (error) {
      throw error instanceof MalformedError ? new Rejection('request', error.message) : error;
    }
  }

  /** Closes the connections of a site that was removed. */
  forget(site: string): void {
    for (const connection of this.#sites.get(site)?.connections ?? []) connection.destroy();
    this.#sites.delete(site);
  }

  stop(): void {
    this.#isStopped = true;
    for (const site of this.#sites.keys()) this.forget(site);
  }

  async #swap(
    site: string,
    key: string,
    { ticket, value }: NonNullable<WitnessRequest['swap']>,
  ): Promise<void> {
    const { entries } = await this.#kv.list(witnessPrefix(site), 'keys');
    if (entries.length >= witnessLimits.site_keys && !entries.some((entry) => entry.key === key))
      throw new Rejection(
        'request',
        `the hub is the witness of at most ${witnessLimits.site_keys} groups of a site`,
      );
    await this.#store.swap(key, ticket, value);
  }

  /** @throws Rejection if the site calls too often */
  #count(site: string, connection: Duplex): SiteUse {
    const nowMs = this.#clock.monotonicMs();
    const use: SiteUse = this.#sites.get(site) ?? {
      connections: new Set(),
      paidUntilMs: nowMs,
      lastSwap: Promise.resolve(),
    };
    this.#sites.set(site, use);
    const { connections } = use;
    if (!connections.has(connection))
      connections.add(connection.once('close', () => connections.delete(connection)));
    for (const old of [...connections].slice(0, -witnessLimits.site_connections))
      connections.delete(old.destroy());
    const { site_calls_per_second: rate, site_burst_ms: burstMs } = witnessLimits;
    if (use.paidUntilMs - nowMs >= burstMs)
      throw new Rejection('request', `a site may call its witness at most ${rate} times a second`);
    use.paidUntilMs = Math.max(use.paidUntilMs, nowMs) + 1_000 / rate;
    return use;
  }
}
