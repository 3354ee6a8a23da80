/** Closes a round: the merged objects are written, and one transaction has the new bases and the mark. */
import { isTerminating } from '../../merge/terminating.ts';
import type { KvTxn, KvWrite } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import { annotationOf, DELIVERY } from '../objects/delivery-notes.ts';
import { isShared } from '../objects/scope.ts';
import type { LinkVersion } from '../protocol/messages.ts';
import type { RoundId } from '../protocol/record.ts';
import {
  BASES,
  deletion,
  intentKey,
  nameOf,
  plainBase,
  putBase,
  putIntent,
  putLosses,
  putMark,
  type Delivery,
  type Intent,
  type StoredBase,
} from './ledger.ts';
import { lossesOf } from './losses.ts';
import { mergePulled } from './merge-pulled.ts';
import type { PlanParts } from './plan.ts';
import { asRefusal, RefusedError, type Merge, type OpenRound } from './site-objects.ts';

/** Intents of attempts that have failed are deleted with later rounds. */
const OLD_INTENTS = 4;

const replacingBases = (
  key: string,
  round: RoundId,
  old: readonly string[],
  base: StoredBase | null,
): KvWrite[] => [...old.map(deletion), ...(base === null ? [] : [putBase(key, round, base)])];

/** The writes that follow from the opening of the round alone. */
async function writesOfOpening(
  { ledger }: PlanParts,
  round: RoundId,
  revision: number,
  intent: Intent | null,
): Promise<KvWrite[]> {
  const mark = (await ledger.marks()).find(({ by }) => by === round.by)?.number ?? 0;
  const older = (await ledger.intended()).filter(
    ({ by, number }) => by === round.by && number < round.number,
  );
  return [
    putMark({ by: round.by, number: Math.max(mark, round.number) }),
    ...[round, ...older.slice(0, OLD_INTENTS)].map((one) => deletion(intentKey(one))),
    ...(intent?.reports ?? []).map(deletion),
    ...(intent?.push ?? []).flatMap(({ key, value, replaces, isSealed }) =>
      replacingBases(
        key,
        round,
        replaces,
        value && { ...plainBase(revision, value), isSealed, isEncrypted: isSealed },
      ),
    ),
  ];
}

/**
 * After a crash: the bases of the announced writes that were made. The others are merged again, which is also
 * safe for an object that cannot be read now: at worst an edit since then loses, and is listed.
 */
async function writesOfArrived(
  { objects }: PlanParts,
  round: RoundId,
  deliveries: readonly Delivery[],
): Promise<KvWrite[]> {
  const writes: KvWrite[] = [];
  for (const { key, tag, endsUid, replaces, base } of deliveries) {
    const present = await objects.read(key).catch(asRefusal);
    if (present instanceof RefusedError) continue;
    const { object } = present;
    const isGone = endsUid !== '' && object?.uid !== endsUid;
    const isWritten = tag === '' || annotationOf(object, DELIVERY) === tag;
    if (isGone || (isWritten && (endsUid === '' || isTerminating(object!))))
      writes.push(...replacingBases(key, round, replaces, base));
  }
  return writes;
}

class Closing implements OpenRound {
  readonly name: string;
  readonly pulled: readonly LinkVersion[];
  readonly #parts: PlanParts;
  readonly #round: RoundId;
  readonly #intent: Intent | null;
  readonly #writes: readonly KvWrite[];
  /** Keys that are refused or wait, and so are not pulled again at once. */
  readonly #setAside = new Set<string>();
  #hasAnnounced = false;

  constructor(
    parts: PlanParts,
    round: RoundId,
    intent: Intent | null,
    writes: readonly KvWrite[],
    pulled: readonly LinkVersion[],
  ) {
    this.name = nameOf(round);
    this.pulled = pulled;
    this.#parts = parts;
    this.#round = round;
    this.#intent = intent;
    this.#writes = writes;
  }

  async merge(versions: readonly LinkVersion[]): Promise<Merge[]> {
    const { backlog } = this.#parts;
    const merges: Merge[] = [];
    if (this.#intent === null) return merges;
    // One operation is kept for the losses.
    let room = fleetLimits.txn_ops - this.#writes.length - 1;
    for (const version of versions) {
      // Before the object is read: it may change at any time afterwards.
      backlog.hold(version.key);
      const merge = await mergePulled(this.#parts, this.#intent.record, version).catch(asRefusal);
      if (merge === null) {
        this.#setAside.add(version.key);
        continue;
      }
      backlog.unhold(version.key);
      if (merge instanceof RefusedError) this.refuse(version, merge.message);
      else if ((room -= merge.replaces.length + 2) >= 0) merges.push(merge);
    }
    return merges;
  }

  refuse({ key, revision }: LinkVersion, reason: string): void {
    this.#setAside.add(key);
    this.#parts.backlog.refusePull({ key, revision, reason }, 'site');
  }

  async announce(deliveries: readonly Delivery[], losing: readonly Merge[]): Promise<void> {
    this.#hasAnnounced = true;
    const intent = putIntent(this.#round, { ...this.#intent!, deliveries });
    await this.#parts.site.kv.txn({ writes: [intent, putLosses(this.#round, lossesOf(losing))] });
  }

  async commit(merges: readonly Merge[], losing: readonly Merge[], more: KvTxn = {}): Promise<boolean> {
    const { site, ledger } = this.#parts;
    const losses = lossesOf(losing);
    const writes = [
      ...this.#writes,
      ...merges.flatMap(({ version, replaces, base }) =>
        replacingBases(version.key, this.#round, replaces, base),
      ),
      ...(more.writes ?? []),
      // Those that were announced before a crash stay.
      ...(losses.length > 0 || this.#hasAnnounced ? [putLosses(this.#round, losses)] : []),
    ];
    const replaced = writes.filter(({ key, value }) => value === null && key.startsWith(BASES));
    for (const { key } of replaced) ledger.replaced.add(key);
    let succeeded = false;
    try {
      ({ succeeded } = await site.kv.txn({ ...more, writes }));
    } finally {
      if (!succeeded) for (const { key } of replaced) ledger.replaced.delete(key);
    }
    if (succeeded) this.#updateBacklog(merges);
    return succeeded;
  }

  #updateBacklog(merges: readonly Merge[]): void {
    const { backlog } = this.#parts;
    const done = merges.flatMap(({ version, isReplaced }) => (isReplaced ? [] : [version.key]));
    for (const { key } of this.#intent?.push ?? []) backlog.changed.add(key);
    backlog.pullFirst(
      this.pulled.map(({ key }) => key).filter((key) => !done.includes(key) && !this.#setAside.has(key)),
    );
    for (const { key } of merges.map(({ version }) => version)) {
      backlog.acceptPull(key);
      if (!isShared(key)) backlog.changed.add(key);
    }
    if (merges.length > 0) backlog.delay.hurry();
  }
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
  const intent = await parts.ledger.intent(round);
  const writes = [
    ...(await writesOfOpening(parts, round, revision, intent)),
    ...(await writesOfArrived(parts, round, intent?.deliveries ?? [])),
  ];
  await parts.objects.deliver(new Closing(parts, round, intent, writes, pulled));
}
