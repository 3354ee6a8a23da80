/**
 * The settings of one replica: the value of each option, and what follows from several options together. All
 * checks that concern two or more options are here; those of etcd have etcd's error messages.
 */
import { limits } from '../base/limits.ts';
import {
  clusterId,
  isPodName,
  ordinals,
  parseInitialCluster,
  slotByName,
  type InitialMember,
} from './cluster.ts';
import { usesDiscoveryService } from './discovery-options.ts';
import { durationHint } from './durations.ts';
import { ConfigError } from './errors.ts';
import { DEFAULT_CLIENT_URL, DEFAULT_PEER_URL } from './etcd-options.ts';
import { parseDuration, parseInteger } from './go-syntax.ts';
import { memoryProfiles } from './memory-profiles.ts';
import { parseOptions, type OptionValues } from './options.ts';
import { mismatchOf, withOwnMember, type InitialClusterMismatch } from './own-member.ts';
import { tlsSettings, type TlsFiles } from './tls.ts';
import { isLoopback, parseAddress, type Address } from './urls.ts';
import type { Warn } from './value-types.ts';
import { withWitness } from './witness-options.ts';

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
  /** Stops a first start (own-member.ts). Absent if --initial-cluster has this replica as configured. */
  readonly initialClusterMismatch?: InitialClusterMismatch | undefined;
  /** Never 0. Negative: no limit. */
  readonly quotaBytes: number;
  /** The budget for requests and responses in progress. */
  readonly clientMemoryBytes: number;
  /** null: as V8 likes. */
  readonly heapGrowthPercent: number | null;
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
  /** --initial-advertise-peer-urls is set, and not to its default. */
  readonly peerUrlsGiven: boolean;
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

export interface SettingsContext {
  /** A config file of etcd needs no advertise-client-urls. */
  readonly fromFile?: boolean;
  /** The address of this machine that is advertised for 0.0.0.0. Absent: the default URLs stay. */
  readonly defaultHost?: (() => string | undefined) | undefined;
  readonly warn?: Warn;
}

/** Checks the options that were given, by name, and derives the settings from them. @throws ConfigError */
export function settingsFrom(given: ReadonlyMap<string, string>, context: SettingsContext = {}): Settings {
  const { fromFile = false, warn = () => {} } = context;
  const values = withWitness(withEtcdDefaults(parseOptions(given, warn), context));
  const { name, advertisePeerUrls, founder, requestedSlot, slotBase } = values;
  if (!fromFile && given.has('listen-client-urls') && !given.has('advertise-client-urls'))
    throw new ConfigError('--advertise-client-urls is required when --listen-client-urls is set explicitly');

  const services = srvServices(values, warn);
  const registers = usesDiscoveryService(values);
  if ([values.initialCluster !== '', registers, services.length > 0].filter(Boolean).length > 1)
    throw new ConfigError(
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", ' +
        '"discovery-endpoints" or "discovery-srv"',
    );
  const initialClusterToken = registers ? values.discoveryToken : values.initialClusterToken;
  const discoveryUrls = [...new Set([...values.discoveryPeers, ...values.federationPeers])];
  const joining = values.initialClusterState === 'existing' || (founder !== '' && founder !== name);
  const listed = parseInitialCluster(
    values.initialCluster || advertisePeerUrls.map((url) => `${name}=${url}`).join(','),
    initialClusterToken,
  );
  const members = withOwnMember(listed, values, initialClusterToken);
  if (values.fleetTokenFile !== '' && values.fleetHub === '')
    throw new ConfigError('--fleet-token-file needs --fleet-hub');
  if ((values.fleetLogs || values.fleetSendEncrypted) && values.fleetKubeconfig === '')
    throw new ConfigError('--fleet-logs and --fleet-send-encrypted need --fleet-kubeconfig');
  if ((values.withoutQuorum !== '' || values.groupVoters > 0) && values.group === '')
    warn('--without-quorum and --group-voters have no effect without --group: this replica writes alone');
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
    initialClusterMismatch: mismatchOf(listed, values),
    initialClusterToken,
    dataDir,
    quotaBytes: values.quotaBytes || memory.quotaBytes,
    heapGrowthPercent: memory.heapGrowthPercent,
    // An event of a watch holds two values, and the request that caused it may still count.
    clientMemoryBytes: Math.max(memory.clientMemoryBytes, 4 * values.maxRequestBytes),
    discovery: { urls: discoveryUrls, services, bootstrap },
    joining,
    slotGiven,
    peerUrlsGiven: (given.get('initial-advertise-peer-urls') || DEFAULT_PEER_URL) !== DEFAULT_PEER_URL,
    sequentialRevisions,
    autoCompaction: autoCompaction(values, sequentialRevisions, warn),
    clientTls,
    peerTls,
    peersExposed: exposesPeers(peerUrls, peerTls, values),
  };
}

