import { describe, expect, test } from '@jest/globals';
import { MalformedError } from '../base/bytes.ts';
import type { Stamp } from '../base/stamp.ts';
import { Dots, STABLE_DOT } from './dots.ts';
import {
  decodeCreationDot,
  decodeMetadata,
  encodeMetadata,
  decodeForOverwrite,
  OWN_DOT,
} from './merge-metadata.ts';

const TABLES = 0xfedc_ba98;
const own: Stamp = { lamport: 90, log: 1 };
const [a, b]: [Stamp, Stamp] = [
  { lamport: 7, log: 3 },
  { lamport: 80, log: 2 },
];
const paths = [
  'metadata/generation',
  'metadata/annotations',
  'metadata/annotations/a~1b',
  'metadata/labels/x',
  'metadata/managedFields/[["kubelet","Update","v1","status"]]',
  'metadata/managedFields',
  'metadata',
  'spec/template/spec/containers/[["c"]]/image',
  'spec/replicas',
  'spec',
  'status/{rest}',
  'status/conditions/[["Ready"]]',
  'status/phase',
  'status',
  'data/\u00fc\u{1f600}',
  '',
];
const dots = new Dots(a, b, new Map(paths.map((path, i) => [path, [OWN_DOT, STABLE_DOT, a, b][i % 4]!])));

describe('merge metadata', () => {
  test('decodes to the dots that were encoded', () => {
    const read = decodeMetadata(encodeMetadata(dots, TABLES), own, TABLES)!;
    expect([read.created, read.defaultDot]).toEqual([a, b]);
    expect([...read.exceptions]).toEqual(paths.map((path, i) => [path, [own, STABLE_DOT, a, b][i % 4]]));
    expect(decodeCreationDot(encodeMetadata(dots, TABLES), own)).toEqual(a);
  });

  test('is ignored under other merge tables', () => {
    const metadata = encodeMetadata(dots, TABLES);
    expect(decodeMetadata(metadata, own, TABLES - 1)).toBeNull();
    expect(decodeForOverwrite(metadata, own, TABLES - 1, () => true)).toBeNull();
  });

  test('keeps only the creation dot when all dots are stable', () => {
    const metadata = encodeMetadata(dots, TABLES);
    expect(decodeForOverwrite(metadata, own, TABLES, () => true)).toEqual(new Dots(a, STABLE_DOT, new Map()));
    const some = decodeForOverwrite(metadata, own, TABLES, (stamp) => stamp.lamport < 80)!;
    expect([...some.exceptions]).toEqual(
      paths.map((path, i) => [path, [own, STABLE_DOT, STABLE_DOT, b][i % 4]]).filter(([, dot]) => dot !== b),
    );
  });

  test('is short for the paths that nearly every update changes', () => {
    const often = new Dots(
      STABLE_DOT,
      STABLE_DOT,
      new Map(['metadata/generation', 'metadata/annotations/seen'].map((path) => [path, OWN_DOT])),
    );
    expect(encodeMetadata(often, TABLES).length).toBe(19);
  });

  test('is refused if it is truncated, wherever that is', () => {
    const metadata = encodeMetadata(dots, TABLES);
    for (let to = 0; to < metadata.length; to++)
      expect(() => decodeMetadata(metadata.subarray(0, to), own, TABLES)).toThrow(MalformedError);
  });
});
