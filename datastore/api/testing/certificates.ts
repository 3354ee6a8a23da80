/** Issues certificates for tests: X.509 in DER, signed with ECDSA P-256. */
import { type KeyObject, createPublicKey, generateKeyPairSync, sign } from 'node:crypto';
import type { TlsFiles } from '../../config/tls.ts';

export interface IssuedCertificate {
  readonly certPem: string;
  readonly keyPem: string;
  readonly name: string;
  readonly serial: number;
  readonly key: KeyObject;
}

export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(parts);
  const length =
    body.length < 128
      ? [body.length]
      : body.length < 256
        ? [0x81, body.length]
        : [0x82, body.length >> 8, body.length & 255];
  return Buffer.concat([Buffer.from([tag, ...length]), body]);
}
export const sequence = (...parts: Uint8Array[]) => der(0x30, ...parts);
const oid = (...bytes: number[]) => der(0x06, Buffer.from(bytes));
export const bits = (bytes: Uint8Array) => der(0x03, Buffer.from([0]), bytes);
const ecdsaWithSha256 = sequence(oid(0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02));
export const commonName = (name: string) =>
  sequence(der(0x31, sequence(oid(0x55, 0x04, 0x03), der(0x0c, Buffer.from(name)))));
export const extension = (id: number, critical: boolean, value: Buffer) =>
  sequence(oid(0x55, 0x1d, id), ...(critical ? [der(0x01, Buffer.from([0xff]))] : []), der(0x04, value));
export const pem = (label: string, bytes: Buffer) =>
  `-----BEGIN ${label}-----\n${bytes
    .toString('base64')
    .match(/.{1,64}/g)!
    .join('\n')}\n-----END ${label}-----\n`;

const time = (text: string) => der(0x17, Buffer.from(text));
const [PAST, FUTURE] = [time('200101000000Z'), time('491231235959Z')];
const serialNumber = (serial: number) => der(0x02, Buffer.from([1, serial >> 8, serial & 255]));

let lastSerial = 0;

/** @param issuer absent: a self-signed certificate that can issue others */
export function certificate(
  name: string,
  issuer?: IssuedCertificate,
  {
    authority = issuer === undefined,
    expired = false,
    privateKey = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey,
  } = {},
): IssuedCertificate {
  const serial = ++lastSerial;
  // localhost, 127.0.0.1 and ::1.
  const names = sequence(
    der(0x82, Buffer.from('localhost')),
    der(0x87, Buffer.from([127, 0, 0, 1])),
    der(0x87, Buffer.concat([Buffer.alloc(15), Buffer.from([1])])),
  );
  const extensions = sequence(
    extension(0x13, true, sequence(...(authority ? [der(0x01, Buffer.from([0xff]))] : []))),
    extension(0x11, false, names),
  );
  const tbs = sequence(
    der(0xa0, der(0x02, Buffer.from([2]))),
    serialNumber(serial),
    ecdsaWithSha256,
    commonName(issuer?.name ?? name),
    sequence(PAST, expired ? PAST : FUTURE),
    commonName(name),
    createPublicKey(privateKey).export({ type: 'spki', format: 'der' }),
    der(0xa3, extensions),
  );
  const signature = sign('sha256', tbs, issuer?.key ?? privateKey);
  return {
    name,
    serial,
    key: privateKey,
    certPem: pem('CERTIFICATE', sequence(tbs, ecdsaWithSha256, bits(signature))),
    keyPem: privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
  };
}

/** A certificate revocation list in PEM format. */
export function revoke(issuer: IssuedCertificate, revoked: readonly { serial: number }[]): string {
  const entries = revoked.map(({ serial }) => sequence(serialNumber(serial), PAST));
  const list = entries.length === 0 ? [] : [sequence(...entries)];
  const tbs = sequence(ecdsaWithSha256, commonName(issuer.name), PAST, FUTURE, ...list);
  return pem('X509 CRL', sequence(tbs, ecdsaWithSha256, bits(sign('sha256', tbs, issuer.key))));
}

/** Settings for mutual TLS with the files `cert`, `key` and `ca`. */
export const tlsFiles = (changes: Partial<TlsFiles> = {}): TlsFiles => ({
  certFile: 'cert',
  keyFile: 'key',
  trustedCaFile: 'ca',
  clientCertAuth: true,
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.3',
  cipherSuites: [],
  ...changes,
});
