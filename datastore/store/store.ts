/** The whole state of one replica, with the services that work on it. */
import { rethrowBug } from '../base/assert.ts';
import type { AlarmName } from '../base/alarm-table.ts';
import type { Service } from '../base/service.ts';
import { Healer } from '../heal/healer.ts';
import type { HealReport } from '../heal/report.ts';
import type { Host } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { DiskShortage, Journal } from '../disk/journal/types.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import { Lessor } from '../kv/lease/lessor.ts';
import { ForcedRemovals } from '../replication/membership/forced-removals.ts';
import { Membership } from '../replication/membership/membership.ts';
import { decodeSaved, isUnfounded } from '../replication/membership/saved-membership.ts';
import type { MergerOptions } from '../merge/merger.ts';
import type { DiskAtStart, ReplicaMode, Support } from '../replication/mode.ts';
import type { Replica } from '../replication/replica.ts';
import { LocalKv } from '../kv/txn/local-kv.ts';
import { createWatchHub } from '../kv/watch/hub.ts';
import type { WatchHub } from '../kv/watch/types.ts';
import { Alarms } from './alarms.ts';
import { AutoCompaction, compactable } from './auto-compaction.ts';
import { committer, systemCommitter } from './committer.ts';
import { compactKeyWrite, hasOwnCompactKey, localKeys } from './compact-key.ts';
import type { Conflicts } from './conflicts.ts';
import { CounterGuard } from './counter-guard.ts';
import { GroupSettings } from './group-settings.ts';
import { healerPorts } from './healer-ports.ts';
import { healReportOf } from './heal-report.ts';
import { KeptDeletions } from './kept-deletions.ts';
import { leasePorts } from './lease-ports.ts';
import { LocalKeysSetting, notePrefixes } from './local-keys.ts';
import { Maintenance } from './maintenance.ts';
import { Members, type MemberInfo } from './members.ts';
import { mergeRecordsOf, type MergeRecords } from './merge-records.ts';
import type { MergeTables } from './merge-tables.ts';
import { problemsOf, raisedAlarms, type ProblemSources } from './problems.ts';
import { PublishedVoters } from './published-voters.ts';
import { Quota } from './quota.ts';
import { readDurable } from './read-durable.ts';
import { RevisionFloor } from './revision-floor.ts';
import { SettingsPublisher } from './settings-publisher.ts';
import { revisionPolicy, watchRevisionCheck } from './revision-policy.ts';
import { SharedCompaction } from './shared-compaction.ts';
import { Splits } from './splits.ts';
import { quorumNeedsGroup, type StateMachine } from './state-machine.ts';
import { drawSpanId, takeOver } from './takeover.ts';
import type { Identified, StoreOptions, StoreStats } from './types.ts';
import { commitAs, mayWrite } from './write-door.ts';
import { WrittenBytes } from './written-bytes.ts';

/** What `openStore` has opened and found out. */
export interface StoreParts {
  readonly host: Host;
  readonly options: StoreOptions;
  readonly identified: Identified;
  readonly log: Logger;
  readonly machine: StateMachine;
  readonly journal: Journal;
  readonly conflicts: Conflicts;
}

