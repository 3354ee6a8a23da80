/** Writes JSON as the CBOR that kube-apiserver would store (see cbor.ts). */
import { sortInSteps } from '../../base/sort.ts';
import { runAtOnce } from '../../host/time-slices.ts';
import { numericValue } from '../numbers.ts';
import { StepCounter } from '../steps.ts';
import type { Steps } from '../steps.ts';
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
import { limits } from './limits.ts';
import { fromUtf8 } from './utf8.ts';

const utf8Of = (text: string): Latin1 =>
  Buffer.byteLength(text) === text.length ? text : Buffer.from(text).toString('latin1');

/** @returns null if kube-apiserver could not read the result, because a number is out of range */
export const jsonToCbor = (json: Uint8Array): Uint8Array | null => runAtOnce(jsonToCborInSteps(json));

export function* jsonToCborInSteps(json: Uint8Array): Steps<Uint8Array | null> {
  try {
    const item = yield* itemOf(new JsonReader(fromUtf8(json) ?? ''), new StepCounter(limits.step_fields));
    return Buffer.from(SELF_DESCRIBED + item, 'latin1');
  } catch (error) {
    if (error instanceof MalformedObject) return null;
    throw error;
  }
}

function* itemOf(reader: JsonReader, step: StepCounter): Steps<Latin1> {
  if (step.isOverAfter(1)) yield;
  switch (reader.peek()) {
    case '{':
      return yield* mapItem(reader, step);
    case '[': {
      const items = new Items();
      for (let more = reader.begin('[', ']'); more; more = reader.next(']'))
        items.add(yield* itemOf(reader, step));
      return items.toItem(Major.array);
    }
    case '"': {
      const item = stringItem(reader.string());
      if (step.isOverAfter((item.length * limits.step_fields) / limits.step_bytes)) yield;
      return item;
    }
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

/** The content of an array or a map. */
class Items {
  #count = 0;
  #joined: Latin1 = '';
  /** V8 copies the parts of a string only when it is read. For a whole value that is a long step. */
  #latest: Latin1[] = [];

  add(item: Latin1): void {
    this.#count++;
    if (this.#latest.push(item) < limits.step_fields) return;
    this.#joined += this.#latest.join('');
    this.#latest = [];
  }

  toItem(major: number): Latin1 {
    return this.#latest.reduce((all, item) => all + item, head(major, this.#count) + this.#joined);
  }
}

interface MapEntry {
  readonly name: Latin1;
  readonly value: Latin1;
}

/** An encoded name begins with its length, so this sorts by length first, as CBOR does. */
const byName = (a: MapEntry, b: MapEntry): number => (a.name < b.name ? -1 : a.name === b.name ? 0 : 1);

function* mapItem(reader: JsonReader, step: StepCounter): Steps<Latin1> {
  let entries: MapEntry[] = [];
  let isSorted = true;
  for (let more = reader.begin('{', '}'); more; more = reader.next('}')) {
    const entry = { name: stringItem(reader.key()), value: yield* itemOf(reader, step) };
    isSorted &&= entries.length === 0 || byName(entries.at(-1)!, entry) <= 0;
    entries.push(entry);
  }
  if (!isSorted) entries = yield* sortInSteps(entries, byName);
  const items = new Items();
  for (const [i, { name, value }] of entries.entries()) {
    // Of a name that occurs twice the last value counts.
    if (name !== entries[i + 1]?.name) items.add(name + value);
    if (step.isOverAfter(1)) yield;
  }
  return items.toItem(Major.map);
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
