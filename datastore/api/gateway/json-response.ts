/**
 * Converts responses from protobuf to JSON, by the rules of protojson: 64-bit integers are strings, bytes are
 * base64, enums are names, zero values are omitted. Fields have the names of the .proto files. `toJson` of
 * @bufbuild/protobuf takes 20 times as long for a range of 1,000 values of 1 kB.
 */
import type { DescMessage } from '@bufbuild/protobuf';
import { type JsonField, fieldsOf } from './json-fields.ts';

/** A response is converted in pieces of about this size. */
const pieceBytes = 65_536;

/** @param message written by one of the codecs of this server, which write the items of a list in a row */
export function responseText(schema: DescMessage, message: Buffer): string {
  const text = new MessageText(schema);
  return text.add(message, 0, message.length) + text.end();
}

/** The JSON of one message, of which the fields may come little by little. */
export class MessageText {
  readonly #schema: DescMessage;
  /** The list whose items come now. */
  #list: JsonField | null = null;
  #separator = '{';

  constructor(schema: DescMessage) {
    this.#schema = schema;
  }

  /** Adds whole fields. Returns the text that they add. */
  add(bytes: Buffer, from: number, to: number): string {
    const { byNumber } = fieldsOf(this.#schema);
    const reader = new FieldReader(bytes, from, to);
    let text = '';
    while (reader.next()) {
      const field = byNumber.get(reader.number);
      const value = field === undefined ? null : textOf(field, reader);
      if (value !== null) text += this.#begin(field!) + value;
    }
    return text;
  }

  /** As `add`, in pieces: a field may be a large message, such as a range in a transaction. */
  *pieces(bytes: Buffer, from: number, to: number): Generator<string> {
    const { byNumber } = fieldsOf(this.#schema);
    const reader = new FieldReader(bytes, from, to);
    let text = '';
    while (reader.next()) {
      const field = byNumber.get(reader.number);
      if (field === undefined) continue;
      if (field.type === 'message' && reader.to - reader.from > pieceBytes) {
        yield text + this.#begin(field);
        const message = new MessageText(field.message!);
        yield* message.pieces(bytes, reader.from, reader.to);
        text = message.end();
        continue;
      }
      const value = textOf(field, reader);
      if (value !== null) text += this.#begin(field) + value;
      if (text.length < pieceBytes) continue;
      yield text;
      text = '';
    }
    yield text;
  }

  /** What comes before a value: separators, and the name of its field if that begins. */
  #begin(field: JsonField): string {
    if (this.#list === field) return ',';
    const end = this.#list === null ? '' : ']';
    const text = `${end}${this.#separator}"${field.name}":${field.isList ? '[' : ''}`;
    this.#separator = ',';
    this.#list = field.isList ? field : null;
    return text;
  }

  end(): string {
    return `${this.#list === null ? '' : ']'}${this.#separator === '{' ? '{' : ''}}`;
  }
}

/** null: the field is omitted. */
function textOf(field: JsonField, reader: FieldReader): string | null {
  const { bytes, from, to } = reader;
  switch (field.type) {
    case 'message': {
      const message = new MessageText(field.message!);
      return message.add(bytes, from, to) + message.end();
    }
    case 'bytes':
      return from === to && field.omitsZero ? null : `"${bytes.toString('base64', from, to)}"`;
    case 'string':
      return from === to && field.omitsZero ? null : JSON.stringify(bytes.toString('utf8', from, to));
    case 'bool':
      return reader.integer === 0n ? (field.omitsZero ? null : 'false') : 'true';
    case 'enum': {
      const number = Number(BigInt.asIntN(32, reader.integer));
      const name = field.enumNames.get(number);
      return number === 0 && field.omitsZero ? null : name === undefined ? String(number) : `"${name}"`;
    }
    default: {
      const value = field.type === 'int64' ? BigInt.asIntN(64, reader.integer) : reader.integer;
      if (value === 0n && field.omitsZero) return null;
      return field.type === 'uint32' ? String(value) : `"${value}"`;
    }
  }
}

class FieldReader {
  readonly bytes: Buffer;
  readonly #end: number;
  /** Of the current field. */
  number = 0;
  integer = 0n;
  /** Content of a text, bytes or message. */
  from: number;
  to: number;

  constructor(bytes: Buffer, from: number, to: number) {
    this.bytes = bytes;
    this.from = this.to = from;
    this.#end = to;
  }

  next(): boolean {
    if (this.to >= this.#end) return false;
    const tag = Number(this.#varint());
    this.number = tag >>> 3;
    this.integer = this.#varint();
    this.from = this.to;
    if ((tag & 7) === 2) this.to += Number(this.integer);
    else if ((tag & 7) !== 0) throw new Error(`the JSON gateway does not support wire type ${tag & 7}`);
    return true;
  }

  #varint(): bigint {
    let value = 0;
    let scale = 1;
    const start = this.to;
    for (;;) {
      const byte = this.bytes[this.to++]!;
      value += (byte & 127) * scale;
      if (byte < 128) return this.to - start <= 7 ? BigInt(value) : this.#exact(start);
      scale *= 128;
    }
  }

  #exact(start: number): bigint {
    let value = 0n;
    for (let i = this.to - 1; i >= start; i--) value = (value << 7n) | BigInt(this.bytes[i]! & 127);
    return BigInt.asUintN(64, value);
  }
}
