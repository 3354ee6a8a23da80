/** Whether clients can read and write, and through which primary. */
import { primaryServiceName } from '../desired/names.ts';
import { electedPrimary } from '../replica/group.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import type { Problem } from '../scale/plan.ts';
import { condition, type BareCondition } from './condition.ts';
import type { StatusInput } from './input.ts';
import { noQuorum } from './quorum.ts';

const reportsOfReady = ({ pods, reports }: StatusInput): ReplicaReport[] =>
  pods.flatMap(({ ready, ordinal }) => (ready ? (reports.get(ordinal) ?? []) : []));

export function primaryOf(input: StatusInput): string | undefined {
  return input.group === undefined ? input.primary : electedPrimary(reportsOfReady(input));
}

/** Why requests fail although replicas are ready; null if they do not. */
function obstacle(input: StatusInput, ready: number): Problem | null {
  const { store, group, pods, primary } = input;
  const { writeAcks, federation } = store.spec;
  if (ready < writeAcks && federation === undefined)
    return { reason: 'TooFewReplicas', message: `a write needs ${writeAcks} (spec.writeAcks)` };
  if (group === undefined)
    return pods.some((pod) => pod.name === primary && pod.ready)
      ? null
      : { reason: 'NoPrimary', message: `${primaryServiceName(store.metadata.name)} leads to none` };
  // That the operator gets no answer says nothing about clients.
  return reportsOfReady(input).length > 0 && primaryOf(input) === undefined
    ? { reason: 'NoPrimary', message: 'the group has not elected a primary' }
    : null;
}

export function availableCondition(input: StatusInput): BareCondition {
  const { pods, refused, hibernated } = input;
  const ready = pods.filter((pod) => pod.ready).length;
  const stopped = noQuorum(input);
  if (stopped !== null) return condition('Available', false, stopped.reason, stopped.message);
  if (ready > 0) {
    const count = ready === 1 ? '1 replica is ready' : `${ready} replicas are ready`;
    const problem = obstacle(input, ready);
    return problem === null
      ? condition('Available', true, 'ReplicasReady', count)
      : condition('Available', false, problem.reason, `${count}, but ${problem.message}`);
  }
  if (refused !== null) return condition('Available', false, refused.reason, refused.message);
  return hibernated
    ? condition('Available', false, 'Hibernated', 'all replicas are stopped (spec.hibernated)')
    : condition('Available', false, 'NoReplicaReady', 'no replica is ready');
}
