/**
 * The settings of one replica: the value of each option, and what follows from several options together. All
 * checks that concern two or more options are here; those of etcd have etcd's error messages.
 */
import { limits } from '../base/limits.ts';
import { clusterId, isPodName, ordinals, parseInitialCluster, slotByName } from './cluster.ts';
import type { InitialMember } from './cluster.ts';
import { usesDiscoveryService } from './discovery-options.ts';
import { ConfigError } from './errors.ts';
import { parseDuration, parseInteger } from './go-syntax.ts';
import { memoryProfiles } from './memory-profiles.ts';
import { parseOptions } from './options.ts';
import type { OptionValues } from './options.ts';
import { tlsSettings } from './tls.ts';
import type { TlsFiles } from './tls.ts';
import { isLoopback, parseAddress } from './urls.ts';

/** The members that bootstrap the cluster, and this replica's place among them. */
interface InitialClusterSettings {
  /** Includes this replica. */
  readonly initialCluster: readonly (InitialMember & { readonly slot: number })[];
  /**
   * Of a new cluster; a replica that joins or has been a member learns the ID from the cluster or its disk.
   */
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly slot: number;
}

/** What follows from several options. */
interface DerivedSettings extends InitialClusterSettings {
  readonly dataDir: string;
  /** Never 0. Negative: no limit. */
  readonly quotaBytes: number;
  /** The budget for requests and responses in progress. */
  readonly clientMemoryBytes: number;
  /** Where to look for other replicas. */
  readonly discovery: {
    readonly urls: readonly string[];
    readonly services: readonly { readonly name: string; readonly scheme: 'http' | 'https' }[];
    /** The SRV records of `services` list the initial cluster; until then it is this replica alone. */
    readonly bootstrap: boolean;
  };
  /** The replica joins a cluster, and serves clients once it has caught up. */
  readonly joining: boolean;
  /** No other slot will do: it is --slot, or --slot-base plus the ordinal of a pod. */
  readonly slotGiven: boolean;
  /** Revisions count by one, as in etcd: there is one member, and no way for it to find others. */
  readonly sequentialRevisions: boolean;
  /** `retention` is in milliseconds or revisions, according to `mode`. */
  readonly autoCompaction: {
    readonly mode: 'off' | 'periodic' | 'revision';
    readonly retention: number;
  };
  /** undefined: no certificate was given. */
  readonly clientTls: TlsFiles | undefined;
  readonly peerTls: TlsFiles | undefined;
  /** Other hosts can reach the peer port, or are dialled. */
  readonly peersExposed: boolean;
}

export type Settings = Omit<OptionValues, keyof DerivedSettings> & DerivedSettings;

/** Checks the options that were given, by name, and derives the settings from them. @throws ConfigError */
export function settingsFrom(given: ReadonlyMap<string, string>): Settings {
  const values = parseOptions(given);
  const { name, advertisePeerUrls, founder, requestedSlot, slotBase } = values;
  if (given.has('listen-client-urls') && !given.has('advertise-client-urls'))
    throw new ConfigError('--advertise-client-urls is required when --listen-client-urls is set explicitly');

  const services = srvServices(values);
  const registers = usesDiscoveryService(values);
  if ([values.initialCluster !== '', registers, services.length > 0].filter(Boolean).length > 1)
    throw new ConfigError(
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", ' +
        '"discovery-endpoints" or "discovery-srv"',
    );
  const initialClusterToken = registers ? values.discoveryToken : values.initialClusterToken;
  const discoveryUrls = [...new Set([...values.discoveryPeers, ...values.federationPeers])];
  const joining = values.initialClusterState === 'existing' || (founder !== '' && founder !== name);
  const members = parseInitialCluster(
    values.initialCluster || advertisePeerUrls.map((url) => `${name}=${url}`).join(','),
    initialClusterToken,
  );
  if (values.orderedWrites && values.linearizableReads === 'local')
    throw new ConfigError('--ordered-writes has no effect with --linearizable-reads=local');
  const dataDir = values.dataDir || `${name}.edgestore`;
  const { clientTls, peerTls } = tlsSettings(values, dataDir);
  const listened = values.listenPeerUrls.map(({ url }) => url);
  const peerUrls = [...listened, ...members.flatMap((member) => member.peerUrls), ...discoveryUrls];
  const sequentialRevisions =
    members.length === 1 &&
    !joining &&
    !registers &&
    services.length === 0 &&
    discoveryUrls.length === 0 &&
    !values.stridedRevisions;
  const memory = memoryProfiles[values.memoryProfile];
  const bootstrap = services.length > 0 && !joining;
  const initial = initialCluster(members, { ...values, joining });
  // A restart does not discover the other founders' names, on which the slot may depend.
  const isKnownAtRestart = joining || !(registers || bootstrap);
  const isPod = given.has('slot-base') && isKnownAtRestart && isPodName(name, slotBase);
  const slotGiven = requestedSlot !== null || (isPod && initial.slot === slotByName(name, slotBase));

  return {
    ...values,
    ...initial,
    initialClusterToken,
    dataDir,
    quotaBytes: values.quotaBytes || memory.quotaBytes,
    clientMemoryBytes: memory.clientMemoryBytes,
    discovery: { urls: discoveryUrls, services, bootstrap },
    joining,
    slotGiven,
    sequentialRevisions,
    autoCompaction: autoCompaction(values, sequentialRevisions),
    clientTls,
    peerTls,
    peersExposed: exposesPeers(peerUrls, peerTls, values),
  };
}

/**
 * Whether peers are, or can be, on other hosts. Then they must prove that they are members.
 * @throws ConfigError if they cannot
 */
