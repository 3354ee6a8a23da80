/**
 * Tests the image and hack/cluster without the operator. The image must be reproducible and small, and run
 * without root and with a read-only file system. The pods of a StatefulSet must find each other and survive
 * SIGKILL under load. Neither they nor a killed cluster may leave anything on the host.
 *
 *   node e2e/operator/cluster/main.ts [--name e2e] [--keep] [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { down, up } from '../../../hack/cluster/lifecycle.ts';
import { edgestoreImage, versionOf } from '../../../hack/image/main.ts';
import { hasFailed, runOnly, step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import { hostNetwork, remainsOf } from '../host-state.ts';
import { ROOT, RealCluster } from '../real-cluster.ts';
import { DeployedStore, isReady } from '../store.ts';
import { Traffic } from '../traffic/traffic.ts';
import { manifestsWithoutOperator } from './stateful-set.ts';

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: 'e2e-base' },
    keep: { type: 'boolean', default: false },
    only: { type: 'string' },
  },
});
runOnly(values.only);
const network = hostNetwork();
const from = Date.now();
let cluster = await RealCluster.start(values.name, values.keep);
const { folder } = cluster.settings;
let number = cluster.settings.net?.number ?? 0;
console.log(`cluster ready after ${((Date.now() - from) / 1000).toFixed(1)} s`);
const namespace = 'default';
const store = new DeployedStore(cluster, namespace, 'es');
const ready = (count: number, timeoutSeconds: number): Promise<true> =>
  until(`exactly ${count} pods exist and are ready`, timeoutSeconds, async () => {
    const pods = await store.pods();
    return pods.length === count && pods.every(isReady) ? true : undefined;
  });
const image = cluster.loadImage();

try {
  await step('`up` does not change a running cluster', async () => {
    const pid = readFileSync(join(folder, 'supervisor.pid'), 'utf8');
    await up(values.name, 'full', 'etcd', console.log);
    assert.equal(readFileSync(join(folder, 'supervisor.pid'), 'utf8'), pid, 'the cluster was started again');
    assert.equal(
      hostNetwork(),
      network,
      `the network settings of the host have changed from ${network} to ${hostNetwork()}`,
    );
  });

  await step('two builds of the image have the same digest, and its size is below 200 MB', () => {
    const again = edgestoreImage(ROOT, image.name, versionOf(ROOT));
    assert.equal(again.digest, image.digest, `the digests are ${image.digest} and ${again.digest}`);
    assert.ok(image.unpackedBytes < 200e6, `the size is ${image.unpackedBytes} bytes`);
    return Promise.resolve(
      `${image.digest}, ${(image.archiveBytes / 1e6).toFixed(1)} MB compressed, ` +
        `${(image.unpackedBytes / 1e6).toFixed(1)} MB unpacked`,
    );
  });

  await step(
    'three pods of a StatefulSet with restricted security settings find each other by DNS',
    async () => {
      await cluster.kubectl([
        'label',
        'namespace',
        namespace,
        '--overwrite',
        'pod-security.kubernetes.io/enforce=restricted',
      ]);
      await cluster.apply(...manifestsWithoutOperator(store.name, namespace, 3, image.name));
      await ready(3, 180);
      const status = await cluster.kubectl([
        'exec',
        '-n',
        namespace,
        `${store.name}-1`,
        '--',
        'edgestore',
        'status',
        '--endpoints',
        'localhost:2379',
      ]);
      assert.match(status, /2\/2/, `the replica is not connected to both others:\n${status}`);
    },
  );

  await step(
    'if one pod, then all pods are deleted under load, no acknowledged write and no event is lost',
    async () => {
      const traffic = new Traffic(store, { writers: 2, pauseMs: 10, roaming: 2 });
      await sleep(3_000);
      await cluster.kubectl(['delete', 'pod', '-n', namespace, `${store.name}-1`]);
      await ready(3, 120);
      await sleep(2_000);
      await cluster.kubectl([
        'delete',
        'pod',
        '-n',
        namespace,
        ...[0, 1, 2].map((i) => `${store.name}-${i}`),
        '--grace-period=0',
        '--force',
      ]);
      await ready(3, 180);
      await sleep(2_000);
      return traffic.finish();
    },
  );

  await step(
    'volumes are created with the group of the pod, can be expanded, and are deleted with their claims',
    async () => {
      const id = await cluster.kubectl([
        'exec',
        '-n',
        namespace,
        `${store.name}-0`,
        '--',
        'node',
        '-p',
        '(({mode,gid})=>(mode & 0o7777).toString(8)+" "+gid)(fs.statSync("/var/lib/edgestore"))',
      ]);
      assert.match(id.trim(), /^2?7?\d7\d 65532/, `the volume has mode and group ${id}`);
      await cluster.kubectl([
        'patch',
        'pvc',
        `data-${store.name}-0`,
        '-n',
        namespace,
        '-p',
        '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}',
      ]);
      await until(
        'the claim has 2Gi',
        60,
        async () =>
          (await cluster.kubectl([
            'get',
            'pvc',
            `data-${store.name}-0`,
            '-n',
            namespace,
            '-o',
            'jsonpath={.status.capacity.storage}',
          ])) === '2Gi',
      );
      await cluster.kubectl([
        'delete',
        'statefulset,service',
        '--all',
        '-n',
        namespace,
        '--cascade=foreground',
      ]);
      await cluster.kubectl(['delete', 'pvc', '--all', '-n', namespace]);
      await until(
        'all volumes are deleted',
        60,
        async () => (await cluster.kubectl(['get', 'pv', '-o', 'name'])).trim() === '',
      );
    },
  );

  await step(
    'after the supervisor is killed nothing keeps running; `up` starts a new cluster, and `down` ' +
      'removes everything',
    async () => {
      const { pid } = JSON.parse(readFileSync(join(folder, 'supervisor.pid'), 'utf8')) as { pid: number };
      process.kill(pid, 'SIGKILL');
      await until(
        'no process, device or mount remains',
        30,
        async () =>
          (await remainsOf(number, folder)).filter((line) => line !== folder && !line.startsWith('/sys/'))
            .length === 0,
      );
      cluster.api.close();
      cluster = await RealCluster.start(values.name, true);
      number = cluster.settings.net?.number ?? 0;
      await cluster.kubectl(['get', 'nodes']);
      await down(values.name);
      const left = await remainsOf(number, folder);
      assert.equal(left.length, 0, `left after the removal of the cluster:\n${left.join('\n')}`);
      assert.equal(
        hostNetwork(),
        network,
        `the network settings of the host have changed from ${network} to ${hostNetwork()}`,
      );
    },
  );
} finally {
  if (hasFailed()) await cluster.diagnose(namespace);
  cluster.api.close();
  if (!values.keep) await down(values.name);
}
process.exit();
