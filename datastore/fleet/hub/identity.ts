/**
 * Who may speak for a site. It is a key of its own at the hub, and not in the EdgeSite, so that the right to
 * edit labels is not the right to become a site.
 */
import { FLEET_PREFIX, type KvEntry, type KvWrite } from '../kv.ts';
import { count, orElse, pack, struct, text, unpack, type TypeOf } from '../protocol/shapes.ts';

export const IDENTITIES = `${FLEET_PREFIX}identity/`;

const identity = struct({
  /** Of the EdgeSite. One that is deleted and made again is another site. */
  uid: text(Infinity),
  /** Of the key in the only certificate that is valid; '' before the site has joined. */
  keyHash: text(64),
  /** Of the key of a site that waits for approval. Earlier gateways do not know it, and so refuse the site too. */
  waitingKeyHash: orElse(text(64), ''),
  /** Of the secret in the latest token. */
  tokenHash: text(64),
  /** 0: the token has been used. */
  tokenExpiresMs: count,
});
export type SiteIdentity = TypeOf<typeof identity>;

export const identityIn = ({ key, value }: KvEntry): SiteIdentity => unpack(identity, value, key);

export const putIdentity = (site: string, value: SiteIdentity): KvWrite => ({
  key: IDENTITIES + site,
  value: pack(value),
});
