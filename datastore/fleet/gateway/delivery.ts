/** The shared objects of one connection: what the site is told, and what it gets when it pulls. */
import type { Clock, Timer } from '../../host/host.ts';
import { decode } from '../../merge/codec/codec.ts';
import { itemsAt, textAt } from '../../merge/tree.ts';
import type { Kv } from '../kv.ts';
import { parsePath, pathOfLinkKey } from '../objects/scope.ts';
import { REASON_MAX, type Hint, type KeyRefusal, type LinkMessage } from '../protocol/messages.ts';
import { offerFor, offerOf, releasedVersion, valueFor } from '../sharing/offer.ts';
import type { SharedVersion } from '../sharing/records.ts';
import type { SharedObject, SharedState } from '../sharing/state.ts';
import type { LabelledSite } from '../sharing/templates.ts';
import type { Catalog } from './catalog.ts';

export type PullAnswer = LinkMessage<'opened'>['pulled'][number] | KeyRefusal;

export interface DeliveryParts {
  readonly kv: Kv;
  readonly clock: Clock;
  readonly catalog: Catalog;
  readonly state: SharedState;
  readonly site: LabelledSite;
  /** Whether the site can delete a copy without its dependents. */
  readonly canOrphan: boolean;
  /** Why the site gets no changes now; '' if it does. */
  readonly hold: () => string;
  readonly tell: (hint: Hint) => void;
}

/** How often a change that waits looks whether the maintenance window has opened. */
const HOLD_CHECK_MS = 10_000;

/** The version that says how a copy is withdrawn. */
function decisiveVersion(state: SharedState, object: SharedObject, site: LabelledSite): SharedVersion {
  const released = releasedVersion(state, object, site) ?? object.latest;
  // If the object was created again since, a site that has changed its wave may have the new one.
  return released.deletion === 'Background' || released.deletion === 'Foreground' ? object.latest : released;
}

export class Delivery {
  /** The revisions that the site was told. */
  readonly told = new Map<string, number>();
  /** The keys whose last pull was refused, with the reason. The site keeps what it had. */
  readonly refused = new Map<string, string>();
  readonly #parts: DeliveryParts;
  /** The keys whose withdrawal a person has confirmed. */
  readonly #confirmed = new Set<string>();
  #holdCheck: Timer | null = null;

  constructor(parts: DeliveryParts) {
    this.#parts = parts;
  }

  /**
   * All shared objects of the site, for the start of the connection.
   * @param reported the revisions that the site had last. A held site is told these, and pulls nothing
   */
  list(reported: ReadonlyMap<string, number>): Hint[] {
    const hints = this.#isHeld()
      ? [...reported].map(([key, revision]) => ({ key, revision, created: 0 }))
      : [...this.#parts.state.byKey.keys()].map((key) => this.#hintOf(key));
    const present = hints.filter(({ revision }) => revision > 0);
    this.told.clear();
    for (const { key, revision } of present) this.told.set(key, revision);
    return present;
  }

  /** Tells the site what has changed for it. @param keys by default all */
  refresh(keys?: Iterable<string>): void {
    const { state, tell } = this.#parts;
    if (this.#isHeld()) return;
    // What has waited for the end of a hold moves together.
    const isAll = keys === undefined || this.#holdCheck !== null;
    this.stop();
    for (const key of isAll
      ? new Set([...state.byKey.keys(), ...this.told.keys(), ...this.refused.keys()])
      : keys) {
      const hint = this.#hintOf(key);
      if (!this.refused.delete(key) && hint.revision === (this.told.get(key) ?? 0)) continue;
      if (hint.revision === 0) this.told.delete(key);
      else this.told.set(key, hint.revision);
      tell(hint);
    }
  }

  /** For a change of the EdgeSite, which may have ended a hold. */
  resume(): void {
    this.refresh([]);
  }

  confirmWithdrawal(keys: readonly string[]): void {
    const kept = keys.filter((key) => this.refused.has(key));
    for (const key of kept) this.#confirmed.add(key);
    this.refresh(kept);
  }

  async pull(key: string): Promise<PullAnswer> {
    const answer = await this.#answer(key);
    this.refused.delete(key);
    if (typeof answer !== 'string') return answer;
    const reason = answer.slice(0, REASON_MAX);
    // Not for keys that a site has made up.
    if (this.#parts.state.byKey.has(key)) this.refused.set(key, reason);
    return { key, reason };
  }

  stop(): void {
    this.#holdCheck?.cancel();
    this.#holdCheck = null;
  }

  #isHeld(): boolean {
    if (this.#parts.hold() === '') return false;
    this.stop();
    this.#holdCheck = this.#parts.clock.after(HOLD_CHECK_MS, () => this.resume());
    return true;
  }

  #hintOf(key: string): Hint {
    const { state, catalog, site } = this.#parts;
    const offer = catalog.resourceOf(key) && offerFor(state, key, site);
    // A confirmation does not hold for the next mistake.
    if (offer) this.#confirmed.delete(key);
    return { key, revision: offer?.revision ?? 0, created: offer?.version.created ?? 0 };
  }

  /** @returns text if the site must keep what it has */
  async #answer(key: string): Promise<PullAnswer | string> {
    const { state, catalog, site, hold } = this.#parts;
    if (catalog.resourceOf(key) === undefined) return 'objects of this kind or name do not cross';
    if (this.#isHeld()) return hold();
    const offer = offerFor(state, key, site);
    if (offer === null) return this.#withdrawal(key);
    if (offer.problem !== '') return offer.problem;
    // A Secret that was shared too widely must not spread further while its correction waits for a wave.
    if (offerOf(state, offer.object, site, 'latest') === null)
      return 'it is about to be withdrawn from this site';
    return { key, revision: offer.revision, value: valueFor(offer, site), propagation: '' };
  }

  /** Only the deletion of the object itself asks for its data to go. A label or a selector may be mistyped. */
  async #withdrawal(key: string): Promise<PullAnswer | string> {
    const { state, site, canOrphan } = this.#parts;
    const absent = { key, revision: 0, value: null, propagation: '' } as const;
    const versions = (state.byKey.get(key) ?? [])
      .map((object) => decisiveVersion(state, object, site))
      .sort((a, b) => b.revision - a.revision);
    const last = versions.find(({ deletion }) => deletion === '') ?? versions[0];
    if (last === undefined || last.deletion === 'Background' || this.#confirmed.has(key)) return absent;
    const confirm = `"edgestore fleet withdraw ${site.name}" deletes it`;
    if (last.deletion === 'Orphan' && !canOrphan)
      return `it is kept, because this site's version of EdgeStore cannot orphan its dependents; ${confirm}`;
    if (last.deletion === 'Orphan' || last.deletion === 'Foreground')
      return { ...absent, propagation: last.deletion };
    const ownsData = last.mayOwnData || (await this.#ownsClaim(key));
    return ownsData
      ? `it is no longer meant for this site, but is kept because it may own data; ${confirm}`
      : absent;
  }

  async #ownsClaim(key: string): Promise<boolean> {
    const { kv, catalog, site } = this.#parts;
    const { namespace, name } = parsePath(pathOfLinkKey(key))!;
    const kind = catalog.resourceOf(key)?.kind;
    const claims = catalog.prefixOf(site.name, 'persistentvolumeclaims') + (namespace && `${namespace}/`);
    return (await kv.list(claims, 'values')).entries
      .flatMap(({ value }) => itemsAt(decode(value)?.tree, 'metadata', 'ownerReferences'))
      .some((owner) => textAt(owner, 'kind') === kind && textAt(owner, 'name') === name);
  }
}
