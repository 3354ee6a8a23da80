import { afterEach, expect, test } from '@jest/globals';
import { X509Certificate } from 'node:crypto';
import https from 'node:https';
import type { PeerCertificate } from 'node:tls';
import { X509CrlGenerator } from '@peculiar/x509';
import type { TlsFiles } from '../../config/tls.ts';
import { parseAddresses } from '../../config/urls.ts';
import { silent } from '../../host/log.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { certificate, revoke, tlsFiles, type IssuedCertificate } from '../testing/certificates.ts';
import { Harness } from '../testing/harness.ts';
import { commonNameOf, rejectionOf, revokedSerials } from './certificate-check.ts';
import { CertificateReloader } from './certificate-reloader.ts';

const ca = certificate('test CA');
const own = certificate('server', ca);
const client = certificate('client', ca);
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** A revocation list with the certificates of these serial numbers. */
async function revocationList(
  serials: readonly string[],
  encoding: 'pem' | 'der',
  nextUpdate: Date | null = new Date(0),
): Promise<Buffer> {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const list = await X509CrlGenerator.create({
    issuer: 'CN=test CA',
    ...(nextUpdate === null ? {} : { nextUpdate }),
    entries: serials.map((serialNumber) => ({ serialNumber })),
    signingAlgorithm: algorithm,
    signingKey: ca.key.toCryptoKey(algorithm, false, ['sign']),
  });
  return encoding === 'pem' ? Buffer.from(list.toString('pem')) : Buffer.from(list.rawData);
}

async function start(more: Partial<TlsFiles>, files = new Map<string, Buffer>()) {
  for (const [name, text] of [
    ['cert', own.certPem],
    ['key', own.keyPem],
    ['ca', ca.certPem],
  ] as const)
    files.set(name, Buffer.from(text));
  const paths = tlsFiles(more);
  const read = (path: string): Promise<Buffer> => Promise.resolve(files.get(path)!);
  const certificates = await CertificateReloader.open(paths, read, new ManualClock(), silent);
  closers.push(() => certificates.stop());
  const harness = await Harness.start({}, { client: parseAddresses('https://127.0.0.1:0'), certificates });
  closers.push(() => harness.close());
  /** Whether the client gets a response with its certificate. */
  const accepted = ({ certPem: cert, keyPem: key }: IssuedCertificate): Promise<boolean> =>
    new Promise((resolve) => {
      const options = { port: harness.port, path: '/version', agent: false, ca: ca.certPem, cert, key };
      https
        .get(options, (response) => resolve(response.resume().statusCode === 200))
        .on('error', () => resolve(false));
    });
  return { certificates, accepted };
}

test.each(['pem', 'der'] as const)(
  'revoked certificates are rejected, once they are on the list (%s)',
  async (encoding) => {
    const files = new Map([['crl', await revocationList(['7fff'], encoding)]]);
    const { accepted, certificates } = await start({ crlFile: 'crl' }, files);
    const serial = new X509Certificate(client.certPem).serialNumber;
    expect(await accepted(client)).toBe(true);
    files.set('crl', await revocationList(['7fff', serial], encoding));
    await certificates.reload();
    expect(await accepted(client)).toBe(false);
    expect(await accepted(certificate('another', ca))).toBe(true);
    // The list stays in use if the file becomes unreadable.
    files.set('crl', Buffer.from('nothing'));
    await certificates.reload();
    expect(await accepted(client)).toBe(false);
  },
);

test('a malformed revocation list is an error at the start', async () => {
  const files = new Map<string, Buffer>([['crl', Buffer.from('nothing')]]);
  await expect(start({ crlFile: 'crl' }, files)).rejects.toThrow('crl is not a certificate revocation list');
  files.set('crl', await revocationList(['7fff'], 'pem', null));
  await expect(start({ crlFile: 'crl' }, files)).rejects.toThrow('does not say when the next list is due');
});

test('all revocation lists in a file count, and none may be incomplete', async () => {
  const text = revoke(ca, [own]) + revoke(ca, [client]);
  expect((await revokedSerials(Buffer.from(text))).size).toBe(2);
  await expect(revokedSerials(Buffer.from(text.slice(0, -100)))).rejects.toThrow();
});

test('a second revocation list in DER format is not silently ignored', async () => {
  const lists = [await revocationList(['01'], 'der'), await revocationList(['02'], 'der')];
  await expect(revokedSerials(Buffer.concat(lists))).rejects.toThrow('several lists must be in PEM format');
});

test('client certificates must be valid for an allowed host name', async () => {
  const one = await start({ allowedHostnames: ['example.com', 'localhost'] });
  expect(await one.accepted(client)).toBe(true);
  const other = await start({ allowedHostnames: ['example.com'] });
  expect(await other.accepted(client)).toBe(false);
});

const holder = { commonName: 'example.com', names: { dns: [], ip: [], email: [], uri: [] }, serials: [] };

test('serial numbers may be negative, as some CAs issue them', async () => {
  // Made by OpenSSL, with the serial numbers 80FF, -81, 7F and C1.
  const list = [
    'MIHoMIGPMAoGCCqGSM49BAMCMA0xCzAJBgNVBAMMAmNhFw0yNjEyMTcxMzE2MjNaFw0yNzAxMTYxMzE2MjNaMFQwEgIBfxcN',
    'MjYwMTAxMDAwMDAwWjATAgL/fxcNMjYwMTAxMDAwMDAwWjATAgIAwRcNMjYwMTAxMDAwMDAwWjAUAgMAgP8XDTI2MDEwMTAw',
    'MDAwMFowCgYIKoZIzj0EAwIDSAAwRQIhAOdVQAqLzjPQRRHTVmLwJCdjiKgmxKb9YI8bhguReGLUAiBUrxhY/AAUQzym+vti',
    'nJZvqWdMSAOTxEIdqJ+itQQRKw==',
  ];
  const revoked = await revokedSerials(Buffer.from(list.join(''), 'base64'));
  expect([...revoked].sort()).toEqual([-0x81n, 0x7fn, 0x80ffn, 0xc1n].sort());
  const rejection = (serial: bigint): string | null =>
    rejectionOf({ ...holder, serials: [serial] }, { commonNames: [], hostnames: [], revoked });
  expect(rejection(-0x81n)).toBe('certificate -81 is revoked');
  expect(rejection(-0x82n)).toBeNull();
});

test('of several common names the last one counts, as in Go, and it is no host name', () => {
  expect(commonNameOf({ subject: { CN: ['root', 'alice'] } } as unknown as PeerCertificate)).toBe('alice');
  expect(commonNameOf({ subject: { CN: '' } } as PeerCertificate)).toBeNull();
  const names = { commonNames: [], hostnames: ['example.com'], revoked: new Set<bigint>() };
  expect(rejectionOf(holder, names)).toContain('is not valid for an allowed host name');
});
