/**
 * Verifies a chain of certificates by the rules of Go's crypto/x509, and so of etcd. Those of OpenSSL differ:
 * it trusts only self-signed CAs, takes a certificate with its CA's subject for self-signed, and wants key
 * usages that Go ignores. e2e/compatibility/chains compares the verdicts with those of Go.
 */
import type { Certificate } from './certificate.ts';
import { CertificateError } from './errors.ts';
import { Extension } from './extensions.ts';
import { forbiddenName, hasAltName, namesHost, withCommonName } from './names.ts';
import { arePoliciesValid } from './policies.ts';

export interface Expectation {
  /** The role of the certificate's holder. */
  readonly usage: 'client' | 'server';
  /** Each of them is trusted, whoever has signed it. */
  readonly authorities: readonly Certificate[];
  /** A name or address that the certificate must be valid for. */
  readonly host?: string;
}

/** From the holder's certificate to a trusted one, which may be the same. */
type Chain = readonly [Certificate, ...Certificate[]];

const EXTENDED_USAGES = { server: '2b06010505070301', client: '2b06010505070302', any: '551d2500' } as const;
const RSA_BITS_MIN = 1_024;
/** As in Go. */
const SIGNATURE_CHECKS_MAX = 100;

/**
 * @param presented the holder's certificate, and then others in any order
 * @returns a valid chain
 * @throws CertificateError if there is none
 */
