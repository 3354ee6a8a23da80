/**
 * CBOR (RFC 8949) to JSON and back (json-to-cbor.ts), both as kube-apiserver writes a custom resource.
 * An object therefore has the same tree in both formats, and all code that compares JSON also serves CBOR.
 *
 * kube-apiserver begins with the tag for self-described CBOR, writes all strings as byte strings, sorts
 * names by their length first, and uses the shortest form of every number. It uses no other tags, and no
 * indefinite lengths.
 */
import { isUtf8 } from 'node:buffer';
import { INT64_MAX } from '../numbers.ts';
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
  TRUE,
} from './cbor-format.ts';
import { MalformedObject } from './errors.ts';
import { DEPTH_MAX } from './json-reader.ts';
import { quote } from './json.ts';
import { limits } from './limits.ts';

/** By byte; null: it needs none. */
const ESCAPES = Array.from({ length: 256 }, (_, byte) => {
  const escape = quote(String.fromCharCode(byte)).slice(1, -1);
  return escape.length > 1 ? escape : null;
});
/** By byte: 1 if it is always copied as it is. 0xe2 begins U+2028 and U+2029, which Go escapes. */
const IS_PLAIN = Uint8Array.from(ESCAPES, (escape, byte) => Number(escape === null && byte !== 0xe2));
const [QUOTE, COMMA, COLON] = [0x22, 0x2c, 0x3a];
const [OPEN_BRACKET, CLOSE_BRACKET, OPEN_BRACE, CLOSE_BRACE] = [0x5b, 0x5d, 0x7b, 0x7d];

export const isCbor = (value: Uint8Array): boolean =>
  value[0] === 0xd9 && value[1] === 0xd9 && value[2] === 0xf7;

/** @returns null if the value is malformed, too large, or has items that kube-apiserver does not write */
export function cborToJson(value: Uint8Array): Uint8Array | null {
  if (value.length > limits.value_bytes_max) return null;
  try {
    return new CborConverter(value).document();
  } catch (error) {
    if (error instanceof MalformedObject) return null;
    throw error;
  }
}

/** Up to this length a loop copies faster than a call of native code. */
const LOOP_BYTES_MAX = 64;
/**
 * Three numbers for each entry of the open maps: where its name begins and ends in the CBOR, and where the
 * entry begins in the JSON.
 */
const ENTRY_NUMBERS = 3;

/** An array or a map that has begun, and not ended yet. */
interface Container {
  readonly isMap: boolean;
  readonly count: number;
  /** How many of its items have begun. */
  begun: number;
  /** Of a map: where its entries begin in `#entries`, and whether their names are in the order of JSON. */
  readonly firstEntry: number;
  isSorted: boolean;
}

/** Runs twice for every write, so it copies bytes instead of decoding them. Throws MalformedObject. */
class CborConverter {
  readonly #data: Buffer;
  #position = SELF_DESCRIBED.length;
  #json: Buffer;
  #length = 0;
  #sortedBytes = 0;
  /** See `ENTRY_NUMBERS`. Objects would take longer to allocate than the entries take to convert. */
  #entries = new Int32Array(16);
  #entriesEnd = 0;
  /** The outermost first. */
  readonly #open: Container[] = [];

  constructor(value: Uint8Array) {
    this.#data = Buffer.from(value.buffer, value.byteOffset, value.length);
    this.#json = Buffer.allocUnsafe(Math.min(2 * value.length, limits.value_bytes_max));
  }

