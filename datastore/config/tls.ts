/** The TLS settings of the client and peer URLs, which follow from several options each. */
import { checkCipherSuites } from './cipher-suites.ts';
import { ConfigError } from './errors.ts';
import type { OptionValues } from './options.ts';
import { isLoopback, parseAddress, type Address } from './urls.ts';

export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  /** For connections that this replica opens. Absent: the same files. */
  readonly outgoing?: { readonly certFile: string; readonly keyFile: string };
  /** Empty: none. */
  readonly trustedCaFile: string;
  /** Reject the other side unless it has a certificate signed by `trustedCaFile`. */
  readonly clientCertAuth: boolean;
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  readonly maxVersion: 'TLSv1.2' | 'TLSv1.3';
  /** OpenSSL's names; empty: Node's defaults. */
  readonly cipherSuites: readonly string[];
  /** Certificate revocation list (PEM or DER). Absent or empty: none. */
  readonly crlFile?: string;
  /** If not empty, the certificate of the other side must have one of these common names, */
  readonly allowedCommonNames?: readonly string[];
  /** … or be valid for one of these host names. */
  readonly allowedHostnames?: readonly string[];
  /** The certificate is created if there is none. The other side cannot verify it. */
  readonly selfSigned?: { readonly hosts: readonly string[]; readonly validityYears: number };
  /** The certificate of a peer need not name the member. */
  readonly skipNameCheck?: true;
}

/**
 * Whether a peer may show a certificate that names no member. That is usual with separate client
 * certificates, and safe with a list of allowed names.
 */
export const acceptsUnnamedCertificates = (files: Partial<TlsFiles> = {}): boolean =>
  files.skipNameCheck === true ||
  files.outgoing !== undefined ||
  (files.allowedCommonNames?.length ?? 0) + (files.allowedHostnames?.length ?? 0) > 0;

/** The options of one side, without `peer-`. */
interface SideOptions {
  readonly prefix: '' | 'peer-';
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  readonly clientCertAuth: boolean;
  readonly crlFile: string;
  readonly allowedCommonNames: readonly string[];
  readonly allowedHostnames: readonly string[];
  readonly autoTls: boolean;
  /** The URLs that a generated certificate is for. */
  readonly urls: readonly string[];
}

/** undefined: there is no certificate. @throws ConfigError */
export function tlsSettings(
  values: OptionValues,
  dataDir: string,
): { readonly clientTls: TlsFiles | undefined; readonly peerTls: TlsFiles | undefined } {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, listenAdminUrls, listenPeerUrls } =
    values;
  const clientUrls = [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls, ...listenAdminUrls];
  const urlsOf = (addresses: readonly Address[]): string[] => addresses.map(({ url }) => url);
  const client: SideOptions = {
    ...values,
    prefix: '',
    crlFile: values.clientCrlFile,
    allowedCommonNames: values.clientCertAllowedCommonNames,
    allowedHostnames: values.clientCertAllowedHostnames,
    urls: [...urlsOf(clientUrls), ...values.advertiseClientUrls],
  };
  const peer: SideOptions = {
    prefix: 'peer-',
    certFile: values.peerCertFile,
    keyFile: values.peerKeyFile,
    trustedCaFile: values.peerTrustedCaFile,
    clientCertAuth: values.peerClientCertAuth,
    crlFile: values.peerCrlFile,
    allowedCommonNames: values.peerCertAllowedCommonNames,
    allowedHostnames: values.peerCertAllowedHostnames,
    autoTls: values.peerAutoTls,
    urls: [...urlsOf(listenPeerUrls), ...values.advertisePeerUrls],
  };
  const clientTls = tlsFiles(client, values, `${dataDir}/fixtures/client`);
  const peerTls = tlsFiles(peer, values, `${dataDir}/fixtures/peer`);
  // The text of etcd.
  if (clientTls === undefined && listenMetricsUrls.some(({ tls }) => tls))
    throw new ConfigError(
      'client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url',
    );
  checkCertificates(clientTls, clientUrls, '--cert-file and --key-file, or --auto-tls');
  checkCertificates(peerTls, listenPeerUrls, '--peer-cert-file and --peer-key-file, or --peer-auto-tls');
  const remote = listenAdminUrls.find(({ host }) => !isLoopback(host));
  if (remote !== undefined && values.adminTokenFile === '' && values.trustedCaFile === '')
    throw new ConfigError(
      `${remote.url} needs --admin-token-file or --trusted-ca-file: without them, the admin API permits ` +
        'only connections from 127.0.0.1',
    );
  const skips = peerTls !== undefined && values.peerSkipClientSanVerification;
  return { clientTls, peerTls: withOutgoing(skips ? { ...peerTls, skipNameCheck: true } : peerTls, values) };
}

