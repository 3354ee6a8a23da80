import { describe, expect, jest, test } from '@jest/globals';
import { logId, type Stamp } from '../base/stamp.ts';
import { growth } from '../testing/growth.ts';
import { jsonToCbor } from './codec/json-to-cbor.ts';
import { decode, encode } from './codec/codec.ts';
import { limits } from './codec/limits.ts';
import { readStruct } from './codec/protobuf.ts';
import { readWithinBudget, ValueBudget } from './codec/value-budget.ts';
import { Merger } from './merger.ts';
import type { EncodedHead, MergeResult } from './heads.ts';
import { builtinKinds } from './schema/schema.ts';
import { testdata } from './testing/corpus.ts';
import { isFolded, type TreeNode } from './tree.ts';

const merger = new Merger();
const neverStable = (): boolean => false;

const varint = (n: number): number[] => (n < 128 ? [n] : [(n % 128) | 128, ...varint(Math.floor(n / 128))]);
const field = (number: number, content: Uint8Array | string): Buffer =>
  Buffer.concat([
    Buffer.from(varint(number * 8 + 2)),
    Buffer.from(varint(content.length)),
    Buffer.from(content),
  ]);
const UID = '11111111-1111-1111-1111-111111111111';
const sortedKeys = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => i.toString(16).padStart(6, '0'));

function configMap(keys: readonly string[], value: string, more: readonly Buffer[] = []): Uint8Array {
  const data = keys.map((key) => field(2, Buffer.concat([field(1, key), field(2, value)])));
  const metadata = field(1, Buffer.concat([field(1, 'big'), field(3, 'default'), field(5, UID), ...more]));
  const typeMeta = field(1, Buffer.concat([field(1, 'v1'), field(2, 'ConfigMap')]));
  const raw = field(2, Buffer.concat([metadata, ...data]));
  return new Uint8Array(Buffer.concat([Buffer.from('k8s\0'), typeMeta, raw, field(3, ''), field(4, '')]));
}

const customResource = (spec: string, uid = UID): Uint8Array =>
  new Uint8Array(
    Buffer.from(
      `{"apiVersion":"example.com/v1","kind":"Foo","metadata":{"name":"x","uid":"${uid}"},"spec":${spec}}\n`,
    ),
  );

function head(lamport: number, slot: number, value: Uint8Array, before: EncodedHead | null): EncodedHead {
  const stamp: Stamp = { lamport, log: logId(slot, 1) };
  const context = new Map([[stamp.log, lamport]]);
  if (before !== null && before.stamp.log !== stamp.log) context.set(before.stamp.log, before.stamp.lamport);
  const mergeMetadata = merger.metadataForWrite(before, value, neverStable);
  return { stamp, context: () => context, value, mergeMetadata };
}

function deletionOf({ stamp: { lamport, log } }: EncodedHead): EncodedHead {
  const context = new Map([[log, lamport + 1]]);
  return { stamp: { lamport: lamport + 1, log }, context: () => context, value: null, mergeMetadata: null };
}

const merge = (...heads: EncodedHead[]): MergeResult =>
  merger.resolve(
    heads.map((each) => merger.decode(each)),
    heads.map(({ value }) => value),
  );

