/** Caches outlive the values that filled them, and no quota counts them. So they keep only short texts. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { CompiledPolicy } from '../policy/compiled-policy.ts';
import { defaultPolicy } from '../policy/default-policy.ts';
import { changeObject, sample } from '../testing/changes.ts';
import { FastDiff } from './fast-path.ts';
import { StructPlan } from './protobuf-plan.ts';
import { newObjectDots } from './tree.ts';

afterEach(() => void jest.restoreAllMocks());

const CASES = [
  [63, true],
  [10_000, false],
] as const;

test.each(CASES)('a kind of %i characters is cached: %s', (length, isCached) => {
  const policy = new CompiledPolicy(defaultPolicy);
  const lookups = jest.spyOn(policy, 'forObject');
  const fastDiff = new FastDiff(policy);
  const version = (spec: number): Buffer =>
    Buffer.from(JSON.stringify({ apiVersion: 'example.com/v1', kind: 'K'.repeat(length), spec }));
  for (const spec of [1, 2])
    expect(fastDiff.diff(version(0), version(spec), () => newObjectDots)).toBeDefined();
  expect(lookups).toHaveBeenCalledTimes(isCached ? 1 : 2);
});

test.each(CASES)('the name of a list element of %i characters is cached: %s', (length, isCached) => {
  const plans = jest.spyOn(StructPlan.prototype, 'field');
  const name = 'm'.repeat(length);
  const version = (second: number): Uint8Array =>
    changeObject(sample('apps/Deployment', 'protobuf')!, {
      'metadata/managedFields': [{ manager: name, time: `2026-11-28T12:00:0${second}Z` }],
    });
  const fastDiff = new FastDiff(new CompiledPolicy(defaultPolicy));
  const dots = fastDiff.diff(version(0), version(1), () => newObjectDots);
  expect(dots).toBeDefined();
  const cached = plans.mock.results.flatMap((result) =>
    result.type === 'return' ? [...(result.value?.keyedList?.names.values() ?? [])] : [],
  );
  expect(cached.some((text) => text.includes(name))).toBe(isCached);
});
