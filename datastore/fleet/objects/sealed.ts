/**
 * What a site's apiserver encrypts must not lie beside it in clear text. A merge only asks whether a value of
 * the base is still the same, so a sealed base has keyed hashes in place of its values. Names of fields stay.
 */
import { createHmac } from 'node:crypto';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import type { Schema } from '../../merge/schema/types.ts';
import {
  bytes,
  entrySchema,
  fields,
  isFolded,
  list,
  nodeAt,
  replaceAt,
  string,
  textAt,
  type FieldsNode,
  type LeafNode,
  type TreeNode,
} from '../../merge/tree.ts';
import { annotationOf, HUB_UIDS, withAnnotation } from './delivery-notes.ts';

const HASH_LENGTH = 22;

type LeafChange = (leaf: LeafNode, schema: Schema) => LeafNode | undefined;

function mapLeaves(node: TreeNode, schema: Schema, change: LeafChange): TreeNode | undefined {
  if (node.kind === 'list')
    return list(
      node.items.flatMap(
        (item) => mapLeaves(item, schema.kind === 'list' ? schema.items : schema, change) ?? [],
      ),
    );
  if (node.kind !== 'fields') return change(node, schema);
  return fields(
    [...node.entries].flatMap(([name, entry]) => {
      const changed = mapLeaves(entry, entrySchema(schema, name), change);
      return changed === undefined ? [] : [[name, changed] as const];
    }),
  );
}

/** Of the metadata only labels and annotations are content: `kubectl apply` repeats the whole object there. */
function mapContent(object: DecodedObject, change: LeafChange): DecodedObject {
  const mapped = mapLeaves(object.tree, object.schema, change) as FieldsNode;
  let tree = replaceAt(mapped, ['metadata'], nodeAt(object.tree, 'metadata'));
  for (const name of ['labels', 'annotations'])
    tree = replaceAt(tree, ['metadata', name], nodeAt(mapped, 'metadata', name));
  return { ...object, tree };
}

const contentOf = (leaf: LeafNode): string =>
  leaf.kind === 'bytes' ? Buffer.from(leaf.value).toString('latin1') : JSON.stringify(leaf);

export class Sealer {
  readonly #key: Uint8Array;

  constructor(key: Uint8Array) {
    this.#key = key;
  }

  /** The result can be encoded. Fields that are not decoded, and so cannot take a hash, are left out. */
  seal(object: DecodedObject): DecodedObject {
    const sealed = mapContent(object, (leaf, schema) => this.#hashed(object, leaf, schema));
    const uids = annotationOf(object, HUB_UIDS);
    return uids === '' ? sealed : withAnnotation(sealed, HUB_UIDS, uids);
  }

  /** Puts back each value that one of `versions` has. The other hashes stay, and differ from all values. */
  unseal(sealed: DecodedObject, versions: readonly (DecodedObject | null)[]): DecodedObject {
    const values = new Map<string, LeafNode>();
    for (const version of versions.filter((one) => one !== null))
      mapContent(version, (leaf, schema) => {
        const hash = this.#hashed(sealed, leaf, schema);
        if (hash !== undefined) values.set(contentOf(hash), leaf);
        return leaf;
      });
    return mapContent(sealed, (leaf) => values.get(contentOf(leaf)) ?? leaf);
  }

  #hashed({ tree }: DecodedObject, leaf: LeafNode, schema: Schema): LeafNode | undefined {
    const type = schema.kind === 'scalar' ? schema.type : 'string';
    // With the name, so that equal values of two objects cannot be told.
    const hash = (): string =>
      createHmac('sha256', this.#key)
        .update(`${textAt(tree, 'metadata', 'namespace')}/${textAt(tree, 'metadata', 'name')}/`)
        .update(contentOf(leaf))
        .digest('base64url')
        .slice(0, HASH_LENGTH);
    if (isFolded(leaf)) return undefined;
    if (leaf.kind === 'bytes') return type === 'bytes' ? bytes(Buffer.from(hash())) : undefined;
    const isUnset = leaf.kind === 'null' || (leaf.kind === 'string' && leaf.value === '');
    return type === 'string' && !isUnset ? string(hash()) : leaf;
  }
}
