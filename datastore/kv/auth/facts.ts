/**
 * The facts about users and roles, such as "alice has the role reader", as replicas share them. Each is in
 * system keys of its own:
 *
 *     auth/fact/<kind>/<owner>/<name>/<id>      a version of the fact, as JSON (fact-values.ts)
 *     auth/removed/<kind>/<owner>/<name>/<id>   a removal of the fact
 *
 * The ids are random, so every key is written once and deleted once. A replica that changes a fact deletes
 * all versions and removals that it knows. So several of them remain only after concurrent changes:
 *
 * - If there is a removal, the fact does not exist: a removal wins over all concurrent changes.
 * - A version that was written after a removal wins over those whose authors had not seen it.
 * - Of the other versions, the latest one counts.
 *
 * The result depends only on the keys, so it is the same at all replicas, in whatever order changes arrive.
 */
import { limits } from '../../base/limits.ts';
import { compareStamps, type Stamp } from '../../base/stamp.ts';
import { AUTH_PREFIX } from '../keyspace/system.ts';
import { Space, type Key, type Write } from '../../replication/types.ts';
import {
  decodeFact,
  describeFact,
  encodeFact,
  type FactKind,
  type FactValues,
  type StoredFact,
} from './fact-values.ts';
import type { AuthConflict, FactSpace } from './types.ts';
import type { Freezable } from './whole-batches.ts';

const FACT = `${AUTH_PREFIX}fact/`;
const REMOVED = `${AUTH_PREFIX}removed/`;
const PRESENT = new Uint8Array([1]);

interface Version extends StoredFact {
  /** Of its write. */
  readonly stamp: Stamp;
}

interface Fact {
  /** By system key. */
  readonly versions: Map<Key, Version>;
  readonly removals: Set<Key>;
}

const exists = ({ versions, removals }: Fact): boolean => versions.size > 0 && removals.size === 0;

const wins = (a: Version, b: Version): boolean =>
  ((a.afterRemoval ?? 0) - (b.afterRemoval ?? 0) || compareStamps(a.stamp, b.stamp)) > 0;

export interface FactsPort {
  readonly space: FactSpace;
  /** A new random id. */
  newId(): string;
  slot(): number;
  unreachable(): readonly number[];
  report(conflict: AuthConflict): void;
}

const write = (key: Key, value: Uint8Array | null): Write => ({ space: Space.system, key, value, lease: 0n });

/** Whether a system key holds a version or a removal of a fact. */
export const isFactKey = (key: Key): boolean => key.startsWith(FACT) || key.startsWith(REMOVED);

/** Whether a write sets a fact, and does not only remove something. */
export const setsFact = ({ key, value }: Write): boolean => value !== null && key.startsWith(FACT);

export class Facts implements Freezable {
  readonly #port: FactsPort;
  /** By `<kind>/<owner>`, then by name. */
  readonly #groups = new Map<string, Map<string, Fact>>();
  /** The names of the facts that exist, by `<kind>/<owner>`. */
  readonly #names = new Map<string, Set<string>>();
  /** The users that have a grant, by its role. */
  readonly #grantees = new Map<string, Set<string>>();
  /** The facts that have removals: those that `collect` looks at in its present round, and the others. */
  #removedNow = new Set<Fact>();
  #removedLater = new Set<Fact>();
  readonly #listeners: (() => void)[] = [];
  /** While frozen: what the facts were that have changed since, like `#groups`. null: one did not exist. */
  #before: Map<string, Map<string, StoredFact | null>> | null = null;

