/** Starts and stops one replica: creates its parts and connects them. */
import { readFile } from 'node:fs/promises';
import { CertificateReloader } from '../api/grpc/certificate-reloader.ts';
import type { ApiServer } from '../api/server.ts';
import { ServiceGroup, type Service } from '../base/service.ts';
import type { WitnessKey } from '../base/witness-key.ts';
import type { Settings } from '../config/settings.ts';
import { Discovery } from '../replication/gossip/discovery.ts';
import type { Host } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import { BcryptThread, type PasswordHasher } from '../host/bcrypt.ts';
import { IdleMemory } from '../host/idle-memory.ts';
import { createHost, type NodeHost } from '../host/node-host.ts';
import { clientMemoryBytesMax, deletionBytes } from '../host/memory.ts';
import type { DiscoveryService } from './lifecycle/discovery-service.ts';
import { DrainController } from './lifecycle/drain.ts';
import { explainFatalError } from './lifecycle/errors.ts';
import { refuseEtcdDirectory } from './lifecycle/etcd-directory.ts';
import { identify, memberIdFor } from './lifecycle/identity.ts';
import { LaggingMember } from './lifecycle/lagging-member.ts';
import { MovedMembers } from './lifecycle/moved-members.ts';
import { QuarantineKeeper } from './lifecycle/salvage/quarantine-keeper.ts';
import { recoverFromPeers, withoutRecovery } from './lifecycle/salvage/recover-from-peers.ts';
import type { BlockedPeers } from './lifecycle/blocked-peers.ts';
import { Removal } from './lifecycle/removal.ts';
import { Replication } from './lifecycle/replication.ts';
import { refuseUnfinishedRestore } from './lifecycle/restore.ts';
import { refuseDuplicateRestore } from './lifecycle/restored-directory.ts';
import { RestoredPeers } from './lifecycle/restored-peers.ts';
import { ServingState } from './lifecycle/serving.ts';
import { WriteAcks } from './lifecycle/write-acks.ts';
import { DamagedStoreError, openStore } from '../store/open-store.ts';
import type { Store } from '../store/store.ts';
import type { Discard } from '../store/tails.ts';
import { Telemetry } from './metrics/telemetry.ts';
import { readAdminToken } from './admin-access.ts';
import { createAuth, tokenSettings } from './authentication.ts';
import { createClientApi } from './client-api.ts';
import { Damage } from './damage.ts';
import { FleetLink } from './fleet-link.ts';
import { logMergeTables, mergerOptions } from './merge-settings.ts';
import { followPeerCertificates } from './peer-certificates.ts';
import { withPeerProof } from './peer-secret.ts';
import { createSelfSigned } from './self-signed-certificate.ts';
import { identityOf, storeFigures } from './replica-metrics.ts';
import type { ReplicaParts } from './replica-parts.ts';
import { UngroupedUse } from './ungrouped-use.ts';
import { openWitness, type OpenWitnessStore } from './witness.ts';

/** How long calls in progress may continue when the replica shuts down, or a member of a group drains. */
const CALL_GRACE_MS = 5_000;

export interface RunningReplica {
  readonly parts: ReplicaParts;
  readonly api: ApiServer;
  /** Resolves when clients are served, with the reason: 'own disk', 'bootstrapped' or 'caught up'. */
  readonly ready: Promise<string>;
  /** Reads the certificates again. */
  reload(): Promise<void>;
  /**
   * Refuses new calls, ends watches so that clients can resume them, lets calls in progress finish, sends
   * the last writes to the peers, and closes the journal.
   */
  stop(): Promise<void>;
}

/** The settings, and what the process remembers of earlier runs of the replica. */
export type RunSettings = Settings & {
  readonly blockedPeers?: BlockedPeers;
  readonly discard?: Discard | undefined;
  readonly discoveryService?: DiscoveryService | null;
  readonly openWitnessStore?: OpenWitnessStore | undefined;
  /** Takes the place of the store that --witness names. The group closes it. */
  readonly witness?: WitnessKey | undefined;
  /** Absent: the replica has a real process to itself. */
  readonly simulated?: SimulatedProcess;
};

/** What a simulation replaces, so that many replicas run in one process and a seed repeats the run. */
export interface SimulatedProcess {
  readonly host: NodeHost;
  readonly hasher: PasswordHasher;
  /** Opens the store with small files, and attaches the checks before anything uses it. */
  readonly openStore: typeof openStore;
}