  document(): Uint8Array {
    this.#item();
    for (let container = this.#open.at(-1); container !== undefined; container = this.#open.at(-1)) {
      if (container.begun < container.count) this.#nextItem(container);
      else if (container.isSorted) this.#end(container);
      else this.#rearrange(container, this.#entriesOf(container).sort(this.#byName));
    }
    if (this.#position < this.#data.length) throw new MalformedObject('bytes after the object');
    this.#write('\n');
    const json = this.#json.subarray(0, this.#length);
    if (!isUtf8(json)) throw new MalformedObject('not UTF-8');
    return json;
  }

  /** Converts an item. Of an array or a map, it converts only the beginning. */
  #item(): void {
    if (this.#open.length > DEPTH_MAX) throw new MalformedObject('nested too deeply');
    const first = this.#data[this.#take(1)]!;
    switch (first >> 5) {
      case Major.unsigned:
        return first < 10 ? this.#writeByte(0x30 + first) : this.#write(String(this.#argument(first)));
      case Major.negative: {
        const argument = this.#argument(first);
        return this.#write(String(typeof argument === 'number' ? -1 - argument : -1n - argument));
      }
      case Major.bytes:
      case Major.text:
        return void this.#string(first);
      case Major.array:
      case Major.map:
        return this.#begin(first >> 5 === Major.map, Number(this.#argument(first)));
      default:
        return this.#write(this.#simple(first));
    }
  }

  #begin(isMap: boolean, count: number): void {
    this.#writeByte(isMap ? OPEN_BRACE : OPEN_BRACKET);
    this.#open.push({ isMap, count, begun: 0, firstEntry: this.#entriesEnd, isSorted: true });
  }

