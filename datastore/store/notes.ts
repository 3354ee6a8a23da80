/**
 * Small state of other modules that the journal keeps, such as the membership and lease checkpoints. Only the
 * latest body of each name counts. It is also kept in memory here, so that it can be put into a
 * checkpoint without asking those modules.
 */
import { Reader, Writer } from '../base/bytes.ts';

interface NoteLog {
  note(name: string, body: Uint8Array): Promise<void>;
  onNote(name: string, handler: (body: Uint8Array) => void): void;
}

/** All names. A journal may hold a note of any of them. */
export const noteNames = [
  'lease',
  'readiness',
  'membership',
  'compaction',
  'clock',
  'forced',
  'evictions',
  'salvage',
  'local-keys',
  'unsent',
] as const;
export type NoteName = (typeof noteNames)[number];

/** A note as a chunk of a checkpoint. */
const encodeNote = (name: string, body: Uint8Array): Uint8Array =>
  new Writer(body.length + name.length + 16).utf8(name).bytes(body).take();

export class Notes {
  readonly #replica: NoteLog;
  readonly #latest = new Map<string, Uint8Array>();
  readonly #listeners = new Map<string, (body: Uint8Array) => void>();

  constructor(replica: NoteLog) {
    this.#replica = replica;
    for (const name of noteNames) replica.onNote(name, (body) => this.#noted(name, body));
  }

  /** Replaces the body of a name. Resolves when that is durable. */
  put(name: NoteName, body: Uint8Array): Promise<void> {
    return this.#replica.note(name, body);
  }

  get(name: NoteName): Uint8Array | undefined {
    return this.#latest.get(name);
  }

  /** Called at each `put`, and at once if there is a body already. */
  on(name: NoteName, listener: (body: Uint8Array) => void): void {
    this.#listeners.set(name, listener);
    const body = this.#latest.get(name);
    if (body !== undefined) listener(body);
  }

  encode(): Uint8Array[] {
    return [...this.#latest].map(([name, body]) => encodeNote(name, body));
  }

  /** For a new data directory. */
  restore(name: NoteName, body: Uint8Array): void {
    this.#noted(name, body);
  }

  load(chunk: Uint8Array): void {
    const reader = new Reader(chunk);
    const name = reader.utf8();
    this.#noted(name, reader.bytes());
  }

  #noted(name: string, body: Uint8Array): void {
    // Copied, because at a replay it is a view of a large buffer.
    this.#latest.set(name, new Uint8Array(body));
    this.#listeners.get(name)?.(body);
  }
}
