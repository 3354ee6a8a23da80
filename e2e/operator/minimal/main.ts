/**
 * First steps with EdgeStore on a real cluster: helm install, kubectl apply of the minimal sample, a
 * kube-apiserver that uses it, a backup and its restore, helm test, scaling under load, and moves of the
 * primary.
 *
 *   node e2e/operator/minimal/main.ts [--name e2e] [--keep] [--only REGEXP] [--failures]
 *
 * --failures adds slow steps: the group is dissolved, and the operator or the primary that it has chosen fails.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import { createDeployment, createNodes, rolledOut, scale } from '../../kubernetes/scenario.ts';
import { startS3 } from '../../support/s3.ts';
import { hasFailed, runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { backUpDeleteRestore, checkRecovered, lastingAddress, s3Target } from '../backup/disaster.ts';
import { DrainWatch, RELEASE, SYSTEM, install, restrictedNamespace } from '../install.ts';
import { RealCluster } from '../real-cluster.ts';
import { DeployedStore } from '../store.ts';
import { Traffic } from '../traffic/traffic.ts';
import { checkPage, firstPut } from './first-put.ts';
import { changeGroup, failover, interruptedMove, plannedMoves } from './primary.ts';
import { checkPermissions } from './rights.ts';

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: 'e2e-min' },
    keep: { type: 'boolean', default: false },
    only: { type: 'string' },
    failures: { type: 'boolean', default: false },
  },
});
runOnly(values.only);
const namespace = 'shop';
const from = Date.now();
await using dir = TempDir.create('minimal');
await using cluster = await RealCluster.start(values.name, values.keep);
console.log(`cluster ready after ${((Date.now() - from) / 1000).toFixed(1)} s`);
const image = cluster.loadImage();
const store = new DeployedStore(cluster, namespace, 'minimal');

await step(
  'after helm install and kubectl apply of the minimal sample, three replicas are ready',
  async () => {
    const begin = Date.now();
    await install(cluster);
    const installed = Date.now();
    await restrictedNamespace(cluster, namespace);
    await cluster.kubectl(['apply', '-n', namespace, '-f', 'crds/samples/minimal.yaml']);
    await cluster.kubectl([
      'wait',
      'est',
      'minimal',
      '-n',
      namespace,
      '--for=condition=Ready',
      '--timeout=4m',
    ]);
    assert.equal((await store.endpoints()).length, 3);
    const { groupKind, voters } = (await store.get()).status ?? {};
    assert.deepEqual([groupKind, voters], ['Quorum', ['minimal-0', 'minimal-1', 'minimal-2']]);
    const took = (Date.now() - installed) / 1000;
    const table = await until('kubectl get shows that the EdgeStore is synced', 60, async () => {
      const text = await cluster.kubectl(['get', 'est', '-n', namespace]);
      return /minimal +3 +3 +True +Ready/.test(text) ? text : undefined;
    });
    assert.match(table, /^NAME +DESIRED +READY +SYNCED +STATUS +AGE +REASON/);
    const pods = await store.pods();
    assert.ok(
      pods.every((pod) => pod.spec.containers[0]?.image === image.name),
      `images: ${pods.map((pod) => pod.spec.containers[0]?.image).join(', ')}`,
    );
    return (
      `helm install took ${((installed - begin) / 1000).toFixed(1)} s, replicas ready after ` +
      `${took.toFixed(1)} s`
    );
  },
);

await step("the README's put works, and a client without a certificate is refused", () =>
  firstPut(store, dir),
);
await step('kubectl edgestore ui shows the group', () => checkPage(store, dir));

await step('edgestore works in the pod, and the client port uses TLS until it is turned off', async () => {
  const inPod = (...command: string[]): Promise<string> =>
    cluster.kubectl(['exec', '-n', namespace, 'minimal-0', '--', 'edgestore', ...command]);
  const members = await inPod('member', 'list');
  assert.ok(
    ['minimal-0', 'minimal-1', 'minimal-2'].every((name) => members.includes(name)),
    members,
  );
  const drained = await inPod('drain', '--flush-only');
  assert.ok(drained.includes('all other replicas hold all data'), drained);
  const domain = `${namespace}.svc.cluster.local`;
  const checked = await inPod(
    'check',
    `--endpoints=minimal-primary.${domain}:2379,minimal-1.${domain}:2379`,
    '--wait=60',
  );
  assert.ok(checked.includes('minimal-primary'), checked);
  const ca = (object: string, template: string): Promise<string> =>
    cluster.kubectl(['get', object, '-n', namespace, '-o', `go-template={{${template}}}`]);
  const published = await ca('configmap/minimal-ca-bundle', 'index .data "ca.crt"');
  const mounted = await ca('secret/minimal-client-tls', 'index .data "ca.crt" | base64decode');
  assert.equal(published.trim(), mounted.trim(), `the ConfigMap has another CA:\n${published}`);
  // The other steps connect to single replicas by address, without certificates.
  await store.patch({ tls: { client: { source: 'None', clientCertAuth: false } } });
  await until('all replicas have been updated', 180, async () => {
    const pods = await store.pods();
    return pods.length === 3 && pods.every((pod) => !JSON.stringify(pod.spec).includes('ETCDCTL_CACERT'));
  });
  await store.ready(3, 180);
  await store.waitFor('OpenToAll', 'True', 60);
});

let tenant: ControlPlane | undefined;
await step('an unmodified kube-apiserver with its controllers can use the client Service', async () => {
  // Without an election, the controllers do not exit while the store is away.
  const flags = ['--leader-elect=false'];
  const etcd = await store.clientUrl();
  const plane = await ControlPlane.create({
    dir,
    name: 'second',
    etcd,
    // Nor do they take the nodes for lost, however slow the machine is.
    controllerFlags: [...flags, '--node-monitor-grace-period=1h'],
    schedulerFlags: flags,
  });
  tenant = plane;
  const readySeconds = await plane.start(180);
  await createNodes(plane.api, 2);
  await createDeployment(plane.api, 'tenant', 'web', 20);
  const rolledSeconds = await rolledOut(plane.api, 'tenant', 'web', 20, 180);
  const ended = plane.ended();
  assert.equal(ended.length, 0, ended.join('\n'));
  const everywhere = await store.converged('/registry/pods/', 60);
  assert.equal(everywhere.size, 20, `the store has ${everywhere.size} pods; expected: 20`);
  return (
    `apiserver ready after ${readySeconds.toFixed(1)} s, ` +
    `20 pods ready after ${rolledSeconds.toFixed(1)} s, all replicas equal`
  );
});

await step('the EdgeStore is backed up to S3, deleted and restored under this control plane', async () => {
  assert.ok(tenant !== undefined, 'there is no control plane');
  await using s3 = await startS3(dir, cluster.settings.net?.hostAddress);
  await store.patch({ backup: { target: await s3Target(store, s3) } });
  const { hostname } = new URL(await store.clientUrl());
  await backUpDeleteRestore(store, tenant, () =>
    until('the address of the deleted Service is free', 60, () => lastingAddress(store, hostname)),
  );
  const everywhere = await store.converged('/registry/pods/', 60);
  assert.equal(everywhere.size, 20, `the store has ${everywhere.size} pods; expected: 20`);
});

await step('helm test passes', async () => {
  const text = await cluster.helm(['test', RELEASE, '-n', SYSTEM, '--timeout', '4m']);
  assert.match(text, /Succeeded/);
});

await step(
  'kubectl edgestore status shows what the user may see, and names missing permissions',
  async () => {
    // The status may still have the lags from the start of the restored replicas.
    await store.waitFor('Synced', 'True', 60);
    return checkPermissions(cluster, store);
  },
);

await step('scaling 3 → 2 → 3 under load drains the replica, and no write or event is lost', async () => {
  const traffic = new Traffic(store, { writers: 2, pauseMs: 15, roaming: 3 });
  const drains = new DrainWatch(store);
  await sleep(3_000);
  await store.scale(2);
  await store.ready(2, 180);
  await until(
    'the volume of minimal-2 is deleted',
    60,
    async () =>
      !(await cluster.kubectl(['get', 'pvc', '-n', namespace, '-o', 'name'])).includes('data-minimal-2'),
  );
  await sleep(2_000);
  await store.scale(3);
  const after = await store.ready(3, 180);
  await sleep(3_000);
  await drains.stop();
  const text = await traffic.finish();
  assert.equal(drains.problems.length, 0, drains.problems.join('\n'));
  assert.ok(
    [...drains.seen].every((pod) => pod === 'minimal-2'),
    `drained were ${[...drains.seen].join(', ')}; expected: only minimal-2`,
  );
  const members = after.status?.replicaStatus?.map(({ slot }) => slot).join(',');
  assert.equal(members, '0,1,2', `the slots are ${members}; expected: 0,1,2`);
  const events = await store.events();
  const story = ['DrainStarted', 'ReplicaRemoved', 'ScaledIn', 'VolumeDeleted', 'ScalingOut'];
  const missing = story.filter((reason) => !events.some((event) => event.startsWith(`${reason}:`)));
  assert.equal(missing.length, 0, `missing Events: ${missing.join(', ')}. Found:\n${events.join('\n')}`);
  return text;
});

// Only now, because its connections and watches wait a while before they try again.
await step('the control plane continues with the restored objects, without a restart', async () => {
  assert.ok(tenant !== undefined, 'there is no control plane');
  const plane = tenant;
  await checkRecovered(plane);
  await until('the Deployment can be scaled', 120, () =>
    scale(plane.api, 'tenant', 'web', 22).then(() => true),
  );
  await rolledOut(plane.api, 'tenant', 'web', 22, 240);
});
await tenant?.stop();

await step(
  'in the group, a counter, locks and watches stay exact during an upgrade, scaling and an eviction',
  () => plannedMoves(store, cluster.loadImage('e2e-next').name, dir.join('held')),
);

if (values.failures) {
  await step('a counter at the primary stays exact while the group is dissolved', () =>
    changeGroup(store, null),
  );
  await step(
    'at the primary, a counter and locks stay exact during an upgrade, scaling and an eviction',
    () => plannedMoves(store, cluster.loadImage('e2e-last').name, dir.join('held-alone')),
  );
  await step('a restart of the operator does not break a move of the primary', () => interruptedMove(store));
  await step('a primary that hangs is replaced, and loses its clients when it returns', () =>
    failover(store),
  );
}

await step('kubectl delete removes the pods, and by default keeps the volumes', async () => {
  await cluster.kubectl(['delete', 'edgestore', 'minimal', '-n', namespace, '--timeout=120s']);
  await until('all pods are deleted', 120, async () => (await store.pods()).length === 0);
  const claims = (await cluster.kubectl(['get', 'pvc', '-n', namespace, '-o', 'name']))
    .trim()
    .split('\n').length;
  assert.equal(claims, 3, `there are ${claims} claims; expected: 3`);
});

if (hasFailed()) await cluster.diagnose(namespace);
await cluster[Symbol.asyncDispose]();
process.exit();
