import { BinaryWriter } from '@bufbuild/protobuf/wire';
import type { ProtobufWriter } from '../../base/protobuf-writer.ts';
import { writeInteger } from './key-value.ts';

/** Longest encoding of a ResponseHeader with its tag and length. */
const headerBytesMax = 48;

/** Writes `ResponseHeader header = 1`. Everything but the revision is constant and encoded only once. */
export class HeaderWriter {
  readonly #ids: Buffer;
  readonly #term: Buffer;

  constructor(clusterId: bigint, memberId: bigint, raftTerm: bigint) {
    this.#ids = Buffer.concat([uint64Field(0x08, clusterId), uint64Field(0x10, memberId)]);
    this.#term = uint64Field(0x20, raftTerm);
  }

  /** Revision 0 is omitted, as protobuf omits all zeros. */
  write(w: ProtobufWriter, revision: number): void {
    w.reserve(headerBytesMax);
    const before = w.length;
    w.bytes(this.#term);
    writeInteger(w, 0x18, revision);
    w.bytes(this.#ids);
    w.varint(w.length - before);
    w.byte(0x0a);
  }
}

const uint64Field = (tag: number, value: bigint): Buffer =>
  Buffer.from(value === 0n ? [] : new BinaryWriter().uint32(tag).uint64(BigInt.asUintN(64, value)).finish());
