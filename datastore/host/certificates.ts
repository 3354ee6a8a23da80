/** Creates CAs and certificates, for the operator and for `edgestore site`. The keys are ECDSA P-256. */
import type { webcrypto } from 'node:crypto';
import { isIP } from 'node:net';

export interface KeyPair {
  readonly certPem: string;
  /** PKCS #8. */
  readonly keyPem: string;
}

export interface Validity {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface CertificateSubject {
  readonly name: string;
  /** Kubernetes takes it for the group of the user. */
  readonly organization?: string;
  /** DNS names, which may have wildcards, and IP addresses. Without any, it is for clients only. */
  readonly hosts: readonly string[];
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

// Loaded with the first certificate, because it takes 20 MB of memory.
const library = () => import('@peculiar/x509');

const pem = (label: string, der: ArrayBuffer): string =>
  `-----BEGIN ${label}-----\n${Buffer.from(der)
    .toString('base64')
    .match(/.{1,64}/g)
    ?.join('\n')}\n-----END ${label}-----\n`;
const keyPem = async (key: webcrypto.CryptoKey): Promise<string> =>
  pem('PRIVATE KEY', await crypto.subtle.exportKey('pkcs8', key));
const serial = (): string => `01${Buffer.from(crypto.getRandomValues(new Uint8Array(15))).toString('hex')}`;
const generate = (): Promise<webcrypto.CryptoKeyPair> =>
  crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);

/** Creates a self-signed CA. */
export async function createCa(name: string, { fromMs, untilMs }: Validity): Promise<KeyPair> {
  const x509 = await library();
  const keys = await generate();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: serial(),
    name: [{ CN: [name] }],
    notBefore: new Date(fromMs),
    notAfter: new Date(untilMs),
    signingAlgorithm: ALGORITHM,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certPem: `${certificate.toString('pem')}\n`, keyPem: await keyPem(keys.privateKey) };
}

/**
 * An IPv6 address in hexadecimal. The library encodes `::ffff:192.0.2.1` wrongly, and the certificate would
 * be replaced again and again.
 */
const plainAddress = (address: string): string =>
  address.includes(':') ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;

/** Issues a certificate with a new key. It expires no later than the CA. */
export async function createCertificate(
  ca: KeyPair,
  subject: CertificateSubject,
  validity: Validity,
): Promise<KeyPair> {
  const keys = await generate();
  const publicKey = new Uint8Array(await crypto.subtle.exportKey('spki', keys.publicKey));
  return { certPem: await certify(ca, subject, validity, publicKey), keyPem: await keyPem(keys.privateKey) };
}

/** The same for a key that its holder has made. @param spki its public part @returns PEM */
export async function certify(
  ca: KeyPair,
  { name, organization, hosts }: CertificateSubject,
  { fromMs, untilMs }: Validity,
  spki: Uint8Array,
): Promise<string> {
  const isServer = hosts.length > 0;
  const names = hosts.map((host) =>
    isIP(host) === 0
      ? { type: 'dns' as const, value: host }
      : { type: 'ip' as const, value: plainAddress(host) },
  );
  const x509 = await library();
  const issuer = new x509.X509Certificate(ca.certPem);
  const der = Buffer.from(ca.keyPem.replace(/-----[^-]+-----|\s/g, ''), 'base64');
  const signingKey = await crypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']);
  const publicKey = new x509.PublicKey(new Uint8Array(spki));
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: serial(),
    subject: [...(organization === undefined ? [] : [{ O: [organization] }]), { CN: [name] }],
    issuer: issuer.subjectName,
    notBefore: new Date(fromMs),
    notAfter: new Date(Math.min(untilMs, issuer.notAfter.getTime())),
    signingAlgorithm: ALGORITHM,
    publicKey,
    signingKey,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([
        ...(isServer ? [x509.ExtendedKeyUsage.serverAuth] : []),
        x509.ExtendedKeyUsage.clientAuth,
      ]),
      ...(isServer ? [new x509.SubjectAlternativeNameExtension(names)] : []),
      await x509.AuthorityKeyIdentifierExtension.create(await issuer.publicKey.export()),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
  });
  return `${certificate.toString('pem')}\n`;
}
