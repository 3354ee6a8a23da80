/**
 * The dots after a write whose changes cannot be listed: there are too many, or some are in a folded field.
 * The unchanged fields are listed instead, and all others count as changed. With a new dot, an unchanged
 * finalizer would overrule a concurrent deletion, and an unchanged struct would replace concurrent changes
 * in it.
 */
import type { Stamp } from '../../base/stamp.ts';
import { limits } from '../codec/limits.ts';
import { Dots } from '../dots.ts';
import { OWN_DOT } from '../merge-metadata.ts';
import type { PathRules } from '../policy/compiled-policy.ts';
import type { Schema } from '../schema/types.ts';
import { divide, shapeOf, type ShapePart } from '../shape.ts';
import { equal, isFolded, type FieldsNode, type TreeNode } from '../tree.ts';

/** In UTF-8, a character can take three bytes. */
const LISTED_CHARACTERS_MAX = limits.changes_bytes_max / 3;

/** @param dots of `before` */
export function listUnchangedFields(
  before: FieldsNode,
  dots: Dots,
  after: FieldsNode,
  schema: Schema,
  root: PathRules,
): Dots {
  const unchanged = new Map<string, Stamp>();
  const folded = new Set<string>();
  let room = LISTED_CHARACTERS_MAX;
  const keep = (path: string): void => {
    room -= path.length + limits.change_overhead_bytes;
    if (room >= 0) unchanged.set(path, dots.of(path));
  };
  const visit = (old: TreeNode, { path: pathOf, node, schema, rules }: Omit<ShapePart, 'isGroup'>): void => {
    if (room < 0) return;
    const path = pathOf();
    const shape = shapeOf([old, node], schema, rules);
    if (shape.kind === 'value') {
      if (!equal(old, node)) return;
      if (isFolded(node)) folded.add(path);
      return keep(path);
    }
    if (shape.kind === 'fields' && path !== '') keep(path);
    const oldParts = divide(old, shape, path, schema, rules);
    const parts = [...divide(node, shape, path, schema, rules)];
    // If there is no room for all, the rules for deletions need these most.
    for (const [name, part] of parts.sort(([a], [b]) => urgencyOf(b) - urgencyOf(a))) {
      const oldPart = oldParts.get(name);
      if (oldPart !== undefined) visit(oldPart.node, part);
    }
  };
  visit(before, { path: () => '', node: after, schema, rules: root });
  // Earlier changes within unchanged folded fields, which are on the first two levels.
  for (const path of dots.exceptions.keys()) {
    const names = path.split('/', 2);
    if (folded.has(names[0]!) || folded.has(names.join('/'))) keep(path);
  }
  return new Dots(dots.created, OWN_DOT, unchanged);
}

const urgencyOf = (name: string): number => (name === 'metadata' || name === 'finalizers' ? 1 : 0);
