/** A quorum group as one cell among others. */
import { describe, expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import type { SimNode } from '../cluster/node.ts';
import { checkPodRuns, evictPod, POD, renewNode, startPod } from './clients/workload.ts';
import { inGroup, TIMEOUT_MS, type Scene } from './scene.ts';
import { FAR, HOME } from './world.ts';

async function enableEvictions(scene: Scene, machines: SimNode[]): Promise<void> {
  Object.assign(scene.world.options, { evictAfterMs: 8_000 });
  await scene.stop(...machines);
  scene.start(...machines);
  await scene.world.whole();
}

function evictedCount({ world }: Scene): number {
  const { members } = world.at(FAR)[0]!.parts!.store.membership.configuration;
  return members.filter(({ standing }) => standing === 'evicted').length;
}

describe('a pending pod of a StatefulSet', () => {
  const WITH_FAR_SITE = { quorum: 'at once', sites: [3, 1], distanceMs: 20 } as const;
  const KEY = '/registry/pods/shop/db-0';
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: 'set', controller: true };
  const pod = (spec: object): string =>
    JSON.stringify({
      kind: 'Pod',
      apiVersion: 'v1',
      metadata: { name: 'db-0', namespace: 'shop', uid: 'db-0', ownerReferences: [owner] },
      spec,
      status: { phase: 'Pending' },
    });
  const binds = async (scene: Scene, at: SimNode): Promise<boolean> =>
    (await scene.put(at, KEY, pod({ nodeName: at.site }))) !== null;

  /** The primary creates the pod, and then something fails. @returns the replica of the far site */
  async function createAnd(scene: Scene, fail: (far: SimNode) => void): Promise<SimNode> {
    const far = scene.world.at(FAR)[0]!;
    await scene.put(scene.primary, KEY, pod({}));
    await scene.wait(TIMEOUT_MS);
    fail(far);
    await scene.wait(limits.heal_away_ms + 3 * TIMEOUT_MS);
    return far;
  }

  test.each([HOME, FAR])('is bound at site %s although the primary that created it is dead', (site) =>
    inGroup(WITH_FAR_SITE, async (scene) => {
      const far = await createAnd(scene, () => scene.kill(scene.primary, 'power'));
      expect(await binds(scene, site === HOME ? scene.followers[0] : far)).toBe(true);
    })(),
  );

  test(
    'is bound only on the side of the quorum, even if its creator is on the other',
    inGroup(WITH_FAR_SITE, async (scene) => {
      const far = await createAnd(scene, () => scene.cutOff(...scene.followers));
      expect(await binds(scene, far)).toBe(false);
      expect(await binds(scene, scene.primary)).toBe(false);
      expect(await binds(scene, scene.followers[0])).toBe(true);
    }),
  );

  test(
    'is not bound at the far site while the scheduler of the group may still lead',
    inGroup(WITH_FAR_SITE, async (scene) => {
      const far = await createAnd(scene, (lone) => {
        scene.kill(scene.primary, 'power');
        scene.cutOff(lone);
      });
      await scene.put(far, 'far');
      await scene.put(scene.followers[0], 'home');
      expect(await binds(scene, far)).toBe(false);
      scene.heal();
      await scene.until(() => far.parts!.store.keyspace.get('home') !== null);
      await scene.wait(3 * TIMEOUT_MS);
      expect(await binds(scene, far)).toBe(false);
      await scene.wait(limits.heal_settle_ms);
      expect(await binds(scene, far)).toBe(true);
    }),
  );
});

