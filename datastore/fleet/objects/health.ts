/** Whether an object has become what its spec asks for, as `kubectl rollout status` and Helm judge it. */
import { encode, type DecodedObject } from '../../merge/codec/codec.ts';
import { bool, equal, fields, itemsAt, nodeAt, string, textAt, type TreeNode } from '../../merge/tree.ts';

export const MESSAGE_MAX = 512;
/** A larger status stays at the site. */
export const STATUS_BYTES_MAX = 16_384;

export interface Verdict {
  readonly health: 'ready' | 'progressing' | 'failing';
  /** What it waits for, or why it has failed. */
  readonly message: string;
}

export interface CopyHealth extends Verdict {
  /** An encoded object of the same kind that has only a name and the status. */
  readonly status: Uint8Array | null;
}

const READY: Verdict = { health: 'ready', message: '' };
const progressing = (message: string): Verdict => ({ health: 'progressing', message });
const failing = (message: string): Verdict => ({ health: 'failing', message });
export const UNSEEN = progressing('its controller has not seen this version yet');

export function numberAt(tree: TreeNode | undefined, ...path: readonly string[]): number | undefined {
  const node = nodeAt(tree, ...path);
  return node?.kind === 'number' ? Number(node.text) : undefined;
}

const counted = (tree: TreeNode, name: string): number => numberAt(tree, 'status', name) ?? 0;
const wantedOf = (tree: TreeNode): number => numberAt(tree, 'spec', 'replicas') ?? 1;
const generationOf = (tree: TreeNode): number => numberAt(tree, 'metadata', 'generation') ?? 0;
export const isUnseen = (tree: TreeNode): boolean => counted(tree, 'observedGeneration') < generationOf(tree);
export const isUpdatedByHand = (tree: TreeNode): boolean =>
  textAt(tree, 'spec', 'updateStrategy', 'type') === 'OnDelete';

export const conditionOf = (tree: TreeNode, type: string, status: string): TreeNode | undefined =>
  itemsAt(tree, 'status', 'conditions').find(
    (one) => textAt(one, 'type') === type && textAt(one, 'status') === status,
  );
export const wordsOf = (node: TreeNode | undefined): string =>
  [textAt(node, 'reason'), textAt(node, 'message')].filter((text) => text !== '').join(': ');

const lacking = (has: number, wanted: number, what: string): Verdict | undefined =>
  has < wanted ? progressing(`${has} of ${wanted} pods are ${what}`) : undefined;

function ofDeployment(tree: TreeNode): Verdict {
  if (isUnseen(tree)) return UNSEEN;
  const failure = conditionOf(tree, 'Progressing', 'False') ?? conditionOf(tree, 'ReplicaFailure', 'True');
  if (failure !== undefined) return failing(wordsOf(failure));
  const pods = Math.max(wantedOf(tree), counted(tree, 'replicas'));
  return (
    lacking(counted(tree, 'updatedReplicas'), pods, 'updated') ??
    lacking(counted(tree, 'availableReplicas'), wantedOf(tree), 'available') ??
    READY
  );
}

function ofStatefulSet(tree: TreeNode): Verdict {
  if (isUnseen(tree)) return UNSEEN;
  const partition = numberAt(tree, 'spec', 'updateStrategy', 'rollingUpdate', 'partition') ?? 0;
  const toUpdate = isUpdatedByHand(tree) ? 0 : wantedOf(tree) - partition;
  return (
    lacking(counted(tree, 'updatedReplicas'), toUpdate, 'updated') ??
    lacking(counted(tree, 'readyReplicas'), wantedOf(tree), 'ready') ??
    READY
  );
}

function ofDaemonSet(tree: TreeNode): Verdict {
  if (isUnseen(tree)) return UNSEEN;
  const wanted = counted(tree, 'desiredNumberScheduled');
  return (
    lacking(counted(tree, 'updatedNumberScheduled'), isUpdatedByHand(tree) ? 0 : wanted, 'updated') ??
    lacking(counted(tree, 'numberAvailable'), wanted, 'available') ??
    READY
  );
}

const ofReplicaSet = (tree: TreeNode): Verdict =>
  isUnseen(tree)
    ? UNSEEN
    : (lacking(counted(tree, 'availableReplicas'), wantedOf(tree), 'available') ?? READY);

