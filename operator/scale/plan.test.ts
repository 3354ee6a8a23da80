import { describe, expect, test } from '@jest/globals';
import { report, reports } from '../testing.ts';
import type { DrainRecord } from '../resource/status.ts';
import { planScale, type ScaleInput } from './plan.ts';

const NOW = Date.parse('2026-01-01T00:10:00Z');
const record = (ordinal: number, more: Partial<DrainRecord> = {}): DrainRecord => ({
  ordinal,
  pod: `shop-${ordinal}`,
  phase: 'Draining',
  since: '2026-01-01T00:09:00Z',
  ...more,
});
const claimsOf = (...ordinals: number[]): ScaleInput['claims'] =>
  new Map(ordinals.map((ordinal) => [ordinal, { uid: `claim-${ordinal}`, deleting: false, lost: false }]));
const plan = (more: Partial<ScaleInput>) =>
  planScale({
    name: 'shop',
    desired: 3,
    current: 3,
    clusterExists: true,
    adoptedReplicas: 0,
    hibernated: false,
    stopped: 0,
    drain: null,
    pods: new Set([0, 1, 2]),
    claims: claimsOf(0, 1, 2),
    reports: reports([0, 1, 2]),
    drainTimeoutMs: 600_000,
    nowMs: NOW,
    ...more,
  });
const drained = { serving: false, why: 'draining', drain: { state: 'drained', lacking: [] } } as const;
const draining = {
  serving: false,
  why: 'draining',
  drain: { state: 'draining', lacking: ['shop-0'] },
} as const;

describe('starting', () => {
  test('only one replica runs until the cluster exists', () =>
    expect(plan({ clusterExists: false, current: null, desired: 5 }).replicas).toBe(1));
  test('then all others are added at once', () =>
    expect(
      plan({ current: 1, pods: new Set([0]), claims: claimsOf(0), reports: reports([0]), desired: 5 }),
    ).toMatchObject({ replicas: 5, events: [{ reason: 'ScalingOut' }] }));
  test('all adopted replicas start, even if fewer are desired, so that the surplus can be drained', () =>
    expect(plan({ current: null, adoptedReplicas: 4, desired: 2 }).replicas).toBe(4));
  test('nothing changes if the desired number of replicas runs', () =>
    expect(plan({})).toEqual({
      replicas: 3,
      drain: null,
      action: null,
      events: [],
      scaleInBlocked: null,
      scaleOutBlocked: null,
      inProgress: false,
    }));
});

describe('scaling in', () => {
  test('the drain is recorded before the replica gets a request', () => {
    expect(plan({ desired: 1 })).toMatchObject({
      replicas: 3,
      action: null,
      drain: { ordinal: 2, phase: 'Draining', memberId: 'a2', since: '2026-01-01T00:10:00Z' },
      events: [{ reason: 'DrainStarted' }],
    });
  });
  test('the replica is drained, then it leaves the cluster', () => {
    expect(plan({ desired: 2, drain: record(2) })).toMatchObject({
      replicas: 3,
      action: { type: 'drain', ordinal: 2 },
      drain: record(2),
    });
    expect(
      plan({ desired: 2, drain: record(2), reports: reports([0, 1, 2], { 2: draining }) }),
    ).toMatchObject({ replicas: 3, action: null, scaleInBlocked: null });
    expect(plan({ desired: 2, drain: record(2), reports: reports([0, 1, 2], { 2: drained }) })).toMatchObject(
      {
        replicas: 3,
        action: { type: 'leave', ordinal: 2 },
      },
    );
  });
  test('the StatefulSet shrinks only after the replica has left and this has been recorded', () => {
    const left = { desired: 2, reports: reports([0, 1]) };
    expect(plan({ ...left, drain: record(2) })).toMatchObject({
      replicas: 3,
      drain: { phase: 'Removed', configuration: 10 },
      action: null,
    });
    const removed = record(2, { phase: 'Removed', configuration: 10 });
    expect(plan({ ...left, drain: removed })).toMatchObject({ replicas: 2, drain: removed, action: null });
    expect(plan({ ...left, drain: removed, current: 2 })).toMatchObject({ replicas: 2, action: null });
    expect(plan({ ...left, drain: removed, current: 2, pods: new Set([0, 1]) })).toMatchObject({
      replicas: 2,
      action: { type: 'deleteClaim', ordinal: 2, uid: 'claim-2' },
      drain: removed,
    });
    expect(
      plan({ ...left, drain: removed, current: 2, pods: new Set([0, 1]), claims: claimsOf(0, 1) }),
    ).toMatchObject({ replicas: 2, drain: null, events: [{ reason: 'ScaledIn' }] });
  });
  test('replicas are removed one at a time', () => {
    const five = {
      current: 5,
      desired: 2,
      pods: new Set([0, 1, 2, 3, 4]),
      claims: claimsOf(0, 1, 2, 3, 4),
      reports: reports([0, 1, 2, 3, 4]),
    };
    expect(plan({ ...five, drain: record(4) }).drain?.ordinal).toBe(4);
    expect(
      plan({
        ...five,
        drain: record(4, { phase: 'Removed', configuration: 10 }),
        current: 4,
        pods: new Set([0, 1, 2, 3]),
        reports: reports([0, 1, 2, 3]),
      }),
    ).toMatchObject({ replicas: 4, action: { type: 'deleteClaim', ordinal: 4 } });
  });
  test('the same state gives the same step, so a restarted operator continues', () => {
    const input = { desired: 2, drain: record(2), reports: reports([0, 1, 2], { 2: drained }) };
    expect(plan(input)).toEqual(plan(input));
  });
});

