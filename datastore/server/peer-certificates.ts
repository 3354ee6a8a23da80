/** Reloads the certificates for links to peers when their files change. */
import { readFile } from 'node:fs/promises';
import type { TlsOptions } from 'node:tls';
import { CertificateReloader, type ReadFile } from '../api/grpc/certificate-reloader.ts';
import { handshakeFailureLogger } from '../api/grpc/handshake-failures.ts';
import type { TlsFiles } from '../config/tls.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { NodeNetwork, TlsMaterial } from '../host/node-net.ts';
import { pemOf } from '../host/trust/pem.ts';

/**
 * Uses the current certificates for new links in both directions; existing links are kept. If a changed file
 * is invalid, the old certificates stay in use. Rejects if the files cannot be read now, or are invalid.
 * @returns the running reloader
 */
export async function followPeerCertificates(
  files: TlsFiles,
  { clock, net }: { readonly clock: Clock; readonly net: Pick<NodeNetwork, 'reloadTls'> },
  log: Logger,
  read: ReadFile = (path) => readFile(path),
): Promise<Pick<CertificateReloader, 'reload' | 'stop'>> {
  const open = (paths: TlsFiles, ...usages: ('client' | 'server')[]): Promise<CertificateReloader> =>
    CertificateReloader.open(paths, read, clock, log, { usages, isForPeers: true });
  const certificates = await (files.outgoing === undefined
    ? open(files, 'server', 'client')
    : open(files, 'server'));
  const outgoing =
    files.outgoing === undefined
      ? certificates
      : await open({ ...files, ...files.outgoing }, 'client').catch((error: unknown) => {
          certificates.stop();
          throw error;
        });
  const onFailure = handshakeFailureLogger(clock, (level, remote, error) =>
    log[level]('rejected connection on peer endpoint', { remote, error }),
  );
  const use = (): void =>
    net.reloadTls({
      ...materialOf(certificates.options()),
      ...(files.trustedCaFile === '' ? {} : { ca: pemOf(certificates.authorities()) }),
      outgoing: { cert: String(outgoing.options().cert), key: String(outgoing.options().key) },
      // Nobody has signed the certificates of the peers either.
      ...(files.selfSigned === undefined ? {} : { rejectUnauthorized: false }),
      accepts: (socket) => certificates.accepts(socket),
      onFailure,
    });
  use();
  const reloaders = new Set([certificates, outgoing]);
  for (const reloader of reloaders) reloader.onChange(use);
  return {
    async reload() {
      for (const reloader of reloaders) await reloader.reload();
    },
    stop: () => reloaders.forEach((reloader) => reloader.stop()),
  };
}

const materialOf = ({
  cert,
  key,
  requestCert,
  minVersion,
  maxVersion,
  ciphers,
}: TlsOptions): TlsMaterial => ({
  cert: String(cert),
  key: String(key),
  requireClientCert: requestCert === true,
  ...(minVersion === undefined ? {} : { minVersion: minVersion as 'TLSv1.2' | 'TLSv1.3' }),
  ...(maxVersion === undefined ? {} : { maxVersion: maxVersion as 'TLSv1.2' | 'TLSv1.3' }),
  ...(ciphers === undefined ? {} : { ciphers }),
});