export function verifyChain(presented: Chain, expected: Expectation, nowMs: number): Chain {
  const [own] = presented;
  const malformed = presented.map(formProblem).find((each) => each !== null);
  if (malformed !== undefined) throw malformed;
  let problem: CertificateError | null = null;
  for (const chain of signedChains(presented, expected.authorities)) {
    const next = chainProblem(chain, expected, nowMs);
    if (next === null) return chain;
    problem ??= next;
  }
  throw (
    problem ??
    timeProblem(own, nowMs) ??
    new CertificateError('UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'x509: certificate signed by unknown authority')
  );
}

const altNamesOf = ({ extensions }: Certificate): Buffer =>
  extensions.get(Extension.altNames)?.value ?? Buffer.alloc(0);

/** Nobody may be in a chain twice, as CAs that have signed each other could. */
const isSameParty = (a: Certificate, b: Certificate): boolean =>
  a.subject.equals(b.subject) && a.key.equals(b.key) && altNamesOf(a).equals(altNamesOf(b));

/** It begins at the trusted end, so that no signature is checked with a key that a stranger has made up. */
function* signedChains([own, ...others]: Chain, authorities: readonly Certificate[]): Generator<Chain> {
  if (authorities.some(({ der }) => der.equals(own.der))) return yield [own];
  let checks = 0;
  const signs = (chain: Chain, certificate: Certificate): boolean =>
    certificate.issuer.equals(chain[0].subject) &&
    !chain.some((each) => isSameParty(each, certificate)) &&
    ++checks <= SIGNATURE_CHECKS_MAX &&
    hasSigned(chain[0], certificate);
  function* below(chain: Chain): Generator<Chain> {
    if (signs(chain, own)) yield [own, ...chain];
    for (const next of others) if (signs(chain, next)) yield* below([next, ...chain]);
  }
  for (const authority of authorities) yield* below([authority]);
}

/** The trusted CAs from the issuer of a certificate upwards, whether they are valid or not. */
export function authoritiesAbove(
  certificate: Certificate,
  authorities: readonly Certificate[],
): Certificate[] {
  const others = authorities.filter(({ der }) => !der.equals(certificate.der));
  // A CA may have been renewed with the same key.
  const [issuer] = others
    .filter((each) => hasSigned(each, certificate))
    .sort((a, b) => b.validUntilMs - a.validUntilMs);
  return issuer === undefined ? [] : [issuer, ...authoritiesAbove(issuer, others)];
}

function hasSigned(issuer: Certificate, certificate: Certificate): boolean {
  try {
    return certificate.issuer.equals(issuer.subject) && certificate.x509.verify(issuer.x509.publicKey);
  } catch {
    // OpenSSL cannot read one of them.
    return false;
  }
}

function chainProblem(chain: Chain, { usage, host }: Expectation, nowMs: number): CertificateError | null {
  for (const [depth, certificate] of chain.entries()) {
    const isTrusted = depth === chain.length - 1;
    const problem =
      timeProblem(certificate, nowMs) ??
      usageProblem(certificate, usage) ??
      strengthProblem(certificate, isTrusted) ??
      (depth === 0 ? null : issuerProblem(certificate, chain.slice(0, depth), isTrusted, host));
    if (problem !== null) return problem;
  }
  if (!arePoliciesValid(chain))
    return new CertificateError('NO_EXPLICIT_POLICY', 'x509: the chain has invalid policies');
  if (host === undefined || namesHost(chain[0], host)) return null;
  const { dns, ip } = chain[0].names;
  const names = [...dns, ...ip].map((name) => JSON.stringify(name)).join(', ') || 'no names';
  return new CertificateError(
    'ERR_TLS_CERT_ALTNAME_INVALID',
    `x509: certificate is valid for ${names}, not ${host}`,
  );
}

export function timeProblem(certificate: Certificate, nowMs: number): CertificateError | null {
  const { label, validFromMs, validUntilMs } = certificate;
  const error = (code: string, limit: string, timeMs: number): CertificateError =>
    new CertificateError(
      code,
      'x509: certificate has expired or is not yet valid: ' +
        `${label} is valid ${limit} ${new Date(timeMs).toISOString()}`,
    );
  if (nowMs < validFromMs) return error('CERT_NOT_YET_VALID', 'from', validFromMs);
  return nowMs > validUntilMs ? error('CERT_HAS_EXPIRED', 'until', validUntilMs) : null;
}

const formProblem = ({ malformedExtension, label }: Certificate): CertificateError | null =>
  malformedExtension === undefined
    ? null
    : new CertificateError(
        'INVALID_EXTENSION',
        `x509: malformed extension ${malformedExtension} in ${label}`,
      );

/** The extended usages of a CA limit those of all certificates below it. */
export function usageProblem(certificate: Certificate, usage: Expectation['usage']): CertificateError | null {
  const { extendedUsages, hasUnknownCriticalExtension, label } = certificate;
  if (hasUnknownCriticalExtension)
    return new CertificateError(
      'UNHANDLED_CRITICAL_EXTENSION',
      `x509: unhandled critical extension in ${label}`,
    );
  const permits = (id: string): boolean => id === EXTENDED_USAGES[usage] || id === EXTENDED_USAGES.any;
  if (extendedUsages.length === 0 || extendedUsages.some(permits)) return formProblem(certificate);
  return new CertificateError(
    'INVALID_PURPOSE',
    `x509: certificate specifies an incompatible key usage: ${label} lacks ${usage}Auth`,
  );
}

/** Nothing depends on the signature of a trusted certificate. */
function strengthProblem(certificate: Certificate, isTrusted: boolean): CertificateError | null {
  const { label, hasSecureSignature, x509 } = certificate;
  if (!isTrusted && !hasSecureSignature)
    return new CertificateError(
      'CA_MD_TOO_WEAK',
      `x509: insecure algorithm: ${label} is not signed with SHA-256, SHA-384, SHA-512 or Ed25519`,
    );
  const { modulusLength = RSA_BITS_MIN } = x509.publicKey.asymmetricKeyDetails ?? {};
  if (modulusLength >= RSA_BITS_MIN) return null;
  return new CertificateError('KEY_TOO_SMALL', `x509: the key of ${label} has only ${modulusLength} bits`);
}

/** @param below the certificates that depend on `issuer`, the holder's first */
function issuerProblem(
  issuer: Certificate,
  below: readonly Certificate[],
  isTrusted: boolean,
  host: string | undefined,
): CertificateError | null {
  const { label, constraints } = issuer;
  if (!(issuer.isCa || (issuer.isVersion1 && isTrusted)) || !issuer.keyMaySignCertificates)
    return new CertificateError('INVALID_CA', `x509: ${label} is not authorized to sign other certificates`);
  if (below.length - 1 > issuer.pathLengthMax)
    return new CertificateError(
      'PATH_LENGTH_EXCEEDED',
      `x509: too many intermediates for path length constraint of ${label}`,
    );
  if (constraints === null) return null;
  const names = below.map((certificate) => certificate.names);
  if (host !== undefined && !hasAltName(names[0]!, host)) names[0] = withCommonName(below[0]!);
  const name = names.map((each) => forbiddenName(each, constraints)).find((each) => each !== undefined);
  if (name === undefined) return null;
  return new CertificateError(
    'PERMITTED_VIOLATION',
    `x509: ${label} is not authorized to sign for the name ${JSON.stringify(name)}`,
  );
}
