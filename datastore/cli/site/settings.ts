/** What describes a site. All of its files follow from this and from the keys of the cluster. */
import { isIPv4 } from 'node:net';
import { ConfigError } from '../../config/errors.ts';

export const LAYOUTS = ['systemd', 'static-pods', 'k3s'] as const;

export interface SiteMember {
  readonly name: string;
  readonly address: string;
  /**
   * The slot of the replica, which also selects the site's address ranges. The members agree on slots, so two
   * sites never serve with the same ranges.
   */
  readonly slot: number;
}

/** The value of `--witness` that stands for the hub of the fleet. */
export const HUB = 'hub';
/** The flags that name files. Their contents are kept with the keys of the cluster. */
export const WITNESS_FILES = [
  'witness-cacert',
  'witness-cert',
  'witness-cert-key',
  'witness-password-file',
] as const;
export type WitnessFile = (typeof WITNESS_FILES)[number];

export interface SiteWitness {
  /** Client URLs, separated by commas, or `HUB`. */
  readonly store: string;
  /** Empty at a hub, which chooses the key. */
  readonly key: string;
  /** Empty if there is none. */
  readonly user: string;
  readonly files: readonly WitnessFile[];
}

export interface SiteSettings extends SiteMember {
  /** The token of the cluster. It is not a secret. */
  readonly cluster: string;
  readonly layout: (typeof LAYOUTS)[number];
  /** Of all sites together. */
  readonly serviceRange: string;
  readonly maxSites: number;
  readonly image: string;
  readonly kubernetesVersion: string;
  /** The name of the quorum group of all machines. Without it, each machine is a cell. */
  readonly group?: string;
  readonly witness?: SiteWitness;
  /** What stands in front of the apiservers of a group. */
  readonly sharedAddress?: string;
  /** Whether this cell runs the StatefulSet controller as a program of its own. */
  readonly statefulSets: boolean;
  /** How long pods stay on an unreachable node, unless they say otherwise. */
  readonly tolerationSeconds?: number;
  /** Whether it was given a hub. Its replica then has access to the apiserver. Guests inherit it. */
  readonly isInFleet?: boolean;
  /** The replica does not have all data of K3s yet, so K3s must stay on SQLite. */
  readonly isTakingOver?: boolean;
  /** Further flags of the replica. A guest gets those of the site that invites it. */
  readonly replicaFlags?: readonly string[];
  /** Whom a replica with an empty disk asks for the data. Without any, it creates the cluster. */
  readonly peers: readonly SiteMember[];
}

/** For cells: a day, so that most partitions start no second copy of a pod. */
export const TOLERATION_SECONDS = 86_400;

export const PORTS = {
  client: 2379,
  peer: 2380,
  apiserver: 6443,
  controllers: 10257,
  scheduler: 10259,
  statefulSets: 10261,
};
const NODE_PORTS = { first: 30_000, count: 2_768 };

const matches = (pattern: RegExp, value: unknown): boolean =>
  typeof value === 'string' && pattern.test(value);

function check(valid: boolean, subject: string, expected: string, value: unknown): void {
  if (!valid) throw new ConfigError(`${subject} must be ${expected}, not ${JSON.stringify(value)}`);
}

const isSiteName = (name: string): boolean => matches(/^[a-z0-9]([a-z0-9-]{0,48}[a-z0-9])?$/, name);
/** Kubernetes accepts no loopback or link-local address as an endpoint. Multicast begins at 224. */
const isSiteAddress = (address: string): boolean =>
  isIPv4(address) && matches(/^(?!0\.|127\.|169\.254\.)/, address) && parseInt(address, 10) < 224;

export function checkMachine({ name, address }: Omit<SiteMember, 'slot'>): void {
  check(isSiteName(name), '--name', 'up to 50 lower-case letters, digits and dashes', name);
  check(
    isSiteAddress(address),
    '--address',
    'a routable IPv4 address that the other sites can reach',
    address,
  );
}

function checkGroup({ group, witness, sharedAddress }: SiteSettings): void {
  if (group !== undefined)
    check(isSiteName(group), '--group', 'up to 50 lower-case letters, digits and dashes', group);
  if (sharedAddress !== undefined)
    check(
      isIPv4(sharedAddress) || matches(/^([a-z0-9][a-z0-9-]*\.)*[a-z][a-z0-9-]*$/, sharedAddress),
      '--shared-address',
      'a lower-case DNS name or an IPv4 address, without a port',
      sharedAddress,
    );
  if (witness === undefined) return;
  const { store, key, user, files } = witness;
  for (const [flag, value] of Object.entries({ witness: store, 'witness-key': key, 'witness-user': user }))
    check(matches(/^[\w.,:/=@+-]*$/, value), `--${flag}`, 'letters, digits and _.,:/=@+- only', value);
  check(
    Array.isArray(files) && files.every((file: WitnessFile) => WITNESS_FILES.includes(file)),
    'the files of the witness',
    `some of ${WITNESS_FILES.join(', ')}`,
    files,
  );
}

