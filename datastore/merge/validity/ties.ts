/**
 * Ties: fields of a custom resource that its definition validates together, so that they must all come from
 * one sibling (resolve/repairs.ts).
 *
 * A merge depends on the siblings alone, and replicas may hold different definitions. So the author of a
 * write looks the ties up (definitions.ts), and lists them among its dots, under paths that are no fields:
 * `{tied}1/spec/min/max` for `min` and `max` below the one name `spec`. Earlier versions ignore such dots.
 */
import { childPath, Dots } from '../dots.ts';
import { OWN_DOT } from '../merge-metadata.ts';

export interface Tie {
  /** The names that lead to a struct. */
  readonly parent: readonly string[];
  /** Of fields of that struct. */
  readonly names: readonly string[];
}

const MARK = '{tied}';

export const markOf = ({ parent, names }: Tie): string =>
  [...parent, ...names].reduce(childPath, `${MARK}${parent.length}`);

/** @param dots of a write; null if its value is not an object */
export function withMarks(dots: Dots | null, marks: readonly string[]): Dots | null {
  if (dots === null || marks.length === 0) return dots;
  const exceptions = new Map(dots.exceptions);
  for (const mark of marks) exceptions.set(mark, OWN_DOT);
  return new Dots(dots.created, dots.defaultDot, exceptions);
}

/** The ties that any of the siblings lists, in an order that does not depend on theirs. */
export function tiesOf(siblings: readonly { readonly dots: Dots }[]): Tie[] {
  const marks = siblings.flatMap(({ dots }) =>
    [...dots.exceptions.keys()].filter((path) => path.startsWith(MARK)),
  );
  return [...new Set(marks)].sort().flatMap((mark) => {
    const [head, ...escaped] = mark.split('/');
    const depth = Number(head!.slice(MARK.length));
    const names = escaped.map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'));
    return depth >= 0 && depth < names.length
      ? { parent: names.slice(0, depth), names: names.slice(depth) }
      : [];
  });
}
