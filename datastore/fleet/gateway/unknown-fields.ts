/**
 * A site may have a newer definition of a custom resource than the hub. The hub's apiserver drops the fields
 * that it does not know with any edit, and the site would take that for their removal. So they are noted in an
 * annotation on the way up, and put back on the way down.
 */
import { comparable, decode, encode, type DecodedObject } from '../../merge/codec/codec.ts';
import {
  equal,
  fields,
  itemsAt,
  list,
  nodeAt,
  string,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../../merge/tree.ts';
import { withEntry } from '../objects/names.ts';
import type { CustomSchema } from '../objects/scope.ts';

const UNKNOWN_FIELDS = 'edgestore.dev/unknown-fields';
const KEPT_AS_IT_IS: CustomSchema = { 'x-kubernetes-preserve-unknown-fields': true };

interface Validation {
  readonly openAPIV3Schema?: CustomSchema;
}
interface DefinitionSpec {
  readonly group: string;
  /** As v1beta1, in which definitions are stored, has a schema that all versions share. */
  readonly validation?: Validation;
  readonly versions?: readonly { readonly name: string; readonly schema?: Validation }[];
}

/** @param definition as it is stored @returns its schemas by API version */
export function schemasOf(definition: Uint8Array): Map<string, CustomSchema> {
  const text = Buffer.from(comparable(definition)).toString();
  if (!text.startsWith('{')) return new Map();
  // Descriptions are most of a definition.
  const { spec } = JSON.parse(text, (name, value: unknown) =>
    name === 'description' && typeof value === 'string' ? undefined : value,
  ) as { spec: DefinitionSpec };
  return new Map(
    spec.versions?.map(({ name, schema = spec.validation }) => [
      `${spec.group}/${name}`,
      schema?.openAPIV3Schema ?? KEPT_AS_IT_IS,
    ]),
  );
}

/** @returns undefined if the apiserver drops the field */
function schemaOfField(schema: CustomSchema, name: string): CustomSchema | undefined {
  const { properties = {}, additionalProperties: others } = schema;
  if (schema['x-kubernetes-embedded-resource'] && ['apiVersion', 'kind', 'metadata'].includes(name))
    return KEPT_AS_IT_IS;
  if (Object.hasOwn(properties, name)) return properties[name];
  if (typeof others === 'object') return others;
  return others === true || schema['x-kubernetes-preserve-unknown-fields'] ? KEPT_AS_IT_IS : undefined;
}

/** What the apiserver leaves of a node. */
function known(node: TreeNode, schema: CustomSchema): TreeNode {
  if (schema === KEPT_AS_IT_IS) return node;
  if (node.kind === 'list') return list(node.items.map((item) => known(item, schema.items ?? KEPT_AS_IT_IS)));
  if (node.kind !== 'fields') return node;
  return fields(
    [...node.entries].flatMap(([name, entry]) => {
      const own = schemaOfField(schema, name);
      return own === undefined ? [] : [[name, known(entry, own)] as const];
    }),
  );
}

/** Only the branches that have unknown fields. Lists stay whole, so that their elements can be found again. */
function unknown(node: TreeNode, schema: CustomSchema | undefined): TreeNode | undefined {
  if (schema === undefined) return node;
  if (node.kind !== 'fields') return equal(node, known(node, schema)) ? undefined : node;
  const entries = [...node.entries].flatMap(([name, entry]) => {
    const part = unknown(entry, schemaOfField(schema, name));
    return part === undefined ? [] : [[name, part] as const];
  });
  return entries.length === 0 ? undefined : fields(entries);
}

function restored(node: TreeNode, noted: TreeNode | undefined, schema: CustomSchema): TreeNode {
  if (node.kind === 'list') {
    const [before, items] = [itemsAt(noted), schema.items ?? KEPT_AS_IT_IS];
    const idOf = (item: TreeNode): TreeNode => nodeAt(item, 'name') ?? known(item, items);
    const ids = before.map(idOf);
    return list(
      node.items.map((item, i) => {
        const id = idOf(item);
        const at = ids[i] && equal(ids[i], id) ? i : ids.findIndex((other) => equal(other, id));
        return restored(item, before[at < 0 && before.length === node.items.length ? i : at], items);
      }),
    );
  }
  if (node.kind !== 'fields' || noted?.kind !== 'fields') return node;
  const entries = new Map(node.entries);
  for (const [name, entry] of noted.entries) {
    const [own, present] = [schemaOfField(schema, name), entries.get(name)];
    if (own === undefined) entries.set(name, entry);
    else if (present !== undefined) entries.set(name, restored(present, entry, own));
  }
  return fields(entries);
}

const asRoot = (schema: CustomSchema): CustomSchema => ({
  ...schema,
  'x-kubernetes-embedded-resource': true,
});

export function withUnknownNoted(object: DecodedObject, schema: CustomSchema | undefined): DecodedObject {
  const part = schema && (unknown(object.tree, asRoot(schema)) as FieldsNode | undefined);
  if (part === undefined) return object;
  const tree = fields([...part.entries, ['metadata', fields([['uid', string(object.uid)]])]]);
  const note = string(
    Buffer.from(encode({ ...object, format: 'json', tree }))
      .toString()
      .trim(),
  );
  return { ...object, tree: withEntry(object.tree, 'annotations', UNKNOWN_FIELDS, note) };
}

export function withUnknownRestored(object: DecodedObject, schema: CustomSchema | undefined): DecodedObject {
  const note = textAt(object.tree, 'metadata', 'annotations', UNKNOWN_FIELDS);
  if (schema === undefined || note === '') return object;
  const tree = withEntry(object.tree, 'annotations', UNKNOWN_FIELDS, undefined);
  return { ...object, tree: restored(tree, decode(Buffer.from(note))?.tree, asRoot(schema)) as FieldsNode };
}
