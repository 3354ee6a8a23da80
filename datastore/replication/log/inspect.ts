import * as Y from 'yjs';
import { MalformedError } from '../../base/bytes.ts';
import type { ClockRange, ParsedRecord } from '../../disk/tables/types.ts';
import { MARKER } from './doc-changes.ts';
import { contentOf, ViewDecoder, type Struct } from './items.ts';
import { ROOT, type LogDoc } from './log-doc.ts';
import type { LogUpdate } from './log-update.ts';
import { decodeRecord, parseRecord } from './record.ts';
import { incarnationOf, logName } from '../types.ts';

/** Finds a struct by its clock; undefined: it is not here yet. */
type Lookup = (clock: number) => Struct | Y.Skip | undefined;

/**
 * Whether an item refers only to earlier structs of its own log. Yjs would keep it until the others arrive.
 */
function refersBack({ id, origin, rightOrigin, parent }: Y.Item): boolean {
  return [origin, rightOrigin, parent].every(
    (other) => !(other instanceof Y.ID) || (other.client === id.client && other.clock < id.clock),
  );
}

/**
 * Whether an item is in the right place of a log: groups in the root, segments and markers in a group,
 * records in a segment. Yjs accepts any item anywhere.
 */
function isInPlace(item: Y.Item, find: Lookup): boolean {
  const { content, parentSub } = item;
  const parent: unknown = item.parent;
  if (content instanceof Y.ContentDeleted) return true;
  // Yjs omits the parent and the key if the item has a neighbour, which it shares them with.
  const neighbour = item.origin ?? item.rightOrigin;
  if (parent === null && neighbour !== null) {
    const other = find(neighbour.clock);
    // The records in a document look deleted.
    if (other instanceof Y.Item && other.parent instanceof Y.Array) return content instanceof Y.ContentBinary;
    return !(other instanceof Y.Item) || other.deleted || isSameKind(other.content, content);
  }
  if (content instanceof Y.ContentType) {
    const isNumbered = parentSub !== null && /^\d{1,15}$/.test(parentSub);
    if (content.type instanceof Y.Map) return isNumbered && parent === ROOT;
    return isNumbered && content.type instanceof Y.Array && isContainer(parent, Y.Map, find);
  }
  if (content instanceof Y.ContentBinary) return parentSub === null && isContainer(parent, Y.Array, find);
  return content instanceof Y.ContentAny && parentSub === MARKER && isContainer(parent, Y.Map, find);
}

/** Whether the new content `b` may stand beside `a`. */
function isSameKind(a: Y.Item['content'], b: Y.Item['content']): boolean {
  if (a instanceof Y.ContentDeleted) return true;
  // A damaged copy may have a marker in place of a record. It must take further records until it is repaired.
  if (a instanceof Y.ContentAny && b instanceof Y.ContentBinary) return true;
  if (a instanceof Y.ContentType && b instanceof Y.ContentType)
    return a.type.constructor === b.type.constructor;
  return a.constructor === b.constructor;
}

function isContainer(parent: unknown, type: typeof Y.Map | typeof Y.Array, find: Lookup): boolean {
  if (!(parent instanceof Y.ID)) return false;
  const item = find(parent.clock);
  if (!(item instanceof Y.Item) || item.content instanceof Y.ContentDeleted) return true;
  return item.content instanceof Y.ContentType && item.content.type instanceof type;
}

function lookupIn(structs: readonly (Struct | Y.Skip)[], doc: LogDoc | undefined): Lookup {
  const first = structs[0]?.id.clock ?? Infinity;
  return (clock) =>
    clock < first
      ? doc?.structAt(clock)
      : structs[Y.findIndexSS(structs as Struct[], Math.min(clock, structs.at(-1)!.id.clock))];
}

function writesKeyTwice({ writes }: ParsedRecord): boolean {
  if (writes.length < 2) return false;
  return new Set(writes.map(({ space, key }) => `${space}${key}`)).size < writes.length;
}

/**
 * Validates an update from a peer before Yjs applies it, because a document cannot be rolled back.
 * @throws MalformedError unless the update is one contiguous run of structs by the log's owner that ends at
 *   `toClock` and contains only valid records
 * @param doc the log as it is here, if it is
 * @returns the highest Lamport counter in it
 */
export function inspectUpdate({ log, fromClock, toClock, lamport, update }: LogUpdate, doc?: LogDoc): number {
  const fail = (what: string): never => {
    throw new MalformedError(`update of ${logName(log)}: ${what}`);
  };
  const client = incarnationOf(log);
  let decoded: ReturnType<typeof Y.decodeUpdate>;
  try {
    // Despite its name, the function reads the version of the decoder that it is given.
    decoded = Y.decodeUpdateV2(update, ViewDecoder);
  } catch (error) {
    return fail(String(error));
  }
  const find = lookupIn(decoded.structs, doc);
  let highest = lamport;
  let at = decoded.structs[0]?.id.clock ?? toClock;
  if (at > fromClock) fail('starts at a higher clock than stated');
  for (const struct of decoded.structs) {
    if (struct.id.client !== client) fail('contains structs of another client');
    if (struct.id.clock !== at || (!(struct instanceof Y.Item) && !(struct instanceof Y.GC)))
      fail('has a gap');
    if (struct instanceof Y.Item && !refersBack(struct)) fail('refers to a struct that comes later');
    if (struct instanceof Y.Item && !isInPlace(struct, find)) fail('has an item in the wrong place');
    at += struct.length;
    const bytes = contentOf(struct);
    if (bytes === null) continue;
    const record = decodeRecord(bytes);
    if (writesKeyTwice(record)) fail('contains a record that writes a key twice');
    if (record.log === log && record.lamport > lamport)
      fail('contains a record above the stated Lamport counter');
    // Copies of other logs' records may have higher counters than this log.
    highest = Math.max(highest, record.lamport);
  }
  if (at !== toClock) fail('ends at another clock than stated');
  for (const [deleted, ranges] of decoded.ds.clients) {
    if (deleted !== client) fail('deletes structs of another client');
    if (ranges.some(({ clock, len }) => clock + len > toClock)) fail('deletes structs that come later');
    // Yjs sorts and joins them. Otherwise a few bytes could make this replica walk the whole log once more.
    if (ranges.some(({ clock }, i) => i > 0 && clock < ranges[i - 1]!.clock + ranges[i - 1]!.len))
      fail('has deletions that overlap or are not sorted');
  }
  return highest;
}

/** The clocks that a valid update deletes. */
export const deletedRanges = ({ log, update }: LogUpdate): readonly ClockRange[] =>
  Y.decodeUpdateV2(update, ViewDecoder).ds.clients.get(incarnationOf(log)) ?? [];

/** The records in a valid update. */
export const recordsIn = (update: Uint8Array): ParsedRecord[] =>
  Y.decodeUpdateV2(update, ViewDecoder).structs.flatMap((struct) => {
    const bytes = contentOf(struct);
    return bytes === null ? [] : [parseRecord(bytes)];
  });
