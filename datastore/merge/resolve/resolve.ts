/**
 * What the concurrent heads of a key merge to (protocol rule 3). The result depends only on the heads: not on
 * the order in which they arrived, not on the replica that computes it, and not on whether a merge record was
 * written in between.
 */
import type { Context, LogId, Stamp } from '../../base/stamp.ts';
import { compareStamps, inContext, slotOf } from '../../base/stamp.ts';
import { checks } from '../checks/checks.ts';
import type { DecodedObject } from '../codec/types.ts';
import type { Decision } from './decision.ts';
import { childPath, Dots, elementPath, sameStamp } from '../dots.ts';
import type { KnownDeletion } from '../merge-metadata.ts';
import { finalizerDot, finalizersOf, isDeletionComplete, withMergedTermination } from './deletion.ts';
import type { ObjectHead } from './deletion.ts';
import { mergeFields } from './fields.ts';
import type { MergedFields } from './fields.ts';
import { validated, withOneCascade } from './repairs.ts';
import { incremented } from '../numbers.ts';
import { groupKindOf } from '../policy/compiled-policy.ts';
import type { CompiledKindPolicy, CompiledPolicy } from '../policy/compiled-policy.ts';
import { contentKey } from '../shape.ts';
import type { MergeTable } from '../tables.ts';
import { equal, list, nodeAt, number, replaceAt, string, textAt } from '../tree.ts';
import type { FieldsNode, TreeNode } from '../tree.ts';

export interface DecodedHead {
  readonly stamp: Stamp;
  readonly context: Context;
  /** null: a deletion. 'opaque': not a Kubernetes object, or written without merge metadata. */
  readonly object: DecodedObject | 'opaque' | null;
  /** null unless there is an object. */
  readonly dots: Dots | null;
  /** The table to which the paths in `dots` refer. */
  readonly table?: MergeTable;
  /** Of an opaque value: the write that created its key. */
  readonly keyCreated?: Stamp;
  /** Deletions that the author knew but that other members may not hold yet (known-deletions.ts). */
  readonly knownDeletions: readonly KnownDeletion[];
  /** If it is a merge record: the siblings that it replaces. */
  readonly replaced: readonly Stamp[];
}

export interface Resolution {
  /** Index of the head whose value is the result as it is; `MERGED` or `DELETED` if there is none. */
  readonly from: number;
  readonly object: DecodedObject | null;
  /** Of the object, for the next write. null if the result is opaque or deleted. */
  readonly dots: Dots | null;
  /** Index of the head whose lease the key has; -1 if it is deleted. */
  readonly leaseFrom: number;
  /** `Pod`, `apps/Deployment`, or `opaque`. */
  readonly kind: string;
  readonly decisions: readonly Decision[];
}

/** The result is `Resolution.object`, which no head has. */
export const MERGED = -1;
export const DELETED = -2;

interface LiveHead extends ObjectHead {
  readonly index: number;
}

/**
 * Whether a head is a merge record of siblings that a client has overwritten meanwhile. The record only
 * repeats their value, so it must not win over that write, even if it has the higher stamp.
 */
export const isOverwritten = ({ replaced }: DecodedHead, heads: readonly DecodedHead[]): boolean =>
  replaced.length > 0 &&
  heads.some(
    (other) => other.replaced.length === 0 && replaced.every((stamp) => inContext(other.context, stamp)),
  );

/** @param heads at least one, in any order */
export function resolveHeads(heads: readonly DecodedHead[], policy: CompiledPolicy): Resolution {
  const kept = [...heads.keys()].filter((index) => !isOverwritten(heads[index]!, heads));
  if (kept.length === heads.length) return resolveWrites(heads, policy);
  if (kept.length === 1) return highestOf(heads, kept, 'last-writer', 'opaque', []);
  const result = resolveWrites(
    kept.map((index) => heads[index]!),
    policy,
  );
  const original = (index: number): number => (index < 0 ? index : kept[index]!);
  return { ...result, from: original(result.from), leaseFrom: original(result.leaseFrom) };
}

