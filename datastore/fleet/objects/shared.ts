/** What becomes of a site's copy when a shared object is pulled. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { isTerminating } from '../../merge/terminating.ts';
import {
  EMPTY,
  fields,
  itemsAt,
  list,
  nodeAt,
  replaceAt,
  string,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../../merge/tree.ts';
import { differencesOf } from './differences.ts';
import {
  afterDeletion,
  mergeVersions,
  withMetadata,
  type LosingObject,
  type Pulled,
  type PullPorts,
  type MaybeObject,
} from './pull.ts';
import { same } from './three-way.ts';

/** What belongs to the copy alone, beside its uid and status. */
const IDENTITY = ['creationTimestamp', 'generation', 'deletionTimestamp', 'deletionGracePeriodSeconds'];

/** A mistyped label withdraws objects. Correcting it would not bring back what was in these. */
const KEPT = ['/Namespace', '/PersistentVolumeClaim', '/PersistentVolume'];

export type Propagation = '' | 'Orphan' | 'Foreground';
/** By these an apiserver tells the garbage collector what to do with the dependents of a deleted object. */
export const CASCADE_FINALIZERS = { Orphan: 'orphan', Foreground: 'foregroundDeletion' };

const runsOnce = ({ group, kind }: DecodedObject): boolean =>
  ['/Pod', 'batch/Job'].includes(`${group}/${kind}`);

/** A Job selects its pods by its uid, and kube-apiserver refuses to update one that names another. */
export const UID_LABELS = [
  ['metadata', 'labels'],
  ['spec', 'selector', 'matchLabels'],
  ['spec', 'template', 'metadata', 'labels'],
];

export function withUid(object: DecodedObject, uid: string): DecodedObject {
  let tree = replaceAt(object.tree, ['metadata', 'uid'], string(uid));
  for (const path of object.group === 'batch' && object.kind === 'Job' ? UID_LABELS : []) {
    const labels = nodeAt(tree, ...path);
    for (const [name, value] of labels?.kind === 'fields' ? labels.entries : [])
      if (textAt(value) === object.uid) tree = replaceAt(tree, [...path, name], string(uid));
  }
  return { ...object, uid, tree };
}

function asVersionOf(copy: DecodedObject, shared: DecodedObject): DecodedObject {
  const object = IDENTITY.reduce(
    (one, name) => withMetadata(one, name, nodeAt(copy.tree, 'metadata', name)),
    withUid(shared, copy.uid),
  );
  return { ...object, tree: replaceAt(object.tree, ['status'], nodeAt(copy.tree, 'status')) };
}

/**
 * An object that was deleted and created again is applied to the old copy, whose pods go on. But a Pod or Job
 * must run again, and a workload with another selector would lose its pods.
 */
export function needsNewCopy(base: MaybeObject, hub: MaybeObject): boolean {
  if (base === null || hub === null || base.uid === hub.uid) return false;
  if (runsOnce(hub)) return true;
  const [before, after] = [base, hub].map(({ tree }) => nodeAt(tree, 'spec', 'selector'));
  return hub.group === 'apps' && !same(before, after);
}

/** Whether it is a StatefulSet whose claims Kubernetes deletes with it. */
export const deletesItsClaims = (object: MaybeObject): boolean =>
  textAt(object?.tree, 'spec', 'persistentVolumeClaimRetentionPolicy', 'whenDeleted') === 'Delete';

/**
 * Whether the hub's version is later than the base, so from no backup, and applies to the old copy.
 * @param isRevised whether its revision is above that of the base. Between two hubs that means nothing
 */
export function supersedes(hub: MaybeObject, base: MaybeObject, isRevised: boolean): boolean {
  if (base === null || hub === null || needsNewCopy(base, hub)) return false;
  const createdAt = ({ tree }: DecodedObject): string => textAt(tree, 'metadata', 'creationTimestamp');
  return base.uid === hub.uid ? isRevised : createdAt(hub) > createdAt(base);
}

function withdraw(
  base: DecodedObject,
  copy: DecodedObject,
  ports: PullPorts,
  propagation: Propagation,
): Pulled {
  if (KEPT.includes(`${copy.group}/${copy.kind}`)) return { object: copy, lost: [] };
  const finalizers = itemsAt(copy.tree, 'metadata', 'finalizers');
  const ending =
    propagation === '' || isTerminating(copy)
      ? copy
      : withMetadata(copy, 'finalizers', list([...finalizers, string(CASCADE_FINALIZERS[propagation])]));
  // No finalizer has been dealt with at the hub.
  const { object } = afterDeletion(withMetadata(base, 'finalizers', undefined), ending, 'site', ports);
  const lost: LosingObject = { at: 'site', why: 'deleted at the other end', fields: [], object: copy };
  const isFixed = base.apiVersion !== copy.apiVersion || differencesOf(base, copy).length > 0;
  return { object, lost: isFixed ? [lost] : [] };
}

const newCopy = (hub: DecodedObject, ports: PullPorts): DecodedObject =>
  withMetadata(withUid(hub, ports.newUid()), 'creationTimestamp', string(ports.now()));

/** Only what the hub has changed since the base is applied, so a fix at the site holds until then. */
export function pullShared(
  base: MaybeObject,
  site: MaybeObject,
  hub: MaybeObject,
  ports: PullPorts,
  propagation: Propagation = '',
): Pulled {
  if (hub === null)
    return base === null || site === null
      ? { object: site, lost: [] }
      : withdraw(base, site, ports, propagation);
  if (site !== null) return mergeVersions(base && asVersionOf(site, base), site, asVersionOf(site, hub));
  // A new label on a Job that has run, and was cleaned up, must not run it again.
  return { object: runsOnce(hub) && base?.uid === hub.uid ? null : newCopy(hub, ports), lost: [] };
}

/** What a program at the site may fill in only once. */
const INJECTED = ['caBundle', 'claimRef'];

function withInjected(shared: TreeNode, copy: TreeNode | undefined): TreeNode {
  if (shared.kind === 'list') {
    const byName = new Map(itemsAt(copy).map((item) => [textAt(item, 'name'), item]));
    return list(shared.items.map((item) => withInjected(item, byName.get(textAt(item, 'name')))));
  }
  if (shared.kind !== 'fields' || copy?.kind !== 'fields') return shared;
  return fields([
    ...[...copy.entries].filter(([name]) => INJECTED.includes(name)),
    ...[...shared.entries].map(
      ([name, entry]) => [name, withInjected(entry, copy.entries.get(name))] as const,
    ),
  ]);
}

/** The copy without the site's changes. Finalizers, owners and further annotations are its controllers'. */
export function resetCopy(copy: MaybeObject, hub: DecodedObject, ports: PullPorts): MaybeObject {
  if (copy === null) return newCopy(hub, ports);
  if (differencesOf(hub, copy).length === 0) return copy;
  const wanted = asVersionOf(copy, hub);
  const annotations = [copy, wanted].flatMap(({ tree }) => {
    const node = nodeAt(tree, 'metadata', 'annotations');
    return [...(node?.kind === 'fields' ? node : EMPTY).entries];
  });
  let tree = replaceAt(
    withInjected(wanted.tree, copy.tree) as FieldsNode,
    ['metadata'],
    nodeAt(copy.tree, 'metadata'),
  );
  tree = replaceAt(tree, ['metadata', 'labels'], nodeAt(wanted.tree, 'metadata', 'labels'));
  if (annotations.length > 0) tree = replaceAt(tree, ['metadata', 'annotations'], fields(annotations));
  // With the copy as the base, each difference is a change of the hub.
  return mergeVersions(copy, copy, { ...wanted, tree }).object;
}