/**
 * Resolves when the replica listens on all URLs. Rejects if it cannot start; then everything that had started
 * has been stopped.
 * @param onFatal called if the replica must end later, because its disk fails or the cluster rejects it
 */
export async function startReplica(
  settings: RunSettings,
  log: Logger,
  onFatal: (error: unknown) => void,
): Promise<RunningReplica> {
  const services = new ServiceGroup();
  try {
    return await start(services, withinMemory(settings), log, onFatal);
  } catch (error) {
    // A failure to stop is only a consequence of `error`.
    await services.stop().catch(() => undefined);
    throw error;
  }
}

/** In a small container, clients get less memory than the profile says. */
function withinMemory(settings: RunSettings): RunSettings {
  const bytesMax = Math.max(clientMemoryBytesMax(), 4 * settings.maxRequestBytes);
  return { ...settings, clientMemoryBytes: Math.min(settings.clientMemoryBytes, bytesMax) };
}

/** What exists before the store is open. */
interface Starting {
  readonly settings: RunSettings;
  readonly host: Host;
  readonly log: Logger;
  readonly discovery: Discovery | null;
  readonly telemetry: Telemetry;
  readonly acks: WriteAcks;
  readonly onFatal: (error: unknown) => void;
}

/** The store calls these, but they need the open store themselves. */
interface LaterParts {
  replication?: Replication;
  ungrouped?: UngroupedUse | null;
  damage?: Damage;
}

async function start(
  services: ServiceGroup,
  settings: RunSettings,
  log: Logger,
  onFatal: (error: unknown) => void,
): Promise<RunningReplica> {
  const { simulated } = settings;
  const telemetry = new Telemetry({ extensive: settings.extensiveMetrics, process: simulated === undefined });
  const ownHost = simulated?.host ?? createHost({ dnsServers: settings.dnsServers });
  await refuseEtcdDirectory(ownHost.disk, settings.dataDir);
  await refuseUnfinishedRestore(ownHost.disk, settings.dataDir);
  await refuseDuplicateRestore(ownHost.disk, settings.dataDir);
  const host = await withPeerProof(ownHost, settings);
  const names = new Discovery(settings.discovery, host.names, log);
  const discovery = names.enabled ? names : null;
  const certificates = await openCertificates(services, settings, ownHost, log);

  // Fails now if the file is missing or empty. It is read again for each request.
  if (settings.adminTokenFile !== '') await readAdminToken(settings.adminTokenFile, (path) => readFile(path));

  const tokens = await tokenSettings(settings, (path) => readFile(path));
  const bcrypt = new BcryptThread();
  services.add(bcrypt);
  const hasher = simulated?.hasher ?? bcrypt;

  const acks = new WriteAcks(host.clock, settings.writeAcks);
  if (simulated === undefined) services.add(new IdleMemory(host.clock));
  const starting: Starting = { settings, host, log, discovery, telemetry, acks, onFatal };
  const later: LaterParts = {};
  const store = await openOwnStore(starting, later);
  services.add(store);
  telemetry.identify(identityOf(store));
  logMergeTables(store.mergeTables, log);

  const replication = await createReplication(services, starting, store);
  later.replication = replication;

  let caughtUp = false;
  const serving = new ServingState('starting');
  const quarantine = new QuarantineKeeper({
    disk: host.disk,
    clock: host.clock,
    log,
    dataDir: settings.dataDir,
    retentionMs: settings.quarantineRetentionMs,
    isDiskFull: () => store.diskShortage !== null,
  });
  const auth = createAuth({ settings, host, log, store, replication, acks, hasher, tokens });
  const basics = { settings, host, log, store, replication, serving, quarantine };
  const drain = createDrain(basics, {
    ready: () => caughtUp,
    closeClients: (error) =>
      replication.group === null ? api.closeAll(error) : api.dismiss(error, CALL_GRACE_MS),
  });
  const lagging = watchLag(basics, (error, graceMs) => api.dismiss(error, graceMs));
  const damage = (later.damage = new Damage(basics, onFatal));
  const ungrouped = (later.ungrouped =
    settings.group === '' ? new UngroupedUse(host.clock, store, replication) : null);
  const parts: ReplicaParts = { ...basics, auth, drain, damage, ungrouped };
  const fleet = new FleetLink(parts);
  const api = createClientApi({ ...parts, fleet }, telemetry, lagging);
  telemetry.link = () => fleet.status;
  telemetry.attachStore(() => storeFigures(parts, api));

  // The services below drain and stop in the reverse order.
  await services.start(quarantine);
  await services.start(replication);
  telemetry.attachPeers(
    () => replication.peers(),
    () => replication.figures(),
  );
  services.add({ stop: () => drain.stop() });
  // Writes that still wait for peers fail before the client connections close.
  services.add({ drain: async () => acks.stop(), stop: () => acks.stop() });
  if (!store.mode.hasData) serving.refuse('catching up with the cluster');
  await services.start(clientPorts(parts, api, certificates.client));
  if (lagging !== null) await services.start(lagging);
  await services.start(
    new Removal({ store, replication, drain, clock: host.clock, random: host.random, log }),
  );

  await services.start(fleet);
  await services.start(damage);

  const ready = replication.ready.then((reason) => {
    caughtUp = true;
    if (drain.state === 'serving') serving.serve();
    quarantine.lookSoon();
    return reason;
  });
  // If the replica must end first, `onFatal` has the reason.
  ready.catch(() => undefined);
  return {
    parts,
    api,
    ready,
    reload: certificates.reload,
    stop: () => services.drain().finally(() => services.stop()),
  };
}

