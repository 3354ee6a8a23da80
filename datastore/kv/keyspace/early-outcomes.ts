/**
 * Decides what the updates in a sync batch will show, while clients still write. It compares the values, asks
 * the rules of the heal, and puts the outcome into the journal. When the batch is applied and writers wait,
 * such an update only changes rows of the tables. New values wait in the journal, and not in memory.
 *
 * This only saves time. An outcome is used if the key then has the expected heads and version, and if the heal
 * confirms it. Otherwise sink.ts decides again, as it does for creations, deletions and replaced objects.
 *
 * From the first outcome until the batch is applied, no record is freed and no checkpoint is made. So the id of
 * a write names it, and a replay finds the notes.
 */
import { limits } from '../../base/limits.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import { hasDifferentUid, sameValue } from '../../merge/heads.ts';
import { isRevived } from '../../merge/terminating.ts';
import type { Key, LogRecord, MergesOfBatch, RecordWrite, Stamp } from '../../replication/types.ts';
import type { ExpectedWrite } from './early-merges.ts';
import { mergedVersion, type Amended, type OutcomeJournal } from './merge-outcome.ts';
import type { SiblingIndex } from './sibling-index.ts';
import type { KeyspaceState } from './state.ts';

/** An update of a peer, as it will probably be applied. */
export interface ExpectedUpdate {
  readonly key: Key;
  readonly record: LogRecord;
  /** The write whose value the key shows before. */
  readonly shown: RecordWrite;
  readonly arrived: Uint8Array;
  /** The values of the siblings, if the key will have any. */
  readonly values: readonly (Uint8Array | null)[];
  /** Whether an earlier write of the key in this batch will be amended. */
  readonly followsAmendment: boolean;
}

/** Takes the place of `Amend` if it returns true. Otherwise it has no effect. */
export type Confirm = (key: Key, record: LogRecord) => boolean;

/** The counterpart of `Amend`. Neither method changes anything. */
export interface EarlyAmender {
  /** Whether a rule looks at this write even if its key has no siblings. */
  looksAt(key: Key, record: LogRecord): boolean;
  /** @returns null if that can only be decided when the update is applied */
  amend(update: ExpectedUpdate): { readonly value: Amended; readonly confirm: Confirm } | null;
}

/** What a key will show. `only-head` is the write itself, for which the journal needs no note. */
interface Version {
  readonly kind: 'only-head' | 'unchanged' | 'sibling' | 'computed';
  /** The id of the write that has the value. */
  readonly write: number;
  readonly isAmended: boolean;
}

interface Outcome {
  /** What it was computed from. */
  readonly basis: string;
  readonly version: Version;
  readonly confirm: Confirm | undefined;
}

const nameOf = ({ log, lamport }: Stamp): string => [log, lamport].join();

export class EarlyOutcomes implements MergesOfBatch {
  /** Set by heal/healer.ts. */
  amender: EarlyAmender | null = null;
  readonly #state: KeyspaceState;
  readonly #index: SiblingIndex;
  readonly #journal: OutcomeJournal;
  /** By stamp, like the notes of the journal, of which the last one counts. */
  readonly #outcomes = new Map<string, Outcome>();

  constructor(state: KeyspaceState, index: SiblingIndex, journal: OutcomeJournal) {
    this.#state = state;
    this.#index = index;
    this.#journal = journal;
  }

