/**
 * A plain implementation of protocol rules 1 to 3, to test the real one against: every field of every write
 * has its own dot, stable or not. An object is a flat map of fields. `u` is the uid, `E:x` the presence of a
 * list element, `E:x.f` a field in it, `F:x` a finalizer, `n` a counter.
 */
import { compareStamps, inContext, slotOf, type Context, type Stamp } from '../../base/stamp.ts';

export interface PlainField {
  readonly dot: Stamp;
  readonly value: string;
}
export type PlainObject = ReadonlyMap<string, PlainField>;

export interface PlainHead {
  readonly stamp: Stamp;
  readonly context: Context;
  /** null: a deletion. */
  readonly fields: PlainObject | null;
  /** All objects of the key that the author knew to be deleted: when each was created. */
  readonly deleted: readonly Stamp[];
}

const same = (a: Stamp, b: Stamp): boolean => a.lamport === b.lamport && a.log === b.log;
const elementOf = (name: string): string | undefined => /^(E:[^.]*)\./.exec(name)?.[1];

export function evaluatePlain(heads: readonly PlainHead[]): PlainObject | null {
  const live = heads.filter((h) => h.fields !== null) as (PlainHead & { fields: PlainObject })[];
  const created = (h: { fields: PlainObject }): Stamp => h.fields.get('u')!.dot;
  const uid = (h: { fields: PlainObject }): string => h.fields.get('u')!.value;
  const deletes = (d: PlainHead, l: (typeof live)[number]): boolean =>
    d.fields === null ? inContext(d.context, created(l)) : d.deleted.some((one) => same(one, created(l)));
  const isSaved = (d: PlainHead, l: (typeof live)[number]): boolean =>
    live.some(
      (other) =>
        uid(other) === uid(l) &&
        [...other.fields].some(([name, f]) => name.startsWith('F:') && !inContext(d.context, f.dot)),
    );
  const alive = live.filter((l) => !heads.some((d) => deletes(d, l) && !isSaved(d, l)));
  if (alive.length === 0) return null;
  const known = alive.filter(
    (h) =>
      !alive.some(
        (g) => uid(g) !== uid(h) && inContext(g.context, created(h)) && !inContext(h.context, created(g)),
      ),
  );
  const best = [...(known.length > 0 ? known : alive)].sort(
    (a, b) => slotOf(created(a).log) - slotOf(created(b).log) || compareStamps(created(b), created(a)),
  )[0]!;
  const rest = alive.filter((h) => uid(h) === uid(best));
  const out = new Map<string, PlainField>();
  const candidates = (name: string, among: typeof rest): { of: PlainHead; field: PlainField }[] => {
    const all = among.flatMap((h) => (h.fields.has(name) ? [{ of: h, field: h.fields.get(name)! }] : []));
    const left = all.filter(
      ({ of, field }) =>
        !rest.some((g) => {
          if (g === of || !inContext(g.context, field.dot)) return false;
          const its = among.includes(g) ? g.fields.get(name) : undefined;
          return its === undefined || !same(its.dot, field.dot);
        }),
    );
    // A field that every head has was not removed.
    return (left.length === 0 && all.length === rest.length ? all : left).sort((a, b) =>
      compareStamps(b.field.dot, a.field.dot),
    );
  };
  const names = [...new Set(rest.flatMap((h) => [...h.fields.keys()]))].sort();
  const among = new Map<string, typeof rest>();
  for (const name of names) {
    const element = elementOf(name);
    if (element !== undefined && !out.has(element)) continue;
    const found = candidates(name, element === undefined ? rest : among.get(element)!);
    const [first] = found;
    if (first === undefined) continue;
    // An element that several heads created is taken from one of them.
    if (name.startsWith('E:') && element === undefined)
      among.set(
        name,
        rest.filter((h) => h.fields.has(name) && same(h.fields.get(name)!.dot, first.field.dot)),
      );
    const value =
      name === 'n' ? String(Math.max(...found.map(({ field }) => Number(field.value)))) : first.field.value;
    out.set(name, { dot: first.field.dot, value });
  }
  // The deletion was overruled by a finalizer, which has been removed since.
  const overruled = heads.some((d) => deletes(d, best));
  return overruled && ![...out.keys()].some((name) => name.startsWith('F:')) ? null : out;
}

/** The object after a write, with the dots of its fields. */
export function writtenOver(
  before: PlainObject | null,
  after: ReadonlyMap<string, string>,
  stamp: Stamp,
): PlainObject {
  const keep = before !== null && before.get('u')!.value === after.get('u');
  return new Map(
    [...after].map(([name, value]) => {
      const old = keep ? before.get(name) : undefined;
      // In a new element every field is new.
      const element = elementOf(name);
      const isNew = element !== undefined && keep && !before.has(element);
      return [name, old !== undefined && old.value === value && !isNew ? old : { dot: stamp, value }];
    }),
  );
}

/** The deleted objects that a write must name. @param fields null: it is a deletion */
export function deletedAfter(heads: readonly PlainHead[], fields: PlainObject | null): Stamp[] {
  const created = fields?.get('u')!.dot;
  return heads
    .flatMap((head) => [
      ...head.deleted,
      ...(fields === null && head.fields !== null ? [head.fields.get('u')!.dot] : []),
    ])
    .filter((one) => created === undefined || !same(one, created));
}
