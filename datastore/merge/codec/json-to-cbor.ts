/** Writes JSON as the CBOR that kube-apiserver would store (see cbor.ts). */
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
} from './cbor-format.ts';
import type { Latin1 } from './cbor-format.ts';
import { MalformedObject } from './errors.ts';
import { JsonReader } from './json-reader.ts';
import { fromUtf8 } from './utf8.ts';

const SHORT_INTEGER = /^-?\d{1,19}$/;

const utf8Of = (text: string): Latin1 =>
  Buffer.byteLength(text) === text.length ? text : Buffer.from(text).toString('latin1');

/** @returns null if kube-apiserver could not read the result, because a number is out of range */
export function jsonToCbor(json: Uint8Array): Uint8Array | null {
  try {
    return Buffer.from(SELF_DESCRIBED + itemOf(new JsonReader(fromUtf8(json) ?? '')), 'latin1');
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
      reader.array(() => void items.push(itemOf(reader)));
      return items.reduce((array, item) => array + item, head(Major.array, items.length));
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

/** The entries of a map whose names have one length. */
interface EntryRun {
  readonly names: Latin1[];
  readonly values: Latin1[];
}

/** CBOR sorts names by their length first. In JSON, those of one length nearly always are in order. */
function mapItem(reader: JsonReader): Latin1 {
  const runs = new Map<number, EntryRun>();
  reader.object((text) => {
    const name = stringItem(text);
    let run = runs.get(name.length);
    if (run === undefined) runs.set(name.length, (run = { names: [], values: [] }));
    run.names.push(name);
    run.values.push(itemOf(reader));
  });
  let count = 0;
  let content = '';
  for (const length of runs.size === 1 ? runs.keys() : [...runs.keys()].sort((a, b) => a - b)) {
    const { names, values } = sorted(runs.get(length)!);
    count += names.length;
    for (let i = 0; i < names.length; i++) content += names[i]! + values[i]!;
  }
  return head(Major.map, count) + content;
}

/** Of a name that occurs twice the last value counts. */
function sorted(run: EntryRun): EntryRun {
  if (run.names.every((name, i) => i === 0 || run.names[i - 1]! < name)) return run;
  const entries = new Map(run.names.map((name, i) => [name, run.values[i]!]));
  const names = [...entries.keys()].sort();
  return { names, values: names.map((name) => entries.get(name)!) };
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
  const integer = SHORT_INTEGER.test(text) ? BigInt(text) : null;
  if (integer !== null && BigInt.asIntN(64, integer) === integer)
    return integer < 0n ? head(Major.negative, -1n - integer) : head(Major.unsigned, integer);
  if (!Number.isFinite(value)) throw new MalformedObject('not a finite number');
  if (Math.fround(value) !== value) return (scratch.writeDoubleBE(value), withScratch(FLOAT64, 8));
  const half = toFloat16(value);
  if (fromFloat16(half) !== value) return (scratch.writeFloatBE(value, 4), withScratch(FLOAT32, 4));
  return (scratch.writeUInt16BE(half, 6), withScratch(FLOAT16, 2));
}
