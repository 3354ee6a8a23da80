/** Raft's log, as a quorum group has it: the journal, divided into entries by notes (quorum rules 1 and 2). */
import { assert, rethrowBug } from '../base/assert.ts';
import { groupLimits } from '../base/group-limits.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { Seal } from '../replication/commit/commit-cycle.ts';
import type { DurablePoint } from '../replication/commit/durable-state.ts';
import type { JournalEntry } from '../replication/commit/journal-entry.ts';
import { encodeFrame, FrameKind } from '../replication/log/frame.ts';
import type { LogUpdate } from '../replication/log/log-update.ts';
import type { Vector } from '../replication/log/vector.ts';
import type { Replica } from '../replication/replica.ts';
import { ENTRY_NOTE, encodeEntryNote, type EntryNote } from './entry-notes.ts';
import { NO_ENTRY, NO_LINEAGE, termEnds, type EntryId, type Lineage } from './lineage.ts';

/** A group commit of the primary that has changed something which followers copy. */
export interface Entry {
  readonly index: number;
  readonly revision: number;
  readonly compacted: number;
  readonly vector: Vector;
  readonly lineage: Lineage;
}

/** @param frame encodes the entry's records, only in this turn; null if followers must fetch them */
export type EntryListener = (entry: Entry, frame: () => Uint8Array | null) => void;

interface Leading {
  readonly term: number;
  readonly listener: EntryListener;
  /** The state after the last entry. */
  point: DurablePoint;
  compacted: number;
  /** The next group commit is the last that can be an entry. */
  isEnding: boolean;
}

export class Entries {
  /** Set at the primary while no quorum has room for writes that add data (quorum rule 9). */
  isShortOfSpace = false;
  readonly #replica: Replica;
  readonly #keyspace: Keyspace;
  #lineage = NO_LINEAGE;
  #last = NO_ENTRY;
  #openTerm: number | null = null;
  #leading: Leading | null = null;

  constructor(replica: Replica, keyspace: Keyspace) {
    this.#replica = replica;
    this.#keyspace = keyspace;
  }

  /** Whether the replica is in a quorum group. */
  get isUsed(): boolean {
    return this.#replica.settlement.isUsed;
  }

  get lineage(): Lineage {
    return this.#lineage;
  }

  /** The last entry that is complete here. It may not be durable yet. */
  get last(): EntryId {
    return this.#last;
  }

  /** The term from which a part of a further entry is here; null if none is. */
  get openTerm(): number | null {
    return this.#openTerm;
  }

