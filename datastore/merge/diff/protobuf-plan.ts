/**
 * What comparing two versions in protobuf needs to know of each field of a kind, from its schema and its
 * policy. Worked out once per kind.
 */
import { ANY, unknownKey } from '../tree.ts';
import {
  ANY_ELEMENT,
  rulesBelow,
  type CompiledKindPolicy,
  type PathRules,
} from '../policy/compiled-policy.ts';
import { layoutOf } from '../codec/protobuf-layout.ts';
import { fieldGroupOf, hasIndependentFields, isAlwaysValue, listTypeOf } from '../shape.ts';
import type { ListType, Schema, SchemaField, StructType } from '../schema/types.ts';

export interface FieldPlan {
  readonly name: string;
  /** undefined if the field is a part of its own. */
  readonly group: string | undefined;
  /** The field merges as one value. */
  readonly isValue: boolean;
  /** `metadata.uid`: if it changes, this is another object. */
  readonly isUid: boolean;
  /** `metadata`. */
  readonly hasUid: boolean;
  readonly schema: Schema;
  readonly rules: PathRules | undefined;
  /** Of a struct that merges field by field. */
  readonly struct: StructPlan | null;
  /** A map whose entries merge independently. */
  readonly isIndependentMap: boolean;
  /** Of a list of structs that have keys. */
  readonly keyedList: KeyedListPlan | null;
}

export interface KeyedListPlan {
  readonly list: ListType;
  readonly items: StructType;
  /** null if an element merges as one value. */
  readonly struct: StructPlan | null;
  /** The protobuf numbers of the key fields, which are all texts or integers. */
  readonly keyNumbers: ReadonlySet<number>;
  /** Names of elements by the bytes of their keys. There are few, and each occurs again and again. */
  readonly names: Map<string, string>;
}

const METADATA = 'metadata';
const UID = 'metadata/uid';
/** The only paths that matter in kinds that merge whole. */
const PATHS_OF_WHOLE_KINDS: ReadonlySet<string> = new Set([METADATA, UID, 'metadata/finalizers']);

export class StructPlan {
  readonly schema: StructType;
  readonly rules: PathRules | undefined;
  /** No field is in an embedded message. */
  readonly isFlat: boolean;
  /** The kind merges whole: only some of its fields are compared. */
  readonly isWholeKind: boolean;
  /** By number; null: not compared. */
  readonly #fields = new Map<number, FieldPlan | null>();
  readonly #path: string;

  constructor(schema: StructType, rules: PathRules | undefined, path: string, isWholeKind: boolean) {
    this.schema = schema;
    this.rules = rules;
    this.#path = path;
    this.isWholeKind = isWholeKind;
    this.isFlat = layoutOf(schema).embedded.size === 0;
  }

  static root(schema: StructType, { root, merge }: CompiledKindPolicy): StructPlan {
    return new StructPlan(schema, root, '', merge !== 'field');
  }

  field(number: number): FieldPlan | null {
    let field = this.#fields.get(number);
    if (field === undefined) {
      const known = layoutOf(this.schema).fields.get(number);
      field =
        this.isWholeKind && (known === undefined || !PATHS_OF_WHOLE_KINDS.has(this.#path + known.name))
          ? null
          : this.#plan(known, number);
      // There is no limit to unknown numbers, so they are not kept.
      if (known !== undefined) this.#fields.set(number, field);
    }
    return field;
  }

  #plan(known: SchemaField | undefined, number: number): FieldPlan {
    const name = known?.name ?? unknownKey(number);
    const schema: Schema = known?.type ?? ANY;
    const rules = rulesBelow(this.rules, name);
    const isValue = known === undefined || isAlwaysValue(schema, rules);
    return {
      name,
      schema,
      rules,
      isValue,
      group: fieldGroupOf(name, this.schema, this.rules),
      isUid: this.#path + name === UID,
      hasUid: this.#path + name === METADATA,
      struct:
        !isValue && schema.kind === 'struct'
          ? new StructPlan(schema, rules, `${this.#path}${name}/`, this.isWholeKind)
          : null,
      isIndependentMap: !isValue && schema.kind === 'map' && hasIndependentFields(schema, rules),
      keyedList: isValue ? null : this.#keyedList(schema, rules, name),
    };
  }

  #keyedList(schema: Schema, rules: PathRules | undefined, name: string): KeyedListPlan | null {
    const list = listTypeOf(schema, rules?.method);
    if (list?.list !== 'map' || list.items.kind !== 'struct') return null;
    const elementRules = rulesBelow(rules, ANY_ELEMENT);
    const keyNumbers = numbersOf(list.items, list.keys);
    if (keyNumbers === null) return null;
    const struct = isAlwaysValue(list.items, elementRules)
      ? null
      : new StructPlan(list.items, elementRules, `${this.#path}${name}/[]/`, this.isWholeKind);
    return { list, items: list.items, keyNumbers, struct, names: new Map() };
  }
}

/** null if a key is neither text nor integer, or is in an embedded message. */
function numbersOf(items: StructType, keys: readonly string[]): ReadonlySet<number> | null {
  const numbers = new Set<number>();
  for (const [number, { name, type }] of layoutOf(items).fields) {
    if (!keys.includes(name)) continue;
    if (type.kind !== 'scalar' || !['string', 'int32', 'int64'].includes(type.type)) return null;
    numbers.add(number);
  }
  return numbers.size === keys.length ? numbers : null;
}
