/**
 * What a write changed in an object in protobuf. Both versions are read side by side, and only the fields
 * whose bytes differ are examined. Every update of an object takes this path, and very few of them ever
 * conflict, so it allocates little and decodes next to nothing.
 *
 * The result is the same as that of decoding both versions and comparing the trees (tree.ts). For bytes that
 * Kubernetes does not write there is none: `NeedsFullDecode`.
 */
import { MalformedObject, NeedsFullDecode } from '../codec/errors.ts';
import { limits } from '../codec/limits.ts';
import { readStruct } from '../codec/protobuf.ts';
import { sameBytes } from '../codec/same-bytes.ts';
import { fromUtf8 } from '../codec/utf8.ts';
import { budgetOfDiff, type ValueBudget } from '../codec/value-budget.ts';
import type { ChangeRecorder } from './tree.ts';
import { childPath, elementPath } from '../dots.ts';
import type { FieldPlan, KeyedListPlan, StructPlan } from './protobuf-plan.ts';
import { elementKey, EMPTY, type TreeNode } from '../tree.ts';
import { FieldGroups } from './field-groups.ts';

const NO_MORE_FIELDS = Number.MAX_SAFE_INTEGER;
/** Of the elements of one list type. */
const CACHED_NAMES_MAX = 200;

/** A longer array is faster as a typed one, which takes long to allocate. */
const ARRAY_LENGTH_MAX = 4_096;

type Positions = readonly number[] | Int32Array;

/** Reads a message field by field, all occurrences of a field at once. */
class MessageCursor {
  readonly data: Uint8Array;
  /** Of the current field; `NO_MORE_FIELDS` after the last. */
  number = 0;
  /** Where the field begins, with its tag, and where it ends. */
  from = 0;
  to: number;
  /** How often the field occurs. */
  count = 0;
  /** Where the content of the last occurrence begins. */
  content = 0;
  readonly #end: number;
  #at = 0;

  constructor(data: Uint8Array, from: number, to: number) {
    this.data = data;
    this.to = from;
    this.#end = to;
  }

