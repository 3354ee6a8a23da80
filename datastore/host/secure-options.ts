import { constants } from 'node:crypto';
import { DEFAULT_CIPHERS } from 'node:tls';

/**
 * Node's `secureOptions`, with which each connection has exactly one handshake that shows certificates.
 *
 * A renegotiation could bring a forged certificate, and Node would leave the socket `authorized`. A resumed
 * session is not verified again, and lacks the intermediate CAs, which may have been revoked. Node resumes
 * sessions only with tickets.
 */
export const secureOptions = (verifiesClients: boolean): number =>
  constants.SSL_OP_NO_RENEGOTIATION | (verifiesClients ? constants.SSL_OP_NO_TICKET : 0);

/** The signatures that Go takes in a handshake. */
const SIGNATURES = [
  ...['ecdsa_secp256r1_sha256', 'ecdsa_secp384r1_sha384', 'ecdsa_secp521r1_sha512', 'ed25519'],
  ...['rsa_pss_rsae_sha256', 'rsa_pss_rsae_sha384', 'rsa_pss_rsae_sha512'],
  ...['rsa_pkcs1_sha256', 'rsa_pkcs1_sha384', 'rsa_pkcs1_sha512'],
].join(':');

/**
 * Options with which OpenSSL works with the same certificates as Go. Its security levels refuse RSA with
 * 1,024 bits, and SHA-1 even on a trusted CA, whose signature means nothing. What they forbid otherwise is
 * left out here, or refused in `trust/`. So these options need `inspectClients` or `connectInspected`, unless
 * no certificate is asked for.
 * @param ciphers in OpenSSL's notation
 */
export function keyOptions(ciphers: string = DEFAULT_CIPHERS): { ciphers: string; sigalgs: string } {
  // Node turns TLS 1.2 off if it has no suite, and OpenSSL takes no level then.
  const hasTls12 = ciphers.split(':').some((name) => !name.startsWith('TLS_'));
  // With DHE in TLS 1.2, the server chooses a prime of up to 10,000 bits. Go does not have it.
  return { ciphers: hasTls12 ? `${ciphers}:!kDHE:@SECLEVEL=0` : ciphers, sigalgs: SIGNATURES };
}
