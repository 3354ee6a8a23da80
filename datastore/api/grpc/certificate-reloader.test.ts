import { describe, expect, test } from '@jest/globals';
import { generateKeyPairSync } from 'node:crypto';
import { silent } from '../../host/log.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { parseAddresses } from '../../config/urls.ts';
import { certificate, time, tlsFiles } from '../testing/certificates.ts';
import { ecKey, onlyForClients, onlyForServers, rsaKey } from '../testing/chain-cases.ts';
import { TestBackend } from '../testing/backend.ts';
import { Harness } from '../testing/harness.ts';
import { CertificateReloader } from './certificate-reloader.ts';

const ca = certificate('test CA');
const other = certificate('other CA').certPem;
const own = certificate('own', ca);
const good = { cert: own.certPem, key: own.keyPem, ca: ca.certPem };
const paths = tlsFiles();

function open(files: Record<string, string>, log = silent): Promise<CertificateReloader> {
  const read = (path: string) => Promise.resolve(Buffer.from(files[path]!));
  return CertificateReloader.open(paths, read, new ManualClock(), log);
}

const otherKind = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });

const filesOf = ({ certPem: cert, keyPem: key } = own) => ({ cert, key });
const encrypted = (type: 'pkcs8' | 'sec1'): string =>
  String(own.key.export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' }));

describe.each([
  ['an empty CA file', { ca: '' }, 'ca contains no certificate'],
  ['a key as CA file', { ca: ca.keyPem }, 'ca contains no certificate'],
  ['half a CA', { ca: ca.certPem.slice(0, 200) }, 'certificate 1 in ca is damaged'],
  ['half a second CA', { ca: ca.certPem + other.slice(0, 200) }, 'certificate 2 in ca is damaged'],
  ['two CAs without a line break', { ca: ca.certPem.trim() + other }, 'certificate 1 in ca is damaged'],
  ['a key of another kind', { key: String(otherKind) }, 'key is not the key of cert'],
  ['a key as certificate', { cert: own.keyPem }, 'cert contains no certificate'],
  ['a certificate as key', { key: own.certPem }, 'key contains no private key'],
  ['half a key', { key: own.keyPem.slice(0, 100) }, 'the key in key is damaged'],
  ['an encrypted key in PKCS #8', { key: encrypted('pkcs8') }, 'the key in key is encrypted'],
  ['an encrypted key in SEC 1', { key: encrypted('sec1') }, 'the key in key is encrypted'],
  ['a chain in reverse', { cert: ca.certPem + own.certPem }, 'certificate 2 in cert, which must come first'],
  ['a short key', filesOf(certificate('own', ca, { privateKey: rsaKey(512) })), '(rsa 512 bits)'],
  ['a rare curve', filesOf(certificate('own', ca, { privateKey: ecKey('secp256k1') })), '(ec secp256k1)'],
])('%s', (_what, bad, error) => {
  test('is refused at the start', async () => {
    await expect(open({ ...good, ...bad })).rejects.toThrow(error);
  });

  test('does not replace the certificates in use', async () => {
    const files = { ...good };
    const warnings: unknown[] = [];
    const reloader = await open(files, { ...silent, warn: (_, fields) => void warnings.push(fields) });
    const before = reloader.options();
    Object.assign(files, bad);
    await reloader.reload();
    expect(reloader.options()).toBe(before);
    expect(warnings).toEqual([{ error: expect.stringContaining(error) }]);
  });
});

test.each([
  ['comments', { ca: `# First\n${ca.certPem}\nSecond\n${other}${other.replace(/^(?=.)/gm, '# ')}` }],
  ['the line ends and byte order mark of Windows', { ca: `\uFEFF${ca.certPem.replaceAll('\n', '\r\n')}` }],
  ["OpenSSL's label for trusted ones", { ca: ca.certPem.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE') }],
  ['their key and chain', { cert: own.keyPem + own.certPem + ca.certPem, key: own.certPem + own.keyPem }],
])('files with certificates may have %s', async (_what, files) => {
  await expect(open({ ...good, ...files })).resolves.toBeDefined();
});

test.each([
  ['an expired certificate', filesOf(certificate('own', ca, { expired: true })), 'cert', 'valid until 2020'],
  [
    'one of the future',
    filesOf(certificate('own', ca, { validFrom: time('490101000000Z') })),
    'cert',
    'from 2049',
  ],
  [
    'one for clients',
    filesOf(certificate('own', ca, { extensions: onlyForClients })),
    'cert',
    'lacks serverAuth',
  ],
  [
    'only expired CAs',
    { ca: certificate('old', undefined, { expired: true }).certPem },
    'ca',
    '"old" is valid until',
  ],
])(
  'with %s, a replica says why once, and is not ready until the file is replaced',
  async (_what, bad, file, reason) => {
    const files = { ...good, ...bad };
    const errors: unknown[] = [];
    const certificates = await open(files, { ...silent, error: (_, fields) => void errors.push(fields) });
    await certificates.reload();
    expect(errors).toEqual([{ file, reason: expect.stringContaining(reason) }]);
    const h = new Harness(await TestBackend.open());
    const { server } = h;
    const [client, metrics] = [parseAddresses('https://127.0.0.1:0'), parseAddresses('http://127.0.0.1:0')];
    const [, port] = await server.open({ client, http: [], metrics, certificates });
    const readyz = async () => (await fetch(`http://127.0.0.1:${port}/readyz`)).text();
    try {
      expect(await readyz()).toContain(`[-]certificates failed: ${file}: x509: `);
      Object.assign(files, good);
      await certificates.reload();
      expect(await readyz()).toBe('ok\n');
    } finally {
      await h.close();
    }
  },
);

test.each([
  [good, []],
  [filesOf(certificate('own', ca, { extensions: onlyForServers })), ['lacks clientAuth']],
  [
    { ca: other },
    ['peers with the same CA file will reject it: x509: certificate signed by unknown authority'],
  ],
])('a certificate for peers is checked for both roles, with the CA file (%#)', async (changed, reasons) => {
  const files: Record<string, string> = { ...good, ...changed };
  const read = (path: string) => Promise.resolve(Buffer.from(files[path]!));
  const use = { usages: ['server', 'client'], isForPeers: true } as const;
  const certificates = await CertificateReloader.open(paths, read, new ManualClock(), silent, use);
  expect(certificates.problems().map(({ reason }) => reason)).toEqual(
    reasons.map((each) => expect.stringContaining(each)),
  );
});

test('a single certificate is sent with the CAs above it', async () => {
  const site = certificate('site', ca, { authority: true });
  const leaf = certificate('leaf', site);
  const certificates = await open({ ...filesOf(leaf), ca: other + ca.certPem + site.certPem });
  expect(certificates.options().cert).toBe(leaf.certPem + site.certPem + ca.certPem);
});
