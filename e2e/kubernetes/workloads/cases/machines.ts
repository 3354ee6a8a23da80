/** The pods of a machine that has really died are replaced as soon as Kubernetes' timers allow. */
import { nodesOf, otherSite, type SiteName } from '../objects.ts';
import type { Scene, Schedule } from '../scene.ts';
import { ELECTION_SECONDS, NODE_GRACE_SECONDS } from '../shipped.ts';
import { Workload } from '../workloads.ts';

const TOLERATION_SECONDS = 1;
/** For a controller manager that has just been elected to fill its caches, and for pods to start. */
const WORK_SECONDS = 15;

async function expectReplaced(scene: Scene, replicas: number, timersSeconds: number): Promise<void> {
  scene.expect(scene.running('web').length < replicas, 'web', 'pods have died');
  const limit = timersSeconds + NODE_GRACE_SECONDS + TOLERATION_SECONDS + WORK_SECONDS;
  const seconds = await scene.until(
    'the pods are replaced',
    () => scene.running('web').length >= replicas,
    limit,
  );
  scene.remarks.push(`replaced after ${seconds.toFixed(1)} s`);
}

export const deadMachine = (site: SiteName): Schedule => ({
  name: `dead-machine-${site}`,
  description: `${otherSite(site)} replaces the pods of ${site}, which has lost power and comes back later`,
  alone: true,
  async run(scene) {
    await Workload.create(scene, 'Deployment', 'web', { replicas: 4, tolerationSeconds: TOLERATION_SECONDS });
    await scene.reachGoals();
    await scene.sites.killMachine(site);
    await expectReplaced(scene, 4, ELECTION_SECONDS);
    await scene.heal();
  },
});

export const deadNode: Schedule = {
  name: 'dead-node',
  description: 'the pods of a node that dies at each site are replaced while the sites are connected',
  alone: true,
  async run(scene) {
    await Workload.create(scene, 'Deployment', 'web', { replicas: 8, tolerationSeconds: TOLERATION_SECONDS });
    await scene.reachGoals();
    for (const site of ['a', 'b'] as const) scene.sites.killNode(nodesOf(site)[0]!);
    await expectReplaced(scene, 8, 0);
    await scene.heal();
  },
};

export const deadNodeInPartition: Schedule = {
  name: 'dead-node-in-partition',
  description: 'a site that is cut off replaces the pods of its own dead node',
  alone: true,
  async run(scene) {
    await Workload.create(scene, 'Deployment', 'web', {
      replicas: 4,
      pinned: 'b',
      tolerationSeconds: TOLERATION_SECONDS,
    });
    await scene.separate();
    scene.sites.killNode(scene.running('web')[0]!.node);
    await expectReplaced(scene, 4, 0);
    await scene.heal();
  },
};
