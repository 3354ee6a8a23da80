import { describe, expect, test } from '@jest/globals';
import { steady, writeUntilFull } from '../../testing/simulation/groups/faults.ts';
import { fillDisk } from '../../testing/simulation/faults/disks.ts';
import { inGroup, TIMEOUT_MS } from '../../testing/simulation/groups/scene.ts';

const groupOf = ({ process }) => process.replica.parts.replication.group;
const problemOf = (machine) => groupOf(machine).status.witness.problem;

/** `a` is the first primary. */
const inPair = (play) =>
  inGroup({ sites: [2], quorum: 'at once', witness: true }, (scene) =>
    play(scene, { a: scene.primary, b: scene.followers[0], witness: scene.world.witness }),
  );

async function expectWrites(scene, machine, value = 'v', withinMs = 2 * TIMEOUT_MS) {
  const startMs = scene.world.nowMs;
  await scene.client.insist('put', { key: Buffer.from('k'), value: Buffer.from(value) }, machine);
  expect(scene.world.nowMs - startMs).toBeLessThan(withinMs);
}

async function expectStopped(scene, machine) {
  await scene.wait(10 * TIMEOUT_MS);
  expect(await scene.put(machine, 'k', 'stale')).toBeNull();
  expect(scene.roleOf(machine)).toBe('electing');
}

/** Leaves both machines off, and `b` without the last write. */
async function outlive(scene, a, b) {
  scene.kill(b, 'power');
  await expectWrites(scene, a, 'new');
  scene.kill(a, 'power');
}

describe.each(['a', 'b'])('machine %s', (name) => {
  const asVictim = (play) =>
    inPair((scene, pair) => play(scene, pair[name], name === 'a' ? pair.b : pair.a, pair.witness));

  test(
    'may die, and after its return the other one may',
    asVictim(async (scene, victim, other) => {
      scene.kill(victim, 'power');
      await expectWrites(scene, other, '1');
      expect(groupOf(other).status).toMatchObject({ hasMajority: true, witness: { inSync: [other.name] } });
      expect(problemOf(other)).toMatch(`the next fault would stop the group: only ${other.name}`);
      scene.start(victim);
      await scene.world.whole();
      scene.kill(other, 'power');
      expect(await scene.get(victim, 'k')).toBe('1');
    }),
  );

  test(
    'may stay off after a power cut of both',
    asVictim(async (scene, victim, other) => {
      await scene.put(victim, 'k');
      for (const machine of [victim, other]) scene.kill(machine, 'power');
      scene.start(other);
      expect(await scene.get(other, 'k')).toBe('v');
    }),
  );

  test(
    'stops if its cable is pulled, while the other one goes on',
    asVictim(async (scene, victim, other, witness) => {
      witness.unreachableFrom.add(victim);
      scene.cutOff(victim);
      await expectWrites(scene, other);
      await expectStopped(scene, victim);
    }),
  );

  test.each([0, 2])('is replaced by one with an empty disk after %d restarts of the other', (restarts) =>
    asVictim(async (scene, victim, other) => {
      await steady(scene.world);
      victim.loseDisk();
      await expectWrites(scene, other);
      for (let i = 0; i < restarts; i++) {
        scene.kill(other, 'power');
        scene.start(other);
        await expectWrites(scene, other, 'v', 6 * TIMEOUT_MS);
      }
      scene.start(victim);
      await scene.expectOneHistory();
      scene.kill(other, 'power');
      expect(await scene.get(victim, 'k')).toBe('v');
    })(),
  );

  test(
    'stops no write with its full disk',
    asVictim(async (scene, victim, other, witness) => {
      fillDisk(scene.world, victim, scene.world.random);
      while (victim.process.store.diskShortage === null) await writeUntilFull(scene.world, victim);
      await expectWrites(scene, other, 'v', 8 * TIMEOUT_MS);
      await scene.until(() => JSON.parse(witness.value).inSync.length === 1);
    }),
  );

  test(
    'is drained while the witness is down',
    asVictim(async (scene, victim, other, witness) => {
      witness.unreachableFrom.add(victim).add(other);
      await victim.parts.drain.drain();
      await scene.until(() => groupOf(victim).drainObstacle === null);
      await scene.stop(victim);
      await expectWrites(scene, other);
    }),
  );
});

