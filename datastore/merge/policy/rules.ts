/**
 * Every rule that a policy can set for a path. This is the only list of them: the type of a rule, the parser
 * of policy files (file.ts), the way an object is divided for merging (shape.ts) and the list in
 * docs/merging.md follow from it. A rule without a method does not compile, and a policy with a rule that is
 * not listed here is refused when it is loaded.
 */
import { isLarger, isSmaller } from '../numbers.ts';
import type { TreeNode } from '../tree.ts';

/** How the node at a path merges. */
export type MergeMethod = ValueMethod | StructureMethod;
export type ValueMethod = ValueMethodOf<ReportedValueRule | null>;

/** The node is one value, taken from one head: the latest, unless `prefers` picks an earlier one. */
interface ValueMethodOf<Reported extends string | null> {
  readonly kind: 'value';
  /** Whether `candidate` wins over `later`, which was written later. */
  readonly prefers: (candidate: TreeNode, later: TreeNode) => boolean;
  /** The name under which a lost value is reported; null: it is not reported. */
  readonly reportedAs: Reported;
}

type StructureMethod =
  /** Field by field. `restIsGroup`: the fields without a rule of their own form one group. */
  | { readonly kind: 'fields'; readonly restIsGroup: boolean }
  /** A list, element by element. Elements are identified by these fields; null: by their whole content. */
  | { readonly kind: 'elements'; readonly keys: readonly string[] | null }
  /** One value together with the other fields of its struct that name the same group. */
  | { readonly kind: 'group'; readonly group: string };

export interface SimpleRuleDefinition {
  readonly meaning: string;
  readonly method: ValueMethodOf<string | null> | StructureMethod;
}

/** Kubernetes writes times in UTC: their order is that of their text. */
const isEarlier = (a: TreeNode, b: TreeNode): boolean =>
  a.kind === 'string' && b.kind === 'string' && a.value < b.value;
const isTrueOverFalse = (a: TreeNode, b: TreeNode): boolean =>
  a.kind === 'bool' && a.value && b.kind === 'bool' && !b.value;

/** Rules that a policy names by a word. */
export const simpleRules = {
  field: {
    meaning: 'Field by field, even if Kubernetes declares the struct or map atomic.',
    method: { kind: 'fields', restIsGroup: false },
  },
  leaf: {
    meaning: 'One value: the latest change of anything in it wins.',
    method: { kind: 'value', prefers: () => false, reportedAs: 'field' },
  },
  rest: {
    meaning: 'Field by field, but all fields without a rule of their own are one value together.',
    method: { kind: 'fields', restIsGroup: true },
  },
  largest: {
    meaning: 'The larger number wins. For counts where too few is worse than too many.',
    method: { kind: 'value', prefers: isLarger, reportedAs: 'largest' },
  },
  smallest: {
    meaning: 'The smaller number wins.',
    method: { kind: 'value', prefers: isSmaller, reportedAs: 'smallest' },
  },
  earliest: {
    meaning: 'The earlier time wins.',
    method: { kind: 'value', prefers: isEarlier, reportedAs: 'earliest' },
  },
  latest: {
    meaning: 'The later time wins.',
    method: { kind: 'value', prefers: (a, b) => isEarlier(b, a), reportedAs: null },
  },
  true: {
    meaning: '`true` wins.',
    method: { kind: 'value', prefers: isTrueOverFalse, reportedAs: 'true' },
  },
  set: {
    meaning: 'A list that merges element by element. Elements are equal if their whole content is.',
    method: { kind: 'elements', keys: null },
  },
  rising: {
    meaning: 'For `metadata.generation`: no lower than on any side, and higher where the spec changes.',
    method: { kind: 'value', prefers: isLarger, reportedAs: null },
  },
  generation: {
    meaning: 'For `metadata.generation`: the larger number, plus one if no head has the merged `spec`.',
    method: { kind: 'value', prefers: isLarger, reportedAs: null },
  },
} as const satisfies Readonly<Record<string, SimpleRuleDefinition>>;

const isNames = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every((name) => typeof name === 'string' && name !== '');
const isGroupName = (value: unknown): value is string =>
  typeof value === 'string' && /^[A-Za-z0-9-]+$/.test(value);

/** Rules with a parameter: objects with the rule's name as their only key. */
export const parameterRules = {
  keys: {
    form: '{keys: [NAME, …]}',
    meaning: 'A list that merges element by element. These fields identify an element.',
    accepts: isNames,
    method: (keys: readonly string[]): StructureMethod => ({ kind: 'elements', keys }),
  },
  unit: {
    form: '{unit: NAME}',
    meaning: 'All fields of a struct with the same NAME are one value together.',
    accepts: isGroupName,
    method: (group: string): StructureMethod => ({ kind: 'group', group }),
  },
} as const;

export type SimpleRule = keyof typeof simpleRules;
type ParameterRule = keyof typeof parameterRules;

/** A rule as a policy has it: `largest`, `{ keys: ['name'] }`. */
export type FieldRule =
  | SimpleRule
  | {
      [Name in ParameterRule]: {
        readonly [Key in Name]: Parameters<(typeof parameterRules)[Name]['method']>[0];
      };
    }[ParameterRule];

/** The names under which lost values are reported. */
export type ReportedValueRule = Exclude<
  Extract<(typeof simpleRules)[SimpleRule]['method'], { readonly kind: 'value' }>['reportedAs'],
  null
>;

/** @returns undefined if there is no such rule */
export function methodOf(rule: unknown): MergeMethod | undefined {
  if (typeof rule === 'string')
    return Object.hasOwn(simpleRules, rule) ? simpleRules[rule as SimpleRule].method : undefined;
  if (typeof rule !== 'object' || rule === null) return undefined;
  const [name = '', ...others] = Object.keys(rule);
  if (others.length > 0 || !Object.hasOwn(parameterRules, name)) return undefined;
  const { accepts, method } = parameterRules[name as ParameterRule];
  const parameter = (rule as Readonly<Record<string, unknown>>)[name];
  return accepts(parameter) ? method(parameter as never) : undefined;
}

/** Every rule as it is written in a policy, with its meaning. */
export const allRules: readonly { readonly rule: string; readonly meaning: string }[] = [
  ...Object.entries(simpleRules).map(([rule, { meaning }]) => ({ rule, meaning })),
  ...Object.values(parameterRules).map(({ form, meaning }) => ({ rule: form, meaning })),
];
