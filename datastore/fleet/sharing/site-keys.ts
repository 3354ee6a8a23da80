/**
 * What the hub stores about the copies at each site, below `/edgestore.dev/fleet/`:
 *
 *     copy/SITE/LINK-KEY   the site's last report of one copy
 *     order/SITE           what a person has just asked for; only a gateway that sees it written acts on it
 */
import { FLEET_PREFIX, type Kv, type KvEvent, type KvWrite } from '../kv.ts';
import { copyReport } from '../protocol/reports.ts';
import { flag, listOf, oneOf, pack, struct, text, unpack, type TypeOf } from '../protocol/shapes.ts';

export const COPIES = `${FLEET_PREFIX}copy/`;
export const ORDERS = `${FLEET_PREFIX}order/`;

export const storedCopy = struct({
  report: copyReport,
  /** The site's version of EdgeStore sends no reports, and its gateway has made this one. */
  isDerived: flag,
  /** Why a pod of the workload does not start. The hub's controller adds it. */
  stuck: text(Infinity),
});
export type StoredCopy = TypeOf<typeof storedCopy>;

export const copyKey = (site: string, key: string): string => `${COPIES}${site}/${key}`;

export const siteOrder = struct({ verb: oneOf('reset', 'withdraw'), keys: listOf(text(Infinity), Infinity) });
export type SiteOrder = TypeOf<typeof siteOrder>;

export const putOrder = (site: string, order: SiteOrder | null): KvWrite => ({
  key: ORDERS + site,
  value: order && pack(order),
});

export interface KnownCopy extends StoredCopy {
  readonly modRevision: number;
}

/** The reports of all sites in memory. */
export class CopyTable {
  /** By link key, then by site. */
  readonly byKey = new Map<string, Map<string, KnownCopy>>();
  onChange: (key: string) => void = () => {};
  stop: () => void = () => {};

  /** @param onEnd if it is given, the table follows the store until `stop`, or until this is called */
  async load(kv: Kv, onEnd?: (error: Error) => void): Promise<void> {
    const { revision, entries } = await kv.list(COPIES, 'values');
    for (const entry of entries) this.#apply({ key: entry.key, entry });
    if (onEnd !== undefined) this.stop = kv.watch(COPIES, revision, (event) => this.#apply(event), onEnd);
  }

  #apply({ key: storeKey, entry }: KvEvent): void {
    const at = storeKey.indexOf('/', COPIES.length);
    const [site, key] = [storeKey.slice(COPIES.length, at), storeKey.slice(at + 1)];
    const copies = this.byKey.get(key) ?? new Map<string, KnownCopy>();
    if (entry === null) copies.delete(site);
    else copies.set(site, { ...unpack(storedCopy, entry.value, storeKey), modRevision: entry.modRevision });
    if (copies.size === 0) this.byKey.delete(key);
    else this.byKey.set(key, copies);
    this.onChange(key);
  }
}
