/**
 * What a write changed in an object in JSON. Both versions are read side by side as bytes, and only the
 * values that differ are decoded. protobuf.ts does the same for protobuf.
 *
 * The result is the same as that of decoding both versions and comparing the trees (tree.ts). For bytes that
 * kube-apiserver does not write there is none: `NeedsFullDecode`. Values with the same bytes in both versions
 * are not checked: one that is malformed in one version is so in the other.
 */
import { MalformedObject, NeedsFullDecode } from '../codec/errors.ts';
import {
  isPlainText,
  JsonItems,
  JsonMembers,
  LONG_VALUE_BYTES,
  OPEN_BRACE,
  OPEN_BRACKET,
  type JsonSpan,
} from '../codec/json-bytes.ts';
import { readJson } from '../codec/json.ts';
import { sameBytes } from '../codec/same-bytes.ts';
import { fromUtf8 } from '../codec/utf8.ts';
import { budgetOfDiff } from '../codec/value-budget.ts';
import type { ChangeRecorder } from './tree.ts';
import { childPath, elementPath } from '../dots.ts';
import { ANY_ELEMENT, rulesBelow, type PathRules } from '../policy/compiled-policy.ts';
import type { ListType, Schema } from '../schema/types.ts';
import { fieldGroupOf, hasFields, hasIndependentFields, isValueByRule, listTypeOf } from '../shape.ts';
import { EMPTY, entrySchema, equal, fields, type TreeNode } from '../tree.ts';
import { FieldGroups } from './field-groups.ts';

const METADATA = 'metadata';
/** Bytes of short objects that may be searched through for the ends of their values. */
const SEARCHED_BYTES_MAX = 2 * 1_048_576;
/** After so many equal members, many more are likely to follow. */
const LONG_RUN_MEMBERS = 64;

interface ChangedItem {
  /** The texts of its keys, each in quotes; '' for a missing one. */
  readonly keys: readonly string[];
  readonly before: JsonSpan;
  readonly after: JsonSpan;
}

export class JsonDiff {
  readonly #changes: ChangeRecorder;
  readonly #budget = budgetOfDiff();

  #searchedBytes = 0;

  constructor(changes: ChangeRecorder) {
    this.#changes = changes;
  }

  #read({ data, from, to }: JsonSpan, schema: Schema): TreeNode {
    const text = textOf(data, from, to);
    return readJson(text, schema, this.#budget);
  }

  /**
   * The end of a short value is searched at every level around it. In deeply nested objects that takes
   * longer than decoding them.
   */
  #search(a: JsonSpan, b: JsonSpan): void {
    if (a.to - a.from < LONG_VALUE_BYTES) this.#searchedBytes += a.to - a.from;
    if (b.to - b.from < LONG_VALUE_BYTES) this.#searchedBytes += b.to - b.from;
    if (this.#searchedBytes > SEARCHED_BYTES_MAX) throw new NeedsFullDecode();
  }

  /**
   * Compares two objects. Throws MalformedObject, NeedsFullDecode.
   * @param depth of these objects; 1 for the outermost
   */
  objects(
    path: string,
    a: JsonSpan,
    b: JsonSpan,
    schema: Schema,
    rules: PathRules | undefined,
    depth: number,
  ): void {
    this.#search(a, b);
    const independent = hasIndependentFields(schema, rules);
    let groups: FieldGroups | null = null;
    forEachMember(a, b, depth, !independent, (x, y, same) => {
      this.#budget.spend();
      const name = nameOf((x ?? y)!);
      if (this.#changes.tooMany) throw new NeedsFullDecode();
      const group = independent ? undefined : fieldGroupOf(name, schema, rules);
      if (group !== undefined) {
        // A field can have the name of a group.
        if (name.startsWith('{')) throw new NeedsFullDecode();
        // All fields that differ are read, even if the group is known to have changed, to find malformed
        // ones.
        (groups ??= new FieldGroups()).record(
          group,
          x !== null,
          y !== null,
          !same && this.#differ(x, y, entrySchema(schema, name), depth),
        );
      } else if (!same) this.#member(path, name, x, y, schema, rules);
    });
    (groups as FieldGroups | null)?.report(path, this.#changes);
  }

  #member(
    path: string,
    name: string,
    x: JsonMembers | null,
    y: JsonMembers | null,
    schema: Schema,
    rules: PathRules | undefined,
  ): void {
    // With another uid, or without one, this is another object.
    if (path === METADATA && name === 'uid') throw new NeedsFullDecode();
    if (
      path === '' &&
      (name === 'apiVersion' || name === 'kind' || (name === METADATA && !(isObject(x) && isObject(y))))
    )
      throw new NeedsFullDecode();
    const type = entrySchema(schema, name);
    if (x !== null && y !== null)
      return this.#value(childPath(path, name), x, y, type, rulesBelow(rules, name), x.depth);
    const node = this.#read((x ?? y)!, type);
    if (y === null) this.#changes.removed(childPath(path, name));
    else this.#changes.compare(path, EMPTY, fields([[name, node]]), schema, rules);
  }

  /** Compares two values with different bytes. */
  #value(
    path: string,
    x: JsonSpan,
    y: JsonSpan,
    schema: Schema,
    rules: PathRules | undefined,
    depth: number,
  ): void {
    if (isObject(x) && isObject(y) && hasFields(schema, rules))
      return this.objects(path, x, y, schema, rules, depth + 1);
    if (isList(x) && isList(y) && !isValueByRule(rules) && !isVerbatim(schema)) {
      const list = listTypeOf(schema, rules?.method);
      if (list !== undefined) {
        if (list.list !== 'map' || !this.#keyedLists(path, x, y, list, rules, depth + 1))
          this.#changes.compare(path, this.#read(x, schema), this.#read(y, schema), schema, rules);
        return;
      }
    }
    if (this.#differ(x, y, schema, depth)) this.#changes.changed(path);
  }

  /**
   * Compares two lists whose items have keys.
   * @returns false, with nothing recorded, unless both have the same keys in the same order
   */
  #keyedLists(
    path: string,
    a: JsonSpan,
    b: JsonSpan,
    list: ListType,
    rules: PathRules | undefined,
    depth: number,
  ): boolean {
    const [x, y] = [new JsonItems(a, depth), new JsonItems(b, depth)];
    const seen = new Set<string>();
    const changed: ChangedItem[] = [];
    for (x.next(), y.next(); !x.done && !y.done; x.next(), y.next()) {
      this.#budget.spend();
      x.measure();
      const same = y.skipSameAs(x);
      if (!same) y.measure();
      const keys = keysOf(x, list, depth + 1);
      if (keys === null) return false;
      const joined = keys.join();
      if (seen.size === seen.add(joined).size) return false;
      if (same) continue;
      if (keysOf(y, list, depth + 1)?.join() !== joined) return false;
      changed.push({ keys, before: spanOf(x), after: spanOf(y) });
    }
    if (!x.done || !y.done) return false;
    const itemRules = rulesBelow(rules, ANY_ELEMENT);
    for (const { keys, before, after } of changed)
      this.#value(
        elementPath(path, JSON.stringify(keys.map((text) => text.slice(1, -1)))),
        before,
        after,
        list.items,
        itemRules,
        depth,
      );
    return true;
  }

