/**
 * During a cut, the controllers of both sides make pods for a Job. The merge keeps the Job that ran, with its
 * counts (merge/kinds/). These rules remove the pods that are left without work: they would start before a
 * controller deletes them, and those of a finished Job are never deleted.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { hasIndex, parseIndexes } from '../merge/kinds/index-ranges.ts';
import { hasEnded } from '../merge/kinds/job-status.ts';
import { hasStarted } from '../merge/kinds/preferences.ts';
import { itemsAt, nodeAt, number, textAt } from '../merge/tree.ts';
import { controllerOf, isTerminating, namespaceOf, numberAt, withField } from './fields.ts';
import { PODS } from './pods.ts';
import type { HealRule, Objects } from './rule.ts';

export const JOBS = 'jobs/';
const TRACKING = 'batch.kubernetes.io/job-tracking';
/** The name of a pod begins with at least this much of its Job's. */
const NAME_IN_PODS_LENGTH = 50;

const phaseOf = ({ tree }: DecodedObject): string => textAt(tree, 'status', 'phase');
/** '' unless the Job is indexed. */
const indexOf = ({ tree }: DecodedObject): string =>
  textAt(tree, 'metadata', 'annotations', 'batch.kubernetes.io/job-completion-index');
const isWaiting = (pod: DecodedObject): boolean => !hasStarted(pod.tree) && !isTerminating(pod);

/** Whether the work of a pod is done, or belongs to a Job that does not exist. */
function hasNoWork(objects: Objects, pod: DecodedObject): boolean {
  const owner = controllerOf(pod, 'batch/v1', 'Job')!;
  const path = `${JOBS}${namespaceOf(pod)}/${owner.name}`;
  const job = objects.get(path);
  // A Job that is stored encrypted cannot be read.
  if (job === null) return !objects.has(path);
  const status = nodeAt(job.tree, 'status');
  if (job.uid !== owner.uid || hasEnded(status)) return true;
  const index = indexOf(pod);
  return index !== '' && hasIndex(parseIndexes([textAt(status, 'completedIndexes')]), Number(index));
}

/** Each side has counted its own pods, and the merge knows only the larger number. */
function recount(objects: Objects, path: string, job: DecodedObject, succeeded: DecodedObject[]): void {
  const uncounted = itemsAt(job.tree, 'status', 'uncountedTerminatedPods', 'succeeded').map((uid) =>
    textAt(uid),
  );
  const counted = succeeded.filter(
    ({ uid, tree }) =>
      !uncounted.includes(uid) &&
      !itemsAt(tree, 'metadata', 'finalizers').some((one) => textAt(one) === TRACKING),
  );
  if (counted.length > numberAt(job.tree, 'status', 'succeeded'))
    objects.write(path, withField(job, ['status', 'succeeded'], number(String(counted.length))));
}

/**
 * Looks at a Job that both sides may have worked on. Deleting a pod that has not started loses nothing: the
 * controller makes another if it needs one.
 * @param isNew whether a pod has come from the other side
 */
function reviewJob(objects: Objects, path: string, isNew: (path: string) => boolean): void {
  const job = objects.get(path);
  if (job === null || hasEnded(nodeAt(job.tree, 'status'))) return;
  const name = textAt(job.tree, 'metadata', 'name').slice(0, NAME_IN_PODS_LENGTH);
  const pods = objects.list(`${PODS}${namespaceOf(job)}/${name}`, job.uid).flatMap((at) => {
    const pod = objects.get(at);
    const isOwn = pod !== null && controllerOf(pod, 'batch/v1', 'Job')?.uid === job.uid;
    return isOwn && !isTerminating(pod) ? [{ at, pod }] : [];
  });
  const succeeded = pods.map(({ pod }) => pod).filter((pod) => phaseOf(pod) === 'Succeeded');
  if (textAt(job.tree, 'spec', 'completionMode') !== 'Indexed') recount(objects, path, job, succeeded);

  const started = pods
    .map(({ pod }) => pod)
    .filter((pod) => hasStarted(pod.tree) && phaseOf(pod) !== 'Failed');
  const indexes = new Set(started.map(indexOf).filter((index) => index !== ''));
  const done = Math.max(succeeded.length, numberAt(job.tree, 'status', 'succeeded'));
  const completions = numberAt(job.tree, 'spec', 'completions') || Infinity;
  const wanted = Math.min(numberAt(job.tree, 'spec', 'parallelism'), completions - done);
  let active = started.length - succeeded.length;
  for (const { at, pod } of pods) {
    if (!isWaiting(pod) || !isNew(at)) continue;
    if (active >= wanted || indexes.has(indexOf(pod))) objects.write(at, null);
    else active++;
  }
}

export function jobRules(objects: Objects): HealRule[] {
  /** Waiting pods that a peer has created, until the review of its changes. */
  const arrivals = new Set<string>();
  const pods: HealRule = {
    resource: PODS,
    amend({ path, shown, arrived: pod }) {
      if (shown !== null || pod === null || !isWaiting(pod)) return null;
      if (controllerOf(pod, 'batch/v1', 'Job') === undefined) return null;
      arrivals.add(path);
      if (!hasNoWork(objects, pod)) return null;
      const stillHolds = (): boolean => !objects.has(path) && hasNoWork(objects, pod);
      return { object: null, takenBack: 'a pod for work that is done', stillHolds };
    },
    review(path) {
      const pod = arrivals.delete(path) ? objects.get(path) : null;
      if (pod === null || !isWaiting(pod) || controllerOf(pod, 'batch/v1', 'Job') === undefined) return;
      if (hasNoWork(objects, pod)) objects.write(path, null);
    },
  };
  const jobs: HealRule = {
    resource: JOBS,
    when: 'either',
    review: (path) => reviewJob(objects, path, (pod) => arrivals.has(pod)),
  };
  // The review of a Job needs the arrivals, which that of its pods forgets.
  return [jobs, pods];
}
