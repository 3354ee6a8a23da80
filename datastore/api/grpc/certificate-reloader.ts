/**
 * Reads certificates from files, and reads them again when they change: cert-manager renews them in place.
 */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { type TLSSocket, type TlsOptions, createSecureContext } from 'node:tls';
import type { TlsFiles } from '../../config/tls.ts';
import type { Clock, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { secureOptions } from '../../host/secure-options.ts';
import { rejectionOf, revokedSerials } from './certificate-check.ts';

export type ReadFile = (path: string) => Promise<Buffer>;

/** How often the files are checked for changes. */
const pollMs = 10_000;

export class CertificateReloader {
  readonly #paths: TlsFiles;
  readonly #readFile: ReadFile;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #listeners = new Set<() => void>();
  #current: TlsOptions = {};
  #authorities: readonly X509Certificate[] = [];
  #revocationList: Buffer | null = null;
  #revoked: ReadonlySet<bigint> = new Set();
  #lastRejection = '';
  #timer: Timer | null = null;

  private constructor(paths: TlsFiles, readFile: ReadFile, clock: Clock, log: Logger) {
    this.#paths = paths;
    this.#readFile = readFile;
    this.#clock = clock;
    this.#log = log;
  }

  /** Reads the files; rejects if one is missing or invalid. */
  static async open(
    paths: TlsFiles,
    readFile: ReadFile,
    clock: Clock,
    log: Logger,
  ): Promise<CertificateReloader> {
    const certificates = new CertificateReloader(paths, readFile, clock, log);
    await certificates.#loadRevocations();
    certificates.#use(await certificates.#load());
    certificates.#poll();
    return certificates;
  }

  options(): TlsOptions {
    return this.#current;
  }

  /** Whether the certificate of the other side is accepted. It has been verified already. */
  accepts(socket: TLSSocket): boolean {
    const { allowedCommonNames = [], allowedHostnames = [] } = this.#paths;
    const reason = rejectionOf(socket, {
      commonNames: allowedCommonNames,
      hostnames: allowedHostnames,
      revoked: this.#revoked,
      authorities: this.#authorities,
    });
    if (reason === null) return true;
    // The same client may try again and again.
    const level = reason === this.#lastRejection ? 'debug' : 'warn';
    this.#lastRejection = reason;
    this.#log[level]('rejected a certificate', { remote: socket.remoteAddress, reason });
    return false;
  }

  /** Calls `fn` after each change. Returns a function that removes the listener. */
  onChange(fn: () => void): () => void {
    this.#listeners.add(fn);
    return () => this.#listeners.delete(fn);
  }

  /** Checks the files now. If one is invalid, or key and certificate do not match, nothing changes. */
  async reload(): Promise<void> {
    try {
      await this.#loadRevocations();
      const next = await this.#load();
      if (same(next, this.#current)) return;
      this.#use(next);
      for (const fn of this.#listeners) fn();
      this.#log.info('certificates reloaded');
    } catch (error) {
      this.#log.warn('certificates cannot be reloaded, keeping the old ones', {
        error: (error as Error).message,
      });
    }
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#listeners.clear();
  }

  /** @throws if the files cannot be used */
  #use(next: TlsOptions): void {
    checkFiles(next, this.#paths);
    if (next.ca !== undefined)
      this.#authorities = parseAuthorities(String(next.ca), this.#paths.trustedCaFile);
    this.#current = next;
  }

  async #load(): Promise<TlsOptions> {
    const { certFile, keyFile, trustedCaFile, clientCertAuth, minVersion, maxVersion, cipherSuites } =
      this.#paths;
    const [cert, key, ca] = await Promise.all([
      this.#readFile(certFile),
      this.#readFile(keyFile),
      trustedCaFile === '' ? undefined : this.#readFile(trustedCaFile),
    ]);
    // As etcd: a client certificate is required with --client-cert-auth, and whenever a CA is configured.
    const verify = clientCertAuth || ca !== undefined;
    const suites = cipherSuites.length === 0 ? {} : { ciphers: cipherSuites.join(':') };
    return {
      cert,
      key,
      minVersion,
      maxVersion,
      requestCert: verify,
      rejectUnauthorized: verify,
      secureOptions: secureOptions(verify),
      ...suites,
      ...(ca === undefined ? {} : { ca }),
    };
  }

  async #loadRevocations(): Promise<void> {
    const { crlFile = '' } = this.#paths;
    if (crlFile === '') return;
    const list = await this.#readFile(crlFile);
    if (this.#revocationList?.equals(list) === true) return;
    this.#revoked = await revokedSerials(list).catch((error: Error) => {
      throw new Error(`${crlFile} is not a certificate revocation list: ${error.message}`);
    });
    this.#revocationList = list;
  }

  #poll(): void {
    this.#timer = this.#clock.after(pollMs, () => {
      void this.reload().finally(() => {
        if (this.#timer !== null) this.#poll();
      });
    });
  }
}

/** @throws if the files cannot be used. Node accepts some with which every handshake would fail. */
function checkFiles(options: TlsOptions, { certFile, keyFile }: TlsFiles): void {
  createSecureContext(options);
  // OpenSSL compares a key only with a certificate for the same kind of key.
  if (!new X509Certificate(String(options.cert)).checkPrivateKey(createPrivateKey(options.key as Buffer)))
    throw new Error(`${keyFile} is not the key of ${certFile}`);
}

/** Node silently stops at the first damaged certificate, and trusts the public CAs if the text is empty. */
function parseAuthorities(text: string, path: string): X509Certificate[] {
  const starts = [...text.matchAll(/^\uFEFF?-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----/gm)];
  if (starts.length === 0) throw new Error(`${path} contains no certificate in PEM format`);
  return starts.map(({ index }, i) => {
    try {
      return new X509Certificate(text.slice(index, starts[i + 1]?.index));
    } catch (cause) {
      throw new Error(`certificate ${i + 1} in ${path} is damaged or incomplete`, { cause });
    }
  });
}

function same(a: TlsOptions, b: TlsOptions): boolean {
  return (['cert', 'key', 'ca'] as const).every((name) => String(a[name]) === String(b[name]));
}
