/** What people do during a partition and just after it. */
import { shell } from '../cures.ts';
import { SITES, imageOf, isDeleting, pathOf } from '../objects.ts';
import type { Schedule } from '../scene.ts';
import { Workload, image, useClaim } from '../workloads.ts';

export const sameManifests: Schedule = {
  name: 'same-manifests',
  description: 'both sites apply the same manifests, and the updated pods run on',
  async run(scene) {
    const options = { replicas: 4, pinned: 'b', isSlow: true } as const;
    const updated = await Workload.create(scene, 'Deployment', 'updated', options);
    scene.checks.createdTwice.add('new');
    await scene.separate();
    for (const at of SITES) {
      await updated.rollOut(at, '2');
      await Workload.create(scene, 'Deployment', 'new', { ...options, at });
    }
    await scene.until(
      'b has applied them',
      () =>
        scene.running().length === 8 &&
        scene.running('updated').every(({ pod }) => imageOf(pod) === image('2')),
    );
    const before = scene.running();
    const starts = (): number => scene.sites.containers.ever(scene.namespace).length;
    const startsBefore = starts();
    await scene.heal();
    for (const { pod, ending } of before)
      scene.expect(ending === undefined, pod.metadata.name, 'the pod runs on');
    scene.expect(starts() === startsBefore, '', 'no further pod starts');
  },
};

export const deletedClaim: Schedule = {
  name: 'deleted-claim',
  description: 'a pod that runs on keeps the claim that the other site has deleted, and that is listed',
  async run(scene) {
    await useClaim(scene, 'b', 'data', true);
    await scene.separate();
    await scene.sites.api('a').remove(pathOf('PersistentVolumeClaim', scene.namespace, 'data'));
    await scene.heal();
    await scene.expectListed('data', /Reverted deletions[^]*claims\/deleted-claim\/data/);
    for (const site of SITES)
      scene.expect(!isDeleting(await scene.read(site, 'PersistentVolumeClaim', 'data')), 'data', 'it stays');
  },
};

export const workAfterHeal: Schedule = {
  name: 'work-after-heal',
  description: 'kubectl deletes pods at both sites while they reconnect, without an error',
  async run(scene) {
    for (const pinned of SITES) await Workload.create(scene, 'Deployment', pinned, { replicas: 2, pinned });
    scene.checks.floors.clear();
    await scene.separate();
    const deletions = SITES.map(async (site) => {
      await scene.until('the link is back', () => scene.sites.connected, 600);
      for (const container of scene.running(site)) {
        const { name } = container.pod.metadata;
        await shell(scene, site, `kubectl -n ${scene.namespace} delete pod ${name}`);
        scene.expect(container.ending === 'stopped', name, 'the pod has ended');
      }
    });
    await Promise.all([scene.heal(), ...deletions]);
    await scene.settle();
  },
};
