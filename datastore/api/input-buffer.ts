const EMPTY: Buffer = Buffer.alloc(0);

/** The bytes of a request's body that have not been handled yet. A single chunk is not copied. */
export class InputBuffer {
  bytes = EMPTY;
  /** Free bytes behind `bytes`: small chunks must not cost a copy of everything before them. */
  #roomBytes = 0;

  /** The memory that it keeps, which may be a whole read of the socket for a few bytes. */
  get heldBytes(): number {
    return this.bytes.length === 0 ? 0 : this.bytes.buffer.byteLength;
  }

  /** @param expectedBytes the length that `bytes` will reach, if that is known */
  append(chunk: Buffer, expectedBytes = 0): void {
    if (this.bytes.length === 0) {
      this.bytes = chunk;
      this.#roomBytes = 0;
      return;
    }
    let { bytes } = this;
    const length = bytes.length + chunk.length;
    if (chunk.length > this.#roomBytes) {
      bytes = Buffer.allocUnsafe(expectedBytes >= length ? expectedBytes : 2 * length);
      this.#roomBytes = bytes.length - this.bytes.copy(bytes);
    }
    this.bytes = Buffer.from(bytes.buffer, bytes.byteOffset, length);
    this.#roomBytes -= chunk.copy(this.bytes, length - chunk.length);
  }

  /** Removes bytes from the beginning, and returns them. They are never overwritten. */
  take(length: number): Buffer {
    const { bytes } = this;
    this.bytes = length < bytes.length ? bytes.subarray(length) : EMPTY;
    return length < bytes.length ? bytes.subarray(0, length) : bytes;
  }
}
