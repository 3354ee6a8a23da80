/**
 * Two cells, each with its own nodes, controller manager and scheduler. The link between them is cut for
 * longer than it takes to evict pods from unreachable nodes, and pods are deleted on each side. While the
 * link is cut, each side must always have at least as many pods as specified. Afterwards there must be
 * exactly as many. Pods that tolerate unreachable nodes must survive.
 *
 *   node e2e/kubernetes/partition/main.ts [--group-size 1]
 *
 * The controllers are real and run with short timeouts. KWOK simulates nodes and pods.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { EVICTION_ARG } from '../../../datastore/cli/site/programs.ts';
import { check, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { secondsUntil, until } from '../../support/until.ts';
import { Audit } from '../audit.ts';
import { Cells, type Cell } from '../cells.ts';
import { Informer, listableResources } from '../informer.ts';
import type { KubeObject } from '../kube-api.ts';
import { cellNode, kwokCellConfig } from '../kwok.ts';
import {
  createWorkloads,
  deployments,
  editWorkloads,
  hasNewImage,
  isLive,
  isReady,
  ownedBy,
  pods,
  podsOf,
  setsOf,
  settled,
} from './workloads.ts';

const NODES_PER_CELL = 2;
const NODE_LEASE_S = 8;
/** The workloads count as settled when they have not changed for this time. */
const RESTS_MS = 5_000;
const elections = [
  '--leader-elect-lease-duration=6s',
  '--leader-elect-renew-deadline=4s',
  '--leader-elect-retry-period=1s',
];

const { values } = parseArgs({ options: { 'group-size': { type: 'string', default: '1' } } });

await using dir = TempDir.create('partition');
const audits = new Map(['a', 'b'].map((cell) => [cell, new Audit(dir.join(`audit-${cell}.log`))]));
await using cells = await Cells.start({
  dir,
  groupSize: Number(values['group-size']),
  plane: (cell) => ({
    restart: true,
    apiserverFlags: audits.get(cell)!.flags,
    kwok: kwokCellConfig(cell, NODE_LEASE_S),
    // Pods of unreachable nodes are evicted after 10 s, all at once, even if half of the nodes are affected.
    controllerFlags: [
      ...elections,
      '--node-monitor-period=1s',
      '--node-monitor-grace-period=10s',
      '--node-eviction-rate=10',
      `--${EVICTION_ARG}`,
    ],
    schedulerFlags: elections,
  }),
});
const nodes = async (cell: Cell): Promise<KubeObject[]> => (await cell.api.list('/api/v1/nodes')).items;
const both = async (done: (cell: Cell) => Promise<boolean>): Promise<boolean> =>
  (await Promise.all(cells.cells.map(done))).every(Boolean);
const names = (list: readonly KubeObject[]): string[] => list.map(({ metadata }) => metadata.name).sort();
const uids = (list: readonly KubeObject[]): string =>
  list
    .map(({ metadata }) => metadata.uid)
    .sort()
    .join(' ');

for (const cell of cells.cells)
  for (let i = 0; i < NODES_PER_CELL; i++) await cell.api.create('/api/v1/nodes', cellNode(cell.name, i));
await until('all nodes are ready on both sides', 90, () =>
  both(async (cell) => (await nodes(cell)).filter(isReady).length === 2 * NODES_PER_CELL),
);
await createWorkloads(cells.a.api);
await until('all workloads are ready on both sides', 90, () => both((cell) => settled(cell.api, 'before')));
const edgePods = await podsOf(cells.a.api, 'edge');
const informers: Informer[] = [];
for (const cell of cells.cells)
  for (const path of await listableResources(cell.api)) informers.push(new Informer(cell.api, path));
for (const informer of informers) informer.run();

cells.isolate('a');
console.log('cut the link');
const before = names(await podsOf(cells.a.api, 'web'));
/** Each side deletes two pods, one of which is the same. */
const killed = { a: before.slice(0, 2), b: before.slice(1) };
await step('each side replaces the pods that were deleted there', async () => {
  await Promise.all(
    cells.cells.map(async (cell) => {
      for (const name of killed[cell.name as 'a' | 'b']) await cell.api.remove(`${pods}/${name}`);
    }),
  );
  await until('each side has three running pods', 90, () =>
    both(async (cell) => (await podsOf(cell.api, 'web')).filter(isLive).length >= 3),
  );
});

