/**
 * Chooses the keys of a round. A key is pulled if its revision at the hub is not that of its base. Otherwise
 * it is pushed, unchanged, if the site's value differs from the base.
 */
import { decode } from '../../merge/codec/codec.ts';
import { sameValue } from '../../merge/heads.ts';
import { read } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import { isTerminating, urgencyOf } from '../objects/pull.ts';
import { isShared, pathOfLinkKey } from '../objects/scope.ts';
import type { LinkVersion } from '../protocol/messages.ts';
import { isForgotten } from '../protocol/record.ts';
import type { SiteRecord } from '../protocol/record.ts';
import type { Backlog } from './backlog.ts';
import type { Base, Ledger } from './ledger.ts';
import { objectIn, objectKeyOf, UNREADABLE } from './site.ts';
import type { Site } from './site.ts';

export interface Push extends LinkVersion {
  /** The keys of its bases. */
  readonly replaces: readonly string[];
}

export interface Plan {
  readonly push: Push[];
  readonly pull: string[];
}

export interface PlanParts {
  readonly site: Site;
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
    if (isNews || bases.length > 1 || bases.some(({ round }) => isForgotten(record, round))) {
      // A round writes an object once, and a shared one has the path of its copy.
      if (plan.pull.some((other) => pathOfLinkKey(other) === pathOfLinkKey(key))) deferred.push(key);
      else plan.pull.push(key);
      return;
    }
    const push = isShared(key) ? null : await pushOf(parts, key, bases[0]);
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

/** @returns null if there is nothing to push now */
async function pushOf(
  { site, backlog }: PlanParts,
  key: string,
  base: Base | undefined,
): Promise<Push | null> {
  const entry = await read(site.kv, objectKeyOf(site, key));
  if (sameValue(entry?.value ?? null, base?.value ?? null) || backlog.isRefused(key)) {
    backlog.settle(key);
    return null;
  }
  const object = objectIn(entry);
  if (object === 'local') return null;
  if (object === 'unreadable' || (entry?.value.length ?? 0) > fleetLimits.object_bytes) {
    const reason =
      object === 'unreadable' ? UNREADABLE : `it is larger than ${fleetLimits.object_bytes} bytes`;
    backlog.refuse({ key, reason });
    return null;
  }
  const before = base === undefined ? null : decode(base.value);
  let value = entry?.value ?? null;
  if (before !== null && object !== null) {
    // Watchers at the hub must see a deletion first. The next round creates the new object.
    const isAnother = before.uid !== object.uid || (isTerminating(before) && !isTerminating(object));
    const urgency = isAnother ? 'now' : urgencyOf(before, object);
    if (urgency === 'never') backlog.settle(key);
    if (urgency === 'never' || (urgency === 'later' && backlog.postpone(key))) return null;
    if (urgency === 'now') backlog.hurry();
    if (isAnother) value = null;
  }
  backlog.settle(key);
  return { key, value, revision: base?.revision ?? 0, replaces: base === undefined ? [] : [base.storeKey] };
}
