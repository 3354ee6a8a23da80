/**
 * What a key showed after a write had become one of its siblings. The journal keeps that beside the record,
 * because the program that replays it may have other merge rules, and history must not depend on them.
 */
import type { MergeResult } from '../../merge/heads.ts';
import {
  compareStamps,
  type Key,
  type LogRecord,
  type RecordWrite,
  type Stamp,
} from '../../replication/types.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import type { Siblings } from './siblings.ts';
import type { KeyspaceState } from './state.ts';

/** The next version of a key with siblings. */
export interface MergedVersion {
  /** A sibling as it is, or a value that none has; null for a deletion. */
  readonly source:
    { readonly sibling: Stamp } | { readonly value: Uint8Array | null; readonly lease: bigint };
  /** Whether it is another object than the visible one. */
  readonly replaces: boolean;
}

/** null: the key has not changed. */
export type MergeOutcome = MergedVersion | null;

/** What a key shows instead of a peer's change: a value, or null for a deletion. undefined: the change. */
export type Amended = Uint8Array | null | undefined;

/** @param read what the key would show after the record; it may read the disk */
export type Amend = (key: Key, record: LogRecord, read: () => Uint8Array | null) => Amended;

export interface OutcomeJournal {
  /** True until the journal has been replayed. */
  readonly isReplaying: boolean;
  /** @param decide called unless the journal that is being replayed has the outcome */
  outcomeOf(write: RecordWrite, decide: () => MergeOutcome): MergeOutcome;
  /** @param decide is not called during a replay, because it depends on who could be reached */
  amendmentOf(write: RecordWrite, decide: () => Amended): Amended;
}

/** For a keyspace without a journal. */
export const noOutcomeJournal: OutcomeJournal = {
  isReplaying: false,
  outcomeOf: (_write, decide) => decide(),
  amendmentOf: (_write, decide) => decide(),
};

export function mergedVersion(siblings: Siblings, result: MergeResult, replaces: boolean): MergedVersion {
  const head = siblings.heads[result.from];
  const lease = siblings.leaseOf(result);
  const isSibling = head !== undefined && head.write.lease === lease;
  return { source: isSibling ? { sibling: head.stamp } : { value: result.value, lease }, replaces };
}

export function addMergedVersion(
  state: KeyspaceState,
  entry: KeyEntry,
  siblings: Siblings,
  { source }: MergedVersion,
  revision: number,
): void {
  if (!('sibling' in source)) return state.addComputedVersion(entry, source.value, source.lease, revision);
  // A checkpoint that was made while merging was off has only the highest sibling.
  const { write } =
    siblings.heads.find((head) => compareStamps(head.stamp, source.sibling) === 0) ?? siblings.highest;
  state.addVersion(entry, write, revision);
}
