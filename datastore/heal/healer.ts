/**
 * Runs the rules of the heal (rule.ts) on what arrives from peers that were out of reach. If a rule amends a
 * change, this replica shows the amended object at once, so that its watchers never see the peer's version.
 * Then it puts what it shows. For all other replicas, of any release, that is an ordinary write.
 */
import { InvariantError } from '../base/assert.ts';
import type { EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Service } from '../base/service.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { Pause } from '../host/time-slices.ts';
import type { Confirm, EarlyAmender, ExpectedUpdate } from '../kv/keyspace/early-outcomes.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import { decode, decodeLazily, type DecodedObject } from '../merge/codec/codec.ts';
import { sameValue } from '../merge/heads.ts';
import {
  inContext,
  slotOf,
  Space,
  type Key,
  type LogId,
  type LogRecord,
  type Stamp,
} from '../replication/types.ts';
import { Absences, type Authorship, type Heartbeat } from './absences.ts';
import { Backlog, type Decision } from './backlog.ts';
import { claimRule } from './claims.ts';
import { CRON_JOBS, cronJobRules } from './cron-jobs.ts';
import { DeposedLeader } from './deposed-leader.ts';
import { endedPodsRule } from './ended-pods.ts';
import { endpointSliceRule } from './endpoint-slices.ts';
import { endpointsRule } from './endpoints.ts';
import { daemonSetRule, generationRule } from './generations.ts';
import { HomePods } from './home-pods.ts';
import type { QuorumPorts } from './identities.ts';
import { jobRules, JOBS } from './jobs.ts';
import { Namesakes } from './namesakes.ts';
import { heartbeatOf, NODE_LEASES, nodeRule, NODES, renewalsIn } from './nodes.ts';
import { PODS } from './pods.ts';
import { Reconnection } from './reconnection.ts';
import { Replacements } from './replacements.ts';
import { replicaSetRule } from './rollouts.ts';
import type { Assumption, HealRule, PodEnded } from './rule.ts';
import { runRules, runRulesEarly, type Change, type Ruling } from './run-rules.ts';
import { StoredObjects, type PutObject } from './stored-objects.ts';
import { EndangeredVolumes } from './volumes.ts';

/** The rules of other resources read these, and those of the later ones read the earlier. */
const REPLAYED_FIRST = [NODES, CRON_JOBS, JOBS, PODS];
/** No rule looks at their conflicts, and they have the most. */
const HEARTBEATS = /^(leases|events)\//;

export interface HealerPorts extends QuorumPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly keyspace: Keyspace;
  /** --merge-prefix. */
  readonly prefix: string;
  readonly slot: number;
  /** Whether a member's writes count as this replica's: a follower notes its group's, to be able to take over. */
  readonly isOwn: (slot: number) => boolean;
  readonly isGrouped: () => boolean;
  readonly isInGroup: (slot: number) => boolean;
  /** The slots of the other members. */
  readonly peers: () => readonly number[];
  readonly logOf: (slot: number) => LogId | null;
  readonly awayMs: (slot: number) => number;
  /** Whether a member has reported that it holds a write. */
  readonly holds: (slot: number, stamp: Stamp) => boolean;
  /** Whether a member has reported writes of the member in a slot that have not arrived here. */
  readonly lacksWritesOf: (slot: number, reporter: number) => boolean;
  /** Calls a function when no change of a peer is partly applied. */
  readonly betweenChanges: (run: () => void) => Promise<void>;
  readonly mayWrite: () => boolean;
  /** Calls a listener when the state of the disk or the role has changed. */
  readonly onModeChange: (listener: () => void) => void;
  readonly put: PutObject;
  readonly takenBack: (key: Key, what: string, byPerson: boolean) => void;
  readonly podEnded: (key: Key, why: string) => void;
  readonly needsPerson: (key: Key, what: string, cure: readonly string[]) => void;
}

/** Why the rules look at a change; see `HealRule.when`. */
type Occasion = 'none' | 'absence' | 'conflict' | 'both';

export class Healer implements Service {
  readonly reconnection: Reconnection;
  readonly #ports: HealerPorts;
  readonly #objects: StoredObjects;
  readonly #absences: Absences;
  readonly #namesakes: Namesakes;
  readonly #rules: readonly HealRule[];
  readonly #backlog: Backlog;
  readonly #nodeLeases: string;
  readonly #openedAtMs: number;
  #isRunning = false;
  #isScheduled = false;

