import { describe, expect, test } from '@jest/globals';
import { diffObjects } from './tree.ts';
import { Dots, STABLE_DOT } from '../dots.ts';
import { CompiledPolicy } from '../policy/compiled-policy.ts';
import { defaultPolicy } from '../policy/default-policy.ts';
import { corpus, testdata } from '../testing/corpus.ts';
import { draws, versions } from '../testing/random.ts';
import { decode, isJson } from '../codec/codec.ts';
import { decodeVersionPair } from './pair.ts';

const SEED = 20251125;
const policy = new CompiledPolicy(defaultPolicy);
/** Every object of the corpus that is stored as JSON, and some others with all fields set. */
const values = [
  ...corpus().values(),
  ...testdata().flatMap(({ json }, i) => (i % 3 === 0 ? [json] : [])),
].filter(isJson);

const listed = (dots: Dots): unknown[] => [
  dots.created,
  dots.defaultDot,
  [...dots.exceptions].sort(([a], [b]) => (a < b ? -1 : 1)),
];

describe('decodeVersionPair', () => {
  test('leaves out nothing that the comparison of two versions needs', () => {
    let compared = 0;
    let smaller = 0;
    for (const [before, after] of versions(values, 8, draws(SEED))) {
      const [a, b] = [decode(before), decode(after)];
      if (a === null || b === null) continue;
      const kind = policy.forObject(b);
      const pair = decodeVersionPair(before, after, (o) => policy.forObject(o).root)!;
      const dots = new Dots(
        STABLE_DOT,
        { lamport: 7, log: 3 },
        new Map([
          ['metadata/labels', { lamport: 9, log: 4 }],
          ['spec', { lamport: 8, log: 4 }],
        ]),
      );
      expect(listed(diffObjects(pair.before, dots, pair.after, kind, () => false))).toEqual(
        listed(diffObjects(a, dots, b, kind, () => false)),
      );
      expect(pair.after.uid === pair.before.uid).toBe(a.uid === b.uid);
      compared++;
      if (pair.after.tree.entries.size < b.tree.entries.size) smaller++;
    }
    expect(compared).toBeGreaterThan(1_000);
    expect(smaller).toBeGreaterThan(compared / 2);
  });

  test('returns null unless both are objects, and decodes objects of different kinds completely', () => {
    const rootRulesOf = (o: Parameters<CompiledPolicy['forObject']>[0]) => policy.forObject(o).root;
    expect(decodeVersionPair(values[0]!, Buffer.from('no object'), rootRulesOf)).toBeNull();
    expect(decodeVersionPair(values[0]!, values[0]!.subarray(0, 30), rootRulesOf)).toBeNull();
    const json = values.find((value) => value[0] === 0x7b)!;
    expect(decodeVersionPair(json, json.subarray(0, json.length - 5), rootRulesOf)).toBeNull();
    expect(decodeVersionPair(json, Buffer.from('{"kind":"Pod"}'), rootRulesOf)).toBeNull();
    const other = values.find((value) => decode(value)!.kind !== decode(values[0]!)!.kind)!;
    expect(decodeVersionPair(values[0]!, other, rootRulesOf)).toEqual({
      before: decode(values[0]!),
      after: decode(other),
    });
  });
});