/** The same, but merge records count as writes like any other. */
export function resolveWrites(heads: readonly DecodedHead[], policy: CompiledPolicy): Resolution {
  const live: LiveHead[] = [];
  let opaque = false;
  heads.forEach(({ object, dots, stamp, context }, index) => {
    if (object === null) return;
    if (object === 'opaque' || dots === null) opaque = true;
    else live.push({ index, stamp, context, object, dots });
  });
  if (opaque) return highestOf(heads, [...heads.keys()], 'last-writer', 'opaque', []);
  live.sort((a, b) => compareStamps(b.stamp, a.stamp));
  const decisions: Decision[] = [];
  const kind = live[0] === undefined ? 'opaque' : groupKindOf(live[0].object);
  const deleted: Resolution = {
    from: DELETED,
    object: null,
    dots: null,
    leaseFrom: -1,
    kind,
    decisions,
  };

  const { remaining, overruled } = applyDeletions(deletionsIn(heads), live, decisions);
  if (remaining.length === 0) return deleted;
  const winners = chooseUid(remaining, decisions);
  const merged = mergeObject(heads, winners, policy, kind, decisions);
  const deletion = overruled.get(winners[0]!.object.uid);
  const result = deletion === undefined ? merged : withRequestedDeletion(merged, winners, deletion);
  return isDeletionComplete(result.object!.tree, winners) ? deleted : result;
}

interface Deletion {
  readonly stamp: Stamp;
  readonly context: Context;
  /** Whether it deletes the object that was created by this write. */
  deletes(created: Stamp): boolean;
}

/** The deletions among the heads, and those that a live head has replaced and still names. */
function deletionsIn(heads: readonly DecodedHead[]): Deletion[] {
  return heads.flatMap(({ stamp, context, object, knownDeletions }): Deletion[] =>
    object === null
      ? [{ stamp, context, deletes: (created) => inContext(context, created) }]
      : knownDeletions.map((known) => ({
          stamp: known.deletion,
          context,
          deletes: (created) => sameStamp(created, known.created),
        })),
  );
}

/**
 * (b) A deletion removes every head of an object that its author had seen, whatever changed since, (a) unless
 * a head of the same object has a finalizer that the author had not seen.
 * @returns the heads that remain, and which deletion of an object was overruled, by uid
 */
function applyDeletions(
  deletions: readonly Deletion[],
  live: readonly LiveHead[],
  decisions: Decision[],
): { remaining: readonly LiveHead[]; overruled: Map<string, Stamp> } {
  const removed = new Set<LiveHead>();
  const overruled = new Map<string, Stamp>();
  for (const deletion of deletions) {
    const affected = live.filter(({ dots }) => deletion.deletes(dots.created));
    const saved = new Set<string>();
    for (const head of affected) {
      const { uid, tree } = head.object;
      const isNew = (finalizer: TreeNode): boolean =>
        !inContext(deletion.context, finalizerDot(head.dots, finalizer));
      if (saved.has(uid) || !finalizersOf(tree).some(isNew)) continue;
      saved.add(uid);
      if (!overruled.has(uid)) overruled.set(uid, deletion.stamp);
      decisions.push({ rule: 'finalizer', path: '', winner: head.stamp, loser: deletion.stamp });
    }
    for (const head of affected) {
      if (saved.has(head.object.uid) || removed.has(head)) continue;
      removed.add(head);
      decisions.push({ rule: 'delete', path: '', winner: deletion.stamp, loser: head.stamp });
    }
  }
  return { remaining: live.filter((head) => !removed.has(head)), overruled };
}

/**
 * (c) Of objects with different uids one wins, chosen by when and where it was created, never by its latest
 * change. An object that another head's author had seen and replaced by a new one was deleted. Of the rest,
 * the one created at the lowest slot wins, and within a slot the newest, so that a pod and its volume claim
 * come from the same side.
 * @returns the heads of that object
 */
function chooseUid(heads: readonly LiveHead[], decisions: Decision[]): LiveHead[] {
  if (heads.every(({ object }) => object.uid === heads[0]!.object.uid)) return [...heads];
  const notDeleted = heads.filter(
    (head) =>
      !heads.some(
        (other) =>
          other.object.uid !== head.object.uid &&
          inContext(other.context, head.dots.created) &&
          !inContext(head.context, other.dots.created),
      ),
  );
  const candidates = notDeleted.length > 0 ? notDeleted : heads;
  const best = candidates.reduce((a, b) => (compareCreations(a.dots.created, b.dots.created) <= 0 ? a : b));
  const winners = heads.filter(({ object }) => object.uid === best.object.uid);
  for (const head of heads)
    if (head.object.uid !== best.object.uid)
      decisions.push({ rule: 'uid', path: '', winner: winners[0]!.stamp, loser: head.stamp });
  return winners;
}

