/**
 * The notes that divide the journal of a quorum group's member into entries. A body is a byte for the kind, and:
 *
 *     0 begin     varuint term             what follows comes from the primary of this term
 *     1 end       varuint term, index      the state is exactly that of this entry,
 *                 varuint index, revision  and this much was known to be committed
 *     2 lineage   JSON
 *     3 reset     u8 1 in a quorum group, varuint revision    a new generation: all that precedes is settled
 *     4 discard   varuint index            the journal is void from the first entry after this one up to here
 *     5 disown                             others may hold more of this disk's former logs
 */
import { MalformedError, Reader, Writer } from '../base/bytes.ts';
import type { EntryId, Lineage } from './lineage.ts';

export const ENTRY_NOTE = 'entry';

export type EntryNote =
  | { readonly kind: 'begin'; readonly term: number }
  | ({ readonly kind: 'end'; readonly settledIndex: number; readonly settledRevision: number } & EntryId)
  | { readonly kind: 'lineage'; readonly lineage: Lineage }
  /** `revision` is Infinity outside a quorum group. */
  | { readonly kind: 'reset'; readonly revision: number }
  | { readonly kind: 'discard'; readonly after: number }
  | { readonly kind: 'disown' };

const KINDS = ['begin', 'end', 'lineage', 'reset', 'discard', 'disown'] as const;

export function encodeEntryNote(note: EntryNote): Uint8Array {
  const w = Writer.shortLived(40).u8(KINDS.indexOf(note.kind));
  switch (note.kind) {
    case 'begin':
      return w.varuint(note.term).view();
    case 'end':
      w.varuint(note.term).varuint(note.index);
      return w.varuint(note.settledIndex).varuint(note.settledRevision).view();
    case 'lineage':
      return w.utf8(JSON.stringify(note.lineage)).view();
    case 'reset':
      return (note.revision === Infinity ? w.u8(0) : w.u8(1).varuint(note.revision)).view();
    case 'discard':
      return w.varuint(note.after).view();
    case 'disown':
      return w.view();
  }
}

/** @throws MalformedError */
export function decodeEntryNote(body: Uint8Array): EntryNote {
  const r = new Reader(body);
  const kind = KINDS[r.u8()];
  switch (kind) {
    case 'begin':
      return { kind, term: r.varuint() };
    case 'end': {
      const [term, index] = [r.varuint(), r.varuint()];
      return { kind, term, index, settledIndex: r.varuint(), settledRevision: r.varuint() };
    }
    case 'lineage':
      return { kind, lineage: JSON.parse(r.utf8()) as Lineage };
    case 'reset':
      return { kind, revision: r.u8() === 0 ? Infinity : r.varuint() };
    case 'discard':
      return { kind, after: r.varuint() };
    case 'disown':
      return { kind };
    default:
      throw new MalformedError('note of an entry of an unknown kind');
  }
}
