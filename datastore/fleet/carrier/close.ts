/** Closes a round: one transaction at the site writes the merged objects, the new bases and the mark. */
import { decode, encode } from '../../merge/codec/codec.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { sameValue } from '../../merge/heads.ts';
import { read } from '../kv.ts';
import type { KvWrite } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import { pullForgotten, pullOwn, pullShared } from '../objects/pull.ts';
import type { LostVersion, PullPorts, Pulled } from '../objects/pull.ts';
import { isShared, OWN, pathOfLinkKey } from '../objects/scope.ts';
import { LOST_FIELDS_MAX, REASON_MAX } from '../protocol/messages.ts';
import type { Loss, Version } from '../protocol/messages.ts';
import { isForgotten } from '../protocol/record.ts';
import type { Round, SiteRecord } from '../protocol/record.ts';
import { deletion, intentKey, putBase, putLosses, putMark } from './ledger.ts';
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
  readonly lost: readonly LostVersion[];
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

/** @returns null if the site's object cannot be merged */
async function closingOf(
  { site, ledger, backlog }: PlanParts,
  round: Round,
  record: SiteRecord,
  { key, value, revision }: Version,
): Promise<Closing | null> {
  const objectKey = objectKeyOf(site, key);
  const entry = await read(site.kv, objectKey);
  const before = objectIn(entry);
  const hub = value && decode(value);
  if (before === 'local' || before === 'unreadable' || (value !== null && hub === null)) {
    backlog.refuse({ key, reason: before === 'local' ? 'it has a lease at the site' : UNREADABLE });
    return null;
  }
  const bases = await ledger.basesOf(key);
  const baseObjects = bases.length === 0 ? [null] : bases.map((base) => decode(base.value));
  let pulled: Pulled = { object: before, lost: [] };
  if (bases.some((base) => isForgotten(record, base.round))) {
    if (!isShared(key)) pulled = pullForgotten(baseObjects, before, hub);
  } else if (bases.length !== 1 || !sameValue(bases[0]!.value, value) || bases[0]!.revision !== revision)
    // Once against each base, so that no old value of the hub counts as a change at the site.
    for (const base of baseObjects) {
      const next = (isShared(key) ? pullShared : pullOwn)(base, pulled.object, hub, portsOf(site));
      pulled = { object: next.object, lost: [...pulled.lost, ...next.lost] };
    }
  const isReplaced = before !== null && pulled.object !== null && before.uid !== pulled.object.uid;
  const after = isReplaced ? null : valueOf(pulled.object, before, entry?.value ?? null);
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

function lossesOf(closings: readonly Closing[]): Loss[] {
  let room: number = fleetLimits.lost_round_bytes;
  return closings.flatMap(({ key, lost }) =>
    lost.slice(0, 4).map(({ at, why, fields, object }) => {
      const value = encode(object);
      const fits = value.length <= Math.min(room, fleetLimits.lost_value_bytes);
      if (fits) room -= value.length;
      const named = fields.slice(0, LOST_FIELDS_MAX).map((field) => field.slice(0, REASON_MAX));
      return { path: pathOfLinkKey(key), at, why, fields: named, value: fits ? value : null };
    }),
  );
}

/** The writes that follow from the opening of the round alone. */
async function writesOfOpening(
  { ledger }: PlanParts,
  round: Round,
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
  round: Round,
  revision: number,
  pulled: readonly Version[],
): Promise<void> {
  const { site, backlog } = parts;
  for (let attempt = 1; ; attempt++) {
    const { writes, record, pushed } = await writesOfOpening(parts, round, revision);
    const closings: Closing[] = [];
    const left: string[] = [];
    for (const version of pulled) {
      const closing =
        attempt > ATTEMPTS || record === null ? undefined : await closingOf(parts, round, record, version);
      if (closing === null) continue;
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
    const { succeeded } = await site.kv.txn({
      unchanged: closings.map(({ unchanged }) => unchanged),
      writes,
    });
    if (!succeeded) continue;
    for (const key of pushed) backlog.changed.add(key);
    for (const key of left) backlog.pullAgain(key);
    for (const { key, isReplaced } of closings) {
      if (isReplaced) backlog.pullAgain(key);
      else if (key.startsWith(OWN)) backlog.changed.add(key);
    }
    if (closings.length > 0) backlog.hurry();
    return;
  }
}
