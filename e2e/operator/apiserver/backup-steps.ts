/** The resources of backups. The pods are simulated here; operator/backup runs real ones. */
import assert from 'node:assert/strict';
import { SCHEDULE_LABEL, backupDefinition } from '../../../operator/resource/backup.ts';
import type { KubeApi, KubeObject } from '../../kubernetes/kube-api.ts';
import { step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import { EdgeStores } from './edge-stores.ts';
import type { OperatorProcess } from './operator-process.ts';

const PODS = '/api/v1/namespaces/vault/pods';
const BACKUPS = '/apis/edgestore.dev/v1alpha1/namespaces/vault/edgestorebackups';

export const installBackupCrd = (api: KubeApi): Promise<unknown> =>
  api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', backupDefinition());

/** Lets the pod of a Job succeed, and waits until the operator has removed it. */
async function succeed(api: KubeApi, job: string): Promise<void> {
  const message = JSON.stringify({ location: '/backups/a.db', revision: 2 ** 45, keys: 1, sizeBytes: 1 });
  const pod = await until(`${job} runs`, 60, async () => {
    const { items } = await api.list(
      `${PODS}?labelSelector=job-name=${job}&fieldSelector=status.phase=Running`,
    );
    return items[0]?.metadata.name;
  });
  const containerStatuses = [{ name: 'edgestore', state: { terminated: { exitCode: 0, message } } }];
  await api.patch(`${PODS}/${pod}/status`, { status: { phase: 'Succeeded', containerStatuses } });
  await until(`${pod} is removed`, 60, async () =>
    (await api.list(PODS)).items.every(({ metadata }) => metadata.name !== pod),
  );
}

export async function backupSteps(api: KubeApi, operators: readonly OperatorProcess[]): Promise<void> {
  await step(
    'replicas wait for the bootstrap; records of backups expire, and outlive the EdgeStore',
    async () => {
      const stores = new EdgeStores(api, 'vault');
      const target = { volume: { claimName: 'backups' } };
      const names = async (path: string): Promise<string> =>
        (await api.list(path)).items.map(({ metadata }) => metadata.name).join();
      await stores.createNamespace();
      await api.create('/api/v1/namespaces/vault/persistentvolumeclaims', {
        metadata: { name: 'backups' },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
      });
      await stores.create('vault', {
        replicas: 1,
        bootstrap: { restore: { source: target, path: 'a.db' } },
        backup: { target, schedule: '@yearly', retention: { count: 1 } },
      });
      await until('only the pod of the bootstrap exists', 60, async () =>
        /^vault-bootstrap-\w+$/.test(await names(PODS)),
      );
      await succeed(api, 'vault-bootstrap');
      const first = await until('a backup is scheduled', 60, async () => (await names(BACKUPS)) || false);
      await api.create(BACKUPS, {
        apiVersion: 'edgestore.dev/v1alpha1',
        kind: 'EdgeStoreBackup',
        metadata: {
          name: 'vault-next',
          labels: { [SCHEDULE_LABEL]: (await stores.get('vault')).metadata.uid },
        },
        spec: { edgeStoreName: 'vault' },
      });
      for (const name of [first, 'vault-next']) await succeed(api, `${name}-backup`);
      const metric = 'edgestore_resource_backup_last_success_timestamp_seconds';
      const times = await Promise.all(operators.map((operator) => operator.metric(metric).catch(() => 0)));
      assert.ok(
        times.some((time) => time > 0),
        `${metric} is missing`,
      );
      await stores.remove('vault');
      await until('the pods are deleted', 60, async () => (await names(PODS)) === '');
      const left = await names(BACKUPS);
      assert.equal(left, 'vault-next', `the backups are: ${left}`);
    },
  );

  await step('Argo CD is told to keep all objects that have its tracking label and no owner', async () => {
    const stores = new EdgeStores(api, 'gitops');
    await stores.createNamespace();
    const backup = { target: { volume: { claimName: 'backups' } }, schedule: '@yearly' };
    await stores.create('app', { replicas: 1, backup });
    await stores.ready('app', 1);
    const paths = [
      '/api/v1/namespaces/gitops/secrets',
      '/api/v1/namespaces/gitops/configmaps',
      '/api/v1/namespaces/gitops/persistentvolumeclaims',
      BACKUPS.replace('vault', 'gitops'),
    ];
    const ownerless = async (): Promise<KubeObject['metadata'][]> =>
      (
        await Promise.all(
          paths.map((path) => api.list(`${path}?labelSelector=app.kubernetes.io/instance=app`)),
        )
      )
        .flatMap(({ items }) => items.map(({ metadata }) => metadata))
        .filter(({ ownerReferences }) => ownerReferences === undefined);
    await until('the identity, the claim and the backup are kept', 60, async () => {
      const options = (await ownerless()).map(
        ({ annotations }) =>
          (annotations as Record<string, string> | undefined)?.['argocd.argoproj.io/sync-options'],
      );
      return options.length === 3 && options.every((each) => each === 'Prune=false,Delete=false');
    });
    await stores.remove('app');
    // The unfinished backup fails now. A later step expects that the operator writes nothing.
    await until('the backup and its Job have ended', 60, async () => {
      const backups = await api.list(BACKUPS.replace('vault', 'gitops'));
      const jobs = await api.list('/apis/batch/v1/namespaces/gitops/jobs');
      const phases = backups.items.map(({ status }) => (status as { phase?: string } | undefined)?.phase);
      return !phases.includes('Running') && jobs.items.length === 0;
    });
  });
}
