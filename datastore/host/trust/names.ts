/** The names in a certificate, and the constraints that a CA puts on them, as Go's crypto/x509 reads them. */
import { BlockList, isIP } from 'node:net';
import { type Element, field, itemsOf } from './der.ts';
import { malformed } from './errors.ts';

/** The tags of the kinds of GeneralName that Go knows. */
const KINDS = { email: 0x81, dns: 0x82, uri: 0x86, ip: 0x87 } as const;
type Kind = keyof typeof KINDS;
const kinds = Object.keys(KINDS) as Kind[];

/** In lower case. In constraints, an address has the length of its prefix: `10.0.0.0/8`. */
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
    email: texts('email'),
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

const plainHost = (host: string): string => host.toLowerCase().replace(/\.$/, '');
const parentOf = (name: string): string => name.replace(/^[^.]*/, '');
const matches = (pattern: string, host: string): boolean =>
  pattern === host ||
  (pattern.startsWith('*.') && !host.startsWith('.') && parentOf(pattern) === parentOf(host));

/** Whether an alternative name is this host name or address. Unlike Node, Go takes `*.etcd` as a wildcard. */
export function hasAltName({ dns, ip }: Names, host: string): boolean {
  if (isIP(host) !== 0) return ip.some((own) => isInSubnet(host, own));
  return dns.some((pattern) => matches(plainHost(pattern), plainHost(host)));
}

/** Without any DNS name, the common name serves as one. Go refuses that, but replicas may depend on it. */
export const withCommonName = ({ names, commonName }: Named): Names =>
  names.dns.length > 0 ? names : { ...names, dns: [commonName.toLowerCase()] };

export const namesHost = (certificate: Named, host: string): boolean =>
  hasAltName(withCommonName(certificate), host);

/** With a dot in front, a constraint stands only for the names below it. */
const isInDomain = (name: string, domain: string): boolean =>
  domain === '' || (domain.startsWith('.') ? name.endsWith(domain) : `.${name}`.endsWith(`.${domain}`));

const hostOfUri = (uri: string): string => URL.parse(uri)?.hostname ?? '';

const isWithin: Readonly<Record<Kind, (name: string, constraint: string) => boolean>> = {
  dns: isInDomain,
  ip: isInSubnet,
  email: (name, constraint) =>
    constraint.includes('@') ? name === constraint : isInDomain(name.replace(/^.*@/, ''), constraint),
  uri: (name, constraint) => isInDomain(hostOfUri(name), constraint),
};

/** The first name that the constraints forbid; undefined: none. */
export function forbiddenName(names: Names, { permitted, excluded }: NameConstraints): string | undefined {
  const isForbidden = (kind: Kind, name: string): boolean => {
    if (kind === 'uri' && (hostOfUri(name) === '' || isIP(hostOfUri(name)) !== 0)) return true;
    const covers = (constraint: string): boolean => isWithin[kind](name, constraint);
    if (permitted[kind].length > 0 && !permitted[kind].some(covers)) return true;
    // A wildcard must not stand for an excluded name either.
    return excluded[kind].some((each) => covers(each) || (kind === 'dns' && matches(name, each)));
  };
  return kinds.flatMap((kind) => names[kind].filter((name) => isForbidden(kind, name)))[0];
}
