/**
 * Keeps this replica a member of its cluster (protocol rules 10 to 13).
 *
 *     disk with data         continues its log if all members verify the disk in time (disk-verification.ts);
 *                            otherwise it starts a new log, which replaces the old one for good
 *     empty disk             joins the cluster, and replaces the disk that the member had before, if any
 *     old copy, or evicted   ends with `StaleDataError`, and starts again with an empty disk
 *
 * It also evicts members that have been away for too long.
 */
import { rethrowBug } from '../../base/assert.ts';
import type { AlarmName } from '../../base/alarm-table.ts';
import { limits } from '../../base/limits.ts';
import type { Service } from '../../base/service.ts';
import { afterAbout } from '../../host/timer-grid.ts';
import type { SeedAddress } from '../../replication/gossip/discovery.ts';
import { closeReasons, type CloseReason } from '../../replication/gossip/close-codes.ts';
import type { Hello } from '../../replication/gossip/hello.ts';
import type { MembershipPort, PeerAddress } from '../../replication/gossip/types.ts';
import type { Clock, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import {
  decodeConfiguration,
  encodeConfiguration,
  type JoinResponse,
} from '../../replication/membership/codec.ts';
import {
  isRemoved,
  joining,
  voters,
  type ConfiguredMember,
} from '../../replication/membership/configuration.ts';
import {
  UnconfirmedConfigurations,
  type ConfigurationSender,
} from '../../replication/membership/unconfirmed-configurations.ts';
import type { Vector } from '../../replication/log/vector.ts';
import { incarnationOf, type LogId } from '../../replication/types.ts';
import type { Store } from '../../store/store.ts';
import type { DiskVerification } from './disk-verification.ts';
import { otherPeerURLs, RemovedError, StaleDataError } from './errors.ts';
import { isNeededVoter } from './needed-voters.ts';
import { JOIN_ONLY_THESE } from './salvage/quarantine.ts';
import { SecondStore } from './second-store.ts';

/**
 * After this share of the time until eviction the alarm `memberAway` is raised, and this replica agrees to
 * the eviction if another member proposes it (protocol rule 22).
 */
const AGREE_TO_EVICT_SHARE = 0.75;

export interface MembershipControllerOptions {
  readonly store: Store;
  readonly verification: DiskVerification;
  readonly clock: Clock;
  readonly log: Logger;
  readonly dataDir: string;
  readonly onFatal: (error: Error) => void;
  /** Asks the member at an address to admit the log that this replica writes now. */
  readonly join: (address: SeedAddress) => Promise<JoinResponse | Error>;
  /** Addresses where members may be found, besides those in the configuration. Never rejects. */
  readonly seeds: () => Promise<readonly SeedAddress[]>;
  /** Peer URLs of a member that the configuration does not have yet: see moved-members.ts. */
  readonly newUrlsOf?: ((member: ConfiguredMember) => readonly string[]) | undefined;
  /** How long a member may be away before it is evicted; 0: members are never evicted. */
  readonly evictAfterMs: number;
  /** How long nothing has been heard of the member in a slot, by any way (protocol rule 20). */
  readonly awayMs: (slot: number) => number;
  /** The log that a member writes; null: it has no link. */
  readonly connectedLog: (id: bigint) => LogId | null;
  readonly isBlocked: (slot: number) => boolean;
  /** Greets all peers again, to tell them which log this replica writes. */
  readonly reconnect: () => void;
}

export class MembershipController implements MembershipPort, Service {
  readonly unconfirmed: UnconfirmedConfigurations;
  readonly secondStore: SecondStore;
  readonly #options: MembershipControllerOptions;
  readonly #store: Store;
  #timer: Timer | null = null;
  #joining = false;
  #bindingLog = false;
  #stopped = false;
  /** The log of each member, and when it was first seen in the configuration; monotonic. */
  readonly #listed = new Map<bigint, { readonly log: LogId | null; readonly sinceMs: number }>();
  /** Slots of the members that will soon be evicted. */
  #evictable: readonly number[] = [];
  /** By slot, which members the others agree to evict, and when they said so; monotonic. */
  readonly #evictableBySlot = new Map<
    number,
    { readonly absent: readonly number[]; readonly atMs: number }
  >();
  /** When the eviction of each member was last proposed; monotonic. */
  readonly #proposedMs = new Map<bigint, number>();

  constructor(options: MembershipControllerOptions) {
    this.#options = options;
    this.#store = options.store;
    const { membership, replica } = options.store;
    this.secondStore = new SecondStore(options.store, options.clock, options.log);
    this.unconfirmed = new UnconfirmedConfigurations({
      clock: options.clock,
      log: options.log,
      membership,
      mayObject: () => this.#store.mode.hasData && membership.number > 0 && !this.diskUnverified,
      runningLog: (id) => (id === membership.self ? replica.log : options.connectedLog(id)),
      adopt: (bytes) => this.#adopt(bytes),
    });
  }

  run(): void {
    this.#timer = afterAbout(this.#options.clock, limits.membership_look_ms, () => {
      this.run();
      this.#check();
    });
    this.#checkOwnMember();
  }

  stop(): void {
    this.#stopped = true;
    this.#options.verification.stop();
    this.#timer?.cancel();
  }

  get diskUnverified(): boolean {
    return this.#store.mode.isUnverified || this.continuedLog() !== null;
  }

  get encodedConfiguration(): Uint8Array {
    return this.#store.membership.encodedConfiguration;
  }

  /** The members to keep links with. */
  peers(): PeerAddress[] {
    const { configuration, self } = this.#store.membership;
    return configuration.members
      .filter(({ id, name, standing }) => id !== self && name !== '' && standing !== 'evicted')
      .map((member) => ({
        name: member.name,
        urls: [...(this.#options.newUrlsOf?.(member) ?? []), ...member.peerURLs],
      }));
  }

  onStranger({ memberId, configNumber }: Hello): void {
    this.#store.forcedRemovals.seen(memberId, configNumber);
  }

  checkStore(bytes: Uint8Array): CloseReason | null {
    const configuration = decodeConfiguration(bytes);
    const judgement = this.secondStore.judge(configuration);
    if (judgement === 'rejoin')
      this.#endStale(
        'it holds a new store, but this member belongs to an earlier one that is still running',
        otherPeerURLs({ configuration, self: this.#store.membership.self }),
      );
    return judgement === null ? null : closeReasons.otherDisk;
  }

  /** @param sender absent: it is the answer to this replica's request to join */
  receiveConfiguration(bytes: Uint8Array, sender?: ConfigurationSender): void {
    const theirs = decodeConfiguration(bytes);
    const judgement = this.#store.forcedRemovals.judge(theirs, this.#store.membership.self);
    // A member of this part cannot speak for the other one.
    if (judgement === 'ignore' || (judgement === 'rejoin' && sender?.admitted === true)) return;
    if (judgement === 'rejoin')
      return this.#endStale('an administrator has decided to keep the other part of the split cluster', [
        JOIN_ONLY_THESE,
        ...theirs.members.flatMap(({ peerURLs }) => peerURLs),
      ]);
    if (sender === undefined) this.#adopt(bytes);
    else this.unconfirmed.receive(bytes, sender);
  }

  #adopt(bytes: Uint8Array): void {
    if (this.#store.membership.receiveConfiguration(bytes)) this.#checkOwnMember();
  }

  receiveAgreementMessage(from: bigint, bytes: Uint8Array): void {
    this.#store.membership.receiveAgreementMessage(from, bytes);
  }

  answerJoin(bytes: Uint8Array): Promise<Uint8Array> {
    return this.#store.membership.answerJoin(bytes);
  }

  checkMember(theirs: Hello): CloseReason | null {
    const { configuration } = this.#store.membership;
    if (isRemoved(configuration, theirs.log) || this.#store.replica.logs.retired.has(theirs.log))
      return closeReasons.removed;
    const member = configuration.members.find(({ id }) => id === theirs.memberId);
    if (member === undefined || member.name !== theirs.name || member.standing === 'evicted')
      return closeReasons.notMember;
    if (member.slot !== theirs.slot) return closeReasons.slotClash;
    if (this.#options.isBlocked(member.slot)) return closeReasons.failed;
    if (member.log === null || member.log === theirs.log) return null;
    // The peer's disk is not verified yet, so for now it writes to the log of a new incarnation.
    if (theirs.continuedLog === member.log && theirs.state === 'ready') return null;
    return closeReasons.otherDisk;
  }

  continuedLog(): LogId | null {
    const log = this.#store.membership.ownMember?.log ?? null;
    const { replica, mode } = this.#store;
    if (log === null || log === replica.log || !mode.hasData) return null;
    // If this disk lacks that log, another disk has taken this member's place.
    return replica.logs.docs.has(log) ? log : null;
  }

  onRejected(reason: CloseReason, peer: string): void {
    this.#options.log.debug('peer rejected this replica', { peer, reason: reason.text });
    if (!this.#store.mode.hasData || this.continuedLog() !== null) this.#join();
  }

  /** A peer has said which log it writes. */
  learnMemberLog(slot: number, log: LogId): void {
    const member = this.#store.membership.configuration.members.find((m) => m.slot === slot);
    if (member?.log === null) this.#store.membership.bindLog(slot, log);
  }

  /** A peer holds more of this replica's own log than this disk. */
  onStaleDisk(peer: string): void {
    this.#endStale(`peer ${peer} holds newer records of this replica than the directory does`);
  }

  alarms(): readonly AlarmName[] {
    return [
      ...(this.continuedLog() === null ? [] : ['unverifiedDisk' as const]),
      ...(this.#evictable.length === 0 ? [] : ['memberAway' as const]),
    ];
  }

  absentMembers(): readonly number[] {
    return this.#evictable;
  }

  receiveAbsentMembers(slot: number, absent: readonly number[]): void {
    this.#evictableBySlot.set(slot, { absent, atMs: this.#options.clock.monotonicMs() });
  }

  /** Names of the members that have not reported yet that they durably hold all of `held`. */
  laggingMembers(held: Vector): string[] {
    const { configuration, self } = this.#store.membership;
    const { replica } = this.#store;
    return configuration.members
      .filter(({ id, standing }) => id !== self && standing === 'voting')
      .filter(({ log }) => {
        const report = log === null ? undefined : replica.stability.reportOf(log);
        return report === undefined || !replica.logs.covers(held, report.held);
      })
      .map(({ name }) => name);
  }

  #check(): void {
    this.#options.verification.updateVote();
    this.unconfirmed.check();
    this.#evictAbsent();
    const continued = this.continuedLog();
    if (continued === null) return;
    if (this.#store.membership.mayNotVote) return this.#join();
    this.#bindNewLog(continued);
  }

  /** The disk is verified by a majority: the log that this replica writes now replaces the old one. */
  #bindNewLog(old: LogId): void {
    if (this.#bindingLog) return;
    this.#bindingLog = true;
    const { membership, replica, self } = this.#store;
    void membership
      .propose(
        joining({
          id: self.id,
          name: self.name,
          slot: self.slot,
          incarnation: incarnationOf(replica.log),
          peerURLs: membership.ownMember?.peerURLs ?? self.peerURLs,
          earlier: [old],
        }),
      )
      .then(
        () => this.#options.reconnect(),
        () => undefined,
      )
      .finally(() => (this.#bindingLog = false));
  }

  /**
   * While a member is away, the others must keep all deletions. So it is evicted after `evictAfterMs`, if
   * nothing has been heard of it by a majority for nearly as long; it may return as a new incarnation. A
   * restart of this replica resets the time.
   */
  #evictAbsent(): void {
    const { clock, log, evictAfterMs } = this.#options;
    const { membership } = this.#store;
    const now = clock.monotonicMs();
    const evictable: number[] = [];
    this.#evictable = evictable;
    if (evictAfterMs === 0 || !this.#store.mode.hasData) return;
    for (const member of membership.configuration.members) {
      const { id, name, slot, standing } = member;
      if (id === membership.self || standing !== 'voting') continue;
      const awayMs = this.#awayMs(member);
      if (awayMs < evictAfterMs * AGREE_TO_EVICT_SHARE) continue;
      const isAway = (other: number): boolean => this.#options.awayMs(other) >= evictAfterMs / 2;
      if (isNeededVoter(this.#store, slot, isAway)) continue;
      evictable.push(slot);
      if (awayMs < evictAfterMs || membership.mayNotVote || !this.#majorityMisses(slot)) continue;
      // An eviction may fail merely because others come first, as after the loss of a whole site.
      const pauseMs = Math.min(evictAfterMs * (1 - AGREE_TO_EVICT_SHARE), limits.upkeep_pause_max_ms);
      if (now - (this.#proposedMs.get(id) ?? -Infinity) < pauseMs) continue;
      this.#proposedMs.set(id, now);
      log.warn('evicting a member that has been away for too long', { member: name, awayMs });
      membership
        .evictAway(id, () => this.#awayMs(member) < evictAfterMs)
        .catch((error: unknown) => {
          rethrowBug(error);
          log.warn('eviction failed', { member: name, error });
        });
    }
  }

  /** A member that has just joined cannot have been away for longer than it has been a member. */
  #awayMs({ id, slot, log }: Pick<ConfiguredMember, 'id' | 'slot' | 'log'>): number {
    const { awayMs, clock } = this.#options;
    const now = clock.monotonicMs();
    if (this.#listed.get(id)?.log !== log) this.#listed.set(id, { log, sinceMs: now });
    return Math.min(awayMs(slot), now - this.#listed.get(id)!.sinceMs);
  }

  /** Whether a majority of the voting members, this one included, has lately missed the member, too. */
  #majorityMisses(slot: number): boolean {
    const voting = voters(this.#store.membership.configuration);
    const sinceMs =
      this.#options.clock.monotonicMs() -
      Math.max(limits.opinion_ms, voting.length * limits.opinion_member_ms);
    const agreeing = voting.filter((voter) => {
      if (voter.id === this.#store.membership.self) return true;
      const opinion = this.#evictableBySlot.get(voter.slot);
      return opinion !== undefined && opinion.atMs >= sinceMs && opinion.absent.includes(slot);
    });
    return agreeing.length * 2 > voting.length;
  }

  /** Ends the replica if the newest configuration no longer lists it, or lists another log in its place. */
  #checkOwnMember(): void {
    const { membership, replica, mode } = this.#store;
    const member = membership.ownMember;
    if (member === undefined) return this.#end(new RemovedError(this.#options.dataDir));
    if (member.standing === 'added')
      return this.#endStale('the member was removed and added again while this replica was away');
    const evicted = member.standing === 'evicted';
    if (member.log === replica.log || (member.log === null && !evicted)) return;
    // After a long absence the configuration may no longer list the removed log of this disk.
    const replaced =
      membership.number > 0 && member.log !== null && !replica.logs.docs.has(member.log) && mode.hasData;
    if (evicted || replaced || isRemoved(membership.configuration, replica.log))
      this.#endStale('the member was evicted or replaced while this replica was away');
  }

  /** Asks the other members to admit the log that this replica writes now, unless it is asking already. */
  #join(): void {
    if (this.#joining || this.#stopped) return;
    this.#joining = true;
    void this.#askToJoin().finally(() => (this.#joining = false));
  }

  async #askToJoin(): Promise<void> {
    const { log, join, seeds, reconnect } = this.#options;
    const urls = new Set([
      ...this.peers().flatMap((peer) => peer.urls),
      ...otherPeerURLs(this.#store.membership),
    ]);
    const members = [...urls].map((url): SeedAddress => ({ url, address: null }));
    for (const address of [...members, ...(await seeds())]) {
      const response = await join(address);
      if (this.#stopped) return;
      if (response instanceof Error) continue;
      const { result, reason, configuration } = response;
      if (result === 'refused') return this.#end(new Error(`the cluster rejected this replica: ${reason}`));
      // A member that is behind, or has founded a second store, may never have heard of this disk.
      const isBehind = configuration !== null && configuration.number < this.#store.membership.number;
      if (result === 'outdated' && !isBehind) return this.#endStale(reason);
      if (result === 'retry') log.warn('not admitted to the cluster yet; retrying', { reason });
      if (result === 'joined' && configuration !== null) {
        this.receiveConfiguration(encodeConfiguration(configuration));
        return reconnect();
      }
    }
  }

  #endStale(reason: string, peerURLs = otherPeerURLs(this.#store.membership)): void {
    this.#options.verification.markStale();
    this.#end(new StaleDataError(this.#options.dataDir, reason, peerURLs));
  }

  #end(error: Error): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#options.verification.stop();
    this.#options.onFatal(error);
  }
}