describe('a drain that exceeds the timeout', () => {
  const late = { since: '2026-01-01T00:00:00Z' };
  const slow = { desired: 2, drainTimeoutMs: 300_000 };
  test('peers do not hold all writes: the pod stays', () => {
    expect(
      plan({ ...slow, drain: record(2, late), reports: reports([0, 1, 2], { 2: draining }) }),
    ).toMatchObject({
      replicas: 3,
      scaleInBlocked: { reason: 'PeersBehind', message: expect.stringContaining('shop-0') },
    });
  });
  test('the replica names an obstacle: the condition repeats it', () => {
    const blocked = { ...draining, drain: { ...draining.drain, obstacle: 'writes in aside-1' } };
    expect(
      plan({ ...slow, drain: record(2, late), reports: reports([0, 1, 2], { 2: blocked }) }),
    ).toMatchObject({
      replicas: 3,
      scaleInBlocked: { reason: 'DrainBlocked', message: expect.stringContaining('aside-1') },
    });
  });
  test('the replica does not respond', () => {
    expect(
      plan({
        ...slow,
        drain: record(2, late),
        reports: new Map([...reports([0, 1, 2])].filter(([of]) => of !== 2)),
      }),
    ).toMatchObject({ replicas: 3, action: null, scaleInBlocked: { reason: 'ReplicaUnreachable' } });
  });
  test('the replica is drained, but no majority agrees to remove it', () => {
    expect(
      plan({ ...slow, drain: record(2, late), reports: reports([0, 1, 2], { 2: drained }) }),
    ).toMatchObject({ action: { type: 'leave' }, scaleInBlocked: { reason: 'NoMajority' } });
  });
  test('the replica refuses to drain, as a newer version does for an older operator: the pod stays', () => {
    expect(plan({ ...slow, drain: record(2, late), reports: reports([0, 1, 2]) })).toMatchObject({
      replicas: 3,
      action: { type: 'drain' },
      scaleInBlocked: { reason: 'DrainRefused' },
    });
  });
  test('the drain continues when the obstacle is gone', () => {
    expect(plan({ ...slow, drain: record(2, late), reports: reports([0, 1]) })).toMatchObject({
      scaleInBlocked: null,
      drain: { phase: 'Removed' },
    });
  });
});

describe('more replicas are desired during a drain', () => {
  test('the drain is cancelled, and the record stays until the replica serves again', () => {
    expect(
      plan({ desired: 3, drain: record(2), reports: reports([0, 1, 2], { 2: draining }) }),
    ).toMatchObject({ replicas: 3, action: { type: 'undrain', ordinal: 2 }, drain: record(2) });
    expect(plan({ desired: 3, drain: record(2) })).toMatchObject({
      replicas: 3,
      drain: null,
      action: null,
      events: [{ reason: 'DrainCancelled' }],
    });
  });
  test('a replica that has asked to leave must leave: the request is repeated', () => {
    const leaving = { ...drained, drain: { state: 'drained', leaving: true, lacking: [] } } as const;
    expect(plan({ desired: 3, drain: record(2), reports: reports([0, 1, 2], { 2: leaving }) })).toMatchObject(
      {
        replicas: 3,
        drain: record(2),
        action: { type: 'leave', ordinal: 2 },
        events: [],
      },
    );
  });
  test('the record of a replica that does not respond is kept', () => {
    expect(
      plan({ desired: 3, drain: record(2), reports: new Map([[0, report(0, [0, 1, 2])]]) }),
    ).toMatchObject({ replicas: 3, drain: record(2), action: null });
  });
  test('additional replicas are added at once', () => {
    expect(
      plan({ desired: 5, drain: record(2), reports: reports([0, 1, 2], { 2: draining }) }),
    ).toMatchObject({ replicas: 5, action: { type: 'undrain' } });
  });
  test('the removal of a replica that has left is finished before scaling out', () => {
    const removed = record(2, { phase: 'Removed', configuration: 10 });
    expect(plan({ desired: 5, drain: removed, reports: reports([0, 1]) })).toMatchObject({
      replicas: 2,
      drain: removed,
    });
  });
});