/** A stable creation no longer has a slot. It is older than all others, and comes first. */
const slotOfCreation = (created: Stamp): number =>
  created.lamport === 0 ? -1 : slotOf(created.log as LogId);
const compareCreations = (a: Stamp, b: Stamp): number =>
  slotOfCreation(a) - slotOfCreation(b) || compareStamps(b, a);

/** @param objectHeads the heads of one object, the highest stamp first */
function mergeObject(
  heads: readonly DecodedHead[],
  objectHeads: readonly LiveHead[],
  policy: CompiledPolicy,
  kind: string,
  decisions: Decision[],
): Resolution {
  const first = objectHeads[0]!;
  const resolution = (from: number, object: DecodedObject, dots: Dots): Resolution => ({
    from,
    object,
    dots,
    leaseFrom: first.index,
    kind,
    decisions,
  });
  if (objectHeads.length === 1) return resolution(first.index, first.object, first.dots);
  const kindPolicy = policy.forObject(first.object);
  const mergeWhole = (rule: 'whole' | 'invalid'): Resolution => {
    const indexes = objectHeads.map(({ index }) => index);
    const highest = highestOf(heads, indexes, rule, kind, decisions);
    if (kindPolicy.light === true) return highest;
    const { tree: terminating, dots } = withMergedTermination(first, objectHeads);
    const tree = policy.validates ? withOneCascade(terminating, objectHeads, decisions) : terminating;
    return equal(tree, first.object.tree)
      ? { ...highest, dots }
      : { ...highest, from: MERGED, object: { ...first.object, tree }, dots };
  };
  // JSON and CBOR give the same tree. That of protobuf also has the fields with zero values.
  const sameType = objectHeads.every(
    ({ object }) =>
      (object.format === 'protobuf') === (first.object.format === 'protobuf') &&
      object.apiVersion === first.object.apiVersion &&
      object.kind === first.object.kind,
  );
  if (kindPolicy.merge === 'whole' || !sameType || mustMergeWhole(objectHeads, kindPolicy))
    return mergeWhole('whole');
  const merged = mergeFields(
    objectHeads.map(({ stamp, context, dots, object }) => ({ stamp, context, dots, tree: object.tree })),
    first.object.schema,
    kindPolicy.root,
  );
  const combined = withOneController(merged, objectHeads);
  const valid = policy.validates ? validated(combined, objectHeads, merged.decisions) : combined;
  if (valid === null) return mergeWhole('invalid');
  const tree = withNewGeneration(valid, objectHeads);
  if ((kindPolicy.checks ?? []).some((name) => checks[name]?.(tree) !== undefined))
    return mergeWhole('invalid');
  for (const decision of merged.decisions) decisions.push(decision);
  const unchanged = objectHeads.find(({ object }) => equal(object.tree, tree));
  return unchanged === undefined
    ? resolution(MERGED, { ...first.object, tree }, merged.dots)
    : resolution(unchanged.index, unchanged.object, merged.dots);
}

/** Whether the fields of the heads cannot be combined: a pod was bound to two nodes, for example. */
function mustMergeWhole(
  objectHeads: readonly LiveHead[],
  { wholeIfDifferent = [], wholeIfTrue = [] }: CompiledKindPolicy,
): boolean {
  const valuesAt = (path: string): TreeNode[] =>
    objectHeads
      .map(({ object }) => nodeAt(object.tree, ...path.split('.')))
      .filter((node) => node !== undefined && !(node.kind === 'string' && node.value === '')) as TreeNode[];
  return (
    wholeIfDifferent.some((path) => valuesAt(path).some((node, _, all) => !equal(node, all[0]!))) ||
    wholeIfTrue.some((path) => valuesAt(path).some((node) => node.kind === 'bool' && node.value))
  );
}

