/**
 * A pod that runs on keeps its claims. Otherwise a claim would stay terminating, unnoticed, and its volume would
 * be deleted when the pod next restarts.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import type { Absences, Authorship } from './absences.ts';
import { isSameObject, nameOf, namespaceOf, withoutDeletion } from './fields.ts';
import { DELETION } from './home-pods.ts';
import { isRunning, nodeOf, PODS, usesClaim } from './pods.ts';
import type { HealRule, Objects } from './rule.ts';

export const CLAIMS = 'persistentvolumeclaims/';

export const usersOf = (objects: Objects, claim: DecodedObject): DecodedObject[] =>
  objects
    .list(`${PODS}${namespaceOf(claim)}/`, nameOf(claim))
    .flatMap((path) => objects.get(path) ?? [])
    .filter((pod) => nodeOf(pod) !== '' && usesClaim(pod, nameOf(claim)));

/** Its corrections must be written after those of the pods. */
export function claimRule(absences: Absences, objects: Objects): HealRule {
  const isNeeded = (record: Authorship, path: string, claim: DecodedObject | null): boolean =>
    claim !== null &&
    !isTerminating(objects.get(`namespaces/${namespaceOf(claim)}`)) &&
    usersOf(objects, claim).some(
      (pod) => isRunning(pod) && absences.knowledge(record, nodeOf(pod), path) === 'blind',
    );
  return {
    resource: CLAIMS,
    amend({ path, record, shown, arrived }) {
      if (shown === null || arrived === null || !isSameObject(shown, arrived)) return null;
      if (isTerminating(shown) || !isTerminating(arrived) || !isNeeded(record, path, shown)) return null;
      return {
        object: withoutDeletion(shown, arrived),
        takenBack: DELETION,
        stillHolds: (claim) => isNeeded(record, path, claim),
        byPerson: () => true,
      };
    },
  };
}
