/**
 * The dots of an object after a write, without decoding it: both versions are read side by side (protobuf.ts,
 * json.ts). This works if both have the same format and are written as Kubernetes writes them. For all others
 * `Merger.metadataForWrite` decodes both versions, with the same result.
 */
import type { Stamp } from '../../base/stamp.ts';
import { apiGroupOf } from '../codec/api-group.ts';
import { isJson } from '../codec/codec.ts';
import { MalformedObject, NeedsFullDecode } from '../codec/errors.ts';
import { limits } from '../codec/limits.ts';
import { sameBytes } from '../codec/same-bytes.ts';
import { ChangeRecorder } from './tree.ts';
import { Dots, STABLE_DOT } from '../dots.ts';
import { StructPlan } from './protobuf-plan.ts';
import { groupKindOf, type CompiledKindPolicy, type CompiledPolicy } from '../policy/compiled-policy.ts';
import { builtinKinds, customResourceSchema } from '../schema/schema.ts';
import type { Schema } from '../schema/types.ts';
import { ProtobufDiff } from './protobuf.ts';
import { JsonDiff } from './json.ts';

/** "k8s\0" and the tag of runtime.Unknown's first field, TypeMeta. Its length, one byte, comes next. */
const PROTOBUF_START = [0x6b, 0x38, 0x73, 0x00, 0x0a] as const;
const TYPE_META_AT = PROTOBUF_START.length + 1;
const RAW_TAG = 0x12;
/** contentEncoding and contentType, both empty. */
const PROTOBUF_END = [0x1a, 0x00, 0x22, 0x00] as const;

/** kube-apiserver begins a custom resource with this, the apiVersion, `JSON_KIND` and the kind. */
const JSON_API_VERSION = '{"apiVersion":"';
const JSON_KIND = '","kind":"';
/** Clients can define any number of custom resources. */
const CACHED_JSON_KINDS_MAX = 1_000;
const QUOTE = 0x22;
const LINE_FEED = 0x0a;

/** Where the object is in a protobuf value. */
interface ObjectRange {
  /** End of the TypeMeta, which comes before the object. */
  readonly typeMetaTo: number;
  readonly from: number;
  readonly to: number;
}

interface ProtobufKind {
  readonly isLight: boolean;
  readonly root: StructPlan;
}

interface JsonKind {
  readonly schema: Schema;
  readonly policy: CompiledKindPolicy;
}

export class FastDiff {
  readonly #policy: CompiledPolicy;
  /** By the bytes of TypeMeta. */
  readonly #protobufKinds = new Map<string, ProtobufKind>();
  /** By the text from the apiVersion to the kind. */
  readonly #jsonKinds = new Map<string, JsonKind>();

  constructor(policy: CompiledPolicy) {
    this.#policy = policy;
  }

  /**
   * @param dotsBefore the dots of `before`; called only if they are needed
   * @returns the dots of `after`; undefined if both versions must be decoded
   */
  diff(before: Uint8Array, after: Uint8Array, dotsBefore: () => Dots): Dots | undefined {
    if (isJson(after)) return isJson(before) ? this.#diffJson(before, after, dotsBefore) : undefined;
    const [a, b] = [objectRangeOf(before), objectRangeOf(after)];
    if (a === null || b === null || a.typeMetaTo !== b.typeMetaTo) return undefined;
    for (let i = TYPE_META_AT; i < a.typeMetaTo; i++) if (before[i] !== after[i]) return undefined;
    const kind = this.#protobufKindOf(after, b);
    if (kind === undefined) return undefined;
    const dots = dotsBefore();
    if (kind.isLight) return new Dots(dots.created, STABLE_DOT, new Map());
    return withChanges(dots, (changes) =>
      new ProtobufDiff(changes).messages('', before, a.from, a.to, after, b.from, b.to, kind.root),
    );
  }

