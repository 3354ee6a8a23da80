/** Why a certificate is not accepted. The texts are those of Go, for which etcd's runbooks search. */
export class CertificateError extends Error {
  /** OpenSSL's name for the cause. A replica tells it to the peer that it rejects. */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

export function malformed(why = 'a certificate is malformed'): never {
  throw new CertificateError('CERT_REJECTED', why);
}
