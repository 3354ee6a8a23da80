import type { KeyInterval } from '../keyspace/types.ts';
import type { Key } from '../../replication/types.ts';

interface IntervalNode<T extends KeyInterval> {
  item: T;
  /** Of this subtree; 1 for a leaf. */
  height: number;
  /** The greatest end in this subtree; null: an interval in it is unbounded. */
  maxEnd: Key | null;
  left: IntervalNode<T> | null;
  right: IntervalNode<T> | null;
}

/**
 * A set of intervals that finds those containing a key in O(log n) for each match.
 *
 * It is an AVL tree, ordered by (start, end), in which each node knows the greatest end below it. So it is
 * balanced whatever ranges a client chooses. Existing libraries support only numbers, or rebuild the tree for
 * each change. A set of prefixes would be enough for Kubernetes' watches, but not for arbitrary ranges.
 */
export class IntervalTree<T extends KeyInterval> {
  #root: IntervalNode<T> | null = null;
  size = 0;

  /** The interval with exactly these bounds. */
  get(start: Key, end: Key | null): T | undefined {
    let node = this.#root;
    while (node !== null) {
      const order = compare(start, end, node.item);
      if (order === 0) return node.item;
      node = order < 0 ? node.left : node.right;
    }
    return undefined;
  }

  /** Adds an interval whose bounds are not in the set. */
  add(item: T): void {
    this.#root = insert(this.#root, item);
    this.size++;
  }

  /** Removes the interval with these bounds, which must be in the set. */
  delete(item: T): void {
    this.#root = remove(this.#root, item);
    this.size--;
  }

  /** Calls `visit` for every interval that contains `key`, in order, until it returns true. */
  visitContaining(key: Key, visit: (item: T) => boolean | void): void {
    if (this.#root !== null) visitContaining(this.#root, key, visit);
  }
}

function compare(start: Key, end: Key | null, item: KeyInterval): number {
  if (start !== item.start) return start < item.start ? -1 : 1;
  if (end === item.end) return 0;
  if (end === null) return 1;
  return item.end === null || end < item.end ? -1 : 1;
}

const later = (a: Key | null, b: Key | null): Key | null => (a === null || b === null ? null : a < b ? b : a);

const heightOf = (node: IntervalNode<KeyInterval> | null): number => node?.height ?? 0;

function update<T extends KeyInterval>(node: IntervalNode<T>): IntervalNode<T> {
  let end = node.item.end;
  if (node.left !== null) end = later(end, node.left.maxEnd);
  if (node.right !== null) end = later(end, node.right.maxEnd);
  node.maxEnd = end;
  node.height = 1 + Math.max(heightOf(node.left), heightOf(node.right));
  return node;
}

type Side = 'left' | 'right';
const opposite = (side: Side): Side => (side === 'left' ? 'right' : 'left');

/** Makes the child on one side the root of the subtree. */
function rotate<T extends KeyInterval>(node: IntervalNode<T>, side: Side): IntervalNode<T> {
  const child = node[side]!;
  node[side] = child[opposite(side)];
  child[opposite(side)] = update(node);
  return update(child);
}

/** Updates a node after a change below it, so that the heights of its children differ by at most 1. */
function balance<T extends KeyInterval>(node: IntervalNode<T>): IntervalNode<T> {
  const difference = heightOf(node.left) - heightOf(node.right);
  if (Math.abs(difference) <= 1) return update(node);
  const higher = difference > 0 ? 'left' : 'right';
  const child = node[higher]!;
  const inner = opposite(higher);
  if (heightOf(child[inner]) > heightOf(child[higher])) node[higher] = rotate(child, inner);
  return rotate(node, higher);
}

function insert<T extends KeyInterval>(node: IntervalNode<T> | null, item: T): IntervalNode<T> {
  if (node === null) return { item, height: 1, maxEnd: item.end, left: null, right: null };
  const order = compare(item.start, item.end, node.item);
  if (order === 0) throw new Error('interval is already in the tree');
  if (order < 0) node.left = insert(node.left, item);
  else node.right = insert(node.right, item);
  return balance(node);
}

function remove<T extends KeyInterval>(node: IntervalNode<T> | null, item: T): IntervalNode<T> | null {
  if (node === null) throw new Error('interval is not in the tree');
  const order = compare(item.start, item.end, node.item);
  if (order < 0) node.left = remove(node.left, item);
  else if (order > 0) node.right = remove(node.right, item);
  else if (node.left === null || node.right === null) return node.left ?? node.right;
  else {
    let next = node.right;
    while (next.left !== null) next = next.left;
    node.item = next.item;
    node.right = remove(node.right, next.item);
  }
  return balance(node);
}

/** @returns true if `visit` has ended the search */
function visitContaining<T extends KeyInterval>(
  node: IntervalNode<T>,
  key: Key,
  visit: (item: T) => boolean | void,
): boolean {
  if (node.maxEnd !== null && node.maxEnd <= key) return false;
  if (node.left !== null && visitContaining(node.left, key, visit)) return true;
  if (node.item.start > key) return false;
  if ((node.item.end === null || key < node.item.end) && visit(node.item) === true) return true;
  return node.right !== null && visitContaining(node.right, key, visit);
}
