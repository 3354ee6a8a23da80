/** The records of a log as one number: two sums over their CRCs, which do not depend on their order. */
export class LogDigest {
  #sum = 0;
  #xor = 0;

  get value(): number {
    return (this.#xor >>> 0) * 0x20_0000 + (this.#sum & 0x1f_ffff);
  }

  /** @param sign 1: the record is added; -1: it is removed */
  update(crc: number, sign: 1 | -1): void {
    this.#sum = (this.#sum + sign * (crc >>> 5)) | 0;
    this.#xor ^= Math.imul(crc, 0x9e37_79b1);
  }
}
