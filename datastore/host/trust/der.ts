/** Reads strict DER. OpenSSL also reads BER, whose other spellings could hide something from the checks. */
import { malformed } from './errors.ts';

export interface Element {
  readonly tag: number;
  readonly content: Buffer;
  readonly children: readonly Element[];
}

export const Tag = { boolean: 1, integer: 2, bits: 3, octets: 4, oid: 6, sequence: 0x30, set: 0x31 } as const;
const CONSTRUCTED = 0x20;
const LONG_TAG = 0x1f;
const DEPTH_MAX = 16;

export const tagged = (element: Element | undefined, tag: number): Element =>
  element?.tag === tag ? element : malformed();

/** The tag of a constructed field that RFC 5280 writes as `[number]`. */
export const field = (number: number): number => 0xa0 + number;
export const itemsOf = (element: Element | undefined): readonly Element[] =>
  tagged(element, Tag.sequence).children;
/** In hexadecimal. */
export const oidOf = (element: Element | undefined): string =>
  tagged(element, Tag.oid).content.toString('hex');

export const isTrue = (element: Element | undefined): boolean =>
  element?.tag === Tag.boolean && element.content.some((byte) => byte !== 0);

export function integerOf(element: Element | undefined, tag: number = Tag.integer): bigint {
  const { content } = tagged(element, tag);
  if (content.length === 0) malformed();
  return BigInt.asIntN(8 * content.length, BigInt(`0x${content.toString('hex')}`));
}

/** Reads the parts of one chain, and limits their elements together. Throws `CertificateError`. */
export class DerReader {
  readonly #countMax: number;
  #count = 0;

  constructor(countMax = Infinity) {
    this.#countMax = countMax;
  }

  get count(): number {
    return this.#count;
  }

  read(bytes: Buffer): Element {
    const elements = this.#readAll(bytes, 0);
    return elements.length === 1 ? elements[0]! : malformed();
  }

  #readAll(bytes: Buffer, depth: number): Element[] {
    if (depth > DEPTH_MAX) malformed();
    const elements: Element[] = [];
    for (let at = 0; at < bytes.length;) {
      if (++this.#count > this.#countMax) malformed('the certificates have too many names or fields');
      const tag = bytes[at]!;
      const [start, length] = lengthAt(bytes, at + 1);
      at = start + length;
      if (!isValidTag(tag) || at > bytes.length) malformed();
      const content = bytes.subarray(start, at);
      elements.push({ tag, content, children: tag & CONSTRUCTED ? this.#readAll(content, depth + 1) : [] });
    }
    return elements;
  }
}

/** Of the universal types, exactly the lists are constructed. OpenSSL reads lists without that bit, too. */
function isValidTag(tag: number): boolean {
  if (tag === 0 || (tag & LONG_TAG) === LONG_TAG) return false;
  const isUniversal = tag < 0x40;
  const isList = (tag | CONSTRUCTED) === Tag.sequence || (tag | CONSTRUCTED) === Tag.set;
  return !isUniversal || isList === ((tag & CONSTRUCTED) !== 0);
}

function lengthAt(bytes: Buffer, at: number): [start: number, length: number] {
  const first = bytes[at] ?? malformed();
  if (first < 0x80) return [at + 1, first];
  const size = first - 0x80;
  if (size < 1 || size > 2 || at + size >= bytes.length) malformed();
  const length = bytes.readUIntBE(at + 1, size);
  return length < 0x80 * size ? malformed() : [at + 1 + size, length];
}
