import { describe, expect, test } from '@jest/globals';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadAll } from 'js-yaml';
import { edgestore } from '../testing.ts';
import { durationMs } from './duration.ts';
import { customResourceDefinition, desiredReplicas } from './edgestore.ts';

interface Schema {
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
}

/** Paths of all fields, with their descriptions. */
function descriptions(schema: Schema, path = ''): [path: string, description: string][] {
  const own: [string, string][] = [[path, schema.description ?? '']];
  const fields = Object.entries(schema.properties ?? {}).flatMap(([name, field]) =>
    descriptions(field, `${path}.${name}`),
  );
  return [...own, ...fields, ...(schema.items === undefined ? [] : descriptions(schema.items, `${path}[]`))];
}

test('every field of the CRD has a description', () => {
  const { spec } = customResourceDefinition() as {
    spec: { versions: { schema: { openAPIV3Schema: Schema } }[] };
  };
  const all = spec.versions.flatMap(({ schema }) => descriptions(schema.openAPIV3Schema));
  expect(all.length).toBeGreaterThan(100);
  // The apiserver does not allow one for metadata.
  expect(all.filter(([, text]) => !/^[^ ].*\.$/.test(text)).map(([path]) => path)).toEqual(['.metadata']);
});

describe('the number of replicas with autoscaling', () => {
  const autoscaling = { minReplicas: 2, maxReplicas: 5 };
  const scaledAt = (lastScaleTime: string, replicas: number) => ({
    lastScaleTime,
    desiredReplicas: replicas,
  });

  test('applying a manifest again does not change the number that the autoscaler has set', () => {
    const status = { desiredReplicas: 4, lastScaleTime: '2026-01-01T00:00:00Z' };
    const store = edgestore({ replicas: 2, autoscaling }, status);
    expect(desiredReplicas(store, scaledAt('2026-01-01T00:00:00Z', 4), 4)).toBe(4);
    // The autoscaler has read the number of the manifest meanwhile, but has not scaled.
    expect(desiredReplicas(store, scaledAt('2026-01-01T00:00:00Z', 2), 4)).toBe(4);
    expect(desiredReplicas(store, scaledAt('2026-01-01T00:01:00Z', 3), 4)).toBe(3);
  });
  test.each([
    { kept: 5, currentReplicas: 2, chosen: 4, expected: 5 },
    { kept: 2, currentReplicas: 5, chosen: 4, expected: 2 },
    { kept: 5, currentReplicas: 5, chosen: 4, expected: 4 },
    // The operator has missed a step of the autoscaler.
    { kept: 2, currentReplicas: 4, chosen: 5, expected: 5 },
  ])(
    'a step from the number of a manifest does not count: %j',
    ({ kept, currentReplicas, chosen, expected }) => {
      const store = edgestore({ autoscaling }, { desiredReplicas: kept });
      const autoscaler = { ...scaledAt('2026-01-01T00:00:00Z', chosen), currentReplicas };
      expect(desiredReplicas(store, autoscaler, kept)).toBe(expected);
    },
  );
  test('no sample sets replicas beside autoscaling', () => {
    const folder = join(import.meta.dirname, '../../crds/samples');
    const specs = readdirSync(folder)
      .flatMap((file) => loadAll(readFileSync(join(folder, file), 'utf8')) as { spec?: object }[])
      .flatMap(({ spec = {} }) => ('autoscaling' in spec ? [spec] : []));
    expect(specs).not.toEqual([]);
    expect(specs.filter((spec) => 'replicas' in spec)).toEqual([]);
  });
  test('starts with minReplicas, and keeps the replicas of an EdgeStore of an older version', () => {
    expect(desiredReplicas(edgestore({ replicas: 4, autoscaling }), undefined, null)).toBe(2);
    expect(desiredReplicas(edgestore({ replicas: 2, autoscaling }, {}), undefined, 4)).toBe(4);
  });
  test('stays within the limits', () => {
    expect(desiredReplicas(edgestore({ autoscaling }, { desiredReplicas: 9 }), undefined, 9)).toBe(5);
    expect(desiredReplicas(edgestore({ autoscaling }, { desiredReplicas: 1 }), undefined, 1)).toBe(2);
  });
  test('without autoscaling, spec.replicas counts', () =>
    expect(desiredReplicas(edgestore({ replicas: 9 }, { desiredReplicas: 3 }), undefined, 3)).toBe(9));
});

test.each([
  ['90s', 90_000],
  ['1h30m', 5_400_000],
  ['500ms', 500],
])('%s is %d ms', (text, ms) => expect(durationMs(text)).toBe(ms));

test('each sample is closed, and is a quorum group unless its replicas are at different sites', () => {
  const folder = join(import.meta.dirname, '../../crds/samples');
  const stores = readdirSync(folder)
    .flatMap((file) => loadAll(readFileSync(join(folder, file), 'utf8')) as ReturnType<typeof edgestore>[])
    .filter(({ kind }) => kind === 'EdgeStore');
  expect(
    stores.filter(({ spec }) => !spec.tls?.client?.clientCertAuth && !spec.networkPolicy?.clientFrom),
  ).toEqual([]);
  expect(
    stores.filter(({ spec }) => spec.withoutQuorum !== 'stop').map(({ metadata }) => metadata.name),
  ).toEqual(['edge-sites']);
});
