/**
 * Checks what a site pushes. The hub's apiserver does not see it arrive, and one object that it cannot decode
 * would break the lists of the whole fleet.
 */
import { decode, type DecodedObject } from '../../merge/codec/codec.ts';
import { JsonReader } from '../../merge/codec/json-reader.ts';
import { isCustom } from '../../merge/schema/schema.ts';
import type { Scalar, Schema } from '../../merge/schema/types.ts';
import { entrySchema, isFolded, isUnknownKey, nodeAt, textAt, type TreeNode } from '../../merge/tree.ts';
import { fleetLimits } from '../limits.ts';
import { isTypeMeta } from '../objects/formats.ts';
import { hubPathOf, KEPT_LABEL } from '../objects/names.ts';
import { NAMESPACES, type ObjectPath, type StoredKind } from '../objects/scope.ts';
import { problemOfContent } from './content.ts';

const NAMESPACE = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const NAME = /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/;
/** Go takes long to parse a quantity with a huge exponent. */
const QUANTITY = /^[+-]?(\d{1,30}(\.\d{0,30})?|\.\d{1,30})([KMGTPE]i|[numkMGTPE]|[eE][+-]?\d{1,2})?$/;
const TIME = /^\d{4}-\d\d-\d\dT([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{6})?Z$/;

/** @returns why the hub cannot have an object of this name; null if it can */
export function problemOfPath(site: string, resource: StoredKind, path: ObjectPath): string | null {
  if ((path.namespace !== '') !== resource.isNamespaced)
    return `a ${resource.kind} ${resource.isNamespaced ? 'needs a' : 'has no'} namespace`;
  const { namespace, name } = hubPathOf(site, path);
  const space = path.resource === NAMESPACES ? name : namespace;
  if (space !== '' && !NAMESPACE.test(space))
    return 'the name of its namespace is invalid, or has more than 63 characters with that of the site';
  return NAME.test(name) && NAME.test(path.namespace || path.name)
    ? null
    : 'its name is invalid, or too long with that of the site';
}

function isInteger(node: TreeNode, bits: number): boolean {
  if (node.kind !== 'number' || !/^-?(0|[1-9]\d{0,18})$/.test(node.text)) return false;
  return BigInt.asIntN(bits, BigInt(node.text)) === BigInt(node.text);
}

function isTime(node: TreeNode, hasFraction: boolean): boolean {
  if (node.kind !== 'string' || !TIME.test(node.value) || node.value.includes('.') !== hasFraction)
    return false;
  // Go refuses the 30th of February, which JavaScript takes for a day in March.
  const ms = Date.parse(node.value);
  return !Number.isNaN(ms) && new Date(ms).toISOString().slice(0, 10) === node.value.slice(0, 10);
}

/** Go refuses deep nesting and huge numbers, also under a name that occurs again. */
function readPlain(reader: JsonReader): void {
  const first = reader.peek();
  if (first === '{') reader.object(() => readPlain(reader));
  else if (first === '[') reader.array(() => readPlain(reader));
  else if (first === '"') reader.string();
  else if (/[tfn]/.test(first)) reader.word(first === 't' ? 'true' : first === 'f' ? 'false' : 'null');
  else if (!Number.isFinite(Number(reader.number()))) throw new RangeError('too large a number');
}

function isJsonObject(node: TreeNode): boolean {
  if (node.kind !== 'bytes') return false;
  const reader = new JsonReader(Buffer.from(node.value).toString());
  try {
    reader.object(() => readPlain(reader));
    return reader.peek() === '';
  } catch {
    return false;
  }
}

const scalars: Record<Scalar, (node: TreeNode) => boolean> = {
  string: ({ kind }) => kind === 'string',
  bool: ({ kind }) => kind === 'bool',
  int32: (node) => isInteger(node, 32),
  int64: (node) => isInteger(node, 64),
  double: (node) => node.kind === 'number' && Number.isFinite(Number(node.text)),
  bytes: ({ kind }) => kind === 'bytes',
  intOrString: (node) => node.kind === 'string' || isInteger(node, 32),
  quantity: (node) => QUANTITY.test(node.kind === 'number' ? node.text : textAt(node)),
  time: (node) => isTime(node, false),
  microTime: (node) => isTime(node, true),
  raw: isJsonObject,
  opaque: () => false,
};

/** @returns the problem of the first field that has one */
export function problemOfTree(node: TreeNode, schema: Schema, path: string): string | null {
  if (node.kind === 'null') return null;
  if (isFolded(node)) return `${path} has too many fields to be checked`;
  if (schema.kind === 'scalar')
    return scalars[schema.type](node) ? null : `${path} is not a valid ${schema.type}`;
  if (schema.kind !== 'any' && node.kind !== (schema.kind === 'list' ? 'list' : 'fields'))
    return `${path} has the wrong type`;
  if (node.kind === 'number' && !scalars.double(node)) return `${path} is too large a number`;
  if (node.kind === 'list')
    for (const item of node.items) {
      const problem = problemOfTree(item, schema.kind === 'list' ? schema.items : schema, `${path}[]`);
      if (problem !== null) return problem;
    }
  if (node.kind === 'fields')
    for (const [name, entry] of node.entries) {
      const at = path === '' ? name : `${path}.${name}`;
      const isUnknown = schema.kind === 'struct' && !isCustom(schema) && !schema.fields.has(name);
      if (isUnknown && !(isTypeMeta(name) && entry.kind === 'string'))
        return `${at} is a field of a newer Kubernetes than this gateway knows`;
      const problem = problemOfTree(entry, entrySchema(schema, name), at);
      if (problem !== null) return problem;
    }
  return null;
}

/** A newer Kubernetes writes its new fields in protobuf even if they are not set. */
function withoutEmptyUnknown<T extends TreeNode>(node: T): T {
  if (node.kind === 'list') return { ...node, items: node.items.map(withoutEmptyUnknown) };
  if (node.kind !== 'fields') return node;
  const isEmpty = (entry: TreeNode): boolean =>
    entry.kind === 'bytes' && entry.value.length <= 3 && entry.value.at(-1) === 0;
  const entries = [...node.entries].filter(([name, entry]) => !isUnknownKey(name) || !isEmpty(entry));
  return { ...node, entries: new Map(entries.map(([name, entry]) => [name, withoutEmptyUnknown(entry)])) };
}

/** @returns the object, or why it is refused */
export function admit(resource: StoredKind, path: ObjectPath, value: Uint8Array): DecodedObject | string {
  if (resource.isConverted === true) return 'the hub would need a conversion webhook to read it';
  if (value.length > fleetLimits.object_bytes) return `it is larger than ${fleetLimits.object_bytes} bytes`;
  const decoded = decode(value);
  if (decoded === null) return 'it is encrypted, or not a Kubernetes object';
  const { kind, apiVersion, uid, format } = decoded;
  if (kind !== resource.kind || !resource.apiVersions.includes(apiVersion))
    return `the hub has only ${resource.kind} of ${resource.apiVersions.join(', ')} under this key`;
  const tree = format === 'protobuf' ? withoutEmptyUnknown(decoded.tree) : decoded.tree;
  const envelope =
    format === 'protobuf' ? { tail: Uint8Array.of(0x1a, 0, 0x22, 0) } : { tail: Buffer.from('\n') };
  const problem = problemOfTree(tree, decoded.schema, '') ?? problemOfContent(decoded);
  if (problem !== null) return problem;
  if (
    textAt(tree, 'metadata', 'name') !== path.name ||
    textAt(tree, 'metadata', 'namespace') !== path.namespace
  )
    return 'its name or namespace is not that of its key';
  if (uid === '') return 'it has no uid';
  if (nodeAt(tree, 'metadata', 'annotations', KEPT_LABEL) !== undefined)
    return `the annotation ${KEPT_LABEL} is reserved`;
  // The hub's apiserver need not have CBOR enabled.
  return { ...decoded, tree, envelope, format: format === 'cbor' ? 'json' : format };
}
