/** The kind of a group, its voters, and whether it has a quorum. */
import { votersOf } from '../desired/quorum.ts';
import {
  electedPrimary,
  lacksQuorum,
  reportedKind,
  reportedVoters,
  reportedWitness,
} from '../replica/group.ts';
import type { EdgeStoreStatus } from '../resource/status.ts';
import type { Problem } from '../scale/plan.ts';
import { condition, type BareCondition } from './condition.ts';
import type { StatusInput } from './input.ts';

const reportsOf = ({ reports }: StatusInput) => [...reports.values()];

/** While no replica tells, the last known values stay: they say which pods must return. */
export function quorumStatus(input: StatusInput): Pick<EdgeStoreStatus, 'groupKind' | 'voters' | 'witness'> {
  const { spec, status } = input.store;
  const groupKind = reportedKind(reportsOf(input)) ?? status?.groupKind;
  if (spec.group === undefined || groupKind === undefined) return {};
  const voters = groupKind === 'Quorum' ? (reportedVoters(reportsOf(input)) ?? status?.voters) : undefined;
  return { groupKind, ...(voters === undefined ? {} : { voters }), ...witnessStatus(input) };
}

function witnessStatus(input: StatusInput): Pick<EdgeStoreStatus, 'witness'> {
  const { spec, status } = input.store;
  const reported = reportedWitness(reportsOf(input));
  if (reported !== undefined) {
    const { inSync, problem } = reported;
    return { witness: { inSync, ...(problem === null ? {} : { problem }) } };
  }
  if (spec.witness === undefined) return {};
  return { witness: { inSync: status?.witness?.inSync ?? [], problem: 'no voter reports on the witness' } };
}

/** null if either voter may fail, or if the operator itself is replacing or adding one. */
export function noFailover(input: StatusInput): Problem | null {
  const { witness, voters = [] } = quorumStatus(input);
  if (witness?.problem === undefined || input.updating || voters.length < 2) return null;
  return { reason: 'NoFailover', message: witness.problem, isAdvisory: true };
}

/** null if the group has a quorum or needs none, or if the operator cannot tell. */
export function noQuorum(input: StatusInput): Problem | null {
  const { pods, reports, store } = input;
  const { groupKind, voters = [] } = quorumStatus(input);
  if (groupKind !== 'Quorum' || input.hibernated) return null;
  // A pod that is ready has a quorum, even if the operator cannot ask it.
  if (pods.some(({ ready, ordinal }) => ready && !reports.has(ordinal))) return null;
  const members = reportsOf(input).filter(({ group }) => group?.kind === 'quorum');
  if (members.length === 0 || !members.every(lacksQuorum)) return null;
  return {
    reason: 'NoQuorum',
    message:
      `the group has no quorum: most of its voters (${voters.join(', ')}) are down, cut off or have lost ` +
      'their volumes. Bring them back or, if that is impossible, see ' +
      `"kubectl edgestore group continue --help". ${store.metadata.name} accepts no writes until then`,
  };
}

/** An older image ignores the variables. During an update, the new image may still come. */
export function imageTooOld(input: StatusInput): Problem | null {
  const { withoutQuorum, voters } = input.store.spec;
  if (input.updating || (withoutQuorum !== 'stop' && voters === undefined)) return null;
  const old = reportsOf(input).find(({ group }) => group != null && group.kind === undefined);
  if (old === undefined) return null;
  return {
    reason: 'ImageTooOld',
    message:
      `${old.name} runs version ${old.version}, which has no quorum groups, so each part of a split group ` +
      'goes on alone. Set spec.image to 0.8.0 or later, or remove spec.withoutQuorum and spec.voters',
  };
}

/** What the replicas have yet to do by themselves once all have the spec's settings; null if nothing. */
export function quorumActivity(input: StatusInput): Problem | null {
  const { spec } = input.store;
  const { groupKind, voters = [] } = quorumStatus(input);
  if (spec.withoutQuorum === undefined && spec.witness === undefined) return null;
  const wanted = spec.withoutQuorum === 'continue' ? 'Merging' : 'Quorum';
  if (groupKind !== wanted)
    return {
      reason: 'ChangingGroupKind',
      message: `waiting for the replicas to become a ${wanted.toLowerCase()} group`,
    };
  const count = Math.min(input.desired, votersOf(spec));
  return wanted === 'Quorum' && voters.length !== count
    ? { reason: 'ChangingVoters', message: `${voters.length} replicas vote, and ${count} should` }
    : null;
}

/** The condition HasQuorum, which only groups have. */
export function quorumConditions(input: StatusInput): BareCondition[] {
  const { withoutQuorum, writeAcks } = input.store.spec;
  const { groupKind, voters = [] } = quorumStatus(input);
  const is = (isTrue: boolean, reason: string, message: string): BareCondition[] => [
    condition('HasQuorum', isTrue, reason, message),
  ];
  if (groupKind === undefined) return [];
  if (groupKind === 'Merging') {
    const merges = 'this is a merging group: if it splits, each part goes on alone';
    return withoutQuorum === undefined && writeAcks > 1
      ? is(
          false,
          'QuorumRecommended',
          `${merges}, and spec.writeAcks does not keep locks exact. Set spec.withoutQuorum to stop`,
        )
      : is(false, 'MergingGroup', merges);
  }
  const problem = noQuorum(input);
  if (problem !== null) return is(false, problem.reason, problem.message);
  const hasPrimary = electedPrimary(reportsOf(input)) !== undefined;
  return hasPrimary || input.pods.some(({ ready }) => ready)
    ? is(true, 'QuorumReached', `the voters are ${voters.join(', ')}`)
    : is(false, 'NoReplicaReady', 'no replica is ready');
}
