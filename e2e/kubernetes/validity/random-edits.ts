/**
 * Random edits by the OpenAPI schema that kube-apiserver publishes, so that they reach fields that no theme
 * names. Values come from small sets: then names collide, references resolve, and numbers cross.
 */
import type { SimRandom } from '../../../datastore/testing/sim-random.ts';
import { isList, isObject, pathTo, type Edit, type Json, type JsonObject } from './edit.ts';

interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly type?: string;
  readonly format?: string;
  readonly enum?: readonly Json[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema;
  readonly items?: Schema;
  readonly required?: readonly string[];
  readonly 'x-kubernetes-group-version-kind'?: readonly { readonly kind: string }[];
}

export interface OpenApi {
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

/** A struct of an object, at which edits begin. */
export interface Focus {
  readonly path: string;
  readonly schema: Schema;
}

const SCALARS: Readonly<Record<string, readonly Json[]>> = {
  Quantity: ['1', '2', '4'],
  IntOrString: [1, 80, 'a', '50%'],
  Time: ['2026-01-01T00:00:00Z', '2026-01-02T00:00:00Z'],
  byte: ['YQ==', 'e30='],
  boolean: [true, false],
  integer: [0, 1, 2, 3, 80, 700],
};
const TEXTS: readonly (readonly [field: RegExp, values: readonly string[]])[] = [
  [/^(mountPath|devicePath|path)$/, ['/a', '/b', 'a']],
  [/CIDR|Ranges/, ['10.1.0.0/24', '10.2.0.0/24']],
  [/IPs?$|^ip$|nameservers/, ['192.0.2.7', '192.0.2.8']],
  [/^status$/, ['True', 'False']],
  [/^operator$/, ['In', 'Exists']],
  [/finalizers/, ['example.test/a', 'orphan', 'foregroundDeletion']],
  [/^restartPolicy$/, ['Always', 'Never']],
  [/^resourceName$/, ['cpu', 'memory']],
  [/^schedule$/, ['1 * * * *', '2 * * * *']],
  [/^/, ['a', 'b', 'c']],
];
const RESOURCES = ['cpu', 'memory', 'example.test/gpu'];
/** The other fields of the metadata are the server's. */
const METADATA = ['labels', 'annotations', 'finalizers', 'ownerReferences'];

export class RandomEdits {
  readonly root: Focus;
  readonly #schemas: OpenApi['components']['schemas'];
  readonly #random: SimRandom;

  constructor({ components: { schemas } }: OpenApi, kind: string, random: SimRandom) {
    const schema = Object.values(schemas).find((one) =>
      one['x-kubernetes-group-version-kind']?.some((name) => name.kind === kind),
    );
    if (schema === undefined) throw new Error(`OpenAPI has no kind ${kind}`);
    this.root = { path: '', schema };
    this.#schemas = schemas;
    this.#random = random;
  }

  /** A struct of the object. Those with more fields, which have more rules, are more likely. */
  focus(object: JsonObject): Focus {
    const found: Focus[] = [];
    const visit = (node: Json | undefined, path: string, schema: Schema): void => {
      if (isList(node)) node.forEach((item, i) => visit(item, pathTo(path, i), this.#resolve(schema.items)));
      for (const name of isObject(node) ? this.#fieldsOf(schema) : []) {
        found.push({ path, schema });
        visit((node as JsonObject)[name], pathTo(path, name), this.#schemaOf(schema, name));
      }
    };
    visit(object, '', this.root.schema);
    return this.#random.pick(found);
  }

  /** One or two changes: some fields are only valid together. */
  edit(object: JsonObject, { path, schema }: Focus): Edit {
    const node = path
      .split('/')
      .reduce<Json | undefined>(
        (at, name) => (name === '' ? at : (at as JsonObject | undefined)?.[name]),
        object,
      );
    const change = (): Edit => this.#changeWithin(node ?? {}, path, schema, '');
    return this.#random.chance(0.25) ? { ...change(), ...change() } : change();
  }

  #changeWithin(node: Json, path: string, schema: Schema, field: string): Edit {
    const random = this.#random;
    if (isList(node) && schema.items !== undefined) {
      const index = random.below(node.length + 1);
      return this.#change(node[index], pathTo(path, index), this.#resolve(schema.items), field);
    }
    const names = this.#fieldsOf(schema);
    if (!isObject(node) || names.length === 0) return { [path]: this.#value(schema, field, 0) };
    const present = names.filter((name) => name in node);
    const name = random.pick(present.length > 0 && random.chance(0.5) ? present : names);
    return this.#change(node[name], pathTo(path, name), this.#schemaOf(schema, name), name);
  }

  #change(node: Json | undefined, path: string, schema: Schema, field: string): Edit {
    if (node === undefined) return { [path]: this.#value(schema, field, 0) };
    return this.#random.chance(0.2) ? { [path]: undefined } : this.#changeWithin(node, path, schema, field);
  }

  #value(schema: Schema, field: string, depth: number): Json {
    const random = this.#random;
    const scalars = schema.enum ?? SCALARS[schema.format ?? ''] ?? SCALARS[schema.type ?? ''];
    if (scalars !== undefined) return random.pick(scalars);
    if (schema.items !== undefined) return [this.#value(this.#resolve(schema.items), field, depth + 1)];
    if (schema.type !== 'object') return random.pick(TEXTS.find(([name]) => name.test(field))![1]);
    const names = this.#fieldsOf(schema);
    const optional = names.length === 0 || depth > 4 ? [] : [random.pick(names), random.pick(names)];
    // Kubernetes requires these, although OpenAPI does not say so.
    const needed = [...(schema.required ?? []), ...names.filter((name) => /^(name|image)$/.test(name))];
    return Object.fromEntries(
      [...needed, ...optional.slice(random.below(2))].map((name) => [
        name,
        this.#value(this.#schemaOf(schema, name), name, depth + 1),
      ]),
    );
  }

  /** The fields of a struct, or some keys of a map. */
  #fieldsOf({ properties = {}, additionalProperties: values }: Schema): readonly string[] {
    if (values !== undefined)
      return this.#resolve(values).format === 'Quantity' ? RESOURCES : ['a', 'b', 'c'];
    if ('managedFields' in properties) return METADATA;
    return Object.keys(properties).filter(
      (name) => !('metadata' in properties && /^(apiVersion|kind)$/.test(name)),
    );
  }

  #schemaOf(parent: Schema, name: string): Schema {
    return this.#resolve(parent.properties?.[name] ?? parent.additionalProperties);
  }

  #resolve(schema: Schema = {}): Schema {
    const name = (schema.$ref ?? schema.allOf?.[0]?.$ref)?.split('/').at(-1);
    if (name === undefined) return schema;
    const format = name.split('.').at(-1)!;
    return format in SCALARS ? { format } : this.#schemas[name]!;
  }
}
