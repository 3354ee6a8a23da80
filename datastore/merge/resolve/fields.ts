/**
 * Merges concurrent heads of one object field by field (protocol rule 3, d and e). A dot that another head
 * has in its context but no longer carries was replaced or removed by that head, and is dropped; of the rest
 * the highest wins. The result depends only on the heads, not on their order.
 */
import { compareStamps, inContext, type Context, type Stamp } from '../../base/stamp.ts';
import { limits } from '../codec/limits.ts';
import { Dots, isSameChange, sameStamp, STABLE_DOT } from '../dots.ts';
import type { Decision, DecisionRule } from './decision.ts';
import type { PathRules } from '../policy/compiled-policy.ts';
import type { ValueMethod } from '../policy/rules.ts';
import type { Schema } from '../schema/types.ts';
import {
  contentKey,
  elementsOf,
  hasFoldedParts,
  partsOf,
  shapeOf,
  type ElementsShape,
  type ShapePart,
} from '../shape.ts';
import { EMPTY, equal, isFolded, type FieldsNode, type ListNode, type TreeNode } from '../tree.ts';
import { DotIndex, ShortPaths } from './short-paths.ts';

/** Longer paths of conflicts stay abbreviated. */
const REPORTED_PATH_LENGTH_MAX = 512;

export interface FieldHead {
  readonly stamp: Stamp;
  readonly context: Context;
  readonly dots: Dots;
  readonly tree: FieldsNode;
}

export interface MergedFields {
  readonly tree: FieldsNode;
  /** For the next write. */
  readonly dots: Dots;
  /** The dot of a field, even if `dots` has no room for its path. */
  readonly dotAt: (path: string) => Stamp;
  readonly decisions: Decision[];
}

/** @param heads highest stamp first */
export function mergeFields(heads: readonly FieldHead[], schema: Schema, root: PathRules): MergedFields {
  const merger = new FieldMerger(heads);
  const trees = heads.map(({ tree }) => tree);
  const tree = merger.fields('', trees, schema, root);
  const dots = merger.dots(heads[0]!.dots.created);
  return { tree, dots, dotAt: (path) => merger.dotAt(path) ?? dots.defaultDot, decisions: merger.decisions };
}

/** The node at one path in each head; undefined where there is none. */
type NodesByHead = readonly (TreeNode | undefined)[];

interface FieldCandidate {
  /** Index of the head. */
  readonly head: number;
  readonly dot: Stamp;
  readonly node: TreeNode;
}

interface Loser {
  readonly head: number;
  readonly node: TreeNode | undefined;
}

/** Its paths are short ones (short-paths.ts). */
class FieldMerger {
  readonly decisions: Decision[] = [];
  readonly #dots = new Map<string, Stamp>();
  /** The latest change in folded fields. Their parts have no dots of their own, so it must be the default. */
  #foldedDot: Stamp | null = null;
  readonly #paths = new ShortPaths();
  readonly #heads: readonly (Pick<FieldHead, 'stamp' | 'context'> & { readonly dots: DotIndex })[];

  constructor(heads: readonly FieldHead[]) {
    this.#heads = heads.map((head) => ({ ...head, dots: new DotIndex(head.dots, this.#paths) }));
  }

  dotAt(fullPath: string): Stamp | undefined {
    return this.#dots.get(this.#paths.along(fullPath).at(-1)!);
  }

  /** The dots of the result. The most frequent one is the default. */
  dots(created: Stamp): Dots {
    const counts = new Map<string, { readonly dot: Stamp; count: number }>();
    let mostFrequent = { dot: STABLE_DOT, count: 0 };
    let counted: typeof mostFrequent | undefined;
    for (const dot of this.#dots.values()) {
      if (counted === undefined || !sameStamp(counted.dot, dot)) {
        const name = `${dot.log}/${dot.lamport}`;
        counted = counts.get(name);
        if (counted === undefined) counts.set(name, (counted = { dot, count: 0 }));
      }
      if (++counted.count > mostFrequent.count) mostFrequent = counted;
    }
    const defaultDot = this.#foldedDot ?? mostFrequent.dot;
    const exceptions = new Map<string, Stamp>();
    let expandedBytes = 0;
    for (const [short, dot] of this.#dots) {
      if (sameStamp(dot, defaultDot)) continue;
      const path = this.#paths.expand(short);
      if (path.length > short.length) {
        // That is already more than the metadata of the next write can list.
        if (expandedBytes > limits.changes_bytes_max) continue;
        expandedBytes += path.length;
      }
      exceptions.set(path, dot);
    }
    return new Dots(created, defaultDot, exceptions);
  }

  fields(path: string, nodes: NodesByHead, schema: Schema, rules: PathRules | undefined): FieldsNode {
    const entries = new Map<string, TreeNode>();
    for (const [name, parts] of alignParts(nodes, (node) =>
      partsOf(node as FieldsNode, path, schema, rules),
    )) {
      const merged = this.#part(parts);
      if (merged === undefined) continue;
      // In another head, a field can have the name of the group, and can have won.
      if (merged.kind === 'fields' && parts.some((part) => part?.isGroup))
        for (const [member, value] of merged.entries) entries.set(member, value);
      else entries.set(name, merged);
    }
    return { kind: 'fields', entries };
  }

