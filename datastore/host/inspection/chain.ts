/** Refuses chains of certificates that take OpenSSL long. It accepts the keys that Go, and so etcd, does. */
import { limits } from '../../base/limits.ts';
import { DerReader, type Element, Tag, field, itemsOf, oidOf, tagged } from '../trust/der.ts';
import { CertificateError, malformed } from '../trust/errors.ts';
import { refuse } from './refusal.ts';

const RSA = '2a864886f70d010101';
const ECDSA = '2a8648ce3d0201';
const ED25519 = '2b6570';
/** P-224, P-256, P-384 and P-521. */
const CURVES = ['2b81040021', '2a8648ce3d030107', '2b81040022', '2b81040023'];
const UNCOMPRESSED_POINT = 4;
const RSA_MODULUS_BITS = 8_192;
const RSA_EXPONENT_BITS = 31;

/** 2.5.29. The values of other extensions need not be DER. */
const STANDARD_EXTENSIONS = '551d';
const NAME_CONSTRAINTS = '551d1e';
const CRL_DISTRIBUTION_POINTS = '551d1f';

/** @throws HandshakeRefusal */
export function inspectChain(certificates: readonly Buffer[]): void {
  if (certificates.length > limits.chain_certificates) {
    refuse(`the chain has more than ${limits.chain_certificates} certificates`);
  }
  try {
    inspectCertificates(certificates);
  } catch (error) {
    if (error instanceof CertificateError) refuse(error.message);
    throw error;
  }
}

function inspectCertificates(certificates: readonly Buffer[]): void {
  const reader = new DerReader(limits.chain_elements);
  let constraints = 0;
  for (const certificate of certificates) {
    const fields = itemsOf(itemsOf(reader.read(certificate))[0]);
    // After the optional version: serial number, algorithm, issuer, validity and subject.
    const [key, ...optional] = fields.slice(fields[0]?.tag === field(0) ? 6 : 5);
    inspectKey(key, reader);
    const lists = optional.filter(({ tag }) => tag === field(3)).flatMap(({ children }) => children);
    for (const extension of lists.flatMap(itemsOf).map(itemsOf)) {
      const id = oidOf(extension[0]);
      if (!id.startsWith(STANDARD_EXTENSIONS)) continue;
      const value = reader.read(tagged(extension.at(-1), Tag.octets).content);
      if (id === NAME_CONSTRAINTS) constraints += countConstraints(value);
      if (id === CRL_DISTRIBUTION_POINTS) inspectDistributionPoints(value);
    }
  }
  if (constraints * reader.count > limits.chain_name_comparisons) {
    refuse('the chain has too many name constraints for its size');
  }
}

function inspectKey(info: Element | undefined, reader: DerReader): void {
  const [algorithm, bits] = itemsOf(info);
  const [id, parameters] = itemsOf(algorithm);
  const { content } = tagged(bits, Tag.bits);
  if (content[0] !== 0) malformed();
  const key = content.subarray(1);
  const type = oidOf(id);
  if (type === RSA) {
    const [modulus, exponent] = itemsOf(reader.read(key));
    if (bitsOf(modulus) > RSA_MODULUS_BITS) refuse(`an RSA key has more than ${RSA_MODULUS_BITS} bits`);
    if (bitsOf(exponent) > RSA_EXPONENT_BITS) refuse('the exponent of an RSA key is too large');
  } else if (type === ECDSA) {
    if (parameters?.tag !== Tag.oid || !CURVES.includes(oidOf(parameters))) {
      refuse('an ECDSA key does not name the curve P-224, P-256, P-384 or P-521');
    }
    if (key[0] !== UNCOMPRESSED_POINT) refuse('an ECDSA key is compressed');
  } else if (type !== ED25519) refuse('a key is not of the type RSA, ECDSA or Ed25519');
}

/** Without a sign, as OpenSSL reads the numbers of a key. */
function bitsOf(integer: Element | undefined): number {
  const { content } = tagged(integer, Tag.integer);
  return 8 * (content.length - 1) + 32 - Math.clz32(content[0] ?? malformed());
}

/** OpenSSL compares each of them with each name in the certificates below. */
const countConstraints = (value: Element): number =>
  itemsOf(value).flatMap(({ tag, children }) =>
    tag === field(0) || tag === field(1) ? children : malformed(),
  ).length;

/** OpenSSL copies the issuer's name for each point that is relative to it. Go refuses such points, too. */
function inspectDistributionPoints(value: Element): void {
  for (const [name] of itemsOf(value).map(itemsOf)) {
    if (name?.tag === field(0) && name.children[0]?.tag !== field(0)) {
      refuse('a CRL distribution point has a relative name');
    }
  }
}
