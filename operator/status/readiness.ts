/**
 * The conditions Ready, Reconciling and Stalled, by which kstatus, and so Helm and Flux, judge a resource.
 * Exactly one of them is True.
 */
import type { BackupStatus } from '../resource/backup.ts';
import type { Problem } from '../scale/plan.ts';
import { condition, previousCondition, type BareCondition } from './condition.ts';
import type { StatusInput } from './input.ts';

export interface Readiness extends Problem {
  readonly type: 'Ready' | 'Reconciling' | 'Stalled';
}

/** Ready has the reason also while it is False, because most tools show only that condition. */
export const readinessConditions = ({ type, reason, message }: Readiness): BareCondition[] =>
  (['Ready', 'Reconciling', 'Stalled'] as const).map((each) =>
    condition(each, each === type, reason, each === type || each === 'Ready' ? message : ''),
  );

/** Helm gives up at once on Stalled, so problems that may pass by themselves must first miss the deadline. */
const NEEDS_PERSON: ReadonlySet<string> = new Set([
  'DataLost',
  'ForeignVolume',
  'IdentityLost',
  'ImageTooOld',
  'ProgressDeadlineExceeded',
  'StaleVolume',
  'TooFewReplicas',
  'VolumeExpansionFailed',
  'VolumesNotAdopted',
]);
/** Unlike a webhook that is down, or a timeout. */
const INVALID = /is invalid|failed to create typed patch object/;

const needsPerson = ({ reason, message }: Problem): boolean =>
  NEEDS_PERSON.has(reason) || (reason === 'ApplyFailed' && INVALID.test(message));

/** What the other conditions are made from. */
export interface Assessment {
  readonly problems: readonly Problem[];
  /** What the operator is doing; null if nothing. */
  readonly doing: Problem | null;
  readonly available: BareCondition;
  readonly replicating: BareCondition;
}

/** Whether replication has passed its test, or cannot be tested. */
export const isTested = ({ status, reason }: BareCondition): boolean =>
  status === 'True' || reason === 'ProbeDisabled';

/** The first thing that keeps the EdgeStore from being ready; null if there is none. */
function obstacle(
  input: StatusInput,
  { problems, doing, available, replicating }: Assessment,
): Problem | null {
  const { store, hibernated, hasFailed = false } = input;
  const first = problems.find(({ isAdvisory }) => isAdvisory !== true) ?? doing;
  if (first !== null) return first;
  const before = previousCondition(store, 'Ready');
  // After a failed write, it is not known whether the spec asks for an update.
  if (hasFailed && (before?.status !== 'True' || before.observedGeneration !== store.metadata.generation))
    return { reason: 'Applying', message: 'the operator has not applied the spec yet' };
  if (hibernated) return null;
  if (available.status !== 'True') return available;
  return isTested(replicating) || store.spec.paused ? null : replicating;
}

export function storeReadiness(input: StatusInput, assessment: Assessment): Readiness {
  const { store, scaleInBlocked, hibernated } = input;
  const verdict = (type: Readiness['type'], { reason, message }: Problem): Readiness => ({
    type,
    reason,
    message: message.slice(0, 32_000),
  });
  const lasting = assessment.problems.find(needsPerson) ?? scaleInBlocked;
  if (lasting !== null) return verdict('Stalled', lasting);
  const open = obstacle(input, assessment);
  if (open !== null) return verdict(store.spec.paused ? 'Stalled' : 'Reconciling', open);
  if (store.spec.paused)
    return { type: 'Ready', reason: 'Paused', message: 'the operator applies no changes (spec.paused)' };
  return hibernated
    ? { type: 'Ready', reason: 'Hibernated', message: 'all replicas are stopped, as spec.hibernated asks' }
    : { type: 'Ready', reason: 'UpToDate', message: 'the EdgeStore matches its spec, and serves clients' };
}

export const backupReadiness = ({ phase, message = '' }: BackupStatus): Readiness => ({
  type: phase === 'Completed' ? 'Ready' : phase === 'Failed' ? 'Stalled' : 'Reconciling',
  reason: phase,
  message,
});
