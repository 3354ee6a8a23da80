/** What people have done, what each store has shown and what was logged as lost; and the checks on that. */
import { BASES } from '../../fleet/carrier/ledger.ts';
import type { Kv } from '../../fleet/kv.ts';
import type { Loss } from '../../fleet/protocol/messages.ts';
import type { Conflict } from '../../kv/keyspace/conflict.ts';
import {
  DEPLOYMENTS,
  FIELDS,
  FIRST_VALUE,
  parse,
  PATHS,
  summaryOf,
  type Field,
  type SimObject,
} from './objects.ts';

export const checks = {
  diverged: 'the hub and the replicas of a site end with different objects',
  endless: 'the writing does not end, or an object stays terminating without a finalizer',
  lost: 'an edit is gone, though nobody has replaced or deleted it, and no log names it',
  old: 'a value has beaten one that had replaced it',
  returned: 'a deleted object is back',
  vanished: 'an object is gone from a site, though nobody has deleted it',
  rollout: 'a shared object does not reach a site, or does not leave it',
};
export type Check = keyof typeof checks;

export const SHARED_NAME = 'q';

/** A store, as long as it is not restored. */
export interface Place {
  readonly name: string;
  /** null: the hub. */
  readonly site: string | null;
  readonly kv: Kv;
  readonly objects: Map<string, SimObject>;
  /** The uids that people have deleted here. */
  readonly deleted: Set<string>;
  isWiped: boolean;
}

interface Edit {
  readonly uid: string;
  readonly field: Field;
  /** The values that its author has replaced, and those that they had. */
  readonly replaces: ReadonlySet<number>;
  readonly isShared: boolean;
  readonly shownAt: Set<Place>;
}

const valuesOf = (object: SimObject): number[] => FIELDS.map((field) => object[field]);

export class History {
  readonly violations: { readonly check: Check; readonly about: string; readonly uid: string }[] = [];
  /** Counts the changes that any store has shown. */
  changes = 0;
  /** The uids whose deletion somebody has asked for. */
  readonly doomed = new Set<string>();
  /** The sites from which the shared object has ever been withdrawn. */
  readonly withdrawnFrom = new Set<string>();
  /** Values that a log names, or that their deleter has seen. */
  readonly #accounted = new Set<number>();
  /** Objects that have lost against another of their name inside a site. They can appear again. */
  readonly #twins = new Set<string>();
  /** By path and replica: an object that has come from the hub, until it gets a base. */
  readonly #unrecorded = new Map<
    string,
    { readonly place: Place; readonly uid: string; isInterrupted: boolean }
  >();
  /** These were deleted before a carrier could learn that it had created them, so it creates them again. */
  readonly createdTwice = new Set<string>();
  readonly #uidsAtSites = new Set<string>();
  /** Replicas end an object when its last finalizer has gone, and log no conflict for its edits. */
  readonly #endingAtSites = new Set<string>();
  readonly #edits = new Map<number, Edit>();
  readonly #places: Place[] = [];
  readonly #trace: (line: string) => void;

  constructor(trace: (line: string) => void) {
    this.#trace = trace;
  }

  get edits(): number {
    return this.#edits.size;
  }

