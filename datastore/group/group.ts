/**
 * This replica's part in its group: it gives the replica the role that the election has decided, and passes
 * on messages and time. docs/group-protocol.md and docs/quorum-protocol.md have the rules.
 */
import { assert, rethrowBug } from '../base/assert.ts';
import {
  errBadLeaderTransferee,
  errNotLeader,
  errStopped,
  errTimeout,
  errUnavailable,
} from '../base/errors.ts';
import { groupLimits } from '../base/group-limits.ts';
import type { Service } from '../base/service.ts';
import type { GroupLinks } from '../replication/gossip/group-links.ts';
import type { Host, Timer } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { Discard, GroupPort, Split } from '../store/group-port.ts';
import { Announcer } from './announcer.ts';
import { DiskWatch } from './disk-watch.ts';
import { Elections } from './elections.ts';
import type { Follower } from './follower.ts';
import { successorsOf, until, windDown } from './handover.ts';
import { KindChange } from './kind-change.ts';
import { MergingFollower } from './merging/follower.ts';
import { MergingPrimary } from './merging/primary.ts';
import { SplitRecorder } from './merging/split-recorder.ts';
import { Mesh } from './mesh.ts';
import type { Message, Standing } from './messages.ts';
import type { GroupParts } from './parts.ts';
import type { Primary } from './primary.ts';
import { majorityProblem, quorumProblem, splitProblem } from './problems.ts';
import { QuorumFollower } from './quorum/follower.ts';
import { QuorumPrimary } from './quorum/primary.ts';
import { askQuorum } from './quorum/probe.ts';
import { TailWatch } from './quorum/tail-watch.ts';
import { QuorumView } from './quorum/view.ts';
import { Roster } from './roster.ts';
import { Router } from './router.ts';
import type { GroupRole, GroupStatus } from './status.ts';
import { termCounter, type Elector } from './terms.ts';
import { VoterPublisher } from './voter-publisher.ts';
import { WatchGate } from './watch-gate.ts';
import { Wishes, type WishSettings } from './wishes.ts';
import { Witness } from './witness/witness.ts';

export interface GroupSettings extends WishSettings {
  readonly group: string;
  readonly electionTimeoutMs: number;
  /** The group has stopped, and the replica must load its data directory again without these entries. */
  onTail(discard: Discard): void;
}

const shownRole = ({ role }: Standing): GroupRole =>
  role === 'candidate' || role === 'stopped' ? 'electing' : role;

export class Group implements Service {
  readonly router: Router;
  /** At most one of the two is set. */
  primary: Primary | null = null;
  follower: Follower | null = null;
  /** How often this process has got a new primary. */
  primaryChanges = 0;
  readonly quorum: QuorumView;
  readonly #parts: GroupParts;
  readonly #onTail: GroupSettings['onTail'];
  readonly #kind: KindChange;
  readonly #witness: Witness;
  readonly #elections: Elections;
  readonly #tail: TailWatch;
  readonly #announcer: Announcer;
  readonly #disk: DiskWatch;
  readonly #splits: SplitRecorder;
  readonly #publisher: VoterPublisher;
  readonly #opened = Promise.withResolvers<void>();
  #state: 'forming' | 'running' | 'stopped' = 'forming';
  #isLeaving = false;
  #handover: Promise<void> | null = null;
  #knownPrimary: number | null = null;
  #knownTerm = 0;
  #sessions: number;
  #timer: Timer | null = null;
  #tickMs: number;
  /** When this replica could last serve a linearizable read. */
  #openMs = -Infinity;
  /** Until when this replica waits for the members that went on when it stopped (group rule 14). */
  #survivorsAwaitedMs = Infinity;
  #hasLoggedWait = false;

