/** Upgrades and rollbacks of the chart, the operator and the replicas. */
import assert from 'node:assert/strict';
import { fetch } from '../../support/fetch.ts';
import { until } from '../../support/until.ts';
import type { CaseContext } from './case.ts';
import { NEW_FIELD } from './older.ts';
import { RolloutWatch } from './rollout.ts';

const CRD = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/edgestores.edgestore.dev';

/** An image, and the version that it reports. */
export interface Version {
  readonly image: string;
  readonly version: string;
}

export interface Charts {
  readonly older: Version;
  readonly newer: Version;
  upgrade(): Promise<void>;
  rollback(): Promise<void>;
}

export async function upgrade(
  { cluster, store, step }: CaseContext,
  { older, newer, ...charts }: Charts,
): Promise<void> {
  const hasNewField = async (): Promise<boolean> =>
    JSON.stringify(await cluster.api.get(CRD)).includes(`"${NEW_FIELD}"`);
  const uid = async (): Promise<unknown> => (await store.get()).metadata.uid;
  /** The versions that the replicas report. */
  const versions = async (): Promise<string[]> =>
    Promise.all(
      (await store.endpoints()).map(
        async ({ url }) =>
          ((await (await fetch(`${url}/admin/status`)).json()) as { version: string }).version,
      ),
    );

  /** Runs `change`, and checks how the replicas are updated. Helm only waits for the operator. */
  const checkRollout = async (from: Version, to: Version, change: () => Promise<void>): Promise<string> => {
    const created = await uid();
    const before = await versions();
    assert.ok(
      before.length === 3 && before.every((version) => version === from.version),
      `replicas have versions ${before.join()} before the change; expected: ${from.version}`,
    );
    const watch = await RolloutWatch.start(store, to.image);
    await change();
    await until(`all replicas run ${to.image}`, 300, async () =>
      (await store.pods()).every((pod) => pod.spec.containers[0]?.image === to.image),
    );
    await store.ready(3, 180);
    await until(
      'the status has the new image',
      60,
      async () => (await store.get()).status?.image === to.image,
    );
    await store.waitFor('Progressing', 'False', 60);
    await watch.stop();
    assert.equal(watch.problems.length, 0, watch.problems.slice(0, 5).join('\n'));
    // The partition must be set to 2, 1 and 0, so that replicas are updated one by one from the highest
    // ordinal.
    const moved = watch.partitions.filter((partition) => partition < 3);
    assert.ok(
      moved.join().startsWith('2,1,0'),
      `the partitions were ${watch.partitions.join()}; expected: 2,1,0`,
    );
    assert.equal(
      watch.replaced.join(),
      [2, 1, 0].map((ordinal) => `${store.name}-${ordinal}`).join(),
      `pods were replaced in the order ${watch.replaced.join()}`,
    );
    const after = await versions();
    assert.ok(
      after.length === 3 && after.every((version) => version === to.version),
      `replicas have versions ${after.join()}; expected: ${to.version}`,
    );
    assert.equal(await uid(), created, 'the EdgeStore has been created again');
    return `from ${from.version} to ${to.version}: ${watch.replaced.join(', then ')}`;
  };

  await step(
    'rolled',
    'helm upgrade from an older chart updates CRD, operator and replicas, one replica at a time',
    async () => {
      assert.ok(!(await hasNewField()), `the older CRD has the field ${NEW_FIELD}`);
      const summary = await checkRollout(older, newer, charts.upgrade);
      assert.ok(await hasNewField(), `the CRD does not have the field ${NEW_FIELD}`);
      return summary;
    },
  );

  await step(
    'rolled',
    'helm rollback restores the older version, which reads the data of the newer one',
    async () => {
      const summary = await checkRollout(newer, older, charts.rollback);
      assert.ok(!(await hasNewField()), `the CRD still has the field ${NEW_FIELD}`);
      return summary;
    },
  );
}
