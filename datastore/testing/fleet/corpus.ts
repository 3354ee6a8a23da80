/** The objects of the corpus that cross between a site and its hub, and damaged versions of them. */
import { builtinResources, type ObjectPath, type StoredKind } from '../../fleet/objects/scope.ts';
import { decode, encode, type DecodedObject } from '../../merge/codec/codec.ts';
import type { Schema } from '../../merge/schema/types.ts';
import { corpus } from '../../merge/testing/corpus.ts';
import {
  bool,
  bytes,
  EMPTY,
  entrySchema,
  fields,
  list,
  nodeAt,
  NULL,
  number,
  replaceAt,
  string,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../../merge/tree.ts';
import type { SimRandom } from '../sim-random.ts';

export interface Sample {
  /** `FORMAT APIVERSION KIND` */
  readonly title: string;
  readonly resource: StoredKind;
  readonly path: ObjectPath;
  readonly value: Uint8Array;
  readonly object: DecodedObject;
}

const resources: readonly StoredKind[] = [
  ...builtinResources,
  {
    name: 'example.test/things',
    kind: 'Thing',
    apiVersions: ['example.test/v1'],
    isNamespaced: true,
    isOwn: true,
  },
  {
    name: 'example.test/wides',
    kind: 'Wide',
    apiVersions: ['example.test/v1alpha1'],
    isNamespaced: false,
    isOwn: true,
  },
];

export const samples: readonly Sample[] = [...corpus()].flatMap(([title, value]) => {
  const resource = resources.find(({ kind }) => title.endsWith(` ${kind}`));
  if (resource === undefined) return [];
  const object = decode(value)!;
  const [namespace, name] = ['namespace', 'name'].map((field) => textAt(object.tree, 'metadata', field));
  return [
    { title, resource, path: { resource: resource.name, namespace: namespace!, name: name! }, value, object },
  ];
});

export const sampleOf = (kind: string, format = 'json'): Sample =>
  samples.find(({ object }) => object.kind === kind && object.format === format)!;

const raw = (text: string): TreeNode => bytes(Buffer.from(text));

/** What might pass for a value of this type. undefined removes the field. */
function oddValues(schema: Schema): (TreeNode | undefined)[] {
  if (schema.kind === 'list') return [undefined, list([NULL]), list([EMPTY])];
  if (schema.kind === 'struct') return [undefined, EMPTY];
  if (schema.kind === 'map') return [undefined, replaceAt(EMPTY, ['a b/c/\u001b'], NULL)];
  if (schema.kind === 'any') return [NULL, string('a/b/c'), number('1e999'), number('-1e308'), list([EMPTY])];
  const texts = (...all: string[]): TreeNode[] => all.map(string);
  if (schema.type === 'string') return [undefined, string('a/b/c \u001b%!')];
  if (schema.type === 'quantity')
    return texts('1.', '-.5Ei', '+9e99', '1e-99', '1.Ki', `${'9'.repeat(30)}Ei`, '1e');
  if (schema.type === 'time') return [NULL, ...texts('0000-01-01T00:00:00Z', '9999-12-31T23:59:59Z')];
  if (schema.type === 'raw')
    return ['{"a":1e999,"a":1}', '[]', '7', '{"kind":7}', '{"a":"\\ud800"}'].map(raw);
  return [undefined, number('-2147483648'), number('2147483648')];
}

/** Each tree has one change. @param seen the fields that have had their turn */
function changesOf(node: TreeNode, schema: Schema, owner: string, seen: Set<string>): TreeNode[] {
  if (node.kind === 'list')
    return node.items.flatMap((item, i) =>
      changesOf(item, schema.kind === 'list' ? schema.items : schema, owner, seen).map((changed) =>
        list(node.items.with(i, changed)),
      ),
    );
  if (node.kind !== 'fields') return [];
  return [...node.entries].flatMap(([name, entry]) => {
    const field = schema.kind === 'struct' ? `${schema.name}.${name}` : `${owner}.*`;
    const type = entrySchema(schema, name);
    const odd = seen.has(field) ? [] : oddValues(type);
    seen.add(field);
    return [...odd, ...changesOf(entry, type, field, seen)].map((value) => replaceAt(node, [name], value));
  });
}

/** Odd values in each field of each type, and changed bytes. Each has a name of its own. */
export function mutants(random: SimRandom): Omit<Sample, 'object'>[] {
  const seen = new Set<string>();
  const isPod = ({ object }: Sample): number => Number(object.kind === 'Pod');
  // Of all that have a pod's fields, its table looks at most.
  const own = samples.filter(({ resource }) => resource.isOwn).toSorted((a, b) => isPod(b) - isPod(a));
  return own.flatMap(({ title, resource, path, object }) => {
    for (const field of seen)
      if (/OwnerReference|LabelSelector|ObjectMeta\.(annotations|labels)/.test(field)) seen.delete(field);
    const changed = object.format === 'json' ? changesOf(object.tree, object.schema, '', seen) : [];
    const unchanged = Array.from({ length: 40 }, () => object.tree);
    return [...changed, ...unchanged].map((tree, i) => {
      const name = `${object.format}-${i}`;
      let named = replaceAt(tree as FieldsNode, ['metadata', 'name'], string(name));
      // They would be most of the bytes.
      if (
        i % 8 > 0 &&
        nodeAt(tree, 'metadata', 'managedFields') === nodeAt(object.tree, 'metadata', 'managedFields')
      )
        named = replaceAt(named, ['metadata', 'managedFields'], undefined);
      const value = Uint8Array.from(encode({ ...object, tree: named }));
      if (i >= changed.length) value[random.below(value.length)]! ^= 1 << random.below(8);
      return { title, resource, path: { ...path, name }, value };
    });
  });
}

const changed = (kind: string, path: string[], value: TreeNode): Sample => {
  const sample = sampleOf(kind);
  const object = { ...sample.object, tree: replaceAt(sample.object.tree, path, value) };
  return { ...sample, object, value: encode(object) };
};
const struct = (entries: Record<string, TreeNode>): TreeNode => fields(Object.entries(entries));

/** Each has valid types, and would break the list of its kind. With the reason for which it is refused. */
export const poisons: readonly (readonly [Sample, RegExp])[] = [
  [
    changed('Deployment', ['metadata', 'annotations', 'deprecated.deployment.rollback.to'], string('x')),
    /not a number/,
  ],
  [
    changed('DaemonSet', ['metadata', 'annotations', 'deprecated.daemonset.template.generation'], string('')),
    /not a number/,
  ],
  [
    changed('HorizontalPodAutoscaler', ['spec', 'metrics'], list([struct({ type: string('External') })])),
    /lacks the source/,
  ],
  [
    changed(
      'ControllerRevision',
      ['metadata', 'ownerReferences'],
      list([struct({ apiVersion: string('a/b/c'), controller: bool(true) })]),
    ),
    /not a version/,
  ],
];