  #diffJson(before: Uint8Array, after: Uint8Array, dotsBefore: () => Dots): Dots | undefined {
    if (Math.max(before.length, after.length) > limits.value_bytes_max) return undefined;
    const headTo = endOfJsonHead(after);
    if (headTo === 0 || before.length < headTo || !sameBytes(before, 0, headTo, after, 0, headTo))
      return undefined;
    const { schema, policy } = this.#jsonKindOf(after, headTo);
    // Of other kinds little or nothing is compared.
    if (policy.merge !== 'field' || policy.light === true) return undefined;
    return withChanges(dotsBefore(), (changes) =>
      new JsonDiff(changes).objects(
        '',
        { data: before, from: 0, to: endOfJsonObject(before), ends: new Map() },
        { data: after, from: 0, to: endOfJsonObject(after), ends: new Map() },
        schema,
        policy.root,
        1,
      ),
    );
  }

  #jsonKindOf(value: Uint8Array, headTo: number): JsonKind {
    const head = Buffer.prototype.latin1Slice.call(value, JSON_API_VERSION.length, headTo - 1);
    let found = this.#jsonKinds.get(head);
    if (found !== undefined) return found;
    const [apiVersion = '', kind = ''] = head.split(JSON_KIND);
    const schema = builtinKinds().struct(apiVersion, kind) ?? customResourceSchema();
    found = { schema, policy: this.#policy.forObject({ group: apiGroupOf(apiVersion), kind, schema }) };
    if (head.length > limits.cached_text_length_max) return found;
    if (this.#jsonKinds.size >= CACHED_JSON_KINDS_MAX) this.#jsonKinds.clear();
    this.#jsonKinds.set(head, found);
    return found;
  }

  #protobufKindOf(value: Uint8Array, { typeMetaTo }: ObjectRange): ProtobufKind | undefined {
    const typeMeta = Buffer.prototype.latin1Slice.call(value, TYPE_META_AT, typeMetaTo);
    let found = this.#protobufKinds.get(typeMeta);
    if (found !== undefined) return found;
    // In every existing kind both lengths are below 128, one byte each.
    const versionTo = 2 + typeMeta.charCodeAt(1);
    const [apiVersion, kind] = [typeMeta.slice(2, versionTo), typeMeta.slice(versionTo + 2)];
    if (
      typeMeta[0] !== '\x0a' ||
      typeMeta[versionTo] !== '\x12' ||
      typeMeta.charCodeAt(versionTo + 1) !== kind.length
    )
      return undefined;
    const schema = builtinKinds().struct(apiVersion, kind);
    if (schema === undefined) return undefined;
    const object = { group: apiGroupOf(apiVersion), kind, schema };
    found = {
      isLight: this.#policy.isLight(groupKindOf(object)),
      root: StructPlan.root(schema, this.#policy.forObject(object)),
    };
    this.#protobufKinds.set(typeMeta, found);
    return found;
  }
}

/** The dots with the changes that `compare` records. Undefined if the fast path cannot tell them. */
function withChanges(dots: Dots, compare: (changes: ChangeRecorder) => void): Dots | undefined {
  const changes = new ChangeRecorder(new Map<string, Stamp>(dots.exceptions));
  try {
    compare(changes);
  } catch (error) {
    if (error instanceof MalformedObject || error instanceof NeedsFullDecode) return undefined;
    throw error;
  }
  return changes.dots(dots.created, dots.defaultDot);
}

/** The position after the closing quote of the kind; 0 if a value does not begin as a custom resource. */
function endOfJsonHead(value: Uint8Array): number {
  const versionAt = JSON_API_VERSION.length;
  const versionTo = endOfPlainText(value, versionAt);
  const kindAt = versionTo + JSON_KIND.length;
  const kindTo = endOfPlainText(value, kindAt);
  return startsWith(value, 0, JSON_API_VERSION) &&
    versionTo > versionAt &&
    startsWith(value, versionTo, JSON_KIND) &&
    kindTo > kindAt
    ? kindTo + 1
    : 0;
}

/** The position of the closing quote of a text; `from` if the text is not plain ASCII. */
function endOfPlainText(value: Uint8Array, from: number): number {
  for (let at = from; ; at++) {
    const byte = value[at];
    if (byte === undefined || byte <= 0x20 || byte >= 0x7f || byte === 0x5c) return from;
    if (byte === QUOTE) return at;
  }
}

function startsWith(value: Uint8Array, at: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) if (value[at + i] !== text.charCodeAt(i)) return false;
  return true;
}

/** kube-apiserver ends an object with a line feed. */
const endOfJsonObject = (value: Uint8Array): number =>
  value[value.length - 1] === LINE_FEED ? value.length - 1 : value.length;

function objectRangeOf(value: Uint8Array): ObjectRange | null {
  for (let i = 0; i < PROTOBUF_START.length; i++) if (value[i] !== PROTOBUF_START[i]) return null;
  const typeMetaLength = value[PROTOBUF_START.length] ?? 0x80;
  const typeMetaTo = TYPE_META_AT + typeMetaLength;
  if (typeMetaLength >= 0x80 || value[typeMetaTo] !== RAW_TAG) return null;
  let at = typeMetaTo + 1;
  let length = 0;
  for (let shift = 0; ; shift += 7) {
    const byte = value[at++];
    if (byte === undefined || shift > 21) return null;
    length |= (byte & 0x7f) << shift;
    if (byte < 0x80) break;
  }
  const to = at + length;
  if (value.length !== to + PROTOBUF_END.length) return null;
  for (let i = 0; i < PROTOBUF_END.length; i++) if (value[to + i] !== PROTOBUF_END[i]) return null;
  return { typeMetaTo, from: at, to };
}
