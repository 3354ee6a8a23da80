/** Schedules that once broke a group. */
import { expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { evictPod, POD, renewNode, startPod } from './clients/workload.ts';
import { inGroup, type Scene } from './scene.ts';
import { FAR } from './world.ts';

test(
  'HashKV is the same at a member that has copied a history which ends with its compaction',
  inGroup({}, async (scene) => {
    const { client, world, primary, followers } = scene;
    await client.insist('compact', { revision: (await scene.put(primary, 'k', 'first'))! }, primary);
    await scene.stop(followers[0]);
    await scene.put(primary, 'k', 'second');
    const revision = (await scene.put(primary, 'k', 'third'))!;
    await client.insist('compact', { revision }, primary);
    scene.start(followers[0]);
    await scene.expectOneHistory();
    const { hash, compact_revision } = await client.insist('hash', { revision }, primary);
    for (const machine of world.machines)
      expect(await client.insist('hash', { revision }, machine)).toMatchObject({ hash, compact_revision });
  }),
);

test(
  'a member that crashes just after it has dropped its local writes still lists them',
  inGroup({}, async (scene) => {
    const [loner] = scene.followers;
    await scene.isolate(loner);
    expect(await scene.put(loner, 'own/local')).not.toBeNull();
    scene.heal();
    await scene.until(() => scene.roleOf(loner) === 'follower');
    scene.kill(loner, 'power');
    scene.start(loner);
    await scene.expectOneHistory();
    expect(await scene.get(loner, 'own/local')).toBeUndefined();
    expect(loner.parts!.store.conflicts.entries.map(({ key }) => key)).toContain('own/local');
  }),
);

const WITH_FAR_SITE = { sites: [3, 1], distanceMs: 20, electionTimeoutMs: 2_000 };

/** The far site evicts a running pod during a partition. The primary freezes before the followers learn that. */
async function evictAndFreezePrimary(scene: Scene, healAfterMs: number): Promise<void> {
  const { world } = scene;
  await startPod(world);
  await renewNode(world);
  await scene.wait(100);
  world.separateSites();
  await scene.wait(limits.heal_away_ms + 1_500);
  await renewNode(world);
  await evictPod(world);
  scene.primary.process!.scheduler.pause();
  await scene.wait(healAfterMs);
  scene.heal();
}

test.each([0, 500])('a new primary corrects at once what has arrived %i ms into its election', (afterMs) =>
  inGroup(WITH_FAR_SITE, async (scene) => {
    await evictAndFreezePrimary(scene, afterMs);
    await scene.until(() => scene.followers.some((machine) => scene.roleOf(machine) === 'primary'));
    await scene.wait(200);
    expect(await scene.get(scene.world.at(FAR)[0]!, POD)).not.toContain('deletionTimestamp');
  })(),
);

test(
  'a member that crashes before it has written the corrections of a heal ends no running pod',
  inGroup(WITH_FAR_SITE, async (scene) => {
    const { world, followers } = scene;
    await evictAndFreezePrimary(scene, 0);
    await scene.wait(500);
    for (const machine of [scene.primary, ...followers]) scene.kill(machine);
    scene.start(...followers);
    // A write of the far site that knows of the node's renewal seems to show that the reconnection is over.
    await scene.wait(500);
    await scene.put(world.at(FAR)[0]!, 'informed');
    expect(await scene.get(followers[0], POD)).not.toContain('deletionTimestamp');
    scene.start(scene.primary);
    await scene.expectOneHistory();
    for (const machine of world.machines)
      expect(await scene.get(machine, POD)).not.toContain('deletionTimestamp');
  }),
);

test.each(['primary', 'follower'])('a group takes writes while the disk of a %s is full', (role) =>
  inGroup({}, async (scene) => {
    const full = role === 'primary' ? scene.primary : scene.followers[0];
    const other = scene.followers[1];
    full.disk.files.options.capacityBytes = full.disk.files.usedBytes;
    for (let puts = 0; full.process!.store!.diskShortage === null; puts++) {
      expect(puts).toBeLessThan(50);
      await scene.put(other, 'filler', '.'.repeat(12_000));
    }
    await scene.wait(3_000);
    expect(await scene.put(other, 'k', 'while full')).not.toBeNull();
    expect(scene.roleOf(full)).not.toBe('primary');
    delete full.disk.files.options.capacityBytes;
    await scene.expectOneHistory();
    expect(await scene.get(full, 'k')).toBe('while full');
  })(),
);

test.each([1, 2, 3])('a new member that crashes in write %d of its journal still joins this store', (fatal) =>
  inGroup({ quorum: 'at once' }, async (scene) => {
    const joiner = scene.world.addAt(scene.primary.site, true);
    let writes = 0;
    joiner.isGrouped = true;
    joiner.diskFault = (kind) => (kind === 'writeDurable' && ++writes === fatal ? 'crash' : undefined);
    scene.start(joiner);
    await scene.expectOneHistory();
    expect(joiner.process.number).toBe(2);
  })(),
);