  #elements(
    path: string,
    nodes: NodesByHead,
    shape: ElementsShape,
    rules: PathRules | undefined,
  ): TreeNode | undefined {
    const items: TreeNode[] = [];
    const partsByKey = alignParts(nodes, (node) => elementsOf(node as ListNode, path, shape, rules));
    for (const key of mergeOrders([...shape.keys.values()])) {
      const merged = this.#part(partsByKey.get(key)!);
      if (merged !== undefined) items.push(merged);
    }
    return items.length === 0 && !nodes.some((node) => node?.kind === 'list' && node.items.length === 0)
      ? undefined
      : { kind: 'list', items };
  }

  #part(parts: readonly (ShapePart | undefined)[]): TreeNode | undefined {
    const first = parts.find((part) => part !== undefined)!;
    const { schema, rules, isGroup } = first;
    const path = this.#paths.shorten(first.path());
    const nodes = parts.map((part) => part?.node);
    if (nodes.some((node) => hasFoldedParts(node, schema, rules))) return this.#folded(path, nodes);
    const shape = shapeOf(
      nodes.filter((node) => node !== undefined),
      schema,
      rules,
    );
    if (shape.kind === 'value') return this.#value(path, nodes, shape.method, isGroup);
    if (shape.kind === 'elements') return this.#elements(path, nodes, shape, rules);
    if (!shape.removable) {
      const merged = this.fields(path, nodes, schema, rules);
      return merged.entries.size === 0 &&
        !nodes.some((node) => node?.kind === 'fields' && node.entries.size === 0)
        ? undefined
        : merged;
    }
    const present = this.#present(path, nodes);
    if (present === null) return undefined;
    const merged = this.fields(path, present, schema, rules);
    return merged.entries.size === 0 ? EMPTY : merged;
  }

  /**
   * The heads whose version of a struct or list element takes part in the merge. Removing it removes
   * everything in it; if it was created in several heads, it is taken from one.
   * @returns null if it was removed
   */
  #present(path: string, nodes: NodesByHead): NodesByHead | null {
    const candidates = this.#candidates(path, nodes, 'of');
    const [winner, ...others] = candidates;
    if (winner === undefined) {
      this.#reportRemoved(path, nodes);
      return null;
    }
    this.#dots.set(path, winner.dot);
    const heads = this.#heads;
    const winners = new Set([
      winner.head,
      ...others
        .filter((other) =>
          isSameChange(winner.dot, heads[winner.head]!.context, other.dot, heads[other.head]!.context),
        )
        .map((other) => other.head),
    ]);
    for (const other of others)
      if (!winners.has(other.head) && !equal(winner.node, other.node))
        this.#decide('created-twice', path, winner.head, other);
    this.#reportReplaced(path, nodes, winner, candidates);
    // Heads that still have the version from before it was removed and created again are left out, too.
    return nodes.map((node, i) => (winners.has(i) ? node : undefined));
  }

  /**
   * The winner's author has replaced the node as a whole: reports the changes within the old one that the
   * author had not seen.
   */
  #reportReplaced(
    path: string,
    nodes: NodesByHead,
    winner: FieldCandidate,
    candidates: readonly FieldCandidate[],
  ): void {
    const { context } = this.#heads[winner.head]!;
    nodes.forEach((node, i) => {
      if (node === undefined || candidates.some(({ head }) => head === i)) return;
      const dot = this.#heads[i]!.dots.highestWithin(path);
      if (!inContext(context, dot)) this.#decide('removed', path, winner.head, { head: i, node });
    });
  }

  /** A node was removed: reports the changes within it that other heads lose. */
  #reportRemoved(path: string, nodes: NodesByHead): void {
    this.#heads.forEach((head, i) => {
      const node = nodes[i];
      if (node === undefined) return;
      const newest = head.dots.highestWithin(path);
      const remover = this.#heads.findIndex(
        (other, j) => nodes[j] === undefined && !inContext(other.context, newest),
      );
      if (remover >= 0) this.#decide('removed', path, remover, { head: i, node });
    });
  }

  #value(
    path: string,
    nodes: NodesByHead,
    { prefers, reportedAs }: ValueMethod,
    isGroup: boolean,
  ): TreeNode | undefined {
    const candidates = this.#candidates(path, nodes, 'highestWithin');
    const highest = candidates[0];
    if (highest === undefined) {
      this.#reportRemoved(path, nodes);
      return undefined;
    }
    this.#dots.set(path, highest.dot);
    let winner = highest;
    for (const candidate of candidates)
      if (candidate !== highest && prefers(candidate.node, winner.node)) winner = candidate;
    const rule = isGroup ? 'unit' : reportedAs;
    if (rule === null) return winner.node;
    // Several heads can lose the same value.
    const reported = candidates.length > 2 ? new Set<string>() : null;
    for (const other of candidates) {
      if (other === winner || equal(winner.node, other.node)) continue;
      if (reported !== null && reported.size === reported.add(contentKey(other.node)).size) continue;
      this.#decide(rule, path, winner.head, other);
    }
    return winner.node;
  }

  /**
   * Takes the version with the latest change. Removing a part leaves no dot, so of the versions whose authors
   * knew that change the smallest wins, and every other version is reported.
   */
  #folded(path: string, nodes: NodesByHead): TreeNode | undefined {
    const candidates = this.#candidates(path, nodes, 'highestWithin');
    const dot = candidates[0]?.dot ?? STABLE_DOT;
    const sizeOf = ({ node }: FieldCandidate): number => (isFolded(node) ? node.value.length : 0);
    const [winner] = candidates
      .filter(({ head }, i) => i === 0 || inContext(this.#heads[head]!.context, dot))
      .sort((a, b) => sizeOf(a) - sizeOf(b));
    const winnerHead = winner?.head ?? nodes.indexOf(undefined);
    nodes.forEach((node, head) => {
      const isSame =
        node === undefined || winner === undefined ? node === winner?.node : equal(node, winner.node);
      if (!isSame) this.#decide('large', path, winnerHead, { head, node });
    });
    if (winner === undefined) return undefined;
    this.#dots.set(path, dot);
    if (this.#foldedDot === null || compareStamps(dot, this.#foldedDot) > 0) this.#foldedDot = dot;
    return winner.node;
  }

  /** The nodes that no other head has replaced or removed, the highest dot first. */
  #candidates(path: string, nodes: NodesByHead, dotOf: 'of' | 'highestWithin'): FieldCandidate[] {
    const heads = this.#heads;
    const byHead = nodes.map((node, head) => node && { head, dot: heads[head]!.dots[dotOf](path), node });
    const candidates = byHead.filter((candidate) => candidate !== undefined);
    const notReplaced = candidates.filter((candidate) => !this.#isReplaced(candidate, byHead));
    // Two heads can each have replaced the other's change, if an object came back because a finalizer won
    // over its deletion. A node that every head has was not removed.
    const kept = notReplaced.length === 0 && candidates.length === heads.length ? candidates : notReplaced;
    // For two elements `sort` takes several times as long.
    if (kept.length === 2) return byDot(kept[0]!, kept[1]!) > 0 ? kept.reverse() : kept;
    return kept.sort(byDot);
  }

  /** Whether another head knows the change, and no longer carries it. */
  #isReplaced({ head, dot }: FieldCandidate, byHead: readonly (FieldCandidate | undefined)[]): boolean {
    const heads = this.#heads;
    for (let i = 0; i < heads.length; i++) {
      const { context } = heads[i]!;
      if (i === head || !inContext(context, dot)) continue;
      const own = byHead[i];
      if (own === undefined || !isSameChange(own.dot, context, dot, heads[head]!.context)) return true;
    }
    return false;
  }

  #decide(rule: DecisionRule, path: string, winner: number, loser: Loser): void {
    const fullPath = this.#paths.expand(path);
    const decision: { -readonly [K in keyof Decision]: Decision[K] } = {
      rule,
      path: fullPath.length > REPORTED_PATH_LENGTH_MAX ? path : fullPath,
      winner: this.#heads[winner]!.stamp,
      loser: this.#heads[loser.head]!.stamp,
    };
    if (loser.node !== undefined && !isFolded(loser.node)) decision.lost = contentKey(loser.node);
    this.decisions.push(decision);
  }
}

