/** Limits of size, which siblings can exceed together. They are part of the merge rules. */
import { encode } from '../codec/codec.ts';
import type { DecodedObject } from '../codec/types.ts';
import type { TreeNode } from '../tree.ts';
import { valuesAt, type Precondition } from './conditions.ts';

/** Kubernetes' limit for the values of a ConfigMap or Secret. */
const DATA_BYTES_MAX = 1_048_576;
/** Kubernetes' limit for the keys and values of annotations. */
const ANNOTATIONS_BYTES_MAX = 262_144;
/** The default of `--max-request-bytes`. */
const REQUEST_BYTES_MAX = 1_572_864;
/** For the key, which a transaction names three times, and for what the next update adds. */
const REQUEST_RESERVE_BYTES = 4_096;
/** JSON can take six bytes for a character, and some more for each value. */
const ENCODING_GROWTH_MAX = 8;

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** The bytes of all texts in a node, with or without the names of its fields. */
function bytesOf(node: TreeNode, withNames: boolean): number {
  switch (node.kind) {
    case 'string':
      return Buffer.byteLength(node.value);
    case 'bytes':
      return node.value.length;
    case 'number':
      return node.text.length;
    case 'list':
      return sum(node.items.map((item) => bytesOf(item, withNames)));
    case 'fields': {
      let bytes = 0;
      for (const [name, value] of node.entries)
        bytes += bytesOf(value, withNames) + (withNames ? Buffer.byteLength(name) : 0);
      return bytes;
    }
    default:
      return 0;
  }
}

export const dataFits: Precondition = (object) =>
  sum(valuesAt(object, 'data', 'binaryData').map((map) => bytesOf(map, false))) <= DATA_BYTES_MAX;

export const annotationsFit: Precondition = (metadata) =>
  sum(valuesAt(metadata, 'annotations').map((map) => bytesOf(map, true))) <= ANNOTATIONS_BYTES_MAX;

/**
 * Whether kube-apiserver could store an update of the merged object. A sibling above the default limit shows
 * that the limit was raised, and the merge cannot know how far.
 */
export function fitsIntoRequest(merged: DecodedObject, siblings: readonly DecodedObject[]): boolean {
  if (bytesOf(merged.tree, true) * ENCODING_GROWTH_MAX < REQUEST_BYTES_MAX) return true;
  const size = encode(merged).length;
  if (size + REQUEST_RESERVE_BYTES <= REQUEST_BYTES_MAX) return true;
  const largest = Math.max(...siblings.map((sibling) => encode(sibling).length));
  return largest >= size || largest > REQUEST_BYTES_MAX;
}
