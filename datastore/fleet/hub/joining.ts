/** Trades a token for a certificate. */
import { createPublicKey } from 'node:crypto';
import { linkKeyOf } from '../gateway/hub-keys.ts';
import { problemOfSiteName } from '../objects/names.ts';
import { flag, struct, text } from '../protocol/shapes.ts';
import { Rejection } from '../transport/listener.ts';
import { hashOf } from '../transport/token.ts';
import { certifySite } from './authority.ts';
import type { Authority } from './authority.ts';
import { edgeSiteIn, edgeSitesPrefix } from './edge-site.ts';
import { IDENTITIES, identityIn, putIdentity } from './identity.ts';
import { forgetting } from './sites.ts';
import type { HubStore } from './sites.ts';

const joinRequest = struct({ site: text(40), secret: text(64), publicKey: text(256), isNew: flag });
const AGAIN = 'get a new one with "edgestore fleet add"';

/** @throws Rejection */
function parseRequest(body: string): { site: string; secret: string; publicKey: Buffer; isNew: boolean } {
  try {
    const request = joinRequest(JSON.parse(body), 'the request');
    const key = createPublicKey({
      key: Buffer.from(request.publicKey, 'base64'),
      format: 'der',
      type: 'spki',
    });
    if (key.asymmetricKeyDetails?.namedCurve === 'prime256v1')
      return { ...request, publicKey: key.export({ type: 'spki', format: 'der' }) };
  } catch {
    // Refused below.
  }
  throw new Rejection(
    'request',
    'a request to join must be JSON with site, secret, isNew and a P-256 publicKey',
  );
}

/**
 * The holder of the key that a token was used for may ask again: its answer may have been lost.
 * @throws Rejection
 */
export async function joinSite(
  { kv, clock, prefix }: HubStore,
  authority: Authority,
  body: string,
): Promise<{ site: string; certificate: string }> {
  const { site, secret, publicKey, isNew } = parseRequest(body);
  const wrong = new Rejection('token', `the token is wrong, was replaced, or its site was removed: ${AGAIN}`);
  if (problemOfSiteName(site) !== null) throw wrong;
  // Not from the roster: a script uses a token sooner than a watch may tell of it.
  const { entries } = await kv.txn({ reads: [IDENTITIES + site, edgeSitesPrefix(prefix) + site] });
  const [stored, edgeSite] = entries;
  if (!stored || !edgeSite) throw wrong;
  const identity = identityIn(stored);
  // The time that comparing hashes takes tells nothing of the secret.
  if (identity.uid !== edgeSiteIn(edgeSite)?.metadata.uid || identity.tokenHash !== hashOf(secret))
    throw wrong;
  const keyHash = hashOf(publicKey);
  const used = new Rejection('token', `the token has been used: ${AGAIN}`);
  if (identity.tokenExpiresMs === 0) {
    if (identity.keyHash !== keyHash) throw used;
  } else {
    if (clock.wallMs() > identity.tokenExpiresMs)
      throw new Rejection('token', `the token has expired: ${AGAIN}`);
    const { succeeded } = await kv.txn({
      unchanged: [[stored.key, stored.modRevision]],
      writes: [
        putIdentity(site, { ...identity, keyHash, tokenExpiresMs: 0 }),
        // Earlier rounds mean nothing to a site that replaces another, or had left.
        ...(isNew ? forgetting(site) : [{ key: linkKeyOf(site), value: null }]),
      ],
    });
    if (!succeeded) throw used;
  }
  return { site, certificate: await certifySite(authority, site, publicKey) };
}