async function openCertificates(
  services: ServiceGroup,
  settings: Settings,
  host: NodeHost,
  log: Logger,
): Promise<{ client: CertificateReloader | null; reload: () => Promise<void> }> {
  const { clientTls, peerTls } = settings;
  for (const files of [clientTls, peerTls])
    if (files !== undefined) await createSelfSigned(files, host.clock, log);
  const clientCertificates =
    clientTls === undefined
      ? null
      : await CertificateReloader.open(clientTls, (path) => readFile(path), host.clock, log);
  if (clientCertificates !== null) services.add(clientCertificates);
  const peerCertificates = peerTls === undefined ? null : await followPeerCertificates(peerTls, host, log);
  if (peerCertificates !== null) services.add(peerCertificates);
  return {
    client: clientCertificates,
    async reload() {
      await clientCertificates?.reload();
      await peerCertificates?.reload();
    },
  };
}

async function openOwnStore(starting: Starting, later: LaterParts): Promise<Store> {
  const { settings, host, log, discovery, telemetry, acks, onFatal } = starting;
  let openedStore: Store | null = null;
  const store = await (settings.simulated?.openStore ?? openStore)(
    host,
    {
      dataDir: settings.dataDir,
      identify: identify(settings, host, log, discovery, settings.discoveryService),
      token: settings.initialClusterToken,
      idOf: memberIdFor(settings.initialClusterToken),
      sequentialRevisions: settings.group === '' ? settings.sequentialRevisions : !settings.stridedRevisions,
      localKeys: settings.localKeys,
      group: settings.group,
      asksForQuorum: settings.withoutQuorum === 'stop',
      discard: settings.discard,
      groupFlags: groupFlagsOf(settings),
      quotaBytes: settings.quotaBytes,
      deletionBytes: deletionBytes(),
      txnOps: settings.maxTxnOps,
      requestBytes: settings.maxRequestBytes,
      keyBytes: settings.maxKeyBytes,
      watch: {
        progressIntervalMs: settings.watchProgressNotifyMs,
        clientMemoryBytes: settings.clientMemoryBytes,
      },
      autoCompaction: settings.autoCompaction,
      merging: await mergerOptions(settings),
      mergePrefix: settings.mergePrefix,
      ...(settings.writeAcks > 1 ? { acknowledged: (clock: number) => acks.wait(clock) } : {}),
      journalObserver: telemetry.journal,
      awayMs: (slot) => later.replication?.keeperAwayMs(slot) ?? 0,
      catchUpMs: () => later.replication?.gossip.catchUps.ownMs() ?? 0,
      onConflict: (conflict) => later.ungrouped?.conflict(conflict),
      onDamage: (error) => later.damage?.found(error),
      onFatal: (error) =>
        onFatal(
          openedStore === null
            ? error
            : explainFatalError(later.damage?.explain(error) ?? error, openedStore, settings.dataDir),
        ),
    },
    log,
  ).catch((error: unknown) => {
    if (!(error instanceof DamagedStoreError)) throw error;
    if (!settings.recoverFromPeers) throw withoutRecovery(error);
    return recoverFromPeers(settings, host, log, error, discovery, settings.discoveryService);
  });
  openedStore = store;
  return store;
}

