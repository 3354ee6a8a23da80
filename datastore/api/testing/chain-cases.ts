/**
 * Chains of certificates with Go's verdict on each. e2e/compatibility/certificates checks these verdicts with
 * etcd and etcdctl.
 */
import { type KeyObject, generateKeyPairSync } from 'node:crypto';
import {
  type CertificateOptions,
  type IssuedCertificate,
  basicConstraints,
  certificate,
  der,
  extension,
  localNames,
  oid,
  sequence,
  time,
} from './certificates.ts';

export interface ChainCase {
  readonly name: string;
  /** PEM. The subjects of the CAs differ from case to case, so that one file can hold them all. */
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** The code of the error for a client, and for a server at 127.0.0.1; null: it is accepted. */
  readonly asClient: string | null;
  readonly asServer: string | null;
}

export const rsaKey = (modulusLength: number): KeyObject =>
  generateKeyPairSync('rsa', { modulusLength }).privateKey;
export const ecKey = (namedCurve: string): KeyObject => generateKeyPairSync('ec', { namedCurve }).privateKey;
export const edKey = (): KeyObject => generateKeyPairSync('ed25519').privateKey;

const KeyUsage = { digitalSignature: 0x80, keyEncipherment: 0x20, certSign: 0x04 } as const;
const keyUsage = (bit: number): Buffer => extension(0x0f, true, der(0x03, Buffer.of(Math.log2(bit), bit)));
export const withoutDigitalSignature = [localNames, keyUsage(KeyUsage.keyEncipherment)];
const [SERVER, CLIENT, ANY] = [
  oid(0x2b, 6, 1, 5, 5, 7, 3, 1),
  oid(0x2b, 6, 1, 5, 5, 7, 3, 2),
  oid(0x55, 0x1d, 0x25, 0),
];
const usages = (...ids: Buffer[]): Buffer => extension(0x25, false, sequence(...ids));
export const onlyForServers = [localNames, usages(SERVER)];
export const onlyForClients = [localNames, usages(CLIENT)];
const dns = (name: string): Buffer => der(0x82, Buffer.from(name));
const ip = (...bytes: number[]): Buffer => der(0x87, Buffer.from(bytes));
const email = (name: string): Buffer => der(0x81, Buffer.from(name));
const uri = (name: string): Buffer => der(0x86, Buffer.from(name));
const names = (...more: Buffer[]): CertificateOptions => ({
  extensions: [extension(0x11, false, sequence(ip(127, 0, 0, 1), ...more))],
});
const caWith = (...more: Buffer[]): CertificateOptions => ({ extensions: [basicConstraints(true), ...more] });
const constrained = (tag: number, name: Buffer): CertificateOptions =>
  caWith(extension(0x1e, true, sequence(der(tag, sequence(name)))));
const permits = (name: Buffer) => constrained(0xa0, name);
const excludes = (name: Buffer) => constrained(0xa1, name);
const leafWith = (...more: Buffer[]): CertificateOptions => ({ extensions: [localNames, ...more] });
const unknown = (isCritical: boolean): Buffer => extension(0x7f, isCritical, sequence());
const keyId = (byte: number): Buffer => extension(0x0e, false, der(0x04, Buffer.of(byte)));
const issuerKeyId = (byte: number): Buffer => extension(0x23, false, sequence(der(0x80, Buffer.of(byte))));
const UNKNOWN = 'UNABLE_TO_VERIFY_LEAF_SIGNATURE';

type Files = readonly [trusted: readonly IssuedCertificate[], sent: readonly IssuedCertificate[]];
type Row = readonly [name: string, files: Files, asClient: string | null, asServer?: string | null];

let authorities = 0;
const root = (options: CertificateOptions = {}) => certificate(`CA ${++authorities}`, undefined, options);
const below = (issuer: IssuedCertificate, options: CertificateOptions = {}) =>
  certificate(`CA ${++authorities}`, issuer, { authority: true, ...options });
const leaf = (issuer: IssuedCertificate, options: CertificateOptions = {}) =>
  certificate('leaf', issuer, options);

/** A trusted root and its leaf. */
function direct(ofLeaf: CertificateOptions, ofRoot: CertificateOptions = {}): Files {
  const ca = root(ofRoot);
  return [[ca], [leaf(ca, ofLeaf)]];
}

