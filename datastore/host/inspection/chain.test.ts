import { expect, test } from '@jest/globals';
import { X509Certificate, generateKeyPairSync } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { limits } from '../../base/limits.ts';
import {
  altNames,
  der,
  distributionPoint,
  dnsName,
  ecKey,
  hex,
  keyOf,
  madeUpCertificate,
  nameConstraints,
  p256Key,
  rsaKey,
  sequence,
  times,
} from '../../testing/made-up-handshakes.ts';
import { inspectChain } from './chain.ts';

const having = (extension: Buffer) => madeUpCertificate(p256Key(), extension);

test('the keys that etcd accepts are accepted', () => {
  const curves = ['P-224', 'P-256', 'P-384', 'P-521'].map((name) => ecKey(name));
  const keys = [...curves, rsaKey(1_024, '7fffffff'), keyOf(generateKeyPairSync('ed25519'))];
  expect(() => inspectChain(keys.map((key) => madeUpCertificate(key)))).not.toThrow();
});

test('the certificates of all public CAs are accepted', () => {
  for (const pem of rootCertificates)
    expect(() => inspectChain([new X509Certificate(pem).raw])).not.toThrow();
});

test('a private extension need not be DER', () => {
  expect(() => inspectChain([having(sequence(der(6, hex('2a03')), der(4, hex('ff'))))])).not.toThrow();
});

test.each([
  ['explicit parameters', ecKey('P-256', 'explicit'), 'name the curve'],
  ['a binary curve', ecKey('sect571r1'), 'name the curve'],
  ['a compressed point', p256Key(Buffer.alloc(33, 2)), 'compressed'],
  ['a long modulus', rsaKey(1_025), '8192 bits'],
  ['an exponent of 2^31', rsaKey(256, '0080000000'), 'exponent'],
  ['a negative exponent', rsaKey(256, 'ffffffff'), 'exponent'],
  ['another algorithm', keyOf(generateKeyPairSync('ed448')), 'type'],
])('a key with %s is refused, also behind a good one', (_name, key, reason) => {
  expect(() => inspectChain([madeUpCertificate(), madeUpCertificate(key)])).toThrow(reason);
});

test.each([
  ['certificates', limits.chain_certificates, madeUpCertificate()],
  ['name constraints', 2, having(nameConstraints(64))],
  ['names', 1, having(altNames(sequence(...times(limits.chain_elements / 2, dnsName))))],
])('the %s of a whole chain are limited', (reason, count, certificate) => {
  inspectChain(times(count, certificate));
  expect(() => inspectChain(times(count + 1, certificate))).toThrow(reason);
});

test('a CRL distribution point must have a full name', () => {
  inspectChain([having(distributionPoint(der(0xa0, dnsName)))]);
  expect(() => inspectChain([having(distributionPoint(der(0xa1)))])).toThrow('relative');
});

test.each([
  ['an indefinite length', altNames(hex('30808201610000'))],
  ['a padded length', altNames(hex('308103820161'))],
  ['a long tag', altNames(hex('3f020500'))],
  ['a string in pieces', altNames(der(0x24, der(4)))],
  ['a list that is not marked as constructed', altNames(der(0x10, dnsName))],
  ['constraints that are not marked as constructed', nameConstraints(1, 0x81)],
])('BER is refused: %s', (_name, extension) => {
  expect(() => inspectChain([having(extension)])).toThrow('malformed');
});
