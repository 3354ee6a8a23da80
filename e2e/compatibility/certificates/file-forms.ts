/** The forms in which people keep a certificate and its key. */
import type { KeyObject } from 'node:crypto';
import {
  type IssuedCertificate,
  certificate,
  oid,
  pem,
} from '../../../datastore/api/testing/certificates.ts';
import { ecKey, edKey, rsaKey, withoutDigitalSignature } from '../../../datastore/api/testing/chain-cases.ts';

export interface FileForm {
  readonly name: string;
  readonly cert: string;
  readonly key: string;
}

const exported = (key: KeyObject, type: 'pkcs1' | 'sec1'): string =>
  String(key.export({ type, format: 'pem' }));
const P256_PARAMETERS = pem('EC PARAMETERS', oid(0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7));

/** As editors, exports and copying leave a PEM text. Go reads all of them. */
export const textForms: Readonly<Record<string, (text: string) => string>> = {
  CRLF: (text) => text.replaceAll('\n', '\r\n'),
  'text around the blocks': (text) => `Bag Attributes\n    localKeyID: 01\n${text}\n# renewed in May\n`,
  'no last line break': (text) => text.trimEnd(),
  'spaces after the lines': (text) => text.replaceAll('\n', '  \n'),
  'one long line': (text) => text.replace(/(?<=[^-\n])\n(?=[^-\n])/g, ''),
  'empty lines': (text) => text.replaceAll('\n', '\n\n'),
  'indented base64': (text) => text.replace(/^(?=[^-\n])/gm, '    '),
};

/** Each is valid for those who trust `ca`. */
export function usableForms(ca: IssuedCertificate): FileForm[] {
  const form = (name: string, { certPem: cert, keyPem }: IssuedCertificate, key = keyPem): FileForm => ({
    name,
    cert,
    key,
  });
  const withKey = (privateKey: KeyObject) => certificate('server', ca, { privateKey });
  const [ec, rsa] = [withKey(ecKey('P-256')), withKey(rsaKey(2_048))];
  const site = certificate('site', ca, { authority: true });
  const ofSite = certificate('server', site);
  return [
    ...Object.entries(textForms).map(([name, change]) => ({
      name,
      cert: change(ec.certPem),
      key: change(ec.keyPem),
    })),
    form('PKCS #1', rsa, exported(rsa.key, 'pkcs1')),
    form('PKCS #8 with the label of PKCS #1', rsa, rsa.keyPem.replaceAll('PRIVATE', 'RSA PRIVATE')),
    form('SEC 1 after EC PARAMETERS', ec, P256_PARAMETERS + exported(ec.key, 'sec1')),
    form('RSA with 1,024 bits', withKey(rsaKey(1_024))),
    form('Ed25519', withKey(edKey())),
    form('P-384', withKey(ecKey('P-384'))),
    form('P-521', withKey(ecKey('P-521'))),
    form('the subject of the CA', certificate(ca.name, ca)),
    form('no digitalSignature', certificate('server', ca, { extensions: withoutDigitalSignature })),
    { name: 'the key first, in one file', cert: ec.keyPem + ec.certPem, key: ec.keyPem + ec.certPem },
    { name: 'a chain', cert: ofSite.certPem + site.certPem + ca.certPem, key: ofSite.keyPem },
  ];
}

/** Neither server starts with them. `error` is EdgeStore's. */
export function unusableForms(ca: IssuedCertificate): (FileForm & { readonly error: RegExp })[] {
  const { certPem: cert, keyPem, key } = certificate('server', ca);
  const encrypted = String(
    key.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'a' }),
  );
  return [
    { name: 'the key of another', cert, key: ca.keyPem, error: /own\.key is not the key of \S+own\.crt/ },
    { name: 'an encrypted key', cert, key: encrypted, error: /own\.key is encrypted/ },
    { name: 'swapped files', cert: keyPem, key: cert, error: /own\.crt contains no certificate/ },
  ];
}
