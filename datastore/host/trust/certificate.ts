/** The fields of an X.509 certificate (RFC 5280) that decide whether it is valid. Node shows few of them. */
import { X509Certificate } from 'node:crypto';
import { DerReader, type Element, Tag, field, integerOf, isTrue, itemsOf, oidOf, tagged } from './der.ts';
import { malformed } from './errors.ts';
import { Extension, type Extensions, extensionsIn, malformedAmong } from './extensions.ts';
import { type NameConstraints, type Names, constraintsOf, namesOf } from './names.ts';

const COMMON_NAME = '550403';
const KEY_USAGE_DIGITAL_SIGNATURE = 0x80;
const KEY_USAGE_CERT_SIGN = 0x04;

/** RSA and ECDSA with SHA-256, SHA-384 and SHA-512, and Ed25519. */
const SECURE_SIGNATURES = /^(2a864886f70d01010[bcd]|2a8648ce3d04030[234]|2b6570)$/;
const RSA_PSS = '2a864886f70d01010a';
/** The bytes of SHA-256, SHA-384 and SHA-512. */
const HASH_BYTES: Readonly<Record<string, number>> = {
  '608648016503040201': 32,
  '608648016503040202': 48,
  '608648016503040203': 64,
};
const [UTC_TIME, GENERALIZED_TIME, BMP_STRING, UTF8_STRING] = [0x17, 0x18, 0x1e, 0x0c];

export class Certificate {
  readonly der: Buffer;
  readonly serial: bigint;
  /** DER. Names are compared byte by byte. */
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly key: Buffer;
  /** As in Go, the last one counts. Empty: there is none. */
  readonly commonName: string;
  readonly validFromMs: number;
  readonly validUntilMs: number;
  readonly hasSecureSignature: boolean;
  /** Version 1 has no extensions. Such a certificate can be a trusted CA, but no intermediate one. */
  readonly isVersion1: boolean;
  readonly isCa: boolean;
  /** How many intermediate CAs may be below it. */
  readonly pathLengthMax: number;
  readonly keyMaySignCertificates: boolean;
  readonly keyMaySignHandshakes: boolean;
  /** OIDs in hexadecimal. Empty: all. */
  readonly extendedUsages: readonly string[];
  readonly names: Names;
  readonly constraints: NameConstraints | null;
  readonly hasUnknownCriticalExtension: boolean;
  readonly extensions: Extensions;
  /** With one, the certificate is never valid. But it does not make the rest of a CA file unusable. */
  readonly malformedExtension: string | undefined;
  #x509: X509Certificate | undefined;

  /** @throws CertificateError if it is malformed */
  constructor(der: Buffer) {
    const reader = new DerReader();
    const fields = itemsOf(itemsOf(reader.read(der))[0]);
    this.isVersion1 = fields[0]?.tag !== field(0);
    const [serial, algorithm, issuer, validity, subject, key, ...rest] = fields.slice(
      this.isVersion1 ? 0 : 1,
    );
    this.der = der;
    this.serial = integerOf(serial);
    this.hasSecureSignature = isSecure(itemsOf(algorithm));
    this.issuer = tagged(issuer, Tag.sequence).content;
    this.subject = tagged(subject, Tag.sequence).content;
    this.key = tagged(key, Tag.sequence).content;
    this.commonName = commonNameIn(subject);
    this.validFromMs = timeOf(itemsOf(validity)[0]);
    this.validUntilMs = timeOf(itemsOf(validity)[1]);

    const extensions = extensionsIn(rest.find(({ tag }) => tag === field(3)));
    this.extensions = extensions;
    this.malformedExtension = malformedAmong(extensions);
    const valueOf = (id: string): Element | undefined => {
      const bytes = extensions.get(id)?.value;
      return bytes === undefined ? undefined : reader.read(bytes);
    };
    const listOf = (id: string): readonly Element[] => (extensions.has(id) ? itemsOf(valueOf(id)) : []);
    const basic = listOf(Extension.basicConstraints);
    this.isCa = isTrue(basic[0]);
    const pathLength = basic.find(({ tag }) => tag === Tag.integer);
    this.pathLengthMax = pathLength === undefined ? Infinity : Number(integerOf(pathLength));
    const usage = valueOf(Extension.keyUsage);
    const usageBits = usage === undefined ? Buffer.alloc(0) : tagged(usage, Tag.bits).content.subarray(1);
    const permits = (bit: number): boolean =>
      usageBits.every((byte) => byte === 0) || (usageBits[0]! & bit) > 0;
    this.keyMaySignCertificates = permits(KEY_USAGE_CERT_SIGN);
    this.keyMaySignHandshakes = permits(KEY_USAGE_DIGITAL_SIGNATURE);
    this.extendedUsages = listOf(Extension.extendedKeyUsage).map(oidOf);
    this.names = namesOf(listOf(Extension.altNames));
    const constraints = listOf(Extension.nameConstraints);
    this.constraints = constraints.length === 0 ? null : constraintsOf(constraints);
    const isUnderstood = (id: string): boolean => {
      if (id === Extension.altNames) return Object.values(this.names).flat().length > 0;
      if (id === Extension.nameConstraints) return this.constraints?.hasOtherKinds === false;
      return Object.values<string>(Extension).includes(id);
    };
    this.hasUnknownCriticalExtension = [...extensions].some(
      ([id, { isCritical }]) => isCritical && !isUnderstood(id),
    );
  }

  /** For keys and signatures. Parsed when it is needed, which takes far longer than the rest. */
  get x509(): X509Certificate {
    return (this.#x509 ??= new X509Certificate(this.der));
  }

  /** For messages. */
  get label(): string {
    return this.commonName === '' ? 'the certificate' : `the certificate ${JSON.stringify(this.commonName)}`;
  }
}

/** As in Go, the salt of RSA-PSS must be as long as the hash. */
function isSecure([id, parameters]: readonly Element[]): boolean {
  if (oidOf(id) !== RSA_PSS) return SECURE_SIGNATURES.test(oidOf(id));
  const parameter = (number: number) =>
    itemsOf(parameters).find(({ tag }) => tag === field(number))?.children[0];
  const [hash, salt] = [parameter(0), parameter(2)];
  if (hash === undefined || salt === undefined) return false;
  return HASH_BYTES[oidOf(itemsOf(hash)[0])] === Number(integerOf(salt));
}

function commonNameIn(subject: Element | undefined): string {
  const attributes = itemsOf(subject).flatMap(({ children }) => children.map(itemsOf));
  const value = attributes.findLast(([id]) => oidOf(id) === COMMON_NAME)?.[1];
  if (value === undefined) return '';
  if (value.tag !== BMP_STRING) return value.content.toString(value.tag === UTF8_STRING ? 'utf8' : 'latin1');
  return value.content.length % 2 === 0
    ? Buffer.from(value.content).swap16().toString('utf16le')
    : malformed();
}

function timeOf(element: Element | undefined): number {
  let text = element?.content.toString('latin1') ?? '';
  if (element?.tag === UTC_TIME) text = (text < '50' ? '20' : '19') + text;
  else tagged(element, GENERALIZED_TIME);
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-]\d{4})$/.exec(text) ?? malformed();
  const [, year, month, day, hour, minute, second = '00', zone] = parts;
  const timeMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${zone}`);
  return Number.isNaN(timeMs) ? malformed() : timeMs;
}