  /** Must be created after the replay of the journal, and before anything arrives from a peer. */
  constructor(ports: HealerPorts) {
    const { clock, keyspace, prefix } = ports;
    this.#ports = ports;
    this.#nodeLeases = prefix + NODE_LEASES;
    this.#openedAtMs = clock.wallMs();
    const ended: PodEnded = (path, why) => ports.podEnded(prefix + path, why);
    const objects = (this.#objects = new StoredObjects(ports));
    const absences = (this.#absences = new Absences(ports, () => this.#reset()));
    const namesakes = (this.#namesakes = new Namesakes(objects, ended));
    const leader = new DeposedLeader(clock, objects);
    const volumes = new EndangeredVolumes(objects, (path, what, cure) =>
      ports.needsPerson(prefix + path, what, cure),
    );
    // The corrections are written in this order, which is the one in which controllers derive them.
    this.#rules = [
      nodeRule(absences),
      replicaSetRule,
      endedPodsRule(absences, objects, ended),
      new Replacements(absences, objects, namesakes),
      new HomePods(absences, objects),
      ...volumes.rules,
      claimRule(absences, objects),
      endpointSliceRule(absences, objects),
      endpointsRule(absences, objects),
      ...cronJobRules(objects),
      ...jobRules(objects),
      daemonSetRule,
      generationRule,
      namesakes,
      leader,
    ];
    this.#backlog = new Backlog(this.#rules);
    this.reconnection = new Reconnection({
      clock,
      objects,
      absences,
      quorums: ports,
      leader,
      namesakes,
      volumes,
      later: (path, write) => this.#later(path, write),
      isCorrecting: () => this.#hasWork,
    });
    this.#recover();
    ports.onModeChange(() => this.resume());
    keyspace.sink.beforeRecord((record) => this.#observe(record));
    keyspace.sink.amend = (key, record, read) => this.#amend(key, record, read);
    keyspace.sink.earlyMerges!.amender = {
      looksAt: (key, record) =>
        this.#rulesFor(key.slice(prefix.length), this.#occasionOf(key, record)).length > 0,
      amend: (update) => this.#amendEarly(update),
    };
  }

  run(): void {
    this.#isRunning = true;
    this.#schedule();
  }

  /** This replica may write again, so the corrections that have waited for that need not wait longer. */
  resume(): void {
    if (this.#ports.mayWrite()) this.#schedule();
  }

  stop(): void {
    this.#isRunning = false;
  }

  /** The error for a write of a client that must wait; null for nearly all. @param value null: a deletion */
  refusalOf(key: Key, value: Uint8Array | null): EtcdError | null {
    const { prefix } = this.#ports;
    if (!key.startsWith(prefix)) return null;
    const path = key.slice(prefix.length);
    return this.#guarded(path, () => this.reconnection.refusalOf(path, value)) ?? null;
  }

  /**
   * For a replica that was evicted, and has joined again with an empty disk: nothing that the others have
   * decided has passed the rules. So before it serves, each difference from its old disk counts as such a change.
   *
   * Each member of an evicted quorum group does this by itself, and the group serves only afterwards. A member
   * whose disk was behind leaves to the others what they know better.
   * @param old what its clients saw last
   * @param fellows the slots of the other members, if its quorum group was evicted
   */
  async returned(old: Keyspace, fellows: readonly number[], pause: Pause): Promise<void> {
    const { peers, logOf, betweenChanges } = this.#ports;
    const isOwn = (slot: number): boolean => slot === this.#ports.slot || fellows.includes(slot);
    const before = new StoredObjects({ ...this.#ports, keyspace: old, isOwn });
    const records = peers()
      .filter((slot) => !isOwn(slot))
      .flatMap((slot) => logOf(slot) ?? [])
      .map((log) => ({ log, context: () => new Map<LogId, number>() }));
    // Since this store was opened, no kubelet could renew anything here. One may have moved to another replica.
    const renewals = renewalsIn(before, this.#openedAtMs).filter(({ node, renewTime }) =>
      this.#guarded(
        NODE_LEASES + node,
        () => heartbeatOf(this.#objects.get(NODE_LEASES + node)).renewTime <= renewTime,
      ),
    );
    // A dead node has the same Lease on every disk, so it does not show that this one is up to date.
    const isCurrent = renewals.some(({ validMs }) => fellows.length === 0 || validMs > 0);
    if (!isCurrent || records.length === 0) return;
    for (const renewal of renewals) this.#absences.renewedEarlier(renewal);
    const paths = [...REPLAYED_FIRST, ''].flatMap((resource) =>
      before.list(resource).concat(this.#objects.list(resource)),
    );
    for (const path of new Set(paths)) {
      await pause();
      await betweenChanges(() => {
        for (const record of records) this.#absences.received(record);
        const writer = this.#objects.hasConflict(path) ? null : this.#objects.stampOf(path);
        if (writer !== null && fellows.includes(slotOf(writer.log))) return;
        this.#guarded(path, () => this.#replay(path, records[0]!, before));
      });
    }
  }

  #replay(path: string, record: Authorship, before: StoredObjects): void {
    const isMerged = this.#objects.hasConflict(path) || this.#backlog.isAmended(path);
    const rules = this.#rulesFor(path, isMerged && !HEARTBEATS.test(path) ? 'both' : 'absence');
    if (rules.length === 0) return;
    const [shown, arrived] = [before.value(path), this.#objects.value(path)];
    if (sameValue(shown, arrived)) return;
    const outcome = this.#apply(rules, {
      path,
      record,
      shown,
      arrived,
      wasUnseen: before.isWrittenHere(path),
    });
    if (outcome === undefined) return;
    const object = outcome.value && decodeLazily(outcome.value);
    if (outcome.decision.stillHolds?.(object) === false) return;
    this.#objects.write(path, object);
    this.#corrected(path, outcome.decision, object);
  }

  /** The last process may have ended during a partition, or between showing an object and writing it. */
  #recover(): void {
    const { peers, isOwn, isInGroup } = this.#ports;
    if (peers().length === 0) return;
    // An earlier primary of the group may have taken the last renewal.
    const ofSite = new StoredObjects({ ...this.#ports, isOwn: (slot) => isOwn(slot) || isInGroup(slot) });
    for (const renewal of renewalsIn(ofSite, this.#openedAtMs)) this.#absences.renewedEarlier(renewal);
    const unwritten = this.#objects.unwritten();
    for (const path of unwritten) this.#backlog.addAmendment(path, {});
    // A takeover applies the rules to these again, so the reconnection must not end before.
    if (this.#ports.isGrouped())
      for (const record of this.#objects.unsettledRecords(unwritten))
        if (!isInGroup(slotOf(record.log))) this.#guarded('', () => this.#absences.received(record));
  }

  #reset(): void {
    for (const rule of this.#rules) rule.reset?.();
    this.reconnection.reset();
  }

  #observe(record: LogRecord): void {
    const isOwn = this.#ports.isOwn(slotOf(record.log));
    if (isOwn) this.#absences.wroteHere(record);
    if (slotOf(record.log) !== this.#ports.slot) this.#absences.received(record);
    // kube-apiserver writes one key at a time.
    const write = record.writes[0];
    if (write?.space !== Space.client || write.valueLength < 0 || write.merged === true) return;
    if (!write.key.startsWith(this.#nodeLeases)) return;
    const node = write.key.slice(this.#nodeLeases.length);
    const read = (): Heartbeat => heartbeatOf(decode(write.value));
    if (isOwn) this.#absences.renewedHere(node, record, read);
    else this.#absences.renewedAtPeer(node, record, read);
  }

  /** @param isMerged for a change that is not being applied yet */
  #occasionOf(key: Key, { log }: LogRecord, isMerged?: boolean): Occasion {
    const { keyspace, prefix, isOwn } = this.#ports;
    if (isOwn(slotOf(log))) return 'none';
    const wasAway = this.#absences.has(slotOf(log));
    const path = key.slice(prefix.length);
    isMerged ??= keyspace.siblings!.get(key) !== undefined;
    if ((isMerged || this.#backlog.isAmended(path)) && !HEARTBEATS.test(path))
      return wasAway ? 'both' : 'conflict';
    return wasAway ? 'absence' : 'none';
  }

  #rulesFor(path: string, occasion: Occasion): HealRule[] {
    return this.#rules.filter(
      ({ resource, when = 'absence' }) =>
        (occasion === 'both' || occasion === when || (when === 'either' && occasion !== 'none')) &&
        path.startsWith(resource),
    );
  }

  #amend(key: Key, record: LogRecord, read: () => Uint8Array | null): Uint8Array | null | undefined {
    const { keyspace, prefix } = this.#ports;
    const occasion = this.#occasionOf(key, record);
    if (occasion === 'none') return undefined;
    const path = key.slice(prefix.length);
    const rules = this.#rulesFor(path, occasion);
    if (rules.length === 0) return undefined;
    const outcome = this.#guarded(path, () => {
      const version = keyspace.get(key, keyspace.appliedRevision);
      const author = version?.record.log ?? -1;
      const authorship = authorshipOf(record);
      const wasUnseen =
        author >= 0 &&
        !this.#absences.has(slotOf(author)) &&
        !inContext(authorship.context(), version!.record);
      return this.#apply(rules, {
        path,
        record: authorship,
        shown: version?.value ?? null,
        arrived: read(),
        wasUnseen,
      });
    });
    if (outcome !== undefined) this.#backlog.addAmendment(path, outcome.decision);
    this.#schedule();
    return outcome?.value;
  }

  #amendEarly(update: ExpectedUpdate): ReturnType<EarlyAmender['amend']> {
    const { key, record, shown, arrived, values, followsAmendment } = update;
    const path = key.slice(this.#ports.prefix.length);
    const occasion = this.#occasionOf(key, record, values.length > 0 || followsAmendment);
    const change = { path, record: authorshipOf(record), shown: shown.value, arrived, wasUnseen: false };
    const run = runRulesEarly(this.#rulesFor(path, occasion), change, values);
    if (run === null) return null;
    const { ruling, assumptions } = run;
    return { value: ruling?.value, confirm: this.#confirmation(occasion, assumptions, ruling?.decision) };
  }

  /** A method of its own, so that the function keeps no value in memory. */
  #confirmation(occasion: Occasion, assumptions: readonly Assumption[], decision?: Decision): Confirm {
    return (key, record) => {
      const path = key.slice(this.#ports.prefix.length);
      if (this.#occasionOf(key, record) !== occasion) return false;
      if (!this.#guarded(path, () => assumptions.every((holds) => holds(record, path)))) return false;
      if (decision === undefined) return true;
      this.#backlog.addAmendment(path, decision);
      this.#schedule();
      return true;
    };
  }

  #apply(rules: readonly HealRule[], change: Change): Ruling | undefined {
    for (const rule of rules) this.#backlog.addReview(rule, change.path);
    return runRules(rules, change, () => this.#objects.versions(change.path));
  }

  get #hasWork(): boolean {
    return !this.#backlog.isEmpty || this.#namesakes.isSearching;
  }

  #schedule(): void {
    if (this.#isScheduled || !this.#isRunning || !this.#hasWork) return;
    this.#isScheduled = true;
    this.#ports.clock.soon(() => void this.#ports.betweenChanges(() => this.#work()));
  }

  #later(path: string, write: () => void): void {
    const { clock, betweenChanges, mayWrite } = this.#ports;
    const run = (): void => {
      if (this.#isRunning && mayWrite()) this.#guarded(path, write);
    };
    clock.soon(() => void betweenChanges(run));
  }

  /** Writes what was amended, lets the rules review the outcome, and then hands dependents over. */
  #work(): void {
    this.#isScheduled = false;
    if (!this.#isRunning) return;
    if (!this.#ports.mayWrite())
      return void this.#ports.clock.after(limits.heal_look_ms, () => this.#schedule());
    let left: number = limits.heal_batch;
    for (const { path, decision, reviewer } of this.#backlog.drain()) {
      this.#guarded(path, () =>
        decision === undefined ? reviewer!.review!(path) : this.#write(path, decision),
      );
      if (--left === 0) break;
    }
    if (this.#backlog.isEmpty && this.#namesakes.isSearching)
      this.#guarded('', () => this.#namesakes.search());
    if (!this.#absences.isSettling) this.#namesakes.reset();
    this.#schedule();
  }

  #write(path: string, decision: Decision): void {
    const value = this.#objects.value(path);
    const object = value && decodeLazily(value);
    const holds = decision.stillHolds?.(object) ?? true;
    // A client may have written the key since. Its write is based on the amended object.
    this.#objects.settle(path, holds ? 'shown' : 'written');
    if (holds) this.#corrected(path, decision, object);
  }

  #corrected(path: string, { takenBack, byPerson }: Decision, object: DecodedObject | null): void {
    const head = this.#objects.stampOf(path);
    if (head !== null) this.#absences.corrected(path, head, takenBack !== undefined);
    if (takenBack !== undefined)
      this.#ports.takenBack(this.#ports.prefix + path, takenBack, byPerson?.(object) ?? false);
  }

  /** Clients can store anything under the prefix, and no such value may stop replication. A broken invariant does. */
  #guarded<T>(path: string, run: () => T): T | undefined {
    try {
      return run();
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      const key = this.#ports.prefix + path;
      this.#ports.log.error('cannot apply the rules of a heal to an object', { key, error });
      return undefined;
    }
  }
}

/** The record itself may have left its log when a decision about it is written. */
function authorshipOf(record: LogRecord): Authorship {
  const context = record.context();
  return { log: record.log, context: () => context };
}
