/**
 * The terms in which combinable.ts says when the fields of siblings may be combined.
 *
 * Each sibling is valid. So a rule of kube-apiserver holds for a merged struct if all that the rule reads is
 * as in one sibling, and it is enough to know which fields it reads.
 */
import type { Schema } from '../schema/types.ts';
import { contentKey } from '../shape.ts';
import { elementKey, entrySchema, isFolded, type FieldsNode, type TreeNode } from '../tree.ts';

/** A merged struct that no sibling has, and the versions that it was made of. */
export interface Combination {
  readonly merged: FieldsNode;
  readonly siblings: readonly FieldsNode[];
  readonly schema: Schema;
}

/** Whether a combination is known to be valid in one respect. */
export type Precondition = (combination: Combination) => boolean;

/**
 * Names joined by dots, which lead through all elements of lists: `containers.ports.name`. As an array, a
 * path can have patterns for names.
 */
export type Path = string | readonly (string | RegExp)[];

interface Found {
  /** The names and the keys of list elements that lead to it. */
  readonly place: string;
  readonly node: TreeNode;
}

/** A key is repeated for each value in its element. The names of containers are much shorter. */
const KEY_LENGTH_MAX = 512;

const isZero = (node: TreeNode): boolean =>
  (node.kind === 'string' && node.value === '') ||
  (node.kind === 'number' && node.text === '0') ||
  (node.kind === 'bool' && !node.value);

/** A folded node stands for all that is in it. */
function find(node: TreeNode, schema: Schema, path: Exclude<Path, string>, place: string): Found[] {
  const [step, ...rest] = path;
  if (step === undefined || isFolded(node)) return [{ place, node }];
  if (node.kind === 'list' && schema.kind === 'list')
    return node.items.flatMap((item, i) => {
      const key = elementKey(schema, item)?.slice(0, KEY_LENGTH_MAX) ?? i;
      return find(item, schema.items, path, `${place}[${key}]`);
    });
  if (node.kind !== 'fields') return [];
  const names = typeof step === 'string' ? [step] : [...node.entries.keys()].filter((key) => step.test(key));
  return names.sort().flatMap((name) => {
    const child = node.entries.get(name);
    // Protobuf has such fields even if they are not set.
    const isAlwaysWritten = schema.kind === 'struct' && schema.fields.get(name)?.always === true;
    if (child === undefined || (isAlwaysWritten && isZero(child))) return [];
    return find(child, entrySchema(schema, name), rest, `${place}/${name}`);
  });
}

const findAll = (struct: FieldsNode, schema: Schema, paths: readonly Path[]): Found[] =>
  paths.flatMap((path) => find(struct, schema, typeof path === 'string' ? path.split('.') : path, ''));

/** Texts that are equal for two structs if they have the same values at the paths. */
const factsOf = (struct: FieldsNode, schema: Schema, paths: readonly Path[]): string[] =>
  findAll(struct, schema, paths).map(({ place, node }) => `${place}=${contentKey(node)}`);

/** The siblings that have the merged values at the paths. */
function agreeing({ merged, siblings, schema }: Combination, paths: readonly Path[]): FieldsNode[] {
  const wanted = factsOf(merged, schema, paths).join('\n');
  return siblings.filter((sibling) => factsOf(sibling, schema, paths).join('\n') === wanted);
}

/** The values that the merged struct has at the paths. */
export const valuesAt = ({ merged, schema }: Combination, ...paths: readonly Path[]): TreeNode[] =>
  findAll(merged, schema, paths).map(({ node }) => node);

/** All these fields are as in one sibling. */
export const together =
  (...paths: readonly Path[]): Precondition =>
  (combination) =>
    agreeing(combination, paths).length > 0;

/** These fields are the same in all siblings. */
export const unchanged =
  (...paths: readonly Path[]): Precondition =>
  (combination) =>
    agreeing(combination, paths).length === combination.siblings.length;

/** Each value of `fields` is in a sibling that has the merged `context`. */
export const needs =
  (fields: readonly Path[], context: readonly Path[]): Precondition =>
  (combination) => {
    const { merged, schema } = combination;
    const facts = factsOf(merged, schema, fields);
    if (facts.length === 0) return true;
    const known = new Set(agreeing(combination, context).flatMap((one) => factsOf(one, schema, fields)));
    return facts.every((fact) => known.has(fact));
  };

/** No value occurs twice at the paths. */
export const unique =
  (...paths: readonly Path[]): Precondition =>
  (combination) => {
    const values = valuesAt(combination, ...paths).map(contentKey);
    return new Set(values).size === values.length;
  };

/** At least one of the fields is set. */
export const anyOf =
  (...paths: readonly Path[]): Precondition =>
  (combination) =>
    valuesAt(combination, ...paths).length > 0;

/** The condition matters only if the merged struct has such a value at the path. */
export const when =
  (path: Path, test: (value: TreeNode) => boolean, condition: Precondition): Precondition =>
  (combination) =>
    !valuesAt(combination, path).some(test) || condition(combination);

/** One of the conditions is enough. */
export const either =
  (...conditions: readonly Precondition[]): Precondition =>
  (combination) =>
    conditions.some((condition) => condition(combination));
