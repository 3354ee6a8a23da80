/**
 * Builders for the schema of a custom resource. Each builder returns the OpenAPI schema of a field together
 * with its TypeScript type, so the two cannot disagree. The schemas are *structural* (every field has a
 * type), as apiextensions.k8s.io/v1 requires.
 */
import type { Plain } from '../plain.ts';

export type JsonSchema = { readonly [key: string]: unknown };

/** A field of type T. `O`: the field may be absent even after the apiserver has applied the defaults. */
export interface ResourceField<T, O extends boolean = false> {
  readonly json: JsonSchema;
  readonly optional: O;
  readonly type?: T;
}

/** A CEL rule that the apiserver checks. `message` is shown to the user when it fails. */
export interface ValidationRule {
  readonly rule: string;
  readonly message: string;
  /** Path of the invalid field, relative to the field with the rule. */
  readonly fieldPath?: string;
  /** The rule also applies on creation, and `oldSelf` is an optional value. Needs Kubernetes 1.30. */
  readonly optionalOldSelf?: true;
}

interface FieldOptions<T> {
  readonly default?: T;
  readonly rules?: readonly ValidationRule[];
}

type ResourceFields = Readonly<Record<string, ResourceField<unknown, boolean>>>;
type Simplify<T> = { [K in keyof T]: T[K] };
type ObjectOf<F extends ResourceFields> = Simplify<
  { readonly [K in keyof F as F[K]['optional'] extends true ? never : K]: Infer<F[K]> } & {
    readonly [K in keyof F as F[K]['optional'] extends true ? K : never]?: Infer<F[K]>;
  }
>;

/** The TypeScript type of a field. */
export type Infer<F> = F extends ResourceField<infer T, boolean> ? T : never;

/** Descriptions are written over several lines; the schema has them on one. */
const oneLine = (text: string): string => text.trim().replace(/\s+/g, ' ');

function field<T>(
  type: string | undefined,
  description: string,
  keywords: JsonSchema,
  { default: value, rules }: FieldOptions<T> = {},
): ResourceField<T> {
  return {
    optional: false,
    json: {
      ...(type === undefined ? {} : { type }),
      description: oneLine(description),
      ...(value === undefined ? {} : { default: value }),
      ...keywords,
      ...(rules === undefined
        ? {}
        : { 'x-kubernetes-validations': rules.map((rule) => ({ ...rule, message: oneLine(rule.message) })) }),
    },
  };
}

export const text = (
  description: string,
  options: FieldOptions<string> & {
    readonly pattern?: string;
    readonly minLength?: number;
    readonly maxLength?: number;
  } = {},
): ResourceField<string> => {
  const { pattern, minLength, maxLength } = options;
  return field(
    'string',
    description,
    {
      ...(pattern === undefined ? {} : { pattern }),
      ...(minLength === undefined ? {} : { minLength }),
      maxLength: maxLength ?? 253,
    },
    options,
  );
};

export const choice = <const V extends string>(
  description: string,
  values: readonly V[],
  options: FieldOptions<NoInfer<V>> = {},
): ResourceField<V> => field('string', description, { enum: values }, options);

export const integer = (
  description: string,
  minimum: number,
  maximum: number,
  options: FieldOptions<number> = {},
): ResourceField<number> => field('integer', description, { format: 'int32', minimum, maximum }, options);

/** A number that may exceed 32 bits. */
export const largeInteger = (description: string): ResourceField<number> =>
  field('integer', description, { format: 'int64' });

export const boolean = (description: string, options: FieldOptions<boolean> = {}): ResourceField<boolean> =>
  field('boolean', description, {}, options);

/** A Kubernetes quantity: `10Gi`, `500m`, or a plain number. */
export const quantity = (
  description: string,
  options: FieldOptions<string | number> = {},
): ResourceField<string | number> =>
  field(
    undefined,
    description,
    {
      'x-kubernetes-int-or-string': true,
      anyOf: [{ type: 'integer' }, { type: 'string' }],
      pattern: '^[0-9]+(\\.[0-9]+)?(m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei)?$',
    },
    options,
  );

export const intOrPercent = (description: string): ResourceField<string | number> =>
  field(undefined, description, {
    'x-kubernetes-int-or-string': true,
    anyOf: [{ type: 'integer' }, { type: 'string' }],
    pattern: '^[0-9]+%?$',
  });

/** A Go duration in whole units: `90s`, `10m`, `1h30m`. */
export const duration = (description: string, options: FieldOptions<string> = {}): ResourceField<string> =>
  text(description, { pattern: '^([0-9]+(ms|s|m|h))+$', maxLength: 32, ...options });

export const object = <F extends ResourceFields>(
  description: string,
  fields: F,
  options: FieldOptions<Record<string, never>> = {},
): ResourceField<ObjectOf<F>> => {
  const required = Object.entries(fields)
    .filter(([, { json, optional: isOptional }]) => !isOptional && json['default'] === undefined)
    .map(([name]) => name);
  const properties = Object.fromEntries(Object.entries(fields).map(([name, { json }]) => [name, json]));
  // The apiserver validates a default before it fills in the defaults nested inside it, so the default of an
  // object must contain those of its fields.
  const value =
    options.default === undefined
      ? undefined
      : Object.fromEntries(
          Object.entries(properties)
            .filter(([, json]) => json['default'] !== undefined)
            .map(([name, json]) => [name, json['default']]),
        );
  return field('object', description, { ...(required.length === 0 ? {} : { required }), properties }, {
    ...options,
    ...(value === undefined ? {} : { default: value }),
  } as FieldOptions<ObjectOf<F>>);
};

/** `keys`: the fields that identify an element. Without them, the list is replaced as a whole. */
export const list = <T>(
  description: string,
  items: ResourceField<T>,
  options: FieldOptions<readonly T[]> & {
    readonly keys?: readonly string[];
    readonly maxItems?: number;
  } = {},
): ResourceField<readonly T[]> =>
  field(
    'array',
    description,
    {
      items: items.json,
      maxItems: options.maxItems ?? 256,
      ...(options.keys === undefined
        ? { 'x-kubernetes-list-type': 'atomic' }
        : { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': options.keys }),
    },
    options,
  );

/** A map of strings: labels, annotations, selectors. */
export const stringMap = (description: string): ResourceField<Readonly<Record<string, string>>> =>
  field('object', description, {
    additionalProperties: { type: 'string', maxLength: 65_536 },
    maxProperties: 128,
  });

/**
 * An object that Kubernetes defines. It is passed on unchanged, so mistakes in it are reported only when the
 * operator applies the object that contains it.
 */
export const kubernetesObject = <T = Record<string, unknown>>(
  description: string,
): ResourceField<Plain<NoInfer<T>>> =>
  field('object', description, { 'x-kubernetes-preserve-unknown-fields': true });

export const kubernetesList = <T>(description: string, item: string): ResourceField<readonly Plain<T>[]> =>
  list(description, kubernetesObject<T>(item), { maxItems: 64 });

export const optional = <T>({ json }: ResourceField<T, boolean>): ResourceField<T, true> => ({
  json,
  optional: true,
});

/** A default for the whole object only. Its fields get none where the object exists. */
export const whenAbsent = <T>(object: ResourceField<T>, value: NoInfer<T>): ResourceField<T> => ({
  ...object,
  json: { ...object.json, default: value },
});