  constructor(settings: GroupSettings, host: Host, store: GroupPort, links: GroupLinks, log: Logger) {
    const { clock } = host;
    const roster = new Roster(clock, store, settings.group, settings.witness !== null);
    const { slot } = store.members.self;
    const mesh = new Mesh(host, links, slot, {
      receive: (from, message) => this.#receive(from, message),
      interrupted: (from) => this.#interrupted(from),
      alive: (from) => roster.alive(from),
      beforeSend: () => (this.primary ?? this.follower)?.beforeSend(),
      afterSend: () => this.primary?.afterSend(),
    });
    const timeoutMs = Math.max(settings.electionTimeoutMs, groupLimits.election_timeout_min_ms);
    const needsSecond = settings.writeAcks > 1;
    this.#onTail = settings.onTail;
    this.#parts = {
      name: settings.group,
      clock,
      log,
      store,
      links,
      mesh,
      roster,
      watchGate: new WatchGate(store.history),
      wishes: new Wishes(settings, store.history, roster),
      timeoutMs,
      needsSecond,
      changed: () => this.#update(),
    };
    const drawId = (): number => host.random.uint32() + 1;
    this.#witness = new Witness(this.#parts, settings.witness, drawId);
    this.quorum = new QuorumView(this.#parts, this.#witness);
    this.#elections = new Elections(this.#parts, this.quorum);
    this.#tail = new TailWatch(this.#parts);
    this.#announcer = new Announcer(this.#parts);
    this.#kind = new KindChange(this.#parts, {
      resign: () => this.#resign(null),
      entered: () => {
        this.#elections.renew();
        log.info('the group has begun a generation', { kind: this.status.kind });
      },
      drawId,
    });
    this.#disk = new DiskWatch(store.disk);
    this.#splits = new SplitRecorder(this.#parts, settings.group);
    this.#publisher = new VoterPublisher(this.#parts);
    // Messages for an earlier process may still be on their way, so numbers do not begin at 0.
    this.#sessions = host.random.uint32();
    this.router = new Router(this.#parts, this, host.random.uint32() >>> 3);
    this.#tickMs = clock.monotonicMs();
    this.#opened.promise.catch(rethrowBug);
  }

  /** Begins to listen to the others. Call it before the first link can come up. */
  run(): void {
    const { links, mesh, roster, store } = this.#parts;
    links.listener = {
      linked: (slot, group, knowledge) => {
        roster.met(slot, group === this.#parts.name);
        const fellow = roster.get(slot);
        if (fellow !== undefined) Object.assign(fellow, knowledge);
        mesh.sendBeacon(slot);
        this.#update(true);
      },
      unlinked: (slot) => mesh.unlinked(slot),
      receive: (slot, bytes) => mesh.receive(slot, bytes),
    };
    store.members.onChange(() => {
      const before = roster.slots;
      roster.followMembership();
      roster.save();
      for (const slot of before) if (roster.get(slot) === undefined) this.#interrupted(slot);
    });
    store.disk.onRecordsTaken((frame) => this.#recordsTaken(frame));
    this.#tick();
  }

  /** The replica has the store's data, and may write. Resolves when it can serve as a member of its group. */
  begin(): Promise<void> {
    if (this.#state === 'forming') {
      const { store, roster, clock, timeoutMs, wishes, log } = this.#parts;
      this.#state = 'running';
      store.history.follow();
      if (!store.entries.isUsed && wishes.withoutQuorum === 'as it is')
        log.info('this is a merging group: a member that is cut off goes on alone', {
          hint: 'locks and compare-and-swap are then not exact. With --without-quorum=stop they are, as in etcd',
        });
      roster.save();
      roster.forgive();
      this.#survivorsAwaitedMs = clock.monotonicMs() + groupLimits.outlived_timeouts * timeoutMs;
      this.#update();
    }
    return this.#opened.promise;
  }

  /** Tells the others, so that they need not wait for this replica. */
  stop(): void {
    if (this.#state === 'stopped') return;
    if (!this.#parts.store.entries.isUsed) this.#parts.roster.saveSurvivors();
    this.#splits.update(false);
    this.#state = 'stopped';
    this.#timer?.cancel();
    this.#witness.stop();
    this.#parts.links.listener = null;
    this.#resign(null);
    this.#tell(true);
    this.router.stop();
    this.#parts.mesh.flush();
    this.#opened.reject(errStopped());
  }

  // ---- what is reported

  get status(): GroupStatus {
    const { roster, store, mesh } = this.#parts;
    const { primary } = this.#election;
    const isRelayed =
      this.follower?.isOpen === true &&
      mesh.via(this.follower.primary) !== this.follower.primary &&
      primary !== null;
    const witness = this.#witness.status;
    const role = isRelayed ? 'relaying' : shownRole(this.#standing);
    const members = roster.fellows.map(({ name, isInReach, standing }) =>
      isInReach && standing !== null
        ? { name, inReach: true, role: shownRole(standing) }
        : { name, inReach: false, role: null },
    );
    return {
      name: this.#parts.name,
      role,
      primary: this.#primaryMember?.name ?? null,
      term: this.term,
      members: [...members, { name: store.members.self.name, inReach: true, role }].sort((a, b) =>
        a.name < b.name ? -1 : 1,
      ),
      split: this.splitProblem !== null,
      hasMajority: this.majorityProblem === null,
      kind: store.entries.isUsed ? 'quorum' : 'merging',
      ...(store.entries.isUsed && { voters: roster.namesOf(store.entries.lineage.voters).sort() }),
      ...(witness !== null && { witness }),
    };
  }

  /** The periods in which a member of the store was a primary without a majority, the oldest first. */
  get splits(): Split[] {
    return this.#splits.list();
  }

  /** How many of those the alert counts. */
  get recentSplits(): number {
    const sinceMs = this.#parts.clock.wallMs() - groupLimits.split_alert_for_ms;
    return this.splits.filter(
      ({ group, missing, fromMs, toMs }) =>
        group === this.#parts.name &&
        missing.length > 0 &&
        toMs - fromMs >= groupLimits.split_alert_min_ms &&
        toMs > sinceMs,
    ).length;
  }

  /** As in etcd, it is 2 after the first election. */
  get term(): number {
    return termCounter(this.#election.term) + 1;
  }

  /** The member id of the primary; 0 if there is none. */
  get leader(): bigint {
    return this.#primaryMember?.id ?? 0n;
  }

  /** In a quorum group, the index of the last entry that is committed here. */
  get index(): number | null {
    const { entries } = this.#parts.store;
    return entries.isUsed ? entries.settledIndex : null;
  }

  /** Whether this replica is a member of a quorum group that does not vote. */
  get isLearner(): boolean {
    return this.#parts.store.entries.isUsed && !this.quorum.isVoter;
  }

  /** The text of the alarm `groupSplit`; null if it is not raised. */
  get splitProblem(): string | null {
    return splitProblem(this.#parts);
  }

  /** Why this replica may not have all acknowledged writes of its group; null if it reaches a majority. */
  get majorityProblem(): string | null {
    return majorityProblem(this.#parts, this.quorum);
  }

  /** Why a drained replica must not be removed yet; null if it may. */
  get drainObstacle(): string | null {
    const { store, roster } = this.#parts;
    const { entries } = store;
    if (!entries.isUsed || roster.fellows.length === 0) return null;
    const isDemoted = !this.quorum.isVoter && entries.isSteady;
    return isDemoted
      ? null
      : 'this replica still votes in its group, whose other voters must be a quorum first';
  }

  /** Why this replica does not elect itself after its start; null if nothing keeps it from that. */
  get waitProblem(): string | null {
    if (this.#state !== 'running' || this.#election.primary !== null) return null;
    const names = this.#awaitedSurvivors;
    if (names.length === 0) return quorumProblem(this.#parts, this.quorum);
    const seconds = Math.ceil((this.#survivorsAwaitedMs - this.#parts.clock.monotonicMs()) / 1_000);
    return (
      `${names.join(', ')} went on when this replica stopped, and may have newer writes. Start ` +
      `${names.length === 1 ? 'that member' : 'those members'}, or this replica goes on without them in ${seconds} s`
    );
  }

  /** Why linearizable reads have been waiting for longer than an election takes; null if they have not. */
  get readProblem(): string | null {
    const { clock, timeoutMs } = this.#parts;
    if (this.#isServing || clock.monotonicMs() - this.#openMs < timeoutMs) return null;
    if (this.#election.primary === null) return 'the group has no primary';
    return this.primary === null
      ? 'this replica is behind the primary of its group'
      : `no ${this.#parts.store.entries.isUsed ? 'quorum' : 'follower'} confirms this primary`;
  }

  /** Resolves with why no quorum answers, or with null. A merging group has none to ask. */
  askQuorum(): Promise<string | null> | null {
    const { store, clock, timeoutMs } = this.#parts;
    return store.entries.isUsed ? askQuorum(this, clock, 2 * timeoutMs) : null;
  }

  get #isServing(): boolean {
    const { primary, follower } = this;
    if (this.#parts.wishes.isFounding) return false;
    return primary?.isOpen ?? (follower?.isOpen === true && follower.stalledMs < this.#parts.timeoutMs);
  }

  get #primaryMember(): { readonly id: bigint; readonly name: string } | undefined {
    const { members } = this.#parts.store;
    const { primary } = this.#election;
    return primary === members.self.slot
      ? members.self
      : members.others().find(({ slot }) => slot === primary);
  }

  /** The names of the members that may have acknowledged writes which nobody in reach has (group rule 14). */
  get #awaitedSurvivors(): string[] {
    const { roster, clock, needsSecond, store } = this.#parts;
    const absent = store.entries.isUsed ? [] : roster.absentSurvivors;
    const isOver = absent.length < (needsSecond ? 2 : 1) || clock.monotonicMs() >= this.#survivorsAwaitedMs;
    return isOver ? [] : absent.map(({ name }) => name);
  }

  // ---- handovers (group rule 10)

  /** While a replica is leaving, it is the primary only if no other member can be. */
  set isLeaving(isLeaving: boolean) {
    this.#isLeaving = isLeaving;
    this.#update();
  }

  /** The replica is about to be removed. It hands over, and gives up its vote. */
  set isDraining(isDraining: boolean) {
    this.#parts.wishes.isDraining = isDraining;
    this.isLeaving = isDraining;
  }

  /** For a replica that drains or stops. Resolves when another member is the primary, or none can be. */
  async handOver(): Promise<void> {
    this.isLeaving = true;
    await this.#handover;
    await until(this.#parts.clock, () => !this.#witness.isAdding, 2 * this.#parts.timeoutMs);
  }

  /** etcd's MoveLeader. @throws EtcdError */
  async moveLeader(id: bigint): Promise<void> {
    await this.#handover;
    if (this.primary === null) throw errNotLeader();
    if (id === this.leader) return;
    const target = this.#parts.roster.fellows.find((fellow) => fellow.id === id.toString(16));
    if (target === undefined || !successorsOf(this.#parts, this.primary).includes(target.slot))
      throw errBadLeaderTransferee();
    await this.#handOverTo(target.slot);
    if (this.leader !== id) throw errTimeout();
  }

  /**
   * Quorum rule 10: this replica goes on as the only voter. Resolves when it serves.
   * @throws EtcdError
   */
  async continueAlone(): Promise<void> {
    const { store, wishes, log, clock, timeoutMs } = this.#parts;
    const isStuck = store.entries.isUsed || wishes.isFounding || this.#kind.isUndecided;
    if (this.#state !== 'running' || this.#kind.isWriting || !store.disk.isWritable)
      throw errUnavailable('this replica is starting or stopping, or its disk is full');
    const refusal = isStuck
      ? this.quorum.overrideRefusal
      : 'this is a merging group, which goes on by itself';
    if (refusal !== null) throw errUnavailable(refusal);
    log.warn('overriding the quorum; this replica goes on as the only voter');
    await this.#kind.override();
    await until(
      clock,
      () => this.#isServing || this.#state === 'stopped',
      groupLimits.call_ms + 2 * timeoutMs,
    );
    if (!this.#isServing)
      throw errUnavailable('this replica has overridden the quorum, but does not serve yet');
  }

  /** @param successor this replica's own slot if it only needs a new term, or a new generation */
  #handOverTo(successor: number, changesKind = false): Promise<void> {
    return (this.#handover ??= this.#yield(this.primary!, successor, changesKind)
      .catch(rethrowBug)
      .finally(() => (this.#handover = null)));
  }

  async #yield(primary: Primary, successor: number, changesKind: boolean): Promise<void> {
    const { clock, timeoutMs } = this.#parts;
    const haveAll = await windDown(this.#parts, primary);
    if (changesKind && !(haveAll && this.#kind.isDue)) this.#kind.postpone();
    if (primary.hasEnded) return;
    this.#resign(successor);
    if (changesKind && this.#kind.isDue) this.#kind.propose();
    this.#update();
    await until(clock, () => this.#isServing || this.#state === 'stopped', 2 * timeoutMs);
  }

  #handOverIfDue(): void {
    if (this.primary === null || this.#handover !== null) return;
    const { slot } = this.#parts.store.members.self;
    const [successor] = this.#isReluctant || this.isLearner ? successorsOf(this.#parts, this.primary) : [];
    if (successor !== undefined) void this.#handOverTo(successor);
    else if (this.#needsStrides) void this.#handOverTo(slot);
    else if (this.primary.isOpen && this.#kind.isDue) void this.#handOverTo(slot, true);
  }

  /** Only a store that is one quorum group counts by 1 (quorum rule 13). The change is a part of a takeover. */
  get #needsStrides(): boolean {
    const { store, roster, wishes } = this.#parts;
    if (store.history.isStriding) return false;
    const isQuorum = store.entries.isUsed || wishes.isFounding;
    return !isQuorum || roster.hasOutsider || roster.heard.some(({ isStriding }) => isStriding);
  }

  // ---- events

  #tick(): void {
    const { clock, timeoutMs, roster, links, mesh, log } = this.#parts;
    const nowMs = clock.monotonicMs();
    const intervalMs = timeoutMs / groupLimits.ticks_per_timeout;
    const wasPaused = nowMs - this.#tickMs > 3 * intervalMs;
    this.#tickMs = nowMs;
    this.#timer = clock.after(intervalMs, () => this.#tick());

    if (wasPaused || this.#state === 'forming') roster.forgive();
    mesh.tick(roster.slots, wasPaused ? -Infinity : nowMs - 4 * intervalMs);
    for (const { name, isInGroup } of roster.expire(timeoutMs, (other) => links.has(other))) {
      if (isInGroup !== true) continue;
      log.warn('a member of the group is out of reach', { member: name });
      this.#elections.lostMember(nowMs);
    }
    // A member that is only slow can go on where it was, so that no call need fail.
    for (const { slot, heardMs } of roster.missing)
      if (!links.has(slot) || nowMs - heardMs > 3 * timeoutMs) this.#interrupted(slot);
    this.#logWait();
    this.#disk.tick();
    this.primary?.tick(wasPaused);
    this.follower?.tick();
    this.#update(true);
    this.#witness.tell();
    this.router.tick();
  }

  /** Once, and only when the others have had an election timeout to speak. */
  #logWait(): void {
    const { log, roster } = this.#parts;
    if (this.#hasLoggedWait || this.#awaitedSurvivors.length === 0 || this.waitProblem === null) return;
    if (roster.absentSurvivors.some(({ isInReach }) => isInReach)) return;
    this.#hasLoggedWait = true;
    log.warn('waiting for members that may have newer writes', { problem: this.waitProblem });
  }

  #receive(from: number, message: Message): void {
    const { roster, mesh } = this.#parts;
    if (roster.get(from) === undefined) return;
    if (message.type === 'standing' || message.type === 'fullStanding') {
      roster.hear(from, message);
      if (message.role === 'stopped') this.#interrupted(from);
      if (message.role === 'stopped' && roster.inReach.length === 0) this.primary?.tick(false);
      return this.#update();
    }
    if (message.type === 'witnessed') return this.#witness.hear(from, message);
    if (message.type === 'missed') return this.#giveUp(from);
    try {
      if (!('session' in message)) this.router.receive(from, message);
      else if (this.primary !== null) this.primary.receive(from, message);
      else if (message.type === 'join' || message.type === 'joinQuorum')
        mesh.send(from, { type: 'dismissed', session: message.session });
      else if (this.follower?.primary === from) this.follower.receive(message);
    } catch (error) {
      // The rest of its packet is lost.
      this.#interrupted(from);
      throw error;
    }
  }

  /** Messages of a member have been lost, or will be. */
  #interrupted(slot: number): void {
    this.#parts.mesh.send(slot, { type: 'missed' });
    this.#giveUp(slot);
  }

  #giveUp(slot: number): void {
    const { primary, follower, router } = this;
    primary?.dismiss(slot);
    if (follower?.primary === slot) follower.end();
    router.interrupted(slot);
  }

  /** Group rule 6: followers must not wait for a far link to bring what the primary's writes depend on. */
  #recordsTaken(frame: (() => Uint8Array) | null): void {
    const { links, mesh, store } = this.#parts;
    const { primary, follower } = this;
    const slots = [...(primary?.followers ?? mesh.dependents)];
    // In a quorum group, entries carry them.
    if (frame !== null && slots.length > 0 && !store.entries.isUsed) links.relay(slots, frame());
    if (follower !== null) queueMicrotask(() => follower.advance());
    else
      store.disk
        .flushed()
        .then(() => (primary === null ? this.#update() : primary.admitJoiners()), rethrowBug);
  }

  #update(tellsAnyway = false): void {
    if (this.#state === 'stopped') return;
    const { store, clock, roster, needsSecond } = this.#parts;
    if (store.history.state !== null) this.#kind.step(this.#election.term);
    if (this.#state === 'running') this.#witness.update(this, !this.#isReluctant);
    // A replica that has lost its primary votes or stands only in the second step.
    for (let step = 0; step < 2 && store.history.state !== null && !this.#kind.isUndecided; step++) {
      const awaitsSurvivors = this.#awaitedSurvivors.length > 0;
      const isNeeded = this.#elections.step({
        standing: this.#standing,
        primary: this.primary,
        awaitsSurvivors,
      });
      this.#assumeRole();
      const discard = this.#tail.look(this.follower, this.#election.term, isNeeded);
      if (discard !== null) return this.#discard(discard);
    }
    this.#handOverIfDue();
    if (this.primary instanceof QuorumPrimary) this.primary.review();
    this.#tell(tellsAnyway);
    if (this.#isServing) {
      this.#openMs = clock.monotonicMs();
      this.#opened.resolve();
      roster.forgetSurvivors();
    }
    const isOpen = this.primary?.isOpen === true;
    if (isOpen) store.source.resumeHeal();
    if (isOpen) this.#publisher.update();
    const serves = isOpen || (this.#splits.isRecording && this.primary !== null);
    // With `--write-acks` above 1, a member that is alone answers nothing.
    const mayAnswer = !needsSecond || roster.inReach.length > 0;
    const isMerging = !store.entries.isUsed && !this.#parts.wishes.isFounding;
    this.#splits.update(isMerging && serves && mayAnswer && !roster.hasMajority);
    this.router.wake();
  }

  #discard(discard: Discard): void {
    const { log, store } = this.#parts;
    log.warn('discarding writes that no quorum has confirmed; loading the data directory again', {
      lastKeptEntry: discard.after,
      lastEntry: store.entries.last.index,
    });
    this.stop();
    this.#onTail(discard);
  }

  /** Gives up the role at once, even that of following a primary which may be heard again. */
  #resign(successor: number | null): void {
    this.#election.resign(successor);
    this.follower?.end();
    this.#assumeRole();
  }

  #assumeRole(): void {
    const { store, log, roster } = this.#parts;
    const { primary, term } = this.#election;
    const isElected = primary === store.members.self.slot;
    if (!isElected && this.primary !== null) {
      this.primary.end();
      this.primary = null;
      if (store.entries.isLeading) store.disk.flushed().then(() => this.#update(), rethrowBug);
    }
    // A session of a quorum group belongs to one term.
    if (store.entries.isUsed && term !== this.#knownTerm) this.follower?.end();
    if (this.follower !== null && (this.follower.primary !== primary || this.follower.hasEnded)) {
      const isSilent = roster.get(this.follower.primary)?.isInReach === false;
      // Until this replica has voted, it may go on confirming if its primary is heard again.
      if (isSilent && !this.follower.hasEnded && term === this.#knownTerm && this.#state === 'running')
        return;
      if (isSilent) this.#interrupted(this.follower.primary);
      this.follower.end();
      this.follower = null;
    }
    this.#knownTerm = term;
    if (primary !== null && primary !== this.#knownPrimary) {
      this.primaryChanges++;
      log.info('the group has a new primary', { primary: this.#primaryMember?.name, term: this.term });
    }
    this.#knownPrimary = primary;
    if (primary === null || this.#state !== 'running') return;
    assert((isElected ? this.follower : this.primary) === null, 'a member has one role at a time');
    if (isElected && this.primary === null) {
      if (this.#needsStrides) store.history.stride();
      this.primary = store.entries.isUsed
        ? new QuorumPrimary(this.#parts, term, this.quorum.electorate, this.#witness)
        : new MergingPrimary(this.#parts);
      this.primary.takeOver().catch(rethrowBug);
    } else if (!isElected && this.follower === null && store.history.mayCopy) {
      this.follower = store.entries.isUsed
        ? new QuorumFollower(this.#parts, primary, ++this.#sessions, term)
        : new MergingFollower(this.#parts, primary, ++this.#sessions);
      this.follower.join();
    }
  }

  get #election(): Elector {
    return this.#elections.current;
  }

  get #isReluctant(): boolean {
    const isUnfit = this.#disk.isStuck || !this.#parts.store.disk.isWritable;
    return this.#isLeaving || isUnfit || this.#awaitedSurvivors.length > 0;
  }

  get #standing(): Standing {
    const { store, wishes } = this.#parts;
    const { history, disk, entries } = store;
    const { term, vote, successor, primary, isCandidate } = this.#election;
    const { isStuck } = this.#disk;
    // Nobody has seen what a stuck disk has not written, so that must not win an election.
    const end = Math.min(history.end, isStuck ? disk.durable.revision : Infinity);
    let role: Standing['role'];
    if (this.#state !== 'running') role = this.#state;
    else if (primary === null) role = isCandidate ? 'candidate' : 'electing';
    else role = this.primary !== null ? 'primary' : this.follower?.isOpen === true ? 'follower' : 'copying';
    return {
      role,
      term,
      vote,
      historyTerm: history.state?.historyTerm ?? 0,
      revision: history.state === null ? 0 : end,
      isReluctant: this.#isReluctant,
      successor,
      vector: primary === null && !entries.isUsed ? disk.durable.vector : new Map(),
      generation: this.#kind.generation,
      isQuorum: entries.isUsed,
      disk: this.quorum.self.disk,
      entry: entries.last,
      mayStand: this.#state === 'running' && !isStuck && entries.openTerm === null && !entries.isLeading,
      isFull: !disk.isWritable,
      isStriding: history.isStriding,
      withoutQuorum: wishes.withoutQuorum,
      votersMax: wishes.votersMax,
      isDraining: wishes.isDraining,
      isFounding: wishes.isFounding,
      proposal: this.#kind.proposal,
      promised: history.state?.promise?.id ?? 0,
    };
  }

  #tell(isDue: boolean): void {
    if (!this.#kind.isWriting) this.#announcer.tell(this.#standing, isDue);
  }
}
