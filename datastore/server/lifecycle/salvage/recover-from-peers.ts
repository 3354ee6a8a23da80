/**
 * Replaces a damaged data directory by the data of the other replicas (`--recover-from-peers`).
 *
 * The cluster admits the replica as a new incarnation first, which only a member with data can grant. Until
 * then the damaged directory stays as it is, because it may be all that is left. Then it is quarantined, like
 * an old copy, and what can be read of it is salvaged (salvage.ts).
 */
import { ConfigError } from '../../../config/errors.ts';
import type { Settings } from '../../../config/settings.ts';
import type { Discovery, SeedAddress } from '../../../replication/gossip/discovery.ts';
import type { Host } from '../../../host/host.ts';
import type { Logger } from '../../../host/log.ts';
import type { DamagedStoreError } from '../../../store/open-store.ts';
import { withRegisteredCluster, type DiscoveryService } from '../discovery-service.ts';
import { StaleDataError } from '../errors.ts';
import { forgetRequestedIncarnation, joinCluster } from '../join-cluster.ts';
import { formerPeerURLs } from './quarantine.ts';

/**
 * Waits until the cluster has admitted this replica without its data. Always rejects: with a `StaleDataError`
 * then, and with the error about the damage if there is no other member.
 */
export async function recoverFromPeers(
  settings: Settings,
  host: Host,
  log: Logger,
  damage: DamagedStoreError,
  discovery: Discovery | null,
  service: DiscoveryService | null = null,
): Promise<never> {
  let urls = await otherPeers(settings, host, damage);
  if (urls.length === 0 && service !== null && damage.membership === null) {
    const registered = await withRegisteredCluster({ ...settings, joining: true }, service, host.clock, log);
    urls = await otherPeers(registered, host, damage);
  }
  if (urls.length === 0 && (discovery === null || damage.membership !== null)) {
    log.error('data directory is damaged, and no other replica holds its data', { file: damage.file });
    throw damage;
  }
  log.error('data directory is damaged; asking the other replicas for its data', {
    file: damage.file,
    offset: damage.offset,
    reason: damage.reason,
  });
  const addresses = async (): Promise<readonly SeedAddress[]> => [
    ...urls.map((url) => ({ url, address: null })),
    ...((await discovery?.find()) ?? []),
  ];
  // With the incarnation of the damaged directory, any member would answer that the replica has joined.
  await forgetRequestedIncarnation(host, settings.dataDir);
  const { response } = await joinCluster({ ...settings, joining: true }, host, log, addresses);
  // The cluster is still being bootstrapped: it has no data that could replace this.
  if (response?.result !== 'joined') throw damage;
  // If the process dies now, the next one finds a directory that the cluster no longer accepts.
  throw new StaleDataError(settings.dataDir, 'it is damaged', urls);
}

/** Peer URLs of the other members, as the intact part of the directory lists them, or else the settings. */
async function otherPeers(
  { name, initialCluster, advertisePeerUrls, dataDir }: Settings,
  { disk }: Host,
  { membership }: DamagedStoreError,
): Promise<string[]> {
  const others = initialCluster.filter((member) => member.name !== name);
  const urls =
    membership === null
      ? [...others.flatMap(({ peerUrls }) => peerUrls), ...(await formerPeerURLs(disk, dataDir))]
      : membership.configuration.members
          .filter(({ id }) => id !== membership.id)
          // It may have moved since.
          .flatMap((member) => [
            ...member.peerURLs,
            ...(others.find((other) => other.name === member.name)?.peerUrls ?? []),
          ]);
  return [...new Set(urls)].filter((url) => !advertisePeerUrls.includes(url));
}

/** The error of a replica that has not been told what to do about a damaged directory. */
export const withoutRecovery = (damage: DamagedStoreError): ConfigError =>
  new ConfigError(
    `${damage.message} To do so, run the same \`edgestore serve\` command with --recover-from-peers: ` +
      'it keeps the damaged files in a subdirectory.',
  );
