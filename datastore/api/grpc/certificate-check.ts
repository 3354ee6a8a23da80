/** Rejects certificates of clients and peers that the right CA has signed. As in etcd. */
import type { PeerCertificate } from 'node:tls';
import type { Holder } from '../../host/trust/holder.ts';
import { hasAltName } from '../../host/trust/names.ts';

export interface CertificateCheck {
  /** If not empty, a certificate must have one of these common names, */
  readonly commonNames: readonly string[];
  /** … or be valid for one of these host names or IP addresses. */
  readonly hostnames: readonly string[];
  /** Serial numbers. */
  readonly revoked: ReadonlySet<bigint>;
}

/** As in Go, the last one counts if a certificate has several. null: there is none. */
export function commonNameOf(certificate: Partial<PeerCertificate> | null): string | null {
  const names: readonly (string | undefined)[] = [certificate?.subject?.CN].flat();
  return names.at(-1) || null;
}

/** Why the holder of a valid certificate is rejected; null if it is not. */
export function rejectionOf(
  { commonName, names, serials }: Holder,
  { commonNames, hostnames, revoked }: CertificateCheck,
): string | null {
  const serial = serials.find((each) => revoked.has(each));
  if (serial !== undefined) return `certificate ${serial.toString(16).toUpperCase()} is revoked`;
  if (commonNames.length > 0 && !commonNames.includes(commonName))
    return `the common name of the certificate (${commonName}) is not allowed`;
  // As in Go, the common name is not a host name: it is often the name of a user.
  if (hostnames.length === 0 || hostnames.some((name) => hasAltName(names, name))) return null;
  const own = [...names.dns, ...names.ip].join(', ') || commonName;
  return (
    'client certificate authentication failed: ' +
    `the certificate (${own}) is not valid for an allowed host name`
  );
}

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
