/**
 * Sequences of writes that broke earlier versions of the merge rules, and single rules of the default policy.
 */
import { expect, test } from '@jest/globals';
import { logId, type Stamp } from '../base/stamp.ts';
import { isCbor } from './codec/cbor.ts';
import { jsonToCbor } from './codec/json-to-cbor.ts';
import { comparable } from './codec/codec.ts';
import { Merger } from './merger.ts';
import type { EncodedHead, MergeResult } from './heads.ts';

const merger = new Merger();
const [A, B, C] = [logId(0, 1), logId(1, 2), logId(2, 3)] as const;
const never = (): boolean => false;

type JsonFields = { [key: string]: unknown };
const bytes = (object: JsonFields): Uint8Array => new Uint8Array(Buffer.from(JSON.stringify(object)));
const json = (value: Uint8Array | null): JsonFields | null =>
  value === null ? null : (JSON.parse(Buffer.from(value).toString()) as JsonFields);

/** A write whose author had seen the given heads, and everything that their authors had seen. */
function write(
  log: number,
  lamport: number,
  seen: readonly EncodedHead[],
  value: Uint8Array | null,
  stable: (stamp: Stamp) => boolean = never,
): EncodedHead {
  const context = new Map<number, number>();
  for (const head of seen)
    for (const [other, counter] of head.context())
      context.set(other, Math.max(counter, context.get(other) ?? 0));
  context.set(log, lamport);
  const standing = seen.filter(
    (h) => !seen.some((g) => g !== h && (g.context().get(h.stamp.log) ?? 0) >= h.stamp.lamport),
  );
  const mergeMetadata =
    value === null
      ? merger.metadataForDeletion(standing, stable)
      : standing.length > 1
        ? merger.metadataForWriteOverMerge(merge(standing), value, stable)
        : merger.metadataForWrite(standing[0] ?? null, value, stable);
  return { stamp: { log, lamport }, context: () => context, value, mergeMetadata };
}
const merge = (heads: readonly EncodedHead[]): MergeResult =>
  merger.resolve(
    heads.map((head) => merger.decode(head)),
    heads.map((head) => head.value),
  );
const rules = (result: MergeResult): string[] => result.decisions.map(({ rule }) => rule);

const configMap = (data: JsonFields, metadata: JsonFields = {}): Uint8Array =>
  bytes({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'c', uid: 'u', ...metadata }, data });

test('a removed key does not come back when the version before its removal is no longer known', () => {
  const first = write(A, 1, [], configMap({ a: '1', e: '1' }));
  const more = write(A, 2, [first], configMap({ a: '1', e: '1', b: '2', n: '2' }));
  const removed = write(A, 3, [more], configMap({ e: '1', b: '2', n: '2' }));
  const edited = write(C, 2, [first], configMap({ a: '4', e: '1' }));
  // A key changed concurrently with its removal is kept. An unchanged one stays removed.
  expect(json(merge([removed, edited]).value)!['data']).toEqual({ a: '4', b: '2', e: '1', n: '2' });
  const untouched = write(C, 2, [first], configMap({ a: '1', e: '4' }));
  expect(json(merge([removed, untouched]).value)!['data']).toEqual({ b: '2', e: '4', n: '2' });
});

test('a replaced version is not concurrent with the versions that follow its replacement', () => {
  const r = write(A, 1, [], configMap({ a: '1' }));
  const r1 = write(B, 2, [r], configMap({ a: '2' }));
  const w = write(C, 3, [r1], configMap({ a: '3' }));
  expect(w.context().get(A)).toBe(1);
});

test('a merge record written before all heads are stable would change the result', () => {
  const base = write(A, 1, [], configMap({ a: '1' }));
  const x = write(A, 2, [base], configMap({ a: '1' }, { finalizers: ['f'] }));
  const y = write(B, 3, [base], configMap({ a: '2' }));
  const deletion = write(C, 4, [base, y], null);
  const without = merge([x, deletion]);
  expect(rules(without)).toContain('finalizer');
  expect(json(without.value)!['metadata']).toMatchObject({
    finalizers: ['f'],
    deletionGracePeriodSeconds: 0,
  });
  // If x and y had been merged into a record before the deletion arrived, the result would also have y's
  // change. That is why merge records wait until all heads are stable.
  const early: EncodedHead = {
    ...write(A, 4, [x, y], merge([x, y]).value),
    mergeMetadata: merger.metadataForMergeRecord(merge([x, y])),
  };
  expect(merge([early, deletion]).value).not.toEqual(without.value);
});