test(
  'if the cable between the machines breaks, the primary goes on in its term',
  inPair(async (scene, { a, b }) => {
    const { term } = groupOf(a);
    scene.cutOff(a);
    expect(await scene.put(a, 'k')).not.toBeNull();
    await expectStopped(scene, b);
    expect(groupOf(a).term).toBe(term);
    expect(groupOf(b).waitProblem).toMatch(`only ${a.name} is known to have all acknowledged writes`);
    scene.heal();
    await scene.expectOneHistory();
  }),
);

test(
  'a witness that is down stops neither writes nor elections, and shows at both machines',
  inPair(async (scene, { a, b, witness }) => {
    witness.unreachableFrom.add(b);
    await scene.until(() => problemOf(a) !== null);
    expect(problemOf(a)).toMatch(`the next fault would stop the group: ${b.name} does not reach the witness`);
    expect(problemOf(b)).toMatch('the witness cannot be used: no answer in time');
    witness.unreachableFrom.add(a);
    await groupOf(a).moveLeader(b.process.store.self.id);
    await expectWrites(scene, a, 'v', 100);
    scene.kill(b);
    await expectStopped(scene, a);
    witness.mend();
    await expectWrites(scene, a, 'v', 5 * TIMEOUT_MS);
  }),
);

test(
  'a survivor keeps its claim while the witness is down, however often the other machine returns',
  inPair(async (scene, { a, b, witness }) => {
    scene.kill(b);
    await expectWrites(scene, a);
    witness.unreachableFrom.add(a).add(b);
    await scene.wait(2 * TIMEOUT_MS);
    scene.start(b);
    await scene.until(() => scene.roleOf(b) === 'follower');
    await scene.wait(TIMEOUT_MS);
    scene.kill(b);
    await expectWrites(scene, a);
  }),
);

test(
  'the machines can be restarted in turn as soon as each is ready',
  inPair(async (scene, { a, b, witness }) => {
    witness.delayMs = 200;
    for (const [stopped, other] of [
      [a, b],
      [b, a],
      [a, b],
    ]) {
      await scene.stop(stopped);
      await expectWrites(scene, other, 'v', 3 * TIMEOUT_MS);
      scene.start(stopped);
      await scene.until(() => stopped.process.serving);
    }
  }),
);

test.each([
  ['is as it was', () => {}],
  ['is restored from the time when both were in sync', (witness, backup) => witness.restore(backup)],
  ['is replaced', (witness) => witness.restore(null)],
])('a stale machine waits for the other one if the witness %s', (_, change) =>
  inPair(async (scene, { a, b, witness }) => {
    const backup = witness.backups.at(-1);
    await outlive(scene, a, b);
    change(witness, backup);
    scene.start(b);
    await expectStopped(scene, b);
    scene.start(a);
    await scene.expectOneHistory();
    scene.kill(a);
    expect(await scene.get(b, 'k')).toBe('new');
  })(),
);

test.each([true, false])('a survivor mends a witness that has gone back (noticeably: %s)', (isNoticeable) =>
  inPair(async (scene, { a, b, witness }) => {
    const backup = witness.backups.at(-1);
    scene.kill(b);
    await expectWrites(scene, a, 'new');
    witness.restore(backup, isNoticeable);
    await scene.wait(6 * TIMEOUT_MS);
    scene.kill(a);
    scene.cutOff(b);
    scene.start(b);
    await expectStopped(scene, b);
    scene.start(a);
    expect(await scene.get(a, 'k')).toBe('new');
  })(),
);

test(
  'a stale machine needs an override if the only disk in sync is lost',
  inPair(async (scene, { a, b }) => {
    await steady(scene.world);
    await outlive(scene, a, b);
    a.loseDisk();
    scene.start(a, b);
    await expectStopped(scene, b);
    await groupOf(b).continueAlone();
    await scene.expectOneHistory();
  }),
);

