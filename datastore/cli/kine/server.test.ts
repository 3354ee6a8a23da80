import { expect, test } from '@jest/globals';
import { RangeResponse, type RangeRequest } from '../../api/generated/etcdserverpb/rpc.ts';
import { KineServer } from './server.ts';

const NAMES = Array.from({ length: 300 }, (_, i) => `/registry/${String(i).padStart(3, '0')}`);

/** Lists as kine 0.13 does, which e2e/kine does not build. @param alter changes each page */
async function keysOfEarlierKine(alter = (names: string[]): string[] => names): Promise<string[]> {
  const range = async ({ key, range_end, limit = 0n }: Partial<RangeRequest>): Promise<RangeResponse> => {
    const names = String(range_end) === '0' ? NAMES.filter((name) => name > String(key)) : [];
    return RangeResponse.fromPartial({
      header: { revision: 9n },
      count: BigInt(names.length),
      more: names.length > limit,
      kvs: alter(names.slice(0, Number(limit))).map((name) => ({ key: Buffer.from(name) })),
    });
  };
  const server = new KineServer({ endpoint: { address: 'x:1', tls: false }, range }, () => {});
  return Array.fromAsync((await server.state()).keys(), ({ key }) => String(key));
}

test('a kine that lists only by prefix is read to its end', async () => {
  expect(await keysOfEarlierKine()).toEqual(NAMES);
});

test('a kine that lists fewer keys than it counts is refused', async () => {
  await expect(keysOfEarlierKine((names) => names.filter((name) => name !== NAMES[7]))).rejects.toThrow(
    'counts 300 keys, but lists 299',
  );
});

test('a kine that lists its keys in another order is refused', async () => {
  await expect(keysOfEarlierKine((names) => names.toReversed())).rejects.toThrow('in order');
});
