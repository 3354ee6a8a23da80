/**
 * The status of a Job is the only record of its progress: the controller counts each pod once, and never
 * looks at a finished Job again. So a merge must not take back what either side has counted or concluded.
 */
import {
  equal,
  itemsAt,
  list,
  nodeAt,
  number,
  replaceAt,
  string,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../tree.ts';
import { countIndexes, formatIndexes, parseIndexes, withoutIndexes } from './index-ranges.ts';

const UNCOUNTED = 'uncountedTerminatedPods';
/** The conditions that end a Job, the strongest first. Work that is done outweighs a failure elsewhere. */
const ENDINGS = ['Complete', 'SuccessCriteriaMet', 'Failed', 'FailureTarget'];

/** JSON leaves out a count of 0. */
export function countAt(tree: TreeNode | undefined, ...path: string[]): number {
  const node = nodeAt(tree, ...path);
  return node?.kind === 'number' ? Number(node.text) : 0;
}

export const trueCondition = (status: TreeNode | undefined, type: string): TreeNode | undefined =>
  itemsAt(status, 'conditions').find(
    (condition) => textAt(condition, 'type') === type && textAt(condition, 'status') === 'True',
  );

/** Whether the Job has ended, or only waits for its pods to stop. */
export const hasEnded = (status: TreeNode | undefined): boolean =>
  ENDINGS.some((type) => trueCondition(status, type) !== undefined);

/** @param sides the versions of the Job that were merged, the latest first */
export function withCountedPods(job: FieldsNode, sides: readonly FieldsNode[]): FieldsNode {
  const statuses = sides.flatMap((side) => nodeAt(side, 'status') ?? []);
  // kube-apiserver accepts an ending only with the times and counts that belong to it, and with no other.
  const [ended] = ENDINGS.flatMap((type) => statuses.filter((status) => trueCondition(status, type)));
  const base = ended ?? nodeAt(job, 'status');
  if (base?.kind !== 'fields') return job;
  const counted = withCounts(base, statuses, ended !== undefined);
  const isIndexed = textAt(job, 'spec', 'completionMode') === 'Indexed';
  const status = isIndexed ? withIndexes(counted, statuses, countAt(job, 'spec', 'completions')) : counted;
  return replaceAt(job, ['status'], status);
}

function withCounts(base: FieldsNode, statuses: readonly TreeNode[], isEnded: boolean): FieldsNode {
  let status = base;
  const listed = new Set<string>();
  for (const how of ['succeeded', 'failed']) {
    // A pod moves from the list to the count. With the list of another side it could be counted twice.
    const waiting = (side: TreeNode): readonly TreeNode[] => itemsAt(side, UNCOUNTED, how);
    const furthest = [base, ...statuses].reduce((a, b) =>
      (countAt(b, how) - countAt(a, how) || waiting(b).length - waiting(a).length) > 0 ? b : a,
    );
    status = withCount(status, how, countAt(furthest, how));
    if (isEnded) continue;
    // One side can have seen a pod succeed that the other gave up. kube-apiserver refuses it in both lists.
    const uids = waiting(furthest).filter((uid) => listed.size < listed.add(textAt(uid)).size);
    if (!equal(list(uids), list(waiting(base))))
      status = replaceAt(status, [UNCOUNTED, how], uids.length === 0 ? undefined : list(uids));
  }
  return status;
}

function withIndexes(base: FieldsNode, statuses: readonly TreeNode[], completions: number): FieldsNode {
  const union = (field: string) =>
    parseIndexes(
      statuses.map((side) => textAt(side, field)),
      completions,
    );
  const completed = union('completedIndexes');
  const failed = withoutIndexes(union('failedIndexes'), completed);
  let status = withCount(base, 'succeeded', countIndexes(completed));
  for (const [field, ranges] of Object.entries({ completedIndexes: completed, failedIndexes: failed })) {
    const text = formatIndexes(ranges);
    if (text !== textAt(status, field)) status = replaceAt(status, [field], string(text));
  }
  return status;
}

const withCount = (status: FieldsNode, field: string, count: number): FieldsNode =>
  count === countAt(status, field) ? status : replaceAt(status, [field], number(String(count)));