export class Store implements Service {
  readonly replica: Replica;
  /** The state that decides who may write. */
  readonly mode: ReplicaMode;
  readonly keyspace: Keyspace;
  readonly kv: LocalKv;
  readonly watch: WatchHub;
  readonly leases: Lessor;
  readonly cluster: Members;
  readonly membership: Membership;
  readonly forcedRemovals: ForcedRemovals;
  readonly self: MemberInfo;
  readonly alarms: Alarms;
  readonly splits: Splits;
  readonly quota: Quota;
  readonly deletions: KeptDeletions;
  readonly maintenance: Maintenance;
  readonly conflicts: Conflicts;
  readonly report: HealReport;
  readonly healer: Healer | null;
  readonly mergeTables: MergeTables;
  readonly localKeys: LocalKeysSetting;
  readonly notes: StateMachine['notes'];
  readonly history: StateMachine['history'];
  readonly entries: StateMachine['entries'];
  readonly groupSettings: GroupSettings;
  readonly publishedVoters: PublishedVoters;
  readonly floor: RevisionFloor;
  readonly written: WrittenBytes;
  readonly readDurable = <T>(read: () => T | Promise<T>): Promise<T> => readDurable(this.replica, read);
  readonly #host: Host;
  readonly #options: StoreOptions;
  readonly #log: Logger;
  readonly #machine: StateMachine;
  readonly #journal: Journal;
  readonly #compaction: AutoCompaction;
  readonly #sharedCompaction: SharedCompaction;
  readonly #mergeRecords: MergeRecords;
  readonly #counter: CounterGuard;
  readonly #problemSources: ProblemSources;
  readonly #incarnation: number;
  readonly #settings: SettingsPublisher;
  #hasNewLog = false;

