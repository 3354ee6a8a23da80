/**
 * Issues certificates: a CA for each port of an EdgeStore, and one certificate for all its replicas. The keys
 * are ECDSA P-256.
 */
import { X509Certificate } from 'node:crypto';
import {
  createCa,
  createCertificate,
  type KeyPair,
  type Validity,
} from '../../datastore/host/certificates.ts';
import { isIpAddress } from '../desired/names.ts';
import { CA_DAYS, CERTIFICATE_DAYS } from '../limits.ts';

const DAY_MS = 86_400_000;
/** Certificates are valid from some minutes ago, since clocks differ. */
const BACKDATE_MS = 300_000;

const validity = (nowMs: number, days: number): Validity => ({
  fromMs: nowMs - BACKDATE_MS,
  untilMs: nowMs + days * DAY_MS,
});

/** Creates a self-signed CA. */
export const makeCa = (name: string, nowMs: number): Promise<KeyPair> =>
  createCa(name, validity(nowMs, CA_DAYS));

/**
 * Issues a certificate for servers and clients.
 * @param hosts DNS names, which may have wildcards, and IP addresses
 */
export function issue(ca: KeyPair, name: string, hosts: readonly string[], nowMs: number): Promise<KeyPair> {
  return createCertificate(
    ca,
    { name, hosts: [...hosts, '127.0.0.1', '::1'] },
    validity(nowMs, CERTIFICATE_DAYS),
  );
}

/** Issues a certificate that is for clients only. */
export const issueForClient = (ca: KeyPair, name: string, nowMs: number): Promise<KeyPair> =>
  createCertificate(ca, { name, hosts: [] }, validity(nowMs, CERTIFICATE_DAYS));

/** When a certificate expires; null if it is unreadable. */
export function expiryMs(certPem: string): number | null {
  try {
    return Date.parse(new X509Certificate(certPem).validTo);
  } catch {
    return null;
  }
}

/**
 * Why a certificate must be replaced; null if it is valid. @param share of the validity after which it is
 * renewed
 */
export function renewalReason(
  certPem: string,
  caPem: string,
  hosts: readonly string[],
  nowMs: number,
  share: number,
): string | null {
  let certificate: X509Certificate;
  let ca: X509Certificate;
  try {
    certificate = new X509Certificate(certPem);
    ca = new X509Certificate(caPem);
  } catch {
    return 'the previous certificate was unreadable';
  }
  const [from, to] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  if (nowMs > from + (to - from) * share) return `the previous certificate expires on ${certificate.validTo}`;
  if (!certificate.checkIssued(ca) || !certificate.verify(ca.publicKey))
    return 'the previous certificate was issued by another CA';
  const names = new Set(
    (certificate.subjectAltName ?? '').split(', ').map((name) => name.replace(/^DNS:/, '')),
  );
  const missing = hosts.find((host) =>
    isIpAddress(host) ? certificate.checkIP(host) === undefined : !names.has(host),
  );
  return missing === undefined ? null : `the previous certificate was not valid for ${missing}`;
}