  next(): void {
    const previous = this.number;
    this.from = this.#at = this.to;
    if (this.from >= this.#end) {
      this.number = NO_MORE_FIELDS;
      return;
    }
    const tag = this.#varint();
    this.number = Math.floor(tag / 8);
    if (this.number <= previous) throw new NeedsFullDecode();
    this.count = 0;
    for (;;) {
      this.#skip(tag % 8);
      this.count++;
      this.to = this.#at;
      if (this.#at >= this.#end || this.#varint() !== tag) return;
    }
  }

  /**
   * Start and end of each occurrence of a field that holds messages, without the tags: two numbers per
   * occurrence.
   */
  occurrences(): Positions {
    const length = 2 * this.count;
    const found = length > ARRAY_LENGTH_MAX ? new Int32Array(length) : new Array<number>(length).fill(0);
    this.#at = this.from;
    for (let i = 0; i < found.length; i += 2) {
      this.#skip(this.#varint() % 8);
      found[i] = this.content;
      found[i + 1] = this.#at;
    }
    return found;
  }

  bytes(): Uint8Array {
    return this.data.subarray(this.from, this.to);
  }

  #skip(wireType: number): void {
    let length = 0;
    if (wireType === 2) length = this.#varint();
    else if (wireType === 0) this.#skipVarint();
    else if (wireType === 1) length = 8;
    else if (wireType === 5) length = 4;
    else throw new MalformedObject(`wire type ${wireType}`);
    this.content = this.#at;
    this.#at += length;
    if (this.#at > this.#end) throw new MalformedObject('truncated');
  }

  /** A tag or a length, which are small. */
  #varint(): number {
    const { data } = this;
    if (data[this.#at]! < 0x80) return data[this.#at++]!;
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 7; i++) {
      const byte = data[this.#at++];
      if (byte === undefined) throw new MalformedObject('truncated');
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
      scale *= 128;
    }
    throw new MalformedObject('tag or length too large');
  }

  #skipVarint(): void {
    for (let i = 0; i < 10; i++) if ((this.data[this.#at++] ?? 0) < 0x80) return;
    throw new MalformedObject('varint longer than 10 bytes');
  }
}

const sameField = (a: MessageCursor, b: MessageCursor): boolean =>
  sameBytes(a.data, a.from, a.to, b.data, b.from, b.to);

export class ProtobufDiff {
  readonly #changes: ChangeRecorder;
  readonly #budget = budgetOfDiff();

  constructor(changes: ChangeRecorder) {
    this.#changes = changes;
  }

  /** Compares two messages. Throws MalformedObject, NeedsFullDecode. */
  messages(
    path: string,
    a: Uint8Array,
    aFrom: number,
    aTo: number,
    b: Uint8Array,
    bFrom: number,
    bTo: number,
    plan: StructPlan,
    depth = 1,
  ): void {
    if (depth > limits.protobuf_depth_max) throw new NeedsFullDecode();
    if (!plan.isFlat) {
      if (plan.isWholeKind) throw new NeedsFullDecode();
      this.#changes.compare(
        path,
        readStruct(a.subarray(aFrom, aTo), plan.schema, this.#budget),
        readStruct(b.subarray(bFrom, bTo), plan.schema, this.#budget),
        plan.schema,
        plan.rules,
      );
      return;
    }
    const [x, y] = [new MessageCursor(a, aFrom, aTo), new MessageCursor(b, bFrom, bTo)];
    x.next();
    y.next();
    let groups: FieldGroups | null = null;
    while (x.number !== NO_MORE_FIELDS || y.number !== NO_MORE_FIELDS) {
      this.#budget.spend();
      const [existed, exists] = [x.number <= y.number, y.number <= x.number];
      const field = plan.field(Math.min(x.number, y.number));
      if (field !== null) {
        const differs = !existed || !exists || !sameField(x, y);
        if (field.group !== undefined)
          (groups ??= new FieldGroups()).record(field.group, existed, exists, differs);
        else if (differs) this.#field(path, existed ? x : null, exists ? y : null, field, plan, depth);
      }
      if (existed) x.next();
      if (exists) y.next();
    }
    groups?.report(path, this.#changes);
  }

  #field(
    path: string,
    x: MessageCursor | null,
    y: MessageCursor | null,
    field: FieldPlan,
    plan: StructPlan,
    depth: number,
  ): void {
    if (field.isUid || (field.hasUid && (x === null || y === null))) throw new NeedsFullDecode();
    const fieldPath = childPath(path, field.name);
    if (field.isValue || y === null) return this.#changes.replaced(fieldPath, x !== null, y !== null);
    if (x !== null && field.struct !== null && x.count === 1 && y.count === 1)
      return this.messages(
        fieldPath,
        x.data,
        x.content,
        x.to,
        y.data,
        y.content,
        y.to,
        field.struct,
        depth + 1,
      );
    if (x !== null && field.isIndependentMap) return this.#maps(fieldPath, x, y, field, plan);
    if (
      x !== null &&
      field.keyedList !== null &&
      x.count === y.count &&
      this.#keyedLists(fieldPath, x, y, field.keyedList, depth)
    )
      return;
    this.#changes.compare(
      path,
      x === null ? EMPTY : readStruct(x.bytes(), plan.schema, this.#budget),
      readStruct(y.bytes(), plan.schema, this.#budget),
      plan.schema,
      plan.rules,
    );
  }

  /** Compares two maps. The equal entries at their start and end are not decoded. */
  #maps(path: string, x: MessageCursor, y: MessageCursor, field: FieldPlan, plan: StructPlan): void {
    const [xs, ys] = [x.occurrences(), y.occurrences()];
    if (
      field.schema.kind === 'map' &&
      field.schema.values.kind === 'scalar' &&
      this.#scalarMaps(path, x.data, xs, y.data, ys)
    )
      return;
    let first = 0;
    while (
      first < xs.length &&
      first < ys.length &&
      sameBytes(x.data, xs[first]!, xs[first + 1]!, y.data, ys[first]!, ys[first + 1]!)
    )
      first += 2;
    let last = 0;
    while (
      first + last < Math.min(xs.length, ys.length) &&
      sameBytes(x.data, xs.at(-last - 2)!, xs.at(-last - 1)!, y.data, ys.at(-last - 2)!, ys.at(-last - 1)!)
    )
      last += 2;
    const decodeRest = (cursor: MessageCursor, entries: Positions): TreeNode => {
      // From the end of the last equal entry, so that the tag of the next one is included.
      const from = first === 0 ? cursor.from : entries[first - 1]!;
      const to = entries.at(-last - 1) ?? from;
      return (
        readStruct(cursor.data.subarray(from, to), plan.schema, this.#budget).entries.get(field.name) ?? EMPTY
      );
    };
    this.#changes.compare(path, decodeRest(x, xs), decodeRest(y, ys), field.schema, field.rules);
  }

  /**
   * Compares two maps of scalars with the same keys.
   * @returns false, with nothing recorded, if the keys differ or are not sorted as Kubernetes sorts them
   */
  #scalarMaps(path: string, a: Uint8Array, xs: Positions, b: Uint8Array, ys: Positions): boolean {
    if (xs.length !== ys.length) return false;
    const changed: string[] = [];
    const isLarge = xs.length / 2 > limits.values_max;
    let previous: Uint8Array | null = null;
    for (let i = 0; i < xs.length; i += 2) {
      // The order of so many keys is checked only where they differ.
      if (isLarge && sameBytes(a, xs[i]!, xs[i + 1]!, b, ys[i]!, ys[i + 1]!)) continue;
      if (isLarge) this.#budget.spend();
      const key = entryKeyOf(a, xs[i]!, xs[i + 1]!);
      if (key === null || (previous !== null && Buffer.compare(previous, key) >= 0)) return false;
      previous = key;
      if (sameBytes(a, xs[i]!, xs[i + 1]!, b, ys[i]!, ys[i + 1]!)) continue;
      const other = entryKeyOf(b, ys[i]!, ys[i + 1]!);
      if (other === null || !sameBytes(key, 0, key.length, other, 0, other.length)) return false;
      const text = fromUtf8(key);
      if (text === undefined) return false;
      changed.push(text);
    }
    for (const key of changed) this.#changes.changed(childPath(path, key));
    return true;
  }

  /**
   * Compares two lists whose elements have keys. Equal elements are not decoded.
   * @returns false, with nothing recorded, unless both have the same keys in the same order, each once: a
   *   list
   *   in which a key occurs twice merges as one value
   */
  #keyedLists(path: string, x: MessageCursor, y: MessageCursor, plan: KeyedListPlan, depth: number): boolean {
    const { keyNumbers, struct } = plan;
    const [xs, ys] = [x.occurrences(), y.occurrences()];
    const keys = new Set<string>();
    const changed = new Map<string, number>();
    for (let i = 0; i < xs.length; i += 2) {
      this.#budget.spend();
      const key = keyOf(x.data, xs[i]!, xs[i + 1]!, keyNumbers);
      if (key === '' || keys.has(key)) return false;
      keys.add(key);
      if (sameBytes(x.data, xs[i]!, xs[i + 1]!, y.data, ys[i]!, ys[i + 1]!)) continue;
      if (key !== keyOf(y.data, ys[i]!, ys[i + 1]!, keyNumbers)) return false;
      changed.set(key, i);
    }
    for (const [key, i] of changed) {
      const element = elementPath(path, elementName(plan, key, x.data, xs[i]!, xs[i + 1]!, this.#budget));
      if (struct === null) this.#changes.changed(element);
      else this.messages(element, x.data, xs[i]!, xs[i + 1]!, y.data, ys[i]!, ys[i + 1]!, struct, depth + 1);
    }
    return true;
  }
}

/**
 * The bytes of the key of a map entry; null unless the entry is written as Kubernetes writes it: key, then
 * value.
 */
function entryKeyOf(data: Uint8Array, from: number, to: number): Uint8Array | null {
  const cursor = new MessageCursor(data, from, to);
  if (!isNext(cursor, 1)) return null;
  const key = data.subarray(cursor.content, cursor.to);
  return isNext(cursor, 2) && cursor.to === to ? key : null;
}

function isNext(cursor: MessageCursor, number: number): boolean {
  cursor.next();
  return cursor.number === number && cursor.count === 1;
}

/** The name of a list element in paths. */
function elementName(
  { list, items, keyNumbers, names }: KeyedListPlan,
  key: string,
  data: Uint8Array,
  from: number,
  to: number,
  budget: ValueBudget,
): string {
  let name = names.get(key);
  if (name === undefined) {
    name = elementKey(list, readStruct(keyFields(data, from, to, keyNumbers), items, budget))!;
    if (key.length > limits.cached_text_length_max) return name;
    if (names.size >= CACHED_NAMES_MAX) names.clear();
    names.set(key, name);
  }
  return name;
}

/** The bytes of the key of a list element, without the missing and empty fields; '' if it has no key. */
function keyOf(data: Uint8Array, from: number, to: number, keyNumbers: ReadonlySet<number>): string {
  let text = '';
  const cursor = new MessageCursor(data, from, to);
  for (cursor.next(); cursor.number !== NO_MORE_FIELDS; cursor.next()) {
    if (!keyNumbers.has(cursor.number)) continue;
    if (cursor.count > 1) return '';
    const content = Buffer.prototype.latin1Slice.call(data, cursor.content, cursor.to);
    if (content !== '' && content !== '\0') text += `${cursor.number}:${content.length}:${content}`;
  }
  return text;
}

/** A list element reduced to its key fields. */
function keyFields(data: Uint8Array, from: number, to: number, keyNumbers: ReadonlySet<number>): Uint8Array {
  const found: Uint8Array[] = [];
  const cursor = new MessageCursor(data, from, to);
  for (cursor.next(); cursor.number !== NO_MORE_FIELDS; cursor.next())
    if (keyNumbers.has(cursor.number)) found.push(cursor.bytes());
  return found.length === 1 ? found[0]! : Buffer.concat(found);
}
