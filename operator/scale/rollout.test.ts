import { expect, test } from '@jest/globals';
import { planRollout, type RolloutInput, type RolloutPod } from './rollout.ts';

const live = { partition: 256, currentRevision: 'a', updateRevision: 'b', observed: true };
const pod = (ordinal: number, revision: string, more: Partial<RolloutPod> = {}): RolloutPod => ({
  ordinal,
  revision,
  ready: true,
  caughtUp: true,
  ...more,
});
const plan = (pods: readonly RolloutPod[], more: Partial<RolloutInput> = {}) =>
  planRollout({ templateChanges: false, live, replicas: pods.length, pods, draining: false, ...more });

test('writing a new template replaces no pod yet', () =>
  expect(plan([pod(0, 'a')], { templateChanges: true }).partition).toBe(256));
test('the replica with the highest ordinal is updated first', () =>
  expect(plan([pod(0, 'a'), pod(1, 'a'), pod(2, 'a')])).toEqual({
    partition: 2,
    updating: true,
    waitingFor: null,
  }));
test('the next replica is updated when the previous one has caught up', () => {
  const at2 = { live: { ...live, partition: 2 } };
  expect(plan([pod(0, 'a'), pod(1, 'a'), pod(2, 'b', { ready: false, caughtUp: false })], at2)).toMatchObject(
    { partition: 2, waitingFor: expect.stringContaining('replica 2') },
  );
  expect(plan([pod(0, 'a'), pod(1, 'a'), pod(2, 'b', { caughtUp: false })], at2)).toMatchObject({
    partition: 2,
    waitingFor: expect.stringContaining('replica 2'),
  });
  expect(plan([pod(0, 'a'), pod(1, 'a'), pod(2, 'b')], at2)).toMatchObject({
    partition: 1,
    waitingFor: null,
  });
});
test('a replica that is being replaced keeps its turn if the previous one lags, but not if it fails', () => {
  const after = (previous: Partial<RolloutPod>) =>
    plan([pod(0, 'a'), pod(1, 'a', { ready: false }), pod(2, 'b', previous)], {
      live: { ...live, partition: 1 },
    }).partition;
  expect(after({ caughtUp: false })).toBe(1);
  expect(after({ ready: false, caughtUp: false })).toBe(2);
});
test('the update waits for a pod that is being replaced', () => {
  expect(plan([pod(0, 'a'), pod(1, 'a')], { replicas: 3, live: { ...live, partition: 2 } })).toMatchObject({
    partition: 2,
    waitingFor: expect.stringContaining('replica 2'),
  });
});
test('a broken update stops after one replica, and reverting it replaces only that one', () => {
  const broken = [pod(0, 'a'), pod(1, 'a'), pod(2, 'b', { ready: false, caughtUp: false })];
  expect(plan(broken, { live: { ...live, partition: 2 } }).partition).toBe(2);
  // After reverting the template, the StatefulSet has the old revision again.
  expect(plan(broken, { live: { ...live, partition: 256, updateRevision: 'a' } })).toMatchObject({
    partition: 2,
    waitingFor: null,
  });
});
test('the only ready replica is not replaced', () => {
  expect(plan([pod(0, 'a', { ready: false }), pod(1, 'a')])).toMatchObject({
    partition: 256,
    waitingFor: expect.stringContaining('only one'),
  });
  expect(plan([pod(0, 'a')])).toMatchObject({ partition: 0, waitingFor: null });
});
test('a replica that is not ready is replaced in any case: the update may repair it', () => {
  expect(plan([pod(0, 'a', { ready: false }), pod(1, 'a', { ready: false })])).toMatchObject({
    partition: 1,
  });
  expect(
    plan([pod(0, 'a', { ready: false }), pod(1, 'a', { ready: false })], { draining: true }),
  ).toMatchObject({ partition: 1 });
});
test('the update waits while a replica is being drained', () =>
  expect(plan([pod(0, 'a'), pod(1, 'a')], { draining: true })).toMatchObject({
    partition: 256,
    waitingFor: expect.stringContaining('drained'),
  }));
test('the partition is closed only when the new revision has become the current one', () => {
  expect(plan([pod(0, 'b'), pod(1, 'b')], { live: { ...live, partition: 0 } })).toEqual({
    partition: 0,
    updating: true,
    waitingFor: null,
  });
  expect(plan([pod(0, 'b'), pod(1, 'b')], { live: { ...live, partition: 0, currentRevision: 'b' } })).toEqual(
    { partition: 256, updating: false, waitingFor: null },
  );
});
test('an outdated status of the StatefulSet is ignored', () =>
  expect(plan([pod(0, 'a')], { live: { ...live, observed: false } }).partition).toBe(256));
test('an update lasts until its last pod is ready, even if Kubernetes has finished it', () => {
  const finished = { live: { ...live, currentRevision: 'b' }, replicas: 2, wasUpdating: true };
  const states = [[], [pod(0, 'b', { ready: false })], [pod(0, 'b')]];
  expect(states.map((first) => plan([...first, pod(1, 'b')], finished).updating)).toEqual([
    true,
    true,
    false,
  ]);
});
test('a pod that is not ready is not said to be catching up', () =>
  expect(plan([pod(0, 'a'), pod(1, 'b', { ready: false, caughtUp: false })]).waitingFor).toBe(
    'replica 1 has been updated, but is not ready',
  ));

test('without a quorum, the update goes on to the replicas that it may repair', () => {
  const down = (ordinal: number) => pod(ordinal, 'a', { ready: false });
  const at2 = { live: { ...live, partition: 2 }, voters: [0, 1, 2] };
  const updated = pod(2, 'b', { ready: false, lacksQuorum: true });
  expect(plan([down(0), down(1), updated], at2)).toMatchObject({ partition: 1, deletesNext: true });
  // Here the new template is at fault.
  expect(plan([pod(0, 'a'), pod(1, 'a'), updated], at2).partition).toBe(2);
  expect(plan([down(0), down(1), { ...updated, lacksQuorum: false }], at2).partition).toBe(2);
});
test('an update ends no quorum, unless it may repair the voter that is down', () => {
  const first = (more: Partial<RolloutPod>, voters: number[]) =>
    plan([pod(0, 'a', more), pod(1, 'a'), pod(2, 'a')], { voters }).partition;
  expect(first({ ready: false }, [0, 1, 2])).toBe(256);
  expect(first({ ready: false, isFailing: true }, [0, 1, 2])).toBe(2);
  expect(first({ ready: false }, [])).toBe(2);
  // Two voters have no other way.
  expect(first({}, [1, 2])).toBe(2);
});

test.each([
  ['is replaced if either may fail', {}, undefined, null],
  ['stays while the other could not go on', {}, 'down', 'the group would stop without replica 0: down'],
  ['is replaced to correct the witness', { changesWitness: true }, 'down', null],
  ['is replaced if it is not ready', { ready: false }, 'down', null],
  [
    'stays if only it is in sync',
    { isOnlyInSync: true, changesWitness: true },
    'behind',
    'replica 0 is the only one that is in sync',
  ],
])('with a witness, a voter %s', (_name, more, witnessProblem, waitingFor) =>
  expect(
    plan([pod(0, 'a', more), pod(1, 'b')], {
      live: { ...live, partition: 1 },
      voters: [0, 1],
      witnessProblem,
    }),
  ).toMatchObject({ partition: waitingFor === null ? 0 : 1, waitingFor }),
);
