/**
 * Reads JSON as bytes, without decoding it: the members of objects, the items of lists. Only JSON as
 * kube-apiserver writes custom resources: no space between tokens, the names of an object sorted by their
 * bytes (so that none occurs twice), and no escapes in names. Anything else is `NeedsFullDecode`.
 *
 * Skipped values are measured but not checked. A comparison of two texts can skip values that are equal in
 * both, and must decode the others.
 */
import { NeedsFullDecode } from './errors.ts';
import { DEPTH_MAX } from './json-reader.ts';
import { sameBytes } from './same-bytes.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;
const COMMA = 0x2c;
const COLON = 0x3a;
export const OPEN_BRACE = 0x7b;
export const OPEN_BRACKET = 0x5b;
const CLOSE_BRACE = 0x7d;
const CLOSE_BRACKET = 0x5d;
/** `{` and `[` differ only in this bit, as do `}` and `]`. */
const BRACE_BIT = 0x20;

/** Whether a value is a text in quotes, of ASCII without escapes and control characters. */
export function isPlainText(data: Uint8Array, from: number, to: number): boolean {
  if (data[from] !== QUOTE || data[to - 1] !== QUOTE || to - from < 2) return false;
  for (let i = from + 1; i < to - 1; i++) {
    const byte = data[i]!;
    if (byte < 0x20 || byte >= 0x7f || byte === BACKSLASH || byte === QUOTE) return false;
  }
  return true;
}

/**
 * The position after the closing quote of a text.
 * @param from position of the opening quote
 */
function endOfText(data: Uint8Array, from: number, end: number): number {
  for (let at = from + 1; at < end; at++) {
    const byte = data[at]!;
    if (byte === QUOTE) return at + 1;
    if (byte === BACKSLASH) at++;
  }
  throw new NeedsFullDecode();
}

/** A value of this size is measured only once, however deeply it is nested. */
export const LONG_VALUE_BYTES = 16_384;

/** Where a value is. */
export interface JsonSpan {
  readonly data: Uint8Array;
  readonly from: number;
  readonly to: number;
  /** The ends of the long objects and lists in `data` that have been seen, by their starts. */
  readonly ends: Map<number, number>;
}

/** The starts of the open objects and lists. Used by one call of `endOfValue` at a time. */
const starts = new Int32Array(DEPTH_MAX);

/** The end of the value at which a cursor is. */
function endOfValue({ data, from, depth, ends }: JsonCursor, end: number): number {
  // With a space before it, an object would not be recognized as one.
  if (data[from]! <= SPACE) throw new NeedsFullDecode();
  for (let at = from; at < end; at++) {
    const byte = data[at]!;
    if (byte === QUOTE) return endOfText(data, at, end);
    if ((byte | BRACE_BIT) === OPEN_BRACE)
      return (at === from ? ends.get(at) : undefined) ?? endOfNested(data, at, end, depth, ends);
    if ((byte | BRACE_BIT) === CLOSE_BRACE || byte === COMMA) return at;
  }
  throw new NeedsFullDecode();
}

/** The end of an object or list. Runs over megabytes, where numbers are faster than named constants. */
function endOfNested(
  data: Uint8Array,
  from: number,
  end: number,
  depth: number,
  ends: JsonSpan['ends'],
): number {
  let inside = 0;
  for (let at = from; at < end; at++) {
    let byte = data[at]!;
    if (byte === 0x22 /* " */) {
      while (++at < end && (byte = data[at]!) !== 0x22) if (byte === 0x5c /* backslash */) at++;
    } else if ((byte | 0x20) === 0x7b /* { or [ */) {
      if (depth + inside >= DEPTH_MAX) throw new NeedsFullDecode();
      starts[inside++] = at;
    } else if ((byte | 0x20) === 0x7d /* } or ] */) {
      const start = starts[--inside]!;
      if (at + 1 - start >= LONG_VALUE_BYTES) ends.set(start, at + 1);
      if (inside === 0) return at + 1;
    }
  }
  throw new NeedsFullDecode();
}

/** Reads an object or a list, value by value. */
abstract class JsonCursor implements JsonSpan {
  readonly data: Uint8Array;
  readonly ends: Map<number, number>;
  /** Of the current value. */
  from: number;
  to: number;
  done = false;
  readonly depth: number;
  protected readonly end: number;
  #first = true;

  /** @param depth of this object or list; 1 for the outermost */
  constructor({ data, from, to, ends }: JsonSpan, depth: number) {
    this.data = data;
    this.ends = ends;
    this.from = from;
    this.to = from + 1;
    this.end = to - 1;
    this.depth = depth;
  }

