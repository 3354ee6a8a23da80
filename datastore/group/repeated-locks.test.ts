/** A group repeats a call that waits for a lock. What is left of the first attempt must not touch the queue. */
import { describe, expect, test } from '@jest/globals';
import { inGroup } from '../testing/simulation/groups/scene.ts';

const name = Buffer.from('lock');

/** Lets the first attempt stall after one of its steps, while its member ceases to be the primary and is it again. */
async function repeatLock(scene, step, lease) {
  const { primary, client } = scene;
  const [follower, other] = scene.followers;
  const stall = Promise.withResolvers();
  const owner = step === 'keepAlive' ? primary.parts.store.leases : primary.parts.store.kv;
  const original = owner[step];
  owner[step] = (...args) => {
    owner[step] = original;
    return owner[step](...args).finally(() => stall.promise);
  };
  const locked = client.call('lock', { name, lease }, follower).catch((error) => error);
  await scene.until(() => owner[step] === original);
  for (const [from, to] of [
    [primary, other],
    [other, primary],
  ]) {
    await client.call('moveLeader', { targetID: to.parts.store.self.id }, from);
    await scene.world.whole();
  }
  return { locked, resume: () => (stall.resolve(), scene.wait(200)) };
}

describe.each(['at once', 'never'])('with a quorum %s', (quorum) => {
  test.each(['keepAlive', 'txn'])('a client keeps its place if its first attempt goes on after %s', (step) =>
    inGroup({ quorum }, async (scene) => {
      const [first, second] = [await scene.grant(scene.primary, 60), await scene.grant(scene.primary, 60)];
      await scene.client.call('lock', { name, lease: first });
      const { locked, resume } = await repeatLock(scene, step, second);
      await resume();
      await scene.client.call('revoke', { ID: first });
      expect(await locked).toMatchObject({ key: Buffer.from(`lock/${second.toString(16)}`) });
    })(),
  );

  test(
    'a first attempt does not take the lock again after its client has released it',
    inGroup({ quorum }, async (scene) => {
      const { locked, resume } = await repeatLock(scene, 'keepAlive', await scene.grant(scene.primary, 60));
      const { key } = await locked;
      await scene.client.call('delete', { key });
      await resume();
      expect(await scene.get(scene.primary, key.toString())).toBeUndefined();
    }),
  );
});