describe('the time to merge grows with the size of the objects, not with its square', () => {
  test('an update of all keys of a ConfigMap', () => {
    const run = (size: number): void => {
      const keys = sortedKeys(size);
      const first = head(1, 1, configMap(keys, 'a'), null);
      head(2, 1, configMap(keys, 'b'), first);
    };
    expect(growth(run)).toBeLessThan(90);
  });

  test('an update of as many keys as are listed one by one', () => {
    const keys = sortedKeys(400);
    const first = head(1, 1, configMap(keys, 'a'), null);
    const comparisons = jest.spyOn(String.prototype, 'startsWith');
    try {
      head(2, 1, configMap(keys, 'b'), first);
      expect(comparisons.mock.calls.length).toBeLessThan(keys.length ** 2 / 8);
    } finally {
      comparisons.mockRestore();
    }
  });

  test('concurrent updates of all keys', () => {
    const run = (size: number): void => {
      const keys = sortedKeys(size);
      const first = head(1, 1, configMap(keys, 'a'), null);
      const heads = [head(2, 1, configMap(keys, 'b'), first), head(2, 2, configMap(keys, 'c'), first)];
      merge(...heads);
    };
    expect(growth(run, 200)).toBeLessThan(90);
  });

  test('concurrent updates of a list with keys', () => {
    const run = (size: number): void => {
      const owners = (flag: string) =>
        sortedKeys(size).map((uid) => `{"apiVersion":"v1","kind":"Pod","name":"${flag}","uid":"${uid}"}`);
      const object = (flag: string) =>
        new Uint8Array(
          Buffer.from(
            `{"apiVersion":"example.com/v1","kind":"Foo","metadata":{"name":"x",` +
              `"ownerReferences":[${owners(flag).join()}],"uid":"${UID}"}}\n`,
          ),
        );
      const first = head(1, 1, object('a'), null);
      const heads = [head(2, 1, object('b'), first), head(2, 2, object('c'), first)];
      merge(...heads);
    };
    expect(growth(run, 50)).toBeLessThan(90);
  });

  test('concurrent updates below a long name', () => {
    const run = (size: number): void => {
      const fields = sortedKeys(size).map((key) => `"${key}":0`);
      const object = (x: number) => customResource(`{"${'n'.repeat(20_000)}":{${fields.join()},"x":${x}}}`);
      const first = head(1, 1, object(1), null);
      merge(head(2, 1, object(2), first), head(2, 2, object(3), first));
    };
    expect(growth(run, 100)).toBeLessThan(90);
  });

  test('an unknown protobuf field that occurs again and again', () => {
    const { schema } = { schema: builtinKinds().struct('v1', 'ConfigMap')! };
    const run = (size: number): void => {
      const content = Buffer.concat(Array.from({ length: size }, () => field(99, 'x'.repeat(20))));
      const { entries } = readStruct(content, schema, new ValueBudget(Infinity));
      expect(entries.size).toBe(1);
    };
    expect(growth(run, 2_000)).toBeLessThan(90);
  });
});

test('an update with too many changes lists the unchanged fields instead', () => {
  const keys = sortedKeys(3_000).map((key) => key.padEnd(100, 'k'));
  const first = head(1, 1, configMap(keys, 'a'), null);
  const all = head(2, 1, configMap(keys, 'b'), first);
  expect(all.mergeMetadata!.length).toBeLessThan(100);
  // A concurrent change of one key is merged as usual: the later change of that key wins.
  const one = Buffer.from(first.value!);
  const at = one.lastIndexOf(field(2, 'a'));
  one.write('z', at + 2);
  const heads = [all, head(3, 2, new Uint8Array(one), first)];
  const merged = merge(...heads);
  const expected = Buffer.from(all.value!);
  expected.write('z', at + 2);
  expect(Buffer.from(merged.value!).equals(expected)).toBe(true);
});

test('a long name above many changed fields does not multiply the metadata', () => {
  const name = 'n'.repeat(100_000);
  const spec = (value: string) =>
    `{"${name}":{${sortedKeys(5_000)
      .map((key) => `"${key}":${value}`)
      .join()}}}`;
  const first = head(1, 1, customResource(spec('1')), null);
  expect(head(2, 1, customResource(spec('2')), first).mergeMetadata!.length).toBeLessThan(300_000);
});

test('another uid is noticed even if there are too many changes before it', () => {
  const body = (value: string, uid: string) =>
    new Uint8Array(
      Buffer.from(
        `{"apiVersion":"example.com/v1","kind":"Foo","data":{${sortedKeys(20_000)
          .map((key) => `"${key}":${value}`)
          .join()}},"metadata":{"name":"x","uid":"${uid}"}}\n`,
      ),
    );
  const first = head(1, 1, body('1', 'one'), null);
  const second = head(2, 1, body('2', 'two'), first);
  expect(merger.isDifferentObject(first, second)).toBe(true);
  expect(merger.isDifferentObject(first, head(2, 1, body('2', 'one'), first))).toBe(false);
});

test('objects that are nested too deeply are refused before the stack is full', () => {
  const deep = (value: string) => `${'{"a":'.repeat(100_000)}${value}${'}'.repeat(100_000)}`;
  const first = head(1, 1, customResource(deep('1')), null);
  expect(merger.decode(head(2, 1, customResource(deep('2')), first)).object).toBe('opaque');
});

test('fields below long names merge one by one, and keep their dots', () => {
  const [outer, inner] = ['o'.repeat(300), 'i'.repeat(300)];
  const object = (fields: string) => customResource(`{"${outer}":{"${inner}":{${fields}}}}`);
  const first = head(1, 1, object('"a":0,"b":0,"c":0'), null);
  const ours = head(2, 1, object('"a":1,"b":0'), first);
  const { value, dots } = merge(ours, head(2, 2, object('"a":0,"b":2,"c":0'), first));
  expect(Buffer.from(value!).toString()).toBe(Buffer.from(object('"a":1,"b":2')).toString());
  expect(dots!.of(`spec/${outer}/${inner}/a`)).toEqual(ours.stamp);
});

