/** Closes a round: one transaction at the site writes the merged objects, the new bases and the mark. */
import { decode, encode } from '../../merge/codec/codec.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { sameValue } from '../../merge/heads.ts';
import { read } from '../kv.ts';
import type { KvWrite } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import { isTerminating, pullForgotten, pullOwn } from '../objects/pull.ts';
import { needsNewCopy, pullShared, supersedes } from '../objects/shared.ts';
import type { LosingObject, PullPorts, Pulled } from '../objects/pull.ts';
import { isShared, OWN, pathOfLinkKey } from '../objects/scope.ts';
import { LOSSES_MAX, LOST_FIELDS_MAX, REASON_MAX } from '../protocol/messages.ts';
import type { Loss, LinkVersion } from '../protocol/messages.ts';
import { isForgotten } from '../protocol/record.ts';
import type { RoundId, SiteRecord } from '../protocol/record.ts';
import { BASES, deletion, intentKey, putBase, putLosses, putMark } from './ledger.ts';
import type { Base } from './ledger.ts';
import type { PlanParts } from './plan.ts';
import { objectIn, objectKeyOf, UNREADABLE } from './site.ts';
import type { Site } from './site.ts';

/** Objects that change faster than they are merged wait for the next round. */
const ATTEMPTS = 5;
/** Intents of attempts that have failed are deleted with later rounds. */
const OLD_INTENTS = 4;

/** What the pull of one key adds to the transaction. */
interface Closing {
  readonly key: string;
  readonly writes: readonly KvWrite[];
  readonly unchanged: readonly [key: string, modRevision: number];
  readonly lost: readonly LosingObject[];
  /** Another object takes the name: this round deletes, and the next one creates. */
  readonly isReplaced: boolean;
}

const portsOf = ({ clock, random }: Site): PullPorts => ({
  now: () => `${new Date(clock.wallMs()).toISOString().slice(0, 19)}Z`,
  newUid: () =>
    Buffer.from(random.bytes(16))
      .toString('hex')
      .replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-'),
});

/** Once against each base, so that no old value of the hub counts as a change at the site. */
function mergeAgainst(
  bases: readonly (DecodedObject | null)[],
  site: DecodedObject | null,
  merge: (base: DecodedObject | null, site: DecodedObject | null) => Pulled,
): Pulled {
  return bases.reduce<Pulled>(
    ({ object, lost }, base) => {
      const next = merge(base, object);
      return { object: next.object, lost: [...lost, ...next.lost] };
    },
    { object: site, lost: [] },
  );
}

/** @returns null if the pull must wait until the site's object has changed */
async function closingOf(
  { site, ledger, backlog }: PlanParts,
  round: RoundId,
  record: SiteRecord,
  { key, value, revision }: LinkVersion,
): Promise<Closing | null> {
  const objectKey = objectKeyOf(site, key);
  const bases = await ledger.basesOf(key);
  const entry = await read(site.kv, objectKey);
  const before = objectIn(entry);
  const hub = value && decode(value);
  if (before === 'local' || before === 'unreadable' || (value !== null && hub === null)) {
    backlog.refuse({ key, reason: before === 'local' ? 'it has a lease at the site' : UNREADABLE });
    return null;
  }
  const isNew = (base: Base): boolean => base.revision !== revision || !sameValue(base.value, value);
  const isChanged = bases.length !== 1 || isNew(bases[0]!);
  const baseObjects = bases.length === 0 ? [null] : bases.map((base) => decode(base.value));
  let pulled: Pulled = { object: before, lost: [] };
  let isReplaced = false;
  // A site that joins again, or returns long after a restore, must not miss what was shared meanwhile.
  const isLater =
    isShared(key) && bases.every((base, i) => supersedes(hub, baseObjects[i]!, revision > base.revision));
  if (!isLater && bases.some((base) => isForgotten(record, base.round)))
    pulled = pullForgotten(baseObjects, before, hub);
  else if (isChanged && isShared(key)) {
    // The change would end with the copy.
    if (hub !== null && before !== null && isTerminating(before)) return null;
    isReplaced = baseObjects.every((base) => needsNewCopy(base, hub));
    const wanted = isReplaced ? null : hub;
    pulled = mergeAgainst(baseObjects, before, (base, copy) => pullShared(base, copy, wanted, portsOf(site)));
  } else if (isChanged)
    pulled = mergeAgainst(baseObjects, before, (base, own) => pullOwn(base, own, hub, portsOf(site)));
  const isAnother = before !== null && pulled.object !== null && before.uid !== pulled.object.uid;
  isReplaced ||= isAnother;
  const after = isAnother ? null : valueOf(pulled.object, before, entry?.value ?? null);
  const writes = bases.map(({ storeKey }) => deletion(storeKey));
  if (value !== null && !isReplaced) writes.push(putBase(key, round, revision, value));
  if (!sameValue(after, entry?.value ?? null)) writes.push({ key: objectKey, value: after });
  return { key, writes, unchanged: [objectKey, entry?.modRevision ?? 0], lost: pulled.lost, isReplaced };
}

