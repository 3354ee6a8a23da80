import { expect, test } from '@jest/globals';
import { logId } from '../../base/stamp.ts';
import { Merger } from '../merger.ts';
import { merge, write } from '../testing/changes.ts';
import { CompiledPolicy } from './compiled-policy.ts';
import { allRules, type FieldRule, type parameterRules, type SimpleRule } from './rules.ts';

interface RuleExample {
  /** By path. The values below are those of `spec.x`. */
  readonly rules: Readonly<Record<string, FieldRule>>;
  readonly base?: unknown;
  readonly earlier: unknown;
  readonly later: unknown;
  readonly merged: unknown;
}

/** One for each rule. */
const examples: Readonly<Record<SimpleRule | keyof typeof parameterRules, RuleExample>> = {
  field: {
    rules: { 'spec.x': 'field' },
    base: { a: 1, b: 1 },
    earlier: { a: 2, b: 1 },
    later: { a: 1, b: 2 },
    merged: { a: 2, b: 2 },
  },
  leaf: {
    rules: { 'spec.x': 'leaf' },
    base: { a: 1, b: 1 },
    earlier: { a: 2, b: 1 },
    later: { a: 1, b: 2 },
    merged: { a: 1, b: 2 },
  },
  rest: {
    rules: { 'spec.x': 'rest', 'spec.x.own': 'leaf' },
    base: { a: 1, b: 1, own: 1 },
    earlier: { a: 2, b: 1, own: 2 },
    later: { a: 1, b: 2, own: 1 },
    merged: { a: 1, b: 2, own: 2 },
  },
  largest: { rules: { 'spec.x': 'largest' }, base: 1, earlier: 5, later: 3, merged: 5 },
  smallest: { rules: { 'spec.x': 'smallest' }, base: 9, earlier: 3, later: 5, merged: 3 },
  earliest: {
    rules: { 'spec.x': 'earliest' },
    earlier: '2026-01-02T00:00:01Z',
    later: '2026-01-02T00:00:09Z',
    merged: '2026-01-02T00:00:01Z',
  },
  latest: {
    rules: { 'spec.x': 'latest' },
    earlier: '2026-01-02T00:00:09Z',
    later: '2026-01-02T00:00:01Z',
    merged: '2026-01-02T00:00:09Z',
  },
  rising: { rules: { 'spec.x': 'rising' }, base: 1, earlier: 5, later: 3, merged: 5 },
  true: { rules: { 'spec.x': 'true' }, earlier: true, later: false, merged: true },
  set: { rules: { 'spec.x': 'set' }, base: [1, 2], earlier: [2], later: [1, 2, 3], merged: [2, 3] },
  generation: { rules: { 'spec.x': 'generation' }, base: 1, earlier: 5, later: 3, merged: 5 },
  keys: {
    rules: { 'spec.x': { keys: ['name'] } },
    base: [
      { name: 'a', v: 1 },
      { name: 'b', v: 1 },
    ],
    earlier: [
      { name: 'a', v: 2 },
      { name: 'b', v: 1 },
    ],
    later: [
      { name: 'a', v: 1 },
      { name: 'b', v: 2 },
    ],
    merged: [
      { name: 'a', v: 2 },
      { name: 'b', v: 2 },
    ],
  },
  unit: {
    rules: { 'spec.x.a': { unit: 'u' }, 'spec.x.b': { unit: 'u' } },
    base: { a: 1, b: 1, own: 1 },
    earlier: { a: 2, b: 1, own: 2 },
    later: { a: 1, b: 2, own: 1 },
    merged: { a: 1, b: 2, own: 2 },
  },
};

const thing = (x: unknown): Uint8Array =>
  Buffer.from(
    JSON.stringify({ apiVersion: 'a.test/v1', kind: 'T', metadata: { name: 'n', uid: 'u' }, spec: { x } }),
  );

test.each(Object.entries(examples))('%s', (_name, { rules, base, earlier, later, merged }) => {
  const policy = { common: {}, kinds: [{ kinds: ['custom'], merge: 'field' as const, fields: rules }] };
  const merger = new Merger({ prefix: '/', policy });
  const [a, b] = [logId(0, 1), logId(1, 1)];
  const first = write(merger, { log: a, lamport: 1 }, [], thing(base));
  const { value } = merge(merger, [
    write(merger, { log: a, lamport: 2 }, [first], thing(earlier)),
    write(merger, { log: b, lamport: 3 }, [first], thing(later)),
  ]);
  expect((JSON.parse(Buffer.from(value!).toString()) as { spec: { x: unknown } }).spec.x).toEqual(merged);
});

test('a policy with an unknown rule is refused when it is loaded', () => {
  const policy = (rule: unknown) => ({ common: { 'spec.x': rule as FieldRule }, kinds: [] });
  for (const rule of ['median', 'toString', '', null, {}, { keys: 'name' }, { unit: 'u', keys: ['name'] }])
    expect(() => new CompiledPolicy(policy(rule))).toThrow('unknown rule');
});

test('the list of rules is complete', () => {
  expect(allRules.length).toBe(Object.keys(examples).length);
});
