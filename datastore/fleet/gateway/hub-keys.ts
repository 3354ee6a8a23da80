/**
 * The keys that gateways keep at the hub, below `/edgestore.dev/fleet/`:
 *
 *     record/SITE       the site record, and what the site uses
 *     link/SITE         the replica that has the link; it has the lease of its gateway
 *     takeover/SITE     the revision of the site record at which a person has ordered a takeover
 *     losses/SITE/N     what has lost in one round; N goes round
 *     witness/SITE/G    the witness of the site's group G
 */
import { FLEET_PREFIX, read, type Kv } from '../kv.ts';
import { losses, type Loss } from '../protocol/messages.ts';
import { NO_RECORD, siteRecord } from '../protocol/record.ts';
import { count, struct, unpack, type TypeOf } from '../protocol/shapes.ts';

export const recordKey = (site: string): string => `${FLEET_PREFIX}record/${site}`;
export const linkKeyOf = (site: string): string => `${FLEET_PREFIX}link/${site}`;
export const takeoverKey = (site: string): string => `${FLEET_PREFIX}takeover/${site}`;
export const lossesPrefix = (site: string): string => `${FLEET_PREFIX}losses/${site}/`;
export const WITNESSES = `${FLEET_PREFIX}witness/`;
export const witnessPrefix = (site: string): string => `${WITNESSES}${site}/`;

const storedRecord = struct({
  record: siteRecord,
  /** What the site has pushed. Changes at the hub are counted only when a limit seems to be reached. */
  objects: count,
  bytes: count,
  /** Totals: rounds with losses, and losses. */
  lossRounds: count,
  losses: count,
});
export type SiteAccount = TypeOf<typeof storedRecord>;

export const decodeStoredRecord = (value: Uint8Array | undefined): SiteAccount =>
  value === undefined
    ? { record: NO_RECORD, objects: 0, bytes: 0, lossRounds: 0, losses: 0 }
    : unpack(storedRecord, value, 'the site record');

const storedLosses = struct({ atMs: count, losses });

/** The losses of a site that the hub still has, oldest first. */
export async function readLosses(kv: Kv, site: string): Promise<(Loss & { readonly atMs: number })[]> {
  const { entries } = await kv.list(lossesPrefix(site), 'values');
  return entries
    .toSorted((a, b) => a.modRevision - b.modRevision)
    .map(({ key, value }) => unpack(storedLosses, value, key))
    .flatMap(({ atMs, losses: lost }) => lost.map((one) => ({ ...one, atMs })));
}

/** Lets the next replica that waits for the present last round go on without it. */
export async function orderTakeover(kv: Kv, site: string): Promise<void> {
  const revision = (await read(kv, recordKey(site)))?.modRevision ?? 0;
  await kv.txn({ writes: [{ key: takeoverKey(site), value: Buffer.from(String(revision)) }] });
}