const deployment = (spec: JsonFields, metadata: JsonFields = {}, status: JsonFields = {}): Uint8Array =>
  bytes({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'd', uid: 'u', generation: 1, ...metadata },
    spec: {
      replicas: 1,
      selector: { matchLabels: { app: 'd' } },
      template: { metadata: { labels: { app: 'd' } }, spec: { containers: [{ name: 'c', image: 'one' }] } },
      ...spec,
    },
    status,
  });

test('a Deployment keeps the image, scale, labels, status and finalizer that three sides changed', () => {
  const base = write(A, 1, [], deployment({}));
  const template = {
    metadata: { labels: { app: 'd' } },
    spec: { containers: [{ name: 'c', image: 'two' }] },
  };
  const heads = [
    write(A, 2, [base], deployment({ template }, { generation: 2 })),
    write(B, 2, [base], deployment({ replicas: 5 }, { generation: 2, labels: { site: 'b' } })),
    write(
      C,
      2,
      [base],
      deployment(
        {},
        { finalizers: ['f'], labels: { here: 'c' } },
        { conditions: [{ type: 'Available', status: 'True' }], readyReplicas: 1 },
      ),
    ),
  ];
  for (const order of [heads, [...heads].reverse()]) {
    const merged = json(merge(order).value)!;
    expect(merged['metadata']).toMatchObject({
      labels: { here: 'c', site: 'b' },
      finalizers: ['f'],
      generation: 3,
    });
    expect(merged['spec']).toMatchObject({
      replicas: 5,
      template: { spec: { containers: [{ image: 'two' }] } },
    });
    expect(merged['status']).toMatchObject({ readyReplicas: 1, conditions: [{ type: 'Available' }] });
  }
});

test('the larger number of replicas wins, even if it is the earlier change', () => {
  const base = write(A, 1, [], deployment({}));
  const result = merge([
    write(A, 2, [base], deployment({ replicas: 7 })),
    write(B, 3, [base], deployment({ replicas: 4 })),
  ]);
  expect(json(result.value)!['spec']).toMatchObject({ replicas: 7 });
  expect(rules(result)).toEqual(['largest']);
});

test('if kube-apiserver would reject the merged object, the later change wins as a whole', () => {
  const pod = (containers: JsonFields[], volumes: JsonFields[]): JsonFields => ({
    template: { metadata: { labels: { app: 'd' } }, spec: { containers, volumes } },
  });
  const base = write(A, 1, [], deployment(pod([{ name: 'c', image: 'one' }], [{ name: 'v', emptyDir: {} }])));
  const mounts = write(
    A,
    2,
    [base],
    deployment(
      pod(
        [{ name: 'c', image: 'one', volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
        [{ name: 'v', emptyDir: {} }],
      ),
    ),
  );
  const without = write(B, 3, [base], deployment(pod([{ name: 'c', image: 'one' }], [])));
  const result = merge([mounts, without]);
  expect(rules(result)).toContain('invalid');
  const later = json(without.value)!;
  expect(json(result.value)).toEqual({ ...later, metadata: { ...later['metadata'], generation: 2 } });
});

test('a deletion wins over a change, and of two objects with one name the one of the lowest slot', () => {
  const base = write(A, 1, [], configMap({ a: '1' }));
  const result = merge([write(A, 5, [base], configMap({ a: '2' })), write(B, 2, [base], null)]);
  expect([result.value, rules(result)]).toEqual([null, ['delete']]);
  const mine = write(B, 1, [], configMap({ a: 'b' }, { uid: 'ub' }));
  const theirs = write(C, 1, [], configMap({ a: 'c' }, { uid: 'uc' }));
  const edited = write(C, 9, [theirs], configMap({ a: 'c2' }, { uid: 'uc' }));
  expect(json(merge([edited, mine]).value)!['metadata']).toMatchObject({ uid: 'ub' });
  // An object whose deletion another head's author had seen does not win.
  const deleted = write(C, 2, [mine], null);
  const anew = write(C, 3, [mine, deleted], configMap({ a: 'c' }, { uid: 'uc' }));
  const late = write(B, 5, [mine], configMap({ a: 'b2' }, { uid: 'ub' }));
  expect(json(merge([anew, late]).value)!['metadata']).toMatchObject({ uid: 'uc' });
});

test('a pod bound to a node on both sides merges whole', () => {
  const pod = (spec: JsonFields, metadata: JsonFields = {}): Uint8Array =>
    bytes({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'p', uid: 'u', ...metadata },
      spec: { containers: [{ name: 'c', image: 'i' }], ...spec },
      status: {},
    });
  const base = write(A, 1, [], pod({}));
  const result = merge([
    write(A, 2, [base], pod({ nodeName: 'n1' })),
    write(B, 3, [base], pod({ nodeName: 'n2' }, { labels: { a: '1' } })),
  ]);
  expect([json(result.value)!['metadata'], rules(result)]).toEqual([{ name: 'p', uid: 'u' }, ['whole']]);
});

test('adding a subject to a RoleBinding does not undo the removal of another one', () => {
  const binding = (...users: string[]): Uint8Array =>
    bytes({
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'RoleBinding',
      metadata: { name: 'r', uid: 'u' },
      subjects: users.map((name) => ({ kind: 'User', apiGroup: 'rbac.authorization.k8s.io', name })),
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'r' },
    });
  const base = write(A, 1, [], binding('eve', 'bob'));
  const merged = json(
    merge([write(A, 2, [base], binding('bob')), write(B, 3, [base], binding('eve', 'bob', 'ann'))]).value,
  )!;
  expect((merged['subjects'] as { name: string }[]).map(({ name }) => name).sort()).toEqual(['ann', 'bob']);
});

