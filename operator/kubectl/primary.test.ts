import { expect, test } from '@jest/globals';
import type { StoreSummary } from './summary.ts';
import { withLivePrimary } from './primary.ts';
import { storesText } from './render.ts';

/** The operator has recorded shop-0. @param roles what each replica says; undefined: it cannot be read */
function shown(roles: (boolean | undefined)[], more: Partial<StoreSummary> = {}): string {
  const replicas = roles.map((isPrimary, i) => ({ pod: `shop-${i}`, ready: true, isPrimary }));
  const store = { namespace: 'edge', name: 'shop', desired: 2, ready: 2, conditions: [], replicas };
  const text = storesText([withLivePrimary({ ...store, group: 'main', primary: 'shop-0', ...more })]);
  return text.split('\n')[0]!.split(', ').at(-1)!;
}

test('the replicas of a group know better than the status which is the primary', () => {
  expect(shown([false, true])).toBe('primary shop-1');
  expect(shown([undefined, true])).toBe('primary shop-1');
  expect(shown([true, true])).toBe('several primaries: shop-0 and shop-1');
  expect(shown([false, false])).toBe('no primary');
});

test('the primary of the status is not passed off as the present one', () => {
  expect(shown([undefined, undefined])).toBe('primary shop-0 when the operator last looked');
  expect(shown([undefined, undefined], { outdated: true })).toBe('primary unknown');
  expect(shown([false, undefined])).toBe('primary unknown');
});

test('without a group, only the operator moves the primary', () =>
  expect(shown([undefined, undefined], { group: undefined, outdated: true })).toBe('primary shop-0'));
