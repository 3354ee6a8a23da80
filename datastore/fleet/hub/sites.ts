/** Adds sites to the hub's store, and removes them. */
import { ConfigError } from '../../config/errors.ts';
import type { Clock, Random } from '../../host/host.ts';
import { Catalog } from '../gateway/catalog.ts';
import { linkKeyOf, lossesPrefix, recordKey, takeoverKey, witnessPrefix } from '../gateway/hub-keys.ts';
import { EVENTS } from '../gateway/site-warnings.ts';
import { deleteKeys, type Kv, type KvWrite } from '../kv.ts';
import { hubPrefixOf, problemOfSiteName } from '../objects/names.ts';
import { hashOf, pinOf, tokenText } from '../transport/token.ts';
import { readAuthority } from './authority.ts';
import {
  edgeSiteIn,
  edgeSitesPrefix,
  GROUP,
  newMetadata,
  NOT_JOINED,
  storedJson,
  VERSION,
  type EdgeSite,
} from './edge-site.ts';
import { IDENTITIES, identityIn, putIdentity } from './identity.ts';

export interface HubStore {
  readonly kv: Kv;
  /** Under which the hub's apiserver stores its objects, with the final slash. */
  readonly prefix: string;
  readonly clock: Clock;
  readonly random: Random;
}

export const NOT_A_HUB = 'this is not the store of a hub: no "edgestore fleet hub" has run on it';

/**
 * Without the link, no round that is under way can open. Without the record, a site that returns takes the
 * hub for a restored one, and gives its objects back instead of deleting those that the hub lacks.
 */
export const forgetting = (site: string): KvWrite[] =>
  [linkKeyOf(site), recordKey(site), takeoverKey(site)].map((key) => ({ key, value: null }));

/** @throws ConfigError */
function checkName(name: string): void {
  const problem = problemOfSiteName(name);
  if (problem !== null) throw new ConfigError(problem);
}

/**
 * Makes the EdgeSite, or adds labels to it. A site that has joined stays linked until the new token is used.
 * @returns a token, which replaces any earlier one
 * @throws ConfigError
 */
export async function addSite(
  hub: HubStore,
  name: string,
  labels: Readonly<Record<string, string>>,
  ttlMs: number,
): Promise<string> {
  const { kv, clock, random } = hub;
  checkName(name);
  const authority = await readAuthority(kv);
  if (authority === null) throw new ConfigError(NOT_A_HUB);
  const key = edgeSitesPrefix(hub.prefix) + name;
  const [siteEntry, identityEntry] = (await kv.txn({ reads: [key, IDENTITIES + name] })).entries;
  const site: EdgeSite | null = siteEntry
    ? edgeSiteIn(siteEntry)
    : { apiVersion: `${GROUP}/${VERSION}`, kind: 'EdgeSite', metadata: newMetadata(name, clock, random) };
  if (site === null) throw new ConfigError(`the EdgeSite ${name} is being deleted, or is encrypted`);
  const metadata = { ...site.metadata, labels: { ...site.metadata.labels, ...labels } };
  const before = identityEntry ? identityIn(identityEntry) : null;
  const isKnown = before?.uid === metadata.uid;
  const secret = Buffer.from(random.bytes(16)).toString('hex');
  const { succeeded } = await kv.txn({
    unchanged: [
      [key, siteEntry?.modRevision ?? 0],
      [IDENTITIES + name, identityEntry?.modRevision ?? 0],
    ],
    writes: [
      { key, value: storedJson({ status: NOT_JOINED, ...site, metadata }) },
      putIdentity(name, {
        uid: metadata.uid,
        keyHash: isKnown ? before.keyHash : '',
        waitingKeyHash: '',
        tokenHash: hashOf(secret),
        tokenExpiresMs: Math.ceil(clock.wallMs() + ttlMs),
      }),
      ...(isKnown ? [] : forgetting(name)),
    ],
  });
  if (!succeeded) return addSite(hub, name, labels, ttlMs);
  return tokenText({ site: name, secret, pin: pinOf(authority.ca.certPem) });
}

/**
 * Revokes the site's certificate and token, then deletes what the hub has of it. The site keeps its objects.
 * It can be repeated, also after `kubectl delete edgesite`.
 * @returns how many objects it has deleted
 * @throws ConfigError if the hub has nothing of this site
 */
export async function removeSite(
  { kv, prefix }: HubStore,
  name: string,
  keepObjects: boolean,
): Promise<number> {
  checkName(name);
  const own = [edgeSitesPrefix(prefix) + name, IDENTITIES + name];
  const wasKnown = (await kv.txn({ reads: own })).entries.some((entry) => entry !== null);
  await kv.txn({ writes: [...own.map((key) => ({ key, value: null })), ...forgetting(name)] });
  await deleteKeys(kv, witnessPrefix(name));
  let deleted = 0;
  if (!keepObjects) {
    await deleteKeys(kv, lossesPrefix(name));
    await deleteKeys(kv, prefix + hubPrefixOf(name, EVENTS.name));
    const catalog = new Catalog(prefix, []);
    await catalog.load(kv);
    // Namespaces are the first resource, and go last.
    for (const resource of catalog.resources.toReversed())
      if (resource.isOwn || resource.isNamespaced)
        deleted += await deleteKeys(kv, prefix + hubPrefixOf(name, resource.name));
  }
  if (!wasKnown && deleted === 0) throw new ConfigError(`the hub has no site ${name}`);
  return deleted;
}
