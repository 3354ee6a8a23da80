/** Which events raise which suspicions, and how each type is checked. */
import type { Conflict } from '../../kv/keyspace/conflict.ts';
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import type { RecordWrite } from '../../replication/types.ts';
import { accountSuspicions, refusedTokens } from './accounts.ts';
import { DEFINITIONS, definitionSuspicions, strandedObjects } from './definitions.ts';
import { lostRevision } from './helm.ts';
import { doomedVolumeSuspicions, endedNamespace, NAMESPACE, namespaceSuspicions } from './namespaces.ts';
import { valueAt } from './objects.ts';
import type { Advice, NewSuspicion, Suspicion } from './types.ts';
import { claimWithoutVolume, volumeSuspicions, volumeWithoutClaim } from './volumes.ts';

type Check = (suspicion: Suspicion<never>, keyspace: Keyspace) => Advice | null;

const stated = ({ key, details }: Suspicion<Advice>, keyspace: Keyspace): Advice | null =>
  valueAt(keyspace, key) === null ? null : details;

/** By type, the most urgent first. */
export const checks: ReadonlyMap<string, Check> = new Map<string, Check>([
  ['volume-without-claim', volumeWithoutClaim],
  ['claim-without-volume', claimWithoutVolume],
  ['definition', strandedObjects],
  ['stated', stated],
  ['namespace', endedNamespace],
  ['helm', lostRevision],
  ['account', refusedTokens],
]);

export const suspicionsOfConflict = (conflict: Conflict): NewSuspicion[] => [
  ...volumeSuspicions(conflict),
  ...accountSuspicions(conflict),
];

const WATCHED = /\/(?:namespaces|persistentvolumes|customresourcedefinitions)\/[^/]+$/;

/** It is called for each write of a peer. */
export const isWatched = ({ key, merged }: RecordWrite): boolean => merged !== true && WATCHED.test(key);

/** For a peer's write that is about to be applied. */
export function suspicionsOfWrite(write: RecordWrite, keyspace: Keyspace): NewSuspicion[] {
  const { key, record } = write;
  const value = write.valueLength < 0 ? null : write.value;
  if (key.includes(DEFINITIONS)) return definitionSuspicions(key, value, keyspace);
  return (NAMESPACE.test(key) ? namespaceSuspicions : doomedVolumeSuspicions)(key, value, record, keyspace);
}
