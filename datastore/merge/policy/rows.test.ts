/** The default policy, row by row, on objects as kube-apiserver stores them, in both formats. */
import { describe, expect, test } from '@jest/globals';
import { logId } from '../../base/stamp.ts';
import { encode } from '../codec/codec.ts';
import { defaultMergerOptions, Merger } from '../merger.ts';
import {
  changeObject,
  valueAt,
  merge,
  sample,
  write,
  type ObjectChanges,
  type StoredFormat,
} from '../testing/changes.ts';
import { examples } from '../testing/examples.ts';
import { mustDecode } from '../testing/objects.ts';
import { defaultPolicy } from './default-policy.ts';
import type { KindPolicy, Policy } from './types.ts';

const merger = new Merger();
const [A, B] = [logId(0, 1), logId(1, 2)];
const formats: readonly StoredFormat[] = ['json', 'protobuf'];
const custom = ['example.test/Thing', 'example.test/Wide'];

/** Jest's own comparison of bytes is slow. */
const expectSame = (a: Uint8Array | null, b: Uint8Array | null): void =>
  expect(a === null || b === null ? a === b : Buffer.compare(a, b) === 0).toBe(true);

/** Two sides change the same object concurrently. */
function mergeSides(base: Uint8Array, here: ObjectChanges | null, there: ObjectChanges | null, by = merger) {
  const first = write(by, { log: A, lamport: 1 }, [], base);
  const on = (changes: ObjectChanges | null): Uint8Array | null =>
    changes === null ? null : changeObject(base, changes);
  const heads = [
    write(by, { log: A, lamport: 2 }, [first], on(here)),
    write(by, { log: B, lamport: 3 }, [first], on(there)),
  ] as const;
  const result = merge(by, heads);
  // The order of the heads makes no difference.
  expectSame(merge(by, [...heads].reverse()).value, result.value);
  return { result, heads };
}
const rules = (decisions: readonly { readonly rule: string }[]): string[] =>
  [...new Set(decisions.map(({ rule }) => rule))].sort();

const cases = examples.flatMap((example) =>
  example.kinds.flatMap((kind) =>
    (kind === 'custom' ? custom : [kind]).flatMap((name) =>
      formats.flatMap((format) => {
        const value = sample(name, format);
        return value === undefined ? [] : [{ ...example, name, format, value }];
      }),
    ),
  ),
);

/** In protobuf kube-apiserver writes empty fields, too. */
function expectAt(value: Uint8Array, format: StoredFormat, path: string, content: unknown): void {
  const found = valueAt(value, path);
  if (format === 'json') expect({ path, found }).toEqual({ path, found: content });
  else if (content === undefined) expect([undefined, '', 0, false]).toContain(found);
  else expect({ path, found }).toMatchObject({ path, found: content });
}

test.each(cases)(
  '$row: $name ($format): $what',
  ({ base = {}, here, there, shows, rules: wanted = [], value, format }) => {
    const { result } = mergeSides(changeObject(value, base), here, there);
    expect(rules(result.decisions).filter((rule) => rule !== 'whole' || shows !== null)).toEqual(
      [...wanted].sort(),
    );
    if (shows === null) expect(result.value).toBeNull();
    else for (const [path, content] of Object.entries(shows)) expectAt(result.value!, format, path, content);
    if (result.value !== null) expectSame(encode(mustDecode(result.value)), result.value);
  },
);

const whole = defaultPolicy.kinds.filter(
  ({ merge: how, kinds }) => how === 'whole' && !kinds.includes('builtin'),
);
const wholeKinds = whole.flatMap(({ kinds, light = false }) => kinds.map((kind) => ({ kind, light })));
const builtinKinds = ['PodTemplate', 'resource.k8s.io/ResourceClaim', 'scheduling.k8s.io/Workload'].map(
  (kind) => ({ kind, light: false }),
);

