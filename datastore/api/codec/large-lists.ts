/** Encodes responses with very many small items: all leases, users or roles, and the keys of a lease. */
import { errResponseTooLarge } from '../../base/errors.ts';
import { varuintLength } from '../../base/bytes.ts';
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import type { Key } from '../../replica/types.ts';
import { type GrpcFrame, type LargeFrame, framePrefixBytes, messageBytesMax } from './grpc-frame.ts';

const itemsPerStep = 512;
/** Items are encoded in parts. A part ends at this size, or after `itemsPerStep` items. */
const partBytes = 65_536;
/** Memory that one item takes until it is encoded. */
export const itemOverheadBytes = 8;

const w = new ProtobufWriter();

/** How an item is encoded as a field. */
interface ItemCodec<T> {
  lengthOf(item: T): number;
  write(item: T): void;
}

const bigLength = (value: bigint): number => {
  if (value >= 0n && value <= 9007199254740991n) return varuintLength(Number(value));
  let length = 1;
  for (let rest = BigInt.asUintN(64, value) >> 7n; rest > 0n; rest >>= 7n) length++;
  return length;
};

/** `repeated LeaseStatus leases = 2` of a LeaseLeasesResponse. */
export const leaseItems: ItemCodec<bigint> = {
  lengthOf: (id) => 3 + bigLength(id),
  write(id) {
    w.reserve(16);
    const before = w.length;
    w.varintBig(id);
    w.byte(0x08);
    w.varint(w.length - before);
    w.byte(0x12);
  },
};

/** `repeated bytes keys = 5` of a LeaseTimeToLiveResponse. */
export const keyItems: ItemCodec<Key> = {
  lengthOf: (key) => 1 + varuintLength(key.length) + key.length,
  write(key) {
    w.reserve(16 + key.length);
    w.latin1(key);
    w.varint(key.length);
    w.byte(0x2a);
  },
};

/** `repeated string users = 2` of an AuthUserListResponse, and `roles = 2` of an AuthRoleListResponse. */
export const nameItems: ItemCodec<string> = {
  lengthOf(name) {
    const length = Buffer.byteLength(name);
    return 1 + varuintLength(length) + length;
  },
  write(name) {
    const length = Buffer.byteLength(name);
    w.reserve(16 + length);
    w.utf8(name, length);
    w.varint(length);
    w.byte(0x12);
  },
};

/** @param before a frame with the fields before the list */
export function* encodeLargeList<T>(
  before: GrpcFrame,
  items: readonly T[],
  { lengthOf, write }: ItemCodec<T>,
): Generator<undefined, LargeFrame> {
  let length = before.length - framePrefixBytes;
  /** The items at which a part ends. */
  const ends: number[] = [];
  let partLength = 0;
  for (let i = 0; i < items.length; i++) {
    const itemLength = lengthOf(items[i]!);
    length += itemLength;
    partLength += itemLength;
    const endsStep = i % itemsPerStep === itemsPerStep - 1;
    if (endsStep || partLength >= partBytes) {
      ends.push(i + 1);
      partLength = 0;
    }
    if (endsStep) yield;
  }
  if (partLength > 0) ends.push(items.length);
  if (length > messageBytesMax) throw errResponseTooLarge();
  return {
    length: framePrefixBytes + length,
    // The items may be deleted meanwhile. Then only this list keeps them in memory.
    heldBytes: itemOverheadBytes * items.length + length,
    *fields() {
      yield [before.subarray(framePrefixBytes)];
      let from = 0;
      for (const to of ends) {
        w.reset();
        for (let i = to - 1; i >= from; i--) write(items[i]!);
        yield [w.finish()];
        from = to;
      }
    },
  };
}