  /**
   * Whether two values with different bytes, or one that the other version does not have, decode to different
   * trees. Everything that differs is read, to find what is malformed.
   */
  #differ(x: JsonSpan | null, y: JsonSpan | null, schema: Schema, depth: number): boolean {
    if (x === null || y === null) {
      this.#read((x ?? y)!, schema);
      return true;
    }
    const verbatim = isVerbatim(schema);
    if (!verbatim && isPlainText(x.data, x.from, x.to) && isPlainText(y.data, y.from, y.to))
      return !sameBytes(x.data, x.from, x.to, y.data, y.from, y.to);
    if (verbatim || !isObject(x) || !isObject(y)) return !equal(this.#read(x, schema), this.#read(y, schema));
    let differ = false;
    this.#search(x, y);
    forEachMember(x, y, depth + 1, false, (p, q) => {
      this.#budget.spend();
      if (this.#differ(p, q, entrySchema(schema, nameOf((p ?? q)!)), depth + 1)) differ = true;
    });
    return differ;
  }
}

/**
 * Reads two objects side by side, in the order of their names.
 * @param visitsSame whether members with the same bytes are visited, too
 * @param visit gets the member of each object, null if it has none, and whether both have the same bytes
 */
function forEachMember(
  a: JsonSpan,
  b: JsonSpan,
  depth: number,
  visitsSame: boolean,
  visit: (x: JsonMembers | null, y: JsonMembers | null, same: boolean) => void,
): void {
  const [x, y] = [new JsonMembers(a, depth), new JsonMembers(b, depth)];
  x.next();
  y.next();
  for (let sameInRow = 0; !x.done || !y.done;) {
    const order = x.done ? 1 : y.done ? -1 : x.compare(y);
    const existed = order <= 0;
    const exists = order >= 0;
    if (existed) x.measure();
    const same = order === 0 && y.skipSameAs(x);
    if (exists && !same) y.measure();
    sameInRow = same ? sameInRow + 1 : 0;
    if (!same || visitsSame) visit(existed ? x : null, exists ? y : null, same);
    else if (sameInRow === LONG_RUN_MEMBERS) x.skipSameMembers(y);
    if (existed) x.next();
    if (exists) y.next();
  }
}

const isObject = (span: JsonSpan | null): boolean => span !== null && span.data[span.from] === OPEN_BRACE;
const isList = ({ data, from }: JsonSpan): boolean => data[from] === OPEN_BRACKET;
/** Whether the value is its text, whatever that means in JSON. */
const isVerbatim = (schema: Schema): boolean =>
  schema.kind === 'scalar' && (schema.type === 'raw' || schema.type === 'opaque');
const spanOf = ({ data, from, to, ends }: JsonSpan): JsonSpan => ({ data, from, to, ends });

function textOf(data: Uint8Array, from: number, to: number): string {
  const text = fromUtf8(data, from, to);
  if (text === undefined) throw new MalformedObject('not UTF-8');
  return text;
}

const nameOf = ({ data, nameFrom, nameTo }: JsonMembers): string => textOf(data, nameFrom, nameTo);

/** The keys of an item; null if it has none, or if one is not plain text. */
function keysOf(item: JsonSpan, { keys }: ListType, depth: number): readonly string[] | null {
  if (!isObject(item)) return null;
  const texts = keys.map(() => '');
  const members = new JsonMembers(item, depth);
  let found = false;
  for (members.next(); !members.done; members.next()) {
    members.measure();
    const i = keys.findIndex((key) => members.isNamed(key));
    if (i < 0) continue;
    // An empty text counts as a missing key.
    if (!isPlainText(members.data, members.from, members.to) || members.to - members.from === 2) return null;
    texts[i] = Buffer.prototype.latin1Slice.call(members.data, members.from, members.to);
    found = true;
  }
  return found ? texts : null;
}