  #nextItem(container: Container): void {
    const isFirst = container.begun++ === 0;
    if (!isFirst) this.#writeByte(COMMA);
    if (container.isMap) {
      const from = this.#length;
      const entry = this.#addEntry(this.#string(this.#data[this.#take(1)]!), from);
      container.isSorted &&= isFirst || this.#compareNames(entry - ENTRY_NUMBERS, entry) < 0;
      this.#writeByte(COLON);
    }
    this.#item();
  }

  #end({ isMap, firstEntry }: Container): void {
    this.#open.pop();
    this.#entriesEnd = firstEntry;
    this.#writeByte(isMap ? CLOSE_BRACE : CLOSE_BRACKET);
  }

  /** Call it right after the name. @returns the position in `#entries` */
  #addEntry(nameFrom: number, from: number): number {
    const entry = this.#entriesEnd;
    this.#entriesEnd += ENTRY_NUMBERS;
    if (this.#entriesEnd > this.#entries.length) {
      const larger = new Int32Array(4 * this.#entries.length);
      larger.set(this.#entries);
      this.#entries = larger;
    }
    const entries = this.#entries;
    entries[entry] = nameFrom;
    entries[entry + 1] = this.#position;
    entries[entry + 2] = from;
    return entry;
  }

  /** The positions in `#entries` of the innermost map. */
  #entriesOf({ firstEntry }: Container): number[] {
    const positions: number[] = [];
    for (let entry = firstEntry; entry < this.#entriesEnd; entry += ENTRY_NUMBERS) positions.push(entry);
    return positions;
  }

  /** No sort can do without comparing the names that end up next to each other. */
  readonly #byName = (a: number, b: number): number => {
    const difference = this.#compareNames(a, b);
    if (difference === 0 && a !== b) throw new MalformedObject('a name occurs twice');
    return difference;
  };

  /** Moves the entries of the innermost map, which are at the end of the JSON, into their order. */
  #rearrange(map: Container, order: readonly number[]): void {
    // The last entry needs a comma, too, while they are moved.
    this.#writeByte(COMMA);
    const [entries, end, json] = [this.#entries, this.#entriesEnd, this.#json];
    const start = entries[map.firstEntry + 2]!;
    this.#sortedBytes += this.#length - start;
    if (this.#sortedBytes > limits.sorted_bytes_max) throw new MalformedObject('too large for its depth');
    const unsorted = Buffer.allocUnsafe(this.#length - start);
    json.copy(unsorted, 0, start, this.#length);
    let at = start;
    for (const entry of order) {
      const next = entry + ENTRY_NUMBERS;
      const from = entries[entry + 2]! - start;
      const to = next < end ? entries[next + 2]! - start : unsorted.length;
      if (to - from > LOOP_BYTES_MAX) at += unsorted.copy(json, at, from, to);
      else for (let i = from; i < to; i++) json[at++] = unsorted[i]!;
    }
    this.#length--;
    map.isSorted = true;
  }

  #compareNames(a: number, b: number): number {
    const data = this.#data;
    const entries = this.#entries;
    const aTo = entries[a + 1]!;
    const bTo = entries[b + 1]!;
    let i = entries[a]!;
    let j = entries[b]!;
    for (; i < aTo && j < bTo; i++, j++) if (data[i] !== data[j]) return data[i]! - data[j]!;
    return aTo - i - (bTo - j);
  }

  /** @returns the position of the content in the CBOR */
  #string(first: number): number {
    if (first >> 5 !== Major.bytes && first >> 5 !== Major.text) throw new MalformedObject('not a string');
    const from = this.#take(Number(this.#argument(first)));
    const data = this.#data;
    const to = this.#position;
    this.#writeByte(QUOTE);
    for (let at = this.#copyPlain(from, to); at < to; at = this.#copyPlain(at + 1, to)) {
      const byte = data[at]!;
      const escape = ESCAPES[byte]!;
      if (escape !== null) this.#write(escape);
      else if (byte === 0xe2 && at + 2 < to && data[at + 1] === 0x80 && (data[at + 2]! | 1) === 0xa9) {
        at += 2;
        this.#write(data[at] === 0xa8 ? '\\u2028' : '\\u2029');
      } else this.#writeByte(byte);
    }
    this.#writeByte(QUOTE);
    return from;
  }

  /** Copies bytes of a string while they need no escape and there is room. @returns where it stopped */
  #copyPlain(from: number, to: number): number {
    const data = this.#data;
    const json = this.#json;
    const isPlain = IS_PLAIN;
    let length = this.#length;
    const end = Math.min(to, from + json.length - length);
    let at = from;
    for (; at < end && isPlain[data[at]!] === 1; at++) json[length++] = data[at]!;
    this.#length = length;
    return at;
  }

  #write(ascii: string): void {
    for (let i = 0; i < ascii.length; i++) this.#writeByte(ascii.charCodeAt(i));
  }

  #writeByte(byte: number): void {
    if (this.#length === this.#json.length) this.#grow();
    this.#json[this.#length++] = byte;
  }

  #grow(): void {
    if (this.#length === limits.value_bytes_max) throw new MalformedObject('too large');
    this.#json = Buffer.concat([this.#json], Math.min(2 * this.#length, limits.value_bytes_max));
  }

  #simple(first: number): string {
    switch (first) {
      case FALSE:
        return 'false';
      case TRUE:
        return 'true';
      case NULL:
        return 'null';
      case FLOAT16:
        return floatText(fromFloat16(this.#data.readUInt16BE(this.#take(2))));
      case FLOAT32:
        return floatText(this.#data.readFloatBE(this.#take(4)));
      case FLOAT64:
        return floatText(this.#data.readDoubleBE(this.#take(8)));
      default:
        throw new MalformedObject('an item that JSON does not have');
    }
  }

  #argument(first: number): number | bigint {
    const low = first & 0x1f;
    if (low < ARGUMENT_FOLLOWS) return low;
    const size = 1 << (low - ARGUMENT_FOLLOWS);
    if (size > 8) throw new MalformedObject('an indefinite length');
    if (size < 8) return this.#data.readUIntBE(this.#take(size), size);
    const argument = this.#data.readBigUInt64BE(this.#take(size));
    if (argument > INT64_MAX) throw new MalformedObject('an integer is too large');
    return argument;
  }

  /** Skips bytes, and returns the position of the first. */
  #take(count: number): number {
    if (count > this.#data.length - this.#position) throw new MalformedObject('truncated');
    this.#position += count;
    return this.#position - count;
  }
}

/** Go's encoding/json writes numbers as JavaScript does, except for -0. */
function floatText(value: number): string {
  if (!Number.isFinite(value)) throw new MalformedObject('not a finite number');
  return Object.is(value, -0) ? '-0' : String(value);
}