/** If two controllers claimed the object on two sides, keeps the later claim. */
function withOneController(
  { tree, dotAt, decisions }: MergedFields,
  objectHeads: readonly LiveHead[],
): FieldsNode {
  const owners = nodeAt(tree, 'metadata', 'ownerReferences');
  if (owners?.kind !== 'list') return tree;
  const controllers = owners.items.filter((owner) => {
    const flag = nodeAt(owner, 'controller');
    return flag?.kind === 'bool' && flag.value;
  });
  if (controllers.length < 2) return tree;
  const dotOf = (owner: TreeNode): Stamp =>
    dotAt(elementPath(childPath('metadata', 'ownerReferences'), JSON.stringify([textAt(owner, 'uid')])));
  const winner = controllers.reduce((a, b) => (compareStamps(dotOf(b), dotOf(a)) > 0 ? b : a));
  const losers = new Set(controllers.filter((owner) => owner !== winner));
  const items = owners.items.filter((owner) => !losers.has(owner));
  for (const owner of controllers) {
    if (owner !== winner)
      decisions.push({
        rule: 'controller',
        path: 'metadata/ownerReferences',
        winner: headStampOf(objectHeads, dotOf(winner)),
        loser: headStampOf(objectHeads, dotOf(owner)),
        lost: contentKey(owner),
      });
  }
  return replaceAt(tree, ['metadata', 'ownerReferences'], list(items));
}

/** The stamp of the head that made a change; of the first head if an earlier write made it. */
const headStampOf = (objectHeads: readonly LiveHead[], dot: Stamp): Stamp =>
  (objectHeads.find(({ stamp }) => compareStamps(stamp, dot) === 0) ?? objectHeads[0]!).stamp;

/**
 * Controllers compare `metadata.generation` with the generation that they last acted on. So a merged spec
 * that no head has needs a new one.
 */
function withNewGeneration(tree: FieldsNode, objectHeads: readonly LiveHead[]): FieldsNode {
  const generation = nodeAt(tree, 'metadata', 'generation');
  const spec = nodeAt(tree, 'spec');
  if (generation?.kind !== 'number' || spec === undefined) return tree;
  const isKnown = objectHeads.some(({ object }) => {
    const other = nodeAt(object.tree, 'spec');
    return other !== undefined && equal(other, spec);
  });
  return isKnown ? tree : replaceAt(tree, ['metadata', 'generation'], number(incremented(generation.text)));
}

/** A finalizer overruled the deletion: the object exists, and is terminating. */
function withRequestedDeletion(
  resolution: Resolution,
  objectHeads: readonly LiveHead[],
  deletion: Stamp,
): Resolution {
  const object = resolution.object!;
  if (nodeAt(object.tree, 'metadata', 'deletionTimestamp') !== undefined) return resolution;
  // All replicas must set the same time, so it cannot come from a clock. The creation time is the same
  // everywhere and already in the past.
  const time = textAt(object.tree, 'metadata', 'creationTimestamp') || '1970-01-01T00:00:00Z';
  const tree = replaceAt(
    replaceAt(object.tree, ['metadata', 'deletionTimestamp'], string(time)),
    ['metadata', 'deletionGracePeriodSeconds'],
    number('0'),
  );
  const dots = resolution.dots ?? objectHeads[0]!.dots;
  const exceptions = new Map([
    ...dots.exceptions,
    [childPath('metadata', 'deletionTimestamp'), deletion],
    [childPath('metadata', 'deletionGracePeriodSeconds'), deletion],
  ]);
  return {
    ...resolution,
    from: MERGED,
    object: { ...object, tree },
    dots: new Dots(dots.created, dots.defaultDot, exceptions),
  };
}

/** (f) The head with the highest stamp wins as a whole. */
function highestOf(
  heads: readonly DecodedHead[],
  among: readonly number[],
  rule: 'last-writer' | 'whole' | 'invalid',
  kind: string,
  decisions: Decision[],
): Resolution {
  const highest = among.reduce((a, b) => (compareStamps(heads[a]!.stamp, heads[b]!.stamp) > 0 ? a : b));
  const winner = heads[highest]!;
  for (const index of among)
    if (index !== highest)
      decisions.push({ rule, path: '', winner: winner.stamp, loser: heads[index]!.stamp });
  const object = winner.object === 'opaque' ? null : winner.object;
  return {
    from: winner.object === null ? DELETED : highest,
    object,
    dots: object === null ? null : winner.dots,
    leaseFrom: winner.object === null ? -1 : highest,
    kind,
    decisions,
  };
}
