/** Connects this replica to the others: gossip, membership, and the checks of its disk. */
import type { AlarmName } from '../../base/alarm-table.ts';
import { limits } from '../../base/limits.ts';
import { ServiceGroup, type Service } from '../../base/service.ts';
import type { WitnessKey } from '../../base/witness-key.ts';
import type { Settings } from '../../config/settings.ts';
import { acceptsUnnamedCertificates } from '../../config/tls.ts';
import type { SeedAddress } from '../../replication/gossip/discovery.ts';
import { Gossip } from '../../replication/gossip/gossip.ts';
import type { MemberState } from '../../replication/gossip/member-state.ts';
import { ReplicaAdapter } from '../../replication/gossip/replica-port.ts';
import type { GossipAlarm, PeerStats } from '../../replication/gossip/types.ts';
import { Spool } from '../../replication/gossip/spool.ts';
import { Group } from '../../group/group.ts';
import type { Host } from '../../host/host.ts';
import { isZstdStreamUsable } from '../../host/zstd-stream.ts';
import type { Logger } from '../../host/log.ts';
import { memoryBytes } from '../../host/memory.ts';
import { Frontier } from '../../replication/gc/frontier.ts';
import type { LogDoc } from '../../replication/log/log-doc.ts';
import { slotOf } from '../../replication/types.ts';
import type { FetchRoom } from '../../store/entry-copy.ts';
import { groupPort } from '../../store/group-port.ts';
import type { Store } from '../../store/store.ts';
import { TailError, type Discard } from '../../store/tails.ts';
import type { ReplicationFigures } from '../metrics/peers.ts';
import type { BlockedPeers } from './blocked-peers.ts';
import { DiskVerification } from './disk-verification.ts';
import { requestAdmission } from './join-cluster.ts';
import { LogMarker } from './log-marker.ts';
import { MembershipController, type MembershipControllerOptions } from './membership-controller.ts';
import { describeCounterAhead, describeUnprovenReport, PeerAlarm } from './peer-alarm.ts';
import type { RestoredPeers } from './restored-peers.ts';
import { Salvage } from './salvage/salvage.ts';
import { StrangerSearch } from './stranger-search.ts';
import { UnsentSpans } from './salvage/unsent-spans.ts';

export type ReplicationSettings = Pick<Settings, 'dataDir' | 'joining' | 'listenPeerUrls'> &
  Partial<
    Pick<
      Settings,
      | 'linearizableReads'
      | 'peerBandwidths'
      | 'peerCompression'
      | 'writeAcks'
      | 'group'
      | 'withoutQuorum'
      | 'groupVoters'
      | 'electionTimeoutMs'
      | 'initialClusterToken'
      | 'evictAfterMs'
      | 'flushTimeoutMs'
      | 'peerInsecure'
      | 'peerTls'
      | 'peersExposed'
    >
  > & {
    /** Addresses where members may be found, besides those in the configuration. Never rejects. */
    readonly seeds?: () => Promise<readonly SeedAddress[]>;
    readonly newUrlsOf?: MembershipControllerOptions['newUrlsOf'];
    readonly blockedPeers?: BlockedPeers;
    readonly witness?: WitnessKey | undefined;
    readonly restoredPeers?: RestoredPeers;
    /** Called after each report of a peer. */
    readonly onAck?: () => void;
    /** Called with samples of the time from a commit at a peer until it is durable here. */
    readonly onConverged?: (seconds: number) => void;
  };

export class Replication implements Service {
  /** Resolves when this replica may serve clients, with the reason. */
  readonly ready: Promise<string>;
  readonly gossip: Gossip;
  readonly group: Group | null;
  readonly #settings: ReplicationSettings;
  readonly #store: Store;
  readonly #host: Host;
  #spools = 0;
  readonly #log: Logger;
  readonly #verification: DiskVerification;
  readonly #salvage: Salvage;
  readonly #controller: MembershipController;
  readonly #frontier: Frontier;
  readonly #marker: LogMarker;
  readonly #counterAhead: PeerAlarm;
  readonly #unprovenReport: PeerAlarm;
  readonly #initialState: MemberState;
  readonly #services = new ServiceGroup();
  readonly #connected = Promise.withResolvers<void>();
  readonly #alarms = new Set<AlarmName>();
  /** The writes that make this replica ready. */
  #becomingReady: Promise<void> = Promise.resolve();

