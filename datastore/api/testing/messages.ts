/** Random messages for tests of codec/, which compare it with the generated codecs. */
import { expect, test } from '@jest/globals';
import type { KeyValue } from '../../kv/keyspace/types.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { framePrefixBytes } from '../codec/grpc-frame.ts';
import { HeaderWriter } from '../codec/response-header.ts';
import type { MessageCodec } from '../services/rpc.ts';
import { ApiRandom } from './random.ts';

export const header = new HeaderWriter(0xcdf818194e3a8c32n, 7n, () => 2);
/** What `header` writes, for the generated codecs. */
export const pbHeader = (revision: number) => ({
  cluster_id: 0xcdf818194e3a8c32n,
  member_id: 7n,
  revision: BigInt(revision),
  raft_term: 2n,
});

const seed = Number(process.env['SEED'] ?? 20_261_121);
const rounds = 300;

export const random = (name: string) => new ApiRandom(new SimRandom(seed).fork(name).seed);

/** Defines a test that runs `fn` with many random values. Its name includes the seed. */
export function testMany(name: string, fn: (r: ApiRandom) => void): void {
  test(`${name} (seed ${seed})`, () => {
    const r = random(name);
    for (let i = 0; i < rounds; i++) fn(r);
  });
}

/** The message in a gRPC frame. */
export function messageOf(frame: Buffer): Buffer {
  expect(frame[0]).toBe(0);
  expect(frame.readUInt32BE(1)).toBe(frame.length - framePrefixBytes);
  return frame.subarray(framePrefixBytes);
}
export const encoded = <T>(codec: Pick<MessageCodec<T>, 'encode'>, message: T): Buffer =>
  Buffer.from(codec.encode(message).finish());

export const latin1 = (bytes: Buffer) => bytes.toString('latin1');
/** The end of a range as in the requests of kv/txn/. */
export const endOf = (bytes: Buffer) => (bytes.length === 0 ? undefined : latin1(bytes));

/** A value without its unknown fields and bigints, for `toEqual`. */
export const comparable = (value: unknown): unknown =>
  JSON.parse(
    JSON.stringify(value, (key, v: unknown) =>
      key === '_unknownFields' ? undefined : typeof v === 'bigint' ? `${v}n` : v,
    ),
  );

export function keyValue(r: ApiRandom): KeyValue {
  return {
    key: latin1(r.buffer(40)),
    createRevision: r.revision(),
    modRevision: r.revision(),
    version: r.revision(),
    lease: r.lease(),
    value: r.buffer(r.pick([0, 10, 300])),
  };
}
/** As `keyValue`, for the generated codecs. */
export function pbKeyValue(kv: KeyValue, keysOnly = false) {
  return {
    key: Buffer.from(kv.key, 'latin1'),
    create_revision: BigInt(kv.createRevision),
    mod_revision: BigInt(kv.modRevision),
    version: BigInt(kv.version),
    value: keysOnly ? Buffer.alloc(0) : Buffer.from(kv.value),
    lease: keysOnly ? 0n : kv.lease,
  };
}

export const list = <T>(r: ApiRandom, max: number, make: () => T): T[] =>
  Array.from({ length: r.below(max + 1) }, make);
