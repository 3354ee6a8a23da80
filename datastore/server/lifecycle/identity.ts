/**
 * The identity of this replica: member id, name, slot and incarnation, and the membership that it starts
 * with. They come from the data directory. If that is empty, they come from the settings, or from the cluster
 * that admits the replica.
 */
import { limits } from '../../base/limits.ts';
import { memberId } from '../../config/cluster.ts';
import { ConfigError } from '../../config/errors.ts';
import { checkOwnMember } from '../../config/own-member.ts';
import { withInitialCluster, type Settings } from '../../config/settings.ts';
import type { Discovery, SeedAddress } from '../../replication/gossip/discovery.ts';
import type { Host } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { bindLog, firstConfiguration, memberFor } from '../../replication/membership/configuration.ts';
import { isUnfounded, type SavedMembership } from '../../replication/membership/saved-membership.ts';
import { incarnationOf, slotOf, type LogId } from '../../replication/types.ts';
import type { Identified } from '../../store/types.ts';
import { withRegisteredCluster, type DiscoveryService } from './discovery-service.ts';
import { forgetRequestedIncarnation, hasAskedToJoin, joinCluster } from './join-cluster.ts';
import { createMarker } from './marker-file.ts';
import { forgetOriginToJoin, originToJoin, UNCHECKED_MARKER } from './restored-directory.ts';
import { findRestoredStore, namesPeers } from './restored-peers.ts';
import { formerPeerURLs, requiredPeerURLs } from './salvage/quarantine.ts';

/**
 * Makes the function for `StoreOptions.identify`. That function waits until the cluster admits the replica,
 * and rejects with a `ConfigError` where the settings must be corrected.
 */
export function identify(
  given: Settings,
  host: Host,
  log: Logger,
  discovery: Discovery | null = null,
  service: DiscoveryService | null = null,
): (saved: SavedMembership | null, recovered: LogId | null) => Promise<Identified> {
  const find = async (onDisk: SavedMembership | null, recovered: LogId | null): Promise<Identified> => {
    const restored = onDisk !== null && isUnfounded(onDisk) ? onDisk : null;
    const saved = restored === null ? onDisk : null;
    // A disk with a membership needs no initial cluster, and so neither DNS nor the discovery service.
    if (saved === null && !(await rejoins(given, host)))
      await checkOwnMember(given.initialClusterMismatch, given.advertisePeerUrls, host.names);
    let settings = given;
    if (discovery !== null && given.discovery.bootstrap && saved === null)
      settings = await withDiscoveredCluster(given, host, log, discovery);
    if (service !== null && onDisk === null && !(await rejoins(given, host)))
      settings = await withRegisteredCluster(given, service, host.clock, log);
    if (recovered !== null) {
      await forgetRequestedIncarnation(host, settings.dataDir);
      if (restored === null) checkSlot(settings, slotOf(recovered));
    }
    if (saved !== null) await forgetOriginToJoin(host.disk, settings.dataDir);
    if (restored !== null && namesPeers({ settings, host, log, discovery }))
      await createMarker(host.disk, settings.dataDir, UNCHECKED_MARKER);
    const incarnation = recovered === null ? host.random.uint32() : incarnationOf(recovered);
    if (saved !== null) return fromDisk(settings, saved, recovered, incarnation);
    const initial =
      restored === null || recovered === null
        ? initialMembership(settings)
        : restoredMembership(settings, restored.clusterId, slotOf(recovered));
    if (recovered !== null) {
      const slot = slotOf(recovered);
      const configuration = bindLog(initial.configuration, slot, recovered) ?? initial.configuration;
      return {
        self: ownInfo(settings, initial, slot),
        membership: { ...initial, configuration },
        incarnation,
      };
    }
    return fromCluster(settings, host, log, discovery, initial, incarnation);
  };
  return async (onDisk, recovered) => {
    // The journal gets the log before the membership. A replica that has crashed between the two must ask again,
    // because the flags of a joiner describe another cluster.
    const asksAgain = onDisk === null && recovered !== null && (await hasAskedToJoin(host, given.dataDir));
    const { self, ...rest } = await find(onDisk, asksAgain ? null : recovered);
    if (self.name === given.name) return { self, ...rest };
    log.warn('the peers know this member by another name than --name', {
      name: given.name,
      knownAs: self.name,
    });
    return { self: { ...self, newName: given.name }, ...rest };
  };
}