test(
  'after an override, the other machine does not go on alone, and its writes merge',
  inPair(async (scene, { a, b }) => {
    await outlive(scene, a, b);
    scene.start(b);
    await expectStopped(scene, b);
    await groupOf(b).continueAlone();
    scene.cutOff(a);
    scene.start(a);
    await expectStopped(scene, a);
    expect(problemOf(a)).toMatch('overridden');
    scene.heal();
    await scene.expectOneHistory();
    expect(await scene.get(b, 'k')).toBe('new');
  }),
);

test.each(['text', '{"generation":1,"id":1,"epoch":1,"inSync":[1],"voters":[1,2]}'])(
  'a key with the value %s is left alone, and reported',
  (value) =>
    inPair(async (scene, { a, witness }) => {
      const writes = witness.backups.length;
      witness.restore({ value, history: 0 }, false);
      await scene.wait(12 * TIMEOUT_MS);
      expect([witness.backups.length, problemOf(a)]).toEqual([
        writes,
        expect.stringMatching('its own --witness-key'),
      ]);
    })(),
);

test(
  'a witness that refuses writes is reported with its reason',
  inPair(async (scene, { a, witness }) => {
    witness.refusal = 'permission denied';
    witness.restore(null);
    await scene.wait(12 * TIMEOUT_MS);
    expect(problemOf(a)).toMatch('permission denied');
    witness.refusal = null;
    await scene.world.whole();
  }),
);

test(
  'a survivor that restarts with a full disk takes deletions',
  inPair(async (scene, { a, b }) => {
    scene.kill(b);
    await expectWrites(scene, a);
    a.disk.files.options.capacityBytes = a.disk.files.usedBytes + 30_000;
    while (a.process.store.diskShortage === null) await writeUntilFull(scene.world, a);
    scene.kill(a);
    scene.start(a);
    expect((await scene.client.insist('delete', { key: Buffer.from('k') }, a)).deleted).toBe(1n);
  }),
);

test(
  'a primary does not blame the other machine for its own stall',
  inPair(async (scene, { a, b }) => {
    a.process.scheduler.pause();
    await scene.wait(0.8 * TIMEOUT_MS);
    a.process.scheduler.resume(true);
    await scene.wait(100);
    scene.kill(a);
    await expectWrites(scene, b);
  }),
);

test(
  'a third member is a learner, which gives no verdict on the witness',
  inGroup({ sites: [3], quorum: 'at once', witness: true }, async ({ world }) => {
    const learners = world.machines.map(groupOf).filter(({ isLearner }) => isLearner);
    expect(learners.map(({ status }) => status.witness)).toEqual([undefined]);
  }),
);

describe('a claim that is no longer needed', () => {
  /** The claims of a short cut have not arrived when the two machines work together again. */
  const afterCut = (play) =>
    inPair(async (scene, pair) => {
      const claims = (pair.witness.held = []);
      scene.cutOff(pair.b);
      await scene.until(() => new Set(claims.map(({ writer }) => writer)).size === 2);
      scene.heal();
      await expectWrites(scene, pair.b, 'v', 8 * TIMEOUT_MS);
      pair.witness.held = null;
      await play(scene, pair, claims);
    });

  test.each(['a', 'b'])('cannot stop the group when %s dies after the status has allowed that', (name) =>
    afterCut(async (scene, pair, claims) => {
      await scene.world.whole();
      for (const claim of claims) if (claim.writer === pair[name]) claim.arrive();
      scene.kill(pair[name], 'power');
      await expectWrites(scene, name === 'a' ? pair.b : pair.a);
    })(),
  );

  test(
    'shows at both machines while its answer is under way',
    inPair(async (scene, { a, b, witness }) => {
      const before = witness.value;
      witness.delayMs = 700;
      a.process.scheduler.pause();
      await scene.until(() => problemOf(b) !== null);
      await scene.wait(20);
      a.process.scheduler.resume();
      await scene.until(() => witness.value !== before);
      expect(problemOf(b)).toMatch('this replica has asked the witness to let it go on alone');
      expect(problemOf(a)).not.toBeNull();
    }),
  );
});