/** The flags that releases before 0.8.0 lack are left out unless they are given, so that an upgrade raises no alarm. */
const groupFlagsOf = ({ writeAcks, electionTimeoutMs, withoutQuorum, groupVoters }: Settings): string =>
  [
    `--write-acks=${writeAcks} --election-timeout=${electionTimeoutMs}`,
    ...(withoutQuorum === '' ? [] : [`--without-quorum=${withoutQuorum}`]),
    ...(groupVoters === 0 ? [] : [`--group-voters=${groupVoters}`]),
  ].join(' ');

async function createReplication(
  services: ServiceGroup,
  starting: Starting,
  store: Store,
): Promise<Replication> {
  const { settings, host, log, discovery, telemetry, acks, onFatal } = starting;
  const moved = new MovedMembers(settings, host, store, log);
  await services.start(moved);
  const replication = new Replication(
    {
      ...settings,
      witness: settings.witness ?? (await openWitness(settings, store, host.clock)),
      newUrlsOf: (member) => moved.newUrlsOf(member),
      restoredPeers: new RestoredPeers(starting, store),
      onAck: () => acks.reported(),
      onConverged: (seconds) => telemetry.convergence.observe(seconds),
      ...(discovery === null ? {} : { seeds: () => discovery.find() }),
    },
    host,
    store,
    log,
    onFatal,
  );
  acks.holders = (clock) => replication.gossip.countHolders(clock);
  return replication;
}

function createDrain(
  parts: Pick<ReplicaParts, 'host' | 'log' | 'store' | 'replication' | 'serving' | 'quarantine'>,
  clients: { ready: () => boolean; closeClients: ApiServer['closeAll'] },
): DrainController {
  const { host, log, store, replication, serving, quarantine } = parts;
  return new DrainController({
    serving,
    clock: host.clock,
    log,
    membership: store.membership,
    ...clients,
    announce(draining) {
      replication.gossip.announceDrain(draining);
      if (replication.group !== null) replication.group.isDraining = draining;
    },
    handOverLeases: () => handOverLeases(store, replication),
    waitForReplication: (withinMs, cancelled) => replication.waitForReplication(withinMs, cancelled),
    laggingMembers: () => replication.laggingMembers(),
    obstacle: () => replication.drainObstacle() ?? quarantine.drainObstacle,
  });
}

function watchLag(
  parts: Pick<ReplicaParts, 'settings' | 'host' | 'log' | 'store' | 'replication' | 'serving'>,
  dismissClients: ApiServer['dismiss'],
): LaggingMember | null {
  const { settings, host, log, store, replication, serving } = parts;
  if (replication.group === null) return null;
  return new LaggingMember({
    clock: host.clock,
    log,
    memberId: store.self.id,
    electionTimeoutMs: settings.electionTimeoutMs,
    group: replication.group,
    isDiskFull: () => !store.replica.writable,
    isInService: () => serving.reason === null,
    dismissClients,
  });
}

function clientPorts(parts: ReplicaParts, api: ApiServer, certificates: CertificateReloader | null): Service {
  const { settings, log, replication, serving } = parts;
  return {
    async run() {
      await api.open({
        client: settings.listenClientUrls,
        http: settings.listenClientHttpUrls,
        metrics: settings.listenMetricsUrls,
        admin: settings.listenAdminUrls,
        certificates,
      });
      for (const { url, tls } of [...settings.listenClientUrls, ...settings.listenClientHttpUrls])
        log.info('serving client traffic', { url, tls });
    },
    async drain() {
      await replication.group?.handOver();
      serving.stop();
      await api.drain(CALL_GRACE_MS);
    },
    stop: () => api.stop(),
  };
}

/** Makes a connected member the keeper of this replica's leases. @returns how many it has taken over */
async function handOverLeases(
  { membership, self, leases, mode }: Store,
  replication: Replication,
): Promise<number> {
  await replication.group?.handOver();
  // The primary takes the leases of its followers by itself.
  if (mode.isFollowing) return 0;
  const keeper = membership.configuration.members.find(
    ({ id, slot }) => id !== self.id && replication.reachable(slot),
  );
  return keeper === undefined ? 0 : leases.handOver(keeper.slot);
}
