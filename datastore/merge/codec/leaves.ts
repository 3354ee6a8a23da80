/**
 * Messages of Kubernetes that are a single value in JSON: `Time`, `Quantity`, `IntOrString`. Each becomes the
 * leaf that JSON has if encoding that leaf gives the same bytes, else a leaf with the bytes of the message.
 */
import type { ProtobufWriter } from '../../base/protobuf-writer.ts';
import type { Scalar } from '../schema/types.ts';
import { bytes, NULL, number, string, type LeafNode } from '../tree.ts';
import { fromUtf8 } from './utf8.ts';
import { BYTES, VARINT, WireReader, writeInteger, writePrefix, writeRaw, writeText } from './wire.ts';

/** Decodes the content of a message field. Throws MalformedObject. */
export function readLeafMessage(type: Scalar, content: Uint8Array): LeafNode {
  if (type === 'opaque') return bytes(content);
  if (type !== 'intOrString' && content.length === 0) return NULL;
  const values = new Map<number, string | Uint8Array>();
  const reader = new WireReader(content);
  while (reader.next()) {
    if (
      reader.number > 3 ||
      (reader.wireType !== VARINT && reader.wireType !== BYTES) ||
      values.has(reader.number)
    )
      return bytes(content);
    values.set(reader.number, reader.wireType === VARINT ? reader.integer() : reader.bytes());
  }
  return leafOf(type, values) ?? bytes(content);
}

/** @param values of the message, by field number */
function leafOf(type: Scalar, values: ReadonlyMap<number, string | Uint8Array>): LeafNode | undefined {
  const [one, two, three] = [values.get(1), values.get(2), values.get(3)];
  switch (type) {
    case 'raw':
      return one instanceof Uint8Array && values.size === 1 ? bytes(one) : undefined;
    case 'quantity':
      return one instanceof Uint8Array && values.size === 1 ? textLeaf(one) : undefined;
    case 'time':
    case 'microTime':
      return typeof one === 'string' && typeof two === 'string' && values.size === 2
        ? timeLeaf(type, one, two)
        : undefined;
    case 'intOrString': {
      if (typeof two !== 'string' || !(three instanceof Uint8Array)) return undefined;
      if (one === '0' && three.length === 0) return number(two);
      return one === '1' && two === '0' ? textLeaf(three) : undefined;
    }
    default:
      return undefined;
  }
}

function textLeaf(content: Uint8Array): LeafNode | undefined {
  const text = fromUtf8(content);
  return text === undefined ? undefined : string(text);
}

const TWO_DIGITS = Array.from({ length: 60 }, (_, value) => String(value).padStart(2, '0'));

/** RFC 3339 as Go writes it: whole seconds, or with six digits after the point. */
function timeLeaf(type: 'time' | 'microTime', seconds: string, nanos: string): LeafNode | undefined {
  const ms = Number(seconds) * 1000;
  const micros = Number(nanos) / 1000;
  if (
    !Number.isSafeInteger(ms) ||
    !Number.isInteger(micros) ||
    micros < 0 ||
    micros > 999_999 ||
    (type === 'time' && micros !== 0)
  )
    return undefined;
  const date = new Date(ms);
  const year = date.getUTCFullYear();
  if (!(year >= 0 && year <= 9_999)) return undefined;
  // `toISOString` would take a sixth of the time for decoding a pod.
  const day = `${String(year).padStart(4, '0')}-${TWO_DIGITS[date.getUTCMonth() + 1]}-${TWO_DIGITS[date.getUTCDate()]}`;
  const whole = `${day}T${TWO_DIGITS[date.getUTCHours()]}:${TWO_DIGITS[date.getUTCMinutes()]}:${TWO_DIGITS[date.getUTCSeconds()]}`;
  return string(type === 'time' ? `${whole}Z` : `${whole}.${String(micros).padStart(6, '0')}Z`);
}

const TIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/;

/** Writes the content of a message field. */
export function writeLeafMessage(out: ProtobufWriter, type: Scalar, leaf: LeafNode): void {
  if (type === 'raw')
    return leaf.kind === 'bytes' ? writeField(out, 1, () => writeRaw(out, leaf.value)) : undefined;
  if (leaf.kind === 'bytes') return writeRaw(out, leaf.value);
  if (type === 'quantity' && leaf.kind !== 'null')
    return writeField(out, 1, () => writeText(out, textOf(leaf)));
  if (type === 'intOrString') {
    const isText = leaf.kind === 'string';
    writeField(out, 3, () => writeText(out, isText ? leaf.value : ''));
    writeInteger(out, 2, leaf.kind === 'number' ? leaf.text : '0');
    writeInteger(out, 1, isText ? '1' : '0');
  }
  if ((type === 'time' || type === 'microTime') && leaf.kind === 'string') {
    const [, date, fraction = '', zone] = TIME.exec(leaf.value) ?? [];
    const ms = Date.parse(`${date}${zone}`);
    if (Number.isNaN(ms)) return; // a text that is not a time becomes the zero time
    writeInteger(out, 2, type === 'time' ? '0' : String(Number(fraction.padEnd(9, '0').slice(0, 6)) * 1000));
    writeInteger(out, 1, String(ms / 1000));
  }
}

function textOf(leaf: LeafNode): string {
  return leaf.kind === 'string'
    ? leaf.value
    : leaf.kind === 'number'
      ? leaf.text
      : leaf.kind === 'bool'
        ? String(leaf.value)
        : '';
}

function writeField(out: ProtobufWriter, field: number, writeContent: () => void): void {
  const before = out.length;
  writeContent();
  writePrefix(out, field, before);
}
