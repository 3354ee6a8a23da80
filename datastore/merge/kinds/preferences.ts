/**
 * Which of several objects wins as a whole, for kinds of which one side's object can stand for work or data
 * and the other's for nothing. The controllers of both sites make a Job for each tick of a CronJob, for
 * example, but only one site may be able to run it.
 */
import { itemsAt, nodeAt, textAt, type FieldsNode } from '../tree.ts';
import { countAt, trueCondition } from './job-status.ts';

/** The object with the higher rank wins. */
type Preference = (object: FieldsNode) => number;

/** 0: as far as its status says, no pod has run. */
export function rankOfJob(job: FieldsNode): number {
  const status = nodeAt(job, 'status');
  const ended = (how: string): number =>
    countAt(status, how) + itemsAt(status, 'uncountedTerminatedPods', how).length;
  if (trueCondition(status, 'Complete') !== undefined) return 4;
  if (ended('succeeded') > 0) return 3;
  if (countAt(status, 'ready') > 0) return 2;
  // At the deadline, pods that have never started count as failed, too.
  const failure = trueCondition(status, 'FailureTarget') ?? trueCondition(status, 'Failed');
  if (textAt(failure, 'reason') === 'DeadlineExceeded') return 0;
  return failure !== undefined || ended('failed') > 0 ? 1 : 0;
}

/** Whether a kubelet has reported on the pod. A binding alone may never have reached the node. */
export const hasStarted = (pod: FieldsNode): boolean =>
  textAt(pod, 'status', 'startTime') !== '' || !['', 'Pending'].includes(textAt(pod, 'status', 'phase'));

/** How many of the facts hold. Each implies the ones before it. */
const stage = (...facts: boolean[]): number => facts.lastIndexOf(true) + 1;

export const preferences: Readonly<Record<string, Preference>> = {
  'job-that-ran': rankOfJob,
  'started-pod': (pod) =>
    stage(hasStarted(pod), ['Running', 'Succeeded'].includes(textAt(pod, 'status', 'phase'))),
  'bound-claim': (claim) =>
    stage(textAt(claim, 'spec', 'volumeName') !== '', textAt(claim, 'status', 'phase') === 'Bound'),
  'bound-volume': (volume) =>
    stage(textAt(volume, 'spec', 'claimRef', 'uid') !== '', textAt(volume, 'status', 'phase') === 'Bound'),
};
