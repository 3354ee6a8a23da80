/**
 * The bytes that were last written or read, in one ring of a fixed size. It has no object for a record, so it
 * costs V8's collector nothing; readers copy what they need.
 */
import type { Address } from '../journal/types.ts';

/** There is a slot for every so many bytes of the ring. Of two records with the same slot, one is lost. */
const BYTES_PER_SLOT = 256;
const SLOT_FIELDS = 3;

export class Cache {
  readonly ring: Uint8Array;
  /** The file, the offset, and the position of each record. */
  readonly #slots: Float64Array;
  readonly #slotCount: number;
  /** The position of the next record: the number of bytes that have gone through the ring. */
  #end = 0;

  constructor(bytes: number) {
    this.ring = new Uint8Array(bytes);
    this.#slotCount = Math.floor(bytes / BYTES_PER_SLOT) + 1;
    this.#slots = new Float64Array(this.#slotCount * SLOT_FIELDS);
  }

  /** Where a record begins in `ring`; -1 if it is not there. */
  find({ file, offset }: Address): number {
    const slot = this.#slotOf(file, offset);
    const slots = this.#slots;
    if (slots[slot] !== file || slots[slot + 1] !== offset) return -1;
    const position = slots[slot + 2]!;
    return position < this.#end - this.ring.length ? -1 : position % this.ring.length;
  }

  add(file: number, offset: number, bytes: Uint8Array): void {
    const size = this.ring.length;
    if (bytes.length >= size / 4) return;
    const left = size - (this.#end % size);
    if (bytes.length > left) this.#end += left;
    this.ring.set(bytes, this.#end % size);
    const slot = this.#slotOf(file, offset);
    this.#slots[slot] = file;
    this.#slots[slot + 1] = offset;
    this.#slots[slot + 2] = this.#end;
    this.#end += bytes.length;
  }

  /** Neighbours in a file get different slots, unless they are very small. */
  #slotOf(file: number, offset: number): number {
    return (((offset >>> 6) + (Math.imul(file, 0x9e37_79b1) >>> 8)) % this.#slotCount) * SLOT_FIELDS;
  }
}
