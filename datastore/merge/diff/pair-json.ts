/**
 * Decodes two versions of one object in JSON, without the values that have the same text in both (pair.ts).
 */
import { rulesBelow } from '../policy/compiled-policy.ts';
import type { PathRules } from '../policy/compiled-policy.ts';
import { builtinKinds, customResourceSchema } from '../schema/schema.ts';
import type { Schema } from '../schema/types.ts';
import { hasIndependentFields } from '../shape.ts';
import { entrySchema, textAt } from '../tree.ts';
import type { FieldsNode, TreeNode } from '../tree.ts';
import { MalformedObject } from '../codec/errors.ts';
import { apiGroupOf } from '../codec/api-group.ts';
import { DEPTH_MAX, endOfValue, JsonReader } from '../codec/json-reader.ts';
import { readJson } from '../codec/json.ts';
import type { DecodedObject } from '../codec/types.ts';
import { fromUtf8 } from '../codec/utf8.ts';
import { budgetOfDiff } from '../codec/value-budget.ts';
import type { ValueBudget } from '../codec/value-budget.ts';

export interface VersionPair {
  readonly before: DecodedObject;
  readonly after: DecodedObject;
  /** Equal values are left out of both, so they can only be compared with each other. */
  readonly isIncomplete?: true;
}

/** The policy's rules for an object, from its root. */
export type RootRulesOf = (object: Pick<DecodedObject, 'group' | 'kind' | 'schema'>) => PathRules;

const QUOTE = 0x22;

/** Where a value is in its text. */
interface TextSpan {
  readonly from: number;
  readonly to: number;
}

/** Throws MalformedObject. @returns null if they have different kinds */
export function decodeJsonVersionPair(
  before: Uint8Array,
  after: Uint8Array,
  rootRulesOf: RootRulesOf,
): VersionPair | null {
  const [a, b] = [fromUtf8(before), fromUtf8(after)];
  if (a === undefined || b === undefined) throw new MalformedObject('not UTF-8');
  const budget = budgetOfDiff();
  const spansOfA = spansOf(a, 0, undefined, '', budget);
  const spansOfB = spansOf(b, 0, spansOfA, a, budget);
  const [apiVersion, kind] = [stringAt(a, spansOfA, 'apiVersion'), stringAt(a, spansOfA, 'kind')];
  if (
    apiVersion === '' ||
    kind === '' ||
    stringAt(b, spansOfB, 'apiVersion') !== apiVersion ||
    stringAt(b, spansOfB, 'kind') !== kind
  )
    return null;
  const schema = builtinKinds().struct(apiVersion, kind) ?? customResourceSchema();
  const group = apiGroupOf(apiVersion);
  const rules = rootRulesOf({ group, kind, schema });
  const [first, second] = decodeDifferences(a, spansOfA, b, spansOfB, schema, rules, {
    charactersLeft: SEARCHES_MAX * (a.length + b.length),
    depth: 1,
    budget,
  });
  const object = (tree: FieldsNode): DecodedObject => ({
    format: 'json',
    apiVersion,
    kind,
    group,
    schema,
    tree,
    envelope: { tail: new Uint8Array() },
    uid: textAt(tree, 'metadata', 'uid'),
  });
  return { before: object(first), after: object(second), isIncomplete: true };
}

function stringAt(text: string, spans: ReadonlyMap<string, TextSpan>, key: string): string {
  const span = spans.get(key);
  return span === undefined || text.charCodeAt(span.from) !== QUOTE
    ? ''
    : new JsonReader(text, span.from).string();
}

/** How often the texts are searched through for the ends of values. After that, values are decoded whole. */
const SEARCHES_MAX = 8;

interface Search {
  charactersLeft: number;
  /** Of the objects at hand. */
  depth: number;
  readonly budget: ValueBudget;
}

function decodeDifferences(
  a: string,
  spansOfA: ReadonlyMap<string, TextSpan>,
  b: string,
  spansOfB: ReadonlyMap<string, TextSpan>,
  schema: Schema,
  rules: PathRules | undefined,
  search: Search,
): [FieldsNode, FieldsNode] {
  if (search.depth > DEPTH_MAX) throw new MalformedObject('nested too deeply');
  const { budget } = search;
  const canOmit = canOmitEntries(schema, rules);
  const first = new Map<string, TreeNode>();
  const second = new Map<string, TreeNode>();
  for (const [key, x] of spansOfA) {
    const y = spansOfB.get(key);
    const type = entrySchema(schema, key);
    if (canOmit && y !== undefined) {
      if (sameText(a, x, b, y)) continue;
      const entryRules = rulesBelow(rules, key);
      if (isObject(a, x) && isObject(b, y) && search.charactersLeft > 0 && canOmitEntries(type, entryRules)) {
        search.charactersLeft -= x.to - x.from + y.to - y.from;
        search.depth++;
        const inner = spansOf(a, x.from, undefined, '', budget);
        const [s, t] = decodeDifferences(
          a,
          inner,
          b,
          spansOf(b, y.from, inner, a, budget),
          type,
          entryRules,
          search,
        );
        search.depth--;
        first.set(key, s);
        second.set(key, t);
        continue;
      }
    }
    first.set(key, readJson(a, x.from, x.to, type, budget));
    if (y !== undefined) second.set(key, readJson(b, y.from, y.to, type, budget));
  }
  for (const [key, y] of spansOfB)
    if (!spansOfA.has(key)) second.set(key, readJson(b, y.from, y.to, entrySchema(schema, key), budget));
  return [
    { kind: 'fields', entries: first },
    { kind: 'fields', entries: second },
  ];
}

const isObject = (text: string, { from }: TextSpan): boolean => text[from] === '{';

/** Whether equal entries can be left out without changing how the others compare. */
const canOmitEntries = (schema: Schema, rules: PathRules | undefined): boolean =>
  schema.kind !== 'scalar' &&
  schema.kind !== 'list' &&
  (schema.kind === 'any' || !schema.atomic) &&
  hasIndependentFields(schema, rules);

const sameText = (a: string, x: TextSpan, b: string, y: TextSpan): boolean =>
  x.to - x.from === y.to - y.from && b.startsWith(a.slice(x.from, x.to), y.from);

/**
 * Where the values of an object are.
 * @param known the same of another text. If a value begins with the text that the other has there, its end is
 *   known, too
 */
function spansOf(
  text: string,
  at: number,
  known: ReadonlyMap<string, TextSpan> | undefined,
  other: string,
  budget: ValueBudget,
): Map<string, TextSpan> {
  const found = new Map<string, TextSpan>();
  const reader = new JsonReader(text, at);
  reader.object((key) => {
    budget.spend();
    reader.peek();
    const from = reader.position;
    const same = known?.get(key);
    const guess = same === undefined ? -1 : from + same.to - same.from;
    const to =
      guess >= 0 && isValueEnd(text, guess) && text.startsWith(other.slice(same!.from, same!.to), from)
        ? guess
        : endOfValue(text, from);
    found.set(key, { from, to });
    reader.position = to;
  });
  return found;
}

const isValueEnd = (text: string, at: number): boolean => text[at] === ',' || text[at] === '}';