/** @param files chooses from a root, its intermediate CA, and a leaf of that */
function threeLevels(
  files: (top: IssuedCertificate, middle: IssuedCertificate, own: IssuedCertificate) => Files,
  ofMiddle: CertificateOptions = {},
  ofRoot: CertificateOptions = {},
): Files {
  const top = root(ofRoot);
  const middle = below(top, ofMiddle);
  return files(top, middle, leaf(middle));
}
const sendsMiddle = (ofMiddle: CertificateOptions, ofRoot: CertificateOptions = {}): Files =>
  threeLevels((top, middle, own) => [[top], [own, middle]], ofMiddle, ofRoot);
const expiredCopy = ({ name, key }: IssuedCertificate, issuer?: IssuedCertificate) =>
  certificate(name, issuer, { authority: true, expired: true, privateKey: key });
const using = (value: IssuedCertificate, files: (value: IssuedCertificate) => Files): Files => files(value);

const paths = (): Row[] => [
  ['a root and its leaf', direct({}), null],
  ['an intermediate CA as the only trusted one', threeLevels((_, middle, own) => [[middle], [own]]), null],
  ['… which is sent, with its root', threeLevels((top, middle, own) => [[middle], [own, middle, top]]), null],
  ['… and a leaf of its root', threeLevels((top, middle) => [[middle], [leaf(top), top]]), UNKNOWN],
  [
    '… and a leaf of its sibling',
    threeLevels((top, middle, own) => [[below(top)], [own, middle, top]]),
    UNKNOWN,
  ],
  [
    '… whose root has expired',
    threeLevels((top, middle, own) => [[top, middle], [own]], {}, { expired: true }),
    null,
  ],
  [
    '… which is signed with SHA-1',
    threeLevels((_, middle, own) => [[middle], [own]], { signature: 'sha1' }),
    null,
  ],
  ['a chain in the certificate file', sendsMiddle({}), null],
  [
    '… out of order, with others',
    threeLevels((top, middle, own) => [[top], [own, top, root(), middle, own]]),
    null,
  ],
  ['… without its intermediate CA', threeLevels((top, _, own) => [[top], [own]]), UNKNOWN],
  [
    '… with an expired copy of it',
    threeLevels((top, ca, own) => [[top], [own, expiredCopy(ca, top), ca]]),
    null,
  ],
  ['the subject of the CA', using(root(), (ca) => [[ca], [certificate(ca.name, ca)]]), null],
  ['… but self-signed', using(root(), (ca) => [[ca], [certificate(ca.name)]]), UNKNOWN],
  ['a trusted self-signed leaf', using(root({ authority: false }), (own) => [[own], [own]]), null],
  ['a trusted leaf without its CA', using(leaf(root()), (own) => [[own], [own]]), null],
  [
    'an expired copy of the CA before it',
    using(root(), (ca) => [[expiredCopy(ca), ca, ca], [leaf(ca)]]),
    null,
  ],
  ['an older CA with the same name', using(root(), (ca) => [[certificate(ca.name), ca], [leaf(ca)]]), null],
  ['a wrong authority key ID', direct(leafWith(issuerKeyId(1)), caWith(keyId(2))), null],
  ['an unknown CA', using(root(), (ca) => [[root()], [leaf(ca), ca]]), UNKNOWN],
  ['an expired leaf', direct({ expired: true }), 'CERT_HAS_EXPIRED'],
  ['a leaf of the future', direct({ validFrom: time('490101000000Z') }), 'CERT_NOT_YET_VALID'],
  ['an expired root', direct({}, { expired: true }), 'CERT_HAS_EXPIRED'],
  ['an expired intermediate CA', sendsMiddle({ expired: true }), 'CERT_HAS_EXPIRED'],
];

