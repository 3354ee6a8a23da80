/** Writes JSON as the CBOR that kube-apiserver would store (see cbor.ts). */
import { numericValue } from '../numbers.ts';
import {
  ARGUMENT_FOLLOWS,
  FALSE,
  FLOAT16,
  FLOAT32,
  FLOAT64,
  fromFloat16,
  Major,
  NULL,
  SELF_DESCRIBED,
  toFloat16,
  TRUE,
  type Latin1,
} from './cbor-format.ts';
import { MalformedObject } from './errors.ts';
import { JsonReader } from './json-reader.ts';
import { fromUtf8 } from './utf8.ts';

const utf8Of = (text: string): Latin1 =>
  Buffer.byteLength(text) === text.length ? text : Buffer.from(text).toString('latin1');

/** @returns null if kube-apiserver could not read the result, because a number is out of range */
export function jsonToCbor(json: Uint8Array): Uint8Array | null {
  try {
    const item = itemOf(new JsonReader(fromUtf8(json) ?? ''));
    return Buffer.from(SELF_DESCRIBED + item, 'latin1');
  } catch (error) {
    if (error instanceof MalformedObject) return null;
    throw error;
  }
}

function itemOf(reader: JsonReader): Latin1 {
  switch (reader.peek()) {
    case '{':
      return mapItem(reader);
    case '[': {
      const items: Latin1[] = [];
      for (let more = reader.begin('[', ']'); more; more = reader.next(']')) items.push(itemOf(reader));
      return head(Major.array, items.length) + items.join('');
    }
    case '"':
      return stringItem(reader.string());
    case 't':
      return (reader.word('true'), String.fromCharCode(TRUE));
    case 'f':
      return (reader.word('false'), String.fromCharCode(FALSE));
    case 'n':
      return (reader.word('null'), String.fromCharCode(NULL));
    default:
      return numberItem(reader.number());
  }
}

interface MapEntry {
  readonly name: Latin1;
  readonly value: Latin1;
}

/** An encoded name begins with its length, so this sorts by length first, as CBOR does. */
const byName = (a: MapEntry, b: MapEntry): number => (a.name < b.name ? -1 : a.name === b.name ? 0 : 1);

function mapItem(reader: JsonReader): Latin1 {
  const entries: MapEntry[] = [];
  for (let more = reader.begin('{', '}'); more; more = reader.next('}'))
    entries.push({ name: stringItem(reader.key()), value: itemOf(reader) });
  // Of a name that occurs twice the last value counts.
  const kept = entries.sort(byName).filter(({ name }, i) => name !== entries[i + 1]?.name);
  return head(Major.map, kept.length) + kept.map(({ name, value }) => name + value).join('');
}

function stringItem(text: string): Latin1 {
  const content = utf8Of(text);
  return head(Major.bytes, content.length) + content;
}

const scratch = Buffer.alloc(8);

/** The first byte of an item, followed by the last `size` bytes of `scratch`. */
const withScratch = (first: number, size: number): Latin1 =>
  String.fromCharCode(first) + scratch.toString('latin1', scratch.length - size);

function head(major: number, argument: number | bigint): Latin1 {
  if (argument < ARGUMENT_FOLLOWS) return String.fromCharCode((major << 5) | Number(argument));
  if (argument < 2 ** 8) return String.fromCharCode((major << 5) | ARGUMENT_FOLLOWS, Number(argument));
  const power = argument < 2 ** 16 ? 1 : argument < 2 ** 32 ? 2 : 3;
  scratch.writeBigUInt64BE(BigInt(argument));
  return withScratch((major << 5) | (ARGUMENT_FOLLOWS + power), 1 << power);
}

/** As kube-apiserver reads JSON: an int64 if possible, otherwise a float. */
function numberItem(text: string): Latin1 {
  const value = Number(text);
  // The usual case needs no BigInt.
  if (value >= 0 && String(value | 0) === text) return head(Major.unsigned, value);
  const integer = numericValue(text);
  if (typeof integer === 'bigint')
    return integer < 0n ? head(Major.negative, -1n - integer) : head(Major.unsigned, integer);
  if (!Number.isFinite(value)) throw new MalformedObject('not a finite number');
  if (Math.fround(value) !== value) return (scratch.writeDoubleBE(value), withScratch(FLOAT64, 8));
  const half = toFloat16(value);
  if (fromFloat16(half) !== value) return (scratch.writeFloatBE(value, 4), withScratch(FLOAT32, 4));
  return (scratch.writeUInt16BE(half, 6), withScratch(FLOAT16, 2));
}