  constructor({ host, options, identified, log, machine, journal, conflicts }: StoreParts) {
    const { replica, keyspace, notes, history } = machine;
    const { self, incarnation } = identified;
    this.#host = host;
    this.#options = options;
    this.#log = log;
    this.#machine = machine;
    this.#journal = journal;
    this.#incarnation = incarnation;
    this.replica = replica;
    this.mode = replica.mode;
    this.keyspace = keyspace;
    this.conflicts = conflicts;
    this.mergeTables = machine.mergeTables;
    this.localKeys = new LocalKeysSetting(keyspace.system, options.localKeys, log);
    this.notes = notes;
    this.history = history;
    this.entries = machine.entries;
    this.#counter = new CounterGuard(host.clock, replica, notes);
    this.self = self;
    const report = (this.report = healReportOf(host.clock, log, {
      replica,
      keyspace,
      history,
      conflicts,
      self,
    }));
    const membership = (this.membership = new Membership(identified.membership, {
      clock: host.clock,
      random: host.random,
      log,
      token: options.token ?? '',
      persist: (body) => notes.put('membership', body),
      ownLog: () => replica.log,
      heldLogs: () => replica.logs.docs.keys(),
      lamportOf: (id) => replica.logs.docs.get(id)?.lamport ?? 0,
      isRetired: (id) => replica.logs.retired.has(id),
      isRetiredEverywhere: (id) => replica.stability.isRetiredEverywhere(id),
      hasData: () => replica.mode.hasData,
    }));
    this.forcedRemovals = new ForcedRemovals(
      {
        log,
        configuration: () => this.membership.configuration,
        save: (body) => notes.put('forced', body),
      },
      notes.get('forced'),
    );
    const commitSystem = systemCommitter(replica);
    this.alarms = new Alarms(keyspace.system, commitSystem);
    this.splits = new Splits(keyspace.system, commitSystem);
    const groupSettings = (this.groupSettings = new GroupSettings(
      keyspace.system,
      { group: options.group ?? '', flags: options.groupFlags ?? '' },
      (slot) => membership.configuration.members.find((member) => member.slot === slot)?.name,
      log,
    ));
    this.publishedVoters = new PublishedVoters(keyspace.system, groupSettings, commitSystem);
    const quota = (this.quota = new Quota(this.alarms, self.id, {
      quotaBytes: options.quotaBytes,
      usedBytes: () => keyspace.usedBytes,
      diskWritable: () => replica.writable && !machine.entries.isShortOfSpace,
      diskBlocked: () => replica.blocked,
      onError(error) {
        rethrowBug(error);
        log.error('cannot raise the NOSPACE alarm', { error });
      },
    }));
    const deletions = (this.deletions = new KeptDeletions(
      { replica, membership },
      host.clock,
      log,
      options.deletionBytes,
    ));
    const isLocal = localKeys(options.localKeys, () => !this.sequentialRevisions);
    const ports = leasePorts({ replica, keyspace, notes, quota, deletions, isLocal }, options);
    this.leases = new Lessor(host, ports, log);
    const { slices } = keyspace;
    this.written = new WrittenBytes(options.mergePrefix);
    const commits = committer(replica, options.acknowledged, this.written);
    this.kv = new LocalKv(keyspace, commits, revisionPolicy(replica), {
      leaseExists: (id) => this.leases.exists(id),
      isLocal,
      checkWritable: (bytes) => quota.check(bytes),
      refusalOfNewKey: () => deletions.refusal(),
      refusalOfPut: (key, value) => this.healer?.refusalOf(key, value) ?? null,
      refusalOfDelete: (key) => this.healer?.refusalOf(key, null) ?? null,
      onCompacted: (revision) => this.#sharedCompaction.announce(revision),
      txnOps: options.txnOps,
      requestBytes: options.requestBytes,
      keyBytes: options.keyBytes,
      slices,
    });
    this.watch = createWatchHub(host, keyspace, watchRevisionCheck(replica, keyspace), options.watch);
    this.cluster = new Members(
      this.membership,
      this.forcedRemovals,
      self,
      options.idOf ?? (() => BigInt(host.random.uint32()) + 1n),
      keyspace.system,
      commitSystem,
      (slot) => history.isInGroup(slot),
      (slot) =>
        !machine.entries.isUsed || machine.entries.lineage.voters.some((voter) => voter.slot === slot),
    );
    this.maintenance = new Maintenance({
      clock: host.clock,
      keyspace,
      journal,
      alarms: this.alarms,
      memberId: self.id,
      isGrouped: () => history.state !== null,
      isSoleMember: () => this.soleMember,
      isMember: (id) => this.membership.configuration.members.some((member) => member.id === id),
      quotaBytes: options.quotaBytes,
      whenWhole: replica.writeQueue.whenWhole,
      collectAllGarbage: () => replica.collectAllGarbage(),
    });
    this.#settings = new SettingsPublisher({
      clock: host.clock,
      replica,
      settings: [this.mergeTables, this.localKeys, groupSettings],
      slot: self.slot,
      slots: () => this.membership.configuration.members.flatMap(({ slot }) => slot ?? []),
    });
    const compactTo = (revision: number): Promise<void> => this.#compactTo(revision);
    this.floor = new RevisionFloor({ clock: host.clock, replica, keyspace, log, compactTo });
    this.#sharedCompaction = new SharedCompaction({
      replica,
      keyspace,
      log,
      commitSystem,
      compactTo,
      alarms: this.alarms,
      slot: self.slot,
      quotaBytes: options.quotaBytes,
    });
    this.#mergeRecords = mergeRecordsOf(host.clock, { replica, keyspace, membership, notes, history });
    const healing = healerPorts(this, options, host.clock, log);
    this.healer = healing && new Healer(healing);
    this.#compaction = this.#createCompaction();
    const { maintenance, mergeTables, forcedRemovals } = this;
    this.#problemSources = {
      ...{ self, maintenance, mergeTables, forcedRemovals, membership, deletions, conflicts, report },
      localKeys: this.localKeys,
      groupSettings,
      counter: this.#counter,
    };
  }

  /** Starts the recovered replica. It serves clients only after `becomeReady` or `resume`. */
  async run(): Promise<void> {
    const { replica, self, membership, keyspace } = this;
    const saved = this.notes.get('membership');
    const known = saved !== undefined && !isUnfounded(decodeSaved(saved));
    // The keyspace knows the revision of its last change. The replica's counter may be higher: in an empty
    // store, or after it was moved above a foreign revision.
    const catchUp = (): void => {
      if (keyspace.appliedRevision < replica.currentRevision) keyspace.sink.advanced(replica.currentRevision);
    };
    if (replica.initialised) catchUp();
    this.conflicts.recovered((conflict) => this.report.conflict(conflict));
    this.report.run();
    if (this.entries.isUsed && this.history.state!.name !== this.#options.group) throw quorumNeedsGroup();
    replica.start(this.#journal, this.#diskAtStart);
    const discarded = this.#noteDiscard();
    this.#machine.outcomes.recovered();
    if (replica.initialised && replica.revisions.slot !== self.slot)
      throw new Error(
        `the data directory belongs to slot ${replica.revisions.slot}, but this replica is configured ` +
          `for slot ${self.slot}`,
      );
    const identity = { slot: self.slot, incarnation: this.#incarnation, striding: !this.sequentialRevisions };
    const identified = replica.initialised ? Promise.resolve() : replica.initialise(identity);
    catchUp();
    keyspace.sink.durable(Math.min(replica.currentRevision, replica.settlement.revision));
    await discarded;
    await identified;
    notePrefixes(this.notes, this.#options.localKeys);
    membership.bindLog(self.slot, replica.log);
    if (!known) await membership.persist();
    if (!this.sequentialRevisions && !replica.revisions.striding) {
      this.history.stride();
      await replica.flushed();
    }
    membership.onChange((configuration) => {
      this.forcedRemovals.changed(configuration);
      this.#membersChanged();
    });
    this.#tellMembers();
    if (this.mode.hasData) this.#counter.begin();
    if (this.history.state !== null && this.#options.group) this.follow();
    else if (this.history.state !== null) await this.#leaveGroup();
    this.leases.run(this.notes.get('lease') ?? null, this.mode.isUnverified);
    this.mode.onChange((event) => {
      if (event === 'verified') this.leases.clock.resume();
    });
  }

  /** Makes it durable that the replay has skipped a tail. This must be the first write after the start. */
  async #noteDiscard(): Promise<void> {
    const { discard } = this.#options;
    if (discard === undefined || this.#machine.tails?.hasCutEnd !== true) return;
    this.entries.write({ kind: 'discard', after: discard.after });
    if (discard.startsNewLog) {
      // All in one group commit, so that no start continues the old log.
      this.follow();
      const begun = this.replica.reincarnate(this.#host.random.uint32(), !this.sequentialRevisions);
      this.entries.write({ kind: 'disown' });
      this.#hasNewLog = true;
      await begun;
    }
    await this.replica.flushed();
  }

  /** Whether this run has begun a new log before it was verified, so that no peer can hold more of it. */
  get hasNewLog(): boolean {
    return this.#hasNewLog;
  }

  checkpoint(): Promise<void> {
    return this.#journal.checkpoint();
  }

  /** Known before the first commit, which may collect garbage: that appends to the log, too (protocol rule 13). */
  get #diskAtStart(): DiskAtStart {
    const isUnverified = this.replica.initialised && !this.soleMember;
    if (this.notes.get('readiness') === undefined) return isUnverified ? 'empty+unverified' : 'empty';
    return isUnverified ? 'unverified' : 'ready';
  }

  /**
   * Makes all applied writes durable, and frees the data directory for another process. That also happens if
   * the replica has failed; then this rejects with the failure.
   */
  async stop(): Promise<void> {
    this.#compaction.stop();
    this.#sharedCompaction.stop();
    this.#mergeRecords.stop();
    this.healer?.stop();
    this.report.stop();
    this.floor.stop();
    this.#counter.stop();
    this.membership.stop();
    this.watch.closeAll();
    try {
      // `replica.stop` also waits for the last checkpoint of the leases, but not for space on a full disk.
      void this.leases.stop();
      await this.replica.stop();
    } finally {
      this.#machine.close();
      await this.conflicts.file?.stop();
      await this.#journal.close();
    }
  }

  get raisedAlarms(): AlarmName[] {
    return raisedAlarms(this.#problemSources);
  }

  /** Sentences about conditions that an administrator must mend. */
  get problems(): string[] {
    return problemsOf(this.#problemSources);
  }

  /** Which space the disk lacks for writes that add data; null: none. */
  get diskShortage(): DiskShortage | null {
    return this.#journal.shortage;
  }

  /** How objects merge here; null if they do not. */
  get merging(): MergerOptions | null {
    return this.#options.merging ?? null;
  }

  /**
   * Whether revisions count up by one, as in etcd. That ends for good when a second member joins, unless all
   * members are one quorum group.
   */
  get sequentialRevisions(): boolean {
    const { sequentialRevisions, group, asksForQuorum = false } = this.#options;
    if (!sequentialRevisions || (this.replica.initialised && this.replica.revisions.striding)) return false;
    return group ? asksForQuorum || this.entries.isUsed : this.membership.configuration.members.length === 1;
  }

  /**
   * Call it before an empty replica takes the cluster's data.
   * @param isByOne whether the data comes from a member of its group that counts by 1
   * @returns a promise if the data must wait
   */
  beforeCatchUp(isByOne: boolean): Promise<void> | undefined {
    if (this.#options.group && this.sequentialRevisions && this.history.state === null) {
      // As a follower it issues no revisions of its own, above which the group would have to move.
      if (isByOne) this.follow();
      else this.history.stride();
    }
    return this.floor.beforeCatchUp();
  }

  /** Whether there is no other member that could know more than this disk. */
  get soleMember(): boolean {
    return this.membership.configuration.members.filter((m) => m.standing !== 'evicted').length <= 1;
  }

  /**
   * The disk has the cluster's data for the first time. Resolves when that is durable and the replica may
   * serve clients; if the disk is unverified, only after `resume`.
   * @param caughtUp whether the data came from peers. Then an earlier incarnation may have issued revisions,
   *   and the new ones start above them.
   */
  async becomeReady(caughtUp: boolean): Promise<void> {
    if (this.mode.hasData) return;
    this.#counter.begin();
    if (caughtUp && this.replica.revisions.striding) this.replica.revisionAdvancer.raiseFloor();
    const noted = this.notes.put('readiness', new Uint8Array([1]));
    this.mode.changeDisk('caughtUp');
    await noted;
    if (!this.mode.isUnverified) await this.#startServices();
  }

  /** The disk was in use before the restart, has the cluster's data, and may be written now. */
  async resume(): Promise<void> {
    if (this.mode.isUnverified) this.mode.changeDisk('verified');
    // Before the new rules are published, so that the next start does it again if this one is interrupted.
    if (this.mergeTables.hasScopeChanged(this.self.slot)) await this.floor.raiseHere();
    else if (this.mergeTables.haveChanged(this.self.slot) && !this.mode.isFollowing)
      await this.#mergeRecords.keepShownValues();
    await this.#startServices();
    // The next version might merge these siblings differently. A checkpoint has them as they are now.
    if (this.#machine.outcomes.wereMissing || (this.#machine.hasEntryNotes && !this.entries.isUsed))
      this.#journal.checkpoint().catch(rethrowBug);
  }

  /** Continues in the log of a new incarnation, because the disk may be an old copy (protocol rule 13). */
  async reincarnate(): Promise<void> {
    const isByOne = Boolean(this.#options.group) && this.sequentialRevisions;
    if (isByOne) this.follow();
    await this.replica.reincarnate(this.#host.random.uint32(), !isByOne);
    this.#membersChanged();
  }

  get stats(): StoreStats {
    return {
      usedBytes: this.keyspace.usedBytes,
      diskBytes: this.#journal.stats.diskBytes,
      keys: this.keyspace.count,
      leases: this.leases.stats.leases,
      revision: this.keyspace.visibleRevision,
      compactedRevision: this.keyspace.compactedRevision,
    };
  }

  /** From now on, the versions come from the primary of the group. */
  follow(): void {
    const { group, asksForQuorum = false, acknowledged } = this.#options;
    const id = drawSpanId(this.#host.random);
    const isFounding = asksForQuorum || this.publishedVoters.of(group!).length > 0;
    const first = { disk: id + 1, isFounding, hasBegunWithAcks: acknowledged !== undefined };
    this.history.enter(group!, id, first);
    this.entries.stopLeading();
    this.leases.withdrawPromises();
  }

  /** Continues the group's history as its primary. Resolves when that is durable. */
  async lead(isStillElected: () => boolean, support: Support): Promise<void> {
    const { writeQueue } = this.replica;
    await writeQueue.enqueue(() => {
      if (!isStillElected()) return;
      this.mode.elect(support);
      return writeQueue.apply(takeOver(this, this.#host.random));
    });
    this.#createCompactKey();
    this.leases.promote();
    const raised = this.floor.run();
    // In a quorum group it waits for the followers, which get nothing before this has resolved.
    if (!this.entries.isUsed) await raised;
    await this.replica.flushed();
  }

  /** The group goes on with the history, so its revisions must count as foreign here. */
  async #leaveGroup(): Promise<void> {
    await this.replica.writeQueue.apply(takeOver(this, this.#host.random));
    const { durable } = this.replica.revisionAdvancer.raiseFloor();
    this.history.leave();
    await durable;
    // After it, releases without groups can open the directory again.
    await this.#journal.checkpoint();
    this.#log.info('left the group; this replica has a history of its own again');
  }

  #createCompactKey(): void {
    if (mayWrite('local', this.replica) && !this.sequentialRevisions && !hasOwnCompactKey(this.keyspace))
      commitAs('local', this.replica, [], [compactKeyWrite(this.keyspace.compactedRevision)]);
  }

  async #startServices(): Promise<void> {
    this.#createCompactKey();
    this.healer?.run();
    await this.cluster.publish();
    this.#forgetSettings();
    if (!this.sequentialRevisions || this.#options.group) await this.#settings.publish();
    await this.floor.run();
    this.#counter.run();
    await this.replica.flushed();
    this.#compaction.run();
    this.#sharedCompaction.run();
    this.#mergeRecords.run();
  }

  /** Removes the settings of former members, once this replica may write. */
  #forgetSettings(): void {
    if (this.mode.hasData && mayWrite('system', this.replica)) this.#settings.deleteFormer();
  }

  /** Tells the replica who the members are. */
  #tellMembers(): void {
    const { number, members, removed } = this.membership.configuration;
    this.replica.setMembers(
      members.filter((m) => m.standing !== 'evicted').map(({ slot, log }) => ({ slot, log })),
      number,
      removed.map((r) => r.log),
      members.filter((m) => m.standing === 'evicted').map((m) => m.slot),
    );
  }

  #membersChanged(): void {
    this.#tellMembers();
    this.#forgetSettings();
    if (!this.sequentialRevisions && !this.replica.revisions.striding)
      this.replica.revisionAdvancer
        .stride()
        .then(() => this.#settings.publish())
        .catch(rethrowBug);
  }

  #createCompaction(): AutoCompaction {
    return new AutoCompaction(
      this.#host.clock,
      compactable(this.keyspace, (revision) => this.#compactTo(revision)),
      this.#options.autoCompaction,
      { load: () => this.notes.get('compaction'), save: (body) => this.notes.put('compaction', body) },
      (error) => this.#log.warn('compaction failed', { error }),
    );
  }

  /** Compacts the history, and updates `compact_rev_key` as a compacting kube-apiserver would. */
  async #compactTo(revision: number): Promise<void> {
    const { replica } = this;
    await replica.writeQueue.enqueue(() => {
      if (!mayWrite('local', replica)) return;
      if (!this.sequentialRevisions) commitAs('local', replica, [], [compactKeyWrite(revision)]);
      return replica.compact(revision);
    });
    if (!this.mode.isFollowing) this.#log.info('compacted', { revision });
  }
}
