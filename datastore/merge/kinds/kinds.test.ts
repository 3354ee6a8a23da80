/** What needs more than two writes of one object; testing/progress-examples.ts has the rest. */
import { describe, expect, test } from '@jest/globals';
import { logId } from '../../base/stamp.ts';
import type { EncodedHead } from '../heads.ts';
import { defaultMergerOptions, Merger } from '../merger.ts';
import { parsePolicy } from '../policy/file.ts';
import { releasedPolicy } from '../policy/released-policy.ts';
import { changeObject, merge, sample, valueAt, write, type ObjectChanges } from '../testing/changes.ts';
import { formatIndexes, parseIndexes, withoutIndexes } from './index-ranges.ts';

const merger = new Merger();
const released = new Merger({ ...defaultMergerOptions, policy: releasedPolicy });

const orders = <T>(items: readonly T[]): T[][] =>
  items.length < 2
    ? [[...items]]
    : items.flatMap((item, i) => orders(items.toSpliced(i, 1)).map((rest) => [item, ...rest]));

/** What the heads merge to, which must be the same in every order. */
function merged(heads: readonly EncodedHead[], by = merger): Uint8Array | null {
  const values = orders(heads).map((order) => merge(by, order).value);
  expect(new Set(values.map((value) => value && Buffer.from(value).toString('base64'))).size).toBe(1);
  return values[0]!;
}

describe.each(['json', 'protobuf'] as const)('objects that several sites create (%s)', (format) => {
  /** @param sides by slot */
  function winner(kind: string, base: ObjectChanges, sides: ObjectChanges[], by = merger): unknown {
    const heads = sides.map((changes, slot) => {
      const log = logId(slot, 1);
      const value = changeObject(sample(kind, format)!, { ...base, 'metadata/uid': `slot ${slot}` });
      const created = write(by, { log, lamport: 1 }, [], value);
      return write(by, { log, lamport: 9 - slot }, [created], changeObject(value, changes));
    });
    const value = merged(heads, by);
    return value && valueAt(value, 'metadata/uid');
  }
  const idle = { status: { active: 1, ready: 0 } };
  const ended = (type: string, reason: string) => ({ conditions: [{ type, status: 'True', reason }] });
  const timedOut = { status: { failed: 1, ...ended('Failed', 'DeadlineExceeded') } };

  test.each([
    ['runs', { active: 1, ready: 1 }],
    ['has a pod that is not counted yet', { uncountedTerminatedPods: { succeeded: ['p'] } }],
    ['waits for a retry', { failed: 1 }],
    ['has failed', { failed: 7, ...ended('Failed', 'BackoffLimitExceeded') }],
    ['is complete', { succeeded: 1, ...ended('Complete', 'CompletionsReached') }],
  ])('a Job that %s wins over those that could not start', (_, status) => {
    expect(winner('batch/Job', { status: {} }, [idle, timedOut, { status }])).toBe('slot 2');
  });

  test('the pod that runs wins, and the claim that has a volume; among equals the lowest slot', () => {
    const [pending, running] = [{ status: { phase: 'Pending' } }, { status: { phase: 'Running' } }];
    expect(winner('Pod', {}, [pending, running, running])).toBe('slot 1');
    const bound = { 'spec/volumeName': 'v', status: { phase: 'Bound' } };
    const claims = [pending, bound, bound];
    expect(winner('PersistentVolumeClaim', { 'spec/volumeName': undefined }, claims)).toBe('slot 1');
  });

  test('writes under the released table merge as they did', () => {
    expect(winner('batch/Job', { status: {} }, [idle, { status: { succeeded: 1 } }], released)).toBe(
      'slot 0',
    );
  });
});

test('a Job keeps its counts if its spec merges whole', () => {
  const base = changeObject(sample('batch/Job', 'protobuf')!, {
    'spec/completionMode': 'NonIndexed',
    status: {},
  });
  const whole = new Merger({
    ...defaultMergerOptions,
    policy: parsePolicy('kinds: [{ kinds: [batch/Job], merge: whole, keeps: [counted-pods] }]'),
  });
  const first = write(whole, { log: logId(0, 1), lamport: 1 }, [], base);
  const heads = [{ status: { succeeded: 4 } }, { status: { failed: 2 } }, { 'spec/backoffLimit': 9 }].map(
    (changes, slot) =>
      write(whole, { log: logId(slot, 1), lamport: 2 + slot }, [first], changeObject(base, changes)),
  );
  const value = merged(heads, whole)!;
  expect(
    ['status/succeeded', 'status/failed', 'spec/backoffLimit'].map((path) => valueAt(value, path)),
  ).toEqual([4, 2, 9]);
});

test('a policy with an unknown preference or guarantee is refused', () => {
  const policy = (row: string) => () => parsePolicy(`kinds: [{ kinds: [Pod], merge: field, ${row} }]`);
  expect(policy('prefer: toString')).toThrow('unknown preference "toString"');
  expect(policy('keeps: [all]')).toThrow('unknown guarantee "all"');
});

test('indexes are joined and removed like sets', () => {
  const members = (bits: number): number[] => [0, 1, 2, 3, 4].filter((index) => bits & (1 << index));
  const rangesOf = (bits: number) => parseIndexes([members(bits).join()]);
  for (let a = 0; a < 32; a++)
    for (let b = 0; b < 32; b++) {
      expect(parseIndexes([formatIndexes(rangesOf(a)), formatIndexes(rangesOf(b))])).toEqual(rangesOf(a | b));
      expect(withoutIndexes(rangesOf(a), rangesOf(b))).toEqual(rangesOf(a & ~b));
    }
  expect(formatIndexes(parseIndexes(['7-99,x,3-1,0', '1,3-5'], 9))).toBe('0,1,3-5,7,8');
});