/**
 * Starts to count the running pods of a workload. The returned function stops it and returns the lowest
 * number that each side has seen.
 */
function watchFewest(app: string): () => Promise<Map<Cell, number>> {
  const fewest = new Map<Cell, number>(cells.cells.map((cell) => [cell, Infinity]));
  const watching = new AbortController();
  const watched = (async (): Promise<void> => {
    while (!watching.signal.aborted) {
      for (const cell of cells.cells)
        fewest.set(cell, Math.min(fewest.get(cell)!, (await podsOf(cell.api, app)).filter(isLive).length));
      await sleep(200);
    }
  })();
  // The returned function throws this error later. Until then, it must not end the process.
  watched.catch(() => undefined);
  return async () => {
    watching.abort();
    await watched;
    return fewest;
  };
}
const tooFew = (fewest: ReadonlyMap<Cell, number>): string[] =>
  [...fewest]
    .filter(([, count]) => count < 3)
    .map(([cell, count]) => `cell ${cell.name} had only ${count} pods; expected: at least 3`);

const fewestWeb = watchFewest('web');
const other = (cell: Cell): string => (cell === cells.a ? 'b' : 'a');
await check('each side evicts pods from the unreachable nodes, except those that tolerate it', async () => {
  await until('the nodes of the other side are not ready', 90, () =>
    both(async (cell) => {
      const list = await nodes(cell);
      return list.every((node) => isReady(node) !== node.metadata.name.startsWith(`node-${other(cell)}`));
    }),
  );
  await until('pods without the toleration are evicted', 90, async () =>
    (await podsOf(cells.a.api, 'evicted')).some((pod) => !isLive(pod)),
  );
  const ending = (await podsOf(cells.a.api, 'edge')).filter((pod) => !isLive(pod));
  return ending.map((pod) => `${pod.metadata.name} was evicted in spite of its toleration`);
});
await check('while the link is cut, each side always has enough pods', async () => tooFew(await fewestWeb()));
const editing = editWorkloads(cells.a.api, cells.b.api);
await step('while the link is cut, each side can edit, roll out and replace workloads', () =>
  editing.then(() => undefined),
);
// If that has failed, the suite ends here: the other checks depend on it.
const [{ set: setA, setPods: podsA, statefulPod: idA }, { set: setB, setPods: podsB, statefulPod: idB }] =
  await editing;
await step('while the link is cut, each side has its own pod of a StatefulSet', () => {
  assert.equal(idA.metadata.name, idB.metadata.name);
  assert.notEqual(idA.metadata.uid, idB.metadata.uid);
});
const fewestRolled = watchFewest('rolled');
const seen = await Promise.all(
  cells.cells.map(async (cell) => (await podsOf(cell.api, 'web')).filter(isLive).length),
);