const rights = (): Row[] => [
  ['no key usage digitalSignature', direct({ extensions: withoutDigitalSignature }), null],
  ['both extended key usages', direct(leafWith(usages(SERVER, CLIENT))), null],
  ['any extended key usage', direct(leafWith(usages(ANY))), null],
  ['only serverAuth', direct({ extensions: onlyForServers }), 'INVALID_PURPOSE', null],
  ['only clientAuth', direct({ extensions: onlyForClients }), null, 'INVALID_PURPOSE'],
  ['a CA only for servers', sendsMiddle(caWith(usages(SERVER))), 'INVALID_PURPOSE', null],
  ['a root of version 1', direct({}, { extensions: null }), null],
  ['a leaf of version 1', direct({ extensions: null }), null, 'ERR_TLS_CERT_ALTNAME_INVALID'],
  ['an intermediate CA of version 1', sendsMiddle({ extensions: null }), 'INVALID_CA'],
  ['a leaf as an intermediate CA', sendsMiddle({ authority: false }), 'INVALID_CA'],
  [
    'a root without basic constraints',
    direct({}, { extensions: [keyUsage(KeyUsage.certSign)] }),
    'INVALID_CA',
  ],
  ['a root without keyCertSign', direct({}, caWith(keyUsage(KeyUsage.digitalSignature))), 'INVALID_CA'],
  ['a path that is just short enough', sendsMiddle({}, { extensions: [basicConstraints(true, 1)] }), null],
  [
    'a path that is too long',
    sendsMiddle({}, { extensions: [basicConstraints(true, 0)] }),
    'PATH_LENGTH_EXCEEDED',
  ],
  ['an unknown extension', direct(leafWith(unknown(false))), null],
  ['… that is critical', direct(leafWith(unknown(true))), 'UNHANDLED_CRITICAL_EXTENSION'],
  ['an extension twice', direct(leafWith(unknown(false), unknown(false))), 'CERT_REJECTED'],
  ['a permitted DNS name', direct(names(dns('A.example.com')), permits(dns('example.com'))), null],
  [
    'another DNS name',
    direct(names(dns('badexample.com')), permits(dns('example.com'))),
    'PERMITTED_VIOLATION',
  ],
  ['an excluded DNS name', direct(names(dns('a.b.test')), excludes(dns('.b.test'))), 'PERMITTED_VIOLATION'],
  ['a wildcard for one', direct(names(dns('*.b.test')), excludes(dns('a.b.test'))), 'PERMITTED_VIOLATION'],
  ['a permitted address', direct(names(), permits(ip(127, 0, 0, 0, 255, 0, 0, 0))), null],
  ['another address', direct(names(), permits(ip(10, 0, 0, 0, 255, 0, 0, 0))), 'PERMITTED_VIOLATION'],
  ['all of IPv6 excluded', direct(names(), excludes(ip(...Buffer.alloc(32)))), null],
  ['a permitted URI', direct(names(uri('spiffe://site.test/a')), permits(uri('site.test'))), null],
  [
    'another URI',
    direct(names(uri('spiffe://other.test/a')), permits(uri('site.test'))),
    'PERMITTED_VIOLATION',
  ],
  ['a permitted mailbox', direct(names(email('a@site.test')), permits(email('site.test'))), null],
  [
    'another mailbox',
    direct(names(email('a@other.test')), permits(email('site.test'))),
    'PERMITTED_VIOLATION',
  ],
];

function keys(): Row[] {
  const [rsa, small] = [rsaKey(2_048), rsaKey(1_024)];
  return [
    ['RSA with 2,048 bits', direct({ privateKey: rsa }), null],
    ['… without digitalSignature', direct({ privateKey: rsa, extensions: withoutDigitalSignature }), null],
    ['RSA with 1,024 bits', direct({ privateKey: small }, { privateKey: rsaKey(1_024) }), null],
    ['a CA with 768 bits', direct({}, { privateKey: rsaKey(768) }), 'KEY_TOO_SMALL'],
    ['a signature with RSA-PSS', direct({ signature: 'pss' }, { privateKey: rsa }), null],
    ['Ed25519', direct({ privateKey: edKey() }, { privateKey: edKey() }), null],
    ['P-384 and P-521', direct({ privateKey: ecKey('P-384') }, { privateKey: ecKey('P-521') }), null],
    ['P-521 and P-224', direct({ privateKey: ecKey('P-521') }, { privateKey: ecKey('P-224') }), null],
    ['a root with SHA-1', direct({}, { privateKey: rsa, signature: 'sha1' }), null],
    ['a leaf with SHA-1', direct({ signature: 'sha1' }, { privateKey: rsa }), 'CA_MD_TOO_WEAK'],
    ['an intermediate CA with SHA-1', sendsMiddle({ signature: 'sha1' }), 'CA_MD_TOO_WEAK'],
  ];
}

const pemOf = (list: readonly IssuedCertificate[]): string => list.map(({ certPem }) => certPem).join('');

export const chainCases = (): ChainCase[] =>
  [...paths(), ...rights(), ...keys()].map(([name, [trusted, sent], asClient, asServer = asClient]) => ({
    name,
    ca: pemOf(trusted),
    cert: pemOf(sent),
    key: sent[0]!.keyPem,
    asClient,
    asServer,
  }));
