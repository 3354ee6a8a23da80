/**
 * Kubernetes 1.37 beside 1.36, as during an upgrade. Of three cells, two run 1.37 and store custom resources
 * in CBOR. The third runs 1.36 and stores JSON.
 *
 *   node e2e/kubernetes/1.37/main.ts [--only REGEXP] [--objects 10000] [--write]
 *
 * `--write` updates the values that the unit tests of CBOR use.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { Cells } from '../cells.ts';
import { defineRecipes, recipes } from '../merge/custom.ts';
import { deployments } from '../merge/edits.ts';
import { checkCodec, checkPairs } from './merging.ts';
import { checkRangeStream, migrate } from './migration.ts';

const { values: flags } = parseArgs({
  options: {
    only: { type: 'string' },
    objects: { type: 'string', default: '10000' },
    write: { type: 'boolean', default: false },
  },
});
runOnly(flags.only);
const objects = Number(flags.objects);
assert.ok(objects > 0, `--objects must be a positive number, not ${flags.objects}`);

{
  await using dir = TempDir.create('kubernetes-1.37');
  await using cells = await Cells.start({
    dir,
    names: ['a', 'b', 'older'],
    plane: (name) =>
      name === 'older'
        ? { apiserverOnly: true }
        : {
            version: '1.37',
            controllersLater: true,
            apiserverFlags: [
              '--feature-gates=CBORServingAndStorage=true',
              // For the controller manager of 1.36.
              '--runtime-config=storagemigration.k8s.io/v1beta1=true',
            ],
            controllerFlags: [
              '--feature-gates=StorageVersionMigrator=true',
              '--leader-elect=false',
              // It would create pods for the Deployments of earlier steps.
              '--controllers=-deployment-controller',
            ],
          },
  });
  const mixed = cells.withSides('a', 'older');
  await defineRecipes(cells);
  await step('the codec converts between the JSON and the CBOR that apiservers store', () =>
    checkCodec(mixed, flags.write),
  );
  await step('custom resources merge by field: CBOR with CBOR', () => checkPairs(cells, recipes, 'cbor'));
  await step('custom resources merge by field: CBOR with JSON', () => checkPairs(mixed, recipes, 'mixed'));
  await step('Deployments merge by field: 1.37 with 1.36', () => checkPairs(mixed, deployments, 'mixed'));
  await step('a storage version migration writes each object once', () => migrate(cells, objects));
  await step('after the migration, an apiserver reads all objects with RangeStream', () =>
    checkRangeStream(cells.b, objects),
  );
}
process.exit();