function ofJob(tree: TreeNode): Verdict {
  const failure = conditionOf(tree, 'Failed', 'True') ?? conditionOf(tree, 'FailureTarget', 'True');
  if (failure !== undefined) return failing(wordsOf(failure));
  const isSuspended = equal(nodeAt(tree, 'spec', 'suspend') ?? bool(false), bool(true));
  return isSuspended || conditionOf(tree, 'Complete', 'True') ? READY : progressing('it has not completed');
}

/** The reasons of the kubelet for a container that will not start without help. */
const STUCK = /BackOff$|^ErrImage|^InvalidImageName$|^CreateContainer(Config)?Error$/;

function ofPod(tree: TreeNode): Verdict {
  const phase = textAt(tree, 'status', 'phase');
  if (phase === 'Succeeded') return READY;
  if (phase === 'Failed') return failing(wordsOf(nodeAt(tree, 'status')) || 'it has failed');
  const stuck = ['initContainerStatuses', 'containerStatuses']
    .flatMap((name) => itemsAt(tree, 'status', name))
    .map((container) => nodeAt(container, 'state', 'waiting'))
    .find((waiting) => STUCK.test(textAt(waiting, 'reason')));
  if (stuck !== undefined) return failing(wordsOf(stuck));
  const resize = conditionOf(tree, 'PodResizePending', 'True');
  if (textAt(resize, 'reason') === 'Infeasible') return failing(`its resize is ${wordsOf(resize)}`);
  if (['Never', 'OnFailure'].includes(textAt(tree, 'spec', 'restartPolicy')))
    return progressing('it has not completed');
  return conditionOf(tree, 'Ready', 'True') ? READY : progressing('it is not ready');
}

/** By the conventions that most operators follow. */
function ofOtherKind(tree: TreeNode): Verdict {
  const observers = [nodeAt(tree, 'status'), conditionOf(tree, 'Ready', 'True')];
  if (observers.some((one) => (numberAt(one, 'observedGeneration') || Infinity) < generationOf(tree)))
    return UNSEEN;
  const stalled = conditionOf(tree, 'Stalled', 'True');
  if (stalled !== undefined) return failing(wordsOf(stalled));
  const open =
    conditionOf(tree, 'Reconciling', 'True') ??
    conditionOf(tree, 'Ready', 'False') ??
    conditionOf(tree, 'Ready', 'Unknown');
  return open === undefined ? READY : progressing(wordsOf(open) || 'it is not ready');
}

/** The CRDs' default for the status is not stored, so a new object has none. */
const ofOwnKind = (tree: TreeNode): Verdict =>
  nodeAt(tree, 'status') === undefined ? UNSEEN : ofOtherKind(tree);

const JUDGES = new Map([
  ['edgestore.dev/EdgeStore', ofOwnKind],
  ['edgestore.dev/EdgeStoreBackup', ofOwnKind],
  ['apps/Deployment', ofDeployment],
  ['apps/StatefulSet', ofStatefulSet],
  ['apps/DaemonSet', ofDaemonSet],
  ['apps/ReplicaSet', ofReplicaSet],
  ['/ReplicationController', ofReplicaSet],
  ['batch/Job', ofJob],
  ['/Pod', ofPod],
]);

/** The hub's apiserver writes the status of these itself, or would act on one. */
const STATUS_STAYS = [
  '/Namespace',
  '/ResourceQuota',
  'apiextensions.k8s.io/CustomResourceDefinition',
  'apiregistration.k8s.io/APIService',
];

/** Whether the shared object at the hub shows the status of its copies. */
export const takesStatus = ({ group, kind }: DecodedObject): boolean =>
  !STATUS_STAYS.includes(`${group}/${kind}`);

export function verdictOf({ group, kind, tree }: DecodedObject): Verdict {
  const { health, message } = (JUDGES.get(`${group}/${kind}`) ?? ofOtherKind)(tree);
  return { health, message: message.slice(0, MESSAGE_MAX) };
}

export function healthOf(copy: DecodedObject): CopyHealth {
  const node = takesStatus(copy) ? nodeAt(copy.tree, 'status') : undefined;
  const metadata = fields([['name', string(textAt(copy.tree, 'metadata', 'name'))]]);
  const status = node && encode({ ...copy, tree: fields(Object.entries({ metadata, status: node })) });
  return { ...verdictOf(copy), status: status && status.length <= STATUS_BYTES_MAX ? status : null };
}