  /** Skips the value if it is the same as the current one of `other`. @returns false if it is not */
  skipSameAs(other: JsonCursor): boolean {
    const to = this.from + other.to - other.from;
    const next = this.data[to];
    if (
      to > this.end ||
      (next !== COMMA && next !== CLOSE_BRACE && next !== CLOSE_BRACKET) ||
      !sameBytes(other.data, other.from, other.to, this.data, this.from, to)
    )
      return false;
    this.to = to;
    return true;
  }

  /** Finds the end of the value. */
  measure(): void {
    this.to = endOfValue(this, this.end + 1);
    if (this.to === this.from) throw new NeedsFullDecode();
  }

  /** Moves to the start of the next value, or of the name before it. @returns false after the last one */
  protected step(close: number): boolean {
    const { data, to, end } = this;
    if (to >= end) {
      if (to !== end || data[end] !== close) throw new NeedsFullDecode();
      this.done = true;
      return false;
    }
    this.from = to;
    if (this.#first) this.#first = false;
    else if (data[this.from++] !== COMMA) throw new NeedsFullDecode();
    return true;
  }
}

export class JsonMembers extends JsonCursor {
  /** Of the name, without its quotes. */
  nameFrom = 0;
  nameTo = 0;

  /** Reads the next name. Its value must be measured or skipped before the next call. */
  next(): void {
    const { data } = this;
    const { nameFrom: previousFrom, nameTo: previousTo } = this;
    if (!this.step(CLOSE_BRACE)) return;
    if (data[this.from] !== QUOTE) throw new NeedsFullDecode();
    let at = this.from + 1;
    this.nameFrom = at;
    for (; ; at++) {
      const byte = data[at];
      if (byte === QUOTE) break;
      if (byte === undefined || byte < 0x20 || byte === BACKSLASH) throw new NeedsFullDecode();
    }
    this.nameTo = at;
    if (data[at + 1] !== COLON) throw new NeedsFullDecode();
    this.from = at + 2;
    if (
      previousFrom > 0 &&
      compareBytes(data, previousFrom, previousTo, data, this.nameFrom, this.nameTo) >= 0
    )
      throw new NeedsFullDecode();
  }

  /**
   * Moves both cursors over the next members as long as they have the same bytes. They are read, and so
   * checked, in only one of the objects. The current values must have been measured or skipped.
   */
  skipSameMembers(other: JsonMembers): void {
    const shift = other.to - this.to;
    const limit = endOfSameBytes(
      this.data,
      this.to,
      Math.min(this.end, other.end - shift),
      other.data,
      shift,
    );
    let { from, to, nameFrom, nameTo } = this;
    const start = to;
    while (this.to < limit) {
      this.next();
      this.measure();
      if (this.to >= limit || this.data[this.to] !== COMMA) break;
      ({ from, to, nameFrom, nameTo } = this);
    }
    Object.assign(this, { from, to, nameFrom, nameTo });
    if (to > start)
      Object.assign(other, {
        from: from + shift,
        to: to + shift,
        nameFrom: nameFrom + shift,
        nameTo: nameTo + shift,
      });
  }

  /** Compares the names. */
  compare(other: JsonMembers): number {
    return compareBytes(this.data, this.nameFrom, this.nameTo, other.data, other.nameFrom, other.nameTo);
  }

  isNamed(name: string): boolean {
    if (this.nameTo - this.nameFrom !== name.length) return false;
    for (let i = 0; i < name.length; i++)
      if (this.data[this.nameFrom + i] !== name.charCodeAt(i)) return false;
    return true;
  }
}

export class JsonItems extends JsonCursor {
  /** Moves to the next item, which must be measured or skipped before the next call. */
  next(): void {
    this.step(CLOSE_BRACKET);
  }
}

const COMPARED_BYTES = 1_024;

/** A position up to which `a` has the same bytes as `b` has `shift` bytes later. */
function endOfSameBytes(a: Uint8Array, from: number, end: number, b: Uint8Array, shift: number): number {
  let at = from;
  for (
    let to = at + COMPARED_BYTES;
    to <= end && sameBytes(a, at, to, b, at + shift, to + shift);
    to += COMPARED_BYTES
  )
    at = to;
  return at;
}

function compareBytes(
  a: Uint8Array,
  aFrom: number,
  aTo: number,
  b: Uint8Array,
  bFrom: number,
  bTo: number,
): number {
  const length = Math.min(aTo - aFrom, bTo - bFrom);
  for (let i = 0; i < length; i++) {
    const difference = a[aFrom + i]! - b[bFrom + i]!;
    if (difference !== 0) return difference;
  }
  return aTo - aFrom - (bTo - bFrom);
}
