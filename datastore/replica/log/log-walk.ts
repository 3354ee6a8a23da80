/**
 * Encodes a log document in pieces while it continues to change. Each piece is a V1 update with a contiguous
 * range of structs. At the end come all deletions, including those made during the walk. Together they
 * correspond to what `Y.encodeStateAsUpdate` would return at the end.
 *
 * Yjs itself can only encode everything from a clock on, with all deletions, in one call that blocks for as
 * long as the document is large. So the frame of each update is written here, in Yjs's V1 format (clients,
 * structs, client, clock, structs, delete set), and each struct writes itself.
 */
import * as encoding from 'lib0/encoding';
import * as Y from 'yjs';
import { encodedBytes, encoderFor } from '../../base/encoder.ts';
import type { ClockRange, Struct } from './items.ts';

/** Below the peer's clock, one call skips this many structs. */
const SKIP_STRUCTS = 8_192;
/** Approximate size of an encoded struct without its content. */
const STRUCT_BYTES = 24;

export interface LogPiece {
  readonly fromClock: number;
  readonly toClock: number;
  /** null if the peer has this range already. */
  readonly update: Uint8Array | null;
}

const sizeOf = (struct: Struct): number =>
  STRUCT_BYTES +
  (struct instanceof Y.Item && struct.content instanceof Y.ContentBinary ? struct.content.content.length : 0);

export class LogWalk {
  readonly #doc: Y.Doc;
  readonly #client: number;
  /** The peer has all structs below this clock. */
  readonly #from: number;
  #at = 0;
  /** Deleted ranges that the walk has met, and those deleted since it began. */
  readonly #deleted: ClockRange[] = [];
  readonly #onTransaction: (transaction: Y.Transaction) => void;

  constructor(doc: Y.Doc, client: number, from: number) {
    this.#doc = doc;
    this.#client = client;
    this.#from = from;
    this.#onTransaction = ({ deleteSet }) => {
      for (const { clock, len } of deleteSet.clients.get(client) ?? []) this.#deleted.push({ clock, len });
    };
    doc.on('afterTransaction', this.#onTransaction);
  }

  get atEnd(): boolean {
    return this.#at >= Y.getState(this.#doc.store, this.#client);
  }

  /** Encodes the next piece of about `bytes` bytes, but at least one struct unless the walk is at the end. */
  next(bytes: number): LogPiece {
    const structs = (this.#doc.store.clients.get(this.#client) ?? []) as Struct[];
    const fromClock = this.#at;
    if (this.atEnd) return { fromClock, toClock: fromClock, update: null };
    const first = Y.findIndexSS(structs, fromClock);
    if (fromClock < this.#from) return this.#skip(structs, first);
    let end = first;
    let size = 0;
    for (; end < structs.length && size < bytes; end++) {
      size += sizeOf(structs[end]!);
      this.#noteIfDeleted(structs[end]!);
    }
    const last = structs[end - 1]!;
    this.#at = last.id.clock + last.length;
    const update = encodeUpdate(this.#client, fromClock, structs.slice(first, end), []);
    return { fromClock, toClock: this.#at, update };
  }

  /** All deletions so far, as an update without structs. */
  deletions(): Uint8Array {
    return encodeDeletions(this.#client, mergeRanges(this.#deleted));
  }

  close(): void {
    this.#doc.off('afterTransaction', this.#onTransaction);
  }

  /** Of the structs that the peer has, only the deletions matter. */
  #skip(structs: readonly Struct[], first: number): LogPiece {
    const fromClock = this.#at;
    for (let i = first; i < structs.length && i < first + SKIP_STRUCTS && this.#at < this.#from; i++) {
      const struct = structs[i]!;
      this.#noteIfDeleted(struct);
      this.#at = Math.min(struct.id.clock + struct.length, this.#from);
    }
    return { fromClock, toClock: this.#at, update: null };
  }

  #noteIfDeleted(struct: Struct): void {
    if (!struct.deleted) return;
    const { clock } = struct.id;
    const last = this.#deleted.at(-1);
    if (last !== undefined && last.clock + last.len === clock)
      this.#deleted[this.#deleted.length - 1] = { clock: last.clock, len: last.len + struct.length };
    else this.#deleted.push({ clock, len: struct.length });
  }
}

/**
 * A V1 update, as Yjs encodes it. But Yjs copies each record twice, and this function once.
 * @param structs without gaps. The first one contains `fromClock`
 * @param deleted sorted, and without ranges that touch
 */
export function encodeUpdate(
  client: number,
  fromClock: number,
  structs: readonly Struct[],
  deleted: readonly ClockRange[],
): Uint8Array {
  const size = structs.reduce((sum, struct) => sum + sizeOf(struct), STRUCT_BYTES * (2 + deleted.length));
  const encoder = new Y.UpdateEncoderV1();
  const rest = (encoder.restEncoder = encoderFor(size));
  encoding.writeVarUint(rest, structs.length === 0 ? 0 : 1);
  if (structs.length > 0) {
    encoding.writeVarUint(rest, structs.length);
    encoder.writeClient(client);
    encoding.writeVarUint(rest, fromClock);
    for (const struct of structs) struct.write(encoder, Math.max(0, fromClock - struct.id.clock));
  }
  encoding.writeVarUint(rest, deleted.length === 0 ? 0 : 1);
  if (deleted.length > 0) {
    encoding.writeVarUint(rest, client);
    encoding.writeVarUint(rest, deleted.length);
    for (const { clock, len } of deleted) {
      encoding.writeVarUint(rest, clock);
      encoding.writeVarUint(rest, len);
    }
  }
  return encodedBytes(rest);
}

/** A V1 update that contains only deletions. */
export const encodeDeletions = (client: number, ranges: readonly ClockRange[]): Uint8Array =>
  encodeUpdate(client, 0, [], ranges);

/**
 * Splits the deletions of an update into updates that cover at most `clocks` clocks each. The highest clocks
 * come first: the records in a segment are then deleted before the segment, and no single deletion removes a
 * whole group.
 */
export function* cutDeletions(
  client: number,
  update: Uint8Array,
  clocks: number,
): IterableIterator<Uint8Array> {
  const ranges = mergeRanges(Y.decodeUpdate(update).ds.clients.get(client) ?? []);
  let part: ClockRange[] = [];
  let taken = 0;
  for (const { clock, len } of ranges.reverse()) {
    for (let end = clock + len; end > clock;) {
      const take = Math.min(end - clock, clocks - taken);
      end -= take;
      part.unshift({ clock: end, len: take });
      taken += take;
      if (taken < clocks) continue;
      yield encodeDeletions(client, part);
      part = [];
      taken = 0;
    }
  }
  if (part.length > 0) yield encodeDeletions(client, part);
}

/** Sorts ranges and joins those that touch or overlap. */
function mergeRanges(ranges: readonly ClockRange[]): ClockRange[] {
  const out: { clock: number; len: number }[] = [];
  for (const { clock, len } of [...ranges].sort((a, b) => a.clock - b.clock)) {
    const last = out.at(-1);
    if (last !== undefined && last.clock + last.len >= clock)
      last.len = Math.max(last.len, clock + len - last.clock);
    else out.push({ clock, len });
  }
  return out;
}