describe('a quorum group that the other sites have evicted', () => {
  /** Only a majority of the store's members can evict. */
  const OUTNUMBERED = { quorum: 'at once', sites: [3, 4], distanceMs: 20 } as const;

  class Outage {
    readonly acknowledged: string[] = [];
    readonly scene: Scene;

    constructor(scene: Scene) {
      this.scene = scene;
    }

    /** Cuts these members off until they are evicted. They go on writing, and the far site evicts their pod. */
    async begin(members = this.scene.world.at(HOME)): Promise<void> {
      const { scene } = this;
      const { world } = scene;
      await enableEvictions(scene, world.at(FAR));
      await startPod(world);
      await scene.wait(TIMEOUT_MS);
      scene.cutOff(...members);
      await evictPod(world);
      await scene.put(world.at(FAR)[0]!, 'far');
      if (members.length < world.at(HOME).length) await this.evictByHand(members);
      while (evictedCount(scene) < members.length) {
        await this.write(members[0]!);
        await scene.wait(2_000);
      }
      await renewNode(world);
    }

    /** By itself, the store evicts no voter that the rest of its group needs. */
    async evictByHand(members: SimNode[]): Promise<void> {
      const { scene } = this;
      await scene.wait(30_000);
      expect(evictedCount(scene)).toBe(0);
      await this.write(members[0]!);
      for (const { parts } of members)
        await scene.world.at(FAR)[0]!.parts!.store.cluster.evict(parts!.store.self.id);
    }

    async write(at: SimNode): Promise<void> {
      const key = this.scene.world.unique();
      await this.scene.client.insist('put', { key: Buffer.from(key), value: Buffer.from('v') }, at);
      this.acknowledged.push(key);
    }

    /** Resolves when a member has given up its old disk, and has copied the store's data. */
    async rejoined(...members: SimNode[]): Promise<void> {
      const hasRejoined = ({ process }: SimNode): boolean =>
        process?.store?.mode.disk === 'ready' && !process.store.entries.isUsed;
      await this.scene.until(() => members.every(hasRejoined));
    }

    /** The first answer of any member must have all acknowledged writes, and the healthy pod. */
    async expectNothingLost(at: SimNode): Promise<void> {
      const { scene } = this;
      await scene.until(() => at.serving && at.parts!.store.keyspace.get('far') !== null);
      const watch = scene.watch(at);
      expect(await scene.get(at, POD)).not.toContain('deletionTimestamp');
      for (const key of this.acknowledged) expect([key, await scene.get(at, key)]).toEqual([key, 'v']);
      await scene.wait(3 * TIMEOUT_MS);
      checkPodRuns(watch.events);
    }

    async expectWhole(): Promise<void> {
      const { scene } = this;
      const { world } = scene;
      await scene.expectOneHistory();
      const primary = world.primary()!;
      expect(primary.parts!.replication.group!.status.voters).toEqual(world.at(HOME).map(({ name }) => name));
      for (const machine of world.machines) await this.expectNothingLost(machine);
      await scene.isolate(primary);
      expect(await scene.put(primary, 'alone')).toBeNull();
      await this.write(world.at(HOME).find((machine) => machine !== primary)!);
    }
  }

  const inOutage = (play: (outage: Outage, scene: Scene) => Promise<void>) =>
    inGroup(OUTNUMBERED, (scene) => play(new Outage(scene), scene));

  test.each(['with', 'without'])('returns with its writes, pods and quorum, %s the flag', (flag) =>
    inOutage(async (outage, scene) => {
      const { world } = scene;
      await outage.begin();
      if (flag === 'without') for (const machine of world.at(HOME)) machine.groupFlags = [];
      scene.heal();
      await Promise.all(world.at(HOME).map((machine) => outage.expectNothingLost(machine)));
      await outage.expectWhole();
    })(),
  );

  test(
    'is not founded again by one member while the others still acknowledge writes',
    inOutage(async (outage, scene) => {
      const [early, other] = scene.followers;
      await outage.begin();
      scene.cutOff(scene.primary, other);
      await outage.rejoined(early);
      await scene.wait(5 * TIMEOUT_MS);
      await outage.write(other);
      expect(await scene.put(early, 'second quorum')).toBeNull();
      expect(early.process!.replication!.problems().join()).toMatch(/evicted voters .* have not returned/);
      await renewNode(scene.world);
      scene.heal();
      await outage.expectNothingLost(early);
      await outage.expectWhole();
    }),
  );

  test(
    'goes on without its last primary, and keeps the pods whose node renewed there',
    inOutage(async (outage, scene) => {
      await outage.begin();
      await outage.write(scene.primary);
      scene.kill(scene.primary, 'power');
      scene.heal();
      await outage.expectNothingLost(scene.followers[0]);
      await outage.write(scene.followers[1]);
      scene.start(scene.primary);
      await outage.expectWhole();
    }),
  );

  test(
    'waits for a person if one voter was not evicted, and then loses no write',
    inOutage(async (outage, scene) => {
      const [other, survivor] = scene.followers;
      await outage.begin([scene.primary, other]);
      scene.heal();
      await scene.wait(15_000);
      expect(survivor.process!.replication!.problems().join()).toContain('edgestore group continue');
      await survivor.process!.replication!.group!.continueAlone();
      await scene.expectOneHistory();
      for (const key of outage.acknowledged) expect(await scene.get(survivor, key)).toBe('v');
    }),
  );
});

test(
  'a member that was evicted alone reverts nothing that its quorum group has accepted',
  inGroup({ quorum: 'at once', sites: [3, 1], distanceMs: 20 }, async (scene) => {
    const { world } = scene;
    await enableEvictions(scene, [...world.machines]);
    const loner = world.primary()!;
    await startPod(world);
    await renewNode(world);
    // Only the next entry records on the disk that the renewal is settled.
    await scene.wait(TIMEOUT_MS);
    await scene.put(loner, 'next');
    await scene.isolate(loner);
    await evictPod(world);
    await scene.until(() => evictedCount(scene) === 1);
    scene.heal();
    await scene.until(() => scene.roleOf(loner) === 'follower');
    await scene.expectOneHistory();
    expect(await scene.get(loner, POD)).toContain('deletionTimestamp');
  }),
);