describe('hibernation', () => {
  test('all replicas stop, after a drain that has started is finished', () => {
    expect(plan({ hibernated: true })).toMatchObject({ replicas: 0, events: [{ reason: 'Hibernating' }] });
    expect(plan({ hibernated: true, desired: 2, drain: record(2) })).toMatchObject({ replicas: 3 });
    expect(plan({ hibernated: true, current: 0, pods: new Set() })).toMatchObject({
      replicas: 0,
      events: [],
      inProgress: false,
    });
  });
  test('all replicas return on their volumes, even if fewer are desired by now', () =>
    expect(plan({ current: 0, pods: new Set(), reports: new Map(), desired: 1 })).toMatchObject({
      replicas: 3,
      events: [{ reason: 'WakingUp' }],
    }));
  test('the volume of a removed replica does not return', () => {
    const claims = claimsOf(0, 1, 2, 5);
    expect(plan({ current: 0, pods: new Set(), reports: new Map(), stopped: 3, claims }).replicas).toBe(3);
  });
  test('a StatefulSet that is created again stays without replicas', () =>
    expect(plan({ hibernated: true, current: null, pods: new Set() }).replicas).toBe(0));
  test('before the cluster exists, the first replica starts', () =>
    expect(plan({ hibernated: true, clusterExists: false, current: null }).replicas).toBe(1));
});

describe('special cases', () => {
  test('a replica that never joined needs no drain', () => {
    expect(plan({ desired: 2, drain: record(2), reports: reports([0, 1]) })).toMatchObject({
      drain: { phase: 'Removed' },
    });
  });
  test('a replica that joins after it was considered removed is drained', () => {
    const all = new Map([0, 1].map((of) => [of, report(of, [0, 1, 2], {}, 11)] as const));
    expect(
      plan({
        desired: 2,
        current: 2,
        drain: record(2, { phase: 'Removed', configuration: 10 }),
        reports: all,
      }),
    ).toMatchObject({ replicas: 3, drain: { phase: 'Draining' } });
  });
  test('reports with an older configuration are ignored', () => {
    const old = new Map([[0, report(0, [0, 1, 2], {}, 9)]]);
    expect(
      plan({
        desired: 2,
        current: 2,
        pods: new Set([0, 1]),
        drain: record(2, { phase: 'Removed', configuration: 10 }),
        reports: old,
      }),
    ).toMatchObject({ action: { type: 'deleteClaim' } });
  });
  test('the volume of a removed replica is not used again', () => {
    const put = plan({ desired: 5, claims: claimsOf(0, 1, 2, 4) });
    expect(put).toMatchObject({
      replicas: 4,
      scaleOutBlocked: { reason: 'StaleVolume', message: expect.stringContaining('data-shop-4') },
    });
    expect(plan({ desired: 5, claims: claimsOf(0, 1, 2, 3) })).toMatchObject({
      replicas: 3,
      scaleOutBlocked: { reason: 'StaleVolume' },
    });
  });
  test('the volume of a member is used, for example after the StatefulSet was scaled in manually', () => {
    expect(
      plan({ current: 2, pods: new Set([0, 1]), reports: new Map([[0, report(0, [0, 1, 2])]]) }),
    ).toMatchObject({ replicas: 3, scaleOutBlocked: null });
  });
  test('scaling out waits for the deletion of an old volume', () => {
    expect(
      plan({
        desired: 4,
        claims: new Map([...claimsOf(0, 1, 2), [3, { uid: 'x', deleting: true, lost: false }]]),
      }),
    ).toMatchObject({ replicas: 3, scaleOutBlocked: { reason: 'VolumeTerminating' }, inProgress: true });
  });
});

describe('a replica leaves the Services before it refuses clients', () => {
  const step = (
    withdrawnSeconds: number | null | undefined,
    notReadyMs: number,
    more: Partial<ScaleInput> = {},
  ) =>
    plan({
      desired: 2,
      drain: record(2),
      reports: reports([0, 1, 2], { 2: { withdrawnSeconds } }),
      notReadyMs: new Map([[2, notReadyMs]]),
      ...more,
    });
  test('it is drained when its pod has not been ready for a while', () => {
    expect(step(null, 0).action).toEqual({ type: 'withdraw', ordinal: 2 });
    expect(step(5, 0).action).toBeNull();
    expect(step(5, 1_000).action).toBeNull();
    expect(step(7, 3_000).action).toEqual({ type: 'drain', ordinal: 2 });
  });
  test('a pod that stays ready, or an older image, does not block the drain', () => {
    expect(step(15, 0).action?.type).toBe('drain');
    expect(step(undefined, 0).action?.type).toBe('drain');
  });
  test('the wait does not use up a short timeout', () =>
    expect(step(5, 0, { drainTimeoutMs: 55_000 }).scaleInBlocked).toBeNull());
  test('it returns if it is desired again', () =>
    expect(step(1, 0, { desired: 3 }).action).toEqual({ type: 'undrain', ordinal: 2 }));
});

test('a claim that has never had a volume does not block scaling out', () => {
  const claims = new Map([
    ...claimsOf(0, 1, 2),
    [3, { uid: 'c', deleting: false, lost: false, unused: true }],
  ]);
  expect(plan({ desired: 4, claims })).toMatchObject({ replicas: 4, scaleOutBlocked: null });
});
