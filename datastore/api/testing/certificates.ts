/** Issues certificates for tests: X.509 in DER. */
import { type KeyObject, constants, createPublicKey, generateKeyPairSync, sign } from 'node:crypto';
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
export const oid = (...bytes: number[]) => der(0x06, Buffer.from(bytes));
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

export const time = (text: string) => der(0x17, Buffer.from(text));
const [PAST, FUTURE] = [time('200101000000Z'), time('491231235959Z')];
const serialNumber = (serial: number) => der(0x02, Buffer.from([1, serial >> 8, serial & 255]));

let lastSerial = 0;

export interface CertificateOptions {
  readonly authority?: boolean;
  readonly expired?: boolean;
  /** Default: ECDSA P-256. */
  readonly privateKey?: KeyObject;
  /** In DER. They replace the basic constraints and the names. null: version 1. */
  readonly extensions?: readonly Buffer[] | null;
  readonly validFrom?: Buffer;
  readonly serialNumber?: Buffer;
  /** How the issuer signs. Default: with SHA-256. */
  readonly signature?: 'sha1' | 'pss';
}

export const basicConstraints = (authority: boolean, pathLength?: number): Buffer =>
  extension(
    0x13,
    true,
    sequence(
      ...(authority ? [der(0x01, Buffer.of(0xff))] : []),
      ...(pathLength === undefined ? [] : [der(0x02, Buffer.of(pathLength))]),
    ),
  );

/** localhost, 127.0.0.1 and ::1. */
export const localNames = extension(
  0x11,
  false,
  sequence(
    der(0x82, Buffer.from('localhost')),
    der(0x87, Buffer.from([127, 0, 0, 1])),
    der(0x87, Buffer.concat([Buffer.alloc(15), Buffer.from([1])])),
  ),
);

function algorithmOf(
  { asymmetricKeyType: type }: KeyObject,
  signature: CertificateOptions['signature'],
): Buffer {
  if (type === 'ed25519') return sequence(oid(0x2b, 0x65, 0x70));
  if (type === 'ec')
    return signature === 'sha1' ? sequence(oid(0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 1)) : ecdsaWithSha256;
  const pkcs1 = (last: number) => oid(0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, last);
  if (signature !== 'pss') return sequence(pkcs1(signature === 'sha1' ? 5 : 11), der(0x05));
  const hash = sequence(oid(0x60, 0x86, 0x48, 1, 0x65, 3, 4, 2, 1), der(0x05));
  const salt = der(0x02, Buffer.of(32));
  return sequence(pkcs1(10), sequence(der(0xa0, hash), der(0xa1, sequence(pkcs1(8), hash)), der(0xa2, salt)));
}

/** @param issuer absent: a self-signed certificate that can issue others */
export function certificate(
  name: string,
  issuer?: IssuedCertificate,
  options: CertificateOptions = {},
): IssuedCertificate {
  const serial = ++lastSerial;
  const {
    authority = issuer === undefined,
    privateKey = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey,
    extensions = [basicConstraints(authority), localNames],
  } = options;
  const key = issuer?.key ?? privateKey;
  const algorithm = algorithmOf(key, options.signature);
  const tbs = sequence(
    ...(extensions === null ? [] : [der(0xa0, der(0x02, Buffer.from([2])))]),
    options.serialNumber ?? serialNumber(serial),
    algorithm,
    commonName(issuer?.name ?? name),
    sequence(options.validFrom ?? PAST, options.expired === true ? PAST : FUTURE),
    commonName(name),
    createPublicKey(privateKey).export({ type: 'spki', format: 'der' }),
    ...(extensions === null ? [] : [der(0xa3, sequence(...extensions))]),
  );
  const hash = key.asymmetricKeyType === 'ed25519' ? null : options.signature === 'sha1' ? 'sha1' : 'sha256';
  const padding =
    options.signature === 'pss' ? { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 } : {};
  return {
    name,
    serial,
    key: privateKey,
    certPem: pem('CERTIFICATE', sequence(tbs, algorithm, bits(sign(hash, tbs, { key, ...padding })))),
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
