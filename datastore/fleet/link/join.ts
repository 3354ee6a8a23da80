/** Makes a site a member of a fleet, and ends that. */
import { createPublicKey, generateKeyPairSync } from 'node:crypto';
import { ConfigError } from '../../config/errors.ts';
import type { Clock } from '../../host/host.ts';
import { AUTHORITY_KEY } from '../hub/authority.ts';
import { read, type Kv } from '../kv.ts';
import { pack, struct, text, unpack, type TypeOf } from '../protocol/shapes.ts';
import { ask, dial } from '../transport/dial.ts';
import { fingerprintOfKey, pinOf, type JoinToken } from '../transport/token.ts';
import { CARRIER_KEY, CREDENTIALS_KEY, JOINING } from './keys.ts';

const pem = text(Infinity);
const credentials = struct({ site: text(40), url: text(Infinity), ca: pem, cert: pem, key: pem });
export type Credentials = TypeOf<typeof credentials>;

export const credentialsIn = (value: Uint8Array): Credentials => unpack(credentials, value, CREDENTIALS_KEY);

/** @returns null if the site is in no fleet */
export async function readCredentials(kv: Kv): Promise<Credentials | null> {
  const entry = await read(kv, CREDENTIALS_KEY);
  return entry && credentialsIn(entry.value);
}

/** Stored before it is used: if the hub's answer is lost, the token holds only for this key. */
async function keyFor(kv: Kv, storeKey: string): Promise<string> {
  const present = await read(kv, storeKey);
  if (present !== null) return Buffer.from(present.value).toString();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const value = Buffer.from(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  await kv.txn({ unchanged: [[storeKey, 0]], writes: [{ key: storeKey, value }] });
  return keyFor(kv, storeKey);
}

/** @throws ConfigError unless it is the CA that the token names */
async function fetchCa(url: string, { pin }: JoinToken, clock: Clock): Promise<string> {
  // Only the first certificate is compared, so no other may be trusted with it.
  const [ca] =
    /^-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n/.exec(await ask({ url }, clock, '/ca')) ??
    [];
  if (ca === undefined || pinOf(ca) !== pin)
    throw new ConfigError(`${url} is not the hub that has issued the token, so the token was not sent`);
  return ca;
}

/**
 * Trades the token for a certificate, and stores it in the site's store.
 * @param by who asks. Replicas with the same token each have a key, and one of them gets the certificate
 * @throws ConfigError, RejectedError, and the errors of the network
 */
export async function join(
  kv: Kv,
  url: string,
  token: JoinToken,
  by: string,
  clock: Clock,
): Promise<Credentials> {
  const { site, secret, pin } = token;
  if ((await read(kv, AUTHORITY_KEY)) !== null)
    throw new ConfigError('this is the store of a hub, which cannot be a site too');
  const before = await readCredentials(kv);
  if (before !== null && (before.site !== site || pinOf(before.ca) !== pin))
    throw new ConfigError(
      `this site is ${before.site} in the fleet of ${before.url}, and the token is for another ` +
        'name or hub. To change that, run "edgestore fleet leave" first',
    );
  const ca = await fetchCa(url, token, clock);
  const key = await keyFor(kv, JOINING + by);
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' }).toString('base64');
  const request = JSON.stringify({ site, secret, publicKey, isNew: before === null });
  const cert = await ask({ url, ca }, clock, '/join', request);
  const joined = { site, url, ca, cert, key };
  const spent = (await kv.list(JOINING, 'keys')).entries.map((entry) => ({ key: entry.key, value: null }));
  await kv.txn({ writes: [{ key: CREDENTIALS_KEY, value: pack(joined) }, ...spent] });
  return joined;
}

/** Stores another URL of the same hub, if that accepts the site. @throws as `join` */
export async function moveHub(kv: Kv, url: string, clock: Clock): Promise<Credentials> {
  const before = await readCredentials(kv);
  if (before === null)
    throw new ConfigError('the token is missing: "edgestore fleet add" prints one at the hub');
  const moved = { ...before, url };
  (await dial(moved, clock)).close('the URL was only tested');
  await kv.txn({ writes: [{ key: CREDENTIALS_KEY, value: pack(moved) }] });
  return moved;
}

/** The site keeps its objects, and their bases: by them it prevails over old copies if it returns. */
export async function leave(kv: Kv): Promise<void> {
  await kv.txn({ writes: [CREDENTIALS_KEY, CARRIER_KEY].map((key) => ({ key, value: null })) });
}

/** What must be run at the hub for a site that has used an enrolment token. */
export const approvalCommand = ({ site, cert }: Credentials): string =>
  `edgestore fleet approve ${site} --fingerprint=${fingerprintOfKey(pinOf(cert))}`;