describe('an object with more values than are decoded', () => {
  const keys = sortedKeys(limits.values_max + 1);
  const map = (value: number, names = keys): string => `{${names.map((key) => `"${key}":${value}`).join()}}`;
  const list = (value: number): string => `[${keys.map(() => value).join()}]`;
  const label = (name: string): Buffer => field(11, Buffer.concat([field(1, name), field(2, 'x')]));
  const same = (a: Uint8Array | null, b: Uint8Array): boolean => a !== null && Buffer.compare(a, b) === 0;
  const rules = ({ decisions }: MergeResult): string[] =>
    decisions.map(({ rule, path }) => `${rule} ${path}`);
  /** The last version has the highest stamp. */
  const mergeUpdates = (base: Uint8Array, ...versions: Uint8Array[]): MergeResult => {
    const first = head(1, 1, base, null);
    return merge(...versions.map((value, i) => head(2, i + 1, value, first)));
  };
  const valuesOf = (node: TreeNode): number =>
    [...(node.kind === 'fields' ? node.entries.values() : node.kind === 'list' ? node.items : [])]
      .map(valuesOf)
      .reduce((a, b) => a + b, 1);

  test.each([
    ['JSON', () => customResource(`{"a":${map(1)},"b":${list(1)},"c":1}`)],
    ['CBOR', () => jsonToCbor(customResource(`{"a":${map(1)},"b":${list(1)},"c":1}`))!],
    ['protobuf', () => configMap(keys, 'a')],
  ])('is decoded without its large fields, and encoded as it was: %s', (_, value) => {
    const object = decode(value())!;
    expect(valuesOf(object.tree)).toBeLessThan(20);
    expect(same(encode(object), value())).toBe(true);
  });

  test('is encoded as it was, whatever its kind', () => {
    const before = limits.values_max;
    let folded = 0;
    try {
      Object.assign(limits, { values_max: 256 });
      for (const { name, protobuf, json } of testdata())
        for (const value of [protobuf, json]) {
          const object = decode(value);
          const second = [...(object?.tree.entries.values() ?? [])].flatMap((node) =>
            node.kind === 'fields' ? [...node.entries.values()] : [node],
          );
          if (!second.some(isFolded)) continue;
          folded++;
          expect([name, same(encode(object!), value)]).toEqual([name, true]);
        }
    } finally {
      Object.assign(limits, { values_max: before });
    }
    expect(folded).toBeGreaterThan(10);
  });

  test('merges by field, and nothing is lost, if its large fields are lists without keys', () => {
    const object = (a: number, b: number, c: number) =>
      customResource(`{"a":${list(a)},"b":${list(b)},"c":{"x":${b},"y":${c}}}`);
    const merged = mergeUpdates(object(0, 0, 0), object(1, 0, 1), object(0, 2, 0));
    expect(same(merged.value, object(1, 2, 1))).toBe(true);
    expect(rules(merged)).toEqual([]);
  });

  test('keeps a change in a large map beside a later change of another field', () => {
    const more = [...keys.slice(0, 10), `${keys[9]}a`, ...keys.slice(10)];
    const merged = mergeUpdates(
      configMap(keys, 'a', [label('a')]),
      configMap(more, 'a'),
      configMap(keys, 'a', [label('a'), label('b')]),
    );
    expect(same(merged.value, configMap(more, 'a', [label('b')]))).toBe(true);
  });

  test('takes a large map from the later of two changes, with one conflict', () => {
    const object = (...more: string[]) => customResource(`{"a":${map(0, [...keys, ...more])}}`);
    const merged = mergeUpdates(object(), object('y'), object('z'));
    expect(same(merged.value, object('z'))).toBe(true);
    expect(rules(merged)).toEqual(['large spec/a']);
  });

  test('lists the loss of a removal from a large map, of which there is no dot', () => {
    const object = (names: string[]) => customResource(`{"a":${map(0, names)}}`);
    const all = [...keys, 'y'];
    const merged = mergeUpdates(object(all), object([...all, 'z']), object(keys));
    expect(same(merged.value, object([...all, 'z']))).toBe(true);
    expect(merged.decisions).toMatchObject([{ rule: 'large', loser: { log: logId(2, 1) } }]);
  });

  test('keeps a new key of a merged large map when the map is small again', () => {
    // The map is folded only as long as the list is there.
    const object = (rest: string, names: string[]) => customResource(`{"a":${map(0, names)},"b":${rest}}`);
    const some = keys.slice(0, 2_000);
    const first = head(1, 1, object(list(0), some), null);
    const added = head(2, 1, object(list(0), [...some, 'z']), first);
    const { dots } = merge(added, head(2, 2, object(list(1), some), first));
    expect(dots!.of('spec/a/z')).toEqual(added.stamp);
  });

  test('is deleted by a deletion that did not know a later update', () => {
    const first = head(1, 1, configMap(keys, 'a'), null);
    expect(merge(deletionOf(first), head(3, 2, configMap(keys, 'b'), first)).value).toBeNull();
  });

  describe('after a change of a folded field', () => {
    // The comparison of the bytes gives up, because the keys are not sorted.
    const object = (value: number, metadata: string) =>
      new Uint8Array(
        Buffer.from(
          `{"apiVersion":"example.com/v1","kind":"Foo","metadata":{${metadata}"name":"x","uid":"1"},` +
            `"spec":{"a":${map(value, [...keys, ...keys.map((key) => `z${key}`)].reverse())}}}\n`,
        ),
      );

    test('is deleted although it still has a finalizer that the deletion knew', () => {
      const first = head(1, 1, object(0, '"finalizers":["f"],'), null);
      const update = head(3, 2, object(1, '"finalizers":["f"],'), first);
      expect(merge(deletionOf(first), update).value).toBeNull();
    });

    test('does not get a label back that was removed meanwhile', () => {
      const labels = '"labels":{"a":"1"},';
      const merged = mergeUpdates(object(0, labels), object(0, ''), object(1, labels));
      expect(same(merged.value, object(1, ''))).toBe(true);
    });

    test('keeps a finalizer that was added meanwhile', () => {
      const finalizer = '"finalizers":["f"],';
      const merged = mergeUpdates(object(0, ''), object(0, finalizer), object(1, ''));
      expect(same(merged.value, object(1, finalizer))).toBe(true);
    });

    test('has the dot of the write in all parts of that field', () => {
      const first = head(1, 1, object(0, ''), null);
      const { dots } = merger.decode(head(2, 1, object(1, ''), first));
      expect(dots!.of('spec/a/000000').lamport).toBe(2);
    });
  });

  test('is deleted although an update of thousands of fields has kept a known finalizer', () => {
    const long = sortedKeys(3_000).map((key) => key.padEnd(100, 'k'));
    const first = head(1, 1, configMap(long, 'a', [field(14, 'f')]), null);
    const update = head(3, 2, configMap(long, 'b', [field(14, 'f')]), first);
    expect(merge(deletionOf(first), update).value).toBeNull();
  });

  test('keeps its finalizer from overruling a deletion if long paths change in a short text', () => {
    const object = (value: number) =>
      new Uint8Array(
        Buffer.from(
          `{"apiVersion":"example.com/v1","kind":"Foo","metadata":{"finalizers":["f"],"uid":"1"},` +
            `"spec":{"${'n'.repeat(1_000)}":${map(value, keys.slice(0, 300))}}}\n`,
        ),
      );
    const first = head(1, 1, object(0), null);
    expect(merge(deletionOf(first), head(3, 2, object(1), first)).value).toBeNull();
  });

  test('keeps a removal from a large map beside a later change of another field', () => {
    const all = [...keys, 'y'];
    const merged = mergeUpdates(configMap(all, 'a'), configMap(keys, 'a'), configMap(all, 'a', [label('b')]));
    expect(same(merged.value, configMap(keys, 'a', [label('b')]))).toBe(true);
  });

  test('does not lose a new element of a set without a conflict', () => {
    const role = (labels: string, ...rules: string[]) =>
      new Uint8Array(
        Buffer.from(
          `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRole",` +
            `"metadata":{"labels":{${labels}},"name":"x","uid":"1"},"rules":[${rules.join()}]}\n`,
        ),
      );
    const [small, large] = ['{"verbs":["get"]}', `{"verbs":${JSON.stringify(keys)}}`];
    const merged = mergeUpdates(role('', small), role('', small, large), role('"a":"b"', small));
    expect(Buffer.from(merged.value!).includes(large)).toBe(true);
  });

  test('has no folded fields in the elements of a list in protobuf', () => {
    const rule = field(2, Buffer.concat(keys.map((key) => field(1, key))));
    const role = builtinKinds().struct('rbac.authorization.k8s.io/v1', 'ClusterRole')!;
    expect(isFolded(readWithinBudget((budget) => readStruct(rule, role, budget)).entries.get('rules'))).toBe(
      true,
    );
  });

  test('is not merged if its finalizers are not decoded', () => {
    const finalizers = keys.map((key) => field(14, key));
    expect(decode(configMap([], 'a', finalizers))).toBeNull();
  });
});
