/**
 * Reads JSON where JavaScript's own parser would lose something: the digits of numbers, the text of values
 * that are not decoded. Strict (RFC 8259), with a limit to the depth. Throws MalformedObject.
 */
import { MalformedObject } from './errors.ts';

/** Of nested objects and lists. */
export const DEPTH_MAX = 128;
const NUMBER = /-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?/y;
const ESCAPE_OR_CONTROL = /[\u0000-\u001f\\]/;
const SPACE = /[ \t\n\r]*/y;
/** In a longer text, skipped values are measured but not checked, which takes several times as long. */
const CHECKED_LENGTH_MAX = 65_536;
const LOOP_LENGTH_MAX = 16;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
/** `{` and `[` differ only in this bit, as do `}` and `]`. */
const BRACE_BIT = 0x20;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

/**
 * The position of the closing quote of a string.
 * @param from position of the opening quote
 */
function endOfText(text: string, from: number): number {
  // For a short text a loop is faster than a call of native code.
  let at = from + 1;
  for (const stop = Math.min(from + LOOP_LENGTH_MAX, text.length); at < stop; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at;
    if (code === BACKSLASH) at++;
  }
  let end = text.indexOf('"', at);
  while (end > 0 && isEscaped(text, end)) end = text.indexOf('"', end + 1);
  if (end < 0) throw new MalformedObject('truncated');
  return end;
}

/** The same for a short string without escapes and control characters; 0 for any other. */
function endOfShortText(text: string, from: number): number {
  for (let at = from + 1, stop = Math.min(from + LOOP_LENGTH_MAX, text.length); at < stop; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at;
    if (code === BACKSLASH || code < 0x20) break;
  }
  return 0;
}

/** Whether there is an odd number of backslashes before a position. */
function isEscaped(text: string, position: number): boolean {
  let from = position;
  while (text.charCodeAt(from - 1) === BACKSLASH) from--;
  return (position - from) % 2 === 1;
}

/** Texts without escapes, and anything but brackets between them. The count bounds the memory. */
const FLAT = String.raw`[^"{}[\]]*(?:"[^"\\]*"[^"{}[\]]*){0,256}`;
/** Characters after which the depth is the same as before. It finds them three times as fast as a loop. */
const SAME_DEPTH = new RegExp(String.raw`${FLAT}(?:[{[]${FLAT}[}\]]${FLAT}){0,64}`, 'y');
/** Characters between two uses of `SAME_DEPTH`, which is slower than the loop if its matches are short. */
const MATCH_DISTANCE = 256;

/** Looks only for the end of a value, and does not check it. */
export function endOfValue(text: string, from: number): number {
  let depth = 0;
  for (let at = from, matchAt = from + MATCH_DISTANCE; at < text.length; at++) {
    if (at >= matchAt && depth > 0) {
      SAME_DEPTH.lastIndex = at;
      SAME_DEPTH.test(text);
      at = SAME_DEPTH.lastIndex;
      matchAt = at + MATCH_DISTANCE;
    }
    const code = text.charCodeAt(at);
    if (code === QUOTE) {
      at = endOfText(text, at);
      if (depth === 0) return at + 1;
    } else if ((code | BRACE_BIT) === OPEN_BRACE) depth++;
    else if ((code | BRACE_BIT) === CLOSE_BRACE) {
      if (depth === 0) return at;
      if (--depth === 0) return at + 1;
    } else if (depth === 0 && (code === COMMA || code <= 0x20)) return at;
  }
  throw new MalformedObject('truncated');
}

/** Reads a text value by value. The caller decides how to read each one. */
export class JsonReader {
  readonly text: string;
  position: number;
  private depth = 0;

  constructor(text: string, position = 0) {
    this.text = text;
    this.position = position;
  }

  /** Another reader at the same place. */
  copy(): JsonReader {
    const copy = new JsonReader(this.text, this.position);
    copy.depth = this.depth;
    return copy;
  }

