/**
 * Reads a policy from a file (`--merge-policy`), JSON or YAML, in the form of `Policy` (types.ts). With
 * `extends: default` its rows replace those of the default policy for the kinds that they name, and all other
 * kinds keep theirs. Without it, the file is the whole policy.
 */
import { load } from 'js-yaml';
import { checks } from '../checks/checks.ts';
import { guarantees } from '../kinds/guarantees.ts';
import { preferences } from '../kinds/preferences.ts';
import { allRules, methodOf, type FieldRule } from './rules.ts';
import { defaultPolicy } from './default-policy.ts';
import type { KindPolicy, Policy } from './types.ts';

/** What is wrong with a policy, and where. */
export class PolicyError extends Error {
  override readonly name = 'PolicyError';
}

type JsonObject = { readonly [key: string]: unknown };
const isObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const isTexts = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string' && item !== '');
const isOptional =
  (is: (value: unknown) => boolean) =>
  (value: unknown): boolean =>
    value === undefined || is(value);

interface FieldExpectation {
  readonly is: (value: unknown) => boolean;
  readonly mustBe: string;
}
const optionalTexts: FieldExpectation = { is: isOptional(isTexts), mustBe: 'a list of texts' };

/** The fields of a row. Those of `fields` are checked one by one. */
const rowFields: Readonly<Record<keyof KindPolicy, FieldExpectation>> = {
  kinds: { is: isTexts, mustBe: 'a list of names such as Pod or apps/Deployment' },
  merge: { is: (value) => value === 'field' || value === 'whole', mustBe: 'field or whole' },
  light: { is: isOptional((value) => typeof value === 'boolean'), mustBe: 'true or false' },
  fields: { is: isOptional(isObject), mustBe: 'rules by path' },
  wholeIfDifferent: optionalTexts,
  wholeIfTrue: optionalTexts,
  prefer: { is: isOptional((value) => typeof value === 'string'), mustBe: 'a name' },
  keeps: optionalTexts,
  checks: optionalTexts,
};

const namedInRows = [
  ['prefer', 'preference', preferences],
  ['keeps', 'guarantee', guarantees],
  ['checks', 'check', checks],
] as const;

/** @throws PolicyError */
export function parsePolicy(text: string): Policy {
  let read: unknown;
  try {
    read = load(text);
  } catch (error) {
    throw new PolicyError(`neither JSON nor YAML: ${(error as Error).message}`);
  }
  if (!isObject(read)) throw new PolicyError('not an object with "kinds"');
  refuseUnknown(read, ['extends', 'validate', 'common', 'kinds'], '');
  if (read['extends'] !== undefined && read['extends'] !== 'default')
    throw new PolicyError('"extends" can only be "default"');
  if (!Array.isArray(read['kinds'])) throw new PolicyError('"kinds" must be a list of rows');
  const kinds = read['kinds'].map((row, i) => parseRow(row, `row ${i + 1} of kinds`));
  const common = read['common'] === undefined ? {} : parseRules(read['common'], 'common');
  const { validate } = read;
  if (validate !== undefined && typeof validate !== 'boolean')
    throw new PolicyError('"validate" must be true or false');
  const own = validate === undefined ? {} : { validate };
  if (read['extends'] === undefined) return { ...own, common, kinds };
  return {
    ...defaultPolicy,
    ...own,
    common: { ...defaultPolicy.common, ...common },
    kinds: [...defaultPolicy.kinds, ...kinds],
  };
}

function refuseUnknown(object: JsonObject, known: readonly string[], where: string): void {
  for (const key of Object.keys(object))
    if (!known.includes(key))
      throw new PolicyError(`${where}unknown field "${key}"; the fields are ${known.join(', ')}`);
}

function parseRow(row: unknown, where: string): KindPolicy {
  if (!isObject(row)) throw new PolicyError(`${where}: must be an object with "kinds" and "merge"`);
  refuseUnknown(row, Object.keys(rowFields), `${where}: `);
  for (const [name, { is, mustBe }] of Object.entries(rowFields))
    if (!is(row[name])) throw new PolicyError(`${where}: "${name}" must be ${mustBe}`);
  for (const [field, what, known] of namedInRows)
    for (const name of [row[field] ?? []].flat() as string[])
      if (!Object.hasOwn(known, name))
        throw new PolicyError(
          `${where}: unknown ${what} "${name}"; the ${what}s are ${Object.keys(known).join(', ')}`,
        );
  return {
    ...(row as unknown as KindPolicy),
    ...(row['fields'] === undefined ? {} : { fields: parseRules(row['fields'], `${where}, fields`) }),
  };
}

function parseRules(rules: unknown, where: string): Record<string, FieldRule> {
  if (!isObject(rules)) throw new PolicyError(`${where}: must be rules by path`);
  for (const [path, rule] of Object.entries(rules))
    if (methodOf(rule) === undefined)
      throw new PolicyError(
        `${where}: the rule of ${path} must be one of ${allRules.map((known) => known.rule).join(', ')}`,
      );
  return rules as Record<string, FieldRule>;
}
