/** Splits a stream of JSON objects, with or without white space between them, into one text for each. */
import { Code, EtcdError } from '../../base/errors.ts';

/**
 * Values of one object, nested ones included: it is parsed in one turn. The largest transaction has far
 * fewer.
 */
const VALUES_MAX = 20_000;

/** Its bytes that are not in strings. They take much longer to parse than the others. */
const STRUCTURE_BYTES_MAX = 262_144;
/** The bytes of its names, which the parser must look up. No field has a name of over 25 bytes. */
const NAME_BYTES_MAX = 25 * VALUES_MAX;
/** These three limits leave room for so many operations in each list of a transaction, and grow beyond. */
const TXN_OPS = 512;
/**
 * Its escapes, each of which takes as long as ten other characters. Some encoders escape the `/` or `+` of
 * base64, which are one character in 32.
 */
const escapesMax = (bytesMax: number): number => Math.max(500_000, bytesMax / 16);
/** An integer of so many digits may not be exact in JavaScript. */
const LONG_DIGITS = 16;

const SPACE = 0x20;
const WHITE_SPACE = [SPACE, 0x09, 0x0a, 0x0d];
const QUOTE = 0x22;
const COMMA = 0x2c;
const MINUS = 0x2d;
const ZERO = 0x30;
const NINE = 0x39;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

export class JsonSplitter {
  readonly #bytesMax: number;
  readonly #scale: number;
  /** How many more objects are wanted. What follows them is ignored. */
  #objectsLeft: number;
  /** Received bytes, with room for more: small chunks must not cost a copy of everything before them. */
  #buffer: Buffer = Buffer.alloc(0);
  #end = 0;
  #scanned = 0;
  #depth = 0;
  /** Of the object that is not complete yet. */
  #values = 0;
  #structureBytes = 0;
  #nameBytes = 0;
  #escapes = 0;
  /** Of the last string, with its closing quote. It is a name if a colon follows. */
  #stringBytes = 0;
  /** Where its long integers begin and end. */
  #longIntegers: number[] = [];
  /** Where the integer at hand begins; -1 if there is none. */
  #integerFrom = -1;
  /** The last byte was one that a value can follow. */
  #beforeValue = false;
  #inString = false;

  /** @param txnOps --max-txn-ops */
  constructor(bytesMax: number, objectsMax = Infinity, txnOps = 0) {
    this.#scale = Math.max(1, txnOps / TXN_OPS);
    this.#objectsLeft = objectsMax;
    this.#bytesMax = bytesMax;
  }

  /** Memory that the incomplete object takes. */
  get heldBytes(): number {
    return this.#buffer.length;
  }

  /**
   * Returns the objects that `chunk` completes. Integers that JavaScript would round are put in quotes, which
   * protojson accepts as well. Throws `EtcdError`.
   */
  push(chunk: Buffer): string[] {
    if (this.#objectsLeft === 0) return [];
    this.#append(chunk);
    const buffer = this.#buffer;
    const objects: string[] = [];
    let start = 0;
    for (this.#skipString(); this.#scanned < this.#end; this.#skipString()) {
      const byte = buffer[this.#scanned]!;
      // White space between objects is dropped.
      if (this.#structureBytes === 0 && WHITE_SPACE.includes(byte)) {
        start = ++this.#scanned;
        continue;
      }
      if (this.#depth === 0 && byte !== OPEN_BRACE)
        throw new EtcdError(Code.INVALID_ARGUMENT, 'malformed JSON: a request must be an object');
      if (++this.#structureBytes > this.#scale * STRUCTURE_BYTES_MAX)
        throw new EtcdError(Code.INVALID_ARGUMENT, 'request has too many bytes outside of strings');
      this.#findIntegers(byte);
      this.#scanned++;
      if (byte === QUOTE) {
        this.#inString = true;
        this.#stringBytes = 0;
      } else if (byte === COLON) this.#countName();
      else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) {
        this.#depth++;
        this.#countValue();
      } else if (byte === COMMA) this.#countValue();
      else if ((byte === CLOSE_BRACE || byte === CLOSE_BRACKET) && --this.#depth === 0) {
        objects.push(this.#takeObject(start));
        if (--this.#objectsLeft === 0) this.#scanned = this.#end;
        start = this.#scanned;
      }
    }
    if (start > 0) this.#keepFrom(start);
    return objects;
  }

  /** Within a string, moves on until it or the received bytes end. */
  #skipString(): void {
    if (!this.#inString) return;
    const buffer = this.#buffer;
    const end = this.#end;
    let at = this.#scanned;
    // After a backslash at the end of a chunk, `at` is beyond the end.
    while (at < end && this.#inString) {
      const byte = buffer[at++];
      if (byte === QUOTE) this.#inString = false;
      else if (byte === BACKSLASH) {
        at++;
        this.#escapes++;
      }
    }
    this.#stringBytes += at - this.#scanned;
    this.#scanned = at;
    if (this.#escapes > escapesMax(this.#bytesMax))
      throw new EtcdError(Code.INVALID_ARGUMENT, 'request has too many escapes in strings');
  }

  #countName(): void {
    this.#nameBytes += this.#stringBytes;
    this.#stringBytes = 0;
    if (this.#nameBytes > this.#scale * NAME_BYTES_MAX)
      throw new EtcdError(Code.INVALID_ARGUMENT, 'request has too many bytes in field names');
  }

  #findIntegers(byte: number): void {
    const isDigit = byte >= ZERO && byte <= NINE;
    const isSeparator = byte <= SPACE || byte === COMMA;
    if (this.#integerFrom < 0) {
      if (this.#beforeValue && (isDigit || byte === MINUS)) this.#integerFrom = this.#scanned;
    } else if (!isDigit) {
      const isComplete = isSeparator || byte === CLOSE_BRACE || byte === CLOSE_BRACKET;
      if (isComplete && this.#scanned - this.#integerFrom >= LONG_DIGITS)
        this.#longIntegers.push(this.#integerFrom, this.#scanned);
      this.#integerFrom = -1;
    }
    this.#beforeValue = isSeparator || byte === COLON || byte === OPEN_BRACKET;
  }

  #takeObject(start: number): string {
    let text = '';
    for (const at of this.#longIntegers) {
      text += `${this.#buffer.toString('utf8', start, at)}"`;
      start = at;
    }
    this.#longIntegers = [];
    this.#values = this.#structureBytes = this.#nameBytes = this.#escapes = 0;
    return text + this.#buffer.toString('utf8', start, this.#scanned);
  }

  #countValue(): void {
    if (++this.#values > this.#scale * VALUES_MAX)
      throw new EtcdError(Code.INVALID_ARGUMENT, 'request has too many values');
  }

  /** The last object is not complete. */
  get incomplete(): boolean {
    return this.#end > 0;
  }

  #append(chunk: Buffer): void {
    const length = this.#end + chunk.length;
    if (length > this.#bytesMax) throw new EtcdError(Code.RESOURCE_EXHAUSTED, 'request is too large');
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(length, 2 * this.#buffer.length));
      this.#buffer.copy(larger, 0, 0, this.#end);
      this.#buffer = larger;
    }
    chunk.copy(this.#buffer, this.#end);
    this.#end = length;
  }

  /** Drops the bytes before a position. What is left is a part of the last chunk. */
  #keepFrom(start: number): void {
    this.#buffer = Buffer.from(this.#buffer.subarray(start, this.#end));
    this.#end -= start;
    this.#scanned -= start;
    this.#longIntegers = this.#longIntegers.map((at) => at - start);
    if (this.#integerFrom >= 0) this.#integerFrom -= start;
  }
}
