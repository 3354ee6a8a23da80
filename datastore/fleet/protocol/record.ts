/** The site record: a key at the hub that says which rounds have been opened there. */
import { fleetLimits } from '../limits.ts';
import { count, listOf, struct, text, type TypeOf } from './shapes.ts';

export const replicaName = text(64);

/** Each replica numbers its own rounds. */
export const round = struct({ by: replicaName, number: count });
export type RoundId = TypeOf<typeof round>;

export const siteRecord = struct({
  /** The last round of each replica, in the order in which they were opened. */
  rounds: listOf(round, fleetLimits.record_replicas),
  /** Rounds that a restore of the hub has undone. */
  forgotten: listOf(struct({ by: replicaName, after: count, last: count }), fleetLimits.record_restores),
});
export type SiteRecord = TypeOf<typeof siteRecord>;

export const NO_RECORD: SiteRecord = { rounds: [], forgotten: [] };

export const lastRoundOf = (record: SiteRecord, replica: string): number =>
  record.rounds.find(({ by }) => by === replica)?.number ?? 0;

export const withRound = (record: SiteRecord, opened: RoundId): SiteRecord => ({
  ...record,
  rounds: [...record.rounds.filter(({ by }) => by !== opened.by), opened],
});

/**
 * A mark above the record shows that the hub was restored.
 * @param marks the last closed round of each replica
 * @returns the same record if it was not
 */
export const withForgotten = (record: SiteRecord, marks: readonly RoundId[]): SiteRecord =>
  marks.reduce((next, { by, number: last }) => {
    const after = lastRoundOf(record, by);
    if (last <= after) return next;
    const forgotten = [...next.forgotten, { by, after, last }].slice(-fleetLimits.record_restores);
    return withRound({ ...next, forgotten }, { by, number: last });
  }, record);

export const isForgotten = (record: SiteRecord, { by, number }: RoundId): boolean =>
  number > lastRoundOf(record, by) ||
  record.forgotten.some((range) => range.by === by && range.after < number && number <= range.last);