describe.each([...wholeKinds, ...builtinKinds])('kinds that merge whole: $kind', ({ kind, light }) => {
  const found = formats.flatMap((format) => sample(kind, format) ?? []);

  test('the later change wins as a whole', () => {
    expect(found.length).toBeGreaterThan(0);
    for (const value of found) {
      const { result, heads } = mergeSides(
        value,
        { 'metadata/labels/here': 'x' },
        { 'metadata/labels/there': 'x' },
      );
      expectSame(result.value, heads[1].value);
      expect(rules(result.decisions)).toEqual(['whole']);
    }
  });

  test('a deletion wins, but not over a finalizer that its author had not seen', () => {
    for (const value of found) {
      expect(mergeSides(value, null, { 'metadata/labels/there': 'x' }).result).toMatchObject({
        value: null,
        decisions: [{ rule: 'delete' }],
      });
      const { result } = mergeSides(value, { 'metadata/finalizers': ['example.test/f'] }, null);
      if (light) {
        expect(result).toMatchObject({ value: null, decisions: [{ rule: 'delete' }] });
        continue;
      }
      expect(rules(result.decisions)).toEqual(['finalizer']);
      expect(valueAt(result.value!, 'metadata/finalizers')).toEqual(['example.test/f']);
      expect(valueAt(result.value!, 'metadata/deletionTimestamp')).toBe(
        valueAt(value, 'metadata/creationTimestamp') ?? '1970-01-01T00:00:00Z',
      );
    }
  });

  test('the finalizers of both sides are kept, and a requested deletion stays requested', () => {
    for (const value of light ? [] : found) {
      const based = changeObject(value, { 'metadata/finalizers': ['example.test/old', 'example.test/kept'] });
      const { result } = mergeSides(
        based,
        {
          'metadata/finalizers': ['example.test/kept', 'example.test/here'],
          'metadata/deletionTimestamp': '2026-01-02T00:00:01Z',
          'metadata/deletionGracePeriodSeconds': 0,
        },
        { 'metadata/finalizers/[+]': 'example.test/there', 'metadata/labels/there': 'x' },
      );
      expect(valueAt(result.value!, 'metadata/finalizers')).toEqual([
        'example.test/kept',
        'example.test/there',
        'example.test/here',
      ]);
      expect(valueAt(result.value!, 'metadata/deletionTimestamp')).toBe('2026-01-02T00:00:01Z');
      expect(valueAt(result.value!, 'metadata/labels/there')).toBe('x');
    }
  });

  test('of two objects with one name the one created at the lowest slot wins, whatever changed since', () => {
    for (const value of found) {
      const [mine, theirs] = [
        write(merger, { log: A, lamport: 1 }, [], changeObject(value, { 'metadata/uid': 'mine' })),
        write(merger, { log: B, lamport: 1 }, [], changeObject(value, { 'metadata/uid': 'theirs' })),
      ];
      const edited = write(
        merger,
        { log: B, lamport: 9 },
        [theirs],
        changeObject(value, { 'metadata/uid': 'theirs', 'metadata/labels/x': 'y' }),
      );
      const result = merge(merger, [edited, mine]);
      expect(rules(result.decisions)).toEqual(['uid']);
      expect(valueAt(result.value!, 'metadata/uid')).toBe('mine');
    }
  });
});

test.each(formats)(
  'a finalizer added concurrently with its deletion brings a Deployment back, terminating (%s)',
  (format) => {
    const { result } = mergeSides(
      changeObject(sample('apps/Deployment', format)!, { 'metadata/finalizers': undefined }),
      { 'metadata/finalizers': ['example.test/f'], 'spec/replicas': 9 },
      null,
    );
    expect(rules(result.decisions)).toEqual(['finalizer']);
    expect(valueAt(result.value!, 'spec/replicas')).toBe(9);
    expect([
      valueAt(result.value!, 'metadata/deletionTimestamp'),
      valueAt(result.value!, 'metadata/deletionGracePeriodSeconds'),
    ]).toEqual([valueAt(result.value!, 'metadata/creationTimestamp'), 0]);
  },
);

test('encrypted, undecodable, not Kubernetes: the later write or deletion wins', () => {
  const encrypted = Buffer.concat([Buffer.from('k8s:enc:aescbc:v1:key:'), Buffer.from([1, 2, 3])]);
  for (const value of [
    encrypted,
    Buffer.from('{"kind": broken'),
    Buffer.from('k8s\0broken'),
    Buffer.from('text'),
    Buffer.alloc(0),
  ]) {
    const first = write(merger, { log: A, lamport: 1 }, [], value);
    const here = write(merger, { log: A, lamport: 2 }, [first], Buffer.concat([value, Buffer.from('here')]));
    const there = write(
      merger,
      { log: B, lamport: 3 },
      [first],
      Buffer.concat([value, Buffer.from('there')]),
    );
    expect(merge(merger, [here, there])).toMatchObject({
      value: there.value,
      decisions: [{ rule: 'last-writer' }],
    });
    expect(merge(merger, [here, write(merger, { log: B, lamport: 3 }, [first], null)]).value).toBeNull();
    expect(merge(merger, [there, write(merger, { log: A, lamport: 2 }, [first], null)]).value).toEqual(
      there.value,
    );
  }
});

