/** Edits of objects in JSON. */

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [name: string]: Json;
}

/**
 * New values by path; undefined removes. Names and the indexes of lists are joined by `/`, and `~1` is a
 * slash in a name. The index `+` appends.
 */
export type Edit = Readonly<Record<string, Json | undefined>>;

/** Edits that Kubernetes accepts one by one, and of which some contradict each other. */
export interface Theme {
  readonly name: string;
  /** Made before the sites are cut off. */
  readonly base?: Edit;
  readonly edits: readonly Edit[];
}

export const isObject = (value: Json | undefined): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
export const isList = (value: Json | undefined): value is readonly Json[] => Array.isArray(value);

export const pathTo = (path: string, name: string | number): string =>
  `${path}${path === '' ? '' : '/'}${String(name).replaceAll('/', '~1')}`;

export function edited(object: JsonObject, edit: Edit): JsonObject {
  let result: Json | undefined = object;
  for (const [path, value] of Object.entries(edit)) result = put(result, path.split('/'), value);
  return result as JsonObject;
}

function put(node: Json | undefined, path: readonly string[], value: Json | undefined): Json | undefined {
  const [step, ...rest] = path;
  if (step === undefined) return value;
  if (node === undefined && value === undefined) return undefined;
  if (/^(\+|\d+)$/.test(step)) {
    const items = isList(node) ? node : [];
    const index = step === '+' ? items.length : Number(step);
    const item = put(items[index], rest, value);
    return items.toSpliced(index, 1, ...(item === undefined ? [] : [item]));
  }
  const name = step.replaceAll('~1', '/');
  const { [name]: old, ...others } = isObject(node) ? node : {};
  const inner = put(old, rest, value);
  return inner === undefined ? others : { ...others, [name]: inner };
}

/** The same edit of the object at a path. */
export const below = (path: string, edit: Edit): Edit =>
  Object.fromEntries(Object.entries(edit).map(([inner, value]) => [`${path}/${inner}`, value]));

export const themeBelow = (path: string, { name, base = {}, edits }: Theme): Theme => ({
  name,
  base: below(path, base),
  edits: edits.map((edit) => below(path, edit)),
});

export const isOfStatus = (edit: Edit): boolean => Object.keys(edit).some((path) => /^status\b/.test(path));

export const describe = (edit: Edit): string =>
  JSON.stringify(edit, (_, value: unknown) =>
    typeof value === 'string' && value.length > 200 ? `(${value.length} characters)` : (value ?? null),
  );
