/** Reads from a CustomResourceDefinition which fields it validates together (ties.ts). */
import { markOf, type Tie } from './ties.ts';

/** Every update carries the marks. Beyond this, each field of the first level counts as one value. */
const MARKS_LENGTH_MAX = 512;

const WHOLE_SPEC: Tie = { parent: [], names: ['spec'] };
/** Of the fields whose rules are looked at. A deeper struct is one value. */
const DEPTH_MAX = 32;

/** Keywords that restrict an object as a whole. `required` does not: a merge keeps what all siblings have. */
const OBJECT_KEYWORDS = [
  'allOf',
  'anyOf',
  'oneOf',
  'not',
  'enum',
  'minProperties',
  'maxProperties',
  'x-kubernetes-embedded-resource',
] as const;
const LIST_KEYWORDS = ['allOf', 'anyOf', 'oneOf', 'not', 'enum', 'minItems', 'maxItems'] as const;

interface DefinedSchema extends Partial<Record<string, unknown>> {
  readonly type?: string;
  readonly properties?: Readonly<Record<string, DefinedSchema>>;
  readonly additionalProperties?: DefinedSchema | boolean;
  readonly required?: readonly string[];
  readonly 'x-kubernetes-list-map-keys'?: readonly string[];
  readonly 'x-kubernetes-validations'?: readonly { readonly rule: string }[];
}

interface Definition {
  readonly spec: {
    /** kube-apiserver stores v1beta1, which has the schema here if all versions have the same. */
    readonly validation?: { readonly openAPIV3Schema?: DefinedSchema };
    readonly versions?: readonly { readonly schema?: Definition['spec']['validation'] }[];
  };
}

/** The keys under which the definition of the object with this key could be stored. */
export function definitionKeysOf(key: string): string[] {
  // PREFIX/GROUP/PLURAL/[NAMESPACE/]NAME, and a group has a dot.
  const names = key.split('/');
  return [names.length - 4, names.length - 3].flatMap((at) => {
    if (at < 0 || !names[at]!.includes('.')) return [];
    const name = `${names[at + 1]}.${names[at]}`;
    return [...names.slice(0, at), 'apiextensions.k8s.io', 'customresourcedefinitions', name].join('/');
  });
}

/** The marks of the ties in all versions. Of a definition that cannot be read, `spec` is one value. */
export function marksOfDefinition(value: Uint8Array): string[] {
  const ties = tiesOfDefinition(value);
  const coarse = ties.map((tie) => (tie.parent.length === 0 ? tie : oneValue(tie.parent.slice(0, 1))));
  return marksIfShort(ties) ?? marksIfShort(coarse) ?? [markOf(WHOLE_SPEC)];
}

function marksIfShort(ties: readonly Tie[]): string[] | undefined {
  const marks = new Set<string>();
  for (const tie of ties)
    if ([...marks.add(markOf(tie))].join('').length > MARKS_LENGTH_MAX) return undefined;
  return [...marks];
}

function tiesOfDefinition(value: Uint8Array): Tie[] {
  try {
    const { validation, versions = [] } = (JSON.parse(Buffer.from(value).toString()) as Definition).spec;
    return [validation, ...versions.map(({ schema }) => schema)].flatMap((version) =>
      tiesIn(version?.openAPIV3Schema ?? {}, []),
    );
  } catch {
    return [WHOLE_SPEC];
  }
}

const oneValue = (path: readonly string[]): Tie => ({ parent: path.slice(0, -1), names: path.slice(-1) });

function tiesIn(schema: DefinedSchema, path: readonly string[]): Tie[] {
  // Other values are not divided by a merge.
  if (schema.type !== 'object' && schema['x-kubernetes-preserve-unknown-fields'] !== true) return [];
  if (path.length >= DEPTH_MAX) return [oneValue(path)];
  const isRoot = path.length === 0;
  // Of the metadata, rules can only read the name.
  const fields = Object.keys(schema.properties ?? {}).filter((name) => !isRoot || name !== 'metadata');
  const read = namesReadBy(schema, path);
  if (read === 'all' && !isRoot) return [oneValue(path)];
  const names = fields.filter((name) => read === 'all' || read.has(name));
  const below = fields
    .filter((name) => read !== 'all' && !read.has(name))
    .flatMap((name) => tiesIn(schema.properties![name]!, [...path, name]));
  return names.length === 0 ? below : [{ parent: path, names }, ...below];
}

/** The fields of an object that the rules at its own level read. */
function namesReadBy(schema: DefinedSchema, path: readonly string[]): ReadonlySet<string> | 'all' {
  const { properties = {}, additionalProperties: values } = schema;
  if (OBJECT_KEYWORDS.some((keyword) => keyword in schema)) return 'all';
  if (typeof values === 'object' && tiesIn(values, [...path, '*']).length > 0) return 'all';
  const names = new Set<string>();
  for (const { rule } of schema['x-kubernetes-validations'] ?? []) {
    // `self.min` and `self.?min` read one field. Anything else, such as `self.all(…)`, may read all.
    for (const [, name] of rule.matchAll(/\b(?:self|oldSelf)\b(?:\.\??(\w+)\b(?!\s*\())?/g)) {
      if (path.length === 0 && name === 'metadata') continue;
      if (name === undefined || !Object.hasOwn(properties, name)) return 'all';
      names.add(name);
    }
  }
  if (path.length === 1 && path[0] === 'status' && restrictsConditions(schema)) names.add('conditions');
  return names;
}

/** The conditions are the only list that merges element by element. */
function restrictsConditions({ properties, required = [] }: DefinedSchema): boolean {
  const conditions = properties?.['conditions'] ?? {};
  return (
    required.includes('conditions') ||
    conditions['x-kubernetes-list-map-keys']?.includes('type') === false ||
    [...LIST_KEYWORDS, 'x-kubernetes-validations'].some((keyword) => keyword in conditions)
  );
}
