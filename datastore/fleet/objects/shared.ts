/** What becomes of a site's copy when a shared object is pulled. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { EMPTY, equal, fields, nodeAt, replaceAt, string, textAt } from '../../merge/tree.ts';
import type { FieldsNode } from '../../merge/tree.ts';
import { comparableTo } from './formats.ts';
import { afterDeletion, mergeVersions, withMetadata } from './pull.ts';
import type { LosingObject, Pulled, PullPorts, MaybeObject } from './pull.ts';
import { bodyOf, same } from './three-way.ts';

/** What belongs to the copy alone, beside its uid and status. */
const IDENTITY = ['creationTimestamp', 'generation', 'deletionTimestamp', 'deletionGracePeriodSeconds'];

/** A mistyped label withdraws objects. Correcting it would not bring back what was in these. */
const KEPT = ['/Namespace', '/PersistentVolumeClaim'];

/** A Job selects its pods by its uid, and kube-apiserver refuses to update one that names another. */
const UID_LABELS = [
  ['metadata', 'labels'],
  ['spec', 'selector', 'matchLabels'],
  ['spec', 'template', 'metadata', 'labels'],
];

function withUid(object: DecodedObject, uid: string): DecodedObject {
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
  if (['/Pod', 'batch/Job'].includes(`${hub.group}/${hub.kind}`)) return true;
  const [before, after] = [base, hub].map(({ tree }) => nodeAt(tree, 'spec', 'selector'));
  return hub.group === 'apps' && !same(before, after);
}

/**
 * Whether the hub's version is later than the base, so from no backup, and applies to the old copy.
 * @param isRevised whether its revision is above that of the base. Between two hubs that means nothing
 */
export function supersedes(hub: MaybeObject, base: MaybeObject, isRevised: boolean): boolean {
  if (base === null || hub === null || needsNewCopy(base, hub)) return false;
  const createdAt = ({ tree }: DecodedObject): string => textAt(tree, 'metadata', 'creationTimestamp');
  return base.uid === hub.uid ? isRevised : createdAt(hub) > createdAt(base);
}

/** Controllers add annotations to every copy, so only its labels and spec tell of a fix. */
const fixable = (object: DecodedObject): FieldsNode =>
  fields([...bodyOf(object).entries, ['metadata', nodeAt(object.tree, 'metadata', 'labels') ?? EMPTY]]);

function lostWithCopy(base: DecodedObject, copy: DecodedObject): LosingObject[] {
  const original = comparableTo(copy, withUid(base, copy.uid));
  if (equal(fixable(original), fixable(comparableTo(base, copy)))) return [];
  return [{ at: 'site', why: 'deleted at the other end', fields: [], object: copy }];
}

/** Only what the hub has changed since the base is applied, so a fix at the site holds until then. */
export function pullShared(base: MaybeObject, site: MaybeObject, hub: MaybeObject, ports: PullPorts): Pulled {
  if (hub === null) {
    if (base === null || site === null || KEPT.includes(`${site.group}/${site.kind}`))
      return { object: site, lost: [] };
    // No finalizer has been dealt with at the hub.
    const { object } = afterDeletion(withMetadata(base, 'finalizers', undefined), site, 'site', ports);
    return { object, lost: lostWithCopy(base, site) };
  }
  if (site !== null) return mergeVersions(base && asVersionOf(site, base), site, asVersionOf(site, hub));
  const copy = withMetadata(withUid(hub, ports.newUid()), 'creationTimestamp', string(ports.now()));
  return { object: copy, lost: [] };
}
