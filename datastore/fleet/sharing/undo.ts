/** Gives the objects of an application the values that they had before its last change. */
import { ConfigError } from '../../config/errors.ts';
import { decode, encode, type DecodedObject } from '../../merge/codec/codec.ts';
import { nodeAt, number, replaceAt } from '../../merge/tree.ts';
import { read, type Kv } from '../kv.ts';
import { numberAt } from '../objects/health.ts';
import { SITES_ANNOTATION, withEntry } from '../objects/names.ts';
import { DEFINITIONS, NAMESPACES } from '../objects/scope.ts';
import { STATUS, TEMPLATES } from './annotations.ts';
import { authoredHashOf } from './authored.ts';
import type { RolloutRecord, SharedVersion } from './records.ts';
import { versionAt, type SharedObject } from './state.ts';
import { releasedTo } from './waves.ts';

export interface UndoStep {
  readonly object: SharedObject;
  /** `leave`: undoing it could lose data. */
  readonly action: 'restore' | 'delete' | 'leave';
  readonly to: SharedVersion | undefined;
}

/** An older definition would drop fields of stored objects, and a volume cannot shrink. */
const NEVER_UNDONE = [DEFINITIONS, 'persistentvolumeclaims', 'persistentvolumes'];

function actionOf({ latest, path }: SharedObject, to: SharedVersion | undefined): UndoStep['action'] | null {
  const [exists, existed] = [latest.sites !== null, to?.value != null];
  if (to?.hash === latest.hash || (!exists && !existed)) return null;
  if (path.resource === NAMESPACES)
    return existed && (to!.sites !== latest.sites || to!.hasTemplates !== latest.hasTemplates)
      ? 'restore'
      : null;
  if (latest.isTransient && existed) return exists && latest.created !== to!.created ? 'delete' : null;
  if (NEVER_UNDONE.includes(path.resource) || (!existed && (latest.mayOwnData || to?.deletion === '')))
    return 'leave';
  return existed ? 'restore' : 'delete';
}

/** Back to what the last wave has or, if it has everything, to the last complete rollout that differs. */
export function planUndo(objects: readonly SharedObject[], rollout: RolloutRecord): UndoStep[] {
  for (const revision of [releasedTo(rollout, rollout.waves.length - 1), ...rollout.completed.toReversed()]) {
    const steps = objects.flatMap((object) => {
      const to = versionAt(object, revision);
      const action = actionOf(object, to);
      return action === null ? [] : [{ object, action, to }];
    });
    // Before its first rollout an application did not exist, and an undo is no way to uninstall it.
    const existed = objects.some(
      (one) =>
        one.path.resource !== NAMESPACES &&
        !one.latest.isTransient &&
        versionAt(one, revision)?.application === one.latest.application &&
        versionAt(one, revision)?.value != null,
    );
    if (steps.length > 0) return existed ? steps : [];
  }
  return [];
}

function restored({ object, to }: UndoStep, present: DecodedObject | null): DecodedObject {
  const earlier = decode(to!.value!)!;
  if (present === null) return earlier;
  const noteOf = ({ tree }: DecodedObject, name: string) => nodeAt(tree, 'metadata', 'annotations', name);
  // The waves are not part of what is rolled out.
  if (object.path.resource === NAMESPACES) {
    const tree = [SITES_ANNOTATION, TEMPLATES].reduce(
      (all, name) => withEntry(all, 'annotations', name, noteOf(earlier, name)),
      present.tree,
    );
    return { ...present, tree };
  }
  const tree = [['metadata', 'uid'], ['metadata', 'creationTimestamp'], ['status']].reduce(
    (all, path) => replaceAt(all, path, nodeAt(present.tree, ...path)),
    withEntry(earlier.tree, 'annotations', STATUS, noteOf(present, STATUS)),
  );
  const generation = numberAt(present.tree, 'metadata', 'generation');
  return {
    ...earlier,
    tree: generation ? replaceAt(tree, ['metadata', 'generation'], number(String(generation + 1))) : tree,
  };
}

/** @returns the revision of its write @throws ConfigError if somebody has changed the object meanwhile */
export async function applyUndo(kv: Kv, prefix: string, step: UndoStep): Promise<number> {
  const { hubPath, latest } = step.object;
  const key = prefix + hubPath;
  // The controller may write the status in between.
  for (;;) {
    const entry = await read(kv, key);
    const present = entry && decode(entry.value);
    const isAsPlanned =
      latest.value === null
        ? (entry === null) === (latest.deletion !== '')
        : present !== null && authoredHashOf(present) === latest.hash;
    if (!isAsPlanned) throw new ConfigError(`${hubPath} has just been changed, or no gateway is running`);
    const value = step.action === 'delete' ? null : encode(restored(step, present));
    const { succeeded, revision } = await kv.txn({
      unchanged: [[key, entry?.modRevision ?? 0]],
      writes: [{ key, value }],
    });
    if (succeeded) return revision;
  }
}
