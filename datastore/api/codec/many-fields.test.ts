import { expect, test } from '@jest/globals';
import { MemberAddRequest, WatchRequest } from '../generated/etcdserverpb/rpc.ts';
import { ResignRequest } from '../generated/v3electionpb/v3election.ts';
import { parseRequest } from '../services/rpc.ts';
import { decodePut } from './kv-requests.ts';

const repeated = (hex: string, count: number): Buffer => Buffer.alloc((count * hex.length) / 2, hex, 'hex');
/** @param content has between 2^14 and 2^21 bytes */
function field(tag: number, content: Buffer): Buffer {
  const { length } = content;
  return Buffer.concat([Buffer.of(tag, length | 128, (length >> 7) | 128, length >> 14), content]);
}

test.each([
  ['a value again and again', () => decodePut(repeated('1200', 200_000))],
  ['a packed list', () => parseRequest(WatchRequest, field(0x0a, field(0x2a, repeated('01', 200_000))))],
  ['a list', () => parseRequest(MemberAddRequest, repeated('0a00', 10_000))],
  ['unknown fields', () => parseRequest(MemberAddRequest, repeated('7801', 10_000))],
  ['in a nested message', () => parseRequest(ResignRequest, field(0x0a, repeated('0a00', 10_000)))],
])('a request with too many fields is refused while it is decoded: %s', (_, decode) => {
  expect(decode).toThrow('too many fields');
});

test('a long field counts once', () => {
  expect(parseRequest(MemberAddRequest, field(0x0a, repeated('61', 20_000))).peerURLs).toHaveLength(1);
});
