/**
 * Runs the rules of the heal (rule.ts) on what arrives from peers that were out of reach. If a rule amends a
 * change, this replica shows the amended object at once, so that its watchers never see the peer's version.
 * Then it puts what it shows. For all other replicas, of any release, that is an ordinary write.
 */
import { errUnavailable } from '../base/errors.ts';
import type { EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Service } from '../base/service.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import { unlessDamaged } from '../journal/errors.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import { decode, encode } from '../merge/codec/codec.ts';
import { sameValue } from '../merge/heads.ts';
import { textAt } from '../merge/tree.ts';
import { inContext, slotOf, Space } from '../replica/types.ts';
import type { Key, LogId, LogRecord } from '../replica/types.ts';
import { Absences } from './absences.ts';
import { cronJobRules } from './cron-jobs.ts';
import { DeposedLeader } from './deposed-leader.ts';
import { endpointSliceRule, endpointsRule } from './endpoints.ts';
import { daemonSetRule, generationRule } from './generations.ts';
import { refusalOfBinding } from './identities.ts';
import { jobRules, refusalOfJobPod } from './jobs.ts';
import { NODE_LEASES, nodeRule } from './nodes.ts';
import { podRule, PODS } from './pods.ts';
import { Reminders } from './reminders.ts';
import { Replacements } from './replacements.ts';
import { refusalOfScaleDown, REPLICA_SETS } from './rollouts.ts';
import type { Amendment, HealRule, Objects } from './rule.ts';
import { StaleCaches } from './stale-caches.ts';
import { StoredObjects } from './stored-objects.ts';
import type { PutObject } from './stored-objects.ts';
import { EndangeredVolumes } from './volumes.ts';

/** No rule looks at their conflicts, and they have the most. */
const HEARTBEATS = /^(leases|events)\//;

export interface HealerPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly keyspace: Keyspace;
  /** --merge-prefix. */
  readonly prefix: string;
  readonly slot: number;
  /** The slots of the other members. */
  readonly peers: () => readonly number[];
  readonly logOf: (slot: number) => LogId | null;
  readonly awayMs: (slot: number) => number;
  /** Calls a function when no change of a peer is partly applied. */
  readonly betweenChanges: (run: () => void) => void;
  readonly mayWrite: () => boolean;
  readonly put: PutObject;
  readonly takenBack: (key: Key, what: string) => void;
  readonly needsPerson: (key: Key, what: string, cure: readonly string[]) => void;
}

export class Healer implements Service {
  readonly #ports: HealerPorts;
  readonly #objects: StoredObjects;
  readonly #absences: Absences;
  readonly #deposed: DeposedLeader;
  readonly #caches: StaleCaches;
  readonly #reminders: Reminders;
  readonly #volumes: EndangeredVolumes;
  readonly #rules: readonly HealRule[];
  readonly #nodeLeases: string;
  /** The keys that show an amended object which has not been written yet. */
  readonly #amended = new Map<Key, Omit<Amendment, 'object'>>();
  /** Paths by rule. */
  readonly #unreviewed = new Map<HealRule, Set<string>>();
  #isRunning = false;
  #isScheduled = false;