  constructor(port: FactsPort) {
    this.#port = port;
    for (const [key, value] of port.space.entries()) this.#learn(key, value, false);
    port.space.onChange((key, value) => {
      if (this.#learn(key, value, true) && this.#before === null) this.#announce();
    });
  }

  /** Affects `get`, `list` and `names`. The other methods are for changes, which wait for `thaw`. */
  freeze(): void {
    this.#before = new Map();
  }

  thaw(): void {
    const hasChanged = this.#before!.size > 0;
    this.#before = null;
    if (hasChanged) this.#announce();
  }

  #announce(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Calls the listener after each change, before it is durable. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  get<K extends FactKind>(kind: K, owner: string, name: string): FactValues[K] | undefined {
    const before = this.#before?.get(`${kind}/${owner}`)?.get(name);
    if (before !== undefined) return before?.value as FactValues[K] | undefined;
    const fact = this.#groups.get(`${kind}/${owner}`)?.get(name);
    return fact === undefined ? undefined : (this.#current(fact)?.value as FactValues[K] | undefined);
  }

  /** The existing facts of an owner, by name. */
  list<K extends FactKind>(kind: K, owner: string): [string, FactValues[K]][] {
    const found: [string, FactValues[K]][] = [];
    const before = this.#before?.get(`${kind}/${owner}`);
    for (const [name, fact] of this.#groups.get(`${kind}/${owner}`) ?? []) {
      const current = before?.has(name) === true ? undefined : this.#current(fact);
      if (current !== undefined) found.push([name, current.value as FactValues[K]]);
    }
    for (const [name, fact] of before ?? [])
      if (fact !== null) found.push([name, fact.value as FactValues[K]]);
    return found;
  }

  /** The length of `list`, without the work. */
  count(kind: FactKind, owner: string): number {
    return this.#names.get(`${kind}/${owner}`)?.size ?? 0;
  }

  /** The names in `list`, in no particular order. */
  names(kind: FactKind, owner: string): string[] {
    if (this.#before?.has(`${kind}/${owner}`) === true) return this.list(kind, owner).map(([name]) => name);
    return [...(this.#names.get(`${kind}/${owner}`) ?? [])];
  }

  /** The owners of the existing grants with the name of a role. */
  grantees(role: string): Iterable<string> {
    return this.#grantees.get(role) ?? [];
  }

  /** The writes that set a fact. */
  set<K extends FactKind>(kind: K, owner: string, name: string, value: FactValues[K]): Write[] {
    const key = FACT + path(kind, owner, name) + this.#port.newId();
    const afterRemoval = this.#lastRemoval(kind, owner, name);
    const disconnected = this.#port.unreachable();
    const version = encodeFact({ value, disconnected, ...(afterRemoval > 0 ? { afterRemoval } : {}) });
    // The new version comes last: it must not seem to be concurrent with what it replaces.
    return [...this.#forget(kind, owner, name), write(key, version)];
  }

  /** The Lamport counter of the last removal of a fact that is known here; 0 if there is none. */
  #lastRemoval(kind: FactKind, owner: string, name: string): number {
    const fact = this.#groups.get(`${kind}/${owner}`)?.get(name);
    const { space } = this.#port;
    let last = 0;
    for (const key of fact?.removals ?? []) {
      const stamp = space.stampOf(key);
      // No concurrent version can have missed a removal that all know.
      if (stamp !== null && !space.isKnownToAll(stamp)) last = Math.max(last, stamp.lamport);
    }
    for (const { afterRemoval } of fact?.versions.values() ?? []) last = Math.max(last, afterRemoval ?? 0);
    return last;
  }

  /** The writes that remove a fact. The removal wins over concurrent changes. */
  remove(kind: FactKind, owner: string, name: string): Write[] {
    const key = REMOVED + path(kind, owner, name) + this.#port.newId();
    return [...this.clear(kind, owner, name), write(key, PRESENT)];
  }

  /** The writes that remove what is known here of a fact. Concurrent changes of it stay. */
  clear(kind: FactKind, owner: string, name: string): Write[] {
    const fact = this.#groups.get(`${kind}/${owner}`)?.get(name);
    return fact === undefined ? [] : [...fact.versions.keys()].map((key) => write(key, null));
  }

  /** `clear` for all facts of an owner. */
  clearAll(kind: FactKind, owner: string): Write[] {
    return [...(this.#groups.get(`${kind}/${owner}`)?.keys() ?? [])].flatMap((name) =>
      this.clear(kind, owner, name),
    );
  }

  /**
   * The writes that drop what is no longer needed: versions that have lost to a removal, and removals that
   * every member knows, since no change can appear any more that they would have to win over. If there
   * are many removals, each call looks at the next few.
   */
  collect(): Write[] {
    const { space } = this.#port;
    const isStable = (key: Key): boolean => {
      const stamp = space.stampOf(key);
      return stamp !== null && space.isKnownToAll(stamp);
    };
    const writes: Write[] = [];
    const count = Math.min(this.#removedNow.size + this.#removedLater.size, limits.auth_collected_facts);
    // All are taken before any is put back, so that the next round cannot bring one of them again.
    for (const fact of Array.from({ length: count }, () => this.#takeRemoved())) {
      this.#removedLater.add(fact);
      const { versions, removals } = fact;
      if (versions.size > 0) for (const key of versions.keys()) writes.push(write(key, null));
      else if ([...removals].every(isStable)) for (const key of removals) writes.push(write(key, null));
    }
    return writes;
  }

  #takeRemoved(): Fact {
    if (this.#removedNow.size === 0)
      [this.#removedNow, this.#removedLater] = [this.#removedLater, this.#removedNow];
    const [fact] = this.#removedNow;
    this.#removedNow.delete(fact!);
    return fact!;
  }

  #current({ versions, removals }: Fact): StoredFact | undefined {
    if (removals.size > 0) return undefined;
    let best: Version | undefined;
    for (const version of versions.values()) if (best === undefined || wins(version, best)) best = version;
    return best;
  }

  /** The writes that delete everything that is known here of a fact. */
  #forget(kind: FactKind, owner: string, name: string): Write[] {
    const removals = this.#groups.get(`${kind}/${owner}`)?.get(name)?.removals ?? [];
    return [...[...removals].map((key) => write(key, null)), ...this.clear(kind, owner, name)];
  }

  /** @param isNews the change happens now @returns whether the key belongs to a fact */
  #learn(key: Key, value: Uint8Array | null, isNews: boolean): boolean {
    const isRemoval = key.startsWith(REMOVED);
    if (!isRemoval && !key.startsWith(FACT)) return false;
    const parts = parsePath(key.slice(isRemoval ? REMOVED.length : FACT.length));
    if (parts === null) return false;
    const [kind, owner, name] = parts;
    const groupKey = `${kind}/${owner}`;
    let group = this.#groups.get(groupKey);
    if (group === undefined) this.#groups.set(groupKey, (group = new Map<string, Fact>()));
    let fact = group.get(name);
    if (fact === undefined) group.set(name, (fact = { versions: new Map(), removals: new Set() }));
    this.#keepIfFrozen(groupKey, name, fact);
    const wasRemoved = fact.removals.size > 0;
    const isValid = this.#update(fact, kind, key, value, isNews);
    setMember(this.#names, groupKey, name, exists(fact));
    if (kind === 'grant') setMember(this.#grantees, name, owner, exists(fact));
    const isRemoved = fact.removals.size > 0;
    if (isRemoved && !wasRemoved) this.#removedLater.add(fact);
    if (wasRemoved && !isRemoved && !this.#removedNow.delete(fact)) this.#removedLater.delete(fact);
    if (fact.versions.size === 0 && fact.removals.size === 0) group.delete(name);
    if (group.size === 0) this.#groups.delete(groupKey);
    return isValid;
  }

  #keepIfFrozen(groupKey: string, name: string, fact: Fact): void {
    if (this.#before === null) return;
    let group = this.#before.get(groupKey);
    if (group === undefined) this.#before.set(groupKey, (group = new Map()));
    if (!group.has(name)) group.set(name, this.#current(fact) ?? null);
  }

  /** @returns false if the value is malformed */
  #update(fact: Fact, kind: string, key: Key, value: Uint8Array | null, isNews: boolean): boolean {
    const isRemoval = key.startsWith(REMOVED);
    if (value === null) {
      if (isRemoval) fact.removals.delete(key);
      else fact.versions.delete(key);
      return true;
    }
    if (isRemoval) {
      fact.removals.add(key);
      if (isNews) for (const [lost, version] of fact.versions) this.#report('delete', key, lost, version);
      return true;
    }
    const stored = decodeFact(kind, value);
    if (stored === null) return false;
    const { lamport, log } = this.#port.space.stampOf(key) ?? { lamport: 0, log: 0 };
    const version = { ...stored, stamp: { lamport, log } };
    if (isNews) this.#reportNews(fact, key, version);
    fact.versions.set(key, version);
    return true;
  }

  #reportNews({ versions, removals }: Fact, key: Key, version: Version): void {
    const [removal] = removals;
    if (removal !== undefined) return this.#report('delete', removal, key, version);
    for (const [other, otherVersion] of versions) {
      if (wins(version, otherVersion)) this.#report('last-writer', key, other, otherVersion);
      else this.#report('last-writer', other, key, version);
    }
    if (version.disconnected.includes(this.#port.slot())) this.#report('disconnected', null, key, version);
  }

  #report(rule: AuthConflict['rule'], winner: Key | null, key: Key, version: StoredFact): void {
    const { space, report } = this.#port;
    const loser = space.stampOf(key);
    if (loser === null) return;
    report({
      key,
      rule,
      winner: winner === null ? null : space.stampOf(winner),
      loser,
      value: describeFact(version),
    });
  }
}

/** Adds to one of several sets, or removes from it. No set stays empty. */
function setMember(sets: Map<string, Set<string>>, key: string, member: string, isMember: boolean): void {
  let set = sets.get(key);
  if (isMember) {
    if (set === undefined) sets.set(key, (set = new Set()));
    set.add(member);
  } else if (set?.delete(member) === true && set.size === 0) sets.delete(key);
}

const path = (...parts: readonly [kind: FactKind, owner: string, name: string]): string =>
  parts.map((part) => `${encodeURIComponent(part)}/`).join('');

/** @returns null for a malformed key, which only a faulty replica writes */
function parsePath(text: string): [kind: string, owner: string, name: string] | null {
  try {
    const [kind, owner, name, id] = text.split('/').map(decodeURIComponent);
    return kind === undefined || owner === undefined || name === undefined || id === undefined
      ? null
      : [kind, owner, name];
  } catch {
    return null;
  }
}
