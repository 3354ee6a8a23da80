/**
 * Chooses the keys of a round. A key is pulled if its revision at the hub is not that of its base. Otherwise
 * it is pushed, unchanged, if the site's value differs from the base.
 */
import { encode, type DecodedObject } from '../../merge/codec/codec.ts';
import { sameValue } from '../../merge/heads.ts';
import { isTerminating } from '../../merge/terminating.ts';
import { read } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import { isSameObject } from '../objects/delivery-notes.ts';
import { urgencyOf, type MaybeObject } from '../objects/pull.ts';
import { isShared, pathOfLinkKey } from '../objects/scope.ts';
import type { LinkVersion } from '../protocol/messages.ts';
import { isForgotten, type SiteRecord } from '../protocol/record.ts';
import type { Backlog } from './backlog.ts';
import type { Base, Ledger } from './ledger.ts';
import {
  asRefusal,
  isEncrypted,
  objectIn,
  presentIn,
  RefusedError,
  type SiteObjects,
} from './site-objects.ts';
import { objectKeyOf, type Site } from './site.ts';

export interface Push extends LinkVersion {
  /** What the site stores in place of `value`, if its apiserver encrypts the object. */
  readonly sealed: Uint8Array | null;
  /** The keys of its bases. */
  readonly replaces: readonly string[];
}

export interface Plan {
  readonly push: Push[];
  readonly pull: string[];
}

export interface PlanParts {
  readonly site: Site;
  readonly objects: SiteObjects;
  readonly ledger: Ledger;
  readonly backlog: Backlog;
}

/** The store's clients get a turn after this many keys. */
const KEYS_IN_A_TURN = 128;

/**
 * Takes the keys that it has looked at out of the backlog.
 * @param mayPush false while the site is above its rate; deletions are pushed anyway
 */
export async function planRound(parts: PlanParts, record: SiteRecord, mayPush: boolean): Promise<Plan> {
  const { site, ledger, backlog } = parts;
  const plan: Plan = { push: [], pull: [] };
  const deferred: string[] = [];
  const waiting: string[] = [];
  let bytes = 0;
  let looked = 0;

  async function consider(key: string): Promise<void> {
    if (++looked % KEYS_IN_A_TURN === 0) await new Promise<void>((resolve) => site.clock.soon(resolve));
    const hinted = backlog.news.get(key);
    backlog.news.delete(key);
    backlog.changed.delete(key);
    if (plan.pull.includes(key) || plan.push.some((push) => push.key === key)) {
      if (hinted !== undefined) backlog.pullAgain(key);
      return;
    }
    const bases = await ledger.basesOf(key);
    const isNews = hinted !== undefined && hinted !== (bases[0]?.revision ?? 0);
    const isUnsure = bases.length > 1 || bases.some(({ round }) => isForgotten(record, round));
    // A refused pull has its own time for the next attempt.
    if (!isNews && backlog.refusedPulls.get(key) !== undefined) return;
    if (isNews || isUnsure || (await isSealedWrongly(parts, bases[0]))) {
      // A round writes an object once, and a shared one has the path of its copy.
      if (plan.pull.some((other) => pathOfLinkKey(other) === pathOfLinkKey(key))) deferred.push(key);
      else plan.pull.push(key);
      return;
    }
    const push = isShared(key) ? null : await pushOf(parts, key, bases[0]).catch(asRefusal);
    if (push instanceof RefusedError) return backlog.refusePush({ key, reason: push.message });
    if (push === null) return;
    const size = push.value?.length ?? 0;
    if (size > 0 && (!mayPush || (bytes > 0 && bytes + size > fleetLimits.round_bytes))) {
      waiting.push(key);
      if (mayPush) bytes = Infinity;
      return;
    }
    bytes += size;
    plan.push.push(push);
  }

  const isFull = (share: number): boolean =>
    plan.push.length + plan.pull.length >= fleetLimits.round_keys * share || bytes > fleetLimits.round_bytes;
  // Neither direction may keep the other waiting.
  for (const key of [...backlog.news.keys()]) {
    if (isFull(backlog.changed.size > 0 ? 0.5 : 1)) break;
    await consider(key);
  }
  for (const key of [...backlog.changed]) {
    if (isFull(1)) break;
    await consider(key);
  }
  for (const key of deferred) backlog.pullAgain(key);
  for (const key of waiting) backlog.changed.add(key);
  return plan;
}

/** Whether the site has begun to encrypt the object, or a crash has left its base sealed. A pull mends that. */
async function isSealedWrongly({ site, objects }: PlanParts, base: Base | undefined): Promise<boolean> {
  if (base === undefined || objects.encrypted === 'refused') return false;
  const entry = await read(site.kv, objectKeyOf(site, base.key));
  return entry !== null && isEncrypted(entry) !== base.isSealed;
}

/** @param versions those with which the base will be compared @throws RefusedError */
export async function objectOfBase(
  objects: SiteObjects,
  base: Base,
  versions: readonly MaybeObject[],
): Promise<DecodedObject> {
  const object = objectIn(base.value);
  return base.isSealed ? (await objects.sealer()).unseal(object, versions) : object;
}

const isAnother = (base: DecodedObject, object: DecodedObject): boolean =>
  !isSameObject(base, object) || (isTerminating(base) && !isTerminating(object));

/** Whether a change goes up now. */
function isDue({ delay }: Backlog, key: string, urgency: ReturnType<typeof urgencyOf>): boolean {
  if (urgency === 'later' && delay.postpone(key)) return false;
  if (urgency === 'now') delay.hurry();
  delay.settle(key);
  return urgency !== 'never';
}

/** @returns null if there is nothing to push now @throws RefusedError */
async function pushOf(
  { site, objects, backlog }: PlanParts,
  key: string,
  base: Base | undefined,
): Promise<Push | null> {
  const stored = await read(site.kv, objectKeyOf(site, key));
  const isLocal =
    (stored?.lease ?? 0n) !== 0n ||
    (isEncrypted(stored) && objects.encrypted === 'kept' && base === undefined);
  if (isLocal || sameValue(stored?.value ?? null, base?.value ?? null) || backlog.isRefused(key)) {
    backlog.delay.settle(key);
    return null;
  }
  const { entry, object } = isEncrypted(stored) ? await objects.read(key) : presentIn(stored);
  const replaces = base === undefined ? [] : [base.storeKey];
  const deletion = { key, value: null, sealed: null, revision: base?.revision ?? 0, replaces };
  // Watchers at the hub must see a deletion first. The next round creates the new object.
  if (object === null || (base !== undefined && isAnother(objectIn(base.value), object))) {
    backlog.delay.settle(key);
    return deletion;
  }
  if (isEncrypted(entry) && objects.encrypted === 'kept') return null;
  const value = isEncrypted(entry) ? encode(object) : entry!.value;
  if (value.length > fleetLimits.object_bytes)
    throw new RefusedError(`it is larger than ${fleetLimits.object_bytes} bytes`);
  const sealed = isEncrypted(entry) ? (await objects.sealer()).seal(object) : null;
  if (base !== undefined && !isDue(backlog, key, urgencyOf(objectIn(base.value), sealed ?? object)))
    return null;
  return { ...deletion, value, sealed: sealed && encode(sealed) };
}