/** etcd's UpdateDefaultClusterFromName: options that spell out a default follow the other options, too. */
function withEtcdDefaults(values: OptionValues, { defaultHost }: SettingsContext): OptionValues {
  const { name, advertiseClientUrls, advertisePeerUrls } = values;
  const advertised = (urls: readonly string[], usual: string, [listened]: readonly Address[]) => {
    const host = urls.join() === usual && listened?.host === '0.0.0.0' ? defaultHost?.() : undefined;
    return host === undefined ? urls : [`${listened!.scheme}://${host}:${listened!.port}`];
  };
  const isDefault = values.initialCluster === `default=${DEFAULT_PEER_URL}`;
  const discovers = values.discoverySrv !== '' || values.discoveryToken !== '';
  const initialCluster = isDefault && (name !== 'default' || discovers) ? '' : values.initialCluster;
  return {
    ...values,
    initialCluster,
    advertiseClientUrls: advertised(advertiseClientUrls, DEFAULT_CLIENT_URL, values.listenClientUrls),
    advertisePeerUrls: initialCluster.includes(DEFAULT_PEER_URL)
      ? advertisePeerUrls
      : advertised(advertisePeerUrls, DEFAULT_PEER_URL, values.listenPeerUrls),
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
  const mismatch = mismatchOf(members, settings);
  if (mismatch !== undefined) throw new ConfigError(mismatch.message);
  return { ...settings, ...initialCluster(members, settings) };
}

function initialCluster(
  members: readonly InitialMember[],
  {
    name,
    requestedSlot,
    slotBase,
    joining,
  }: Pick<Settings, 'name' | 'requestedSlot' | 'slotBase' | 'joining'>,
): InitialClusterSettings {
  const own = members.find((member) => member.name === name)!;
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

/**
 * Names of the SRV records: formed as etcd forms them, or given in full, as for the port of a headless
 * Service (`_peer._tcp.NAME.NAMESPACE.svc.cluster.local`).
 */
function srvServices(
  { discoverySrv: domain, discoverySrvName: suffix, peerCertFile }: OptionValues,
  warn: Warn,
): Settings['discovery']['services'] {
  if (domain === '') {
    if (suffix !== '') warn('--discovery-srv-name has no effect without --discovery-srv');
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
  warn: Warn,
): Settings['autoCompaction'] {
  const byDefault = sequentialRevisions ? '0' : mode === 'periodic' ? '10m' : '1000';
  const text = autoCompactionRetention || byDefault;
  const count = parseInteger(text, 0, Number.MAX_SAFE_INTEGER);
  const durationMs = parseDuration(text);
  if (count === undefined && durationMs === undefined)
    throw new ConfigError(
      `invalid value "${text}" for flag --auto-compaction-retention in mode ${mode}: ` +
        (mode === 'revision' ? 'must be a number' : durationHint(text)),
    );
  if (mode === 'revision' && count === undefined)
    warn(
      `--auto-compaction-retention=${text} in mode revision keeps one revision for each nanosecond, as in ` +
        'etcd, so history is hardly ever compacted. Use --auto-compaction-mode=periodic',
    );
  // As in etcd, a periodic retention without a unit counts hours.
  const periodMs = count === undefined ? durationMs! : count * 3_600_000;
  const retention = Math.max(0, mode === 'periodic' ? periodMs : (count ?? Math.floor(periodMs * 1e6)));
  return retention === 0 ? { mode: 'off', retention: 0 } : { mode, retention };
}