  /** The first character of the next value: `{`, `[`, `"`, `t`, `f`, `n`, or that of a number. */
  peek(): string {
    this.space();
    return this.text[this.position] ?? '';
  }

  /** Reads an object. `each` must read the value of the key. It may 'stop' the reader for good. */
  object(each: (key: string) => 'stop' | void): void {
    for (let more = this.begin('{', '}'); more; more = this.next('}'))
      if (each(this.key()) === 'stop') return;
  }

  /** Reads a list. `each` must read one item. */
  array(each: () => void): void {
    for (let more = this.begin('[', ']'); more; more = this.next(']')) each();
  }

  /** Enters an object or a list. @returns false if it is empty, and has been left again */
  begin(open: '{' | '[', close: '}' | ']'): boolean {
    this.space();
    this.take(open);
    if (++this.depth > DEPTH_MAX) throw new MalformedObject('nested too deeply');
    return !this.leave(close);
  }

  /** Call it after each value of an object or a list. @returns false after the last one */
  next(close: '}' | ']'): boolean {
    if (this.leave(close)) return false;
    this.take(',');
    return true;
  }

  /** Reads a key and its colon. */
  key(): string {
    if (this.peek() !== '"') throw new MalformedObject('a key is not a string');
    const key = this.string();
    this.space();
    this.take(':');
    return key;
  }

  string(): string {
    this.space();
    const from = this.position;
    if (this.text[from] !== '"') throw new MalformedObject(`not a string at position ${from}`);
    const plainEnd = endOfShortText(this.text, from);
    if (plainEnd > 0) {
      this.position = plainEnd + 1;
      return this.text.slice(from + 1, plainEnd);
    }
    const end = endOfText(this.text, from);
    this.position = end + 1;
    const content = this.text.slice(from + 1, end);
    if (!ESCAPE_OR_CONTROL.test(content)) return content;
    try {
      return JSON.parse(this.text.slice(from, end + 1)) as string;
    } catch {
      throw new MalformedObject(`not a string at position ${from}`);
    }
  }

  /** The text of the number. */
  number(): string {
    this.space();
    const from = (NUMBER.lastIndex = this.position);
    if (!NUMBER.test(this.text)) throw new MalformedObject(`not JSON at position ${from}`);
    this.position = NUMBER.lastIndex;
    return this.text.slice(from, this.position);
  }

  word(word: 'true' | 'false' | 'null'): void {
    this.space();
    if (!this.text.startsWith(word, this.position)) throw new MalformedObject(`not ${word}`);
    this.position += word.length;
  }

  /** Skips a value and returns its text. */
  skip(): string {
    this.space();
    const from = this.position;
    if (this.text.length <= CHECKED_LENGTH_MAX) this.value();
    else this.position = endOfValue(this.text, from);
    if (this.position === from) throw new MalformedObject(`no value at position ${from}`);
    return this.text.slice(from, this.position);
  }

  private value(): void {
    switch (this.peek()) {
      case '{':
        return this.object(() => this.value());
      case '[':
        return this.array(() => this.value());
      case '"':
        return void this.string();
      case 't':
        return this.word('true');
      case 'f':
        return this.word('false');
      case 'n':
        return this.word('null');
      default:
        this.number();
    }
  }

  private space(): void {
    const code = this.text.charCodeAt(this.position);
    if (code > 0x20) return;
    SPACE.lastIndex = this.position;
    SPACE.exec(this.text);
    this.position = SPACE.lastIndex;
  }

  /** @returns false unless the object or list ends here */
  private leave(close: string): boolean {
    if (this.peek() !== close) return false;
    this.position++;
    this.depth--;
    return true;
  }

  private take(character: string): void {
    if (this.text[this.position] !== character)
      throw new MalformedObject(`${character} expected at position ${this.position}`);
    this.position++;
  }
}
