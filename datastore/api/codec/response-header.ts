import { BinaryWriter } from '@bufbuild/protobuf/wire';
import type { ProtobufWriter } from '../../base/protobuf-writer.ts';
import { writeInteger } from './key-value.ts';
import { framePrefixBytes, type GrpcFrame } from './grpc-frame.ts';

/** Longest encoding of a ResponseHeader with its tag and length. */
const headerBytesMax = 48;

/** Writes `ResponseHeader header = 1`. The ids are encoded only once. */
export class HeaderWriter {
  readonly #ids: Buffer;
  readonly #term: () => number;

  constructor(clusterId: bigint, memberId: bigint, term: () => number) {
    this.#ids = Buffer.concat([uint64Field(0x08, clusterId), uint64Field(0x10, memberId)]);
    this.#term = term;
  }

  /** Revision 0 is omitted, as protobuf omits all zeros. */
  write(w: ProtobufWriter, revision: number): void {
    w.reserve(headerBytesMax);
    const before = w.length;
    writeInteger(w, 0x20, this.#term());
    writeInteger(w, 0x18, revision);
    w.bytes(this.#ids);
    w.varint(w.length - before);
    w.byte(0x0a);
  }

  /** A response of another member, with this member's ids. All codecs write the header and its ids first. */
  asOwn(frame: Uint8Array): GrpcFrame {
    if (frame[framePrefixBytes] !== 0x0a) return Buffer.from(frame);
    const start = framePrefixBytes + 2;
    let end = start;
    for (const tag of [0x08, 0x10]) {
      if (frame[end] !== tag) continue;
      do end++;
      while (frame[end]! >= 0x80);
      end++;
    }
    const own = Buffer.concat([frame.subarray(0, start), this.#ids, frame.subarray(end)]);
    own[start - 1]! += own.length - frame.length;
    own.writeUInt32BE(own.length - framePrefixBytes, 1);
    return own;
  }
}

const uint64Field = (tag: number, value: bigint): Buffer =>
  Buffer.from(value === 0n ? [] : new BinaryWriter().uint32(tag).uint64(BigInt.asUintN(64, value)).finish());