const byDot = (a: FieldCandidate, b: FieldCandidate): number =>
  compareStamps(b.dot, a.dot) || a.head - b.head;

/** The parts of all nodes by name, each with one place per head. */
function alignParts(
  nodes: NodesByHead,
  divide: (node: TreeNode) => Map<string, ShapePart>,
): Map<string, (ShapePart | undefined)[]> {
  const aligned = new Map<string, (ShapePart | undefined)[]>();
  nodes.forEach((node, i) => {
    if (node === undefined) return;
    for (const [name, part] of divide(node)) {
      let row = aligned.get(name);
      if (row === undefined) aligned.set(name, (row = nodes.map(() => undefined)));
      row[i] = part;
    }
  });
  return aligned;
}

/**
 * One order for the keys of all lists: that of the first list. A key that only a later list has comes after
 * the key that it follows there.
 */
function mergeOrders(lists: readonly (readonly string[])[]): string[] {
  const start: PlacedKey = { key: '', next: null };
  const places = new Map<string, PlacedKey>();
  for (const list of lists) {
    let previous = start;
    for (const key of list) {
      let place = places.get(key);
      if (place === undefined) {
        place = { key, next: previous.next };
        previous.next = place;
        places.set(key, place);
      }
      previous = place;
    }
  }
  const order: string[] = [];
  for (let place = start.next; place !== null; place = place.next) order.push(place.key);
  return order;
}

interface PlacedKey {
  readonly key: string;
  next: PlacedKey | null;
}
