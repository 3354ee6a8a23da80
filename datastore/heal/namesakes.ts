/**
 * If two sites create an object of one name, one of them wins, and the garbage collector would delete all that
 * the other owns. That is the normal case when both apply the same manifests. So if the winner can stand in for
 * the loser, the dependents pass to it.
 */
import { limits } from '../base/limits.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { intentOf } from '../merge/resolve/generation.ts';
import { isTerminating } from '../merge/terminating.ts';
import { equal, nodeAt, replaceAt, string, textAt } from '../merge/tree.ts';
import { namespaceOf, ownersOf, withItems } from './fields.ts';
import { isRunning } from './pods.ts';
import type { Arrival, HealRule, Objects, PodEnded } from './rule.ts';

/** What a pod owns is meant to end with it, and the others own nothing. */
const NO_OWNERS = new Set(['Pod', 'Endpoints', 'EndpointSlice', 'ControllerRevision', 'IPAddress']);
const UID = /[0-9a-f]{8}-[0-9a-f-]{27}/g;

/** The versions that have lost to another object of their name, and may own something. */
export const losersOf = (arrival: Arrival): DecodedObject[] =>
  arrival.arrived === null || NO_OWNERS.has(arrival.arrived.kind)
    ? []
    : arrival.versions().filter((one) => one.uid !== arrival.arrived!.uid && !isTerminating(one));

/** Whether both ask for the same, or select the same pods, which a controller then updates one by one. */
export function inherits(winner: DecodedObject, loser: DecodedObject): boolean {
  // A Job counts its own pods (jobs.ts).
  if (isTerminating(winner) || (winner.group === 'batch' && winner.kind === 'Job')) return false;
  const [a, b] = [winner, loser].map(({ tree }) => nodeAt(tree, 'spec', 'selector'));
  return a !== undefined && b !== undefined
    ? equal(a, b)
    : equal(intentOf(winner.tree), intentOf(loser.tree));
}

export class Namesakes implements HealRule {
  readonly resource = '';
  readonly when = 'conflict';
  readonly runsEarly = true;
  readonly #objects: Objects;
  readonly #ended: PodEnded;
  /** By the uid of a loser: that of the winner, or null if the dependents end. */
  readonly #heirs = new Map<string, string | null>();
  /** The uids of the heirs. */
  readonly #winners = new Set<string>();
  /** Where dependents are still to be searched; '' for everywhere. */
  readonly #namespaces = new Set<string>();
  /** The path at which the search goes on. */
  #next = '';

  constructor(objects: Objects, ended: PodEnded) {
    this.#objects = objects;
    this.#ended = ended;
  }

  amend(arrival: Arrival): null {
    for (const loser of losersOf(arrival)) {
      if (arrival.early !== null) return arrival.early.postpone();
      const winner = arrival.arrived!;
      this.#heirs.delete(winner.uid);
      const heir = inherits(winner, loser) ? winner.uid : null;
      this.#heirs.set(loser.uid, heir);
      if (heir !== null) this.#winners.add(heir);
      this.#namespaces.add(namespaceOf(loser));
      this.#next = '';
    }
    return null;
  }

  reset(): void {
    if (this.isSearching) return;
    this.#heirs.clear();
    this.#winners.clear();
  }

  get isSearching(): boolean {
    return this.#namespaces.size > 0;
  }

  /** The uid itself unless it has an heir. With three sites, an heir can lose in its turn. */
  lastHeirOf(uid: string): string {
    const heir = this.#heirs.get(uid);
    return heir ? this.lastHeirOf(heir) : uid;
  }

  /** Whether the object has an heir, or is one. */
  isCreatedTwice(uid: string): boolean {
    return Boolean(this.#heirs.get(uid)) || this.#winners.has(uid);
  }

  /** Looks at the next objects. Nothing lists the dependents of an owner, and they can be of any kind. */
  search(): void {
    const paths = this.#objects.page(this.#next, limits.heal_batch);
    if (paths.length === 0) this.#namespaces.clear();
    for (const path of paths) {
      this.#next = `${path}\0`;
      if (this.#namespaces.has('') || this.#namespaces.has(path.split('/').at(-2)!)) this.handOver(path);
    }
  }

  /** Whether the object still names a loser that has an heir. */
  awaitsHeir(path: string): boolean {
    const object = this.#dependentAt(path);
    return object !== null && this.#withHeirs(object) !== null;
  }

  handOver(path: string): void {
    const object = this.#dependentAt(path);
    if (object === null) return;
    const adopted = this.#withHeirs(object);
    if (adopted !== null) this.#objects.write(path, adopted);
    else if (object.kind === 'Pod' && isRunning(object))
      this.#ended(path, 'its owner has lost to another object of that name');
  }

  #dependentAt(path: string): DecodedObject | null {
    if (this.#heirs.size === 0 || path.startsWith('events/')) return null;
    if (
      !this.#objects
        .text(path)
        .match(UID)
        ?.some((uid) => this.#heirs.has(uid))
    )
      return null;
    const object = this.#objects.get(path);
    return object !== null && ownersOf(object).some((one) => this.#heirs.has(textAt(one, 'uid')))
      ? object
      : null;
  }

  /** @returns null if no owner changes */
  #withHeirs(object: DecodedObject): DecodedObject | null {
    const owners = ownersOf(object).filter((one) => one.kind === 'fields');
    if (!owners.some((one) => this.#heirs.get(textAt(one, 'uid')))) return null;
    const byHeir = new Map(owners.map((one) => [this.lastHeirOf(textAt(one, 'uid')), one]));
    const references = [...byHeir].map(([uid, one]) => replaceAt(one, ['uid'], string(uid)));
    return withItems(object, ['metadata', 'ownerReferences'], references);
  }
}
