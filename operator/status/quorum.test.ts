import { expect, test } from '@jest/globals';
import type { GroupReport, ReplicaReport } from '../replica/replica-api.ts';
import type { EdgeStoreSpec } from '../resource/spec.ts';
import { edgestore, groupOf, report } from '../testing.ts';
import type { StatusInput } from './input.ts';
import { computeStatus } from './status.ts';

const ALL = [0, 1, 2];
const voters = ALL.map((ordinal) => `shop-${ordinal}`);
const QUORUM = { kind: 'quorum', voters, hasMajority: true } as const;
const ALONE = { ...QUORUM, hasMajority: false, primary: null, role: 'electing' };
const STOP = { group: 'a', withoutQuorum: 'stop' } as const;

const pods = (...ready: boolean[]): StatusInput['pods'] =>
  ready.map((is, ordinal) => ({ name: `shop-${ordinal}`, ordinal, ready: is, image: 'i:1', problem: null }));
const saying = (ordinals: number[], group: Partial<GroupReport>, more: Partial<ReplicaReport> = {}) =>
  new Map(ordinals.map((each) => [each, report(each, ALL, { ...groupOf(each, ALL, group), ...more })]));

/** The status after one in which the group was as `spec` asks. */
function statusOf(more: Partial<StatusInput>, spec: Partial<EdgeStoreSpec> = STOP) {
  const input: StatusInput = {
    store: edgestore(spec),
    nowMs: 0,
    clusterId: 'c1',
    desired: 3,
    current: 3,
    lastScaleTime: undefined,
    hibernated: false,
    volumes: new Map(),
    probe: { result: 'passed', message: 'm' },
    pods: pods(true, true, true),
    reports: saying(ALL, spec.withoutQuorum === 'stop' ? QUORUM : { kind: 'merging' }),
    group: 'a',
    drain: null,
    scaleInBlocked: null,
    updating: false,
    waitingFor: null,
    refused: null,
    problems: [],
  };
  const status = computeStatus({ ...input, store: edgestore(spec, computeStatus(input)), ...more });
  const conditions = (status.conditions ?? []).map(({ type, status, reason }) => [
    type,
    `${status} ${reason}`,
  ]);
  return { ...status, ...(Object.fromEntries(conditions) as Record<string, string>) };
}

test('the status names the kind and the voters', () =>
  expect(statusOf({})).toMatchObject({
    phase: 'Ready',
    groupKind: 'Quorum',
    voters,
    HasQuorum: 'True QuorumReached',
  }));

test('a lone voter has no quorum, even while its pod still counts as ready', () => {
  for (const isReady of [true, false])
    expect(statusOf({ pods: pods(isReady, false, false), reports: saying([0], ALONE) })).toMatchObject({
      Available: 'False NoQuorum',
      Degraded: 'True NoQuorum',
      HasQuorum: 'False NoQuorum',
    });
});

test('a replica that is cut off says nothing about those that the operator cannot ask', () =>
  expect(statusOf({ pods: pods(false, true, true), reports: saying([0], ALONE) })).toMatchObject({
    Available: 'True ReplicasReady',
    HasQuorum: 'True QuorumReached',
  }));

test('a replica with an empty disk does not change the kind', () =>
  expect(
    statusOf({ pods: pods(false), reports: saying([0], { kind: 'merging', primary: null }) }),
  ).toMatchObject({ groupKind: 'Quorum', voters, HasQuorum: 'False NoReplicaReady' }));

test('the store is not ready before it has the kind and the voters of its spec', () => {
  expect(statusOf({ reports: saying(ALL, { kind: 'merging' }) })).toMatchObject({
    phase: 'Starting',
    Ready: 'False ChangingGroupKind',
  });
  expect(statusOf({ reports: saying(ALL, { ...QUORUM, voters: ['shop-0'] }) })).toMatchObject({
    Ready: 'False ChangingVoters',
  });
});

test('an image without quorum groups is named, unless an update may replace it', () => {
  expect(statusOf({ reports: saying(ALL, {}) })).toMatchObject({
    groupKind: 'Merging',
    Stalled: 'True ImageTooOld',
  });
  expect(statusOf({ reports: saying(ALL, {}), updating: true })).toMatchObject({ phase: 'Updating' });
});

test('settings may differ during an update', () => {
  const reports = saying(ALL, QUORUM, {
    alarms: ['groupSettings'],
    problems: ['the members of group "a" differ'],
  });
  expect(statusOf({ reports, updating: true })).toMatchObject({ Degraded: 'False Healthy' });
  expect(statusOf({ reports })).toMatchObject({ Degraded: 'True AlarmRaised' });
});

test('a merging group with writeAcks is told to use a quorum, and stays healthy', () => {
  expect(statusOf({}, { group: 'a', writeAcks: 2 })).toMatchObject({
    phase: 'Ready',
    HasQuorum: 'False QuorumRecommended',
  });
  expect(statusOf({}, { group: 'a', writeAcks: 2, withoutQuorum: 'continue' })).toMatchObject({
    HasQuorum: 'False MergingGroup',
  });
});

test("either voter's problem with the witness is shown, but not a learner's, and the store stays Ready", () => {
  const inSync = voters.slice(0, 2);
  const group = (problem) => ({ ...QUORUM, voters: inSync, witness: { inReach: true, inSync, problem } });
  const failingAt = (ordinal) => {
    const failing = saying([ordinal], group('down'), { alarms: ['noFailover'], problems: ['down'] });
    return statusOf(
      { reports: new Map([...saying(ALL, group(null)), ...failing]) },
      { ...STOP, witness: { hub: true } },
    );
  };
  expect(failingAt(2).witness).toEqual({ inSync });
  expect(failingAt(1)).toMatchObject({
    witness: { inSync, problem: 'down' },
    Degraded: 'True NoFailover',
    Ready: expect.stringMatching(/^True/),
  });
});