const valueOf = (
  object: DecodedObject | null,
  before: DecodedObject | null,
  bytes: Uint8Array | null,
): Uint8Array | null => (object === before ? bytes : object && encode(object));

/** The first paths, as long as they are short. The version that has lost shows the rest. */
function namedOf(fields: readonly string[]): string[] {
  let room: number = fleetLimits.lost_fields_bytes;
  return [...new Set(fields)]
    .slice(0, LOST_FIELDS_MAX)
    .filter((path) => (room -= Buffer.byteLength(path)) >= 0);
}

function lossesOf(closings: readonly Closing[]): Loss[] {
  let room: number = fleetLimits.lost_round_bytes;
  return closings.flatMap(({ key, lost }) => {
    // Against several bases, the first loss of an end has the version that the end itself had.
    const isSame = (a: LosingObject, b: LosingObject): boolean => a.at === b.at && a.why === b.why;
    const distinct = lost.filter((one) => one === lost.find((other) => isSame(one, other)));
    return distinct.slice(0, LOSSES_MAX / fleetLimits.round_keys).map((one) => {
      const value = encode(one.object);
      const fits = value.length <= Math.min(room, fleetLimits.lost_value_bytes);
      if (fits) room -= value.length;
      const paths = lost.filter((other) => isSame(one, other)).map(({ fields }) => fields);
      const fields = paths.some(({ length }) => length === 0) ? [] : namedOf(paths.flat());
      return { path: pathOfLinkKey(key), at: one.at, why: one.why, fields, value: fits ? value : null };
    });
  });
}

/** The writes that follow from the opening of the round alone. */
async function writesOfOpening(
  { ledger }: PlanParts,
  round: RoundId,
  revision: number,
): Promise<{ writes: KvWrite[]; record: SiteRecord | null; pushed: string[] }> {
  const intent = await ledger.intent(round);
  const mark = (await ledger.marks()).find(({ by }) => by === round.by)?.number ?? 0;
  const older = (await ledger.intended()).filter(
    ({ by, number }) => by === round.by && number < round.number,
  );
  const writes = [
    putMark({ by: round.by, number: Math.max(mark, round.number) }),
    ...[round, ...older.slice(0, OLD_INTENTS)].map((one) => deletion(intentKey(one))),
    ...(intent?.reports ?? []).map(deletion),
  ];
  for (const { key, value, replaces } of intent?.push ?? []) {
    writes.push(...replaces.map(deletion));
    if (value !== null) writes.push(putBase(key, round, revision, value));
  }
  return { writes, record: intent?.record ?? null, pushed: intent?.push.map(({ key }) => key) ?? [] };
}

/**
 * @param revision of the transaction that has opened it
 * @param pulled empty if the answer was lost
 */
export async function closeRound(
  parts: PlanParts,
  round: RoundId,
  revision: number,
  pulled: readonly LinkVersion[],
): Promise<void> {
  const { site, ledger, backlog } = parts;
  let room = pulled.length;
  for (let attempt = 1; ; attempt++) {
    const { writes, record, pushed } = await writesOfOpening(parts, round, revision);
    const closings: Closing[] = [];
    const left: string[] = [];
    if (attempt > ATTEMPTS) room = 0;
    for (const version of pulled) {
      // Before the object is read: it may change at any time afterwards.
      backlog.hold(version.key);
      const closing =
        closings.length >= room || record === null
          ? undefined
          : await closingOf(parts, round, record, version);
      if (closing === null) continue;
      backlog.unhold(version.key);
      // One operation is kept for the losses.
      if (closing === undefined || writes.length + closing.writes.length >= fleetLimits.txn_ops)
        left.push(version.key);
      else {
        closings.push(closing);
        writes.push(...closing.writes);
      }
    }
    const losses = lossesOf(closings);
    if (losses.length > 0) writes.push(putLosses(round, losses));
    const replaced = writes.filter(({ key, value }) => value === null && key.startsWith(BASES));
    for (const { key } of replaced) ledger.replaced.add(key);
    const result = await site.kv
      .txn({ unchanged: closings.map(({ unchanged }) => unchanged), writes })
      .catch((error: unknown) => error as Error);
    if (result instanceof Error || !result.succeeded) {
      for (const { key } of replaced) ledger.replaced.delete(key);
      if (!(result instanceof Error)) continue;
      if (closings.length === 0) throw result;
      // An object that the store does not take must not stop the link. Alone, it is known by name.
      room = Math.floor(closings.length / 2);
      attempt--;
      if (room > 0) continue;
      const { key } = closings[0]!;
      backlog.refuse({ key, reason: `the site's store: ${result.message}`.slice(0, REASON_MAX) });
      backlog.hold(key);
      pulled = pulled.filter((version) => version.key !== key);
      continue;
    }
    for (const key of pushed) backlog.changed.add(key);
    backlog.pullFirst([...closings.flatMap(({ key, isReplaced }) => (isReplaced ? [key] : [])), ...left]);
    for (const { key } of closings) if (key.startsWith(OWN)) backlog.changed.add(key);
    if (closings.length > 0) backlog.hurry();
    return;
  }
}
