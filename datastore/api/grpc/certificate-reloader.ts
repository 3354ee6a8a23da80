/**
 * Reads certificates from files, and reads them again when they change: cert-manager renews them in place.
 */
import { type TLSSocket, type TlsOptions, createSecureContext } from 'node:tls';
import type { TlsFiles } from '../../config/tls.ts';
import type { Clock, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { keyOptions, secureOptions } from '../../host/secure-options.ts';
import type { Certificate } from '../../host/trust/certificate.ts';
import { holderOf } from '../../host/trust/holder.ts';
import {
  CertificateFileError,
  type PemFile,
  authoritiesOf,
  certificatesIn,
  identityIn,
  caOption,
} from '../../host/trust/pem.ts';
import { rejectionOf, revokedSerials } from './certificate-check.ts';
import {
  type CertificateProblem,
  type CertificateUse,
  type LoadedCertificates,
  certificateProblems,
} from './certificate-problems.ts';

export type ReadFile = (path: string) => Promise<Buffer>;

/** How often the files are checked for changes. */
const pollMs = 10_000;

const forClients: CertificateUse = { usages: ['server'], isForPeers: false };

interface Loaded extends LoadedCertificates {
  readonly options: TlsOptions;
}

export class CertificateReloader {
  readonly #paths: TlsFiles;
  readonly #readFile: ReadFile;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #listeners = new Set<() => void>();
  readonly #use: CertificateUse;
  /** Both are set by `open`. */
  #current!: Loaded;
  #contents = '';
  #loggedProblems = '[]';
  #revocationList: Buffer | null = null;
  #revoked: ReadonlySet<bigint> = new Set();
  #lastRejection = '';
  #timer: Timer | null = null;

  private constructor(paths: TlsFiles, readFile: ReadFile, clock: Clock, log: Logger, use: CertificateUse) {
    this.#use = use;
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
    use: CertificateUse = forClients,
  ): Promise<CertificateReloader> {
    const certificates = new CertificateReloader(paths, readFile, clock, log, use);
    await certificates.#loadRevocations();
    await certificates.#load();
    certificates.#logProblems();
    certificates.#poll();
    return certificates;
  }

  /** A server that asks for certificates with them needs `inspectClients`. */
  options(): TlsOptions {
    return this.#current.options;
  }

  /** The CAs that are trusted. */
  authorities(): readonly Certificate[] {
    return this.#current.authorities ?? authoritiesOf(undefined);
  }

  /** What makes handshakes fail at the moment. */
  problems(): CertificateProblem[] {
    return certificateProblems(this.#current, this.#paths, this.#use, this.#clock.wallMs());
  }

  /** Whether the certificate of the other side is accepted. It has been verified already. */
  accepts(socket: TLSSocket): boolean {
    const { allowedCommonNames = [], allowedHostnames = [] } = this.#paths;
    const holder = holderOf(socket);
    // Only OpenSSL would have authorized such a connection.
    if (holder === undefined) return !socket.authorized;
    const reason = rejectionOf(holder, {
      commonNames: allowedCommonNames,
      hostnames: allowedHostnames,
      revoked: this.#revoked,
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
      if (await this.#load()) {
        for (const fn of this.#listeners) fn();
        this.#log.info('certificates reloaded');
      }
    } catch (error) {
      this.#log.warn('certificates cannot be reloaded, keeping the old ones', {
        error: (error as Error).message,
      });
    }
    this.#logProblems();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#listeners.clear();
  }

  /** Each once: the files are checked again and again. */
  #logProblems(): void {
    const problems = this.problems();
    if (JSON.stringify(problems) === this.#loggedProblems) return;
    this.#loggedProblems = JSON.stringify(problems);
    for (const { file, reason, rejectsAll } of problems)
      this.#log[rejectsAll ? 'error' : 'warn']('a certificate makes TLS handshakes fail', { file, reason });
  }

  /** Resolves to whether the files have changed. Rejects if they cannot be used. */
  async #load(): Promise<boolean> {
    const { certFile, keyFile, trustedCaFile } = this.#paths;
    const read = async (path: string): Promise<PemFile> => {
      const content = await this.#readFile(path).catch((error: NodeJS.ErrnoException) => {
        // Node leaves it out if the path is a directory.
        error.path ??= path;
        throw error;
      });
      return { path, content: String(content) };
    };
    const files = await Promise.all([
      read(certFile),
      read(keyFile),
      trustedCaFile === '' ? null : read(trustedCaFile),
    ]);
    const contents = JSON.stringify(files);
    if (contents === this.#contents) return false;
    this.#current = parse(this.#paths, ...files);
    this.#contents = contents;
    return true;
  }

  async #loadRevocations(): Promise<void> {
    const { crlFile = '' } = this.#paths;
    if (crlFile === '') return;
    const list = await this.#readFile(crlFile);
    if (this.#revocationList?.equals(list) === true) return;
    this.#revoked = await revokedSerials(list).catch((error: Error) => {
      throw new CertificateFileError(`${crlFile} is not a certificate revocation list: ${error.message}`);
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

/** @throws CertificateFileError */
function parse(settings: TlsFiles, certFile: PemFile, keyFile: PemFile, caFile: PemFile | null): Loaded {
  const { clientCertAuth, minVersion, maxVersion, cipherSuites } = settings;
  const authorities = caFile === null ? null : certificatesIn(caFile);
  const { chain, cert, key } = identityIn(certFile, keyFile, authorities ?? []);
  // As etcd: a client certificate is required with --client-cert-auth, and whenever a CA is configured.
  const verify = clientCertAuth || authorities !== null;
  const options: TlsOptions = {
    cert,
    key,
    minVersion,
    maxVersion,
    requestCert: verify,
    rejectUnauthorized: verify,
    secureOptions: secureOptions(verify),
    ...keyOptions(cipherSuites.length === 0 ? undefined : cipherSuites.join(':')),
    ca: authorities === null ? [] : caOption(authorities),
  };
  try {
    createSecureContext(options);
  } catch (cause) {
    const { message } = cause as Error;
    throw new CertificateFileError(
      `TLS cannot be set up with ${certFile.path} and ${keyFile.path}: ${message}`,
    );
  }
  return { chain, authorities, options };
}
