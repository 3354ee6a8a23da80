import { expect, test } from '@jest/globals';
import { fillDisk } from '../faults/disks.ts';
import { writeUntilFull } from './faults.ts';
import { inGroup, TIMEOUT_MS } from './scene.ts';

test(
  'a merging group is whole only when the follower whose disk was full has caught up',
  inGroup({ sites: [2], quorum: 'never' }, async (scene) => {
    const { world, primary } = scene;
    const [follower] = scene.followers;
    const makeRoom = fillDisk(world, follower, world.random);
    while (follower.process.store.diskShortage === null) await writeUntilFull(world, follower);
    await scene.put(primary, 'k', 'alone');
    await scene.wait(3 * TIMEOUT_MS);
    expect(follower.parts.replication.group.readProblem).toMatch('behind the primary');
    makeRoom();
    await world.whole();
    scene.kill(primary, 'power');
    expect(await scene.get(follower, 'k')).toBe('alone');
  }),
);