test('a finalizer removed from a merged object stays removed, in kinds that merge whole, too', () => {
  const claim = (finalizers: string[], metadata: JsonFields = {}): Uint8Array =>
    bytes({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'p', uid: 'u', finalizers, ...metadata },
      spec: {},
      status: {},
    });
  const base = write(A, 1, [], claim(['f']));
  const [here, there] = [
    write(A, 2, [base], claim(['f', 'here'], { deletionTimestamp: 't', deletionGracePeriodSeconds: 0 })),
    write(B, 3, [base], claim(['f', 'there'])),
  ];
  expect(json(merge([here, there]).value)!['metadata']).toMatchObject({
    deletionTimestamp: 't',
    finalizers: ['f', 'there', 'here'],
  });
  const over = write(
    B,
    4,
    [here, there],
    claim(['f', 'there'], { deletionTimestamp: 't', deletionGracePeriodSeconds: 0 }),
  );
  const late = write(
    A,
    3,
    [here],
    claim(['f', 'here'], { deletionTimestamp: 't', deletionGracePeriodSeconds: 0, labels: { l: 'x' } }),
  );
  expect(json(merge([over, late]).value)!['metadata']).toMatchObject({ finalizers: ['f', 'there'] });
  // Each side removes one of the last two finalizers.
  const nothing = write(
    A,
    5,
    [over],
    claim(['there'], { deletionTimestamp: 't', deletionGracePeriodSeconds: 0 }),
  );
  const less = write(B, 5, [over], claim(['f'], { deletionTimestamp: 't', deletionGracePeriodSeconds: 0 }));
  expect(merge([nothing, less]).value).toBeNull();
});

test('the order of a keyed list is that of the later head: a change of order alone can be lost', () => {
  const named = (...names: string[]): JsonFields => ({
    template: {
      metadata: { labels: { app: 'd' } },
      spec: { containers: names.map((name) => ({ name, image: 'i' })) },
    },
  });
  const order = (result: MergeResult): string[] =>
    (
      json(result.value)!['spec'] as { template: { spec: { containers: { name: string }[] } } }
    ).template.spec.containers.map(({ name }) => name);
  const base = write(A, 1, [], deployment(named('x', 'y')));
  const turned = write(A, 2, [base], deployment(named('y', 'x')));
  expect(order(merge([turned, write(B, 3, [base], deployment(named('x', 'y', 'z')))]))).toEqual([
    'x',
    'y',
    'z',
  ]);
  expect(
    order(
      merge([
        write(A, 4, [base], deployment(named('y', 'x'))),
        write(B, 3, [base], deployment(named('x', 'y', 'z'))),
      ]),
    ),
  ).toEqual(['y', 'z', 'x']);
});

test('an element that both sides created is taken from one side as a whole', () => {
  const added = (image: string, more: JsonFields): Uint8Array =>
    deployment({
      template: {
        metadata: { labels: { app: 'd' } },
        spec: {
          containers: [
            { name: 'c', image: 'one' },
            { name: 'new', image, ...more },
          ],
        },
      },
    });
  const base = write(A, 1, [], deployment({}));
  const result = merge([
    write(A, 2, [base], added('here', { workingDir: '/here' })),
    write(B, 3, [base], added('there', {})),
  ]);
  expect(json(result.value)!['spec']).toMatchObject({
    template: { spec: { containers: [{ name: 'c' }, { name: 'new', image: 'there' }] } },
  });
  expect(JSON.stringify(json(result.value))).not.toContain('/here');
  expect(rules(result)).toEqual(['created-twice']);
});

