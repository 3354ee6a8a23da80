/**
 * Finds out why others will reject a replica's certificate, or it theirs, although its files can be read.
 * That does not stop the start, as in etcd: the clock may still be wrong, or a renewal be on its way.
 */
import type { TlsFiles } from '../../config/tls.ts';
import { inspectChain } from '../../host/inspection/chain.ts';
import type { Certificate } from '../../host/trust/certificate.ts';
import type { Identity } from '../../host/trust/pem.ts';
import { type Expectation, timeProblem, usageProblem, verifyChain } from '../../host/trust/verify.ts';

/** What a certificate is shown for. */
export interface CertificateUse {
  readonly usages: readonly Expectation['usage'][];
  /** Peers usually have the same CA file as this replica. Clients often trust another CA than their own. */
  readonly isForPeers: boolean;
}

export interface CertificateProblem {
  readonly file: string;
  readonly reason: string;
  /** Nobody who verifies certificates can connect. */
  readonly rejectsAll: boolean;
}

export interface LoadedCertificates {
  readonly chain: Identity['chain'];
  /** null: there is no CA file. */
  readonly authorities: readonly Certificate[] | null;
}

export function certificateProblems(
  loaded: LoadedCertificates,
  files: TlsFiles,
  use: CertificateUse,
  nowMs: number,
): CertificateProblem[] {
  const problems: CertificateProblem[] = [];
  // Nobody verifies a generated certificate.
  const own = files.selfSigned === undefined ? ownProblem(loaded, files, use, nowMs) : null;
  if (own !== null) problems.push({ file: files.certFile, ...own });
  const reasons = (loaded.authorities ?? []).map(
    (authority) => timeProblem(authority, nowMs) ?? usageProblem(authority, 'client'),
  );
  if (reasons.length > 0 && reasons.every((reason) => reason !== null))
    problems.push({ file: files.trustedCaFile, reason: reasons[0]!.message, rejectsAll: true });
  return problems;
}

function ownProblem(
  { chain, authorities }: LoadedCertificates,
  { maxVersion }: TlsFiles,
  { usages, isForPeers }: CertificateUse,
  nowMs: number,
): Omit<CertificateProblem, 'file'> | null {
  const [own] = chain;
  const error = timeProblem(own, nowMs) ?? usages.map((usage) => usageProblem(own, usage)).find(Boolean);
  if (error) return { reason: error.message, rejectsAll: true };
  const isEcdsa = own.x509.publicKey.asymmetricKeyType === 'ec';
  if (isEcdsa && !own.keyMaySignHandshakes && usages.includes('server'))
    return {
      reason: `${own.label} lacks the key usage digitalSignature, so its ECDSA key works only with TLS 1.3`,
      rejectsAll: maxVersion === 'TLSv1.2',
    };
  if (!isForPeers) {
    if (own.hasSecureSignature || own.issuer.equals(own.subject)) return null;
    return { reason: `${own.label} is signed with an insecure algorithm, such as SHA-1`, rejectsAll: false };
  }
  try {
    inspectChain(chain.map(({ der }) => der));
    if (authorities !== null) for (const usage of usages) verifyChain(chain, { usage, authorities }, nowMs);
    return null;
  } catch (cause) {
    return {
      reason: `peers with the same CA file will reject it: ${(cause as Error).message}`,
      rejectsAll: false,
    };
  }
}
