/** Compares two versions of a schema: of a CRD, or of the chart's values. */
import { isDeepStrictEqual } from 'node:util';

export interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly enum?: readonly unknown[];
  readonly 'x-kubernetes-validations'?: readonly { readonly rule: string }[];
  readonly [keyword: string]: unknown;
}

const PRESERVE = 'x-kubernetes-preserve-unknown-fields';

/** Whether the new value of a keyword is known to accept all that the old one did. */
function accepts(keyword: string, before: unknown, after: unknown): boolean {
  if (['description', 'default', PRESERVE].includes(keyword) || isDeepStrictEqual(before, after)) return true;
  if (before === undefined) return false;
  if (keyword === 'enum') return (before as unknown[]).every((value) => (after as unknown[]).includes(value));
  if (keyword.startsWith('min')) return Number(after) <= Number(before);
  if (keyword.startsWith('max')) return Number(after) >= Number(before);
  return false;
}

/** What `after` may refuse or remove, although `before` accepted it. In doubt, a change counts. */
export function narrowings(before: Schema, after: Schema, path = ''): string[] {
  const { properties = {}, required = [], 'x-kubernetes-validations': rules = [], ...keywords } = after;
  const open = after[PRESERVE] === true;
  const added = Object.keys(properties).filter((name) => before.properties?.[name] === undefined);
  const found: string[] = [];
  if (before[PRESERVE] === true && (!open || added.length > 0)) found.push(`${path}: takes not every field`);
  if (before['additionalProperties'] && !after['additionalProperties'] && !open)
    found.push(`${path}: is no map`);
  for (const [keyword, value] of Object.entries(keywords)) {
    const old = before[keyword];
    if (['items', 'additionalProperties'].includes(keyword) && typeof old === 'object' && value !== false)
      found.push(...narrowings(old as Schema, value as Schema, `${path}[]`));
    else if (!accepts(keyword, old, value)) found.push(`${path}: ${keyword} ${JSON.stringify(value)}`);
  }
  for (const name of required) if (!before.required?.includes(name)) found.push(`${path}: requires ${name}`);
  // A rule cannot refuse an old object if it holds whenever a new field is absent.
  const guards = added
    .filter((name) => properties[name]?.['default'] === undefined)
    .map((name) => `!has(self.${name}) || `);
  for (const { rule } of rules) {
    const known = before['x-kubernetes-validations']?.some((old) => old.rule === rule) === true;
    if (!known && !guards.some((guard) => rule.startsWith(guard))) found.push(`${path}: rule ${rule}`);
  }
  for (const [name, old] of Object.entries(before.properties ?? {})) {
    const field = properties[name];
    if (field !== undefined) found.push(...narrowings(old, field, `${path}.${name}`));
    else if (!open) found.push(`${path}.${name}: is gone`);
  }
  return found;
}
