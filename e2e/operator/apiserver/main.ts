/**
 * The operator with a real apiserver and real controllers. KWOK simulates nodes and pods, and one process
 * simulates all replicas. Tests with real replicas run on a real cluster.
 *
 *   node e2e/operator/apiserver/main.ts [--only REGEXP] [--edgestores 200] [--replicas 1]
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ownNamespaceRules, resourceRules } from '../../../operator/rbac.ts';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import { kwokConfig } from '../../kubernetes/kwok.ts';
import { createNodes } from '../../kubernetes/scenario.ts';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { hasFailed, runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { foreignCrds } from '../../tools/crds.ts';
import { isWrite, requestsOf, writePolicy } from './audit.ts';
import { backupSteps, installBackupCrd } from './backup-steps.ts';
import { crdSteps } from './crd-steps.ts';
import { EdgeStores } from './edge-stores.ts';
import { kubeconfigSteps } from './kubeconfig-steps.ts';
import { lifecycleSteps, manyStores } from './lifecycle-steps.ts';
import { ACCOUNT, OperatorProcess, createAccount } from './operator-process.ts';
import { SimulatedReplicas } from './replicas.ts';
import { SimulatedVolumes } from './volumes.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    edgestores: { type: 'string', default: '200' },
    replicas: { type: 'string', default: '1' },
  },
});
runOnly(values.only);
const storeCount = Number(values.edgestores);
const replicasEach = Number(values.replicas);
const POLL_SECONDS = 5;

await using dir = TempDir.create('operator');
await kubeconfigSteps(dir);
await using backend = await edgestoreCluster({ dir });
await backend.start();
writePolicy(dir.join('audit-policy.json'));
const auditLog = dir.join('audit.log');
// The port of the replicas is fixed, so they need their own loopback address.
const address = `127.${64 + (process.pid % 64)}.${(process.pid >> 6) % 250}.1`;
await using _replicas = await SimulatedReplicas.start(address);
await using plane = await ControlPlane.create({
  dir,
  name: 'plane',
  etcd: backend.members[0]?.endpoint ?? '',
  kwok: kwokConfig(address),
  apiserverFlags: [
    // Requires the permission for edgestores/finalizers, because ownerReferences block deletion.
    '--enable-admission-plugins=OwnerReferencesPermissionEnforcement',
    `--audit-policy-file=${dir.join('audit-policy.json')}`,
    `--audit-log-path=${auditLog}`,
    '--audit-log-mode=blocking',
  ],
});
await plane.start();
const { api } = plane;
await createNodes(api, Math.ceil((storeCount * replicasEach) / 100) + 2);
await createAccount(api);
await using _volumes = new SimulatedVolumes(api);

await installBackupCrd(api);
await crdSteps(api);

// With the CRDs of other projects, server-side apply refuses objects that do not match them.
for (const crd of foreignCrds())
  await api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', crd);

const flags = ['--look-interval', String(POLL_SECONDS)];
await using first = await OperatorProcess.start(api, dir, 'first', flags);
await until('an operator leads', 60, () => first.leads);
await using second = await OperatorProcess.start(api, dir, 'second', flags);
await until('the second operator serves its metrics', 120, () =>
  second.metric('leader_election_master_status').then(
    () => true,
    () => false,
  ),
);
const shop = new EdgeStores(api, 'shop');
await shop.createNamespace();
await lifecycleSteps(shop, first, second);
await backupSteps(api, [first, second]);

await step('the operator writes nothing while nothing changes', async () => {
  await shop.remove('taken');
  await shop.remove('minimal');
  await shop.ready('full', 2);
  await sleep(5_000);
  const before = requestsOf(auditLog, ACCOUNT).filter(isWrite);
  await sleep(POLL_SECONDS * 4_000);
  const writes = requestsOf(auditLog, ACCOUNT)
    .filter(isWrite)
    .slice(before.length)
    .filter(({ resource }) => resource !== 'leases');
  assert.equal(writes.length, 0, `unexpected writes: ${JSON.stringify(writes)}`);
  return `${POLL_SECONDS * 4} s with 2 EdgeStores`;
});

await step('the operator uses all of its permissions, and needs no others', () => {
  const requests = requestsOf(auditLog, ACCOUNT);
  const refused = requests.filter(({ forbidden }) => forbidden);
  assert.equal(refused.length, 0, `refused requests: ${JSON.stringify(refused.slice(0, 3))}`);
  const used = new Set(
    requests.flatMap(({ apiGroup, resource, verb, code }) => [
      `${apiGroup}/${resource} ${verb}`,
      ...(verb === 'patch' && code === 201 ? [`${apiGroup}/${resource} create`] : []),
    ]),
  );
  const granted = [...resourceRules, ...ownNamespaceRules].flatMap(({ apiGroups, resources, verbs }) =>
    apiGroups.flatMap((group) =>
      resources.flatMap((resource) => verbs.map((verb) => `${group}/${resource} ${verb}`)),
    ),
  );
  // An admission plugin checks this permission without a request. It would have refused the steps above.
  const checkedOnly = new Set(['edgestore.dev/edgestores/finalizers update']);
  const unused = granted.filter((permission) => !used.has(permission) && !checkedOnly.has(permission));
  assert.equal(unused.length, 0, `granted but never used: ${unused.join(', ')}`);
  const foreign = [...used].filter((permission) => !granted.includes(permission));
  assert.equal(foreign.length, 0, `used but not granted by the operator's own roles: ${foreign.join(', ')}`);
  return Promise.resolve(`${requests.length} requests, ${used.size} permissions`);
});

await step(`one operator handles ${storeCount} EdgeStores with ${replicasEach} replicas each`, () =>
  manyStores(new EdgeStores(api, 'many'), second, storeCount, replicasEach),
);

for (const problem of plane.ended()) console.log(problem);
if (hasFailed()) console.log(readFileSync(second.program.logFile, 'utf8').split('\n').slice(-40).join('\n'));
