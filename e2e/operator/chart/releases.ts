/** Test cases for what the CRDs and the chart of each release accepted. They need the Git history. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { ROOT } from '../../support/edgestore.ts';
import { output } from '../../support/output.ts';
import { TempDir } from '../../support/temp.ts';
import { EVERYTHING, type ChartCase } from './cases.ts';
import { CHART, at, render } from './helm.ts';
import { narrowings, type Schema } from './narrowing.ts';

const STORES = 'crds/edgestore.dev_edgestores.yaml';
const BACKUPS = 'crds/edgestore.dev_edgestorebackups.yaml';
const VALUES = 'charts/edgestore/values.schema.json';

const RELEASES = [
  { version: '0.1.0', commit: '6a8101c294eef9ace033cd1354560f4f7381d621', schemas: [STORES, VALUES] },
  {
    version: '0.4.0',
    commit: '4fa3f1be531528f064f677273e97d2545e0bd328',
    schemas: [STORES, BACKUPS, VALUES],
  },
];

/** The beginnings of the narrowings that are intended. */
const INTENDED = [
  // With more writeAcks than replicas, no release acknowledges a write.
  '.spec: rule has(self.autoscaling) || has(self.federation) || self.writeAcks <= self.replicas',
  // No release has status.groupKind.
  ': rule !has(oldSelf.status) || !has(oldSelf.status.groupKind) || ',
  // This pattern is wider than that of 0.4.0.
  '.prometheusRule.runbookUrl: pattern "^(https?://.*)?$"',
];

function schemaIn(text: string): Schema {
  const file = load(text);
  return (at(file, 'spec.versions.0.schema.openAPIV3Schema') ?? file) as Schema;
}

export const releaseCases: readonly ChartCase[] = RELEASES.flatMap(({ version, commit, schemas }) => {
  const released = (path: string): Promise<string> => output('git', ['show', `${commit}:${path}`], ROOT);
  return [
    {
      name: `the schemas accept all that those of ${version} did`,
      async run() {
        for (const path of schemas) {
          const current = schemaIn(readFileSync(`${ROOT}/${path}`, 'utf8'));
          const found = narrowings(schemaIn(await released(path)), current);
          const unintended = found.filter((line) => !INTENDED.some((start) => line.startsWith(start)));
          assert.deepEqual(unintended, [], `${path}:\n${unintended.join('\n')}`);
        }
      },
    },
    {
      // Helm then replaces the defaults of the chart, so that every newer value is missing.
      name: `helm upgrade --reuse-values from ${version} renders what a new installation does`,
      async run() {
        await using dir = TempDir.create('reused-values');
        cpSync(CHART, dir.path, { recursive: true });
        writeFileSync(dir.join('values.yaml'), await released('charts/edgestore/values.yaml'));
        const openShift = ['--api-versions', 'security.openshift.io/v1'];
        for (const [values, flags] of [
          [{}, []],
          [EVERYTHING, openShift],
        ] as const) {
          const [reused, fresh] = [await render(values, dir.path, flags), await render(values, CHART, flags)];
          assert.deepEqual(reused.objects, fresh.objects);
        }
      },
    },
  ];
});
