/** Random requests of the etcd API, made from the compiled .proto files: as protobuf and as JSON. */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import type { SimRandom } from '../sim-random.ts';

function varint(value: bigint): Buffer {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 128n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Buffer.from([...bytes, Number(rest)]);
}

const integers = [0, 1, 2, 3, 5, 7, 10, 60, 127, 128, 512, 1_000, 2 ** 31, 2 ** 32 + 5, 2 ** 52]
  .map(BigInt)
  .concat([2n ** 53n, 2n ** 63n - 1n, 2n ** 64n - 1n, -1n, -(2n ** 63n)])
  .map((value) => ({ text: String(value), bytes: varint(value) }));
const texts = ['', '\0', 'a', 'b', 'b', 'c', 'key', '/registry/o', '/registry/pods/a/b', 'x'.repeat(300)]
  .concat(['{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c","uid":"u"},"data":{"a":"b"}}\n'])
  .map((text) => ({ bytes: Buffer.from(text), base64: Buffer.from(text).toString('base64') }))
  .map(({ bytes, base64 }) => ({ bytes: Buffer.concat([varint(BigInt(bytes.length)), bytes]), base64 }));

/** Deeper messages have no messages in them. */
const DEPTH_MAX = 5;
/** How many fields of a message are set. */
const SET_SHARE = 0.4;

/** The fields of a message to set, each with the number of its values. */
function chosen(random: SimRandom, schema: DescMessage, depth: number): [DescField, number][] {
  return schema.fields
    .filter((field) => random.chance(SET_SHARE) && (field.message === undefined || depth < DEPTH_MAX))
    .map((field) => [field, field.fieldKind === 'list' ? random.below(4) : 1]);
}

export function randomProtobuf(random: SimRandom, schema: DescMessage, depth = 0): Buffer {
  const parts: Buffer[] = [];
  for (const [field, count] of chosen(random, schema, depth)) {
    for (let i = 0; i < count; i++) {
      const isText = field.scalar === ScalarType.BYTES || field.scalar === ScalarType.STRING;
      parts.push(varint(BigInt(field.number * 8 + (isText || field.message !== undefined ? 2 : 0))));
      if (isText) parts.push(random.pick(texts).bytes);
      else if (field.message !== undefined) {
        const inner = randomProtobuf(random, field.message, depth + 1);
        parts.push(varint(BigInt(inner.length)), inner);
      } else parts.push(random.pick(integers).bytes);
    }
  }
  return Buffer.concat(parts);
}

export function randomJson(random: SimRandom, schema: DescMessage, depth = 0): string {
  const fields: string[] = [];
  for (const [field, count] of chosen(random, schema, depth)) {
    const values = Array.from({ length: count }, () => jsonValue(random, field, depth));
    fields.push(`"${field.name}":${field.fieldKind === 'list' ? `[${values.join(',')}]` : values[0]}`);
  }
  return `{${fields.join(',')}}`;
}

function jsonValue(random: SimRandom, field: DescField, depth: number): string {
  if (random.chance(0.02)) return random.pick(['null', '[]', '{}', '1e400', '-0', '0.5', '"\\ud800"', '""']);
  const quote = random.chance(0.5) ? '"' : '';
  if (field.message !== undefined) return randomJson(random, field.message, depth + 1);
  if (field.enum !== undefined) {
    const { name, number } = random.pick(field.enum.values);
    return quote === '' ? String(number) : `"${name}"`;
  }
  switch (field.scalar) {
    case ScalarType.BYTES:
    case ScalarType.STRING:
      return `"${random.pick(texts).base64}"`;
    case ScalarType.BOOL:
      return random.pick(['true', 'false']);
    default:
      return `${quote}${random.pick(integers).text}${quote}`;
  }
}