cells.heal();
console.log(`healed the link; ${seen.join(' and ')} of 3 pods`);
await step('after healing, both sides have the same pods, exactly as many as specified', async () => {
  // The workloads can look settled too early: two leaders work until one of them learns that it lost the
  // election.
  let since = Date.now();
  let last = '';
  const seconds = await secondsUntil(
    'all workloads are settled and do not change any more',
    120,
    async () => {
      const now = await Promise.all(cells.cells.map(async (cell) => uids((await cell.api.list(pods)).items)));
      const rests =
        now[0] === now[1] && now[0] === last && (await both((cell) => settled(cell.api, 'after')));
      if (!rests) since = Date.now();
      last = now[0]!;
      return Date.now() - since > RESTS_MS;
    },
  );
  return `settled after ${(seconds - RESTS_MS / 1_000).toFixed(1)} s`;
});
await check(
  'a Deployment has the new image of one side, and the replicas and label of the other',
  async () => {
    const { metadata, spec } = (await cells.b.api.get(`${deployments}/edited`)) as KubeObject & {
      spec: { replicas: number; template: { spec: { containers: { image: string }[] } } };
    };
    const images = new Set(
      (await podsOf(cells.b.api, 'edited')).map(
        (pod) => (pod['spec'] as { containers: { image: string }[] }).containers[0]!.image,
      ),
    );
    const found = [
      spec.replicas,
      spec.template.spec.containers[0]!.image,
      (metadata['labels'] as Record<string, string> | undefined)?.['from'],
      ...images,
    ].join();
    return found === '4,example.test/c:2,b,example.test/c:2' ? [] : [`found ${found}`];
  },
);
await check(
  'one of two ReplicaSets with the same name remains, and adopts the pods of the other',
  async () => {
    const fewest = await fewestRolled();
    if (setA.metadata.name !== setB.metadata.name || setA.metadata.uid === setB.metadata.uid)
      return ['the two sides have not created different ReplicaSets with the same name'];
    const now = await podsOf(cells.b.api, 'rolled');
    const gone = (from: readonly KubeObject[]): string[] =>
      names(from.filter((pod) => !now.some(({ metadata }) => metadata.uid === pod.metadata.uid)));
    console.log(
      `deleted ${gone(podsA).length} of ${podsA.length} pods of the remaining ReplicaSet and ` +
        `${gone(podsB).length} of ${podsB.length} of the other; ` +
        `fewest pods: ${[...fewest].map(([cell, count]) => `${cell.name} ${count}`).join(', ')}`,
    );
    const problems: string[] = [];
    if ((await setsOf(cells.b.api, 'rolled')).find(hasNewImage)?.metadata.uid !== setA.metadata.uid)
      problems.push('the remaining ReplicaSet is not that of the lowest slot');
    const others = now.length - ownedBy(setA, now).length;
    if (now.length !== 3 || others > 0)
      problems.push(
        `${now.length} pods, ${others} of them without the remaining ReplicaSet: ${names(now).join(' ')}`,
      );
    // The pods of both are now surplus in equal measure, so the controller may keep any three.
    for (const name of gone([...podsA, ...podsB])) {
      const deleters = [...audits.values()].flatMap((audit) => audit.deleters(name));
      if (!deleters.includes('replicaset-controller') || deleters.includes('generic-garbage-collector'))
        problems.push(`${name} was deleted by ${deleters.join(' and ') || 'no controller'}`);
    }
    problems.push(...tooFew(fewest));
    if (problems.length > 0) {
      console.log(
        `ReplicaSet ${setA.metadata.uid} had ${names(podsA).join(' ')}, and ReplicaSet ` +
          `${setB.metadata.uid} had ${names(podsB).join(' ')}; the audit logs:`,
      );
      for (const [cell, audit] of audits)
        for (const line of audit.lines('rolled')) console.log(`${cell}: ${line}`);
    }
    return problems;
  },
);
await check('one of two pods with the same name remains, the same on both sides', async () => {
  const found = await Promise.all(cells.cells.map(async (cell) => uids(await podsOf(cell.api, 'ids'))));
  return found[0] === idA.metadata.uid && found[1] === found[0]
    ? []
    : [`the sides have ${found.join(' and ')}; expected: ${idA.metadata.uid}`];
});
await check('pods that tolerate unreachable nodes have survived', async () => {
  const now = await podsOf(cells.b.api, 'edge');
  return uids(now) === uids(edgePods)
    ? []
    : [`${names(edgePods).join(' ')} were replaced by ${names(now).join(' ')}`];
});
await step('all nodes are ready and have no taints', async () => {
  await until('all nodes are ready and have no taints', 60, () =>
    both(async (cell) =>
      (await nodes(cell)).every(
        (node) => isReady(node) && ((node['spec'] as { taints?: unknown[] }).taints ?? []).length === 0,
      ),
    ),
  );
});
await check('there is one leading controller manager and one leading scheduler', async () => {
  const holders = new Map<string, string[]>();
  for (const lease of ['kube-controller-manager', 'kube-scheduler']) {
    await until(`both sides see the same holder of the lease ${lease}`, 60, async () => {
      const found = await Promise.all(
        cells.cells.map(
          async (cell) =>
            (
              (await cell.api.get(`/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${lease}`)) as {
                spec: { holderIdentity: string };
              }
            ).spec.holderIdentity,
        ),
      );
      holders.set(lease, found);
      return new Set(found).size === 1;
    });
  }
  const restarts = cells.cells.map((cell) =>
    [...cell.plane.restarts.values()].reduce((sum, count) => sum + count, 0),
  );
  console.log(`restarts after lost elections: ${restarts.join(' in a, ')} in b`);
  return cells.cells.flatMap((cell) => cell.plane.ended());
});
await check('every informer equals a new list', () => Informer.compareAll(informers, 60));
await Promise.all(informers.map((informer) => informer.stop()));
