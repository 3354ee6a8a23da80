/**
 * What the concurrent heads of a key merge to (protocol rule 3). The result depends only on the heads: not on
 * the order in which they arrived, not on the replica that computes it, and not on whether a merge record was
 * written in between.
 */
import { compareStamps, inContext, type Context, type Stamp } from '../../base/stamp.ts';
import { checks } from '../checks/checks.ts';
import type { DecodedObject } from '../codec/types.ts';
import type { Decision } from './decision.ts';
import { childPath, Dots, elementPath, sameStamp } from '../dots.ts';
import type { KnownDeletion } from '../merge-metadata.ts';
import {
  finalizerDot,
  finalizersOf,
  isDeletionComplete,
  withMergedTermination,
  type ObjectHead,
} from './deletion.ts';
import { mergeFields, type MergedFields } from './fields.ts';
import { withNewGeneration, withRisingGeneration } from './generation.ts';
import { validated, withOneCascade } from './repairs.ts';
import { chooseUid, wholeWinner } from './winners.ts';
import { guarantees, type MergedTree } from '../kinds/guarantees.ts';
import { groupKindOf, type CompiledPolicy } from '../policy/compiled-policy.ts';
import { contentKey } from '../shape.ts';
import type { MergeTable } from '../tables.ts';
import {
  equal,
  list,
  nodeAt,
  number,
  replaceAt,
  string,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../tree.ts';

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
  if (kept.length === 1) return highestOf(heads, kept);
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
  if (opaque) return highestOf(heads, [...heads.keys()]);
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
  const winners = chooseUid(remaining, policy, decisions);
  const merged = mergeObject(winners, policy, kind, decisions);
  const deletion = overruled.get(winners[0]!.object.uid);
  const result = deletion === undefined ? merged : withRequestedDeletion(merged, winners, deletion);
  return isDeletionComplete(result.object!.tree, winners) ? deleted : withGuarantees(result, winners, policy);
}

/** JSON and CBOR give the same tree. That of protobuf also has the fields with zero values. */
const isSameType = (a: DecodedObject, b: DecodedObject): boolean =>
  (a.format === 'protobuf') === (b.format === 'protobuf') &&
  a.apiVersion === b.apiVersion &&
  a.kind === b.kind;

/** What holds however the versions of an object were merged: the policy's `keeps`, and the generation. */
function withGuarantees(
  resolution: Resolution,
  objectHeads: readonly LiveHead[],
  policy: CompiledPolicy,
): Resolution {
  const object = resolution.object!;
  const { keeps = [], hasRisingGeneration } = policy.forObject(object);
  const comparable = objectHeads.filter((head) => isSameType(head.object, object));
  const sides = comparable.map(({ stamp, dots, object: { tree } }) => ({ stamp, dots, tree }));
  const kept = keeps.reduce<MergedTree>((merged, name) => guarantees[name]!(merged, sides), {
    tree: object.tree,
    decisions: resolution.decisions,
  });
  const tree = hasRisingGeneration ? withRisingGeneration(kept.tree, treesOf(objectHeads)) : kept.tree;
  const { decisions } = kept;
  if (equal(tree, object.tree)) return { ...resolution, decisions };
  const same = comparable.find((head) => equal(head.object.tree, tree));
  return {
    ...resolution,
    decisions,
    from: same?.index ?? MERGED,
    object: same?.object ?? { ...object, tree },
  };
}

const treesOf = (heads: readonly LiveHead[]): FieldsNode[] => heads.map(({ object }) => object.tree);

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

/** @param objectHeads the heads of one object, the highest stamp first */
function mergeObject(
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
  const mergeWhole = (rule: 'whole' | 'invalid', winner: LiveHead): Resolution => {
    for (const { stamp } of objectHeads)
      if (stamp !== winner.stamp) decisions.push({ rule, path: '', winner: winner.stamp, loser: stamp });
    if (kindPolicy.light === true) return resolution(winner.index, winner.object, winner.dots);
    const { tree: terminating, dots } = withMergedTermination(winner, objectHeads);
    const tree = policy.validates ? withOneCascade(terminating, objectHeads, decisions) : terminating;
    return equal(tree, winner.object.tree)
      ? resolution(winner.index, winner.object, dots)
      : resolution(MERGED, { ...winner.object, tree }, dots);
  };
  const whole = wholeWinner(objectHeads, policy);
  if (whole !== undefined) return mergeWhole('whole', whole);
  if (!objectHeads.every(({ object }) => isSameType(object, first.object))) return mergeWhole('whole', first);
  const merged = mergeFields(
    objectHeads.map(({ stamp, context, dots, object }) => ({ stamp, context, dots, tree: object.tree })),
    first.object.schema,
    kindPolicy.root,
  );
  const combined = withOneController(merged, objectHeads);
  const valid = policy.validates ? validated(combined, objectHeads, merged.decisions) : combined;
  if (valid === null) return mergeWhole('invalid', first);
  const tree = kindPolicy.hasRisingGeneration ? valid : withNewGeneration(valid, treesOf(objectHeads));
  if ((kindPolicy.checks ?? []).some((name) => checks[name]?.(tree) !== undefined))
    return mergeWhole('invalid', first);
  for (const decision of merged.decisions) decisions.push(decision);
  const unchanged = objectHeads.find(({ object }) => equal(object.tree, tree));
  return unchanged === undefined
    ? resolution(MERGED, { ...first.object, tree }, merged.dots)
    : resolution(unchanged.index, unchanged.object, merged.dots);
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
function highestOf(heads: readonly DecodedHead[], among: readonly number[]): Resolution {
  const highest = among.reduce((a, b) => (compareStamps(heads[a]!.stamp, heads[b]!.stamp) > 0 ? a : b));
  const winner = heads[highest]!;
  const object = winner.object === 'opaque' ? null : winner.object;
  return {
    from: winner.object === null ? DELETED : highest,
    object,
    dots: object === null ? null : winner.dots,
    leaseFrom: winner.object === null ? -1 : highest,
    kind: 'opaque',
    decisions: among
      .filter((index) => index !== highest)
      .map((index) => ({ rule: 'last-writer', path: '', winner: winner.stamp, loser: heads[index]!.stamp })),
  };
}