  /** Must be created after the replay of the journal, and before anything arrives from a peer. */
  constructor(ports: HealerPorts) {
    const { clock, keyspace, prefix } = ports;
    this.#ports = ports;
    this.#nodeLeases = prefix + NODE_LEASES;
    const objects = (this.#objects = new StoredObjects(keyspace, prefix, ports.put));
    const absences = (this.#absences = new Absences(ports));
    this.#deposed = new DeposedLeader(clock, objects);
    this.#caches = new StaleCaches(clock, objects);
    this.#reminders = new Reminders(clock, objects, (write) =>
      ports.betweenChanges(() => {
        if (this.#isRunning && ports.mayWrite()) write();
      }),
    );
    this.#volumes = new EndangeredVolumes(objects, (path, what, cure) =>
      ports.needsPerson(prefix + path, what, cure),
    );
    this.#rules = [...rulesOf(absences, objects, this.#volumes), this.#deposed, this.#caches];
    this.#recover();
    keyspace.sink.beforeRecord((record) => this.#observe(record));
    keyspace.sink.amend = (key, record, read) => this.#amend(key, record, read);
  }

  run(): void {
    this.#isRunning = true;
    this.#schedule();
  }

  stop(): void {
    this.#isRunning = false;
  }

  /** The error for a put of a client that must wait; null for nearly all. */
  refusalOfPut(key: Key, value: Uint8Array): EtcdError | null {
    const { prefix } = this.#ports;
    if (!key.startsWith(prefix)) return null;
    return this.#guarded(key, () => this.#refusalOf(key.slice(prefix.length), value)) ?? null;
  }

  #refusalOf(path: string, value: Uint8Array): EtcdError | null {
    const objects = this.#objects;
    if (this.#volumes.holdsBack(path))
      return errUnavailable('the claims of another site are being merged; try again');
    if (path.startsWith(REPLICA_SETS))
      return this.#absences.sinceHealMs < limits.heal_rollout_ms
        ? this.#reminders.after(refusalOfScaleDown(objects, path, value), path)
        : null;
    const deposed = this.#deposed.mayBeWorking
      ? this.#reminders.after(this.#deposed.refusalOf(path, value), path)
      : null;
    if (deposed !== null || !path.startsWith(PODS)) return deposed;
    const away = this.#absences.away();
    return (
      this.#reminders.after(this.#caches.refusalOf(path, value), path) ??
      (away.length > 0 ? refusalOfBinding(objects, away, path, value) : null) ??
      (this.#absences.isSettling ? refusalOfJobPod(objects, path, value) : null)
    );
  }

  /** The last process may have ended during a cut, or between showing an object and writing it. */
  #recover(): void {
    const { prefix, slot, keyspace, peers } = this.#ports;
    if (peers().length === 0) return;
    for (const path of this.#objects.list(NODE_LEASES)) {
      const version = keyspace.get(prefix + path, keyspace.appliedRevision)!;
      const { record } = version;
      if (record.log >= 0 && slotOf(record.log) === slot)
        this.#absences.renewedEarlier(
          path.slice(NODE_LEASES.length),
          record,
          unlessDamaged(() => renewTimeOf(version.value), ''),
        );
    }
    for (const key of this.#objects.unwritten()) this.#amended.set(key, {});
  }

  #observe(record: LogRecord): void {
    const isOwn = slotOf(record.log) === this.#ports.slot;
    if (isOwn) this.#absences.wroteHere(record);
    else this.#absences.received(record);
    // kube-apiserver writes one key at a time.
    const write = record.writes[0];
    if (write?.space !== Space.client || write.valueLength < 0 || write.merged === true) return;
    if (!write.key.startsWith(this.#nodeLeases)) return;
    const node = write.key.slice(this.#nodeLeases.length);
    const renewTime = (): string => renewTimeOf(write.value);
    if (isOwn) this.#absences.renewedHere(node, record, renewTime);
    else this.#absences.renewedAtPeer(node, record, renewTime);
  }

  #amend(key: Key, record: LogRecord, read: () => Uint8Array | null): Uint8Array | null | undefined {
    const { keyspace, prefix, slot } = this.#ports;
    if (slotOf(record.log) === slot) return undefined;
    const wasAway = this.#absences.has(slotOf(record.log));
    const isMerged = keyspace.siblings!.get(key) !== undefined || this.#amended.has(key);
    if (!wasAway && !isMerged) return undefined;
    const path = key.slice(prefix.length);
    const conflict = isMerged && !HEARTBEATS.test(path);
    const applies = { absence: wasAway, conflict, either: wasAway || conflict };
    const rules = this.#rules.filter(
      ({ resource, when = 'absence' }) => applies[when] && path.startsWith(resource),
    );
    if (rules.length === 0) return undefined;
    for (const rule of rules)
      if (rule.review !== undefined)
        this.#unreviewed.set(rule, (this.#unreviewed.get(rule) ?? new Set<string>()).add(path));
    const amending = rules.filter((rule) => rule.amend !== undefined);
    const amended =
      amending.length === 0
        ? undefined
        : this.#guarded(key, () => this.#apply(amending, key, record, read()));
    this.#schedule();
    return amended;
  }

  #apply(
    rules: readonly HealRule[],
    key: Key,
    record: LogRecord,
    value: Uint8Array | null,
  ): Uint8Array | null | undefined {
    const { keyspace, prefix } = this.#ports;
    const version = keyspace.get(key, keyspace.appliedRevision);
    const shown = version === null ? null : decode(version.value);
    let arrived = value === null ? null : decode(value);
    // Encrypted, for example.
    if ((version !== null && shown === null) || (value !== null && arrived === null)) return undefined;
    const author = version?.record.log ?? -1;
    const wasUnseen =
      author >= 0 && !this.#absences.has(slotOf(author)) && !inContext(record.context(), version!.record);
    const versions = this.#objects.versions(key);
    let decided: Omit<Amendment, 'object'> | undefined;
    for (const rule of rules) {
      const amendment = rule.amend!({
        key,
        path: key.slice(prefix.length),
        record,
        shown,
        arrived,
        wasUnseen,
        versions,
      });
      if (amendment === null) continue;
      const { object, ...rest } = amendment;
      arrived = object;
      decided = { ...decided, ...rest };
    }
    if (decided === undefined) return undefined;
    const amended = arrived === null ? null : encode(arrived);
    if (sameValue(amended, value)) return undefined;
    this.#amended.set(key, decided);
    if (key.startsWith(prefix + PODS)) this.#caches.corrected();
    return amended;
  }

  #schedule(): void {
    if (this.#isScheduled || !this.#isRunning || this.#amended.size + this.#unreviewed.size === 0) return;
    this.#isScheduled = true;
    this.#ports.clock.soon(() => this.#ports.betweenChanges(() => this.#finish()));
  }

  /** Writes what was amended, in the order of the rules, and then lets them review the outcome. */
  #finish(): void {
    this.#isScheduled = false;
    if (!this.#isRunning) return;
    if (!this.#ports.mayWrite())
      return void this.#ports.clock.after(limits.heal_look_ms, () => this.#schedule());
    const { prefix } = this.#ports;
    const rank = (key: Key): number =>
      this.#rules.findIndex(({ resource }) => resource !== '' && key.startsWith(prefix + resource));
    const keys = [...Map.groupBy(this.#amended.keys(), rank)]
      .sort(([a], [b]) => a - b)
      .flatMap(([, all]) => all);
    for (const key of keys.slice(0, limits.heal_batch)) this.#guarded(key, () => this.#write(key));
    let left = limits.heal_batch - keys.length;
    for (const rule of this.#rules) {
      const paths = this.#unreviewed.get(rule) ?? new Set<string>();
      for (const path of paths) {
        if (left-- <= 0) break;
        paths.delete(path);
        this.#guarded(prefix + path, () => rule.review!(path));
      }
      if (paths.size === 0) this.#unreviewed.delete(rule);
    }
    this.#schedule();
  }

  #write(key: Key): void {
    const { takenBack, stillHolds } = this.#amended.get(key)!;
    this.#amended.delete(key);
    const holds = stillHolds?.() ?? true;
    // A client may have written the key since. Its write is based on the amended object.
    const head = this.#objects.settle(key, holds ? 'shown' : 'written');
    if (!holds) return;
    if (head !== null) this.#absences.corrected(key, head);
    if (takenBack !== undefined) this.#ports.takenBack(key, takenBack);
  }

  /** Clients can store anything under the prefix, and no such value may stop replication. */
  #guarded<T>(key: Key, run: () => T): T | undefined {
    try {
      return run();
    } catch (error) {
      this.#ports.log.error('cannot apply the rules of a heal to an object', { key, error });
      return undefined;
    }
  }
}

/** The corrections are written in this order, which is the one in which controllers derive them. */
const rulesOf = (absences: Absences, objects: Objects, volumes: EndangeredVolumes): HealRule[] => [
  ...volumes.rules,
  nodeRule(absences),
  new Replacements(absences, objects),
  podRule(absences, objects),
  endpointSliceRule(absences, objects),
  endpointsRule(absences, objects),
  ...cronJobRules(objects),
  ...jobRules(objects),
  daemonSetRule,
  generationRule,
];

const renewTimeOf = (lease: Uint8Array): string => textAt(decode(lease)?.tree, 'spec', 'renewTime');
