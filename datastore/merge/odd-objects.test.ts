/** Objects that kube-apiserver would not write. Any client can. */
import { expect, test } from '@jest/globals';
import { logId } from '../base/stamp.ts';
import type { MergeResult } from './heads.ts';
import { Merger } from './merger.ts';
import { write } from './testing/changes.ts';

const merger = new Merger();

/** What two concurrent updates of `base` merge to, in either order. */
function merge(base: string, earlier: string, later: string): MergeResult {
  const first = write(merger, { lamport: 1, log: logId(0, 1) }, [], Buffer.from(base));
  const heads = [earlier, later].map((text, i) =>
    write(merger, { lamport: 2 + i, log: logId(1 + i, 1) }, [first], Buffer.from(text)),
  );
  const [result, reversed] = [heads, heads.toReversed()].map((each) =>
    merger.resolve(
      each.map((head) => merger.decode(head)),
      each.map(({ value }) => value),
    ),
  );
  expect(Buffer.compare(result!.value!, reversed!.value!)).toBe(0);
  return result!;
}

const textOf = ({ value }: MergeResult): string => Buffer.from(value!).toString();

const secret = (fields: object): string =>
  JSON.stringify({ kind: 'Secret', apiVersion: 'v1', metadata: { name: 's', uid: 'u' }, ...fields });

test.each([[1], ['text'], [null], [[1]]])(
  'a field with the name of a group conflicts with it: %j',
  (value) => {
    const [group, field] = [secret({ type: 'Opaque' }), secret({ '{data}': value })];
    for (const [earlier, later] of [
      [group, field],
      [field, group],
    ] as const) {
      const result = merge(secret({}), earlier, later);
      expect(textOf(result)).toBe(later);
      expect(result.decisions).toMatchObject([{ path: '{data}' }]);
    }
  },
);
