/**
 * The fleet's CA, and the certificate of its gateways. Both are in the hub's store, so that each gateway and
 * each backup has them. No certificate expires or begins late: sites may be away for years, or start in 1970.
 * What revokes one is the site's identity (identity.ts).
 */
import {
  certify,
  createCa,
  createCertificate,
  type KeyPair,
  type Validity,
} from '../../host/certificates.ts';
import { FLEET_PREFIX, read, type Kv } from '../kv.ts';
import { pack, struct, text, unpack } from '../protocol/shapes.ts';
import { GATEWAY_NAME } from '../transport/dial.ts';

export const AUTHORITY_KEY = `${FLEET_PREFIX}authority`;
const ALWAYS: Validity = { fromMs: 0, untilMs: Date.UTC(9999, 11, 31, 23, 59, 59) };

export interface Authority {
  readonly ca: KeyPair;
  readonly gateway: KeyPair;
}

const keyPair = struct({ certPem: text(Infinity), keyPem: text(Infinity) });
const authority = struct({ ca: keyPair, gateway: keyPair });

/** @returns null if no gateway has ever run on this store */
export async function readAuthority(kv: Kv): Promise<Authority | null> {
  const entry = await read(kv, AUTHORITY_KEY);
  return entry && unpack(authority, entry.value, entry.key);
}

/** Of gateways that start together, the first one's is taken. */
export async function ensureAuthority(kv: Kv): Promise<Authority> {
  const present = await readAuthority(kv);
  if (present !== null) return present;
  const ca = await createCa('edgestore-fleet-ca', ALWAYS);
  const gateway = await createCertificate(ca, { name: GATEWAY_NAME, hosts: [GATEWAY_NAME] }, ALWAYS);
  const writes = [{ key: AUTHORITY_KEY, value: pack({ ca, gateway }) }];
  await kv.txn({ unchanged: [[AUTHORITY_KEY, 0]], writes });
  return ensureAuthority(kv);
}

/** It is for clients only, so a site cannot pose as a gateway. @param publicKey SPKI */
export const certifySite = ({ ca }: Authority, name: string, publicKey: Uint8Array): Promise<string> =>
  certify(ca, { name, hosts: [] }, ALWAYS, publicKey);
