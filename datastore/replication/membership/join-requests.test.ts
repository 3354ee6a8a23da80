import { expect, test } from '@jest/globals';
import { DEFAULT_CLUSTER_TOKEN } from '../../config/cluster.ts';
import type { JoinRequest } from './codec.ts';
import { firstConfiguration } from './configuration.ts';
import { decideJoin } from './join-requests.ts';

const member = (slot: number, name = `r${slot}`) => ({
  id: BigInt(slot + 1),
  name,
  slot,
  peerURLs: [`http://r${slot}:2380`],
});

/** In a cluster of r0, r1, and a member that was added with the URL of r2. */
async function resultOf(slot: number, token: string, rest: Partial<JoinRequest> = {}): Promise<string> {
  const configuration = { ...firstConfiguration([member(0), member(1), member(2, '')]), number: 1 };
  const { result } = await decideJoin(
    {
      clusterId: 'c1',
      self: 1n,
      token: 'ours',
      ready: true,
      configuration,
      isRetired: () => false,
      connectedLog: () => null,
      propose: (change) => Promise.resolve(change(configuration) ?? configuration),
    },
    { ...member(slot), token, clusterId: '', incarnation: 7, earlier: [], ...rest },
  );
  return result;
}

test('a member that was added joins without the cluster token, as in etcd, and may join again', async () => {
  expect(await resultOf(2, DEFAULT_CLUSTER_TOKEN)).toBe('joined');
  expect(await resultOf(1, DEFAULT_CLUSTER_TOKEN)).toBe('joined');
});

test('a member that has joined without the token admits those that have it', async () => {
  expect(await resultOf(2, 'another')).toBe('joined');
  expect(await resultOf(1, 'another', { clusterId: 'c1' })).toBe('joined');
});

test('replicas that are not listed, or belong to another cluster, are refused', async () => {
  expect(await resultOf(3, DEFAULT_CLUSTER_TOKEN)).toBe('refused');
  expect(await resultOf(1, DEFAULT_CLUSTER_TOKEN, { peerURLs: ['http://other:2380'] })).toBe('refused');
  expect(await resultOf(2, DEFAULT_CLUSTER_TOKEN, { clusterId: 'c2' })).toBe('refused');
  expect(await resultOf(1, 'another')).toBe('refused');
});

test('the cluster id, which every refusal tells, does not replace the token', async () => {
  expect(await resultOf(3, 'guessed', { clusterId: 'c1' })).toBe('refused');
  expect(await resultOf(1, 'guessed', { clusterId: 'c1', peerURLs: ['http://other:2380'] })).toBe('refused');
});
