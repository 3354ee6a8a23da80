import { describe, expect, test } from '@jest/globals';
import { rootCertificates } from 'node:tls';
import { certificate } from '../../api/testing/certificates.ts';
import { chainCases } from '../../api/testing/chain-cases.ts';
import { nodeClock } from '../node-clock.ts';
import { type TlsMaterial, nodeNetwork } from '../node-net.ts';
import { hasAltName, namesHost } from './names.ts';
import { certificatesIn } from './pem.ts';

const ca = certificate('ordinary CA');
const { certPem: cert, keyPem: key } = certificate('ordinary', ca);

/** Resolves to the code with which one side rejects the other; null: there is a link. */
async function link(server: TlsMaterial, client: TlsMaterial): Promise<string | null> {
  const network = (tls: TlsMaterial) =>
    nodeNetwork({ clock: nodeClock, tls: { ...tls, requireClientCert: true } });
  const listener = await network(server).listen('https://127.0.0.1:0', () => {});
  try {
    (await network(client).dial(listener.url)).close(1000, '');
    return null;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return code ?? /certificate: (\w+); it must be valid/.exec(message)?.[1] ?? message;
  } finally {
    await listener.close();
  }
}

describe.each(chainCases())('$name', (each) => {
  const [checking, showing] = [
    { cert, key, ca: each.ca },
    { cert: each.cert, key: each.key, ca: ca.certPem },
  ];
  test('of a peer that connects', async () => expect(await link(checking, showing)).toBe(each.asClient));
  test('of a peer that is dialled', async () => expect(await link(showing, checking)).toBe(each.asServer));
});

test('without a CA file, a private CA is not trusted', async () => {
  const own = { cert, key, ca: ca.certPem };
  expect(await link(own, { cert, key })).toBe('UNABLE_TO_VERIFY_LEAF_SIGNATURE');
  expect(await link({ cert, key }, own)).toBe('UNABLE_TO_VERIFY_LEAF_SIGNATURE');
});

test('the fields of the public CAs are those that OpenSSL reads', () => {
  const all = certificatesIn({ path: 'roots', content: rootCertificates.join('\n') });
  expect(all).toHaveLength(rootCertificates.length);
  expect(all.flatMap(({ malformedExtension }) => malformedExtension ?? [])).toEqual([]);
  for (const { x509, serial, validFromMs, validUntilMs, isCa } of all)
    expect([serial, validFromMs, validUntilMs, isCa]).toEqual([
      BigInt(`0x${x509.serialNumber}`),
      Date.parse(x509.validFrom),
      Date.parse(x509.validTo),
      x509.ca,
    ]);
});

const none = { dns: [], ip: [], email: [], uri: [] };

test.each([
  ['*.etcd', 'etcd-0.etcd', true],
  ['*.etcd', 'etcd', false],
  ['*.etcd', 'a.b.etcd', false],
  ['etcd-*.site.test', 'etcd-0.site.test', false],
  ['etcd.test', 'ETCD.test.', true],
  ['127.0.0.1', '127.0.0.1', false],
])('the DNS name %s is valid for %s: %s', (name, host, isValid) => {
  expect(hasAltName({ ...none, dns: [name] }, host)).toBe(isValid);
});

test('addresses are compared whatever their spelling', () => {
  const names = { ...none, ip: ['0000:0000:0000:0000:0000:0000:0000:0001', '10.0.0.1'] };
  const hosts = ['::1', '::ffff:10.0.0.1', '::2', '10.0.0.2'];
  expect(hosts.map((host) => hasAltName(names, host))).toEqual([true, true, false, false]);
});

test('the common name is a host name only without DNS names', () => {
  expect(namesHost({ commonName: 'a', names: none }, 'a')).toBe(true);
  expect(namesHost({ commonName: 'a', names: { ...none, dns: ['b'] } }, 'a')).toBe(false);
});
