/** Objects that kube-apiserver would not write. Any client can. */
import { describe, expect, test } from '@jest/globals';
import { logId } from '../base/stamp.ts';
import { growth } from '../testing/growth.ts';
import { quote } from './codec/json.ts';
import { childPath } from './dots.ts';
import type { MergeResult } from './heads.ts';
import { Merger } from './merger.ts';
import { contentKey } from './shape.ts';
import { merge as mergeHeads, write } from './testing/changes.ts';
import { bool, bytes, EMPTY, fields, list, NULL, number, string, type TreeNode } from './tree.ts';

const merger = new Merger();

/** What two concurrent updates of `base` merge to, in either order. */
function merge(base: string, earlier: string, later: string): MergeResult {
  const first = write(merger, { lamport: 1, log: logId(0, 1) }, [], Buffer.from(base));
  const heads = [earlier, later].map((text, i) =>
    write(merger, { lamport: 2 + i, log: logId(1 + i, 1) }, [first], Buffer.from(text)),
  );
  const [result, reversed] = [heads, heads.toReversed()].map((each) => mergeHeads(merger, each));
  expect(Buffer.compare(result!.value!, reversed!.value!)).toBe(0);
  return result!;
}

const textOf = ({ value }: MergeResult): string => Buffer.from(value!).toString();

const secret = (more: object): string =>
  JSON.stringify({ kind: 'Secret', apiVersion: 'v1', metadata: { name: 's', uid: 'u' }, ...more });
const node = (spec: object): string =>
  JSON.stringify({ kind: 'Node', apiVersion: 'v1', metadata: { name: 'n', uid: 'u' }, spec });

test.each([[1], ['text'], [null], [[1]]])(
  'a field with the name of a group conflicts with it: %j',
  (value) => {
    const [group, field] = [node({ podCIDR: '10.0.0.0/24' }), node({ '{network}': value })];
    for (const [earlier, later] of [
      [group, field],
      [field, group],
    ] as const) {
      const result = merge(node({}), earlier, later);
      expect(textOf(result)).toBe(later);
      expect(result.decisions).toMatchObject([{ path: 'spec/{network}' }]);
    }
  },
);

test('a long text is not copied for each list or map around it', () => {
  const run = (depth: number): void => {
    let node: TreeNode = string('a'.repeat(1_000_000));
    for (let i = 0; i < depth; i++)
      node =
        i % 2 === 0
          ? list([NULL, node])
          : fields([
              ['a', NULL],
              ['b', node],
            ]);
    Buffer.byteLength(contentKey(node));
  };
  expect(growth(run, 16)).toBeLessThan(4);
});

// Merge metadata and merged values contain these texts, so they must stay as earlier versions wrote them.
test('keys of content, paths and strings have their known form', () => {
  const items = [NULL, bool(true), number('1.0'), string('"'), bytes(Buffer.from('x')), list([]), EMPTY];
  expect(
    contentKey(
      fields([
        ['b', list(items)],
        ['a', NULL],
      ]),
    ),
  ).toBe('{"a":null,"b":[null,true,1.0,"\\"",beA==,[],{}]}');
  expect(childPath('p', '/~1~//')).toBe('p/~1~01~0~1~1');
  expect(childPath('', '/~1é€\ud800'.repeat(200))).toBe('~1~01é€\ud800'.repeat(200));
  expect(quote('<<a>&\u2028\u2029\\<\ud800é')).toBe(
    '"\\u003c\\u003ca\\u003e\\u0026\\u2028\\u2029\\\\\\u003c\\ud800é"',
  );
});

describe('JSON that would exceed the limit of values if it were escaped', () => {
  const labeled = (name: string, text: string): string =>
    secret({ metadata: { name: 's', uid: 'u', labels: { [name]: text } } });
  const long = '<>&'.repeat(200_000);

  test('does not merge by field', () => {
    const later = labeled('b', long);
    const result = merge(secret({}), labeled('a', 'a'), later);
    expect(result.value!.length).toBe(later.length);
    expect(result.decisions).toMatchObject([{ rule: 'last-writer' }]);
  });

  test('gets no merge metadata over siblings either', () => {
    const value = Buffer.from(labeled('b', long));
    const siblings = merge(secret({}), labeled('a', 'a'), labeled('b', 'b'));
    expect(merger.metadataForWriteOverMerge(siblings, value, () => false)).toBeNull();
  });

  test('merges as before if an earlier version has written it', () => {
    const first = write(merger, { lamport: 1, log: 1 }, [], Buffer.from(secret({})));
    const [a, b] = ['a', 'b'].map((name, i) =>
      write(merger, { lamport: 2, log: 2 + i }, [first], Buffer.from(labeled(name, name))),
    );
    const heads = [a!, { ...b!, value: Buffer.from(labeled('b', long)) }];
    expect(mergeHeads(merger, heads).value!.length).toBeGreaterThan(6 * long.length);
  });

  test('merges by field if it is a little shorter', () => {
    const result = merge(
      secret({}),
      labeled('a', 'a'),
      labeled('b', '<'.repeat(520_000) + 'x'.repeat(20_000)),
    );
    expect(textOf(result).slice(0, 150)).toContain('"labels":{"a":"a","b":"\\u003c');
  });
});

describe('numbers that a double cannot hold', () => {
  const object = (kind: string, metadata: string, spec = ''): string =>
    `{"kind":"${kind}","apiVersion":"apps/v1","metadata":{"uid":"u",${metadata}},"spec":{${spec}}}`;

  test.each([
    ['1e999', '1e999'],
    ['-1e999', '-1e999'],
    ['1e-999', '1e-999'],
    ['-0', '1'],
    ['9007199254740992', '9007199254740993'],
    ['9223372036854775806', '9223372036854775807'],
    ['9223372036854775807', '9223372036854775807'],
  ])('the generation after %s is %s', (before, after) => {
    const withSpec = (spec: string): string => object('Deployment', `"generation":${before}`, spec);
    const result = merge(withSpec(''), withSpec('"replicas":1'), withSpec('"paused":true'));
    expect(textOf(result)).toContain(`"generation":${after}}`);
  });

  test('the larger of two integers wins, however close they are', () => {
    const at = (generation: string): string => object('Deployment', `"generation":${generation}`);
    const larger = at('9007199254740993');
    expect(textOf(merge(at('1'), larger, at('9007199254740992')))).toBe(larger);
  });

  test.each([
    ['1e999', '2e999'],
    ['-1e999', '1'],
    ['1e-999', '1'],
    ['-0', '1'],
    ['9223372036854775806', '9223372036854775807'],
  ])('the grace period %s keeps its text when it wins over %s', (shorter, longer) => {
    const deleted = (seconds: string): string =>
      object(
        'ControllerRevision',
        `"deletionTimestamp":"2026-01-01T00:00:00Z","deletionGracePeriodSeconds":${seconds}`,
      );
    const result = merge(object('ControllerRevision', '"name":"n"'), deleted(longer), deleted(shorter));
    expect(textOf(result)).toBe(deleted(shorter));
  });
});
