/** The versions that neither a wave nor an undo can ask for any more. */
import { NAMESPACES } from '../objects/scope.ts';
import type { FleetFacts } from '../sharing/progress.ts';
import type { RolloutRecord, SharedVersion } from '../sharing/records.ts';
import { versionAt, type SharedObject } from '../sharing/state.ts';

export function obsoleteVersions(object: SharedObject, { waves, completed }: RolloutRecord): SharedVersion[] {
  const revisions = [...waves.slice(1).map(({ released }) => released), ...completed, Infinity];
  const needed = new Set(revisions.map((revision) => versionAt(object, revision)));
  return object.versions.filter((version) => !needed.has(version));
}

/** Whether only the record of its deletion is left, and nothing depends on that. */
export function isForgettable({ state, copies }: FleetFacts, object: SharedObject): boolean {
  const { versions, latest, path } = object;
  if (versions.some(({ deletion }) => deletion === '') || copies.byKey.has(latest.key)) return false;
  // A site that has never reported, or is restored from a backup, must still be told to keep its data.
  if (latest.deletion === 'Orphan' || (latest.deletion === 'Namespace' && latest.mayOwnData)) return false;
  // Without their namespace's selector, the objects of an application would go to all sites.
  const isMember = (other: SharedObject): boolean =>
    other !== object && [other.latest.application, other.path.namespace].includes(path.name);
  return path.resource !== NAMESPACES || ![...state.objects.values()].some(isMember);
}
