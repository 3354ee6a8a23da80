import { describe, expect, test } from '@jest/globals';
import { decode } from '../codec/codec.ts';
import { diffObjects } from './tree.ts';
import { Dots, STABLE_DOT } from '../dots.ts';
import { OWN_DOT } from '../merge-metadata.ts';
import { CompiledPolicy } from '../policy/compiled-policy.ts';
import { defaultPolicy } from '../policy/default-policy.ts';
import { FastDiff } from './fast-path.ts';
import { changeObject } from '../testing/changes.ts';
import { corpus } from '../testing/corpus.ts';
import { malformed, texts } from '../testing/json-texts.ts';
import { draws, versions } from '../testing/random.ts';

const SEED = Number(process.env['SEED'] ?? 20251128);
const ROUNDS = Number(process.env['ROUNDS'] ?? 3_000);
const policy = new CompiledPolicy(defaultPolicy);
const fastDiff = new FastDiff(policy);
const thing = corpus().get('json example.test/v1 Thing')!;
/** Has members before `apiVersion`, so it must be decoded. */
const wide = corpus().get('json example.test/v1alpha1 Wide')!;

const before = new Dots(
  STABLE_DOT,
  { lamport: 7, log: 3 },
  new Map([
    ['metadata/labels', { lamport: 9, log: 4 }],
    ['spec', { lamport: 8, log: 4 }],
    ['status/{rest}', { lamport: 6, log: 5 }],
  ]),
);
const none = new Dots(STABLE_DOT, STABLE_DOT, new Map());
const listed = ({ created, defaultDot, exceptions }: Dots): unknown[] => [
  created,
  defaultDot,
  [...exceptions].sort(([a], [b]) => (a < b ? -1 : 1)),
];

/**
 * Compares the changes found without decoding with those found by decoding.
 * @returns whether the fast path found them; null if these are not two versions of one object
 */
function compared(from: Uint8Array, to: Uint8Array): boolean | null {
  const found = fastDiff.diff(from, to, () => before);
  const [a, b] = [decode(from), decode(to)];
  const fail = (expected: unknown): never => {
    const [base64From, base64To] = [from, to].map((value) => Buffer.from(value).toString('base64'));
    throw new Error(
      `seed ${SEED}: ${JSON.stringify(found && listed(found))} instead of ${JSON.stringify(expected)}, ` +
        `from ${base64From} to ${base64To}`,
    );
  };
  if (a === null || b === null) {
    // If only one version is malformed, the malformed bytes differ, and are noticed.
    if ((a === null) !== (b === null) && found !== undefined) fail(null);
    return null;
  }
  const one = a.uid === b.uid && a.kind === b.kind && a.apiVersion === b.apiVersion;
  if (found === undefined) return one ? false : null;
  if (!one) fail('another object');
  const expected = listed(diffObjects(a, before, b, policy.forObject(b), () => false));
  if (JSON.stringify(listed(found)) !== JSON.stringify(expected)) fail(expected);
  return true;
}

/** Counts the pairs of versions whose changes the fast path found, and those that it left to be decoded. */
function countFound(pairs: Iterable<readonly [Uint8Array, Uint8Array]>): {
  readonly found: number;
  readonly decoded: number;
} {
  const results = [...pairs].map(([from, to]) => compared(from, to));
  return {
    found: results.filter((result) => result === true).length,
    decoded: results.filter((result) => result === false).length,
  };
}

describe('changes in JSON, found without decoding', () => {
  test('are those found by decoding, for random changes of a real object', () => {
    const { found, decoded } = countFound(versions([thing], 200, draws(SEED)));
    expect(found).toBeGreaterThan(100);
    // Objects without a uid that lost all of their metadata.
    expect(decoded).toBeLessThan(found / 20);
  });

  test(`are those found by decoding, for random objects (seed ${SEED})`, () => {
    const { found, decoded } = countFound(texts(draws(SEED), ROUNDS));
    expect(found).toBeGreaterThan(ROUNDS / 2);
    expect(decoded).toBeLessThan(found / 20);
  });

  test(`are those found by decoding, or none, for malformed bytes (seed ${SEED})`, () => {
    expect(countFound(malformed(draws(SEED), ROUNDS * 2)).found).toBeGreaterThan(ROUNDS / 20);
  });

  test('have exactly the paths of a typical update', () => {
    const from = changeObject(thing, { 'metadata/annotations/kept': 'text' });
    const found = fastDiff.diff(
      from,
      changeObject(from, {
        'metadata/annotations/seen': 'now',
        'metadata/generation': 7,
        'status/phase': 'Done',
        'status/conditions/[Ready]/status': 'False',
      }),
      () => none,
    )!;
    expect([...found.exceptions]).toEqual([
      ['metadata/annotations/seen', OWN_DOT],
      ['metadata/generation', OWN_DOT],
      ['status/conditions/[["Ready"]]', OWN_DOT],
      ['status/{rest}', OWN_DOT],
    ]);
  });

  test('are not found if the object does not begin with apiVersion and kind', () => {
    expect(fastDiff.diff(wide, changeObject(wide, { 'metadata/generation': 7 }), () => none)).toBeUndefined();
  });

  test('are not found if there is a space before a value, which could hide an object', () => {
    const spaced = (text: Uint8Array): Uint8Array =>
      Buffer.from(Buffer.from(text).toString().replace('"status":{', '"status": {'));
    const now = changeObject(thing, { 'status/phase': 'Done' });
    expect(spaced(now).length).toBe(now.length + 1);
    expect(fastDiff.diff(thing, spaced(now), () => none)).toBeUndefined();
    expect(fastDiff.diff(spaced(thing), now, () => none)).toBeUndefined();
  });

  test('do not exist between equal bytes', () => {
    expect(fastDiff.diff(thing, thing, () => before)!.exceptions).toEqual(before.exceptions);
  });
});
