/** Rejects certificates of clients and peers that the right CA has signed. As in etcd. */
import { X509Certificate } from 'node:crypto';
import { checkServerIdentity } from 'node:tls';
import type { DetailedPeerCertificate, PeerCertificate, TLSSocket } from 'node:tls';
import { certificateChainOf } from '../../host/certificate-chains.ts';

export interface CertificateCheck {
  /** If not empty, a certificate must have one of these common names, */
  readonly commonNames: readonly string[];
  /** … or be valid for one of these host names or IP addresses. */
  readonly hostnames: readonly string[];
  /** Serial numbers. */
  readonly revoked: ReadonlySet<bigint>;
  /** The certificates in the CA file. */
  readonly authorities: readonly X509Certificate[];
}

/** As in Go, the last one counts if a certificate has several. null: there is none. */
export function commonNameOf(certificate: Partial<PeerCertificate> | null): string | null {
  const names: readonly (string | undefined)[] = [certificate?.subject?.CN].flat();
  return names.at(-1) || null;
}

/** Why the certificate that the other side has presented is rejected; null if it is not, or there is none. */
export function rejectionOf(
  socket: TLSSocket,
  { commonNames, hostnames, revoked, authorities }: CertificateCheck,
): string | null {
  if (commonNames.length === 0 && hostnames.length === 0 && revoked.size === 0) return null;
  const own = certificateChainOf(socket);
  if ((own?.serialNumber ?? '') === '') return null;
  const shown = [...chainOf(own)];
  const signed = revoked.size === 0 ? [] : signedChain(shown, authorities);
  for (const { serialNumber } of [...shown, ...(signed ?? [])])
    if (revoked.has(parseSerial(serialNumber))) return `certificate ${serialNumber} is revoked`;
  if (signed === null) return 'the chain of certificates is forged or out of order';
  const commonName = commonNameOf(own) ?? '';
  if (commonNames.length > 0 && !commonNames.includes(commonName))
    return `the common name of the certificate (${commonName}) is not allowed`;
  // As in Go, the common name is not a host name: it is often the name of a user.
  const named = { ...own, subject: { ...own.subject, CN: '' } };
  if (hostnames.length > 0 && !hostnames.some((name) => checkServerIdentity(name, named) === undefined))
    return (
      'client certificate authentication failed: ' +
      `the certificate (${own.subjectaltname ?? commonName}) is not valid for an allowed host name`
    );
  return null;
}

/** Some CAs issue negative serial numbers, which Node shows as `-7F`. */
const parseSerial = (text: string): bigint =>
  text.startsWith('-') ? -BigInt(`0x${text.slice(1)}`) : BigInt(`0x${text}`);

/** From the certificate itself to its root, which has issued itself. */
function* chainOf(certificate: DetailedPeerCertificate): Iterable<DetailedPeerCertificate> {
  for (let at = certificate; ; at = at.issuerCertificate) {
    yield at;
    if (at.issuerCertificate === undefined || at.issuerCertificate === at) return;
  }
}

/**
 * The chain by its signatures; null if they do not lead to the CA file. Node does not show the chain that
 * OpenSSL has verified. It links certificates by their names, so a forged one could hide a revoked CA.
 */
function signedChain(
  shown: readonly PeerCertificate[],
  authorities: readonly X509Certificate[],
): X509Certificate[] | null {
  const chain: X509Certificate[] = [];
  for (const { raw } of shown) {
    const next = new X509Certificate(raw);
    if (chain.length > 0 && !(next.ca && hasSigned(next, chain.at(-1)!))) return null;
    chain.push(next);
    const above = authoritiesAbove(next, authorities);
    if (above.length > 0 || authorities.some((each) => each.raw.equals(raw))) return [...chain, ...above];
  }
  return null;
}

function authoritiesAbove(
  certificate: X509Certificate,
  authorities: readonly X509Certificate[],
): X509Certificate[] {
  const issuer = authorities.find((each) => hasSigned(each, certificate));
  const others = authorities.filter((each) => each !== issuer);
  return issuer === undefined ? [] : [issuer, ...authoritiesAbove(issuer, others)];
}

/** `publicKey` throws if the key is malformed, but then `checkIssued` is false. */
const hasSigned = (issuer: X509Certificate, certificate: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

/**
 * The serial numbers in a file of certificate revocation lists (PEM or DER). As in etcd, neither their
 * issuers nor their dates are checked. Rejects if one is malformed.
 */
export async function revokedSerials(file: Buffer): Promise<ReadonlySet<bigint>> {
  // Loaded only if there is a list, because it takes 20 MB of memory.
  const { X509Crl } = await import('@peculiar/x509');
  const serials = new Set<bigint>();
  for (const list of listsIn(file)) {
    const { nextUpdate, entries } = new X509Crl(list);
    // RFC 5280 requires it, and the library finds no entries in a list without it.
    if (nextUpdate === undefined) throw new Error('it does not say when the next list is due');
    // The library returns the bytes of the integer, in two's complement.
    for (const { serialNumber } of entries)
      serials.add(BigInt.asIntN(4 * serialNumber.length, BigInt(`0x${serialNumber}`)));
  }
  return serials;
}

const DER_SEQUENCE = 0x30;

/** Each CA has a list of its own, and the library ignores everything after the first. */
function listsIn(file: Buffer): Buffer[] {
  const starts = [...file.toString('latin1').matchAll(/-----BEGIN (?:X509 )?CRL-----/g)];
  if (starts.length > 0) return starts.map(({ index }, i) => file.subarray(index, starts[i + 1]?.index));
  if (file[0] === DER_SEQUENCE && derLength(file) < file.length)
    throw new Error('there are bytes after its end; several lists must be in PEM format');
  return [file];
}

/** Of the first value, including its tag and length. */
function derLength(der: Buffer): number {
  const first = der.readUInt8(1);
  const count = first - 0x80;
  return count < 0 ? 2 + first : 2 + count + der.readUIntBE(2, count);
}