/** The values may come from another machine, and become part of commands that root runs. */
export function checkSettings(site: SiteSettings): SiteSettings {
  const { cluster, layout, maxSites, image, kubernetesVersion, serviceRange, slot, peers } = site;
  check(Array.isArray(peers), 'peers', 'a list', peers);
  [site, ...peers].forEach(checkMachine);
  checkGroup(site);
  check(matches(/^[0-9a-f]+$/, cluster), 'cluster', 'hexadecimal', cluster);
  check(LAYOUTS.includes(layout), '--layout', `one of ${LAYOUTS.join(', ')}`, layout);
  check([2, 4, 8, 16, 32, 64].includes(maxSites), '--max-sites', 'a power of two from 2 to 64', maxSites);
  check(Number.isInteger(slot) && slot >= 0 && slot < maxSites, 'slot', `below ${maxSites}`, slot);
  const { tolerationSeconds = 0 } = site;
  check(
    /^\d{1,9}$/.test(String(tolerationSeconds)),
    '--toleration-seconds',
    'a whole number',
    tolerationSeconds,
  );
  check(matches(/^\w[\w./:@-]*$/, image), '--image', 'the name of an image', image);
  check(
    matches(/^v\d+\.\d+\.\d+$/, kubernetesVersion),
    '--kubernetes-version',
    'like v1.36.3',
    kubernetesVersion,
  );
  const [, network = '', bits] = /^([\d.]+)\/(1[2-9]|2[0-2])$/.exec(serviceRange) ?? [];
  check(
    isIPv4(network) && toNumber(network) % 2 ** (32 - Number(bits)) === 0,
    '--service-range',
    'an IPv4 network from /12 to /22',
    serviceRange,
  );
  check(
    layout === 'k3s' || (toNumber(site.address) ^ toNumber(network)) >>> (32 - Number(bits)) !== 0,
    '--address',
    `outside of ${serviceRange} (--service-range)`,
    site.address,
  );
  return site;
}

const toNumber = (address: string): number =>
  address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
const toAddress = (value: number): string => [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join('.');

/** The share of a slot in the Service addresses and node ports. */
export function rangesOf({ serviceRange, maxSites, slot }: SiteSettings): {
  services: string;
  firstService: string;
  nodePorts: string;
} {
  const [network = '', wholeBits] = serviceRange.split('/');
  const bits = Number(wholeBits) + Math.log2(maxSites);
  const start = toNumber(network) + slot * 2 ** (32 - bits);
  const ports = Math.floor(NODE_PORTS.count / maxSites);
  const firstPort = NODE_PORTS.first + slot * ports;
  return {
    services: `${toAddress(start)}/${bits}`,
    firstService: toAddress(start + 1),
    nodePorts: `${firstPort}-${firstPort + ports - 1}`,
  };
}

export const slotsOf = ({ maxSites }: SiteSettings): number[] => [...Array(maxSites).keys()];

/**
 * The settings of a machine that `inviter` admits. With the name and address of a member, it replaces that
 * member. @throws ConfigError
 */
export function settingsOfGuest(
  inviter: SiteSettings,
  members: readonly (SiteMember & { readonly connected: boolean })[],
  { name, address }: Omit<SiteMember, 'slot'>,
): SiteSettings {
  checkMachine({ name, address });
  const replaced = members.find((member) => member.name === name || member.address === address);
  if (
    replaced !== undefined &&
    (replaced.connected || replaced.name !== name || replaced.address !== address)
  )
    throw new ConfigError(
      `${replaced.name} at ${replaced.address} is a member already. Use another name and address. ` +
        'To replace that machine, turn it off, and use both its name and its address',
    );
  if (replaced === undefined && inviter.witness !== undefined && members.length >= 2)
    throw new ConfigError(
      'a group with a witness has two machines. To replace one, turn it off, and use its name and its ' +
        'address. To add a third, first remove the witness: see docs/operations/sites.md#groups',
    );
  const free = slotsOf(inviter).filter((slot) => !members.some((member) => member.slot === slot));
  // A machine that was invited earlier may not have started yet.
  const promised = inviter.peers.filter((peer) => peer.name !== name).map(({ slot }) => slot);
  const slot = replaced?.slot ?? free.find((one) => !promised.includes(one)) ?? free[0];
  if (slot === undefined)
    throw new ConfigError(
      inviter.group === undefined
        ? `all ${inviter.maxSites} address ranges are in use (--max-sites). Remove a member`
        : `a site has at most ${inviter.maxSites} machines. Remove a member`,
    );
  // Members that were added by hand may have any name and URL. The guest learns of them when it joins.
  const peers = members
    .filter((member) => member !== replaced && isSiteName(member.name) && isSiteAddress(member.address))
    .map(memberOf);
  return { ...inviter, name, address, slot, statefulSets: false, peers };
}

const memberOf = ({ name, address, slot }: SiteMember): SiteMember => ({ name, address, slot });

export function withPeer(site: SiteSettings, peer: SiteMember): SiteSettings {
  const others = site.peers.filter(
    ({ name, address, slot }) => name !== peer.name && address !== peer.address && slot !== peer.slot,
  );
  return { ...site, peers: [...others, memberOf(peer)] };
}