  /** The edit counts once a store shows its value. */
  newValue(uid: string, field: Field, replaced: number, isShared: boolean): number {
    const value = FIRST_VALUE + this.#edits.size;
    const replaces = new Set([replaced, ...(this.#edits.get(replaced)?.replaces ?? [])]);
    this.#edits.set(value, { uid, field, replaces, isShared, shownAt: new Set() });
    return value;
  }

  deletedAt(place: Place, object: SimObject): void {
    place.deleted.add(object.uid);
    this.seenByDeleter(object);
  }

  seenByDeleter(object: SimObject): void {
    for (const value of valuesOf(object)) this.#accounted.add(value);
  }

  lostInRound({ at, why, fields, value }: Loss): void {
    const object = summaryOf(parse(value!));
    this.#trace(`logged: ${object.uid} at the ${at}, ${why} ${fields.join(' ')}`);
    // After a takeover, the carriers of a split site can each bring their own.
    if (at === 'hub' && why === 'created at both ends' && this.#uidsAtSites.has(object.uid))
      this.#twins.add(object.uid);
    for (const field of FIELDS)
      if (fields.length === 0 || fields.includes(PATHS[field])) this.#accounted.add(object[field]);
  }

  lostInSite({ key, rule, value }: Conflict): void {
    if (!key.startsWith(DEPLOYMENTS) || value === null) return;
    const text = Buffer.from(value).toString();
    this.#trace(`the site logs a conflict (${rule}) of ${key}`);
    for (const [digits] of text.matchAll(/\b7\d{6}\b/g)) this.#accounted.add(Number(digits));
    if (rule === 'uid') this.#twins.add(summaryOf(parse(value)).uid);
  }

  fail(check: Check, about: string, uid = ''): void {
    this.#trace(`FAILED ${check}: ${about}`);
    this.violations.push({ check, about, uid });
  }

  /** The carrier at a replica has crashed, or has lost an answer of its apiserver. */
  interrupted(place: Place): void {
    for (const one of this.#unrecorded.values()) one.isInterrupted ||= one.place === place;
  }

  isTwin(uid: string): boolean {
    return this.#twins.has(uid);
  }

  async observe(name: string, site: string | null, kv: Kv): Promise<Place> {
    const place: Place = { name, site, kv, objects: new Map(), deleted: new Set(), isWiped: false };
    this.#places.push(place);
    const { revision, entries } = await kv.list(DEPLOYMENTS, 'values');
    for (const { key, value } of entries) this.#shown(place, key, value);
    kv.watch(
      '/',
      revision,
      ({ key, entry }) => {
        if (place.isWiped) return;
        this.changes++;
        if (key.startsWith(BASES) && entry !== null)
          this.#unrecorded.delete(`${key.split('/').slice(-3, -1).join('/')} at ${name}`);
        if (key.startsWith(DEPLOYMENTS)) this.#shown(place, key, entry?.value ?? null);
      },
      () => {},
    );
    return place;
  }

  #shown(place: Place, key: string, value: Uint8Array | null): void {
    const [before, now] = [place.objects.get(key), value && summaryOf(parse(value))];
    const about = `${key.slice(DEPLOYMENTS.length)} at ${place.name}`;
    this.#trace(`  ${about} = ${now && Object.values(now).join(' ')}`);
    if (before !== undefined && before.uid !== now?.uid && place.site !== null) {
      const isWithdrawn = key.endsWith(`/${SHARED_NAME}`) && this.withdrawnFrom.has(place.site);
      if (!this.doomed.has(before.uid) && !isWithdrawn) this.fail('vanished', about, before.uid);
    }
    if (now === null) return void place.objects.delete(key);
    if (before === undefined) this.#created(place, about, now.uid);
    place.objects.set(key, now);
    if (place.site !== null) this.#uidsAtSites.add(now.uid);
    for (const shown of valuesOf(now)) this.#edits.get(shown)?.shownAt.add(place);
    if (now.isTerminating && place.site !== null) this.#endingAtSites.add(now.uid);
    // A finalizer that the deleter had not seen keeps the object.
    if (now.isTerminating) return;
    if (place.deleted.has(now.uid)) this.fail('returned', about, now.uid);
    if (before?.uid !== now.uid) return;
    for (const field of FIELDS)
      if (this.#edits.get(before[field])?.replaces.has(now[field]) === true)
        this.fail('old', `${field} of ${about}`, now.uid);
  }

  #created(place: Place, about: string, uid: string): void {
    const earlier = this.#unrecorded.get(about);
    if (earlier?.uid === uid && earlier.isInterrupted) this.createdTwice.add(uid);
    if (this.#uidsAtSites.has(uid)) return;
    const isFromHub = this.#places.some(
      ({ site, objects }) => site === null && [...objects.values()].some((one) => one.uid === uid),
    );
    if (isFromHub) this.#unrecorded.set(about, { place, uid, isInterrupted: false });
  }

  /** When all have converged. */
  checkEnd(hub: Place): void {
    const objects = [...hub.objects].filter(([key]) => !key.includes('/fleet--'));
    const present = new Set(objects.flatMap(([, object]) => valuesOf(object)));
    const shown = [...this.#edits].filter(([, { shownAt }]) => shownAt.size > 0);
    const replaced = new Set(shown.flatMap(([, { replaces }]) => [...replaces]));
    const kept = shown.filter(([, { shownAt }]) => [...shownAt].some(({ isWiped }) => !isWiped));
    for (const [value, { uid, field, isShared }] of kept) {
      // The status of an object is not logged when the object is deleted.
      if (isShared || field === 'status' || present.has(value) || replaced.has(value)) continue;
      if (!this.#accounted.has(value) && !this.#endingAtSites.has(uid))
        this.fail('lost', `${field} ${value} of ${uid}`, uid);
    }
    for (const [key, object] of objects) {
      const { uid, isTerminating, finalizers } = object;
      if (isTerminating && finalizers.length === 0) this.fail('endless', `${key} stays terminating`, uid);
      if (isTerminating) continue;
      if (this.#places.some(({ deleted, isWiped }) => !isWiped && deleted.has(uid)))
        this.fail('returned', key, uid);
      for (const [, edit] of kept)
        if (edit.uid === uid && edit.replaces.has(object[edit.field]))
          this.fail('old', `${edit.field} of ${key}`, uid);
    }
  }
}
