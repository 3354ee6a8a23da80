/**
 * Encodes a log in pieces while it continues to change. Each piece is a V1 update with a contiguous range of
 * structs. At the end come all deletions, including those made during the walk. Together they correspond to
 * what `Y.encodeStateAsUpdate` would return at the end, if the document had kept its records.
 *
 * The document has only their places (log-doc.ts), so the walk puts them back from the disk. The frame of
 * each update is written here, in Yjs's V1 format (clients, structs, client, clock, structs, delete set), and
 * each struct writes itself.
 */
import * as encoding from 'lib0/encoding';
import * as Y from 'yjs';
import { encodedBytes, encoderFor } from '../../base/encoder.ts';
import type { ClockRange } from '../../disk/tables/types.ts';
import { contentOf, mergeRanges, type Struct } from './items.ts';
import type { LogContents } from './log-contents.ts';

/** Below the peer's clock, one call skips this many runs of structs. */
const SKIPPED_RUNS = 2_048;
/** Approximate size of an encoded struct without its content. */
const STRUCT_BYTES = 24;

export interface LogPiece {
  readonly fromClock: number;
  readonly toClock: number;
  /** null if the peer has this range already. */
  readonly update: Uint8Array | null;
}

export interface WalkedLog {
  readonly client: number;
  readonly contents: LogContents;
  /** All structs of the document, in the order of their clocks. */
  structs(): Struct[];
  /** The walks that are under way. */
  readonly walks: Set<LogWalk>;
}

const sizeOf = (struct: Struct): number => STRUCT_BYTES + (contentOf(struct)?.length ?? 0);

/** The item at one of the clocks that Yjs has joined into `run`. */
function itemIn(run: Y.Item, clock: number, content: Y.Item['content']): Y.Item {
  const { id, rightOrigin, parent, parentSub } = run;
  const origin = clock === id.clock ? run.origin : Y.createID(id.client, clock - 1);
  return new Y.Item(
    Y.createID(id.client, clock),
    null,
    origin,
    null,
    rightOrigin,
    parent,
    parentSub,
    content,
  );
}

export class LogWalk {
  readonly #log: WalkedLog;
  /** The peer has all structs below this clock. */
  readonly #from: number;
  #at = 0;
  /** Deleted ranges that the walk has met, and those deleted since it began. */
  readonly #deleted: ClockRange[] = [];

  constructor(log: WalkedLog, from: number) {
    this.#log = log;
    this.#from = from;
    log.walks.add(this);
  }

  get atEnd(): boolean {
    const last = this.#log.structs().at(-1);
    return last === undefined || this.#at >= last.id.clock + last.length;
  }

  /**
   * Encodes the next piece of about `bytes` bytes, but at least one struct unless the walk is at the end.
   * @param hasTime ends the piece early: each record may take a read of a slow disk
   */
  next(bytes: number, hasTime: () => boolean = () => true): LogPiece {
    const fromClock = this.#at;
    if (fromClock < this.#from || this.atEnd) {
      // Of the structs that the peer has, only the deletions matter.
      for (let runs = 0; runs < SKIPPED_RUNS && this.#at < this.#from; runs++) this.#pass(this.#from);
      return { fromClock, toClock: this.#at, update: null };
    }
    const structs: Struct[] = [];
    for (
      let size = 0;
      size < bytes && !this.atEnd && (size === 0 || hasTime());
      size += sizeOf(structs.at(-1)!)
    )
      structs.push(this.#take());
    return { fromClock, toClock: this.#at, update: encodeUpdate(this.#log.client, fromClock, structs, []) };
  }

  /** All deletions so far, as an update without structs. */
  deletions(): Uint8Array {
    return encodeDeletions(this.#log.client, mergeRanges(this.#deleted));
  }

  noteDeleted(range: ClockRange): void {
    const last = this.#deleted.at(-1);
    if (last === undefined || last.clock + last.len !== range.clock) this.#deleted.push(range);
    else this.#deleted[this.#deleted.length - 1] = { clock: last.clock, len: last.len + range.len };
  }

  close(): void {
    this.#log.walks.delete(this);
  }

  get #struct(): Struct {
    const structs = this.#log.structs();
    return structs[Y.findIndexSS(structs, this.#at)]!;
  }

  /** The next struct as the log's owner has written it, or as far as it is deleted. */
  #take(): Struct {
    const struct = this.#struct;
    const clock = this.#at;
    const segment = this.#log.contents.segmentWith(struct);
    const record = segment?.recordAt(clock) ?? null;
    if (record !== null) return itemIn(struct as Y.Item, this.#at++, new Y.ContentBinary(record.bytes));
    this.#pass(Infinity);
    return segment === undefined
      ? struct
      : itemIn(struct as Y.Item, clock, new Y.ContentDeleted(this.#at - clock));
  }

  /** Moves past the next run of records, or of anything else, but not beyond `limit`. */
  #pass(limit: number): void {
    const struct = this.#struct;
    const clock = this.#at;
    const end = Math.min(limit, struct.id.clock + struct.length);
    const run = this.#log.contents.segmentWith(struct)?.runFrom(clock) ?? null;
    const isRecords = run?.clock === clock;
    this.#at = Math.min(end, isRecords ? clock + run.len : (run?.clock ?? end));
    if (!isRecords && struct.deleted) this.noteDeleted({ clock, len: this.#at - clock });
  }
}

/**
 * A V1 update, as Yjs encodes it. But Yjs copies each record twice, and this function once.
 * @param structs without gaps. The first one contains `fromClock`
 * @param deleted sorted, and without ranges that touch
 * @param ends gets the offset at which each struct ends
 */
export function encodeUpdate(
  client: number,
  fromClock: number,
  structs: readonly Struct[],
  deleted: readonly ClockRange[],
  ends?: number[],
): Uint8Array {
  const size = structs.reduce((sum, struct) => sum + sizeOf(struct), STRUCT_BYTES * (2 + deleted.length));
  const encoder = new Y.UpdateEncoderV1();
  const rest = (encoder.restEncoder = encoderFor(size));
  encoding.writeVarUint(rest, structs.length === 0 ? 0 : 1);
  if (structs.length > 0) {
    encoding.writeVarUint(rest, structs.length);
    encoder.writeClient(client);
    encoding.writeVarUint(rest, fromClock);
    for (const struct of structs) {
      struct.write(encoder, Math.max(0, fromClock - struct.id.clock));
      ends?.push(encoding.length(rest));
    }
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
