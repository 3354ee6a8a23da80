/** The names in a certificate, and the constraints that a CA puts on them, as Go's crypto/x509 reads them. */
import { BlockList, isIP } from 'node:net';
import { type Element, field, itemsOf } from './der.ts';
import { malformed } from './errors.ts';
import { hostOfUri, isDomain, isHostName, mailboxOf } from './name-syntax.ts';

/** The tags of the kinds of GeneralName that Go knows. */
const KINDS = { email: 0x81, dns: 0x82, uri: 0x86, ip: 0x87 } as const;
type Kind = keyof typeof KINDS;
const kinds = Object.keys(KINDS) as Kind[];

/** In lower case, but for mailboxes. In constraints, an address has the length of its prefix: `10.0.0.0/8`. */
export type Names = Readonly<Record<Kind, readonly string[]>>;

export interface NameConstraints {
  readonly permitted: Names;
  readonly excluded: Names;
  /** Such as directory names. */
  readonly hasOtherKinds: boolean;
}

export interface Named {
  readonly commonName: string;
  readonly names: Names;
}

/** @param list of GeneralName */
export function namesOf(list: readonly Element[], readIp: (bytes: Buffer) => string = addressOf): Names {
  const all = (kind: Kind): Buffer[] =>
    list.filter(({ tag }) => tag === KINDS[kind]).map(({ content }) => content);
  const texts = (kind: Kind): string[] => all(kind).map((bytes) => bytes.toString('latin1').toLowerCase());
  return {
    email: all('email').map((bytes) => bytes.toString('latin1')),
    dns: texts('dns'),
    uri: texts('uri'),
    ip: all('ip').map((ip) => readIp(ip)),
  };
}

export function constraintsOf(lists: readonly Element[]): NameConstraints {
  const [permitted = [], excluded = []] = [field(0), field(1)].map((wanted) =>
    lists.find(({ tag }) => tag === wanted)?.children.map((subtree) => itemsOf(subtree)[0] ?? malformed()),
  );
  const known: readonly number[] = Object.values(KINDS);
  return {
    permitted: namesOf(permitted, subnetOf),
    excluded: namesOf(excluded, subnetOf),
    hasOtherKinds: [...permitted, ...excluded].some(({ tag }) => !known.includes(tag)),
  };
}

function addressOf(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  return bytes.length === 16 ? bytes.toString('hex').match(/..../g)!.join(':') : malformed();
}

function subnetOf(bytes: Buffer): string {
  const mask = [...bytes.subarray(bytes.length / 2)]
    .map((byte) => byte.toString(2).padStart(8, '0'))
    .join('');
  const ones = /^(1*)0*$/.exec(mask)?.[1] ?? malformed();
  return `${addressOf(bytes.subarray(0, bytes.length / 2))}/${ones.length}`;
}

const familyOf = (address: string): 'ipv4' | 'ipv6' => (address.includes(':') ? 'ipv6' : 'ipv4');

/** @param subnet without a length: one address */
function isInSubnet(address: string, subnet: string): boolean {
  const [base = '', bits] = subnet.split('/');
  const list = new BlockList();
  if (bits === undefined) list.addAddress(base, familyOf(base));
  // The list would take an IPv4 address for a part of ::/0.
  else if (familyOf(base) !== familyOf(address)) return false;
  else list.addSubnet(base, Number(bits), familyOf(base));
  return list.check(address, familyOf(address));
}

const parentOf = (name: string): string => name.replace(/^[^.]*/, '');

function matches(pattern: string, host: string): boolean {
  const plain = host.replace(/\.$/, '');
  if (!isHostName(plain) || !isHostName(pattern.replace(/^\*\./, '')))
    return plain !== '' && pattern === host;
  return pattern === plain || pattern === `*${parentOf(plain)}`;
}

/** Whether an alternative name is this host name or address. Unlike Node, Go takes `*.etcd` as a wildcard. */
export function hasAltName({ dns, ip }: Names, host: string): boolean {
  if (isIP(host) !== 0) return ip.some((own) => isInSubnet(host, own));
  return dns.some((pattern) => matches(pattern.toLowerCase(), host.toLowerCase()));
}

/** Without any DNS name, the common name serves as one. Go refuses that, but replicas may depend on it. */
export const withCommonName = ({ names, commonName }: Named): Names =>
  names.dns.length > 0 ? names : { ...names, dns: [commonName.toLowerCase()] };

export const namesHost = (certificate: Named, host: string): boolean =>
  hasAltName(withCommonName(certificate), host);

/** With a dot in front, a constraint stands only for the names below it. */
const isInDomain = (name: string, domain: string): boolean =>
  domain === '' || (domain.startsWith('.') ? name.endsWith(domain) : `.${name}`.endsWith(`.${domain}`));

/** An IPv4 address in the form of IPv6 is valid for that host, but is in no IPv4 subnet. */
const isMapped = (address: string): boolean => address.startsWith('0000:0000:0000:0000:0000:ffff:');

/** What constraints are compared with; null if the name is such that no constraint could be enforced. */
function domainOf(kind: Exclude<Kind, 'ip'>, name: string): string | null {
  if (kind === 'dns') return isDomain(name) ? name : null;
  if (kind === 'email') return mailboxOf(name)?.domain ?? null;
  const host = hostOfUri(name) ?? '';
  return host === '' || host.startsWith('[') || isIP(host) !== 0 ? null : host;
}

function isForbidden(kind: Kind, name: string, constraints: NameConstraints): boolean {
  const [permitted, excluded] = [constraints.permitted[kind], constraints.excluded[kind]];
  const violates = (covers: (constraint: string) => boolean): boolean =>
    (permitted.length > 0 && !permitted.some(covers)) || excluded.some(covers);
  if (kind === 'ip')
    return isMapped(name)
      ? permitted.length + excluded.length > 0
      : violates((subnet) => isInSubnet(name, subnet));
  const domain = domainOf(kind, name);
  if (domain === null) return true;
  const isMailbox = (constraint: string): boolean => kind === 'email' && constraint.includes('@');
  // A wildcard must not stand for an excluded name either.
  const isSibling = (constraint: string): boolean =>
    !isMailbox(constraint) &&
    parentOf(domain) !== '' &&
    parentOf(constraint.toLowerCase()) === parentOf(domain);
  if (domain.startsWith('*') && excluded.some(isSibling)) return true;
  return violates((constraint) => {
    if (!isMailbox(constraint)) return isInDomain(domain, constraint.toLowerCase());
    const mailbox = mailboxOf(constraint);
    return mailbox?.domain === domain && mailbox.local === mailboxOf(name)?.local;
  });
}

/** The first name that the constraints forbid; undefined: none. */
export const forbiddenName = (names: Names, constraints: NameConstraints): string | undefined =>
  kinds.flatMap((kind) => names[kind].filter((name) => isForbidden(kind, name, constraints)))[0];
