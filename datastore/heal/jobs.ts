/**
 * During a cut, the controllers of both sides make pods for a Job. The merge keeps the Job that ran, with its
 * counts (merge/kinds/). These rules remove the pods that are left without work: they would start before a
 * controller deletes them, and those of a finished Job are never deleted.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { hasIndex, parseIndexes } from '../merge/kinds/index-ranges.ts';
import { hasEnded } from '../merge/kinds/job-status.ts';
import { hasStarted } from '../merge/kinds/preferences.ts';
import { isTerminating } from '../merge/terminating.ts';
import { itemsAt, nodeAt, number, textAt } from '../merge/tree.ts';
import { controllerOf, namespaceOf, numberAt, withField } from './fields.ts';
import { NAME_IN_PODS_LENGTH, PODS } from './pods.ts';
import type { HealRule, Objects, Verdict } from './rule.ts';

export const JOBS = 'jobs/';
const TRACKING = 'batch.kubernetes.io/job-tracking';

const phaseOf = ({ tree }: DecodedObject): string => textAt(tree, 'status', 'phase');
const hasSucceeded = (pod: DecodedObject): boolean => phaseOf(pod) === 'Succeeded';
/** '' unless the Job is indexed. */
const indexOf = ({ tree }: DecodedObject): string =>
  textAt(tree, 'metadata', 'annotations', 'batch.kubernetes.io/job-completion-index');
const isWaiting = (pod: DecodedObject): boolean => !hasStarted(pod.tree) && !isTerminating(pod);

const jobPathOf = (pod: DecodedObject): string =>
  `${JOBS}${namespaceOf(pod)}/${controllerOf(pod, 'batch/v1', 'Job')!.name}`;

/** Whether the work of a pod is done, or belongs to a Job that does not exist. */
function hasNoWork(objects: Objects, pod: DecodedObject): boolean {
  const owner = controllerOf(pod, 'batch/v1', 'Job')!;
  const path = jobPathOf(pod);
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

/** The pods of a Job that work, wait or have succeeded, by path. */
function podsOf(objects: Objects, job: DecodedObject): Map<string, DecodedObject> {
  const name = textAt(job.tree, 'metadata', 'name').slice(0, NAME_IN_PODS_LENGTH);
  const pods = new Map<string, DecodedObject>();
  for (const path of objects.list(`${PODS}${namespaceOf(job)}/${name}`, job.uid)) {
    const pod = objects.get(path);
    if (pod === null || isTerminating(pod) || phaseOf(pod) === 'Failed') continue;
    if (controllerOf(pod, 'batch/v1', 'Job')?.uid === job.uid) pods.set(path, pod);
  }
  return pods;
}

/** Whether the Job has work for a pod besides the others. */
function needs(job: DecodedObject, pod: DecodedObject, others: readonly DecodedObject[]): boolean {
  if (indexOf(pod) !== '' && others.some((other) => indexOf(other) === indexOf(pod))) return false;
  const succeeded = others.filter(hasSucceeded).length;
  // An Indexed Job can have run an index twice, and its indexes say what is left.
  const completions = (indexOf(pod) === '' && numberAt(job.tree, 'spec', 'completions')) || Infinity;
  const left = completions - Math.max(succeeded, numberAt(job.tree, 'status', 'succeeded'));
  return others.length - succeeded < Math.min(numberAt(job.tree, 'spec', 'parallelism'), left);
}

/**
 * Looks at a Job that both sides may have worked on. Deleting a pod that has not started loses nothing: the
 * controller makes another if it needs one.
 * @param isNew whether a pod has come from the other side
 */
function reviewJob(objects: Objects, path: string, isNew: (path: string) => boolean): void {
  const job = objects.get(path);
  if (job === null || hasEnded(nodeAt(job.tree, 'status'))) return;
  const pods = podsOf(objects, job);
  const kept = [...pods.values()].filter((pod) => !isWaiting(pod));
  if (textAt(job.tree, 'spec', 'completionMode') !== 'Indexed')
    recount(objects, path, job, kept.filter(hasSucceeded));
  for (const [at, pod] of pods) {
    if (!isWaiting(pod) || !isNew(at)) continue;
    if (needs(job, pod, kept)) kept.push(pod);
    else objects.write(at, null);
  }
}

/**
 * For a client's creation of a pod while sites reconnect. The Job controller learns of Jobs and of pods separately, so
 * it may make one for a Job that has lost, or whose pods from the other side it has not seen yet.
 */
export function verdictOnJobPod(objects: Objects, pod: DecodedObject): Verdict {
  if (!isWaiting(pod) || controllerOf(pod, 'batch/v1', 'Job') === undefined) return null;
  const job = objects.get(jobPathOf(pod));
  const isNeeded =
    !hasNoWork(objects, pod) && (job === null || needs(job, pod, [...podsOf(objects, job).values()]));
  return isNeeded ? null : { refused: 'the Job needs no further pod' };
}

export function jobRules(objects: Objects): HealRule[] {
  /** Waiting pods that a peer has created, until the review of its changes. */
  const arrivals = new Set<string>();
  const pods: HealRule = {
    resource: PODS,
    runsEarly: true,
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
