/** What the hub's store says of each site at present: its EdgeSite, its identity, and who has its link. */
import type { Kv, KvEntry, KvEvent } from '../kv.ts';
import { linkKeyOf } from '../gateway/hub-keys.ts';
import { holdOf } from '../sharing/hold.ts';
import type { FleetSite } from '../sharing/progress.ts';
import { edgeSiteIn, edgeSitesPrefix, type EdgeSite } from './edge-site.ts';
import { IDENTITIES, identityIn, type SiteIdentity } from './identity.ts';

type Revised<T> = { readonly value: T; readonly key: string; readonly modRevision: number };

export class Roster {
  /** All three by the name of the site. */
  readonly sites = new Map<string, Revised<EdgeSite>>();
  readonly identities = new Map<string, Revised<SiteIdentity>>();
  /** The values are the leases of the gateways. */
  readonly links = new Map<string, Revised<bigint>>();
  onChange: (site: string) => void = () => {};
  readonly #stops: (() => void)[] = [];

  /** @param onEnd if it is given, the roster follows the store until `stop`, or until this is called */
  async load(kv: Kv, prefix: string, onEnd?: (error: Error) => void): Promise<void> {
    const mirror = async <T>(
      start: string,
      map: Map<string, Revised<T>>,
      parse: (entry: KvEntry) => T | null,
    ): Promise<void> => {
      const apply = ({ key, entry }: KvEvent): void => {
        const [name, value] = [key.slice(start.length), entry && parse(entry)];
        if (value === null) map.delete(name);
        else map.set(name, { value, key, modRevision: entry!.modRevision });
        this.onChange(name);
      };
      const { revision, entries } = await kv.list(start, 'values');
      for (const entry of entries) apply({ key: entry.key, entry });
      if (onEnd !== undefined) this.#stops.push(kv.watch(start, revision, apply, onEnd));
    };
    await mirror(linkKeyOf(''), this.links, ({ lease }) => lease);
    await mirror(IDENTITIES, this.identities, identityIn);
    await mirror(edgeSitesPrefix(prefix), this.sites, edgeSiteIn);
  }

  /** @returns undefined unless the site exists, and the identity was made for this EdgeSite */
  identityOf(site: string): Revised<SiteIdentity> | undefined {
    const identity = this.identities.get(site);
    return identity?.value.uid === this.sites.get(site)?.value.metadata.uid ? identity : undefined;
  }

  /** The sites as rollouts see them: without those that have not joined, or wait for approval. */
  fleetSites(nowMs: number): FleetSite[] {
    return [...this.sites]
      .filter(([name]) => this.identityOf(name)?.value.keyHash !== '')
      .map(([name, { value }]) => ({
        name,
        labels: new Map(Object.entries(value.metadata.labels ?? {})),
        isConnected: this.links.has(name),
        hold: holdOf(value.spec, nowMs),
      }));
  }

  stop(): void {
    for (const stop of this.#stops.splice(0)) stop();
  }
}