test('the labels of 14 concurrent writers are all kept, in whatever order the heads are given', () => {
  const base = write(A, 1, [], deployment({}));
  const heads = Array.from({ length: 14 }, (_, i) =>
    write(
      logId(i, 5),
      2 + (i % 3),
      [base],
      deployment({}, { labels: { [`from-${i}`]: 'yes', shared: String(i) } }),
    ),
  );
  const result = merge(heads);
  expect(Object.keys((json(result.value)!['metadata'] as { labels: JsonFields }).labels).length).toBe(15);
  for (let turn = 1; turn < heads.length; turn++)
    expect(
      Buffer.from(merge([...heads.slice(turn), ...heads.slice(0, turn)]).value!).equals(
        Buffer.from(result.value!),
      ),
    ).toBe(true);
});

test('a deleted object does not return when another object of its name is written over the deletion', () => {
  const [u7, u8] = [
    write(B, 1, [], configMap({ a: '7' }, { uid: 'u7' })),
    write(C, 1, [], configMap({ a: '8' }, { uid: 'u8' })),
  ];
  // A deletes u7, then hears of u8 and changes it. C knows u7, but not its deletion, and changes that.
  const deleted = write(A, 2, [u7], null);
  const overDeletion = write(A, 3, [u7, deleted, u8], configMap({ a: '8', b: '2' }, { uid: 'u8' }));
  const late = write(C, 2, [u7, u8], configMap({ a: '7', b: '3' }, { uid: 'u7' }));
  const result = json(merge([overDeletion, late]).value)!;
  expect([result['metadata'], result['data']]).toMatchObject([{ uid: 'u8' }, { a: '8', b: '2' }]);
  // The deletion is named until all members know it.
  const again = (stable: (stamp: Stamp) => boolean): number =>
    write(A, 4, [overDeletion], configMap({ a: '9' }, { uid: 'u8' }), stable).mergeMetadata![0]!;
  expect([again(never), again(({ lamport }) => lamport === 2)]).toEqual([3, 2]);
});

test('a finalizer saves only the object that has it from a deletion', () => {
  const u6 = write(A, 1, [], configMap({ a: '1' }, { uid: 'u6' }));
  const gone = write(A, 2, [u6], null);
  const u1 = write(A, 3, [u6, gone], configMap({ a: '2' }, { uid: 'u1' }));
  const guarded = write(C, 2, [u6], configMap({ a: '1' }, { uid: 'u6', finalizers: ['f'] }));
  const edited = write(logId(3, 4), 4, [u1], configMap({ a: '3' }, { uid: 'u1' }));
  const deleted = write(B, 5, [u1], null);
  expect(merge([edited, deleted]).value).toBeNull();
  const result = json(merge([edited, deleted, guarded]).value);
  expect(result!['metadata']).toMatchObject({ uid: 'u6', finalizers: ['f'] });
});

function thing(format: string, spec: JsonFields): Uint8Array {
  const value = bytes({ apiVersion: 'example.test/v1', kind: 'Thing', metadata: { uid: 'u' }, spec });
  return format === 'cbor' ? jsonToCbor(value)! : value;
}

test.each(['json', 'cbor'].flatMap((first, _, all) => all.flatMap((a) => all.map((b) => [first, a, b]))))(
  'a custom resource in %s merges by field if it is changed in %s and in %s',
  (...formats) => {
    const first = write(A, 1, [], thing(formats[0]!, { a: 1, b: 1, gone: 1 }));
    const a = write(A, 2, [first], thing(formats[1]!, { a: 0.5, b: 1 }));
    const b = write(B, 3, [first], thing(formats[2]!, { a: 1, b: 2, gone: 1 }));
    const { value, decisions } = merge([a, b]);
    expect(json(comparable(value!))!['spec']).toEqual({ a: 0.5, b: 2 });
    expect(decisions).toEqual([]);
    expect(isCbor(value!)).toBe(formats[2] === 'cbor');
    expect(merge([b, a]).value).toEqual(value);
  },
);

test('CBOR that a version without CBOR has stored merges once both sides have written it again', () => {
  const old = (head: EncodedHead): EncodedHead => ({ ...head, mergeMetadata: null });
  const first = old(write(A, 1, [], thing('cbor', { a: 1, b: 1 })));
  const a = write(A, 2, [first], thing('cbor', { a: 2, b: 1 }));
  const b = write(B, 3, [first], thing('cbor', { a: 1, b: 2 }));
  expect(merge([a, b]).value).toEqual(thing('cbor', { a: 2, b: 2 }));
  expect(rules(merge([a, old(b)]))).toEqual(['last-writer']);
});
