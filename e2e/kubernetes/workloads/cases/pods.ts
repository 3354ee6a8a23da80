/** What each site decides about the pods of the other must not end them when the link is back. */
import { SITES, imageOf, isDeleting, readyAddresses } from '../objects.ts';
import type { Scene, Schedule } from '../scene.ts';
import { Workload, image } from '../workloads.ts';

const hasNewPod = (scene: Scene, site: 'a' | 'b', app: string, tag: string): boolean =>
  scene.pods(site, app).some((pod) => imageOf(pod) === image(tag));

export const scaleDown: Schedule = {
  name: 'scale-down',
  description: 'both sites scale from 6 to 3, and 3 pods run at every moment',
  async run(scene) {
    const both = await Workload.create(scene, 'Deployment', 'both', { replicas: 6 });
    const one = await Workload.create(scene, 'Deployment', 'only-a', { replicas: 4 });
    await scene.separate();
    for (const site of SITES) await both.scale(site, 3);
    await one.scale('a', 2);
    await scene.until('each site has deleted three pods', () =>
      SITES.every((site) => scene.pods(site, 'both').filter((pod) => !isDeleting(pod)).length === 3),
    );
    await scene.heal();
  },
};

export const untouched: Schedule = {
  name: 'untouched',
  description: 'a Deployment that nobody touches keeps its pods and its local endpoints',
  async run(scene) {
    for (const site of SITES)
      await Workload.create(scene, 'Deployment', `at-${site}`, { replicas: 2, pinned: site });
    await Workload.create(scene, 'Deployment', 'spread', { replicas: 4 });
    const endpoints = (site: 'a' | 'b'): number =>
      scene.sites.views[site].list('EndpointSlice', scene.namespace).flatMap(readyAddresses).length;
    await scene.until('all pods are endpoints', () => SITES.every((site) => endpoints(site) === 8), 90);
    await scene.separate();
    const before = scene.running();
    await scene.until("each site has dropped the other's endpoints", () =>
      SITES.every((site) => endpoints(site) === 4),
    );
    await scene.heal();
    for (const { pod, ending } of before)
      scene.expect(ending === undefined, pod.metadata.name, 'the pod runs on');
    await scene.eventually(
      () => SITES.every((site) => endpoints(site) === 8),
      '',
      'all pods are endpoints again',
    );
  },
};

export const tolerations: Schedule = {
  name: 'tolerations',
  description: 'healthy pods run on although the other site has evicted them',
  async run(scene) {
    await Workload.create(scene, 'Deployment', 'pinned', { replicas: 2, pinned: 'b', tolerationSeconds: 1 });
    await Workload.create(scene, 'Deployment', 'spread', { replicas: 4, tolerationSeconds: 1 });
    await scene.separate();
    const pinned = scene.running('pinned');
    // A replacement may have gone to the second node of b before that was lost, and be evicted, too.
    await scene.until('a has evicted the pinned pods', () => {
      const evicted = scene.pods('a', 'pinned').filter(isDeleting);
      return pinned.every(({ pod }) => evicted.some(({ metadata }) => metadata.uid === pod.metadata.uid));
    });
    await scene.until("each site has replaced the other's pods", () => scene.running('spread').length === 8);
    await scene.heal();
    for (const { pod, ending } of pinned)
      scene.expect(ending === undefined, pod.metadata.name, 'the pod runs on');
  },
};

export const daemonSet: Schedule = {
  name: 'daemon-set',
  description: 'a DaemonSet that was updated at a is updated one pod at a time at b',
  async run(scene) {
    const agent = await Workload.create(scene, 'DaemonSet', 'agent');
    const network = await Workload.create(scene, 'DaemonSet', 'network', { graceSeconds: 0, isSlow: true });
    await scene.separate();
    await network.rollOut('a', '2');
    await agent.rollOut('a', '2');
    await scene.until('a has begun the update', () => scene.pods('a', 'agent').some(isDeleting));
    await scene.heal();
  },
};

export const rollouts: Schedule = {
  name: 'rollouts',
  description: 'rollouts at both sites leave as many pods as the strategy demands',
  async run(scene) {
    const different = await Workload.create(scene, 'Deployment', 'different', { replicas: 4 });
    const same = await Workload.create(scene, 'Deployment', 'same', { replicas: 4 });
    const pinned = await Workload.create(scene, 'Deployment', 'pinned', { replicas: 4, pinned: 'b' });
    await scene.separate();
    for (const site of SITES) {
      await different.rollOut(site, `from-${site}`);
      await same.rollOut(site, '2');
    }
    await pinned.rollOut('a', '2');
    await scene.until(
      'the rollouts have got as far as they can',
      () =>
        scene.running('different').length === 8 &&
        scene.running('same').length === 8 &&
        hasNewPod(scene, 'a', 'pinned', '2'),
    );
    await scene.heal();
  },
};