  get termEnds(): EntryId[] {
    return termEnds(this.#lineage.terms, this.#last.index);
  }

  /** How many of the entries here are known to be committed. */
  get settledIndex(): number {
    return Math.min(this.#replica.settlement.index, this.#last.index);
  }

  get settledRevision(): number {
    return this.#replica.settlement.revision;
  }

  /** Whether the last change of the voters is committed. */
  get isSteady(): boolean {
    return this.#lineage.changedAt <= this.settledIndex;
  }

  /** Whether a further group commit can still become an entry of this replica's term. */
  get isLeading(): boolean {
    return this.#leading !== null;
  }

  /** The entry with this index is committed, and has this revision. */
  commit(index: number, revision: number): void {
    this.#replica.settlement.commit(index, revision);
  }

  /** Begins a generation. @param lineage null for a merging group */
  reset(lineage: Lineage | null): void {
    assert(this.#leading === null, 'a primary resigns before the generation changes');
    // What an earlier generation has not settled stays hidden, because the new primary may have another history.
    const shown = Math.min(this.settledRevision, this.#replica.currentRevision);
    this.write({ kind: 'reset', revision: lineage === null ? Infinity : shown });
    if (lineage !== null) this.write({ kind: 'lineage', lineage });
  }

  // ---- at the primary

  /** From now on, group commits are entries of this term. The first is its fence. */
  lead(term: number, voters: Lineage['voters'], listener: EntryListener): void {
    assert(this.#leading === null && this.#openTerm === null, 'a primary begins after a complete entry');
    const { terms } = this.#lineage;
    const first = this.#last.index + 1;
    const committed = terms.findLastIndex((start) => start.first <= this.settledIndex);
    const kept = terms.slice(Math.max(0, Math.min(committed, terms.length - groupLimits.terms)));
    const point = this.#replica.durable.capture();
    this.#leading = { term, listener, point, compacted: this.#keyspace.compactedRevision, isEnding: false };
    this.#replica.sealer = (durable, updates) => this.#seal(durable, updates);
    this.amend({ terms: [...kept, { term, first }], voters });
  }

  /** The change takes effect at once, and is a part of the next entry. */
  amend(change: Partial<Lineage>): void {
    assert(this.#leading?.isEnding === false, 'only the primary changes the voters');
    this.write({
      kind: 'lineage',
      lineage: { ...this.#lineage, ...change, changedAt: this.#last.index + 1 },
    });
  }

  /** What is applied becomes the last entry of the term. The caller must cause a group commit. */
  stopLeading(): void {
    if (this.#leading !== null) this.#leading.isEnding = true;
  }

  // ---- at a follower

  /** Call it before anything of the primary is applied. */
  begin(term: number): void {
    if (this.#openTerm === null) this.write({ kind: 'begin', term });
  }

  /** The state is exactly that of this entry. */
  end(id: EntryId, lineage: Lineage): void {
    this.begin(id.term);
    const { changedAt, terms } = this.#lineage;
    if (lineage.changedAt !== changedAt || terms.at(-1)?.term !== id.term)
      this.write({ kind: 'lineage', lineage });
    this.write(this.#endNote(id));
  }

  // ---- the journal

  write(note: EntryNote): void {
    this.#replica.note(ENTRY_NOTE, encodeEntryNote(note)).catch(rethrowBug);
  }

  /** The state for a checkpoint, which is written only when all of it is settled. */
  encode(): Uint8Array[] {
    const revision = this.#replica.currentRevision;
    const notes: EntryNote[] = [
      { kind: 'reset', revision },
      { kind: 'lineage', lineage: this.#lineage },
      { kind: 'end', ...this.#last, settledIndex: this.#last.index, settledRevision: revision },
    ];
    return this.isUsed ? notes.map(encodeEntryNote) : [];
  }

  /** Has the same effect when the note is written and when it is replayed. */
  apply(note: EntryNote): void {
    const { settlement } = this.#replica;
    switch (note.kind) {
      case 'begin':
        this.#openTerm = note.term;
        settlement.needs = Infinity;
        return;
      case 'end':
        this.#openTerm = null;
        this.#last = { term: note.term, index: note.index };
        settlement.needs = note.index;
        return settlement.commit(note.settledIndex, note.settledRevision);
      case 'lineage':
        this.#lineage = note.lineage;
        return;
      case 'reset':
        [this.#lineage, this.#last, this.#openTerm] = [NO_LINEAGE, NO_ENTRY, null];
        return settlement.reset(note.revision);
      case 'disown':
        return this.#replica.disownFormerLogs();
      // tails.ts has acted on it.
      case 'discard':
    }
  }

  #endNote({ term, index }: EntryId): EntryNote {
    const settledIndex = Math.min(this.#replica.settlement.index, index);
    return { kind: 'end', term, index, settledIndex, settledRevision: this.settledRevision };
  }

  #seal(point: DurablePoint, updates: readonly LogUpdate[] | null): Seal | null {
    const leading = this.#leading!;
    const { term, listener, point: before } = leading;
    const [lineage, compacted] = [this.#lineage, this.#keyspace.compactedRevision];
    const index = this.#last.index + 1;
    if (leading.isEnding) this.#replica.sealer = this.#leading = null;
    const hasChanged =
      point.sequence !== before.sequence ||
      point.revision !== before.revision ||
      compacted !== leading.compacted ||
      lineage.changedAt === index;
    // Votes and other notes alone make no entry, or an idle primary that is deposed would have to discard them.
    if (!hasChanged) return null;
    Object.assign(leading, { point, compacted });
    const end = this.#endNote({ term, index });
    this.apply(end);
    const entry = { index, revision: point.revision, compacted, vector: point.vector, lineage };
    return {
      before: asJournalEntry({ kind: 'begin', term }),
      after: asJournalEntry(end),
      durable: () => listener(entry, () => this.#frameOf(updates, before.vector, point)),
    };
  }

  #frameOf(updates: readonly LogUpdate[] | null, before: Vector, point: DurablePoint): Uint8Array | null {
    if (updates === null || updates.length === 0) return null;
    if (updates.reduce((sum, { update }) => sum + update.length, 0) > groupLimits.entry_frame_bytes)
      return null;
    return encodeFrame({
      kind: FrameKind.antiEntropy,
      sender: this.#replica.log,
      dependencies: before,
      updates,
      newestRetirement: point.newestRetirement,
      retired: new Map(),
      digests: new Map(),
      reports: [],
    });
  }
}

const asJournalEntry = (note: EntryNote): JournalEntry => ({
  kind: 'note',
  name: ENTRY_NOTE,
  body: encodeEntryNote(note),
});
