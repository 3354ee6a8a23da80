/**
 * The dots of an object after a write, found by comparing the new value with the one that its author saw
 * (protocol rule 1): changed fields get the stamp of the write, unchanged fields keep their dots, and removed
 * fields have none.
 */
import type { Stamp } from '../../base/stamp.ts';
import type { DecodedObject } from '../codec/types.ts';
import { limits } from '../codec/limits.ts';
import { childPath, Dots, sameStamp, SCANNED_PATHS_MAX, STABLE_DOT } from '../dots.ts';
import { OWN_DOT } from '../merge-metadata.ts';
import { PathTree } from '../path-tree.ts';
import { rulesBelow, type CompiledKindPolicy, type PathRules } from '../policy/compiled-policy.ts';
import type { Schema } from '../schema/types.ts';
import { divide, hasFoldedParts, shapeOf, type ShapePart } from '../shape.ts';
import { entrySchema, equal, nodeAt, type TreeNode } from '../tree.ts';
import { listUnchangedFields } from './unchanged-fields.ts';

/** Of an object that the write creates. */
export const newObjectDots = new Dots(OWN_DOT, OWN_DOT, new Map());

/** @param dots of `before` */
export function diffObjects(
  before: DecodedObject,
  dots: Dots,
  after: DecodedObject,
  policy: CompiledKindPolicy,
  isStable: (dot: Stamp) => boolean,
): Dots {
  const current = (dot: Stamp): Stamp => (dot.lamport === 0 || isStable(dot) ? STABLE_DOT : dot);
  const defaultDot = current(dots.defaultDot);
  const exceptions = (): Map<string, Stamp> => {
    const kept = new Map<string, Stamp>();
    for (const [path, old] of dots.exceptions) {
      const dot = current(old);
      if (!sameStamp(dot, defaultDot)) kept.set(path, dot);
    }
    return kept;
  };
  const changes = new ChangeRecorder(exceptions());
  if (policy.merge === 'field') changes.compare('', before.tree, after.tree, after.schema, policy.root);
  else changes.compareFinalizers(before, after, policy.root);
  const changed = changes.dots(dots.created, defaultDot);
  if (changed !== undefined) return changed;
  const kept = new Dots(dots.created, defaultDot, exceptions());
  return listUnchangedFields(before.tree, kept, after.tree, after.schema, policy.root);
}

/** Updates the dots of an object with the changes of one write. */
export class ChangeRecorder {
  readonly #dots: Map<string, Stamp>;
  /** The paths in `#dots`, once there are many. */
  #tree: PathTree | null = null;
  #bytes = 0;
  /** There are more changes than are listed, or some in a folded field: no further one is recorded. */
  tooMany = false;

  constructor(dots: Map<string, Stamp>) {
    this.#dots = dots;
  }

  /** The dots of the object after the write; undefined if there are too many changes. */
  dots(created: Stamp, defaultDot: Stamp): Dots | undefined {
    return this.tooMany ? undefined : new Dots(created, defaultDot, this.#dots);
  }

  /** For kinds that merge whole: their finalizers are the only fields that need dots. */
  compareFinalizers(before: DecodedObject, after: DecodedObject, root: PathRules): void {
    const [a, b] = [
      nodeAt(before.tree, 'metadata', 'finalizers'),
      nodeAt(after.tree, 'metadata', 'finalizers'),
    ];
    const path = childPath('metadata', 'finalizers');
    const rules = rulesBelow(rulesBelow(root, 'metadata'), 'finalizers');
    const schema = entrySchema(entrySchema(after.schema, 'metadata'), 'finalizers');
    if (a === undefined) {
      if (b !== undefined) this.#addedTree({ path: () => path, node: b, schema, rules });
    } else if (b === undefined) this.removed(path);
    else this.compare(path, a, b, schema, rules);
  }

  compare(
    path: string,
    before: TreeNode,
    after: TreeNode,
    schema: Schema,
    rules: PathRules | undefined,
  ): void {
    if (before === after || this.tooMany) return;
    const shape = shapeOf([before, after], schema, rules);
    if (shape.kind === 'value') {
      if (equal(before, after)) return;
      if (hasFoldedParts(before, schema, rules) || hasFoldedParts(after, schema, rules)) this.tooMany = true;
      else this.changed(path);
      return;
    }
    const oldParts = divide(before, shape, path, schema, rules);
    const newParts = divide(after, shape, path, schema, rules);
    for (const [name, part] of oldParts)
      if (!newParts.has(name) && this.#dots.size > 0 && !this.tooMany) this.removed(part.path());
    for (const [name, part] of newParts) {
      if (this.tooMany) return;
      const old = oldParts.get(name);
      if (old === undefined) this.#addedTree(part);
      else this.compare(part.path(), old.node, part.node, part.schema, part.rules);
    }
  }

  #addedTree({ path: pathOf, node, schema, rules }: Omit<ShapePart, 'isGroup'>): void {
    if (hasFoldedParts(node, schema, rules)) this.tooMany = true;
    if (this.tooMany) return;
    const path = pathOf();
    const shape = shapeOf([node], schema, rules);
    if (shape.kind !== 'elements') this.added(path);
    if (shape.kind === 'value') return;
    for (const part of divide(node, shape, path, schema, rules).values()) this.#addedTree(part);
  }

  /** The path has a node, and had none before. */
  added(path: string): void {
    if (!this.#hasRoomFor(path)) return;
    this.#dots.set(path, OWN_DOT);
    this.#tree?.add(path);
  }

  /** The path has another node than before. */
  changed(path: string): void {
    this.removed(path);
    this.added(path);
  }

  /** A path that merges as one value has another one than before. */
  replaced(path: string, existed: boolean, exists: boolean): void {
    if (!exists) this.removed(path);
    else if (existed) this.changed(path);
    else this.added(path);
  }

  /** Nothing remains of the node at the path. */
  removed(path: string): void {
    if (this.#dots.size === 0 || !this.#hasRoomFor(path)) return;
    this.#dots.delete(path);
    if (this.#dots.size > SCANNED_PATHS_MAX) {
      this.#tree ??= new PathTree(this.#dots.keys());
      for (const other of this.#tree.removeBelow(path)) this.#dots.delete(other);
      return;
    }
    for (const other of this.#dots.keys())
      if (other.startsWith(path) && other[path.length] === '/') this.#dots.delete(other);
  }

  /** A long name can be part of many paths, so their size is counted and not their number. */
  #hasRoomFor(path: string): boolean {
    this.#bytes += path.length + limits.change_overhead_bytes;
    if (this.#bytes > limits.changes_bytes_max) this.tooMany = true;
    return !this.tooMany;
  }
}