export function exposesPeers(
  urls: readonly string[],
  peerTls: TlsFiles | undefined,
  { peerSecretFile, peerInsecure }: Pick<OptionValues, 'peerSecretFile' | 'peerInsecure'>,
): boolean {
  const remote = urls.filter((url) => {
    const { host, path } = parseAddress(url);
    return path === '' && !isLoopback(host);
  });
  const mutualTls = peerTls !== undefined && (peerTls.clientCertAuth || peerTls.trustedCaFile !== '');
  const unproven = remote.find((url) => !mutualTls || !url.startsWith('https:'));
  if (unproven !== undefined && peerSecretFile === '' && !peerInsecure)
    throw new ConfigError(
      `${unproven}: replicas on other hosts must prove that they are members. Give all replicas the same ` +
        '--peer-secret-file, or mutual TLS (https URLs, --peer-cert-file, --peer-key-file, ' +
        '--peer-trusted-ca-file). --peer-insecure starts without a proof: everybody who reaches the peer ' +
        'port can then read, change and delete all data',
    );
  return remote.length > 0;
}

/**
 * The settings of a replica whose initial cluster has been discovered.
 * @param text NAME=URL, comma-separated @throws ConfigError
 */
export function withInitialCluster(settings: Settings, text: string): Settings {
  const members = parseInitialCluster(text, settings.initialClusterToken);
  return { ...settings, ...initialCluster(members, settings) };
}

function initialCluster(
  members: readonly InitialMember[],
  {
    name,
    advertisePeerUrls,
    requestedSlot,
    slotBase,
    joining,
  }: Pick<Settings, 'name' | 'advertisePeerUrls' | 'requestedSlot' | 'slotBase' | 'joining'>,
): InitialClusterSettings {
  const own = members.find((member) => member.name === name);
  if (own === undefined)
    throw new ConfigError(`couldn't find local name "${name}" in the initial cluster configuration`);
  checkOwnUrls(own, advertisePeerUrls);
  const slots = new Map(
    [
      ...ordinals(
        members.map((member) => member.name),
        slotBase,
      ),
    ].map(([member, ordinal]) => [member, slotBase + ordinal]),
  );
  // The other members may be at other sites, with slot bases of their own: only the replica's own name
  // counts. Founders must all arrive at the same slots.
  if (joining) slots.set(name, slotByName(name, slotBase) ?? slotBase);
  if (requestedSlot !== null) slots.set(name, requestedSlot);
  const slotOf = (member: string): number => slots.get(member) ?? 0;
  if (slotOf(name) >= limits.slots)
    throw new ConfigError(
      `slot ${slotOf(name)} (--slot-base plus the ordinal of ${name}) is above ${limits.slots - 1}`,
    );
  return {
    initialCluster: members.map((member) => ({ ...member, slot: slotOf(member.name) })),
    clusterId: clusterId(members.map((member) => member.id)),
    memberId: own.id,
    slot: slotOf(name),
  };
}

/** etcd's advertiseMatchesCluster, without resolving names. @throws ConfigError */
function checkOwnUrls({ name, peerUrls }: InitialMember, advertised: readonly string[]): void {
  const named = (urls: readonly string[]): string => urls.map((url) => `${name}=${url}`).join(',');
  const missing = peerUrls.filter((url) => !advertised.includes(url));
  if (missing.length > 0)
    throw new ConfigError(
      `--initial-cluster has ${named(missing)} but missing from ` +
        `--initial-advertise-peer-urls=${advertised.join(',')}`,
    );
  const extra = advertised.filter((url) => !peerUrls.includes(url));
  if (extra.length > 0)
    throw new ConfigError(
      `--initial-advertise-peer-urls has ${extra.join(',')} but missing from ` +
        `--initial-cluster=${named(peerUrls)}`,
    );
}

/**
 * Names of the SRV records: formed as etcd forms them, or given in full, as for the port of a headless
 * Service (`_peer._tcp.NAME.NAMESPACE.svc.cluster.local`).
 */
function srvServices({
  discoverySrv: domain,
  discoverySrvName: suffix,
  peerCertFile,
}: OptionValues): Settings['discovery']['services'] {
  if (domain === '') {
    if (suffix !== '') throw new ConfigError('--discovery-srv-name needs --discovery-srv');
    return [];
  }
  if (domain.startsWith('_')) {
    if (suffix !== '')
      throw new ConfigError(
        `--discovery-srv-name cannot be used when --discovery-srv names the records in full (${domain})`,
      );
    return [{ name: domain, scheme: peerCertFile === '' ? 'http' : 'https' }];
  }
  const dashed = suffix === '' ? '' : `-${suffix}`;
  return [
    { name: `_etcd-server-ssl${dashed}._tcp.${domain}`, scheme: 'https' },
    { name: `_etcd-server${dashed}._tcp.${domain}`, scheme: 'http' },
  ];
}

function autoCompaction(
  { autoCompactionMode: mode, autoCompactionRetention }: OptionValues,
  sequentialRevisions: boolean,
): Settings['autoCompaction'] {
  const byDefault = sequentialRevisions ? '0' : mode === 'periodic' ? '10m' : '1000';
  const text = autoCompactionRetention || byDefault;
  const count = parseInteger(text, 0, Number.MAX_SAFE_INTEGER);
  // As in etcd, a periodic retention without a unit counts hours.
  const retention =
    mode === 'revision' ? count : count === undefined ? parseDuration(text) : count * 3_600_000;
  if (retention === undefined || retention < 0)
    throw new ConfigError(`invalid value "${text}" for flag --auto-compaction-retention in mode ${mode}`);
  return retention === 0 ? { mode: 'off', retention: 0 } : { mode, retention };
}