  constructor(
    settings: ReplicationSettings,
    host: Host,
    store: Store,
    log: Logger,
    onFatal: (error: Error) => void,
  ) {
    this.#settings = settings;
    this.#store = store;
    this.#host = host;
    this.#log = log;
    const { membership } = store;
    const { clock } = host;
    const joined = settings.joining || membership.number > 0;
    this.#initialState = store.mode.hasData ? 'ready' : joined ? 'existing' : 'new';
    const reconnect = (): void => this.gossip.reconnect();
    const { peerBandwidths } = settings;
    const isInReach = (name: string): boolean => this.gossip.isInReach(name);
    this.#verification = new DiskVerification({
      ...{ store, clock, log, peerBandwidths, reconnect, isInReach },
      isWitnessed: () => Boolean(store.entries.lineage.witness) && this.group?.primary?.isOpen === true,
    });
    this.#salvage = new Salvage({
      ...{ host, dataDir: settings.dataDir, store, log },
      fateOfTail: (generation) => (this.group === null ? 'merge' : this.group.quorum.fateOfTail(generation)),
    });
    this.#controller = new MembershipController({
      store,
      verification: this.#verification,
      clock,
      log,
      onFatal,
      dataDir: settings.dataDir,
      join: (address) => requestAdmission(host, address, settings.initialClusterToken ?? '', store),
      seeds: settings.seeds ?? (() => Promise.resolve([])),
      newUrlsOf: settings.newUrlsOf,
      evictAfterMs: settings.evictAfterMs ?? 0,
      awayMs: (slot) => this.awayMs(slot),
      connectedLog: (id) => this.gossip.connectedLog(id),
      isBlocked: (slot) => settings.blockedPeers?.has(slot) ?? false,
      reconnect,
    });
    this.gossip = this.#createGossip();
    this.group = this.#createGroup(onFatal);
    this.#counterAhead = new PeerAlarm(clock, describeCounterAhead);
    this.#unprovenReport = new PeerAlarm(clock, describeUnprovenReport);
    store.replica.counterLimit.peerClocks = () => this.gossip.peerClocks();
    this.#frontier = new Frontier(clock, {
      get log() {
        return store.replica.log;
      },
      get lamport() {
        return store.replica.durable.vector.get(store.replica.log)?.lamport ?? 0;
      },
      isStable: (stamp) => store.replica.stability.isStable(stamp),
    });
    this.#marker = new LogMarker(store, clock, () => this.gossip.stats().some(({ connected }) => connected));
    this.ready = this.#connected.promise.then(() => this.#becomeReady());
    this.ready.catch(() => {});
  }

  /** Listens for other replicas and dials them. Rejects if it cannot listen. */
  async run(): Promise<void> {
    const { gossip } = this;
    const { membership, soleMember } = this.#store;
    membership.onChange(() => {
      // First, because `setPeers` closes the link of a removed member, which must stop at once.
      gossip.sendConfiguration(membership.encodedConfiguration);
      gossip.setPeers(this.#controller.peers());
    });
    await this.#salvage.find();
    this.group?.run();
    await this.#services.start(gossip);
    if (this.#settings.restoredPeers !== undefined) await this.#services.start(this.#settings.restoredPeers);
    // The store must not stop before these writes are durable.
    this.#services.add({
      stop: () => this.#store.replica.untilBlocked(this.#becomingReady).catch(() => undefined),
    });
    await this.#services.start({
      run: () =>
        membership.run({
          send: (to, bytes) => gossip.sendAgreement(to, bytes),
          sendConfiguration: (to, bytes) => gossip.sendConfiguration(bytes, to),
          connectedLog: (id) => gossip.connectedLog(id),
        }),
      stop: () => membership.stop(),
    });
    this.#connected.resolve();
    // With no other member to wait for, clients are served from the first moment.
    if (soleMember && this.#initialState !== 'existing') await this.ready;
    await this.#services.start(this.#controller);
    await this.#services.start(this.#frontier);
    await this.#services.start(this.#marker);
    await this.#services.start(new StrangerSearch(this.#host.clock, this.gossip, this.#store.forcedRemovals));
  }

  /** Waits until all members that are connected hold all data of this replica, at most `flushTimeoutMs`. */
  async drain(): Promise<void> {
    // The members take nothing more from a removed replica, and send it no reports.
    if (this.#store.membership.ownMember === undefined) return;
    // They take nothing that is not settled. What is, a quorum has.
    if (this.#store.replica.settlement.whenSettled() !== undefined) return;
    const connected = (name: string): boolean =>
      this.peers().some((peer) => peer.name === name && peer.connected);
    const noneConnected = (): boolean => !this.laggingMembers().some(connected);
    // A journal that has failed rejects. Then there is nothing to wait for.
    await this.waitForReplication(this.#settings.flushTimeoutMs ?? limits.flush_ms, noneConnected).catch(
      () => undefined,
    );
  }

  /** Sends what is queued, tells the peers, and closes the links. */
  stop(): Promise<void> {
    this.#salvage.stop();
    this.group?.stop();
    return this.#services.stop();
  }

  peers(): readonly PeerStats[] {
    const slots = new Map(this.#store.membership.configuration.members.map(({ name, slot }) => [name, slot]));
    return this.gossip
      .stats()
      .map((stats) => ({ ...stats, awayMs: this.awayMs(slots.get(stats.name) ?? 0) }));
  }

  /** Figures that belong to no single peer. */
  figures(): ReplicationFigures {
    const single = this.gossip.singleCopy();
    // Nothing is lost with a record that changes nothing.
    const isHarmless = single !== null && single.records > 0 && single.records <= this.#marker.trailing;
    return {
      singleCopy: isHarmless ? { records: 0, ageMs: 0 } : single,
      frontierAgeMs: this.#frontier.ageMs,
      behindMs: this.gossip.behindMs(),
      tombstones: countTombstones(this.#store.replica.logs.docs.values()),
    };
  }

  /** Sentences about what an administrator must mend. */
  problems(): string[] {
    const waitProblem = this.group?.waitProblem ?? [];
    return this.#describedAlarms()
      .map(([, problem]) => problem)
      .concat(waitProblem);
  }

  /** Names of the conditions that need an administrator's attention. */
  alarms(): readonly AlarmName[] {
    return [
      ...this.#alarms,
      ...this.#controller.alarms(),
      ...this.#describedAlarms().map(([name]) => name),
      ...(this.#salvage.failed ? ['unsalvagedWrites' as const] : []),
      ...this.gossip.linkAlarms(),
      ...(this.#settings.peerInsecure === true && this.#settings.peersExposed === true
        ? ['insecurePeerPort' as const]
        : []),
    ];
  }

  /** Whether there is a link to the replica with this slot. */
  reachable(slot: number): boolean {
    const member = this.#store.membership.configuration.members.find((m) => m.slot === slot);
    return member !== undefined && this.gossip.connectedLog(member.id) !== null;
  }

  /** How long nothing has been heard of the replica in this slot, by any way (protocol rule 20). */
  awayMs(slot: number): number {
    return this.gossip.liveness.awayMs(slot);
  }

  /** Like `awayMs`, for leases. A replica that joins again is alive, but neither renews nor ends them. */
  keeperAwayMs(slot: number): number {
    return Math.max(this.awayMs(slot), this.gossip.catchUps.joiningMs(slot));
  }

  /** Names of the members that have not reported yet that they durably hold all data of this replica. */
  laggingMembers(): readonly string[] {
    return this.#controller.laggingMembers(this.#store.replica.durable.vector);
  }

  /** Why the other members cannot get all data of this replica now; null: they can. */
  drainObstacle(): string | null {
    return this.#store.mode.awaitsSalvage
      ? 'the salvage of a quarantined data directory has not ended'
      : (this.group?.drainObstacle ?? null);
  }

  /**
   * Resolves with true once every other member durably holds all that this replica holds now, and with false
   * if that takes longer than `withinMs` or is cancelled.
   * @param only the name of the one member to wait for
   */
  async waitForReplication(
    withinMs: number,
    cancelled: () => boolean = () => false,
    only?: string,
  ): Promise<boolean> {
    const { clock } = this.#host;
    const { replica } = this.#store;
    const deadline = clock.monotonicMs() + withinMs;
    // Until the salvage has ended, some of this replica's data is only in a quarantined directory.
    while (replica.mode.awaitsSalvage) {
      if (clock.monotonicMs() >= deadline || cancelled()) return false;
      await new Promise<void>((resolve) => clock.after(limits.drain_look_ms, resolve));
    }
    await replica.untilBlocked(replica.flushed());
    const held = replica.durable.vector;
    if (this.#controller.laggingMembers(held).length > 0) this.gossip.requestReports();
    for (;;) {
      const members = this.#controller.laggingMembers(held).filter((name) => name === (only ?? name));
      if (members.length === 0) return true;
      if (clock.monotonicMs() >= deadline || cancelled()) {
        this.#log.warn('some members do not hold all data of this replica yet', { members });
        return false;
      }
      await new Promise<void>((resolve) => clock.after(limits.drain_look_ms, resolve));
    }
  }

  /**
   * Resolves when all connected members durably hold what this replica holds now, at the latest after
   * `withinMs`.
   */
  async waitForConnected(withinMs: number): Promise<void> {
    const { clock } = this.#host;
    const held = this.#store.replica.durable.vector;
    const connected = (name: string): boolean =>
      this.peers().some((peer) => peer.name === name && peer.connected);
    const isMissing = (): boolean => this.#controller.laggingMembers(held).some(connected);
    if (!isMissing()) return;
    this.gossip.requestReports();
    const endMs = clock.monotonicMs() + withinMs;
    while (isMissing() && clock.monotonicMs() < endMs)
      await new Promise<void>((resolve) => clock.after(limits.drain_look_ms, resolve));
  }

  async #becomeReady(): Promise<string> {
    const reason = await this.gossip.ready;
    if (this.#initialState === 'ready' || this.#store.mode.isUnverified)
      this.#becomingReady = this.#verification.finished().then(() => this.#salvage.run());
    await this.#becomingReady;
    await this.group?.begin();
    return reason;
  }

  async #persistReadiness(caughtUp: boolean): Promise<void> {
    const store = this.#store;
    // A salvage writes to the log. After a restart it must wait until the disk is verified.
    if (!store.mode.isUnverified) await this.#salvage.run();
    await store.becomeReady(caughtUp || store.membership.number > 0);
  }

  #createGroup(onFatal: (error: Error) => void): Group | null {
    const {
      group = '',
      electionTimeoutMs = 0,
      writeAcks = 1,
      withoutQuorum = '',
      groupVoters = 0,
      witness = null,
    } = this.#settings;
    if (group === '') return null;
    const onTail = (discard: Discard): void => onFatal(new TailError(discard));
    const settings = { group, electionTimeoutMs, writeAcks, withoutQuorum, groupVoters, witness, onTail };
    const port = groupPort(this.#store, this.#responseRoom, this.#log);
    return new Group(settings, this.#host, port, this.gossip.groupLinks, this.#log);
  }

  /** Where a long response waits: on the disk, or in memory if the disk has no room. */
  get #responseRoom(): FetchRoom {
    const createSpool = (): Spool => new Spool(this.#host.disk, this.#settings.dataDir, ++this.#spools);
    return { createSpool, memoryBytes: memoryBytes() / 2 };
  }

  #createGossip(): Gossip {
    const settings = this.#settings;
    const { clock, random, net } = this.#host;
    const { membership, self, replica } = this.#store;
    const spans = new UnsentSpans(this.#store);
    replica.unsent.beforeFirstDeletion = (created) => spans.open(created);
    return new Gossip({
      clock,
      random,
      net,
      log: this.#log,
      replica: new ReplicaAdapter(
        replica,
        (from) =>
          this.gossip.state === 'existing'
            ? this.#store.beforeCatchUp(this.gossip.groupLinks.countsByOne(slotOf(from)))
            : undefined,
        (held) => spans.isFromCopy(held),
      ),
      self: { clusterId: membership.clusterId, memberId: self.id, name: self.name, slot: self.slot },
      group: settings.group,
      countsByOne: () => this.#store.sequentialRevisions,
      listen: settings.listenPeerUrls.map(({ url }) => url),
      peers: this.#controller.peers(),
      ...(settings.seeds === undefined ? {} : { seeds: settings.seeds }),
      state: this.#initialState,
      persistReadiness: (reason) => (this.#becomingReady = this.#persistReadiness(reason === 'caught up')),
      createSpool: this.#responseRoom.createSpool,
      responseBytesMax: this.#responseRoom.memoryBytes,
      alarm: (alarm) => this.#onAlarm(alarm),
      onMemberLog: (slot, log) => this.#controller.learnMemberLog(slot, log),
      onCutOff(isCutOff) {
        replica.unsent.setCutOff(isCutOff);
        if (!isCutOff) spans.close();
      },
      holdsPulls: () => this.#verification.isSlow,
      onPeerReport: (hello) => this.#verification.confirm(hello),
      membership: this.#controller,
      acceptsUnnamedCertificates: acceptsUnnamedCertificates(settings.peerTls),
      expectProof: settings.peersExposed ?? false,
      onAck: () => settings.onAck?.(),
      onConverged: (seconds) => settings.onConverged?.(seconds),
      linearizableReads: settings.linearizableReads ?? 'local',
      peerBandwidths: settings.peerBandwidths ?? [],
      // Undefined offers no zstd, but still packs messages with deflate.
      compresses: settings.peerCompression && (isZstdStreamUsable() || undefined),
      ackWanted: (settings.writeAcks ?? 1) > 1,
    });
  }

  #describedAlarms(): (readonly [name: AlarmName, problem: string])[] {
    const blocked = this.#store.membership.configuration.members
      .filter(({ slot }) => this.#settings.blockedPeers?.has(slot))
      .map(({ name }) => name);
    return Object.entries({
      groupSplit: this.group?.splitProblem ?? null,
      noFailover: this.group?.status.witness?.problem ?? null,
      counterAhead: this.#counterAhead.problem,
      unprovenReport: this.#unprovenReport.problem,
      unconfirmedMembers: this.#controller.unconfirmed.problem,
      secondStore: this.#controller.secondStore.problem ?? this.#settings.restoredPeers?.problem ?? null,
      blockedPeer:
        blocked.length === 0
          ? null
          : `an update from ${blocked.join(', ')} could not be applied, so the link is closed for a while. ` +
            'The log has the error. If it happens again, remove the member and report the bug',
    } satisfies Partial<Record<AlarmName, string | null>>).flatMap(([name, problem]) =>
      problem === null ? [] : [[name as AlarmName, problem] as const],
    );
  }

  #onAlarm({ type, peer }: GossipAlarm): void {
    if (type === 'counterAhead') {
      if (this.#counterAhead.raise(peer))
        this.#log.error('writes of a peer wait: its revision counter is too far ahead', { peer });
    } else if (type === 'unprovenReport') {
      if (this.#unprovenReport.raise(peer))
        this.#log.warn('ignored a report of records that this replica has not written', { peer });
    } else this.#alarms.add(type);
    if (type === 'staleDisk') this.#controller.onStaleDisk(peer);
  }
}

function countTombstones(logs: Iterable<LogDoc>): number {
  let count = 0;
  for (const log of logs) for (const segment of log.segments.values()) count += segment.tombstones;
  return count;
}
