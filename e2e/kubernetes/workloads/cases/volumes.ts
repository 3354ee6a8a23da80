/** No merge costs a volume its data. */
import { alarmEnds, alarmFor, cure } from '../cures.ts';
import { SITES } from '../objects.ts';
import type { Schedule } from '../scene.ts';
import { createVolume, useClaim } from '../workloads.ts';

export const sameClaim: Schedule = {
  name: 'same-claim',
  description: 'both sites create the same claim; both volumes are kept, and that is listed',
  async run(scene) {
    await scene.separate();
    await Promise.all(SITES.map((site) => useClaim(scene, site, 'data', true)));
    await scene.heal();
    const bound = scene.seen('a', 'PersistentVolumeClaim', 'data')?.spec?.volumeName;
    const spare = SITES.map((site) => `${scene.namespace}-data-${site}`).find((name) => name !== bound)!;
    const alarm = await alarmFor(scene, `persistentvolumes/${spare}`);
    await scene.expectListed('data', new RegExp(spare));
    await cure(scene, alarm, /kubectl delete/);
    await scene.until(`${spare} is bound again`, () => {
      const volume = scene.seen('a', 'PersistentVolume', spare);
      return volume?.status?.phase === 'Bound' && volume.spec?.claimRef?.name !== 'data';
    });
    await alarmEnds(scene, alarm);
  },
};

export const sameVolume: Schedule = {
  name: 'same-volume',
  description: 'each site binds the one free volume to a claim; it is kept, and that is listed',
  async run(scene) {
    const volume = `${scene.namespace}-free`;
    await createVolume(scene, 'a', volume);
    await scene.separate();
    await Promise.all(SITES.map((site) => useClaim(scene, site, `claim-${site}`, false)));
    await scene.heal();
    const winner = scene.seen('a', 'PersistentVolume', volume)?.spec?.claimRef?.name;
    scene.expect(winner === 'claim-a' || winner === 'claim-b', volume, 'one of the claims has the volume');
    await scene.expectListed(volume, new RegExp(volume), winner === 'claim-a' ? /claim-b/ : /claim-a/);
    const alarm = await alarmFor(scene, `${scene.namespace}/${winner === 'claim-a' ? 'claim-b' : 'claim-a'}`);
    await cure(scene, alarm);
    await alarmEnds(scene, alarm);
    scene.expect(
      scene.seen('a', 'PersistentVolume', volume)?.status?.phase === 'Bound',
      volume,
      'still bound',
    );
  },
};
