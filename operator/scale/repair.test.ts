import { describe, expect, test } from '@jest/globals';
import { groupOf, report, reports } from '../testing.ts';
import type { EdgeStoreStatus } from '../resource/status.ts';
import { planRepair, type RepairInput, type RepairPod } from './repair.ts';

const pod = (more: Partial<RepairPod> = {}): RepairPod => ({
  uid: 'pod',
  ready: false,
  deleting: false,
  unschedulable: false,
  saysRemoved: false,
  withoutVolumeMs: null,
  ...more,
});
const claim = (uid: string, lost = false) => ({ uid, deleting: false, lost });
const ready = pod({ ready: true });
/** Three replicas that have served from the claims c0, c1 and c2. */
const plan = (more: Partial<RepairInput> = {}) =>
  planRepair({
    name: 'shop',
    clusterExists: true,
    federated: false,
    replicas: 3,
    drainingOrdinal: null,
    pods: new Map([0, 1, 2].map((ordinal) => [ordinal, ready])),
    claims: new Map([0, 1, 2].map((ordinal) => [ordinal, claim(`c${ordinal}`)])),
    reports: reports([0, 1, 2]),
    status: {
      replicaStatus: [0, 1, 2].map((ordinal) => ({ name: `shop-${ordinal}`, volume: `c${ordinal}` })),
    } as unknown as EdgeStoreStatus,
    replaceAfterMs: null,
    ...more,
  });
const nothing = { action: null, events: [], problem: null };
const survivors = (...ordinals: number[]) =>
  new Map([...reports([0, 1, 2])].filter(([ordinal]) => ordinals.includes(ordinal)));

describe('a replica is replaced', () => {
  test('not while it is ready', () => expect(plan()).toEqual(nothing));
  test('if its PersistentVolume no longer exists', () => {
    const lost = {
      claims: new Map([...[0, 1].map((each) => [each, claim(`c${each}`)] as const), [2, claim('c2', true)]]),
      pods: new Map([
        [0, ready],
        [1, ready],
        [2, pod()],
      ]),
      reports: survivors(0, 1),
    };
    expect(plan(lost)).toMatchObject({
      action: { type: 'replace', ordinal: 2, claimUid: 'c2', podUid: 'pod' },
      events: [{ reason: 'ReplacingReplica' }],
    });
  });
  test('during a drain only if it does not run: otherwise it still hands over its writes', () => {
    const lost = (more: Partial<RepairPod>) => ({
      drainingOrdinal: 2,
      claims: new Map([[2, claim('c2', true)]]),
      pods: new Map([
        [0, ready],
        [2, pod(more)],
      ]),
      reports: survivors(0, 1),
    });
    expect(plan(lost({}))).toEqual(nothing);
    // Nobody could end this drain.
    expect(plan(lost({ unschedulable: true }))).toMatchObject({ action: { type: 'replace', ordinal: 2 } });
  });
  test('if an earlier run has deleted the claim, but was interrupted before it deleted the pod', () => {
    const interrupted = (more: Partial<RepairPod>) => ({
      claims: new Map([[2, { uid: 'c2', deleting: true, lost: false }]]),
      pods: new Map([
        [0, ready],
        [2, pod({ saysRemoved: true, ...more })],
      ]),
      reports: reports([0, 1]),
    });
    expect(plan(interrupted({}))).toMatchObject({ action: { ordinal: 2, podUid: 'pod' }, events: [] });
    expect(plan(interrupted({ deleting: true }))).toEqual(nothing);
  });
  test('not again if its new claim is seen before the old pod is gone', () => {
    const pods = new Map([
      [0, ready],
      [2, pod({ saysRemoved: true, deleting: true })],
    ]);
    expect(plan({ pods, claims: new Map([[2, claim('new')]]), reports: reports([0, 1]) })).toEqual(nothing);
  });
  test('only while a ready one has the data', () => {
    const pods = new Map([
      [0, pod()],
      [2, pod({ withoutVolumeMs: 60_000 })],
    ]);
    expect(plan({ pods, reports: survivors(0), replaceAfterMs: 30_000 })).toEqual(nothing);
  });
  test('if the cluster has removed it, but not if it is still a member', () => {
    const pods = new Map([
      [0, ready],
      [1, ready],
      [2, pod({ saysRemoved: true })],
    ]);
    expect(plan({ pods, reports: reports([0, 1]) })).toMatchObject({
      action: { type: 'replace', ordinal: 2 },
    });
    expect(plan({ pods, reports: survivors(0, 1) })).toEqual(nothing);
  });
  test('if no node can mount its volume for too long, and the spec allows it', () => {
    const pods = new Map([
      [0, ready],
      [1, ready],
      [2, pod({ withoutVolumeMs: 60_000 })],
    ]);
    expect(plan({ pods, reports: survivors(0, 1) })).toEqual(nothing);
    expect(plan({ pods, reports: survivors(0, 1), replaceAfterMs: 90_000 })).toEqual(nothing);
    expect(plan({ pods, reports: survivors(0, 1), replaceAfterMs: 30_000 })).toMatchObject({
      action: { type: 'replace', ordinal: 2 },
    });
  });
});

