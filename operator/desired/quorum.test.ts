import { describe, expect, test } from '@jest/globals';
import type { EdgeStoreSpec } from '../resource/spec.ts';
import { edgestore } from '../testing.ts';
import { replicaArguments } from './arguments.ts';
import { quorumVariables, type LiveGroup } from './quorum.ts';

const told = (spec: Partial<EdgeStoreSpec>, live?: LiveGroup, groupKind?: 'Quorum' | 'Merging'): string =>
  quorumVariables(edgestore({ group: 'a', ...spec }, groupKind && { groupKind }), live)
    .map(({ value }) => value)
    .join(' ');
const between = (minReplicas: number, maxReplicas: number) => ({ autoscaling: { minReplicas, maxReplicas } });
const bare = { withoutQuorum: undefined };

test('a store without the fields gets no variable', () => {
  expect(told({})).toBe('');
  expect(told(between(2, 5), bare, 'Merging')).toBe('');
  expect(told({ writeAcks: 2 }, bare, 'Quorum')).toBe('');
});

test.each([
  [{}, 'stop'],
  [{ voters: 7 }, 'stop 7'],
  [between(3, 9), 'stop 3'],
  [between(5, 9), 'stop 5'],
  [{ ...between(3, 9), voters: 5 }, 'stop 5'],
  [{ ...between(3, 9), writeAcks: 3 }, 'stop 5'],
  [{ ...between(6, 9), writeAcks: 6 }, 'stop 7'],
])('the voters of %j', (spec, values) => expect(told({ withoutQuorum: 'stop', ...spec })).toBe(values));

describe('a group with only writeAcks', () => {
  const spec = { writeAcks: 2, ...between(2, 4) };
  test('keeps merging unless that is a majority of maxReplicas', () => {
    expect(told(spec, bare)).toBe('continue');
    expect(told(spec, { withoutQuorum: 'continue' }, 'Merging')).toBe('continue');
    expect(told({ ...spec, ...between(2, 3) }, bare)).toBe('');
  });
  test('has a quorum if it is new, and keeps one that it has', () => {
    expect(told(spec)).toBe('stop 3');
    expect(told(spec, { withoutQuorum: 'stop' })).toBe('stop 3');
    expect(told(spec, bare, 'Quorum')).toBe('stop 3');
  });
  test('gets no variable beside the same flag', () =>
    expect(told({ ...spec, extraArgs: ['--without-quorum=stop'] }, bare)).toBe(''));
});

test('removing withoutQuorum changes nothing in a quorum group, and cancels a pending change', () => {
  expect(told({}, { withoutQuorum: 'stop' }, 'Quorum')).toBe('stop');
  expect(told({}, { withoutQuorum: 'stop' }, 'Merging')).toBe('');
});

test('only a quorum group counts revisions by 1', () => {
  const strides = (spec: Partial<EdgeStoreSpec>): boolean =>
    replicaArguments(edgestore({ group: 'a', ...spec }), 'd', '/d', 't').includes('--strided-revisions');
  expect(
    [{}, { withoutQuorum: 'continue' } as const, { withoutQuorum: 'stop' } as const].map(strides),
  ).toEqual([true, true, false]);
});