/** etcd's member id: a hash of the peer URLs and the cluster token. A member that returns has the same id. */
export const memberIdFor =
  (token: string) =>
  (peerURLs: readonly string[]): bigint =>
    memberId([...peerURLs].sort(), token);

/** Whether a quarantined directory names the members to ask. The discovery service may be gone by then. */
async function rejoins({ joining, dataDir }: Settings, { disk }: Host): Promise<boolean> {
  return joining && (await formerPeerURLs(disk, dataDir)).length > 0;
}

function checkSlot({ slotGiven, slot }: Settings, recorded: number): void {
  if (slotGiven && slot !== recorded)
    throw new ConfigError(
      `the data directory belongs to slot ${recorded}, but this replica is configured for slot ` +
        `${slot}. Correct --slot, or use another --data-dir`,
    );
}

function fromDisk(
  settings: Settings,
  saved: SavedMembership,
  recovered: LogId | null,
  incarnation: number,
): Identified {
  // If the member was removed and added again, its new entry says nothing about this disk.
  const member = saved.configuration.members.find(
    ({ id, standing }) => id === saved.id && standing !== 'added',
  );
  if (member !== undefined && member.name !== settings.name && isOtherMember(settings, saved))
    throw new ConfigError(
      `the data directory belongs to ${member.name}, but this replica is configured as ` +
        `${settings.name}. Correct --name, or use another --data-dir`,
    );
  const slot = member?.slot ?? slotOf(recovered ?? 0);
  return { self: ownInfo(settings, saved, slot), membership: saved, incarnation };
}

/** Whether another name than the one on the disk means that the volume is in the wrong place. */
function isOtherMember(
  { name, advertisePeerUrls, slotGiven, requestedSlot }: Settings,
  { id, configuration }: SavedMembership,
): boolean {
  const isPod = slotGiven && requestedSlot === null;
  const meant = memberFor(configuration, { name, peerURLs: advertisePeerUrls });
  return isPod || (meant !== undefined && meant.id !== id);
}

/** The disk is empty: a running cluster admits the replica, or a new cluster is bootstrapped. */
async function fromCluster(
  given: Settings,
  host: Host,
  log: Logger,
  discovery: Discovery | null,
  initial: SavedMembership,
  newIncarnation: number,
): Promise<Identified> {
  const origin = (await rejoins(given, host)) ? null : await originToJoin(host.disk, given.dataDir);
  const settings = origin === null ? given : { ...given, joining: true };
  const required = await requiredPeerURLs(host.disk, settings.dataDir);
  const urls = required ?? (await knownPeerURLs(settings, host));
  const bootstrapped = (incarnation: number): Identified => ({
    self: ownInfo(settings, initial, settings.slot),
    membership: initial,
    incarnation,
  });
  if (urls.length === 0 && discovery === null && origin === null) return bootstrapped(newIncarnation);
  const addresses = async (): Promise<readonly SeedAddress[]> => {
    if (origin !== null) return findRestoredStore({ settings, host, log, discovery }, origin);
    const found = required === null ? await discovery?.find() : undefined;
    return [...urls.map((url) => ({ url, address: null })), ...(found ?? [])];
  };
  const { response, incarnation } = await joinCluster(settings, host, log, addresses);
  if (response === null || (response.result === 'bootstrap' && !settings.joining))
    return bootstrapped(incarnation);
  const membership: SavedMembership = {
    clusterId: response.clusterId,
    id: response.id,
    configuration: response.configuration ?? initial.configuration,
    vote: null,
  };
  return { self: ownInfo(settings, membership, response.slot), membership, incarnation };
}

