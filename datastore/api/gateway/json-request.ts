/**
 * Reads the requests of the gateway: JSON objects, with or without white space between them. `fromJson` of
 * `@bufbuild/protobuf` converts them, after `normalize` has removed where it differs from grpc-gateway.
 */
import {
  ScalarType,
  fromJson,
  toBinary,
  type DescField,
  type DescMessage,
  type JsonValue,
} from '@bufbuild/protobuf';
import { Code, EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { MessageReader } from '../call.ts';
import { errMessageTooLarge } from '../grpc/deframer.ts';
import { InputBuffer } from '../input-buffer.ts';

const errJson = (why: string) => new EtcdError(Code.INVALID_ARGUMENT, why);

/** The largest request in JSON: base64 adds a third, and strings may be escaped. */
export const jsonBytesMax = (messageBytesMax: number): number =>
  2 * Math.ceil((messageBytesMax * 4) / 3) + 65_536;

/** `limits.json_values` is enough for so many operations in each list of a transaction, and then grows. */
const TXN_OPS = 512;
const DEPTH_MAX = 200;
const [QUOTE, BACKSLASH, COMMA, OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] =
  Buffer.from('"\\,{}[]');
const WHITE_SPACE = Buffer.from(' \t\n\r');

export interface JsonReaderOptions {
  readonly messageBytesMax: number;
  /** --max-txn-ops. */
  readonly txnOps?: number | undefined;
}

export class JsonReader implements MessageReader {
  readonly #schema: DescMessage;
  readonly #isStream: boolean;
  readonly #options: JsonReaderOptions;
  readonly #input = new InputBuffer();
  #isDone = false;
  // Of the object that is not complete yet:
  #scanned = 0;
  #depth = 0;
  #values = 0;
  #isInString = false;

  /** @param isStream if not, an empty body is an empty request, and what follows a request is ignored */
  constructor(schema: DescMessage, isStream: boolean, options: JsonReaderOptions) {
    this.#schema = schema;
    this.#isStream = isStream;
    this.#options = options;
  }

  get heldBytes(): number {
    return this.#input.heldBytes;
  }

  append(chunk: Buffer): void {
    if (!this.#isDone) this.#input.append(chunk);
  }

  next(isComplete: boolean): Buffer | null {
    if (this.#isDone) return null;
    const { messageBytesMax } = this.#options;
    const text = this.#nextObject();
    if ((text ?? this.#input.bytes).length > jsonBytesMax(messageBytesMax))
      throw new EtcdError(Code.RESOURCE_EXHAUSTED, 'request is too large');
    if (text === null && isComplete && this.#depth > 0) throw errJson('unexpected EOF');
    if (text === null && (this.#isStream || !isComplete)) return null;
    this.#isDone = !this.#isStream;
    const message = requestBytes(this.#schema, text?.toString() ?? '{}');
    if (message.length > messageBytesMax) throw errMessageTooLarge(message.length, messageBytesMax);
    return message;
  }

  /** Finds the end of an object. Its values are counted, because they determine the time to parse it. */
  #nextObject(): Buffer | null {
    const { bytes } = this.#input;
    const valuesMax = limits.json_values * Math.max(1, (this.#options.txnOps ?? 0) / TXN_OPS);
    while (this.#scanned < bytes.length) {
      const byte = bytes[this.#scanned++]!;
      if (this.#isInString) {
        if (byte === BACKSLASH) this.#scanned++;
        else if (byte === QUOTE) this.#isInString = false;
      } else if (this.#depth === 0 && byte !== OPEN_BRACE) {
        if (!WHITE_SPACE.includes(byte)) throw errJson('malformed JSON: a request must be an object');
      } else if (byte === QUOTE) this.#isInString = true;
      else if (byte === OPEN_BRACE || byte === OPEN_BRACKET || byte === COMMA) {
        if (byte !== COMMA) this.#depth++;
        if (++this.#values > valuesMax) throw errJson('request has too many values');
      } else if ((byte === CLOSE_BRACE || byte === CLOSE_BRACKET) && --this.#depth === 0) return this.#take();
    }
    // A stream may send white space for ever.
    if (this.#depth === 0) this.#take();
    return null;
  }

  #take(): Buffer {
    const text = this.#input.take(this.#scanned);
    this.#scanned = this.#values = 0;
    return text;
  }
}

/** Converts a request to protobuf. @throws EtcdError if it is malformed or has invalid values */
export function requestBytes(schema: DescMessage, text: string): Buffer {
  let json: JsonValue;
  try {
    json = JSON.parse(text, keepLongIntegers) as JsonValue;
  } catch {
    throw errJson('unexpected EOF or malformed JSON');
  }
  try {
    const options = { ignoreUnknownFields: true, recursionLimit: DEPTH_MAX };
    const bytes = toBinary(schema, fromJson(schema, normalize(schema, json, 1), options));
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  } catch (error) {
    throw errJson(`proto: ${(error as Error).message.slice(0, 300)}`);
  }
}

/** JavaScript would round the ID of a lease. In quotes, it means the same. */
const keepLongIntegers = (_name: string, value: unknown, context?: { source?: string }): unknown =>
  typeof value === 'number' && /^-?\d{16,}$/.test(context?.source ?? '') ? context!.source : value;

/** `fromJson` would refuse `null` beside another field of a oneof. Unknown fields are ignored, as in etcd. */
function normalize(schema: DescMessage, json: JsonValue, depth: number): JsonValue {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) return json;
  if (depth > DEPTH_MAX) throw new Error('nested too deeply');
  const known: Record<string, JsonValue> = {};
  for (const field of schema.fields)
    for (const name of [field.name, field.jsonName]) {
      const value = json[name] ?? null;
      if (value === null || name in known) continue;
      const one = (item: JsonValue): JsonValue =>
        field.message === undefined
          ? normalizeScalar(field, item)
          : normalize(field.message, item, depth + 1);
      known[name] = field.fieldKind === 'list' && Array.isArray(value) ? value.map(one) : one(value);
    }
  return known;
}

const JSON_NUMBER = /^-?(0|[1-9]\d{0,19})(\.\d+)?(e[+-]?\d+)?$/i;

/** `fromJson` would accept damaged base64, and `""` and `"0x1"` as integers, but not `"1e3"`. */
function normalizeScalar({ scalar, name }: DescField, json: JsonValue): JsonValue {
  const invalid = (wanted: string) => new Error(`invalid value for field ${name}: ${wanted} expected`);
  if (scalar === ScalarType.BYTES && typeof json === 'string') {
    const text = json.replace(/\r?\n/g, '').replace(/==?$/, '');
    if (/[^\w+/-]/.test(text) || text.length % 4 === 1) throw invalid('base64');
    return text;
  }
  if (scalar !== ScalarType.INT64 && scalar !== ScalarType.UINT64) return json;
  const text = typeof json === 'string' || typeof json === 'number' ? String(json) : '';
  if (!JSON_NUMBER.test(text)) throw invalid('an integer');
  if (typeof json === 'string' && /^-?\d+$/.test(text)) return text;
  if (!Number.isSafeInteger(Number(text))) throw invalid('an integer');
  return Number(text);
}