test('every row of the default policy has an example', () => {
  const shown = new Set([
    ...examples.flatMap(({ kinds }) => kinds),
    ...wholeKinds.map(({ kind }) => kind),
    'builtin',
  ]);
  expect(defaultPolicy.kinds.flatMap(({ kinds }) => kinds).filter((kind) => !shown.has(kind))).toEqual([]);
});

/**
 * Rules that make no difference, because the schema says the same or the merge ensures it anyway. They are in
 * the policy for its readers.
 */
const redundant = [
  'metadata.finalizers',
  'metadata.ownerReferences',
  'metadata.ownerReferences[]',
  'spec.selector',
  'spec.volumeClaimTemplates',
  'spec.jobTemplate.spec.selector',
  'imagePullSecrets',
  'rules[]',
  'aggregationRule',
  'subjects[]',
  'roleRef',
  'one-controller',
];

test('every other rule of the default policy makes a difference to some example', () => {
  const json = cases.filter(({ format }) => format === 'json');
  const outcome = (by: Merger, { base = {}, here, there, value }: (typeof json)[number]): string => {
    const { result } = mergeSides(changeObject(value, base), here, there, by);
    return [
      ...rules(result.decisions),
      result.value === null ? '' : Buffer.from(result.value).toString(),
    ].join();
  };
  const expected = new Map(json.map((example) => [example, outcome(merger, example)]));
  const withoutEffect: string[] = [];
  const without = (what: string, policy: Policy, of: (name: string) => boolean): void => {
    const other = new Merger({ ...defaultMergerOptions, policy });
    // The search ends sooner if it begins with the examples that name the field.
    const field = what.match(/\w+/g)!.at(-1)!;
    const namesField = ({ here, there }: (typeof json)[number]): number =>
      Number(JSON.stringify([here, there]).includes(field));
    const candidates = json.filter(({ name }) => of(name)).sort((a, b) => namesField(b) - namesField(a));
    if (candidates.every((example) => outcome(other, example) === expected.get(example)))
      withoutEffect.push(what);
  };
  for (const path of Object.keys(defaultPolicy.common))
    without(path, { ...defaultPolicy, common: less(defaultPolicy.common, path) }, (name) =>
      ['apps/Deployment', 'Pod'].includes(name),
    );
  defaultPolicy.kinds.forEach((row, i) => {
    const kinds = (other: KindPolicy): Policy => ({
      ...defaultPolicy,
      kinds: defaultPolicy.kinds.map((each, j) => (i === j ? other : each)),
    });
    const of = (name: string): boolean =>
      row.kinds.includes(name) || (row.kinds.includes('custom') && custom.includes(name));
    for (const path of Object.keys(row.fields ?? {}))
      without(path, kinds({ ...row, fields: less(row.fields!, path) }), of);
    for (const check of row.checks ?? [])
      without(check, kinds({ ...row, checks: row.checks!.filter((name) => name !== check) }), of);
    if (row.wholeIfDifferent !== undefined)
      without('wholeIfDifferent', kinds({ ...row, wholeIfDifferent: [] }), of);
    for (const name of row.keeps ?? []) without(name, kinds({ ...row, keeps: [] }), of);
    if (row.prefer !== undefined) without(row.prefer, kinds({ ...row, prefer: undefined }), of);
    if (row.wholeIfTrue !== undefined) without('wholeIfTrue', kinds({ ...row, wholeIfTrue: [] }), of);
  });
  expect([...new Set(withoutEffect)].sort()).toEqual([...redundant].sort());
});

const less = <T>(rows: Readonly<Record<string, T>>, path: string): Record<string, T> =>
  Object.fromEntries(Object.entries(rows).filter(([other]) => other !== path));