/**
 * Peer URLs of the initial members. They may all have been replaced since, so those that a quarantined
 * directory names are added.
 */
async function knownPeerURLs(settings: Settings, { disk }: Host): Promise<string[]> {
  const urls = settings.initialCluster
    .filter(({ name }) => name !== settings.name)
    .flatMap(({ peerUrls }) => peerUrls);
  for (const url of await formerPeerURLs(disk, settings.dataDir))
    if (!urls.includes(url) && !settings.advertisePeerUrls.includes(url)) urls.push(url);
  return urls;
}

function ownInfo(
  settings: Settings,
  { id, configuration }: SavedMembership,
  slot: number,
): Identified['self'] {
  const member = configuration.members.find((m) => m.id === id);
  return {
    id,
    name: member?.name || settings.name,
    slot,
    peerURLs: member?.peerURLs ?? settings.advertisePeerUrls,
    clientURLs: settings.advertiseClientUrls,
    offersOthers: settings.clientDiscovery === 'all',
  };
}

/** The membership of a new cluster, as the settings describe it. */
function initialMembership({ initialCluster, clusterId, memberId: id }: Settings): SavedMembership {
  const configuration = firstConfiguration(
    initialCluster.map((member) => ({
      id: member.id,
      name: member.name,
      slot: member.slot,
      peerURLs: member.peerUrls,
    })),
  );
  return { clusterId: clusterId.toString(16), id, configuration, vote: null };
}

/**
 * The membership of the cluster that a replica founds with a restored backup. It is the only member at first,
 * and the others join with empty disks. The cluster's id is new, so that replicas of the former cluster,
 * which may still run, do not exchange writes with it.
 */
function restoredMembership(settings: Settings, clusterId: string, slot: number): SavedMembership {
  const { name, initialCluster } = settings;
  if (settings.slotGiven && slot !== settings.slot)
    throw new ConfigError(
      `the backup was restored for slot ${slot}, but ${name} has slot ${settings.slot}. ` +
        `Restore it again, with --slot ${settings.slot}`,
    );
  const own = initialCluster.filter((member) => member.name === name).map((member) => ({ ...member, slot }));
  return { ...initialMembership({ ...settings, initialCluster: own }), clusterId };
}

/**
 * The settings with the initial cluster from DNS SRV records. In a cluster that is being set up the records
 * may appear later than the replica, so this waits until they are there and include this replica.
 */
async function withDiscoveredCluster(
  settings: Settings,
  host: Host,
  log: Logger,
  discovery: Discovery,
): Promise<Settings> {
  const ownUrls = settings.advertisePeerUrls;
  let loggedReason = '';
  for (;;) {
    let reason: string;
    try {
      const members = await discovery.members();
      const own = members.find(({ url }) => ownUrls.includes(url));
      if (own !== undefined) {
        // A replica that joins again after a quarantine must arrive at the slot of its first start.
        const text = members.map(({ name, url }) => `${name}=${url}`).join(',');
        // The other founders cannot know --name, so the member goes by the name in its record.
        const found = withInitialCluster({ ...settings, name: own.name, joining: false }, text);
        return { ...found, joining: settings.joining };
      }
      reason =
        `the SRV records list ${members.map(({ url }) => url).join(', ')}, but not this replica ` +
        `(--initial-advertise-peer-urls=${ownUrls.join(',')})`;
    } catch (error) {
      if (error instanceof ConfigError) throw error;
      reason = error instanceof Error ? error.message : String(error);
    }
    if (reason !== loggedReason) log.warn('initial cluster not found in DNS yet; retrying', { reason });
    loggedReason = reason;
    await new Promise<void>((resolve) => host.clock.after(limits.join_retry_ms, resolve));
  }
}
