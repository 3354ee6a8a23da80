import { describe, expect, test } from '@jest/globals';
import { decode } from '../codec/codec.ts';
import { isProtobuf } from '../codec/protobuf.ts';
import { diffObjects } from './tree.ts';
import { Dots, STABLE_DOT } from '../dots.ts';
import { OWN_DOT } from '../merge-metadata.ts';
import { CompiledPolicy } from '../policy/compiled-policy.ts';
import { defaultPolicy } from '../policy/default-policy.ts';
import { FastDiff } from './fast-path.ts';
import { changeObject } from '../testing/changes.ts';
import { corpus, testdata } from '../testing/corpus.ts';
import { draws, versions } from '../testing/random.ts';

const SEED = 20251128;
const policy = new CompiledPolicy(defaultPolicy);
const fastDiff = new FastDiff(policy);
const values = [...corpus().values(), ...testdata().map(({ protobuf }) => protobuf)].filter(isProtobuf);
const stored = (name: string): Buffer => corpus().get(`protobuf ${name}`)!;

const before = new Dots(
  STABLE_DOT,
  { lamport: 7, log: 3 },
  new Map([
    ['metadata/labels', { lamport: 9, log: 4 }],
    ['spec', { lamport: 8, log: 4 }],
    ['spec/template/spec', { lamport: 6, log: 5 }],
  ]),
);
const listed = ({ created, defaultDot, exceptions }: Dots): unknown[] => [
  created,
  defaultDot,
  [...exceptions].sort(([a], [b]) => (a < b ? -1 : 1)),
];
const manager = (name: string, subresource: string, second: string): object => ({
  manager: name,
  operation: 'Update',
  apiVersion: 'v1',
  time: `2026-11-28T12:00:${second}Z`,
  fieldsType: 'FieldsV1',
  fieldsV1: Buffer.from('{"f:status":{}}'),
  ...(subresource === '' ? {} : { subresource }),
});

describe('changes in protobuf, found without decoding', () => {
  test('are those found by decoding, for random changes of every kind', () => {
    let [compared, undetermined] = [0, 0];
    for (const [from, to] of versions(values, 6, draws(SEED))) {
      const [a, b] = [decode(from), decode(to)];
      if (a === null || b === null) continue;
      const kind = policy.forObject(b);
      const found = fastDiff.diff(from, to, () => before);
      // Objects of light kinds are not compared.
      if (a.uid !== b.uid && kind.light !== true) expect(found).toBeUndefined();
      if (found === undefined) {
        if (a.uid === b.uid) undetermined++;
        continue;
      }
      const expected =
        kind.light === true
          ? new Dots(before.created, STABLE_DOT, new Map())
          : diffObjects(a, before, b, kind, () => false);
      expect({ kind: b.kind, dots: listed(found) }).toEqual({ kind: b.kind, dots: listed(expected) });
      compared++;
    }
    expect(compared).toBeGreaterThan(1_000);
    // Objects without a uid that lost all of their metadata.
    expect(undetermined).toBeLessThan(compared / 50);
  });

  test('have exactly the paths of a typical update', () => {
    const pod = stored('v1 Pod');
    const found = fastDiff.diff(
      pod,
      changeObject(pod, {
        'metadata/annotations/seen': 'now',
        'metadata/generation': 7,
        'status/podIP': '10.0.0.9',
      }),
      () => new Dots(STABLE_DOT, STABLE_DOT, new Map()),
    )!;
    // The object had no annotations.
    expect([...found.exceptions]).toEqual([
      ['metadata/generation', OWN_DOT],
      ['metadata/annotations', OWN_DOT],
      ['metadata/annotations/seen', OWN_DOT],
      ['status/{rest}', OWN_DOT],
    ]);
  });

  test('name the changed entries of maps, and the changed list elements that merge as one value', () => {
    const from = changeObject(stored('v1 Pod'), {
      'metadata/annotations': { 'a/b': '1', c: '2', ü: '3' },
      'metadata/managedFields': [manager('kubelet', 'status', '10'), manager('a "b"', '', '10')],
    });
    const to = changeObject(from, {
      'metadata/annotations': { 'a/b': '1', c: '5', ü: '4' },
      'metadata/managedFields': [manager('kubelet', 'status', '10'), manager('a "b"', '', '20')],
    });
    const found = fastDiff.diff(from, to, () => new Dots(STABLE_DOT, STABLE_DOT, new Map()))!;
    expect([...found.exceptions.keys()]).toEqual([
      'metadata/annotations/c',
      'metadata/annotations/ü',
      'metadata/managedFields/[["a \\"b\\"","Update","v1",""]]',
    ]);
  });

  test.each([
    ['AAB', 'AAb'],
    ['ABC', 'AbA'],
    ['BAA', 'bAA'],
    ['AB', 'Ab'],
  ])('are of the whole list if two elements have the same key: %s, then %s', (old, now) => {
    // A lower-case letter is the same name with another value.
    const list = (letters: string, value: string): unknown[] =>
      [...letters].map((letter) => ({ name: letter.toUpperCase(), [value]: letter }));
    for (const containers of [
      (letters: string) => list(letters, 'image'),
      (letters: string) => [{ name: 'c', image: 'example.test/c:1', env: list(letters, 'value') }],
    ]) {
      const [from, to] = [old, now].map((letters) =>
        changeObject(stored('apps/v1 Deployment'), { 'spec/template/spec/containers': containers(letters) }),
      ) as [Uint8Array, Uint8Array];
      const [a, b] = [decode(from)!, decode(to)!];
      const found = listed(fastDiff.diff(from, to, () => before)!);
      expect(found).toEqual(listed(diffObjects(a, before, b, policy.forObject(b), () => false)));
    }
  });

  test('do not exist between equal bytes', () => {
    const pod = stored('v1 Pod');
    expect(fastDiff.diff(pod, pod, () => before)!.exceptions).toEqual(before.exceptions);
  });
});

describe('versions that must be decoded', () => {
  const pod = stored('v1 Pod');
  test.each<[string, Uint8Array, Uint8Array]>([
    [
      'JSON',
      Buffer.from('{"kind":"Pod","apiVersion":"v1"}'),
      Buffer.from('{"kind":"Pod","apiVersion":"v1","metadata":{}}'),
    ],
    ['another kind', pod, stored('v1 Node')],
    ['another uid', pod, changeObject(pod, { 'metadata/uid': '00000000-0000-0000-0000-000000000000' })],
    ['truncated', pod, pod.subarray(0, pod.length - 5)],
    ['a wrong length', pod, Buffer.concat([pod, Buffer.from('x')])],
    ['an empty value', pod, new Uint8Array()],
    [
      'an unknown kind',
      Buffer.from('k8s\0\x0a\x09\x0a\x02v1\x12\x03Nix\x12\x00\x1a\x00\x22\x00'),
      Buffer.from('k8s\0\x0a\x09\x0a\x02v1\x12\x03Nix\x12\x00\x1a\x00\x22\x00'),
    ],
  ])('%s', (_name, from, to) => {
    expect(fastDiff.diff(from, to, () => before)).toBeUndefined();
  });

  test('malformed messages, and fields out of order', () => {
    const at = pod.indexOf(decode(pod)!.uid) - 2;
    const odd = Buffer.from(pod);
    odd[at] = 0x0b; // an unknown wire type
    expect(fastDiff.diff(pod, odd, () => before)).toBeUndefined();
    odd[at] = 0x0a; // the number of an earlier field
    expect(fastDiff.diff(pod, odd, () => before)).toBeUndefined();
  });
});
