/**
 * Discards the entries that a later primary lacks (quorum rule 7). Memory cannot be rolled back, so the replica
 * loads its data directory again. The journal cannot be truncated, because votes lie between the entries, so a
 * note makes every replay skip a range of it. The result is the state of a crash at the beginning of that range.
 */
import { decodeNoteOrIdentity } from '../replication/commit/journal-entry.ts';
import type { Entries } from './entries.ts';
import { decodeEntryNote, ENTRY_NOTE } from './entry-notes.ts';
import type { NoteName } from './notes.ts';
import { GROUP_NOTE, type SharedHistory } from './shared-history.ts';

/** What the next load of the data directory must discard. */
export interface Discard {
  /** The index of the last entry that stays. */
  readonly after: number;
  /** Another member may still hold discarded records of this replica's log, whose stamps must not be used again. */
  readonly startsNewLog: boolean;
}

export class TailError extends Error {
  readonly discard: Discard;

  constructor(discard: Discard) {
    super('the data directory has entries that the primary of the group lacks');
    this.name = 'TailError';
    this.discard = discard;
  }
}

/** What a member has promised, or knows of itself, whichever history it has. */
const KEPT_NOTES: ReadonlySet<string> = new Set<NoteName>([
  'membership',
  'forced',
  'evictions',
  'clock',
  'readiness',
  'local-keys',
]);

export class Tails {
  readonly #history: SharedHistory;
  readonly #kept: Pick<Entries, 'commit'>;
  /** The entries that may still be discarded, each with the place of its first note. */
  readonly #entries: { readonly at: number; index: number }[] = [];
  readonly #ranges: { readonly from: number; readonly to: number }[] = [];
  readonly #after: number;
  #previewed = 0;
  #replayed = 0;
  #hasCutEnd = false;

  /** @param after this replay also discards the entries after this one, as far as they are not settled */
  constructor(history: SharedHistory, kept: Pick<Entries, 'commit'>, after: number) {
    this.#history = history;
    this.#kept = kept;
    this.#after = after;
  }

  /** Whether this replay has discarded something that no note of the journal has. */
  get hasCutEnd(): boolean {
    return this.#hasCutEnd;
  }

  /** Must be shown all of the journal before its replay. */
  preview(bytes: Uint8Array): void {
    const at = this.#previewed++;
    const entry = decodeNoteOrIdentity(bytes);
    if (entry?.kind !== 'note' || entry.name !== ENTRY_NOTE) return;
    const note = decodeEntryNote(entry.body);
    const entries = this.#entries;
    if (note.kind === 'begin') entries.push({ at, index: Infinity });
    else if (note.kind === 'reset') entries.length = 0;
    else if (note.kind === 'discard') this.#cut(note.after, at);
    else if (note.kind === 'end') {
      entries.at(-1)!.index = note.index;
      entries.splice(0, entries.findLastIndex(({ index }) => index <= note.settledIndex) + 1);
    }
  }

  /** Must be asked about all of the journal, in order. */
  skips(bytes: Uint8Array): boolean {
    const at = this.#replayed++;
    if (at === 0) this.#hasCutEnd = this.#cut(this.#after, Infinity);
    if (!this.#ranges.some(({ from, to }) => at >= from && at < to)) return false;
    const entry = decodeNoteOrIdentity(bytes);
    if (entry?.kind !== 'note') return entry === null;
    if (entry.name === GROUP_NOTE) this.#history.loadPromises(entry.body);
    if (entry.name !== ENTRY_NOTE) return !KEPT_NOTES.has(entry.name);
    const note = decodeEntryNote(entry.body);
    // What was committed stays so. `preview` relies on that, and would refuse to discard those entries.
    if (note.kind === 'end') this.#kept.commit(note.settledIndex, note.settledRevision);
    return note.kind !== 'disown';
  }

  /** @returns whether there was something to discard */
  #cut(after: number, to: number): boolean {
    const first = this.#entries.findIndex(({ index }) => index > after);
    if (first >= 0) this.#ranges.push({ from: this.#entries.splice(first)[0]!.at, to });
    return first >= 0;
  }
}
