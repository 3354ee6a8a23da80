import { describe, expect, test } from '@jest/globals';
import { generateKeyPairSync } from 'node:crypto';
import { silent } from '../../host/log.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { certificate, tlsFiles } from '../testing/certificates.ts';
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

describe.each([
  ['an empty CA file', { ca: '' }, 'ca contains no certificate'],
  ['a key as CA file', { ca: ca.keyPem }, 'ca contains no certificate'],
  ['half a CA', { ca: ca.certPem.slice(0, 200) }, 'certificate 1 in ca is damaged'],
  ['half a second CA', { ca: ca.certPem + other.slice(0, 200) }, 'certificate 2 in ca is damaged'],
  ['two CAs without a line break', { ca: ca.certPem.trim() + other }, 'certificate 1 in ca is damaged'],
  ['a key of another kind', { key: String(otherKind) }, 'key is not the key of cert'],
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