function withOutgoing(files: TlsFiles | undefined, values: OptionValues): TlsFiles | undefined {
  const { peerClientCertFile: certFile, peerClientKeyFile: keyFile } = values;
  if (certFile === '' && keyFile === '') return files;
  if (certFile === '' || keyFile === '' || files === undefined)
    throw new ConfigError(
      '--peer-client-cert-file and --peer-client-key-file need each other, and --peer-cert-file',
    );
  return { ...files, outgoing: { certFile, keyFile } };
}

function checkCertificates(files: TlsFiles | undefined, urls: readonly Address[], flags: string): void {
  const url = urls.find((address) => address.tls)?.url;
  if (files === undefined && url !== undefined) throw new ConfigError(`${url} needs a certificate: ${flags}`);
}

function tlsFiles(side: SideOptions, values: OptionValues, generatedDir: string): TlsFiles | undefined {
  const { prefix, certFile, keyFile, trustedCaFile, clientCertAuth, crlFile } = side;
  const { allowedCommonNames, allowedHostnames } = side;
  const { tlsMinVersion: min, tlsMaxVersion: max, cipherSuites } = values;
  if ((certFile === '') !== (keyFile === ''))
    throw new ConfigError(`--${prefix}cert-file and --${prefix}key-file must both be present or both absent`);
  // As in etcd, certificates that are given are preferred.
  const generated = certFile === '' && side.autoTls;
  if (certFile === '' && !generated) return undefined;
  if (generated && prefix === 'peer-' && trustedCaFile !== '')
    throw new ConfigError(
      '--peer-auto-tls cannot be used with --peer-trusted-ca-file: no CA signs the generated certificates',
    );
  const names = allowedCommonNames.length + allowedHostnames.length;
  if ((clientCertAuth || crlFile !== '' || names > 0) && trustedCaFile === '') {
    const option = clientCertAuth
      ? `${prefix}client-cert-auth`
      : crlFile !== ''
        ? `${prefix || 'client-'}crl-file`
        : `${prefix || 'client-'}cert-allowed-${allowedHostnames.length > 0 ? 'hostname' : 'cn'}`;
    throw new ConfigError(`--${option} needs --${prefix}trusted-ca-file`);
  }
  if (allowedCommonNames.length > 0 && allowedHostnames.length > 0)
    throw new ConfigError(
      `--${prefix || 'client-'}cert-allowed-cn and ` +
        `--${prefix || 'client-'}cert-allowed-hostname are mutually exclusive`,
    );
  checkCipherSuites(cipherSuites);
  if (max !== '' && min > max)
    throw new ConfigError(`min version (${min}) is greater than max version (${max})`);
  if (min === 'TLS1.3' && cipherSuites.length > 0)
    throw new ConfigError('cipher suites cannot be configured when only TLS1.3 is enabled');
  return {
    certFile: certFile || `${generatedDir}/cert.pem`,
    keyFile: keyFile || `${generatedDir}/key.pem`,
    trustedCaFile,
    clientCertAuth,
    minVersion: min === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3',
    maxVersion: max === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3',
    cipherSuites,
    crlFile,
    allowedCommonNames,
    allowedHostnames,
    ...(generated
      ? { selfSigned: { hosts: hostsOf(side.urls), validityYears: values.selfSignedCertValidityYears } }
      : {}),
  };
}

/** Without the empty host, which stands for all interfaces, and with the names of this machine. */
const hostsOf = (urls: readonly string[]): string[] => [
  ...new Set([
    ...urls.map((url) => parseAddress(url).host).filter((host) => host !== ''),
    'localhost',
    '127.0.0.1',
  ]),
];
