/** The extensions of a certificate, and the form that Go's crypto/x509 demands of each. */
import { isIP } from 'node:net';
import { DerReader, type Element, Tag, field, integerOf, isTrue, itemsOf, oidOf, tagged } from './der.ts';
import { CertificateError, malformed } from './errors.ts';
import { hostOfUri, isDomain, mailboxOf } from './name-syntax.ts';
import { constraintsOf, namesOf } from './names.ts';

/** OIDs in hexadecimal. */
export const Extension = {
  subjectKeyId: '551d0e',
  keyUsage: '551d0f',
  altNames: '551d11',
  basicConstraints: '551d13',
  nameConstraints: '551d1e',
  crlPoints: '551d1f',
  policies: '551d20',
  policyMappings: '551d21',
  authorityKeyId: '551d23',
  policyConstraints: '551d24',
  extendedKeyUsage: '551d25',
  inhibitAnyPolicy: '551d36',
  authorityAccess: '2b06010505070101',
} as const;
type ExtensionName = keyof typeof Extension;

/** By OID. */
export type Extensions = ReadonlyMap<string, { readonly isCritical: boolean; readonly value: Buffer }>;

export function extensionsIn(list: Element | undefined): Extensions {
  const extensions = new Map<string, { isCritical: boolean; value: Buffer }>();
  for (const parts of list === undefined ? [] : itemsOf(list.children[0]).map(itemsOf)) {
    const id = oidOf(parts[0]);
    if (extensions.has(id)) malformed('x509: certificate contains duplicate extension');
    extensions.set(id, { isCritical: isTrue(parts[1]), value: tagged(parts.at(-1), Tag.octets).content });
  }
  return extensions;
}

function areNameConstraints(value: Element): boolean {
  const lists = itemsOf(value);
  const isInOrder = lists.every(({ tag }, i) => tag === field(i) || (lists.length === 1 && tag === field(1)));
  if (!isInOrder || lists.length > 2 || lists.every(({ children }) => children.length === 0)) return false;
  const isSuffix = (name: string): boolean => name !== '.' && isDomain(name.replace(/^\./, ''));
  const { permitted, excluded } = constraintsOf(lists);
  return [permitted, excluded].every(
    ({ dns, uri, email }) =>
      dns.every(isSuffix) &&
      uri.every((name) => isSuffix(name) && isIP(name) === 0) &&
      email.every((name) => (name.includes('@') ? mailboxOf(name) !== null : isSuffix(name))),
  );
}

/** Each returns false or throws a `CertificateError` if the extension is malformed. */
const isWellFormed: Readonly<Record<ExtensionName, (value: Element, isCritical: boolean) => boolean>> = {
  subjectKeyId: ({ tag }, isCritical) => !isCritical && tag === Tag.octets,
  authorityKeyId: ({ tag }, isCritical) => !isCritical && tag === Tag.sequence,
  authorityAccess: (value, isCritical) =>
    !isCritical && itemsOf(value).every((each) => itemsOf(each)[0]?.tag === Tag.oid),
  keyUsage(value) {
    const [unusedBits = 8, ...bytes] = tagged(value, Tag.bits).content;
    return unusedBits < 8 && (bytes.at(-1) ?? 1) % 2 ** unusedBits === 0;
  },
  extendedKeyUsage: (value) => itemsOf(value).every(({ tag }) => tag === Tag.oid),
  basicConstraints: (value) =>
    itemsOf(value).every((item) =>
      item.tag === Tag.boolean ? ['00', 'ff'].includes(item.content.toString('hex')) : integerOf(item) >= 0n,
    ),
  altNames(value) {
    const { dns, email, uri } = namesOf(itemsOf(value));
    return !/\P{ASCII}/u.test([...dns, ...email].join()) && uri.every((each) => hostOfUri(each) !== null);
  },
  nameConstraints: areNameConstraints,
  crlPoints: (value) => itemsOf(value).every(({ tag }) => tag === Tag.sequence),
  policies(value) {
    const ids = itemsOf(value).map((policy) => oidOf(itemsOf(policy)[0]));
    return new Set(ids).size === ids.length;
  },
  policyMappings: (value) => itemsOf(value).every((pair) => itemsOf(pair).map(oidOf).length === 2),
  policyConstraints: (value) => itemsOf(value).every(({ content }) => content.length > 0),
  inhibitAnyPolicy: (value) => tagged(value, Tag.integer).content.length > 0,
};

/** The name of the first extension that is malformed; undefined: none. */
export function malformedAmong(extensions: Extensions): string | undefined {
  return (Object.keys(Extension) as ExtensionName[]).find((name) => {
    const found = extensions.get(Extension[name]);
    try {
      return found !== undefined && !isWellFormed[name](new DerReader().read(found.value), found.isCritical);
    } catch (error) {
      if (error instanceof CertificateError) return true;
      throw error;
    }
  });
}
