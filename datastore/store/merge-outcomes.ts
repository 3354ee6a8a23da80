/**
 * Keeps the outcomes of merges in the journal (kv/keyspace/merge-outcome.ts). Each is a note that precedes
 * the entry of its record:
 *
 *     varuint  log and Lamport counter of the record; index of the write
 *     u8       0 no change, 1 a sibling, 2 a value, 3 a deletion; plus 4 if it replaces another object,
 *              plus 8 if it is an amendment (heal/healer.ts)
 *              of a sibling: varuint log and Lamport counter; of a value: i64 lease, bytes
 *
 * The entry of a sync batch follows much later, or after a crash never. So an empty note discards
 * those that still wait for their record. Of several notes for one write, the last one counts.
 */
import { rethrowBug } from '../base/assert.ts';
import { Reader, Writer } from '../base/bytes.ts';
import type { Amended, MergeOutcome, OutcomeJournal } from '../kv/keyspace/merge-outcome.ts';
import type { RecordWrite } from '../replication/types.ts';

/** The name of the notes. */
export const MERGE_OUTCOME = 'merge-outcome';

const Kind = { unchanged: 0, sibling: 1, value: 2, deletion: 3 } as const;
const REPLACES = 4;
const AMENDMENT = 8;

/** @param value the end of the body. Its version leaves memory when the note is durable */
type AppendNote = (body: Uint8Array, value?: Uint8Array) => Promise<void>;

export class MergeOutcomes implements OutcomeJournal {
  isReplaying = true;
  /** Whether the replay has merged siblings again, because an earlier release had not kept the outcome. */
  wereMissing = false;
  readonly #note: AppendNote;
  readonly #waiting = new Map<string, Uint8Array>();
  /** The Lamport counters of the records that amendments wait for, so that others need no search. */
  readonly #amended = new Set<number>();

  constructor(note: AppendNote) {
    this.#note = note;
  }

  outcomeOf(write: RecordWrite, decide: () => MergeOutcome): MergeOutcome {
    const id = idOf(write);
    if (!this.isReplaying) {
      const outcome = decide();
      const value = outcome !== null && 'value' in outcome.source ? outcome.source.value : null;
      this.#append(encodeOutcome(id, outcome), value);
      return outcome;
    }
    const body = this.#waiting.get(id.join());
    if (body !== undefined && this.#waiting.delete(id.join())) return decodeOutcome(body);
    this.wereMissing = true;
    return decide();
  }

  amendmentOf(write: RecordWrite, decide: () => Amended): Amended {
    if (!this.isReplaying) {
      const value = decide();
      if (value !== undefined)
        this.#append(
          encodeOutcome(idOf(write), { source: { value, lease: 0n }, replaces: false }, AMENDMENT),
          value,
        );
      return value;
    }
    if (!this.#amended.has(write.record.lamport)) return undefined;
    const id = idOf(write).join();
    const body = this.#waiting.get(id);
    if (body === undefined || !isAmendment(body)) return undefined;
    this.#waiting.delete(id);
    const { source } = decodeOutcome(body)!;
    return 'value' in source ? source.value : undefined;
  }

  /** Takes a note of the journal or of an old snapshot. */
  load(body: Uint8Array): void {
    if (!this.isReplaying) return;
    if (body.length === 0) return this.#waiting.clear();
    const id = readId(new Reader(body));
    this.#waiting.set(id.join(), new Uint8Array(body));
    if (isAmendment(body)) this.#amended.add(id[1]!);
  }

  /** Call it when the replica has started. */
  recovered(): void {
    this.isReplaying = false;
    if (this.#waiting.size > 0) this.#append(new Uint8Array(0));
    this.#waiting.clear();
    this.#amended.clear();
  }

  #append(body: Uint8Array, value: Uint8Array | null = null): void {
    // It rejects if the journal has failed, which ends the process.
    this.#note(body, value ?? undefined).catch(rethrowBug);
  }
}

const idOf = ({ record, id }: RecordWrite): number[] => [
  record.log,
  record.lamport,
  record.writes.findIndex((write) => write.id === id),
];

function isAmendment(body: Uint8Array): boolean {
  const r = new Reader(body);
  readId(r);
  return (r.u8() & AMENDMENT) !== 0;
}

const readId = (r: Reader): number[] => [r.varuint(), r.varuint(), r.varuint()];

function encodeOutcome(id: readonly number[], outcome: MergeOutcome, amendment = 0): Uint8Array {
  const w = new Writer();
  for (const part of id) w.varuint(part);
  if (outcome === null) return w.u8(Kind.unchanged).view();
  const { source } = outcome;
  const flags = (outcome.replaces ? REPLACES : 0) | amendment;
  if ('sibling' in source)
    w.u8(Kind.sibling | flags)
      .varuint(source.sibling.log)
      .varuint(source.sibling.lamport);
  else if (source.value === null) w.u8(Kind.deletion | flags);
  else
    w.u8(Kind.value | flags)
      .i64(source.lease)
      .bytes(source.value);
  return w.view();
}

function decodeOutcome(body: Uint8Array): MergeOutcome {
  const r = new Reader(body);
  readId(r);
  const flags = r.u8();
  const replaces = (flags & REPLACES) !== 0;
  switch (flags & ~(REPLACES | AMENDMENT)) {
    case Kind.sibling:
      return { source: { sibling: { log: r.varuint(), lamport: r.varuint() } }, replaces };
    case Kind.value:
      return { source: { lease: r.i64(), value: r.bytes() }, replaces };
    case Kind.deletion:
      return { source: { value: null, lease: 0n }, replaces };
    default:
      return null;
  }
}
