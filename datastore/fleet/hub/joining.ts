/** Trades a token for a certificate. */
import { createPublicKey } from 'node:crypto';
import { linkKeyOf } from '../gateway/hub-keys.ts';
import { problemOfSiteName } from '../objects/names.ts';
import { flag, struct, text } from '../protocol/shapes.ts';
import { Rejection } from '../transport/listener.ts';
import { hashOf } from '../transport/token.ts';
import { certifySite, type Authority } from './authority.ts';
import { edgeSiteIn, edgeSitesPrefix } from './edge-site.ts';
import { enrolSite, readEnrolment } from './enrolment.ts';
import { IDENTITIES, identityIn, putIdentity } from './identity.ts';
import type { Roster } from './roster.ts';
import { forgetting, type HubStore } from './sites.ts';

const joinRequest = struct({ site: text(40), secret: text(64), publicKey: text(256), isNew: flag });
const AGAIN = 'get a new one with "edgestore fleet add"';
const WRONG = `the token is wrong, was replaced, or its site was removed: ${AGAIN}`;

interface JoinRequest {
  readonly site: string;
  readonly secret: string;
  readonly publicKey: Buffer;
  readonly isNew: boolean;
}

/** @throws Rejection */
function parseRequest(body: string): JoinRequest {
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
async function useSiteToken(
  { kv, clock, prefix }: HubStore,
  { site, secret, publicKey, isNew }: JoinRequest,
): Promise<void> {
  const wrong = new Rejection('token', WRONG);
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
}

/** @throws Rejection */
export async function joinSite(
  hub: HubStore,
  authority: Authority,
  roster: Roster,
  body: string,
): Promise<{ site: string; certificate: string }> {
  const request = parseRequest(body);
  const { site, secret, publicKey } = request;
  if (problemOfSiteName(site) !== null) throw new Rejection('token', WRONG);
  const enrolment = await readEnrolment(hub, secret);
  if (enrolment === null) await useSiteToken(hub, request);
  else await enrolSite(hub, roster, enrolment, site, hashOf(publicKey));
  return { site, certificate: await certifySite(authority, site, publicKey) };
}