describe('most members have lost their disks', () => {
  const alone = new Map(
    [...survivors(0)].map(([ordinal, report]) => [ordinal, { ...report, alarms: ['NO-MAJORITY'] }]),
  );
  const claims = new Map([
    [0, claim('c0')],
    [1, claim('new1')],
    [2, claim('new2')],
  ]);
  const pods = new Map([
    [0, ready],
    [1, pod()],
    [2, pod()],
  ]);
  test('they are removed from the cluster, so that they can join again', () =>
    expect(plan({ reports: alone, claims, pods })).toMatchObject({
      action: { type: 'forceRemove', ordinal: 0, members: ['a1', 'a2'] },
      events: [{ reason: 'MajorityLost' }],
    }));
  test('not if one of them may still have its disk, or members are in other clusters', () => {
    expect(plan({ reports: alone, claims: new Map([...claims, [2, claim('c2')]]), pods })).toEqual(nothing);
    expect(plan({ reports: alone, claims, pods, federated: true })).toEqual(nothing);
    // It has joined since, but the operator cannot reach it.
    expect(plan({ reports: alone, claims, pods: new Map([...pods, [2, ready]]) })).toEqual(nothing);
  });
});

describe('no replica has data', () => {
  const only = { replicas: 1, pods: new Map([[0, pod()]]) };
  test('an only replica with a new volume can only be restored', () => {
    expect(plan({ ...only, claims: new Map([[0, claim('new')]]), reports: new Map() })).toMatchObject({
      action: null,
      problem: { reason: 'DataLost', message: expect.stringContaining('restore a backup') },
    });
    const waiting = [...reports([0], { 0: { serving: false, why: 'catching up with the cluster' } })].map(
      ([ordinal, report]) =>
        [ordinal, { ...report, configuration: { ...report.configuration, number: 0 } }] as const,
    );
    expect(plan({ ...only, reports: new Map(waiting), status: undefined })).toMatchObject({
      problem: { reason: 'DataLost' },
    });
  });
  test('a replica that only restarts is no loss', () =>
    expect(plan({ ...only, reports: new Map() })).toEqual(nothing));
});

describe('a survivor without a quorum', () => {
  const survivor = (voters: number[], alarms: string[] = []) => {
    const group = { kind: 'quorum', hasMajority: false, voters: voters.map((of) => `shop-${of}`) } as const;
    const own = report(0, voters, { ...groupOf(0, [0], group), serving: false, alarms });
    return { replicas: voters.length, reports: new Map([[0, own]]) };
  };
  const pods = new Map([
    [0, pod()],
    [1, pod({ withoutVolumeMs: 60_000 })],
  ]);
  const withSecond = (second: ReturnType<typeof claim>) =>
    new Map([
      [0, claim('c0')],
      [1, second],
    ]);
  test('is enough to replace a volume that no longer exists', () =>
    expect(plan({ ...survivor([0, 1, 2]), pods, claims: withSecond(claim('c1', true)) })).toMatchObject({
      action: { type: 'replace', ordinal: 1 },
    }));
  test('is enough to give up a volume that may return only if it is one of two voters', () => {
    expect(plan({ ...survivor([0, 1, 2]), pods, replaceAfterMs: 1 })).toEqual(nothing);
    expect(plan({ ...survivor([0, 1]), pods, replaceAfterMs: 1 }).action?.type).toBe('replace');
  });
  test('is not enough if a witness may have let the other voter go on alone', () => {
    const two = survivor([0, 1]);
    two.reports.get(0).group.witness = { inReach: false, inSync: ['shop-0', 'shop-1'], problem: 'p' };
    expect(plan({ ...two, pods, replaceAfterMs: 1 })).toEqual(nothing);
  });
  test('removes the members whose disks are lost', () =>
    expect(
      plan({ ...survivor([0, 1], ['NO-MAJORITY']), pods, claims: withSecond(claim('new')) }).action,
    ).toEqual({ type: 'forceRemove', ordinal: 0, members: ['a1'] }));
});
