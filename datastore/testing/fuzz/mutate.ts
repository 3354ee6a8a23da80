/** Random changes to valid inputs. */
import type { SimRandom } from '../sim-random.ts';

/** Changed inputs are not longer than this. */
const BYTES_MAX = 65_536;
/** Bytes at the borders of encodings. */
const borderBytes = [0, 1, 0x22, 0x7f, 0x80, 0xff];
/** What length fields and counters are replaced by. */
const borderNumbers = [0, 1, 0x7f, 0x80, 0xff, 0x4000, 0xffff, 0x10000, 0xffffff, 0x7fffffff, 0xffffffff];

/** The range of a random part, mostly a short one. */
function part(random: SimRandom, bytes: Uint8Array): [from: number, to: number] {
  const from = random.below(bytes.length);
  const length = random.chance(0.8) ? 1 + random.below(16) : random.below(bytes.length);
  return [from, Math.min(bytes.length, from + length)];
}

/**
 * Returns a changed copy.
 * @param others parts of these inputs are inserted
 */
export function mutate(random: SimRandom, input: Uint8Array, others: readonly Uint8Array[]): Buffer {
  let bytes: Buffer = Buffer.from(input);
  for (let changes = 1 + random.below(3); changes > 0; changes--) {
    if (bytes.length === 0) return Buffer.from(random.bytes(random.below(20)));
    bytes = change(random, bytes, others);
    if (bytes.length > BYTES_MAX) bytes = bytes.subarray(0, BYTES_MAX);
  }
  return bytes;
}

function change(random: SimRandom, bytes: Buffer, others: readonly Uint8Array[]): Buffer {
  const [from, to] = part(random, bytes);
  switch (random.below(8)) {
    case 0:
    case 1:
      bytes[from] = random.chance(0.5) ? random.pick(borderBytes) : random.below(256);
      return bytes;
    case 2:
      bytes[from]! ^= 1 << random.below(8);
      return bytes;
    case 3: {
      const number = random.pick(borderNumbers);
      if (from + 4 > bytes.length) return bytes.subarray(0, from);
      if (random.chance(0.5)) bytes.writeUInt32BE(number, from);
      else bytes.writeUInt32LE(number, from);
      return bytes;
    }
    case 4:
      return Buffer.concat([bytes.subarray(0, from), bytes.subarray(to)]);
    case 5: {
      const times = random.chance(0.9) ? 1 : random.below(1_000);
      const repeated = Buffer.alloc((to - from) * Math.min(times, Math.ceil(BYTES_MAX / (to - from + 1))));
      if (repeated.length > 0) repeated.fill(bytes.subarray(from, to));
      return Buffer.concat([bytes.subarray(0, to), repeated, bytes.subarray(to)]);
    }
    case 6: {
      const other = random.pick(others);
      if (other.length === 0) return bytes;
      const [start, end] = part(random, other);
      return Buffer.concat([bytes.subarray(0, from), other.subarray(start, end), bytes.subarray(from)]);
    }
    default:
      return bytes.subarray(0, random.chance(0.3) ? from : bytes.length);
  }
}

/** The input as a connection may deliver it: at once, in some parts, or byte by byte. */
export function chunks(random: SimRandom, bytes: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  const way = random.below(10);
  const most = way < 6 ? bytes.length : way < 9 ? 1 + random.below(100) : 1;
  // A long input in very small parts would take too much time.
  const length = Math.max(most, Math.floor(bytes.length / 200));
  for (let at = 0; at < bytes.length;) {
    const end = at + (length > 1 && way >= 6 ? 1 + random.below(length) : Math.max(1, length));
    parts.push(bytes.subarray(at, end));
    at = end;
  }
  return parts;
}