  prepare(arriving: Iterable<LogRecord>): Generator<void, number> {
    const { storage, keys } = this.#state;
    /** By the id of a key: its version after the records so far; null if that is not known. */
    const versions = new Map<number, Version | null>();
    return this.#index.early.prepare(arriving, storage, (expected) => {
      const { write, heads } = expected;
      if (this.#state.isFollowing) return;
      if (heads.length === 1 && this.amender?.looksAt(write.key, write.record) !== true) return;
      const before = versions.get(write.keyId);
      if (before === null || versions.size >= limits.early_outcomes) return;
      const shown = before === undefined ? keys.of(write).live?.write : storage.write(before.write);
      const version = shown && this.#expect(expected, shown, before?.isAmended === true);
      versions.set(write.keyId, version ?? null);
    });
  }

  /**
   * Uses the outcome for a write that has just become a head, and adds its version unless that is `only-head`.
   * @returns null if there is none that still holds
   */
  use(entry: KeyEntry, write: RecordWrite, revision: number): Version['kind'] | null {
    if (this.#outcomes.size === 0) return null;
    const name = nameOf(write.record);
    const outcome = this.#outcomes.get(name);
    if (outcome === undefined) return null;
    const heads = this.#index.get(write.key)?.heads.map((head) => head.write) ?? [write];
    const { basis, version, confirm } = outcome;
    if (basis !== this.#basisOf(heads, entry.live?.write) || confirm?.(write.key, write.record) === false) {
      this.#discard(write, outcome);
      return null;
    }
    this.#outcomes.delete(name);
    const { kind } = version;
    const source = this.#state.storage.write(version.write);
    if (kind === 'computed') source.record.originRevision = revision;
    if (kind === 'computed' || kind === 'sibling') this.#state.addVersion(entry, source, revision);
    this.#release(version);
    return kind;
  }

  clear(): void {
    for (const { version } of this.#outcomes.values()) this.#release(version);
    this.#outcomes.clear();
    this.#index.early.clear();
  }

  #basisOf(heads: readonly RecordWrite[], shown: RecordWrite | undefined): string {
    return [this.#index.merger.conditions, shown?.id, ...heads.map(({ id }) => id)].join();
  }

  /** Finds the outcome of a write, unless an earlier round has. @returns null if it is left to sink.ts */
  #expect(expected: ExpectedWrite, shown: RecordWrite, followsAmendment: boolean): Version | null {
    const { write, heads, merge } = expected;
    const { key, record } = write;
    // kube-apiserver writes one key at a time.
    if (record.writeCount > 1 || write.valueLength < 0) return null;
    const basis = this.#basisOf(heads, shown);
    const earlier = this.#outcomes.get(nameOf(record));
    if (earlier?.basis === basis) return earlier.version;
    if (earlier !== undefined) this.#discard(write, earlier);
    if (this.#outcomes.size >= limits.early_outcomes) return null;

    const { value: arrived, values } = merge?.result ?? { value: write.value, values: [] };
    if (arrived === null) return null;
    if (merge && (hasDifferentUid(shown.value, merge.result, null) || isRevived(shown.value, arrived)))
      return null;
    const amendment = this.amender?.amend({ key, record, shown, arrived, values, followsAmendment });
    if (amendment === null) return null;
    const amended = amendment?.value;
    if (amended === null) return null;
    const version =
      amended === undefined ? this.#noteMerge(expected, shown) : this.#noteAmendment(write, shown, amended);
    this.#outcomes.set(nameOf(record), { basis, version, confirm: amendment?.confirm });
    return version;
  }

  #noteAmendment(write: RecordWrite, shown: RecordWrite, value: Uint8Array): Version {
    const isShown = sameValue(value, shown.value);
    this.#journal.amendmentOf(write, () => value);
    if (isShown) return { kind: 'unchanged', write: shown.id, isAmended: true };
    const { id } = this.#state.holdComputed(write.key, value, write.lease);
    return { kind: 'computed', write: id, isAmended: true };
  }

  #noteMerge({ write, heads, merge }: ExpectedWrite, shown: RecordWrite): Version {
    if (merge === null) return { kind: 'only-head', write: write.id, isAmended: false };
    const { siblings, result } = merge;
    const isShown = shown.lease === siblings.leaseOf(result) && sameValue(shown.value, result.value);
    const outcome = this.#journal.outcomeOf(write, () =>
      isShown ? null : mergedVersion(siblings, result, false),
    );
    if (outcome === null) return { kind: 'unchanged', write: shown.id, isAmended: false };
    if ('sibling' in outcome.source)
      return { kind: 'sibling', write: heads[result.from]!.id, isAmended: false };
    const { id } = this.#state.holdComputed(write.key, outcome.source.value, outcome.source.lease);
    return { kind: 'computed', write: id, isAmended: false };
  }

  #discard(write: RecordWrite, { version }: Outcome): void {
    this.#outcomes.delete(nameOf(write.record));
    this.#release(version);
    // An only head that is not amended gets no further note, so a replay would find the amendment.
    if (version.isAmended) this.#journal.outcomeOf(write, () => null);
  }

  #release({ kind, write }: Version): void {
    if (kind === 'computed') this.#state.storage.write(write).record.release();
  }
}
